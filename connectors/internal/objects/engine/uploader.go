package engine

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine/plan"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

const (
	concurrentUploads = 8
	// The task takes no more records while the objects that await their upload exceed one of these limits.
	backlogBytes   = 32 << 20
	backlogObjects = 2048
	// fencedWait is how long a partition may stay open after the consumer group has refused its plan.
	fencedWait = time.Minute
)

// queue holds the sealed rotations of one assignment of a partition. The uploader's mutex guards its mutable fields.
type queue struct {
	tp     connectors.TopicPartition
	ctx    context.Context // ends when the partition is closed or fenced
	cancel context.CancelFunc
	start  atomic.Pointer[startCheck] // nil unless the partition is read from offset 0
	topic  *topicCache

	safe    int64     // every record before this offset is uploaded, skipped or reported
	current *batch    // the rotations of the partition's one plan; nil if there is none
	waiting []*sealed // for the next plan
	due     bool      // waiting may be planned
	// announce requests a commit of safe when the queue becomes idle, because the worker's next commit is far away.
	announce bool
	commits  int // calls of CommitPlans in flight
}

func (q *queue) idle() bool { return q.current == nil && len(q.waiting) == 0 }

// batch is the set of rotations that one plan describes.
type batch struct {
	queue *queue
	plan  connectors.Plan
	end   int64
	since int64 // the arrival of its first record

	unplanned  []*sealed // its rotations, until the consumer group has stored the plan
	stored     bool
	confirmed  time.Time // when the last successful commit of the plan was sent
	rebuilding bool      // the task will add more rotations
	pending    int       // objects that are not uploaded
}

// uploader plans and uploads sealed rotations in the background. It is safe for concurrent use. Its goroutines exist
// only while there is work.
type uploader struct {
	tc       connectors.SinkTaskContext
	options  *Options
	settings uint32 // the hash of Options.Identity
	sender   *sender
	waits    *waits
	metrics  *metrics
	ctx      context.Context
	cancel   context.CancelFunc
	troubled atomic.Bool // failure or fenced has been set

	mu      sync.Mutex    // guards the remaining fields, and the queues
	changed chan struct{} // closed at the next progress; nil without a waiter
	queues  map[*queue]struct{}
	failure error
	fenced  map[*queue]time.Time

	toPlan       map[*queue]struct{}
	planning     bool // the planner's goroutine runs
	planLimit    int
	cancelCommit context.CancelFunc // of the planner's latest call

	ready   []*object       // planned, in the order of their cuts
	busy    map[string]bool // with Options.Overwrite, the names that are being uploaded
	workers int
	bytes   int64 // of the sealed objects
	objects int
	failing int // uploads that wait for the end of an outage
}

func newUploader(tc connectors.SinkTaskContext, o *Options, s *spool.Spool, w *waits, m *metrics) *uploader {
	u := &uploader{tc: tc, options: o, settings: plan.Hash(o.Identity), waits: w, metrics: m,
		queues: make(map[*queue]struct{}), fenced: make(map[*queue]time.Time), toPlan: make(map[*queue]struct{}),
		busy: make(map[string]bool), planLimit: connectors.MaxPlanBytes}
	u.sender = &sender{tc: tc, options: o, spool: s, metrics: m, uploader: u}
	// The context of tc.Go would end before the last commit.
	u.ctx, u.cancel = context.WithCancel(context.Background())
	return u
}

// locked runs f with the mutex held, and then wakes the callers of await.
func (u *uploader) locked(f func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f()
	if u.changed != nil {
		close(u.changed)
		u.changed = nil
	}
}

