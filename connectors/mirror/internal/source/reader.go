package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// reviewInterval is the longest time between two passes over all partitions.
	reviewInterval = 200 * time.Millisecond
	// patience is how long a partition fails before the task reports a wait. A change of leader takes less.
	patience = 3 * time.Second
)

var reopenBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 2 * time.Second}

// trouble is a series of failures of one partition.
type trouble struct {
	err            error
	count          int
	since, retryAt time.Time
}

// reader moves the partitions through their phases. Poll owns it.
type reader struct {
	task     *Task
	opener   *opener
	opened   chan []*partition
	opening  bool
	fetcher  fetcher
	fetched  chan *fetch
	current  *fetch         // the response that is being read
	busy     map[int32]bool // the leaders with a fetch
	troubles map[*partition]*trouble
	reviewed time.Time
	// warned is set once the task has reported that it copies uncommitted records.
	warned bool
}

func newReader(t *Task) *reader {
	// No send blocks: there is one opener, and each fetch has a partition of its own.
	return &reader{task: t, opener: &opener{task: t, syncs: t.flow.NewSyncs()}, opened: make(chan []*partition, 1),
		fetched: make(chan *fetch, len(t.partitions)), busy: make(map[int32]bool), fetcher: newFetcher(t.client),
		troubles: map[*partition]*trouble{}}
}

// read adds the next records to out. It may add none.
func (r *reader) read(ctx context.Context, out *output) error {
	if time.Since(r.reviewed) >= reviewInterval {
		if r.review(out); len(out.records) > 0 {
			return nil
		}
	}
	if r.current == nil {
		select {
		case r.current = <-r.fetched:
		case partitions := <-r.opened:
			return r.takeBack(partitions)
		case <-time.After(reviewInterval):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return r.drain(out)
}

// review starts the openings and fetches that are due, and sends the offsets of idle partitions that have changed.
func (r *reader) review(out *output) {
	r.reviewed = time.Now()
	var due []*partition
	for _, p := range r.task.partitions {
		s := p.progress.get()
		if p.phase == readable && s.suspect {
			p.phase = closed
		}
		if p.phase > opening && s.inFlight == 0 {
			out.addPosition(p)
		}
		if p.phase == storing && r.isAnchored(p) {
			p.phase = readable
		}
		failed := r.troubles[p]
		if p.phase == closed && !r.opening && s.inFlight == 0 && (failed == nil || r.reviewed.After(failed.retryAt)) {
			p.phase, due = opening, append(due, p)
		}
	}
	if len(due) > 0 {
		r.opening = true
		r.task.spawn(func(ctx context.Context) {
			r.opener.open(ctx, due)
			r.opened <- due
		})
	}
	r.startFetches()
	r.reportWait()
}

// isAnchored reports whether a successor could recognize the records that are copied from now on.
func (r *reader) isAnchored(p *partition) bool {
	return *p.stored.Load() == p.position || connectors.ExactlyOnce(r.task.tc) || !connectors.StoreOffsets(r.task.tc)
}

func (r *reader) takeBack(partitions []*partition) error {
	r.opening, r.reviewed = false, time.Time{}
	for _, p := range partitions {
		switch {
		case p.err == nil:
			p.phase = storing
		case connectors.IsRetriable(p.err):
			r.fail(p, p.err)
		default:
			return p.err
		}
	}
	return nil
}

func (r *reader) fail(p *partition, err error) {
	t := r.troubles[p]
	if t == nil {
		t = &trouble{since: time.Now()}
		r.troubles[p] = t
	}
	p.phase, t.err, t.retryAt = closed, err, time.Now().Add(reopenBackoff.Delay(t.count))
	t.count++
}

func (r *reader) reportWait() {
	var waiting []error
	for _, p := range r.task.partitions {
		if t := r.troubles[p]; t != nil && t.count > 1 && time.Since(t.since) >= patience && !errors.Is(t.err, errDeleted) {
			waiting = append(waiting, t.err)
		}
	}
	if len(waiting) == 0 {
		connectors.Waiting(r.task.tc, "")
		return
	}
	advice.Waiting(r.task.tc, fmt.Sprintf("the copy of %d of %d partitions waits: %v", len(waiting),
		len(r.task.partitions), waiting[0]), advice.Of(waiting[0]))
}

func (r *reader) startFetches() {
	byLeader := make(map[int32][]*partition)
	for _, p := range r.task.partitions {
		if p.phase == readable && !r.busy[p.log.Leader] {
			p.phase, byLeader[p.log.Leader] = fetching, append(byLeader[p.log.Leader], p)
		}
	}
	for leader, partitions := range byLeader {
		r.busy[leader] = true
		f := r.fetcher.newFetch(leader, partitions)
		r.task.spawn(func(ctx context.Context) {
			f.send(ctx, r.task.client)
			r.fetched <- f
		})
	}
}

// drain reads the current response until out is full. When it is used up, the leader gets its next request.
func (r *reader) drain(out *output) error {
	f := r.current
	for ; len(f.chunks) > 0; f.chunks = f.chunks[1:] {
		c := &f.chunks[0]
		p := c.partition
		p.noteFetch(f, c)
		if p.outOfRange = errors.Is(c.err, kerr.OffsetOutOfRange); c.err != nil {
			r.fail(p, r.task.flow.Source.Failure("reading "+p.String(), c.err))
			continue
		}
		delete(r.troubles, p)
		if p.progress.get().suspect {
			p.phase = closed
			continue
		}
		if err := out.addChunk(c); err != nil {
			return connectors.Errorf("reading %s at offset %d: %w", p, p.position.Next, err)
		}
		if c.uncommitted && !r.warned {
			r.warnOfUncommitted(p)
		}
		if len(c.batches) > 0 {
			return nil
		}
		p.phase = readable
	}
	r.current, r.busy[f.leader] = nil, false
	r.startFetches()
	return nil
}

func (r *reader) warnOfUncommitted(p *partition) {
	r.warned = true
	setting := r.task.consumer.Setting(isolationProperty)
	connectors.SetRisks(r.task.tc, "isolation", []connectors.Finding{flow.Risk(setting, "The topic "+p.Topic+
		" has transactions, and without "+setting+"=read_committed aborted records become ordinary ones at the target.",
		advice.Set("Copy only committed records.", setting, "read_committed"))})
}
