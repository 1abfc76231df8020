package inspect

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/diagnose"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// replayCheck is how often a connector with waiting records is checked for a replay, which any node may run.
	replayCheck = 500 * time.Millisecond
	// countExpiry is the age at which a count is repeated without a sign of change: retention deletes records, and a
	// task may have skipped some and moved.
	countExpiry = time.Minute
	// restPerRecord spaces the counts of a connector that keeps skipping, by the number of records that a count reads.
	restPerRecord = time.Millisecond
	// mostFailedAgain is how many records the cure that discards them names.
	mostFailedAgain = 10
)

// letterCount is the number of a connector's dead-letter records that await replay, and the state that it reflects.
type letterCount struct {
	diagnose.DeadLetters
	queue   string // the setting, unresolved
	config  int64  // the offset of the configuration
	settled letterSet
	waiting letterSet // the counted records
	read    int       // the records that the count has read
}

// outdated reports whether the queue must be read again, apart from replays.
func (c letterCount) outdated(config int64, lastSkip time.Time) bool {
	age := time.Since(c.At)
	skipped := c.At.Sub(lastSkip) < diagnose.QueueDelay
	return c.config != config || age >= countExpiry || skipped && age >= time.Duration(c.read)*restPerRecord
}

// countLetters starts a count of a connector's dead-letter records if one is due; see [survey.refresh].
func (in *Inspector) countLetters(s *store.Snapshot, name string, reports []cluster.TaskReport) <-chan struct{} {
	queue, config := queueOf(s.Config(name)), s.ConfigOffset(name)
	if queue == "" {
		return nil
	}
	var lastSkip time.Time
	for _, r := range reports {
		for _, f := range r.Failures {
			if f.Then == string(pipeline.LeftOut) && f.At.After(lastSkip) {
				lastSkip = f.At
			}
		}
	}
	due := func(last letterCount, age time.Duration) bool {
		return age >= replayCheck && (last.Count > 0 || last.outdated(config, lastSkip))
	}
	return in.letterCounts.refresh(name, due, func(ctx context.Context, last letterCount) (letterCount, error) {
		next := letterCount{queue: queue, config: config, waiting: letterSet{}}
		next.At = time.Now()
		marks, err := in.letterMarks(ctx, name)
		if err != nil {
			return next, err
		}
		next.settled, next.Discarded = marks.settled, marks.discards()
		if !last.outdated(config, lastSkip) && maps.EqualFunc(last.settled, next.settled, slices.Equal[spans]) {
			last.Discarded = next.Discarded
			return last, nil
		}
		if err = in.readQueue(ctx, name, last, &next); err != nil {
			in.o.Log.Debug("counting dead-letter records failed", "connector", name, "err", err)
		}
		return next, err
	})
}

// readQueue counts the records that a replay of the whole queue would take, and reports those that Kafka has deleted
// since the last count.
func (in *Inspector) readQueue(ctx context.Context, name string, last letterCount, c *letterCount) error {
	config, err := in.queueOf(ctx, name)
	if err != nil {
		return err
	}
	shared := in.sharesQueue(name, config)
	var newest deadletter.Note
	count := func(l *deadletter.Letter) bool {
		c.read++
		nameless := l.Note.Connector == "" && (shared || l.Note.Topic == "")
		if ownLetter(l, name) && !nameless && !c.settled.has(l) {
			c.waiting.add(queuePart{l.Queue, l.Partition}, span{l.Offset, l.Offset})
			if c.Count++; l.Note.At >= newest.At {
				newest = l.Note
			}
			if l.Note.Tries > 1 && len(c.FailedAgain) < mostFailedAgain && !slices.Contains(c.FailedAgain, l.Note.ID) {
				c.FailedAgain = append(c.FailedAgain, l.Note.ID)
			}
		}
		return false // an empty page makes the reader continue up to its limit
	}
	_, more, q, err := in.readPage(ctx, name, config, deadletter.Page{Limit: 1, Wanted: count})
	if err != nil {
		return in.o.Plugins.HideSecrets(err)
	}
	if last.queue == c.queue {
		for _, f := range deletedLetters(last.waiting, c.settled, q) {
			in.o.Findings.Recorder(connectors.TaskID{Connector: name, Task: -1}, in.o.Log.With("connector", name)).
				ReportLoss(f)
		}
	}
	c.Capped = more != nil && c.Count > 0
	message, _, _ := strings.Cut(in.o.Plugins.Resolver.Hide(newest.Message), "\n")
	c.Newest = cluster.FailureReport{Count: 1, Then: string(pipeline.LeftOut), Exception: newest.Exception,
		Message: message, Stage: newest.Stage, Class: newest.Class}
	if newest.At > 0 {
		c.Newest.At = time.UnixMilli(newest.At).UTC()
		c.Newest.First = c.Newest.At
	}
	return nil
}

// deletedLetters returns the losses for the records in waiting that are neither settled nor in the queue now.
func deletedLetters(waiting, settled letterSet, q *deadletter.Queue) (losses []connectors.Finding) {
	for p, offsets := range waiting {
		if !strings.HasPrefix(p.queue, q.Topic+"/") {
			continue // a reference in the setting names another topic now
		}
		start := q.Starts[p.partition]
		if p.queue != q.ID { // the topic was deleted
			start = math.MaxInt64
		}
		subject := connectors.TopicPartition{Topic: q.Topic, Partition: p.partition}.String()
		f := connectors.Finding{Code: finding.DeadLettersDeleted, Subject: subject,
			Message: "Kafka deleted dead-letter records of " + subject + " before they were replayed.",
			Cure:    advice.Outside("Have the records read or sent again, and raise retention.ms of " + q.Topic + ".")}
		for _, r := range offsets {
			for _, gone := range settled[p].gaps(r.from, min(r.to+1, start)) {
				f.Offsets = cmp.Or(f.Offsets, &connectors.OffsetRange{First: gone[0]})
				f.Offsets.Last, f.Count = gone[1]-1, f.Count+gone[1]-gone[0]
			}
		}
		if f.Count > 0 {
			losses = append(losses, f)
		}
	}
	return losses
}

// countedLetters returns the last count of a connector's present queue, or nil.
func (in *Inspector) countedLetters(s *store.Snapshot, name string) *diagnose.DeadLetters {
	c, _, ok := in.letterCounts.get(name)
	if !ok || c.queue != queueOf(s.Config(name)) {
		return nil
	}
	return &c.DeadLetters
}