// await waits until done, which runs with the mutex held, reports true. It returns false if ctx ends first.
func (u *uploader) await(ctx context.Context, done func() bool) bool {
	for {
		u.mu.Lock()
		if done() {
			u.mu.Unlock()
			return true
		}
		if u.changed == nil {
			u.changed = make(chan struct{})
		}
		changed := u.changed
		u.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// open returns the queue of a new assignment.
func (u *uploader) open(tp connectors.TopicPartition, topic *topicCache) *queue {
	q := &queue{tp: tp, topic: topic}
	q.ctx, q.cancel = context.WithCancel(u.ctx)
	u.locked(func() { u.queues[q] = struct{}{} })
	return q
}

// resume sets the offset of an idle queue.
func (u *uploader) resume(q *queue, offset int64) { u.locked(func() { q.safe = offset }) }

// inherit adopts a stored plan. The task passes its rotations to addRebuilt, and then calls rebuilt.
func (u *uploader) inherit(q *queue, stored connectors.Plan, end int64) {
	u.locked(func() {
		q.safe = stored.Offset
		q.current = &batch{queue: q, plan: stored, end: end, since: math.MaxInt64, stored: true, rebuilding: true}
	})
}

func (u *uploader) addRebuilt(q *queue, s *sealed) {
	u.locked(func() {
		if u.accept(q, s) {
			q.current.since = min(q.current.since, s.since)
			u.release(q.current, s)
		}
	})
}

func (u *uploader) rebuilt(q *queue) {
	u.locked(func() {
		if b := q.current; b != nil {
			b.rebuilding = false
			u.settle(b)
		}
	})
}

// add queues a rotation for the next plan. Unless it is due, it waits for a later rotation that is.
func (u *uploader) add(q *queue, s *sealed, due bool) {
	u.locked(func() {
		if u.accept(q, s) {
			q.waiting, q.due = append(q.waiting, s), q.due || due
			u.requestPlan(q)
		}
	})
}

// accept adds a rotation to the backlog, or drops it if the partition is fenced.
func (u *uploader) accept(q *queue, s *sealed) bool {
	for _, o := range s.objects {
		u.bytes += o.size
	}
	u.objects += len(s.objects)
	u.metrics.pending.Store(int64(u.objects))
	if q.ctx.Err() != nil {
		u.forget(s.objects...)
		return false
	}
	return true
}

// forget frees objects that no upload uses.
func (u *uploader) forget(objects ...*object) {
	for _, o := range objects {
		o.mu.Lock() // the task may be spilling it
		o.clear()
		o.mu.Unlock()
		u.bytes -= o.size
	}
	u.objects -= len(objects)
	u.metrics.pending.Store(int64(u.objects))
}

// settle advances the offset if all objects of a batch are uploaded.
func (u *uploader) settle(b *batch) {
	if q := b.queue; q.current == b && b.stored && !b.rebuilding && b.pending == 0 {
		q.safe, q.current = b.end, nil
		u.requestPlan(q)
	}
}

// skip advances an idle queue over records that are in no object.
func (u *uploader) skip(q *queue, position int64) {
	u.locked(func() {
		if q.idle() {
			q.safe = max(q.safe, position)
		}
	})
}

// safe returns the offset that may be committed. It reports false for a partition that is fenced.
func (u *uploader) safe(q *queue) (int64, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return q.safe, q.ctx.Err() == nil
}

// makeDue lets the delayed rotations of a queue go ahead.
func (u *uploader) makeDue(q *queue) {
	q.due = len(q.waiting) > 0
	u.requestPlan(q)
}

func (u *uploader) releaseAll() {
	u.locked(func() {
		for q := range u.queues {
			u.makeDue(q)
		}
	})
}

// flush waits until the queues have no uploads left, the limit has passed, or an outage begins.
func (u *uploader) flush(ctx context.Context, queues []*queue, limit time.Duration) {
	if len(queues) == 0 {
		return
	}
	u.locked(func() {
		for _, q := range queues {
			u.makeDue(q)
		}
	})
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	u.await(ctx, func() bool {
		for len(queues) > 0 && (queues[0].idle() || queues[0].current != nil && queues[0].current.rebuilding) {
			queues = queues[1:]
		}
		return len(queues) == 0 || u.failing > 0 || u.failure != nil
	})
	u.locked(func() {
		for _, q := range queues {
			q.announce = u.options.CutAtCommit && !q.idle()
		}
	})
}

// drain waits without a limit until a queue has no uploads left.
func (u *uploader) drain(ctx context.Context, q *queue) error {
	u.locked(func() { u.makeDue(q) })
	if !u.await(ctx, func() bool { return q.idle() && q.commits == 0 || u.failure != nil }) {
		return ctx.Err()
	}
	return u.failed()
}

// full reports whether the backlog is at its limit. While the store works, each upload may have one large object.
func (u *uploader) full() bool {
	return u.objects >= backlogObjects || u.bytes >= backlogBytes && (u.objects > concurrentUploads || u.failing > 0)
}

// awaitCapacity reports whether the backlog was full, and whether it had capacity within the limit.
func (u *uploader) awaitCapacity(ctx context.Context, limit time.Duration) (waited, ok bool) {
	u.mu.Lock()
	full := u.full()
	u.mu.Unlock()
	if !full {
		return false, true
	}
	u.releaseAll()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return true, u.await(ctx, func() bool { return !u.full() || u.failure != nil })
}

// eachSealed passes the objects whose upload has not started to f, with the mutex held.
func (u *uploader) eachSealed(f func([]*object)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	f(u.ready)
	for q := range u.queues {
		for _, s := range q.unplanned() {
			f(s.objects)
		}
	}
}

// unplanned returns the rotations that no stored plan describes.
func (q *queue) unplanned() []*sealed {
	if q.current == nil {
		return q.waiting
	}
	return slices.Concat(q.current.unplanned, q.waiting)
}

// oldest returns the arrival of the oldest sealed record, or math.MaxInt64.
func (u *uploader) oldest() int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	oldest := int64(math.MaxInt64)
	for q := range u.queues {
		if q.current != nil {
			oldest = min(oldest, q.current.since)
		}
		if len(q.waiting) > 0 {
			oldest = min(oldest, q.waiting[0].since)
		}
	}
	return oldest
}

// abandon cancels the uploads of queues and drops their rotations.
func (u *uploader) abandon(queues ...*queue) {
	for _, q := range queues {
		q.cancel()
		for _, s := range q.unplanned() {
			u.forget(s.objects...)
		}
		q.current, q.waiting = nil, nil
		delete(u.toPlan, q)
	}
	u.ready = slices.DeleteFunc(u.ready, func(o *object) bool {
		cancelled := o.batch.queue.ctx.Err() != nil
		if cancelled {
			u.forget(o)
		}
		return cancelled
	})
}

// close abandons queues and waits for their commits, which must not reach a later assignment of the partitions.
func (u *uploader) close(ctx context.Context, queues []*queue) error {
	committing := func(q *queue) bool { return q.commits > 0 }
	u.locked(func() {
		u.abandon(queues...)
		for _, q := range queues {
			delete(u.queues, q)
			delete(u.fenced, q)
		}
		if u.cancelCommit != nil && slices.ContainsFunc(queues, committing) {
			u.cancelCommit()
		}
	})
	if !u.await(ctx, func() bool { return !slices.ContainsFunc(queues, committing) }) {
		return ctx.Err()
	}
	return nil
}

// stop cancels all work and waits for the goroutines.
func (u *uploader) stop(ctx context.Context) error {
	u.cancel()
	u.locked(func() { u.abandon(slices.Collect(maps.Keys(u.queues))...) })
	if !u.await(ctx, func() bool { return u.workers == 0 && !u.planning }) {
		return ctx.Err()
	}
	return nil
}

// fail keeps the first error for Put, and starts no further work.
func (u *uploader) fail(err error) {
	if u.failure == nil {
		u.failure = err
		u.troubled.Store(true)
		connectors.Wake(u.tc)
	}
}

// failed returns the error with which the task must end, or nil.
func (u *uploader) failed() error {
	if !u.troubled.Load() {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.failure != nil {
		return u.failure
	}
	for q, since := range u.fenced {
		if time.Since(since) > fencedWait { // its records are being dropped, so the task must not look healthy
			return fmt.Errorf("the consumer group refuses the commits of %s: %w", q.tp, connectors.ErrTakenOver)
		}
	}
	return nil
}
