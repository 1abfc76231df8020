package task

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// Listener is notified of a task's states. The task's actor calls it, so it must not block.
type Listener interface {
	TaskRunning(id connectors.TaskID)
	TaskPaused(id connectors.TaskID)
	TaskFailed(id connectors.TaskID, trace string)
	TaskRestarting(id connectors.TaskID, trace string)
	TaskUnassigned(id connectors.TaskID)
	// TopicUsed reports that the task used a topic, once per topic and run. It may be called from any goroutine.
	TopicUsed(id connectors.TaskID, topic string)
}

// WaitListener is a [Listener] that is also notified of the reasons for which a task waits. The task stays RUNNING.
type WaitListener interface {
	// TaskWaiting sets the trace in the running task's status; "" clears it.
	TaskWaiting(id connectors.TaskID, trace string)
}

// Common is the configuration that source and sink tasks share.
type Common struct {
	ID       connectors.TaskID
	Log      *slog.Logger
	Policy   supervise.Policy
	Listener Listener
	Metrics  *stats.Metrics
	History  *stats.History
	Tap      *pipeline.Tap // nil: none
	// Losses records the task's losses. No offset is stored or committed before it has stored them.
	Losses *finding.Recorder
	// Lease is checked before each put, produce and commit; nil: the task may always write. See [ErrLease].
	Lease *lease.Permit
	// LeaseCause, if not nil, returns why the node has no lease, in more detail than Lease does.
	LeaseCause func() string
	// CarriedRestarts keeps the count of restarts from a stop without a lease until the task's next actor starts; nil:
	// the count starts again.
	CarriedRestarts *atomic.Int64
	// Done, if not nil, is notified when the task has finished its work.
	Done DoneListener
	// StartedBy is the request that started the task; nil: unknown.
	StartedBy *StartedBy
	// Throttle limits the rate at which the task reads; nil: no limit.
	Throttle *flow.Throttle
	// Explain, if not nil, adds details about the configuration to an error.
	Explain func(error) error
	// Suspect, if not nil, returns a fault of the configuration that is named before the reason for a wait, or "".
	Suspect func() (string, advice.Advice)
	// Filter is [stats.FilterOf] the connector's configuration.
	Filter uint32
	// Spans creates the traces of batches; nil: tracing is off.
	Spans Spans

	Grace       time.Duration     // task.shutdown.graceful.timeout.ms
	CallTimeout time.Duration     // plugin.call.timeout.ms
	Budget      int64             // task.buffer.bytes: credit of one task, bytes
	NodeBuffer  *flow.NodeBuffer  // node.buffer.bytes; nil: it has no bound
	SinkBuffers *flow.SinkBuffers // troupe.objects.buffer.bytes; nil: they have no bound

	FlushInterval, FlushTimeout time.Duration // offset.flush.*
	FlushIntervalSet            bool          // the user has set offset.flush.interval.ms
	StallTimeout                time.Duration // task.stall.timeout.ms; 0: never
}

// Call is [supervise.Call] for a method of the task's plugin. It counts abandoned calls in the task's metrics.
func (c *Common) Call(ctx context.Context, name string, timeout time.Duration, f func(context.Context) error) error {
	return c.call(ctx, name, timeout, f, nil)
}

func (c *Common) call(
	ctx context.Context, name string, timeout time.Duration, f func(context.Context) error, late func(),
) error {
	err := supervise.Call(ctx, name, timeout, f, late)
	if supervise.Abandoned(err) {
		c.Metrics.Abandoned.Add(1)
	}
	return err
}

// ReportUnaccounted reports that the account of a subject's records is off by n.
func (c *Common) ReportUnaccounted(subject string, n int64) {
	n = max(n, -n)
	c.Metrics.Missing.Add(n)
	c.Losses.ReportLoss(connectors.Finding{Code: finding.RecordsUnaccounted, Subject: subject, Count: n,
		Message: "The account of " + subject + " does not add up, so records may have been lost within Troupe.",
		Cure:    advice.Outside("Compare the destination with its source, and report this as a fault of Troupe.")})
}

// Release calls f, which closes the task's transforms and converters, and logs its failure. f may be nil.
func (c *Common) Release(f func(context.Context) error) {
	if f == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.Grace)
	defer cancel()
	if err := supervise.Guard(func() error { return f(ctx) }); err != nil {
		c.Log.Warn("closing the transforms and converters failed", "err", err)
	}
}
