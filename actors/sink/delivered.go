package sink

import (
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
)

// delivered is how far the plugin has got in an assignment of a partition.
type delivered struct {
	position optionalOffset // after the last batch whose Put has returned
	putting  int64          // after the batch that is being put
	// Only transaction markers and aborted records lie between these offsets.
	markersFrom, markersTo int64
}

// next implements [connectors.Position].
func (d delivered) next() int64 {
	at := int64(nowhere)
	if d.position.known {
		at = d.position.offset
	}
	if d.markersTo > 0 && at >= d.markersFrom {
		return max(at, d.markersTo)
	}
	return at
}

// received returns the offset after the records that the plugin has, including the batch that is being put.
func (d delivered) received() int64 { return max(d.next(), d.putting) }

// putting records that a batch is about to be put.
func (s *assignments) putting(b *pipeline.Batch, ends []partEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range ends {
		end := &ends[i]
		p := s.owned(end.tp)
		if p == nil || end.dropped {
			continue
		}
		p.delivered.putting = end.next
		if end.tally != nil && b.Live() != len(b.Raw) { // for tally.putUpTo
			end.tally.markDropped(b.Raw[end.from:end.to], b.States[end.from:end.to])
		}
	}
}

// markersPolled records that a poll has ended with transaction markers, before next. Its records are dispatched.
func (s *assignments) markersPolled(tp connectors.TopicPartition, logStart, next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of(tp)
	if p.seek.pending() || p.skip.active {
		return
	}
	if k := p.tally; k != nil && k.pollAt != nowhere && k.pollAt < next {
		s.checkDeleted(tp, k, min(logStart, next), 0)
		k.gap.add(k.pollAt, next)
	}
	p.delivered.markersFrom, p.delivered.markersTo = nowhere, next
	if p.consumed.known {
		p.delivered.markersFrom = p.consumed.to
	}
}

// Position serves [connectors.Position].
func (c sinkContext) Position(tp connectors.TopicPartition) int64 {
	s := c.r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.owned(tp); p != nil {
		return p.delivered.next()
	}
	return nowhere
}
