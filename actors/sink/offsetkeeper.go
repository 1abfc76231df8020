package sink

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/seldom"
)

// keeper returns the plugin if it keeps its offsets with its data.
func (p *Parts) keeper() connectors.OffsetKeeper {
	k, ok := p.Task.(connectors.OffsetKeeper)
	if !ok || !k.KeepsOffsets() {
		return nil
	}
	return k
}

// takeKeptOffsets has partitions that were opened read on from where the plugin has written them. It
// waits for the target as a put does, and lets go of partitions that are taken away meanwhile.
func (r *putLoop) takeKeptOffsets(parts []connectors.TopicPartition) error {
	k := r.parts.Load().keeper()
	if k == nil {
		return nil
	}
	parts = slices.Clone(parts)
	defer r.run.Waits().Set(task.WaitRetry, "")
	for n := 0; ; n++ {
		parts = slices.DeleteFunc(parts, func(tp connectors.TopicPartition) bool { return !r.owns(tp) })
		if len(parts) == 0 || r.hurry.Load() || r.run.ReadContext().Err() != nil || !r.lease.Allowed() {
			return nil
		}
		err := r.takeOnce(k, parts)
		switch {
		case err == nil || r.run.ReadContext().Err() != nil:
			return nil
		case connectors.ClassOf(err) != connectors.Transient || supervise.Abandoned(err):
			return connectors.Errorf("opening partitions: %w", err)
		}
		r.run.Waits().SetRetry(task.WaitRetry, "reading the offsets that the sink keeps", "", err)
		if err := r.waitToPut(putBackoff.Delay(n)); err != nil {
			return err
		}
	}
}

func (r *putLoop) takeOnce(k connectors.OffsetKeeper, parts []connectors.TopicPartition) error {
	open, err := r.member.identify(parts)
	if err != nil {
		return connectors.Retriable(err)
	}
	answer := make(chan map[connectors.TopicPartition]int64, 1)
	if err := r.call(r.run.ReadContext(), "taking partitions over", func(ctx context.Context) error {
		kept, err := k.TakeOffsets(ctx, open)
		answer <- maps.Clone(kept)
		return err
	}); err != nil {
		return err
	}
	kept := <-answer
	// Asked only now: a former owner can't write any more, so its last commit is the last.
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), r.FlushTimeout)
	defer cancel()
	committed, err := r.pluginContext().GroupOffsets(ctx, parts)
	if err != nil {
		return connectors.Retriable(err)
	}
	for tp, off := range kept {
		if at, ok := committed[tp]; ok && at > off {
			return connectors.ConfigError("of %s the sink's target has the records up to offset %d, but the consumer group has committed %d: the target has lost records since, "+
				"or the connector has written without keeping offsets. Stop the connector and set the offset to continue from: PATCH /connectors/%s/offsets", tp, off, at, r.ID.Connector)
		}
	}
	r.stopSkipping(parts, kept)
	r.assigned.mu.Lock()
	defer r.assigned.mu.Unlock()
	for tp, off := range kept {
		if committed[tp] != off {
			r.assigned.of(tp).committed = optionalOffset{} // so that the next commit has the group follow
		}
	}
	return nil
}

// skip keeps the records of a newly assigned partition from the stages; see member.startSkipping.
type skip struct {
	active bool
	first  int64 // the offset of the first record that was skipped, or nowhere
}

// startSkipping makes the consume loop skip the records of new partitions until the plugin has returned its stored
// offsets. The records before those offsets are written already, and one that cannot be converted would go to the
// dead letter queue a second time.
func (r *member) startSkipping(parts []connectors.TopicPartition) {
	if r.parts.Load().keeper() == nil {
		return
	}
	s := r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	s.skipped = true
	for _, tp := range parts {
		s.of(tp).skip = skip{active: true, first: nowhere}
	}
}

// dropSkipped removes the polled records of partitions that are skipped or about to seek. They are read again after the
// seek.
func (r *consumeLoop) dropSkipped(fs kgo.Fetches) {
	s := r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.skipped {
		return
	}
	for _, f := range fs {
		for _, t := range f.Topics {
			for i := range t.Partitions {
				p, tp := &t.Partitions[i], connectors.TopicPartition{Topic: t.Topic, Partition: t.Partitions[i].Partition}
				state := s.of(tp)
				if len(p.Records) == 0 || !state.skip.active && !state.seek.pending() {
					continue
				}
				if state.skip.active && state.skip.first == nowhere {
					state.skip.first = p.Records[0].Offset
				}
				p.Records = nil
			}
		}
	}
}

