package connectortest

import (
	"context"

	"github.com/troupeio/troupe/connectors"
)

// ReportLoss implements [connectors.LossRecorder]. It merges, limits and logs losses as the worker does. A test calls
// it before the plugin starts to give it the losses of an earlier run.
func (c *Context) ReportLoss(f connectors.Finding) { c.losses.ReportLoss(f) }

// AwaitLosses implements [connectors.LossRecorder]. It returns at once.
func (c *Context) AwaitLosses(ctx context.Context) error { return c.losses.AwaitLosses(ctx) }

// Losses returns the losses that the plugin has reported and not resolved, the oldest first.
func (c *Context) Losses() []connectors.Finding { return c.losses.Losses() }

// ResolveLoss implements [connectors.LossRecorder].
func (c *Context) ResolveLoss(code, subject string) { c.losses.ResolveLoss(code, subject) }

// SetRisks serves [connectors.SetRisks].
func (c *Context) SetRisks(check string, risks []connectors.Finding) {
	c.risks.Set(c.log, check, risks)
}

// Risks returns the current risks of all the plugin's checks.
func (c *Context) Risks() (out []connectors.Finding) {
	for _, e := range c.risks.List() {
		out = append(out, e.Finding)
	}
	return out
}
