package task

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

// Plugin is the life cycle of a task's plugin in one run. It keeps calls from overlapping: after a call was
// abandoned no other is made, and the plugin is stopped when that call returns.
type Plugin struct {
	run     *Run
	context *PluginContext

	task      Stopper     // nil until its Start is called; read only after [Plugin.Start] has returned
	abandoned atomic.Bool // a call did not return in time

	offsetReads supervise.OffsetReads
}

// Stopper is a source or sink task of a plugin.
type Stopper interface {
	Stop(ctx context.Context) error
}

// Startup has the steps of a task's start that differ between sources and sinks, in their order.
type Startup struct {
	// Build creates the plugin, the transforms, the converters and the clients.
	Build func(ctx context.Context) error
	// Discard closes what Build has created, if anything. It replaces the other steps if the task was asked to
	// stop during Build.
	Discard func()
	// Prepare connects the parts to the run and returns the plugin. It also runs for a paused task.
	Prepare func(ctx context.Context) (Stopper, error)
	// Start calls the plugin's Start.
	Start func(ctx context.Context) error
}

// Start builds the task, waits while it is paused, and starts the plugin. It reports whether the plugin is up. If
// the task lost its lease or was asked to stop, it returns false and no error.
func (p *Plugin) Start(s Startup) (bool, error) {
	r := p.run
	if !r.lease.Allowed() {
		return false, nil
	}
	ctx := r.readCtx
	err := s.Build(ctx)
	if ctx.Err() != nil {
		s.Discard()
		return false, nil
	}
	if err != nil {
		return false, err
	}
	task, err := s.Prepare(ctx)
	if err == nil {
		if !r.awaitResume(false) || !r.lease.Allowed() {
			return false, nil
		}
		p.task = task
		r.progress.Enter(callStart)
		err = p.call(ctx, "starting the task", StartTimeout(task, r.common.CallTimeout), s.Start)
		r.progress.Leave(callStart)
	}
	if ctx.Err() != nil {
		return false, nil
	}
	return err == nil, p.offsetReads.Classify(err) // no prefix, so that the plugin's message comes first in the trace
}

// StartTimeout returns the time limit for the Start of a plugin's task, which is usual unless the plugin has its own.
func StartTimeout(task any, usual time.Duration) time.Duration {
	if s, ok := task.(connectors.SlowStarter); ok {
		return s.StartTimeout()
	}
	return usual
}

// Call calls a method of the started plugin within plugin.call.timeout.ms. name describes the method in errors.
func (p *Plugin) Call(ctx context.Context, name string, f func(context.Context) error) error {
	return p.call(ctx, name, p.run.common.CallTimeout, f)
}

func (p *Plugin) call(ctx context.Context, name string, timeout time.Duration, f func(context.Context) error) error {
	if p.abandoned.Load() {
		return connectors.Errorf("%s: not called beside an earlier call: %w", name, supervise.ErrAbandoned)
	}
	err := p.run.common.call(ctx, name, timeout, f, p.stop)
	if supervise.Abandoned(err) {
		p.abandoned.Store(true)
	}
	return err
}

// Stop stops the plugin, unless its Start was never called or it is in an abandoned call.
func (p *Plugin) Stop() {
	if p.task != nil && !p.abandoned.Load() {
		p.stop()
	}
}

func (p *Plugin) stop() {
	c := &p.run.common
	if err := c.Call(context.WithoutCancel(p.run.ctx), "stopping the task", c.Grace, p.task.Stop); err != nil {
		c.Log.Warn("stopping the task's plugin failed", "err", err)
	}
}

// OffsetReads returns the tracker for the reads of stored offsets that the plugin requests.
func (p *Plugin) OffsetReads() *supervise.OffsetReads { return &p.offsetReads }

// Context returns the shared part of the context that the plugin's Start receives.
func (p *Plugin) Context() *PluginContext { return p.context }

// Wait waits up to a second for the goroutines that the plugin has started.
func (p *Plugin) Wait() {
	if c := &p.run.common; !p.context.Wait(time.Second) {
		c.Log.Warn("goroutines of the plugin ignore the end of their context", "goroutines", c.Metrics.Goroutines.Load())
	}
}

// PluginContext implements the methods that the contexts of source and sink tasks share.
type PluginContext struct {
	*finding.Recorder
	id         connectors.TaskID
	log        *slog.Logger
	goroutines *supervise.Goroutines
	waits      *Waits
	published  stats.Published
}

var _ contract.Task = (*PluginContext)(nil)

// NewPluginContext returns the context for a plugin that runs outside of a [Run]. Its goroutines run with ctx and
// pass their errors to failed. Its waits are logged, and appear in no status.
func NewPluginContext(ctx context.Context, c *Common, failed func(error)) *PluginContext {
	return newPluginContext(ctx, c, newWaits(c.Log, c.ID.Connector, func(string) {}), failed)
}

func newPluginContext(ctx context.Context, c *Common, waits *Waits, failed func(error)) *PluginContext {
	goroutines := supervise.NewGoroutines(ctx, c.Log, &c.Metrics.Goroutines, failed)
	return &PluginContext{Recorder: c.Losses, id: c.ID, log: c.Log, goroutines: goroutines, waits: waits}
}

// TaskID implements [connectors.Identified].
func (c *PluginContext) TaskID() connectors.TaskID { return c.id }

// Log implements [connectors.Context].
func (c *PluginContext) Log() *slog.Logger { return c.log }

// Go implements [connectors.Context].
func (c *PluginContext) Go(f func(context.Context) error) { c.goroutines.Go(f) }

// Waiting implements [connectors.Waiter].
func (c *PluginContext) Waiting(reason string) { c.waits.Set(waitPlugin, reason) }

// WaitingWithAdvice serves [advice.Waiting].
func (c *PluginContext) WaitingWithAdvice(reason string, a advice.Advice) {
	c.waits.SetWithAdvice(waitPlugin, reason, time.Time{}, a)
}

// RegisterMetrics serves [connectors.RegisterMetrics].
func (c *PluginContext) RegisterMetrics(collect func() []connectors.Metric) {
	c.published.Register(collect)
}

// SetRisks serves [connectors.SetRisks].
func (c *PluginContext) SetRisks(check string, risks []connectors.Finding) {
	c.published.Risks.Set(c.log, check, risks)
}

// Capture serves the functions of package [capture].
func (c *PluginContext) Capture() *capture.Board { return &c.published.Board }

// Wait refuses new goroutines of the plugin, and reports whether the running ones end within d.
func (c *PluginContext) Wait(d time.Duration) bool { return c.goroutines.Wait(d) }