// stopSkipping continues skipped partitions at the plugin's stored offsets. A partition without one continues at the
// first record that was skipped.
func (r *putLoop) stopSkipping(parts []connectors.TopicPartition, kept map[connectors.TopicPartition]int64) {
	s := r.assigned
	to := maps.Collect(maps.All(kept)) // kept may be nil
	s.mu.Lock()
	for _, tp := range parts {
		if _, ok := kept[tp]; ok {
			continue
		}
		if first := s.of(tp).skip.first; first != nowhere {
			to[tp] = first
		} else {
			s.of(tp).skip = skip{}
		}
	}
	s.mu.Unlock()
	r.requestSeeks(to, afterSkip)
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp := range to { // also the partitions that were revoked meanwhile, which got no seek
		s.of(tp).skip = skip{}
	}
}

// identify adds to partitions the ids of their topics.
func (r *member) identify(parts []connectors.TopicPartition) ([]connectors.OpenPartition, error) {
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), r.FlushTimeout)
	defer cancel()
	topics, err := kadm.NewClient(r.client).ListTopics(ctx, slices.Collect(maps.Keys(byTopic(parts)))...)
	if err != nil {
		return nil, err
	}
	open := make([]connectors.OpenPartition, len(parts))
	for i, tp := range parts {
		t := topics[tp.Topic]
		if t.Err != nil {
			return nil, connectors.Errorf("asking for the id of the topic %s: %w", tp.Topic, t.Err)
		}
		open[i].TopicPartition = tp
		if t.ID != (kadm.TopicID{}) {
			open[i].TopicID = t.ID.String()
		}
	}
	return open, nil
}

// preCommit asks the plugin which offsets are safe, and has one that keeps offsets keep them:
// the consumer group's are never ahead of those.
func (r *putLoop) preCommit(want map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	safe, err := r.askTask(want)
	defer func() { r.showFlush(err) }()
	k := r.parts.Load().keeper()
	if err != nil || k == nil || len(safe) == 0 {
		return safe, err
	}
	if !r.Losses.Stored() && !r.reportsAreOut() { // the plugin can report a loss while it flushes
		return nil, nil
	}
	theirs := maps.Clone(safe)
	err = r.call(r.run.Context(), "keeping offsets", func(ctx context.Context) error { return k.KeepOffsets(ctx, theirs) })
	if err == nil || supervise.Abandoned(err) || errors.Is(err, connectors.ErrTakenOver) {
		return safe, err
	}
	seldom.Log(r.Log, slog.LevelWarn, "offsets are not committed, because the sink could not keep them", "err", err)
	r.rewind() // it may have found that its target has lost records
	return nil, nil
}

// showFlush reports a wait from a failed flush until the next successful one: no record becomes safe meanwhile.
func (r *putLoop) showFlush(err error) {
	if err == nil || r.run.ReadContext().Err() != nil || errors.Is(err, connectors.ErrTakenOver) {
		r.run.Waits().Set(task.WaitFlush, "")
		return
	}
	r.run.Waits().SetRetry(task.WaitFlush, "the flush", "", err)
}

// lettersFirst makes sure that the dead letter queue has what was reported before records are
// put: a plugin that keeps offsets stores one behind what the reports are about.
func (r *putLoop) lettersFirst(recs []data.Record) error {
	if len(recs) == 0 || r.parts.Load().keeper() == nil || r.reportsAreOut() {
		return nil
	}
	return connectors.Retriable(errors.New("the dead letter queue does not have all reports yet, or a finding is not stored"))
}

// Flush implements [connectors.ErrantFlusher].
func (e errantReporter) Flush(ctx context.Context) error {
	dlq := e.r.parts.Load().DLQ
	if dlq == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.r.FlushTimeout)
	defer cancel()
	if err := dlq.Flush(ctx); err != nil {
		return connectors.Retriable(connectors.Errorf("waiting for the dead letter queue: %w", err))
	}
	return nil
}
