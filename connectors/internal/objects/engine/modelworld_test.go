package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

// This file has the surroundings of the model's tasks. Each request to the group or the store, and each start of a
// goroutine, blocks until the model picks it, so the seed alone decides their order.

// request is a blocked step of a task.
type request struct {
	worker *modelWorker
	name   string
	upload bool
	apply  func() // makes it take effect; called with the model's mutex held
	done   chan error
}

// modelPartition is a partition of the topic with its state in the consumer group.
type modelPartition struct {
	tp         connectors.TopicPartition
	keys       []string // by offset; "" is a gap or a filtered record
	deleted    map[int64]bool
	produced   int64
	generation int
	owner      *modelWorker
	committed  connectors.Plan
}

// assignment is a worker's view of a partition. It outlives the ownership until the worker notices the loss.
type assignment struct {
	generation int
	stored     connectors.Plan
	position   int64
	least      int64 // a lower commit of the worker would remove a plan
	closing    bool
}

// modelWorker is the context and the store of one task. The model's mutex guards its fields.
type modelWorker struct {
	connectors.SinkTaskContext // the methods that the engine must not call
	connectors.LossRecorder
	model         *model
	id            int
	task          *task
	assigned      map[connectors.TopicPartition]*assignment
	skew          time.Duration
	memory        int64
	busy, crashed bool
	frozenUntil   int // a step of the model
	started       int // goroutines
	goroutines    sync.WaitGroup
}

var errOutage = connectors.Retriable(errors.New("no response"))

// await blocks until the model picks a request. If ctx ends first, an upload can still take effect later.
func (w *modelWorker) await(ctx context.Context, r *request) error {
	m := w.model
	r.worker, r.done = w, make(chan error, 1)
	r.name = fmt.Sprintf("w%d %s", w.id, r.name)
	m.mu.Lock()
	if m.over {
		m.mu.Unlock()
		return errOutage
	}
	m.requests = append(m.requests, r)
	m.mu.Unlock()
	select {
	case err := <-r.done:
		return err
	case <-ctx.Done():
		m.mu.Lock()
		defer m.mu.Unlock()
		if i := slices.Index(m.requests, r); i >= 0 {
			m.requests = slices.Delete(m.requests, i, i+1)
			m.delay(r)
		}
		return ctx.Err()
	}
}

func (w *modelWorker) Go(f func(context.Context) error) {
	w.started++ // the uploader's mutex serializes the calls
	name := fmt.Sprintf("go %04d", w.started)
	w.goroutines.Go(func() {
		_ = w.await(context.Background(), &request{name: name})
		_ = f(context.Background())
	})
}

func (w *modelWorker) Log() *slog.Logger                              { return slog.New(slog.DiscardHandler) }
func (w *modelWorker) Timeout(time.Duration)                          {}
func (w *modelWorker) ErrantRecords() connectors.ErrantRecordReporter { return w }
func (w *modelWorker) ReserveMemory(total int64) int64                { return max(total-w.memory, 0) }
func (w *modelWorker) Close()                                         {}

func (w *modelWorker) Report(context.Context, *data.Record, error) error { return nil }

func (w *modelWorker) Tag(context.Context, string, []Tag) error { return nil }

func (w *modelWorker) view(tp connectors.TopicPartition) assignment {
	w.model.mu.Lock()
	defer w.model.mu.Unlock()
	return *w.assigned[tp]
}

func (w *modelWorker) StoredPlan(tp connectors.TopicPartition) (connectors.Plan, bool) {
	stored := w.view(tp).stored
	return stored, len(stored.Data) > 0
}

func (w *modelWorker) Position(tp connectors.TopicPartition) int64 { return w.view(tp).position }
func (w *modelWorker) Closing(tp connectors.TopicPartition) bool   { return w.view(tp).closing }

func (w *modelWorker) now() time.Time {
	w.model.mu.Lock()
	defer w.model.mu.Unlock()
	return time.Now().Add(w.skew)
}

// owns reports whether the group would accept the worker's commit.
func (w *modelWorker) owns(p *modelPartition) bool {
	a := w.assigned[p.tp]
	return a != nil && p.owner == w && a.generation == p.generation
}

func (a *assignment) protect(p connectors.Plan) {
	if a.least = p.Offset; len(p.Data) > 0 {
		a.least++
	}
}

func (w *modelWorker) CommitPlans(
	ctx context.Context, plans map[connectors.TopicPartition]connectors.Plan,
) map[connectors.TopicPartition]error {
	m := w.model
	failed := make(map[connectors.TopicPartition]error)
	err := w.await(ctx, &request{name: fmt.Sprint("commit ", plans), apply: func() {
		for _, p := range m.partitions {
			plan, ok := plans[p.tp]
			switch {
			case !ok:
			case !w.owns(p):
				failed[p.tp] = connectors.ErrTakenOver
			case len(plan.Data) > m.planBytes:
				failed[p.tp] = connectors.ErrPlanTooLarge
			default:
				w.assigned[p.tp].protect(plan)
				m.commit(p, plan)
			}
		}
	}})
	if err != nil {
		for tp := range plans {
			failed[tp] = errOutage
		}
	}
	return failed
}

func (w *modelWorker) Put(ctx context.Context, name string, body io.ReaderAt, size int64, u Upload) error {
	content, err := io.ReadAll(io.NewSectionReader(body, 0, size))
	if err != nil {
		return err
	}
	m, refused := w.model, false
	err = w.await(ctx, &request{name: fmt.Sprintf("put %s %q %#v", name, content, u.Condition), upload: true,
		apply: func() {
			if refused = !m.ignoresConditions && !u.holds(m.objects, name); !refused {
				m.store(name, string(content))
				m.metadata[name] = u.Metadata
			}
		}})
	if err == nil && refused {
		err = ErrConflict
	}
	return err
}

func (w *modelWorker) ChecksConditions() bool { return !w.model.ignoresConditions }

func (w *modelWorker) Stat(ctx context.Context, name string) (Info, error) {
	var info Info
	err := w.await(ctx, &request{name: "head " + name,
		apply: func() { info = Info{time.Now(), w.model.objects[name], w.model.metadata[name]} }})
	if err != nil || info.Version == "" {
		return Info{}, cmp.Or(err, ErrNotFound)
	}
	return info, nil
}

// memoryFile is a spill file on a disk with a limit.
type memoryFile struct {
	mu    sync.Mutex
	bytes []byte
	limit int64 // 0: none
}

func (f *memoryFile) open(string) (spool.File, error) { return f, nil }
func (f *memoryFile) Close() error                    { return nil }

func (f *memoryFile) ReadAt(p []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.NewReader(f.bytes).ReadAt(p, at)
}

func (f *memoryFile) WriteAt(p []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	end := at + int64(len(p))
	if f.limit > 0 && end > f.limit {
		return 0, syscall.ENOSPC
	}
	f.bytes = append(f.bytes, make([]byte, max(end-int64(len(f.bytes)), 0))...)
	return copy(f.bytes[at:], p), nil
}

func (f *memoryFile) Truncate(size int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.bytes = f.bytes[:min(size, int64(len(f.bytes)))]
	return nil
}
