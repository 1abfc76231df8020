package inspect

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// surveyWorkers is how many measurements of one survey run at a time.
	surveyWorkers = 4
	// surveyTimeout bounds one measurement.
	surveyTimeout = 10 * time.Second
	// surveyRetry is the pause after a measurement that failed.
	surveyRetry = 10 * time.Second
)

// survey caches measurements that take requests to other servers, so that frequent readers do not wait for them. A
// measurement runs only when a reader asks for it. A survey is safe for concurrent use.
type survey[T any] struct {
	ctx     context.Context //nolint:containedctx // measurements outlive the requests that start them
	cancel  context.CancelFunc
	slots   chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	entries map[string]*measurement[T]
}

// measurement is the state of one key. The survey's mutex guards it.
type measurement[T any] struct {
	value   T
	valid   bool      // the last attempt succeeded
	ended   time.Time // of the last attempt
	running bool
}

func newSurvey[T any]() *survey[T] {
	ctx, cancel := context.WithCancel(context.Background())
	return &survey[T]{ctx: ctx, cancel: cancel, slots: make(chan struct{}, surveyWorkers),
		entries: make(map[string]*measurement[T])}
}

// refresh starts measure unless it is running, or the last value is not due. measure receives the last value, which
// is zero at first. The result is closed when the new measurement ends, and is nil if none was started.
func (s *survey[T]) refresh(key string, due func(last T, age time.Duration) bool,
	measure func(ctx context.Context, last T) (T, error)) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.entries[key]
	if m == nil {
		m = &measurement[T]{}
		s.entries[key] = m
	}
	age := time.Since(m.ended)
	if m.running || s.ctx.Err() != nil || m.valid && !due(m.value, age) || !m.valid && age < surveyRetry {
		return nil
	}
	m.running = true
	last, done := m.value, make(chan struct{})
	s.running.Go(func() {
		defer close(done)
		s.slots <- struct{}{}
		defer func() { <-s.slots }()
		var value T
		err := s.ctx.Err()
		if err == nil {
			ctx, cancel := context.WithTimeout(s.ctx, surveyTimeout)
			defer cancel()
			value, err = measure(ctx, last)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		*m = measurement[T]{valid: err == nil, ended: time.Now()}
		if m.valid {
			m.value = value
		}
	})
	return done
}

// get returns the last value of a key and its age. ok is false if there is none, or if the last attempt failed.
func (s *survey[T]) get(key string) (value T, age time.Duration, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.entries[key]; m != nil && m.valid {
		return m.value, time.Since(m.ended), true
	}
	return value, 0, false
}

// retain forgets the keys for which keep returns false.
func (s *survey[T]) retain(keep func(key string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.entries, func(key string, _ *measurement[T]) bool { return !keep(key) })
}

// close cancels the measurements and waits for them.
func (s *survey[T]) close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

// await waits at most limit for the measurements that [survey.refresh] has started.
func await(ctx context.Context, limit time.Duration, started ...<-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, done := range started {
		if done != nil {
			select {
			case <-done:
			case <-ctx.Done():
				return
			}
		}
	}
}
