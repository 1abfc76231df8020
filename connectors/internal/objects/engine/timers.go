package engine

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

// Periods of the wall clock, in milliseconds.
const (
	surveyEvery = 1000
	// quietAfter is how long records wait for further records before the task reports it.
	quietAfter = 5 * 60 * 1000
	quietEvery = 60 * 1000
)

// quietReport paces the report about waiting records, whose number can change with each batch.
type quietReport struct {
	next  int64
	since int64 // as reported
}

// tick reads the clock, and makes the cuts that need no record.
func (t *task) tick() {
	now := t.now().UnixMilli()
	steppedBack := now < t.clock
	t.clock = now
	if t.options.ClockPeriod != nil {
		t.period = t.options.ClockPeriod(now)
	}
	t.rebuilding = slices.DeleteFunc(t.rebuilding, func(p *partition) bool { return p.rebuild == nil })
	for _, p := range t.rebuilding {
		p.reach(connectors.Position(t.tc, p.tp))
	}
	if steppedBack {
		t.quiet.next = 0
	}
	if steppedBack || now >= t.nextDeadline || now >= t.nextSurvey {
		t.survey()
	}
}

// survey cuts the rotations that are due, and reports on the others.
func (t *task) survey() {
	t.nextDeadline, t.nextSurvey = math.MaxInt64, t.clock+surveyEvery
	oldest, records := int64(math.MaxInt64), 0
	for _, p := range t.partitions {
		if !p.remembers() {
			continue
		}
		open := p.open
		if open.since > t.clock {
			open.since = t.clock
			p.schedule()
		}
		if open.deadline <= t.clock {
			p.cut(open.overdue)
			continue
		}
		t.nextDeadline = min(t.nextDeadline, open.deadline)
		if open.records > 0 {
			oldest, records = min(oldest, open.since), records+open.records
		}
	}
	t.reportRebuild()
	t.reportQuiet(oldest, records)
	if oldest = min(oldest, t.uploader.oldest()); oldest == math.MaxInt64 {
		oldest = 0
	}
	t.metrics.oldest.Store(oldest)
}

// reportRebuild reports a rebuild whose last records do not arrive, as after a truncation. No timer cuts a rebuild.
func (t *task) reportRebuild() {
	for _, p := range t.rebuilding {
		if p.rebuild != nil && p.remembers() && t.clock-p.open.since >= quietAfter {
			t.waits.set(waitRebuild, fmt.Sprintf("records of %s are not written yet: an unfinished upload is being "+
				"rebuilt, and the partition has not reached its end at offset %d", p.tp, p.rebuild.end()),
				advice.Advice{Cause: advice.Kafka})
			return
		}
	}
	t.waits.set(waitRebuild, "", advice.Advice{})
}

// reportQuiet reports records that only further records would cause to be written.
func (t *task) reportQuiet(oldest int64, records int) {
	o := &t.options
	if o.Schedule != nil || o.Limits.Age > 0 || o.CutAtCommit || records == 0 || t.clock-oldest < quietAfter {
		t.quiet = quietReport{}
		t.waits.set(waitRecords, "", advice.Advice{})
		return
	}
	if t.clock < t.quiet.next && oldest == t.quiet.since {
		return
	}
	t.quiet = quietReport{next: t.clock + quietEvery, since: oldest}
	count := fmt.Sprintf("%d records are", records)
	if records == 1 {
		count = "1 record is"
	}
	since := time.UnixMilli(oldest).UTC().Format(time.RFC3339)
	t.waits.set(waitRecords, fmt.Sprintf("%s not written yet, the oldest since %s: a partition is written when it "+
		"reaches flush.size=%d, and %s is not set", count, since, o.FlushSize, AgeSetting),
		advice.Advice{Cause: advice.Slow, Cures: []advice.Cure{
			advice.Set("Write each record after at most five minutes.", AgeSetting, "300000")}})
}
