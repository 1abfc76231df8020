package stats

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// collectTimeout bounds the collection of one task's own metrics.
const collectTimeout = time.Second

// Published holds the metrics and reports that the plugin publishes in one run of a task. It is safe for concurrent
// use.
type Published struct {
	Board capture.Board
	Risks finding.Risks

	stuck atomic.Bool // a collection has not returned in time, and is still running

	mu         sync.Mutex
	collectors []func() []connectors.Metric
}

// Register adds a function that returns metrics of the plugin.
func (p *Published) Register(collect func() []connectors.Metric) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.collectors = append(p.collectors, collect)
}

// Collect returns the plugin's metrics. It returns an error if the plugin panics or blocks. While a blocked call
// lasts, the plugin is not called again and has no metrics. p may be nil.
func (p *Published) Collect(ctx context.Context) ([]connectors.Metric, error) {
	if p == nil || p.stuck.Load() {
		return nil, nil
	}
	p.mu.Lock()
	collectors := slices.Clip(p.collectors)
	p.mu.Unlock()
	if len(collectors) == 0 {
		return nil, nil
	}
	var all []connectors.Metric
	returned := make(chan struct{})
	err := supervise.Call(ctx, "collecting the task's metrics", collectTimeout, func(context.Context) error {
		for _, collect := range collectors {
			all = append(all, collect()...)
		}
		return nil
	}, func() {
		<-returned
		p.stuck.Store(false)
	})
	if supervise.Abandoned(err) {
		p.stuck.Store(true)
	}
	close(returned)
	if err != nil {
		return nil, err
	}
	return all, nil
}
