// Package connectortest tests connectors without Kafka. [Context] takes the place of the worker for a task that a test
// calls directly, and [Suite] checks that a connector keeps the rules that the worker relies on.
//
// Package workertest runs a connector in a real worker. It is separate because it links the worker and a broker.
package connectortest

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

// Context is the context of a connector and of a source task; [Context.Sink] returns the context of a sink task. It
// records what the plugin reports. Its methods are safe for concurrent use. Set its fields before the plugin starts.
type Context struct {
	// ID is the task's ID.
	ID connectors.TaskID
	// Kafka has the connection properties of the task's producer, for a task that opens its own Kafka client.
	Kafka map[string]string
	// Transactional is the result of [connectors.ExactlyOnce].
	Transactional bool
	// Reporting gives a sink task an errant record reporter.
	Reporting bool
	// GroupOffsets are the offsets that a sink's consumer group has committed.
	GroupOffsets map[connectors.TopicPartition]int64
	// Ends are the results of [connectors.EndOffsets].
	Ends map[connectors.TopicPartition]int64
	// MemoryLimit is the budget of [connectors.ReserveMemory]; 0: there is none.
	MemoryLimit int64
	// SpillPath is the result of [connectors.SpillDir]; "" is the temporary directory.
	SpillPath string
	// Replay is the result of [connectors.ReplayID]. Unless it is empty, the sink task is [connectors.Replaying].
	Replay string
	// FlushInterval is offset.flush.interval.ms; 0: the user has not set it.
	FlushInterval time.Duration

	ctx        context.Context
	stop       context.CancelFunc
	goroutines sync.WaitGroup
	log        *slog.Logger
	board      capture.Board
	losses     *finding.Recorder
	risks      finding.Risks
	notifying  sync.Mutex // serializes the calls of listeners

	mu         sync.Mutex // guards the remaining fields
	text       bytes.Buffer
	stored     map[string]*data.MapValue
	readErr    error // of every read of a stored offset
	listeners  []func([]connectors.PartitionOffset)
	collectors []func() []connectors.Metric
	waits      string
	requests   int
	errs       []error
	sink       sinkState
}

var (
	_ contract.Connector  = (*Context)(nil)
	_ contract.SourceTask = storingContext{}
	_ contract.SinkTask   = sinkContext{}
	_ contract.ReplayTask = sinkContext{}
)

// NewContext returns a context without stored offsets. It is closed when the test ends; if t is nil, the caller
// closes it.
func NewContext(t testing.TB) *Context {
	c := &Context{ID: connectors.TaskID{Connector: "test"}, stored: make(map[string]*data.MapValue)}
	c.sink = newSinkState()
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.log = slog.New(slog.NewTextHandler(logWriter{c}, &slog.HandlerOptions{Level: slog.LevelDebug}))
	c.losses = finding.NewKeeper(nil, nil, c.log).Recorder(c.ID, c.log)
	if t != nil {
		t.Cleanup(c.Close)
	}
	return c
}

// locked runs f with the lock held.
func (c *Context) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

type logWriter struct{ c *Context }

func (w logWriter) Write(p []byte) (n int, err error) {
	w.c.locked(func() { n, err = w.c.text.Write(p) })
	return n, err
}

// Log implements [connectors.Context].
func (c *Context) Log() *slog.Logger { return c.log }

// LogText returns everything that was logged, at all levels.
func (c *Context) LogText() (text string) {
	c.locked(func() { text = c.text.String() })
	return text
}

// Logged returns how often text appears in the log.
func (c *Context) Logged(text string) int { return strings.Count(c.LogText(), text) }

// Go implements [connectors.Context]. An error of f is added to [Context.Raised].
func (c *Context) Go(f func(ctx context.Context) error) {
	c.goroutines.Go(func() {
		if err := f(c.ctx); err != nil {
			c.RaiseError(err)
		}
	})
}

// Close cancels the goroutines of [Context.Go] and waits for them.
func (c *Context) Close() {
	c.stop()
	c.goroutines.Wait()
}

// TaskID implements [connectors.Identified].
func (c *Context) TaskID() connectors.TaskID { return c.ID }

// KafkaConnection returns the field Kafka.
func (c *Context) KafkaConnection() map[string]string { return c.Kafka }

// ExactlyOnce serves [connectors.ExactlyOnce].
func (c *Context) ExactlyOnce() bool { return c.Transactional }

// Batch implements [connectors.SourceTaskContext].
func (c *Context) Batch(n int) []data.Record { return make([]data.Record, 0, n) }

// RequestTaskReconfiguration implements [connectors.ConnectorContext].
func (c *Context) RequestTaskReconfiguration() { c.locked(func() { c.requests++ }) }

// Requests returns how often the connector has requested a reconfiguration.
func (c *Context) Requests() (n int) {
	c.locked(func() { n = c.requests })
	return n
}

// RaiseError implements [connectors.ConnectorContext].
func (c *Context) RaiseError(err error) { c.locked(func() { c.errs = append(c.errs, err) }) }

// Raised returns the errors of [Context.RaiseError] and [Context.Go].
func (c *Context) Raised() (errs []error) {
	c.locked(func() { errs = slices.Clone(c.errs) })
	return errs
}

// Waiting implements [connectors.Waiter].
func (c *Context) Waiting(reason string) { c.locked(func() { c.waits = reason }) }

// WaitingWithAdvice is [Context.Waiting] for the built-in connectors. It appends the advice to the reason.
func (c *Context) WaitingWithAdvice(reason string, a advice.Advice) {
	if reason != "" {
		reason = strings.TrimSpace(reason + " " + a.Text())
	}
	c.Waiting(reason)
}

// Waits returns the reason for which the plugin waits, or "" if it does not wait.
func (c *Context) Waits() (reason string) {
	c.locked(func() { reason = c.waits })
	return reason
}

// RegisterMetrics serves [connectors.RegisterMetrics].
func (c *Context) RegisterMetrics(collect func() []connectors.Metric) {
	c.locked(func() { c.collectors = append(c.collectors, collect) })
}

// Metrics returns the current values of the task's metrics.
func (c *Context) Metrics() (out []connectors.Metric) {
	var collectors []func() []connectors.Metric
	c.locked(func() { collectors = c.collectors })
	for _, collect := range collectors {
		out = append(out, collect()...)
	}
	return out
}

// Capture returns the reports and the signal handler of a built-in change data capture task.
func (c *Context) Capture() *capture.Board { return &c.board }
