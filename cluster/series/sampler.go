package series

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/internal/retry"
)

// Node is what a [Sampler] needs to know of its node.
type Node interface {
	// Running returns the metrics of the tasks that are on the node now.
	Running() map[*stats.Metrics]bool
	// Wanted returns the number of a connector's task configurations, and when they were written.
	Wanted(connector string) (tasks int, written time.Time)
	// FailedLag returns the lag of a sink with failed tasks, which cannot report it. It is nil if it is unknown,
	// and for other connectors.
	FailedLag(ctx context.Context, connector string) *int64
}

// Sampler records the counters of a node's tasks at the end of each step.
type Sampler struct {
	store *Store

	mu    sync.Mutex
	tasks map[*stats.Metrics]*sampledTask
}

// sampledTask holds a task's counters as of the last sample.
type sampledTask struct {
	connector       string
	records, errors int64
	written         int64
	restarts        int64
	seen            bool // the last sample included the task
}

// NewSampler returns a sampler that writes to store.
func NewSampler(store *Store) *Sampler {
	return &Sampler{store: store, tasks: make(map[*stats.Metrics]*sampledTask)}
}

// Add registers a task that [Node.Running] already returns. The task counts even if it ends before the next sample.
func (s *Sampler) Add(connector string, m *stats.Metrics) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks[m] = &sampledTask{connector: connector}
}

// Run samples until ctx is done.
func (s *Sampler) Run(ctx context.Context, node Node) {
	for step := stepAt(time.Now()); retry.Sleep(ctx, untilNextStep(0)); {
		now := time.Now()
		current := stepAt(now)
		if current == step { // the timer ran ahead of the wall clock
			continue
		}
		// After a suspension or a jump of the clock, the counters do not belong to one step.
		if samples := s.sample(node, now); current == step+1 {
			addFailedLags(ctx, node, samples)
			s.store.record(step, samples)
		}
		step = current
	}
}

// addFailedLags completes the samples of connectors whose tasks on this node have no partitions and no progress.
func addFailedLags(ctx context.Context, node Node, samples map[string]Point) {
	for name, p := range samples {
		if p.Lag >= 0 || p.Records > 0 {
			continue
		}
		if lag := node.FailedLag(ctx, name); lag != nil {
			p.Lag, p.WholeLag = *lag, true
			samples[name] = p
		}
	}
}

// untilNextStep returns the time until a step next begins, plus delay.
func untilNextStep(delay time.Duration) time.Duration {
	return Step - time.Duration(time.Now().Add(-delay).UnixNano())%Step
}

func (s *Sampler) sample(node Node, now time.Time) map[string]Point {
	s.mu.Lock()
	defer s.mu.Unlock()
	running := node.Running()
	points := make(map[string]Point)
	for m, task := range s.tasks {
		p, ok := points[task.connector]
		wanted, written := node.Wanted(task.connector)
		if !ok {
			p = Point{Sampled: true, HasWritten: true, Lag: noPartitions, Wanted: uint16(min(wanted, math.MaxUint16))}
		}
		records, errors := m.Written.Load()+m.Sent.Load(), m.Errors.Load()+m.PutRetries.Load()+m.RunFailures.Load()
		p.Records, p.Errors = addCapped(p.Records, records-task.records), addCapped(p.Errors, errors-task.errors)
		delivered := m.Delivered()
		p.Written, task.written = addCapped(p.Written, delivered-task.written), delivered
		if restarts := m.RequestedRestarts.Load(); restarts > task.restarts {
			p.Restarted, task.restarts = true, restarts
		}
		switch {
		case running[m] && task.seen:
			p.Stayed++
		case running[m]:
			p.Arrived++
			p.New = now.Sub(written) < 2*Step // the configurations may have been written just before this step
		case task.seen:
			p.Left++
		}
		if running[m] {
			p.Lag = addLag(p.Lag, &m.Lag)
			task.records, task.errors, task.seen = records, errors, true
		} else {
			delete(s.tasks, m)
		}
		points[task.connector] = p
	}
	return points
}

func addCapped(sum uint32, n int64) uint32 { return uint32(min(int64(sum)+max(n, 0), math.MaxUint32)) }

func addLag(sum int64, lag *stats.Lag) int64 {
	records, partitions, known := lag.Sample()
	switch {
	case partitions == 0:
		return sum
	case !known || sum == unknownLag:
		return unknownLag
	}
	return max(sum, 0) + records
}
