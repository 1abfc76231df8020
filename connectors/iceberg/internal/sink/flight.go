package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/retry"
)

// flight is the commit of one batch to each of some tables, and the compaction that follows it. Its goroutine owns the
// batches until done is closed.
type flight struct {
	targets []*target
	batches []*table.Batch // nil once committed

	cancel, skipCompaction context.CancelFunc
	committed, done        chan struct{}
	err                    error                 // valid once committed is closed
	outage                 atomic.Pointer[error] // of the last attempt
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// schedule sets the time of the next commit. The tasks' times are spread evenly over the interval.
func (t *Task) schedule() {
	var phase time.Duration
	if task, ok := t.tc.(connectors.Identified); ok {
		phase = t.config.Interval / time.Duration(t.common.TasksMax) * time.Duration(task.TaskID().Task)
	}
	now := time.Now()
	wait := t.config.Interval - (time.Duration(now.UnixNano())-phase)%t.config.Interval
	t.due, t.timer = now.Add(wait), time.AfterFunc(wait, func() { connectors.Wake(t.tc) })
}

// advance takes the result of the commit in progress, and starts the next one if it is due. It waits only if the
// batches are full.
func (t *Task) advance(ctx context.Context) error {
	if err := t.collect(); err != nil || t.replaying {
		return err
	}
	if t.keys >= maxKeys || t.bytes >= maxBytes || t.flight == nil && !time.Now().Before(t.due) {
		return t.commit(ctx, t.putMustYield)
	}
	return nil
}

// collect takes the result of the commit in progress, if it has one. A failed flight stays until it is discarded.
func (t *Task) collect() error {
	f := t.flight
	if f == nil || !isClosed(f.committed) {
		return nil
	}
	if f.err != nil {
		return f.err
	}
	for _, p := range t.partitions {
		if p.flying != none {
			p.flying = none
			t.tc.RequestCommit()
		}
	}
	if isClosed(f.done) {
		t.flight = nil
	}
	return nil
}

// await waits until no commit is in progress. It returns a retriable error once mustYield is true.
func (t *Task) await(ctx context.Context, mustYield func(waited time.Duration) bool) error {
	for begun := time.Now(); t.flight != nil; {
		select {
		case <-t.flight.done:
			return t.collect()
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
		if !mustYield(time.Since(begun)) {
			continue
		}
		if outage := t.flight.outage.Load(); outage != nil {
			return *outage
		}
		return advice.With(connectors.Retriable(errors.New("the previous commit is still in progress")), advice.Slow)
	}
	return nil
}

// commit waits for the commit in progress, and starts the next one if there are rows.
func (t *Task) commit(ctx context.Context, mustYield func(time.Duration) bool) error {
	if err := t.await(ctx, mustYield); err != nil || len(t.filling) == 0 {
		return err
	}
	// Records below a table's offset are never handled again, so their reports must be out first.
	t.losses.Report()
	if queue, ok := t.tc.ErrantRecords().(connectors.ErrantFlusher); ok {
		if err := queue.Flush(ctx); err != nil {
			return err
		}
	}
	f := &flight{targets: t.filling, committed: make(chan struct{}), done: make(chan struct{})}
	f.batches, t.flight = t.takeBatches(), f
	for _, p := range t.partitions {
		p.seal()
	}
	life, cancel := context.WithCancel(context.Background())
	compaction, skip := context.WithCancel(life)
	f.cancel, f.skipCompaction = cancel, skip
	go t.fly(life, compaction, f)
	return nil
}

// takeBatches ends the batches that fill. Their tables are loaded again for the next ones.
func (t *Task) takeBatches() (batches []*table.Batch) {
	for _, target := range t.filling {
		batches, target.batch, target.fresh = append(batches, target.batch), nil, false
	}
	if t.timer != nil {
		t.timer.Stop()
	}
	t.filling, t.bytes, t.spilled, t.keys = nil, 0, 0, 0
	return batches
}

// flush commits all rows, within the time that the worker allows for closing partitions.
func (t *Task) flush(ctx context.Context) error {
	if worker, ok := t.tc.(contract.Background); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, worker.ClosingTime()*9/10)
		defer cancel()
	}
	for t.flight != nil || len(t.filling) > 0 {
		if t.flight != nil {
			t.flight.skipCompaction()
		}
		if err := t.commit(ctx, func(time.Duration) bool { return false }); err != nil {
			return err
		}
	}
	return nil
}

// discard cancels the commit in progress, and frees all batches.
func (t *Task) discard() {
	batches := t.takeBatches()
	if f := t.flight; f != nil {
		f.cancel()
		<-f.done
		batches, t.flight = append(batches, f.batches...), nil
	}
	for _, b := range batches {
		if b != nil {
			b.Release()
		}
	}
}

// fly is the goroutine of a flight. It and commitAll use only the task's constant fields and its metrics.
func (t *Task) fly(ctx, compaction context.Context, f *flight) {
	defer connectors.Wake(t.tc)
	defer close(f.done)
	defer f.cancel()
	f.err = t.commitAll(ctx, f)
	f.outage.Store(nil)
	advice.Waiting(t.tc, "", advice.Advice{})
	close(f.committed)
	if f.err != nil || !t.config.Upsert {
		return
	}
	connectors.Wake(t.tc)
	err := table.Each(compaction, len(f.targets), func(ctx context.Context, i int) error {
		f.targets[i].writer.Compact(ctx)
		return nil
	})
	if err != nil && compaction.Err() == nil {
		t.tc.Log().Error("A compaction failed", "error", err)
	}
}

// commitAll commits each batch. It repeats the commits that meet an outage, without limit.
func (t *Task) commitAll(ctx context.Context, f *flight) error {
	backoff := retry.Backoff{Initial: 100 * time.Millisecond, Max: 10 * time.Second, Jitter: 0.3}
	for attempt := 0; ; attempt++ {
		outages := make([]error, len(f.batches))
		err := table.Each(ctx, len(f.batches), func(ctx context.Context, i int) error {
			err := t.commitBatch(ctx, f, i)
			if connectors.IsRetriable(err) {
				outages[i], err = err, nil
			}
			return err
		})
		outage := cmp.Or(outages...)
		if err != nil || outage == nil {
			return err
		}
		f.outage.Store(&outage)
		t.metrics.retries.Add(1)
		advice.Waiting(t.tc, outage.Error(), advice.Of(outage))
		if !retry.Sleep(ctx, max(backoff.Delay(attempt), httpclient.RetryAfter(outage))) {
			return ctx.Err()
		}
	}
}

func (t *Task) commitBatch(ctx context.Context, f *flight, i int) error {
	if f.batches[i] == nil {
		return nil
	}
	if err := f.targets[i].writer.Commit(ctx, f.batches[i]); err != nil {
		return fmt.Errorf("committing to the table %s: %w", f.targets[i].Name, err)
	}
	f.batches[i].Release()
	f.batches[i] = nil
	f.targets[i].written.Store(true)
	t.metrics.commits.Add(1)
	t.metrics.lastCommit.Store(time.Now().UnixMilli())
	capture.SetLastCommit(t.tc, time.Now())
	return nil
}
