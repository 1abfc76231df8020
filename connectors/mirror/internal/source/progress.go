package source

import (
	"slices"
	"sync"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
)

// maxUnpublished bounds a partition's runs while the offset-syncs topic is unavailable.
const maxUnpublished = 8192

// shipment is one partition's part of a poll.
type shipment struct {
	partition *partition
	spans     []span
	next      int64 // the upstream offset after the shipment
	settled   bool  // guarded by the progress's lock
}

// span is a series of records with consecutive upstream offsets, in one entry of a poll.
type span struct {
	entry, skip int32 // the index of the entry, and the number of its records before the span
	up, count   int64
	down        int64 // set when the shipment is settled; may be one of the following
}

const (
	dropped   = -2 // by a transform, or as a tolerated error
	elsewhere = -1 // written to another partition, or to an unknown offset
)

// locate sets the downstream offsets from the results of a poll.
func (s *shipment) locate(at []connectors.RecordMetadata, acknowledged bool) {
	for i := range s.spans {
		x := &s.spans[i]
		switch md := at[x.entry]; {
		case md.Topic == "":
			x.down = dropped
		case md.Topic != s.partition.remote || md.Partition != s.partition.Partition || md.Offset < 0 || !acknowledged:
			x.down = elsewhere
		default:
			x.down = md.Offset + int64(x.skip)
		}
	}
}

// state is the acknowledged progress of a partition.
type state struct {
	opening  int // counts the partition's openings
	ids      offsetmap.IDs
	done     offsetmap.Pair // the position after the last settled record
	anchor   offsetmap.Pair // done, as of the last published page
	inFlight int            // shipments
	// targetEnd is the offset to which the target seems to have fallen back, or -1.
	targetEnd int64
	// suspect reports whether the partition must be opened again.
	suspect                bool
	sourceStart, sourceEnd int64
}

// progress is the part of a partition that the task's goroutines share.
type progress struct {
	mu       sync.Mutex
	state    state
	queue    []*shipment     // in the order of the polls, which can be settled in any order
	runs     []offsetmap.Run // not published yet
	unmapped bool            // the last written record went elsewhere
}

func (p *progress) get() state {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state.inFlight = len(p.queue)
	return p.state
}

// update changes the state, unless the partition was opened again after seen.
func (p *progress) update(seen state, change func(*state)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state.opening == seen.opening {
		change(&p.state)
	}
}

// begin continues after runs that the opener has found. No shipment is in flight.
func (p *progress) begin(logs flow.Logs, runs offsetmap.Map) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := logs.IDs()
	if ids != p.state.ids {
		p.runs = nil
	}
	for _, r := range runs {
		p.add(r)
	}
	p.state = state{opening: p.state.opening + 1, ids: ids, done: p.state.done, anchor: p.state.done, targetEnd: -1,
		sourceStart: logs.Source.Start, sourceEnd: logs.Source.Stable}
}

func (p *progress) ship(s *shipment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, s)
}

func (p *progress) settle(s *shipment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for s.settled = true; len(p.queue) > 0 && p.queue[0].settled; p.queue = slices.Delete(p.queue, 0, 1) {
		p.record(p.queue[0])
	}
}

func (p *progress) record(s *shipment) {
	done := &p.state.done
	for _, x := range s.spans {
		switch {
		case x.down == dropped, p.state.targetEnd >= 0:
		case x.down == elsewhere:
			done.Up, p.unmapped = x.up+x.count, true
		case x.down < done.Down:
			p.state.targetEnd, p.state.suspect = x.down, true
		default:
			p.add(offsetmap.Run{From: done.Up, Pair: offsetmap.Pair{Up: x.up, Down: x.down}, Len: x.count})
			p.unmapped = false
		}
	}
	if p.unmapped {
		done.Up = s.next
	} else if done.Up < s.next && p.state.targetEnd < 0 {
		p.add(offsetmap.Run{From: done.Up, Pair: offsetmap.Pair{Up: s.next, Down: done.Down}})
	}
}

func (p *progress) add(r offsetmap.Run) {
	p.state.done = r.End()
	if n := len(p.runs); n > 0 && p.runs[n-1].Absorb(r) {
		return
	}
	if len(p.runs) >= maxUnpublished { // the first run stays, because it may cut stored pages
		p.runs = slices.Delete(p.runs, 1, maxUnpublished/2)
	}
	p.runs = append(p.runs, r)
}

// take returns the unpublished runs, and the state at their end.
func (p *progress) take() ([]offsetmap.Run, state) {
	p.mu.Lock()
	defer p.mu.Unlock()
	runs := p.runs
	p.runs = nil
	return runs, p.state
}
