package sink

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/seldom"
)

// commit asks the plugin what is safe and commits that, for the given partitions
// (nil: all). With wait it returns once the broker has answered; otherwise one
// commit is in flight at a time and the next waits for its turn.
func (r *putLoop) commit(parts []connectors.TopicPartition, wait bool) {
	s := r.assigned
	if !wait && r.inFlight.Load() {
		// Kafka takes its time. Should it be away, what is safe by now is known.
		r.askSafe(r.unsaid(slices.Collect(maps.Keys(r.open))))
		return
	}
	r.pending.Wait()
	if !r.lease.Allowed() {
		return
	}
	want := make(map[connectors.TopicPartition]int64)
	for tp, o := range r.open {
		if o.hasCurrent && (parts == nil || slices.Contains(parts, tp)) && r.owns(tp) {
			want[tp] = o.current.Offset
		}
	}
	if len(want) == 0 {
		return
	}
	if !r.reportsAreOut() {
		return
	}
	begun := time.Now()
	r.Metrics.CommitSeq.Add(1)
	safe, err := r.preCommit(want)
	if err != nil {
		r.Metrics.CommitFails.Add(1)
		if supervise.Abandoned(err) && r.run.ReadContext().Err() == nil {
			r.run.Fail(err)
			return
		}
		if r.run.ReadContext().Err() != nil || wait {
			r.Log.Error("Offset commit failed; records since the last commit are delivered again", "err", err)
			return
		}
		r.Log.Error("Offset commit failed, rewinding to last committed offsets", "err", err)
		r.seek(s.committedOffsets())
		return
	}
	if !r.reportsAreOut() { // the plugin can report records while it flushes
		return
	}
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	sums := make(map[connectors.TopicPartition]balance)
	s.mu.Lock()
	for tp, off := range safe {
		cur, asked := want[tp]
		if !asked || off > cur {
			r.Log.Warn("the task wants to commit an offset that it was not asked about; ignored", "partition", tp.String(), "offset", off)
			continue
		}
		o, p := r.open[tp], s.of(tp)
		o.safe = knownOffset(off)
		if p.committed == o.safe || p.assignment != o.assignment || off < p.plans.least {
			continue
		}
		if !p.tally.known {
			continue // the commit would overwrite an account that the client is about to read
		}
		sums[tp] = s.safeAt(tp, p.tally, off)
		if offsets[tp.Topic] == nil {
			offsets[tp.Topic] = make(map[int32]kgo.EpochOffset)
		}
		epoch := int32(-1)
		if o.current.Offset == off {
			epoch = o.current.Epoch
		}
		offsets[tp.Topic][tp.Partition] = kgo.EpochOffset{Epoch: epoch, Offset: off}
	}
	s.mu.Unlock()
	if len(offsets) == 0 {
		r.Metrics.Commits.Add(1)
		return
	}
	numbers := make(map[connectors.TopicPartition]int64, len(want))
	for tp := range want {
		numbers[tp] = r.open[tp].assignment
	}
	r.inFlight.Store(true)
	r.pending.Go(func() {
		defer r.inFlight.Store(false)
		r.member.sendCommit(offsets, sums, numbers, begun)
	})
	if wait {
		r.pending.Wait()
	}
}

// reportsAreOut calls [shared.flushReports] and reports whether it succeeded. No offset is committed before that.
func (r *putLoop) reportsAreOut() bool {
	err := r.flushReports(r.run.Context())
	if err != nil && !errors.Is(err, context.Canceled) {
		seldom.Log(r.Log, slog.LevelWarn, "offsets are not committed, because reports to the dead letter queue "+
			"or findings are outstanding", "err", err)
	}
	return err == nil
}

// flushReports waits until the reported losses are stored, and the dead letter queue has all reported records.
func (r *shared) flushReports(ctx context.Context) error {
	dlq := r.parts.Load().DLQ
	if dlq.Idle() && r.Losses.Stored() {
		return nil
	}
	if r.lease.Lapsed() {
		return context.Canceled // they are given up
	}
	ctx, cancel := context.WithTimeout(ctx, r.FlushTimeout)
	defer cancel()
	ctx, release := task.WhileLeased(ctx, r.Lease) // without a lease the queue writes nothing
	defer release()
	if err := r.Losses.AwaitLosses(ctx); err != nil || dlq.Idle() {
		return err
	}
	return dlq.Flush(ctx)
}

// sendCommit commits offsets for the assignments that are still in force. numbers has the assignment of each
// partition.
func (r *member) sendCommit(offsets map[string]map[int32]kgo.EpochOffset, sums map[connectors.TopicPartition]balance,
	numbers map[connectors.TopicPartition]int64, begun time.Time) {
	if !r.lease.Allowed() {
		return
	}
	s := r.assigned
	ctx, cancel := context.WithTimeout(r.run.Context(), r.FlushTimeout)
	defer cancel()
	if r.Losses.AwaitLosses(ctx) != nil || r.turn.take(ctx) != nil { // summing the accounts can find a loss
		r.Metrics.CommitFails.Add(1)
		return
	}
	defer r.turn.release()
	s.mu.Lock()
	for t, ps := range offsets {
		for p, eo := range ps {
			tp := connectors.TopicPartition{Topic: t, Partition: p}
			state := s.of(tp)
			if state.assignment != numbers[tp] || eo.Offset < state.plans.least { // a plan has overtaken the commit
				delete(ps, p)
				continue
			}
			state.sent = append(state.sent, eo.Offset) // without an answer it may have arrived or not
		}
		if len(ps) == 0 {
			delete(offsets, t)
		}
	}
	s.mu.Unlock()
	if len(offsets) == 0 {
		return
	}
	err := r.sendWithAccounts(ctx, offsets, sums, numbers)
	if err != nil {
		r.Metrics.CommitFails.Add(1)
		if !errors.Is(err, context.Canceled) {
			seldom.Log(r.Log, slog.LevelWarn, "Commit of offsets failed; they are committed with the next ones", "err", err)
		}
		return
	}
	r.Metrics.Commits.Add(1)
	r.Metrics.CommitTime.Add(time.Since(begun))
	defer r.assigned.reportReached()
	s.mu.Lock()
	defer s.mu.Unlock()
	for t, ps := range offsets {
		for p, eo := range ps {
			tp := connectors.TopicPartition{Topic: t, Partition: p}
			if state := s.of(tp); state.assignment == numbers[tp] {
				s.confirmCommit(state, eo.Offset)
				if state.tally != nil {
					state.tally.committedGapEnd = sums[tp].GapEnd
				}
				state.plans.least = 0 // the plugin may rewind again
			}
		}
	}
	r.Metrics.Active.Store(s.uncommitted)
}

// askTask asks the plugin which offsets are safe. The plugin has maps of its
// own: what it does with them must not change what we compare its answer with.
func (r *putLoop) askTask(want map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	task := r.parts.Load().Task
	theirs := maps.Clone(want)
	r.asked = time.Now()
	switch t := task.(type) {
	case connectors.PreCommitter:
		answer := make(chan map[connectors.TopicPartition]int64, 1)
		err := r.call(r.run.Context(), "preCommit", func(ctx context.Context) error {
			safe, err := t.PreCommit(ctx, theirs)
			answer <- maps.Clone(safe)
			return err
		})
		if err != nil {
			return nil, err
		}
		return <-answer, nil
	case connectors.Flusher:
		return want, r.call(r.run.Context(), "flush", func(ctx context.Context) error { return t.Flush(ctx, theirs) })
	}
	return want, nil
}
