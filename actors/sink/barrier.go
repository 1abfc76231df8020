package sink

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/connectors"
)

// putMsg is a batch or a barrier; one of them.
type putMsg struct {
	batch   *pipeline.Batch
	barrier *barrier
}

type barrierKind uint8

const (
	assigned barrierKind = iota
	revoked
	lost
	unsure // the group's coordinator does not answer: the partitions may be lost soon
	last   // the task ends: commit and close all
)

// barrier follows the batches that were consumed before it.
type barrier struct {
	kind        barrierKind
	parts       []connectors.TopicPartition
	assignments []int64       // for the kind assigned: the number of each partition's assignment
	done        chan struct{} // closed by the put loop
	seen        bool          // of the put loop: dealt with ahead of its turn
}

// sinkEntry is where a batch ends in each partition.
type sinkEntry struct {
	ends []partEnd
}

type partEnd struct {
	tp          connectors.TopicPartition
	first, next int64  // offset of the first record, and one past the last
	logStart    int64  // the partition's first offset at the time of the fetch
	from, to    int    // where the records are in the batch
	tally       *tally // that has them as polled
	epoch       int32
	gen         int64 // the last seek in the partition when the records were polled
	stamp       int64 // timestamp of the first record
	dropped     bool  // the records are not put: they are read again, here or elsewhere
}

func (e *partEnd) lag() stats.Polled {
	return stats.Polled{TopicPartition: e.tp, First: e.first, Next: e.next, Gen: e.gen, Timestamp: e.stamp}
}

// barrier tells the put loop, behind all batches, that partitions come or go. For
// those that are revoked it waits until their offsets are committed, within the grace:
// a put that hangs must not hold up the whole group. A hold does not count, because the
// put loop cannot commit during it. What was not committed by then
// never is by this task: assignments.remove sees to that. For those that are lost, with the
// task's place in the group, it waits as long as the put takes: the task joins again
// when it can work, and knows then how far it came.
func (r *member) barrier(kind barrierKind, m map[string][]int32, wait bool) {
	b := &barrier{kind: kind, done: make(chan struct{})}
	for t, ps := range m {
		for _, p := range ps {
			b.parts = append(b.parts, connectors.TopicPartition{Topic: t, Partition: p})
		}
	}
	if len(b.parts) == 0 || !r.pass(b, wait) || !wait {
		return
	}
	for waiting := true; waiting; {
		var late <-chan time.Time
		var stopped, leaseChanged <-chan struct{}
		if kind == lost {
			stopped = r.run.ReadContext().Done()
		} else if state, period := r.Lease.Check(); state == lease.Holding {
			leaseChanged = period.Done()
		} else {
			late, leaseChanged = time.After(r.Grace), period.Done()
		}
		waiting = false
		select {
		case <-b.done:
		case <-r.run.Context().Done():
		case <-stopped:
		case <-r.run.Broken():
		case <-leaseChanged:
			waiting = true
		case <-late:
			r.Log.Warn("partitions were revoked while the sink was busy; records put since the last commit will be delivered again", "partitions", b.parts)
		}
	}
	r.assigned.remove(b.parts)
	r.Metrics.Lag.Forget(b.parts...)
	r.Metrics.Active.Store(r.assigned.uncommittedCount())
}

// pass sends a barrier on its way; false when nothing takes it any more.
func (r *member) pass(b *barrier, urgent bool) bool {
	if r.lease.Closed() {
		return false
	}
	switch b.kind {
	case assigned:
		b.assignments = r.assigned.add(b.parts)
		r.Metrics.Lag.Assign(b.parts...)
		r.startSkipping(b.parts)
	case lost:
		r.assigned.remove(b.parts)
		r.Metrics.Lag.Forget(b.parts...)
	}
	r.run.Stages().Send(b)
	if urgent {
		select {
		case r.urgent <- b: // a put that waits to be tried again takes it from here
		default:
		}
	}
	return true
}

// atBarrier deals with partitions that come or go, and with the end.
func (r *putLoop) atBarrier(b *barrier) error {
	if b.seen {
		return nil
	}
	b.seen = true
	defer close(b.done)
	r.lease.Allowed() // Open and Close may write, so they wait for the end of a hold
	task := r.parts.Load().Task
	switch b.kind {
	case assigned:
		for _, tp := range b.parts {
			if err := r.parts.Load().Limit.Check(tp.Topic); err != nil {
				return err
			}
		}
		for i, tp := range b.parts {
			r.close([]connectors.TopicPartition{tp})
			r.open[tp] = &openPartition{assignment: b.assignments[i]}
		}
		r.assigned.opening(b.parts, b.assignments)
		r.opened = time.Now()
		r.Metrics.Partitions.Store(int64(len(r.open)))
		if r.member.client != nil {
			r.member.client.ResumeFetchPartitions(byTopic(b.parts)) // the plugin may have paused them in an earlier assignment
		}
		if op, ok := task.(connectors.Opener); ok && !r.hurry.Load() {
			parts := slices.Clone(b.parts)
			if err := r.call(r.run.ReadContext(), "opening partitions", func(ctx context.Context) error {
				return op.Open(ctx, parts)
			}); err != nil && r.run.ReadContext().Err() == nil {
				return connectors.Errorf("opening partitions: %w", err)
			}
		}
		r.rewind() // sinks that keep their offsets themselves ask for them here
		if err := r.takeKeptOffsets(b.parts); err != nil {
			return err
		}
		r.assigned.opened(b.parts)
		return nil
	case unsure:
		r.askSafe(b.parts)
		return nil
	}
	parts := slices.Collect(maps.Keys(r.open))
	if b.kind != last {
		// Those that are open still: they may have gone to another task of this worker before.
		parts = slices.DeleteFunc(parts, func(tp connectors.TopicPartition) bool { return !slices.Contains(b.parts, tp) })
	}
	r.assigned.closing(parts)
	if b.kind != lost && len(parts) > 0 {
		r.commit(parts, true)
	}
	if b.kind != last || r.lease.Lapsed() {
		r.remember(parts)
	}
	r.close(parts)
	r.Positions.disown(parts, r.member)
	r.Metrics.Partitions.Store(int64(len(r.open)))
	if cl, ok := task.(connectors.Closer); ok && len(parts) > 0 {
		if err := r.call(context.WithoutCancel(r.run.Context()), "closing partitions", func(ctx context.Context) error {
			return cl.Close(ctx, parts)
		}); err != nil {
			return connectors.Errorf("closing partitions: %w", err)
		}
		r.rewind() // in those that it keeps
	}
	return nil
}

// atOnce deals with a barrier ahead of the batches before it, which are dropped
// then: they are read again by whom the partitions go to. One that takes away
// what did not come yet has to wait for its turn.
func (r *putLoop) atOnce(b *barrier) error {
	for _, tp := range b.parts {
		if b.seen || r.open[tp] == nil {
			return nil
		}
	}
	return r.atBarrier(b)
}
