package sink

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
)

// seek is a request to continue a partition at another offset.
type seek struct {
	gen        int64 // counts the seeks of a run, from 1
	assignment int64
	offset     int64
	sure       bool // the client has fetched from the partition, so the seek cannot be ignored
}

func (k seek) pending() bool { return k.gen != 0 }

// rewind applies what the plugin asked for by Offset.
func (r *putLoop) rewind() {
	s := r.assigned
	if len(r.rewinds) == 0 {
		return
	}
	to := r.rewinds
	r.rewinds = nil
	r.requestSeeks(to, byPlugin)
	if r.parts.Load().keeper() == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, off := range to {
		// it was taken away, and is still to be closed
		if o := r.open[tp]; o != nil && o.hasCurrent && off < o.current.Offset {
			o.current = kgo.EpochOffset{Epoch: -1, Offset: off}
		}
		s.of(tp).committed = optionalOffset{} // so that the next commit has the group follow
	}
}

// seek has partitions read on from other offsets. The consume loop moves the
// client; records that it polled before are dropped when they come.
func (r *putLoop) seek(to map[connectors.TopicPartition]int64) { r.requestSeeks(to, byWorker) }

// seekOrigin is the reason for a seek.
type seekOrigin int

const (
	byWorker seekOrigin = iota
	byPlugin
	afterSkip
)

// requestSeeks implements seek. With afterSkip it also stops skipping each partition, under the same lock: otherwise
// the consume loop could carry out the seek and skip the records that follow it, which nothing would fetch again.
func (r *putLoop) requestSeeks(to map[connectors.TopicPartition]int64, origin seekOrigin) {
	s := r.assigned
	any := false
	for tp, off := range to {
		if !r.owns(tp) {
			continue
		}
		any = true
		r.seekSeq++
		o := r.open[tp]
		o.awaitedGen, o.current, o.hasCurrent = r.seekSeq, kgo.EpochOffset{Epoch: -1, Offset: off}, true
		r.Metrics.Lag.Seek(tp, off, r.seekSeq)
		s.mu.Lock()
		p := s.of(tp)
		p.committed, p.progress.at, p.progress.sought = knownOffset(off), off, true
		p.delivered = delivered{position: knownOffset(off)}
		if p.tally.assignment == o.assignment {
			p.tally.seek(off, r.seekSeq)
			p.tally.chosen = origin == byPlugin && off == 0
			if origin == byPlugin {
				p.tally.start = optionalOffset{}
			}
		}
		s.setConsumed(p, consumedRange{from: off, to: off, known: true})
		p.seek = seek{gen: r.seekSeq, assignment: o.assignment, offset: off}
		if origin == afterSkip {
			p.skip = skip{}
		}
		s.seeking.Store(true)
		s.mu.Unlock()
	}
	if any {
		r.run.Gate().Wake() // a poll of a quiet topic would not see it
	}
}

// doSeeks moves the client to where the put loop wants it. It belongs to the
// consume loop, between two polls and while the group cannot rebalance, so that it
// is certain which records were polled before and which after. The client does not
// move in a partition of which it has neither a committed offset nor a record;
// then it is tried again after the next poll.
func (r *consumeLoop) doSeeks() {
	s := r.assigned
	if !s.seeking.Load() {
		return
	}
	s.mu.Lock()
	todo := make(map[connectors.TopicPartition]seek)
	set := make(map[string]map[int32]kgo.EpochOffset)
	for tp, p := range s.partitions {
		k := p.seek
		if !k.pending() {
			continue
		}
		if p.assignment != k.assignment {
			p.seek = seek{}
			s.dropIfUnused(tp, p)
			continue
		}
		todo[tp] = k
		if set[tp.Topic] == nil {
			set[tp.Topic] = make(map[int32]kgo.EpochOffset)
		}
		set[tp.Topic][tp.Partition] = kgo.EpochOffset{Epoch: -1, Offset: k.offset}
	}
	s.mu.Unlock()
	r.member.client.SetOffsets(set)
	// The client reports a position as uncommitted, or as committed if the two are equal.
	ahead, committed := r.member.client.UncommittedOffsets(), r.member.client.CommittedOffsets()
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, k := range todo {
		eo, ok := ahead[tp.Topic][tp.Partition]
		if !ok {
			eo, ok = committed[tp.Topic][tp.Partition]
		}
		if ok && eo.Offset == k.offset && eo.Epoch == -1 {
			done := consumedPartition{gen: k.gen}
			if !k.sure {
				done.sought = k
			}
			r.partitions[tp] = done
			if p := s.of(tp); p.seek == k {
				p.seek = seek{}
			}
		}
	}
	more := false
	for _, p := range s.partitions {
		more = more || p.seek.pending()
	}
	s.seeking.Store(more)
}

// genOf returns the generation of records that begin at an offset. It belongs to the consume
// loop. While the client looks up where a partition begins it says that it has moved there,
// and does not. So the first records after a seek have to begin where it went to; if they
// don't, which a gap in the topic explains too, the client is moved once more.
func (r *consumeLoop) genOf(tp connectors.TopicPartition, first int64) int64 {
	state := r.partitions[tp]
	k := state.sought
	if !k.pending() {
		return state.gen
	}
	if first == k.offset {
		r.partitions[tp] = consumedPartition{gen: k.gen}
		return k.gen
	}
	s := r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.of(tp); !p.seek.pending() && p.assignment == k.assignment {
		k.sure = true
		p.seek = k
		s.seeking.Store(true)
	}
	r.partitions[tp] = consumedPartition{gen: k.gen - 1}
	return k.gen - 1
}
