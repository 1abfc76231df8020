// Package faketask has helpers for the tests of connectors that read and write files. Its [Context] forwards to
// [connectortest.Context], which new tests should use: it has more of the worker's capabilities.
package faketask

import (
	"context"
	"log/slog"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

// Context is a connector's and a task's context at once, with no optional methods but those for findings. The zero
// value is not usable; begin with [New].
type Context struct {
	inner *connectortest.Context

	// Reporting makes the context offer an errant record reporter.
	Reporting bool
	// Offsets that the sink's consumer group has committed.
	GroupOffsets map[connectors.TopicPartition]int64
}

// New returns a context without stored offsets.
func New() *Context {
	c := &Context{inner: connectortest.NewContext(nil)}
	c.inner.Reporting = true // sink.ErrantRecords decides
	return c
}

// Log returns a logger into [Context.Logged].
func (c *Context) Log() *slog.Logger { return c.inner.Log() }

// Logged returns how often text has been logged.
func (c *Context) Logged(text string) int { return c.inner.Logged(text) }

// Go runs f until [Context.Close]. Its error is kept as one raised.
func (c *Context) Go(f func(ctx context.Context) error) { c.inner.Go(f) }

// Close ends the goroutines of Go and waits for them.
func (c *Context) Close() { c.inner.Close() }

// Store puts an offset where the task finds it.
func (c *Context) Store(partition, offset *data.MapValue) { c.inner.Store(partition, offset) }

// Commit stores the offset of the last record for each source partition.
func (c *Context) Commit(records []data.Record) { c.inner.Commit(records) }

// Offsets returns the stored offsets.
func (c *Context) Offsets() connectors.OffsetReader { return c.inner.Offsets() }

// Batch returns a new slice.
func (c *Context) Batch(n int) []data.Record { return c.inner.Batch(n) }

// RequestTaskReconfiguration counts.
func (c *Context) RequestTaskReconfiguration() { c.inner.RequestTaskReconfiguration() }

// Requests returns how often a reconfiguration was asked for.
func (c *Context) Requests() int { return c.inner.Requests() }

// RaiseError keeps err.
func (c *Context) RaiseError(err error) { c.inner.RaiseError(err) }

// Raised returns the errors that were raised.
func (c *Context) Raised() []error { return c.inner.Raised() }

// Errant returns the records that were reported.
func (c *Context) Errant() []data.Record { return c.inner.Errant() }

// ReportLoss implements [connectors.LossRecorder].
func (c *Context) ReportLoss(f connectors.Finding) { c.inner.ReportLoss(f) }

// AwaitLosses implements [connectors.LossRecorder].
func (c *Context) AwaitLosses(ctx context.Context) error { return c.inner.AwaitLosses(ctx) }

// Losses implements [connectors.LossRecorder].
func (c *Context) Losses() []connectors.Finding { return c.inner.Losses() }

// ResolveLoss implements [connectors.LossRecorder].
func (c *Context) ResolveLoss(code, subject string) { c.inner.ResolveLoss(code, subject) }

// SetRisks serves [connectors.SetRisks].
func (c *Context) SetRisks(check string, risks []connectors.Finding) { c.inner.SetRisks(check, risks) }

// Risks returns the current risks.
func (c *Context) Risks() []connectors.Finding { return c.inner.Risks() }

// Sink returns the context as a sink task's.
func (c *Context) Sink() connectors.SinkTaskContext { return sink{c.inner.Sink(), c} }

type sink struct {
	connectors.SinkTaskContext
	c *Context
}

func (s sink) Committed() map[connectors.TopicPartition]int64 { return s.c.GroupOffsets }

func (s sink) ErrantRecords() connectors.ErrantRecordReporter {
	if !s.c.Reporting {
		return nil
	}
	return s.SinkTaskContext.ErrantRecords()
}
