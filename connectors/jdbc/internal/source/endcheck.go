package source

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
)

// endCheck finds rows that appear below a table's position, as they do after its ids have started over.
//
// While the table has a row at or after the position, a check is one lookup in an index. Otherwise the newest rows
// were deleted, which is harmless as long as no new row takes their keys. The check then watches the vacant keys, and
// reports a loss when the number of rows among them grows. If the column's counter shows that the ids have started
// over, all rows up to the position count as new.
type endCheck struct {
	schedule
	origin position  // set by the configuration, so no row is known to have had it
	vacant *keyRange // nil unless the position is beyond the end
	at     int64     // the position's id at the last check
	risky  bool      // the risk is raised
}

// keyRange is the keys between a table's end and its position.
type keyRange struct {
	condition string
	args      []any
	rows      int64 // at the last check
	whole     bool  // the range has no lower end
	restarted bool  // the column's counter is within the range
}

// schedule spaces the runs of a check. They take at most a hundredth of the time, also without an index.
type schedule struct {
	next   time.Time
	checks int // completed so far
}

// done plans the run after the one that started at begun.
func (s *schedule) done(begun time.Time) {
	pause := retry.Backoff{Initial: firstCheckPause, Max: lastCheckPause}.Delay(s.checks)
	s.checks++
	s.next = begun.Add(max(pause, 100*time.Since(begun)))
}

// run checks r's table if that is due. A failed statement leaves the findings unchanged. now is the server's clock in
// the timestamp modes.
func (e *endCheck) run(ctx context.Context, l link, r *reader, now instant) {
	begun := time.Now()
	if r.table == "" || r.selection.mode == Bulk || r.position == e.origin || begun.Before(e.next) {
		return
	}
	defer e.done(begun)
	vacant, risky, ok := findVacant(ctx, l, r, now)
	if !ok {
		return
	}
	if old := e.vacant; vacant != nil && vacant.restarted {
		known := r.reportedRows()
		if old != nil && old.whole {
			known = old.rows
		}
		if vacant.rows > known {
			connectors.ReportLoss(r.tc, r.rowsBelowPosition(vacant.rows-known))
		}
	} else if old != nil {
		rows, ok := old.count(ctx, l, r)
		if !ok {
			return
		}
		if rows > old.rows {
			connectors.ReportLoss(r.tc, r.rowsBelowPosition(rows-old.rows))
		}
	}
	e.vacant, e.at, e.risky = vacant, r.position.id, risky
	if risky {
		r.setRisks("end", r.positionBeyondEnd())
	} else {
		r.setRisks("end")
	}
}

// endRisk ends the risk once a row beyond the checked position was read. The next poll counts the vacant keys again.
func (e *endCheck) endRisk(r *reader) {
	if e.risky && r.selection.mode == Incrementing && r.position.id > e.at {
		e.risky, e.next = false, time.Time{}
		r.setRisks("end")
	}
}

// findVacant returns the keys that new rows could take below the position, or nil. risky reports whether they probably
// will: an emptied queue table and a deleted row with the latest timestamp are ordinary.
func findVacant(ctx context.Context, l link, r *reader, now instant) (_ *keyRange, risky, ok bool) {
	id, key := r.keys(r.c)
	// A later row with the position's timestamp can still be read, if it has a higher id.
	at, upTo := any(r.position.stamp), " < "
	if r.selection.mode == Incrementing {
		key, at, upTo = id, r.position.id, " <= "
	}
	first, second := parameter(r.c.Server.Kind, 1), parameter(r.c.Server.Kind, 2)
	var end any
	var restarted bool
	limit := position{r.position.id, now.minus(min(r.c.Delay, 0) - leastAhead)}
	if r.selection.mode != Incrementing && r.position.compare(limit) > 0 { // the clock or the zone was set back
		end, risky = now, true
	} else {
		reached, ok := l.scalar(ctx, r.maker.clock, existsQuery(r.query+" WHERE "+key+" >= "+first), []any{at})
		if n, _ := integer(reached); !ok || n == 1 {
			return nil, false, ok
		}
		if end, ok = l.scalar(ctx, r.maker.clock, "SELECT MAX("+key+") FROM "+r.table, nil); !ok {
			return nil, false, false
		}
		if r.selection.mode == Incrementing {
			highest, isInteger := integer(end)
			switch next, known := r.nextID(ctx, l); {
			case !known, end != nil && (!isInteger || highest >= next): // the ids don't come from a counter
				risky = end != nil
			case next <= r.position.id: // in an empty table, nothing is lost yet
				restarted, risky, end = true, end == nil, nil
			}
		}
	}
	k := &keyRange{condition: key + upTo + first, args: []any{at}, whole: end == nil, restarted: restarted}
	if end != nil {
		k.condition, k.args = k.condition+" AND "+key+" > "+second, append(k.args, end)
	}
	k.rows, ok = k.count(ctx, l, r)
	return k, risky, ok
}

func (k *keyRange) count(ctx context.Context, l link, r *reader) (int64, bool) {
	v, _ := l.scalar(ctx, r.maker.clock, "SELECT COUNT(*) FROM "+r.table+" WHERE "+k.condition, k.args)
	return integer(v)
}

// reportedRows returns the count of the table's open loss, which an earlier run may have reported.
func (r *reader) reportedRows() int64 {
	for _, f := range connectors.Losses(r.tc) {
		if f.Code == finding.RowsBelowPosition && f.Subject == r.subject() {
			return f.Count
		}
	}
	return 0
}

func (r *reader) rowsBelowPosition(n int64) connectors.Finding {
	return connectors.Finding{Code: finding.RowsBelowPosition, Subject: r.subject(), Count: n,
		Message: fmt.Sprintf("New rows of %s are not read, because their %s is below the stored position.",
			r.subject(), r.keyName()),
		Cure: r.resetCure("Reset the connector's offsets, which reads all its tables again, then dismiss this " +
			"finding.")}
}

func (r *reader) positionBeyondEnd() connectors.Finding {
	f := connectors.Finding{Code: finding.PositionBeyondEnd, Subject: r.subject(),
		Message: fmt.Sprintf("The highest %s of %s is below the stored position, so new rows are skipped if its ids "+
			"have started over.", r.keyName(), r.subject()),
		Cure: advice.Outside("If the table was truncated or restored, reset the connector's offsets, which reads " +
			"all its tables again. If only the newest rows were deleted, the next row ends this risk.")}
	if r.selection.mode != Incrementing {
		f.Message = fmt.Sprintf("The stored position of %s is ahead of the database's clock, so rows that change "+
			"until that time are skipped.", r.subject())
		f.Cure = r.resetCure("Correct the clock or db.timezone, then reset the connector's offsets, which reads all " +
			"its tables again.")
	}
	return f
}

// resetCure returns a cure that reads the tables again. A connector that starts at the current time would not.
func (r *reader) resetCure(text string) advice.Cure {
	if r.c.TimestampNow && r.selection.mode != Incrementing {
		return advice.Outside("First remove timestamp.initial, which would skip the existing rows. " + text)
	}
	return advice.Cure{Text: text, Action: advice.ActionResetOffsets}
}

// keyName names the columns that decide whether a row is after the position.
func (r *reader) keyName() string {
	if r.selection.mode == Incrementing {
		return r.selection.id
	}
	return strings.Join(r.timestamps, " or ")
}
