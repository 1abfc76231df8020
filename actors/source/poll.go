package source

import (
	"slices"
	"time"
	"unsafe"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/retry"
)

// mostAhead is how many bytes poll may be ahead of the producer: enough to keep the stages busy.
// Between the stages a record takes more than twice the memory that it takes in the client.
const mostAhead = 2 << 20

// aheadOf is what a batch takes of that. There is room for four, however large: one a stage;
// and for 128, however small.
func aheadOf(b *pipeline.Batch) int64 { return min(max(b.Entered, mostAhead/128), mostAhead/4) }

func (r *sourceRun) pollLoop() error {
	plugin := r.parts.Load().Task
	pauser, readsAhead := plugin.(connectors.Pauser)
	failures := 0
	for {
		if !r.lease.Allowed() {
			return nil
		}
		if readsAhead {
			if paused, _ := r.run.Gate().State(); paused {
				pauser.Pause()
			}
		}
		if !r.run.AwaitResume() || r.ahead.Wait(r.run.ReadContext()) != nil || r.run.Credit().Wait() != nil {
			return nil
		}
		if !r.run.AwaitThrottle() {
			continue
		}
		begun := time.Now()
		r.committedAt = time.Time{}
		var recs []data.Record
		err := supervise.Guard(func() (err error) {
			recs, err = plugin.Poll(r.run.ReadContext())
			return err
		})
		switch {
		case err == nil:
			if failures > 0 {
				failures = 0
				r.run.Waits().Set(task.WaitRetry, "")
			}
		case r.run.ReadContext().Err() != nil:
			return nil
		case connectors.IsRetriable(err):
			if r.boundaries != nil {
				r.boundaries.take() // their batch does not come
			}
			r.run.Waits().SetRetry(task.WaitRetry, "polling", "", err)
			retry.Sleep(r.run.ReadContext(), pollBackoff.Delay(failures))
			failures++
			continue
		default:
			return connectors.Errorf(supervise.PollFailed+": %w", err)
		}
		if err := r.polled(recs, begun); err != nil {
			return err
		}
		if len(recs) == 0 {
			done, err := r.finished(plugin)
			if done {
				r.rest()
			}
			if err != nil {
				return err
			}
		}
		if r.run.ReadContext().Err() != nil {
			return nil
		}
	}
}

// polled passes on what a poll has returned, which may be nothing.
func (r *sourceRun) polled(recs []data.Record, begun time.Time) error {
	if slices.ContainsFunc(recs, func(r data.Record) bool { return !r.OffsetOnly }) {
		r.Metrics.PollTime.Add(time.Since(begun))
	}
	if r.boundaries != nil {
		return r.sendBounded(recs, begun)
	}
	if len(recs) > 0 {
		r.send(recs, begun)
	}
	return nil
}

// pollBackoff paces the polls after retriable errors.
var pollBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 10 * time.Second}

// dispatch opens a batch's account and sends it on its way.
func (r *sourceRun) dispatch(recs []data.Record, polled time.Time) {
	b := r.pool.Get()
	b.Records = recs
	b.Reset(len(recs))
	b.Polled = polled
	last := -1 // the last entry that is a record
	for i := range recs {
		b.Entered += flow.RecordSize(&recs[i])
		if recs[i].OffsetOnly {
			b.Drop(i, pipeline.OffsetOnly)
		} else {
			last = i
		}
	}
	b.Recycle = r.lent.CompareAndSwap(unsafe.SliceData(recs), nil)
	if r.parts.Load().Originals || r.records {
		b.Originals = append([]data.Record(nil), recs...)
	}
	more := r.parts.Load().surplusOf(recs)
	if last >= 0 {
		r.admit(b, int64(b.Live())+more.sum(), recs[last].Timestamp)
	} else {
		r.run.Credit().AdmitOffsets(b)
	}
	r.ahead.Take(aheadOf(b))
	f := r.ledger.add(b, r.delivery.settled)
	r.ledger.In.Add(more.sum())
	f.number, f.continued, f.surplus = r.batches, r.continued, more
	if !f.continued {
		r.batches++
	}
	r.Metrics.Active.Store(r.ledger.Active())
	r.run.Stages().Send(b)
}

// admit counts, charges and traces a batch with records. newest is the timestamp of its last record.
func (r *sourceRun) admit(b *pipeline.Batch, records, newest int64) {
	if newest <= 0 {
		newest = time.Now().UnixMilli()
	}
	r.Metrics.Polled.Add(records)
	r.Metrics.Newest.Store(newest)
	r.Metrics.Batches.Add(1)
	stats.StoreMax(&r.Metrics.BatchMax, records)
	r.run.Credit().Admit(b)
	if r.run.Spans() != nil {
		b.Trail = r.run.Spans().Begin(pipeline.Origin{Begun: time.Now(), Topic: topicOf(b), Partition: data.NoPartition,
			Committed: r.committedAt, Client: r.clientID, Remotes: r.StartedBy.Take()})
	}
}

// sourceContext is what the plugin is given.
type sourceContext struct {
	*task.PluginContext
	r *sourceRun
}

var _ contract.WorkerSourceTask = sourceContext{}

// Offsets implements [connectors.SourceTaskContext].
func (c sourceContext) Offsets() connectors.OffsetReader {
	reads := c.r.run.Plugin().OffsetReads()
	if c.r.Positions == nil {
		return reads.Reader(c.r.Spec.Offsets)
	}
	return reads.Reader(positionReader{c.r})
}

// InstalledVersion returns [Parts.JarVersion]. A built-in task that replaces a jar uses it to keep that jar's record
// formats.
func (c sourceContext) InstalledVersion() string { return c.r.parts.Load().JarVersion }

// CommittedAt serves tracecontext.CommittedAt.
func (c sourceContext) CommittedAt(at time.Time) { c.r.committedAt = at }

// Batch implements [connectors.SourceTaskContext].
func (c sourceContext) Batch(n int) []data.Record {
	recs := c.r.pool.Slots(n)
	c.r.lent.Store(unsafe.SliceData(recs))
	return recs
}

// send sends what a poll gave on its way, in portions if the throttle wants that. A plugin
// that hears of batches as a whole gets them whole.
func (r *sourceRun) send(recs []data.Record, polled time.Time) {
	if !r.Throttle.Enabled() || r.committer && !r.records {
		r.paced(recs, polled)
		return
	}
	if r.Throttle.Portion(len(recs)) < len(recs) {
		r.lent.Store(nil) // several batches share the slots
	}
	for len(recs) > 0 {
		n := min(len(recs), r.Throttle.Portion(len(recs)))
		r.paced(recs[:n:n], polled)
		recs = recs[n:]
		for len(recs) > 0 && !r.run.AwaitThrottle() {
			if !r.run.AwaitResume() {
				return // they are read again
			}
		}
	}
}

// paced sends records on their way and has the throttle know.
func (r *sourceRun) paced(recs []data.Record, polled time.Time) {
	if r.Throttle.Enabled() {
		count := int(r.parts.Load().surplusOf(recs).sum())
		var bytes int64
		for i := range recs {
			if !recs[i].OffsetOnly {
				count++
				bytes += flow.ValueSize(recs[i].Key) + flow.ValueSize(recs[i].Value)
			}
		}
		r.Throttle.Record(count, bytes)
	}
	r.dispatch(recs, polled)
}
