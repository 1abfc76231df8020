package sink

import (
	"context"
	"errors"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// putLoop makes every call into the plugin between its Start and its Stop. Its goroutine owns the fields, except
// for the first group of fields.
type putLoop struct {
	*shared
	member  *member
	toPut   *flow.Queue[putMsg]
	putDone chan struct{} // closed when the loop has returned
	hurry   atomic.Bool   // the task failed or ends: queued batches are no longer put
	errant  errantState
	woken   chan struct{} // see [connectors.Wake]
	memory  *flow.Reservation

	open    map[connectors.TopicPartition]*openPartition // the partitions that the plugin has open
	seekSeq int64                                        // the number of the last seek

	// The plugin's requests through its context.
	rewinds  map[connectors.TopicPartition]int64
	timeout  time.Duration // before a failed put is retried
	wake     time.Duration // the next put must come within this time, even an empty one
	wantsNow bool          // a commit

	asked       time.Time      // when the plugin was last asked for its safe offsets
	opened      time.Time      // when partitions were last opened; zero after their early first commit
	lettersKept bool           // the positions keep the unwritten dead-letter records, so they need not wait for them
	pending     sync.WaitGroup // the commit in flight
	inFlight    atomic.Bool    // that commit has not returned
}

func newPutLoop(s *shared, m *member) *putLoop {
	r := &putLoop{shared: s, member: m, toPut: flow.NewQueue[putMsg](), putDone: make(chan struct{}),
		woken: make(chan struct{}, 1), open: make(map[connectors.TopicPartition]*openPartition)}
	r.memory = s.SinkBuffers.Reserve(r.wakeSoon)
	return r
}

// openPartition is the put loop's state of one partition, from its open to its close.
type openPartition struct {
	assignment int64           // that was opened; the group may have ended it since
	current    kgo.EpochOffset // after the last put or seek
	hasCurrent bool            // there was a put or a seek
	safe       optionalOffset  // up to which the plugin has confirmed the records
	awaitedGen int64           // records that were polled before this seek are dropped; 0: none are
}

// owns reports whether a partition is open, and its assignment is still in force.
func (r *putLoop) owns(tp connectors.TopicPartition) bool {
	o := r.open[tp]
	return o != nil && r.assigned.isCurrent(tp, o.assignment)
}

// close forgets the put loop's state of partitions.
func (r *putLoop) close(parts []connectors.TopicPartition) {
	for _, tp := range parts {
		if o := r.open[tp]; o != nil {
			r.assigned.closed(tp, o.assignment)
			delete(r.open, tp)
		}
	}
	if len(r.open) == 0 { // no further call would end these waits
		r.run.Waits().Set(task.WaitRetry, "")
		r.run.Waits().Set(task.WaitFlush, "")
	}
}

func (r *putLoop) setBatch(b *pipeline.Batch) {
	r.errant.mu.Lock()
	defer r.errant.mu.Unlock()
	r.errant.batch = b
}

// takeReported returns the error that a report must fail the task with.
func (r *putLoop) takeReported() error {
	r.errant.mu.Lock()
	defer r.errant.mu.Unlock()
	return r.errant.fatal
}

// loop is the only goroutine on which the plugin works with records.
func (r *putLoop) loop() {
	pprof.SetGoroutineLabels(r.run.Context())
	defer close(r.putDone)
	if err := supervise.Guard(func() error { r.runPut(); return nil }); err != nil {
		r.hurry.Store(true)
		r.run.Fail(err)
	}
}

func (r *putLoop) runPut() {
	select {
	case <-r.run.Context().Done():
		return
	case <-r.member.up:
	}
	tick := r.run.Commits().Start(r.FlushInterval, task.IdleCommitInterval)
	defer r.run.Commits().Stop()
	quiet := true
	failed := func(err error) {
		r.hurry.Store(true)
		r.run.Fail(err)
	}
	var woken <-chan time.Time
	for r.run.Context().Err() == nil {
		if r.wake > 0 {
			woken, r.wake = time.After(r.wake), 0
		}
		select {
		case <-r.run.Context().Done():
			return
		case <-woken:
			if err := r.wakeUp(); err != nil {
				failed(err)
			}
		case <-r.woken:
			if err := r.wakeUp(); err != nil {
				failed(err)
			}
		case <-r.toPut.Ready():
			m, ok := r.toPut.Pop()
			if !ok {
				continue
			}
			if m.barrier != nil {
				r.run.Commits().Wake()
				if err := r.atBarrier(m.barrier); err != nil {
					failed(err)
				}
				if m.barrier.kind == last {
					return
				}
			} else {
				quiet, woken = false, nil
				if err := r.putBatch(m.batch); err != nil {
					failed(task.EndTrail(m.batch.Trail, len(m.batch.Records), err))
				}
			}
		case b := <-r.member.urgent:
			if b.seen || r.run.Context().Err() != nil {
				continue
			}
			if err := r.atOnce(b); err != nil {
				failed(err)
			}
		case <-tick:
			r.run.Commits().Next(r.mayRest())
			r.pool.Trim()
			if r.hurry.Load() || len(r.open) == 0 || !r.lease.Allowed() {
				continue
			}
			if quiet {
				if err := r.putNothing(); err != nil {
					failed(err)
					continue
				}
			}
			quiet = true
			r.rewind()
			if r.commitIsDue() {
				r.wantsNow = false
				r.commit(nil, false)
				r.rewind()
			}
		}
	}
}

// wakeSoon makes the loop call Put soon. Any goroutine may call it.
func (r *putLoop) wakeSoon() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// wakeUp puts the empty batch that the plugin has asked for.
func (r *putLoop) wakeUp() error {
	if r.hurry.Load() || len(r.open) == 0 || !r.lease.Allowed() {
		return nil
	}
	if err := r.putNothing(); err != nil {
		return err
	}
	r.rewind()
	r.commitIfRequested()
	return nil
}

func (r *putLoop) commitIfRequested() {
	if r.wantsNow {
		r.wantsNow = false
		r.commit(nil, false)
		r.rewind()
	}
}

// putNothing puts an empty batch, as Kafka Connect does when a poll returns nothing. Sinks that flush by time rely
// on it.
func (r *putLoop) putNothing() error {
	err := r.callPut(r.run.Context(), nil)
	if said := r.takeReported(); said != nil {
		err = said
	}
	switch {
	case err == nil:
		r.run.Waits().Set(task.WaitRetry, "")
	case retriablePut(err): // the plugin cannot write the records that it buffers
		r.run.Waits().SetRetry(task.WaitRetry, "put", "", err)
	default:
		return putError(err)
	}
	return nil
}

// mayRest reports whether the plugin needs no call until records come: it does nothing by time,
// and all that it was given is committed.
func (r *putLoop) mayRest() bool {
	if p, ok := r.parts.Load().Task.(connectors.Passive); !ok || !p.Passive() || !r.run.Progress().Idle() {
		return false
	}
	s := r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, o := range r.open {
		if o.hasCurrent && s.of(tp).committed != knownOffset(o.current.Offset) {
			return false
		}
	}
	return true
}

// commitIsDue reports whether it is time for a commit, which comes with each beat for most
// plugins.
func (r *putLoop) commitIsDue() bool {
	slow, ok := r.parts.Load().Task.(connectors.SlowCommitter)
	return !ok || r.wantsNow || time.Since(r.asked) >= slow.CommitInterval()
}

// firstCommit is the part of the flush interval after which a partition without a
// committed offset gets its first: a task that loses its place in the group before has
// nothing to go on from; see positions.go.
const firstCommit = 10

func putError(err error) error {
	return &connectors.Error{JavaClass: connectors.ConnectException, Class: supervise.ClassOf(err),
		Msg: supervise.PutFailed, Cause: err}
}

// retriablePut reports whether the same records may be put again. A report that
// fails the task does so whatever it reported.
func retriablePut(err error) bool {
	var reported *pipeline.PoisonError
	return connectors.IsRetriable(err) && !errors.As(err, &reported)
}

// putBackoff paces the retries of a sink whose target is unavailable.
var putBackoff = retry.Backoff{Initial: 500 * time.Millisecond, Max: 30 * time.Second}

// putBatch puts a batch, again and again while the plugin says that it may work
// later.
func (r *putLoop) putBatch(b *pipeline.Batch) error {
	s := r.assigned
	e := b.Entry.(*sinkEntry)
	r.setBatch(b)
	defer r.setBatch(nil)
	defer r.run.Waits().Set(task.WaitRetry, "")
	var div division
	for k := 0; ; k++ {
		if r.hurry.Load() || r.run.Context().Err() != nil || !r.lease.Allowed() {
			return nil
		}
		r.dropGone(b, e)
		live := div.part(compact(b))
		begun := time.Now()
		for i := range e.ends {
			if end := &e.ends[i]; !end.dropped {
				r.Metrics.Lag.Putting(end.lag())
			}
		}
		s.putting(b, e.ends)
		err := task.Span(b, "put", b.Raw[0].Topic, func() error {
			return r.callPut(task.SpanContext(r.run.Context(), b), live)
		})
		if said := r.takeReported(); said != nil { // whatever Put returned
			return putError(said)
		}
		if err == nil {
			r.Metrics.PutTime.Add(time.Since(begun))
			r.countPut(len(live))
			if div.took(b, len(live)) {
				break
			}
			k = -1 // what comes next has not failed yet
			continue
		}
		if !retriablePut(err) {
			if err := r.divide(&div, b, len(live), err); err != nil {
				return putError(err)
			}
			continue
		}
		r.Metrics.PutRetries.Add(1)
		d := r.timeout
		if d == 0 {
			d = putBackoff.Delay(k)
		}
		r.timeout, r.wake = 0, 0
		r.rewind() // a commit during the wait must not pass what the plugin wants again
		r.run.Waits().SetRetry(task.WaitRetry, "put", "with the same records", err)
		if err := r.waitToPut(d); err != nil {
			return err
		}
		if r.run.ReadContext().Err() != nil {
			// Asked to stop: the records were not taken and are read again.
			r.hurry.Store(true)
			return nil
		}
		r.rewind()
	}
	bare := false // the group has no offset of a partition, or only its start
	for i := range e.ends {
		end := &e.ends[i]
		if end.dropped {
			continue
		}
		r.Metrics.Lag.Put(end.lag())
		o := r.open[end.tp] // not nil: dropGone has dropped the records of closed partitions
		if o.awaitedGen != 0 {
			continue
		}
		// Also when the partition was taken away while it was put: see positions.go.
		o.current, o.hasCurrent = kgo.EpochOffset{Epoch: end.epoch, Offset: end.next}, true
		s.mu.Lock()
		s.tallyPut(b, end)
		if p := s.of(end.tp); p.assignment == o.assignment {
			p.delivered.position = knownOffset(end.next)
			bare = bare || len(p.sent) == 0 || p.tally.start == knownOffset(p.sent[0])
			if !p.committed.known {
				p.committed = knownOffset(end.first)
			}
		}
		s.mu.Unlock()
	}
	r.rewind()
	r.setBatch(nil)
	r.retire(b)
	if bare && !r.opened.IsZero() && r.FlushInterval > 0 && !r.hurry.Load() && time.Since(r.opened) >= r.FlushInterval/firstCommit {
		r.opened, r.wantsNow = time.Time{}, true
	}
	r.commitIfRequested()
	return nil
}

// waitToPut waits until a batch may be put again. Partitions that are taken away
// meanwhile are committed and closed at once: the whole group waits for that.
func (r *putLoop) waitToPut(d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	for {
		select {
		case <-r.run.ReadContext().Done():
			return nil
		case <-t.C:
			return nil
		case <-r.woken:
			return nil
		case b := <-r.member.urgent:
			if err := r.atOnce(b); err != nil {
				return err
			}
		}
	}
}

// compact moves the live records to the front; the plugin sees only them.
func compact(b *pipeline.Batch) []data.Record {
	if b.Live() == len(b.Records) {
		return b.Records
	}
	live := make([]data.Record, 0, b.Live())
	for i := range b.Records {
		if b.States[i] == pipeline.Live {
			live = append(live, b.Records[i])
		}
	}
	return live
}

// dropGone drops the records of partitions that were taken away, and those that a
// rewind will bring again.
func (r *putLoop) dropGone(b *pipeline.Batch, e *sinkEntry) {
	for i := range e.ends {
		end := &e.ends[i]
		o := r.open[end.tp]
		if o != nil && end.gen >= o.awaitedGen {
			o.awaitedGen = 0
		}
		if o != nil && o.awaitedGen == 0 && !end.dropped && r.owns(end.tp) {
			continue
		}
		end.dropped = true
		for i := range b.Raw {
			if b.Raw[i].Topic == end.tp.Topic && b.Raw[i].Partition == end.tp.Partition && b.States[i] == pipeline.Live {
				b.Drop(i, pipeline.Filtered)
			}
		}
	}
}

// call calls a method of the plugin from the put loop.
func (r *putLoop) call(ctx context.Context, name string, f func(context.Context) error) error {
	err := r.run.Plugin().Call(ctx, name, f)
	if supervise.Abandoned(err) {
		r.hurry.Store(true)
	}
	return err
}

func (r *putLoop) callPut(ctx context.Context, recs []data.Record) error {
	if err := r.lettersFirst(recs); err != nil {
		return err
	}
	r.errant.reported.Store(0)
	r.run.Progress().Enter(task.CallPut)
	defer r.run.Progress().Leave(task.CallPut)
	return r.member.inTime("put", func() error {
		return supervise.Guard(func() error { return r.parts.Load().Task.Put(ctx, recs) })
	})
}

func (r *putLoop) retire(b *pipeline.Batch) { r.run.Credit().Finish(b, len(b.Records), &r.pool) }
