package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/finding"
)

// connectorContext is what the plugin is given.
type connectorContext struct {
	*finding.Recorder
	r *connRun
}

func (r *connRun) pluginContext() connectorContext {
	return connectorContext{r.k.w.Findings.Recorder(connectors.TaskID{Connector: r.k.name, Task: -1}, r.k.log), r}
}

var _ contract.WorkerConnector = connectorContext{}

// Log implements [connectors.Context].
func (c connectorContext) Log() *slog.Logger { return c.r.k.log }

// Go implements [connectors.Context].
func (c connectorContext) Go(f func(context.Context) error) { c.r.goroutines.Go(f) }

// awaitBegin lets Start return first, which may have started what has failed: after it the
// connector has run, and is started again. One that waits for what has failed gets a moment.
func (r *connRun) awaitBegin() {
	t := time.NewTimer(time.Second)
	defer t.Stop()
	select {
	case <-r.begun:
	case <-r.ctx.Done():
	case <-t.C:
	}
}

// RequestTaskReconfiguration implements [connectors.ConnectorContext].
func (c connectorContext) RequestTaskReconfiguration() {
	c.r.report(connReconfigure{})
}

// CanShareDirectories reports [Config.CanShareDirectories] to the file sources.
func (c connectorContext) CanShareDirectories() bool {
	can := c.r.k.w.CanShareDirectories
	return can == nil || can()
}

// InstalledVersion returns the version of the connector's class on plugin.path, or "". A built-in connector that
// replaces a jar uses it to keep that jar's record formats.
func (c connectorContext) InstalledVersion() string {
	class, _ := c.r.k.info.Class.Load().(string)
	return c.r.k.w.Registry.InstalledVersion(c.r.ctx, class)
}

// RaiseError implements [connectors.ConnectorContext].
func (c connectorContext) RaiseError(err error) {
	if err == nil {
		err = connectors.Errorf("the connector's plugin raised an error without saying which")
	}
	c.r.report(connFailed{err: err})
}

// Offsets implements [connectors.ConnectorContext].
func (c connectorContext) Offsets() connectors.OffsetReader { return c.r.offset }

// Waiting implements [connectors.Waiter].
func (c connectorContext) Waiting(reason string) { c.WaitingWithAdvice(reason, advice.Advice{}) }

// WaitingWithAdvice serves [advice.Waiting]. The connector stays RUNNING, and its trace has the reason and the cures.
func (c connectorContext) WaitingWithAdvice(reason string, a advice.Advice) {
	if reason == "" {
		c.r.report(connWaiting{})
		return
	}
	if references, theirs := c.r.unresolved.cause(); references != "" {
		reason, a = references+": "+reason, theirs
	}
	c.r.report(connWaiting{errtext.OneLine(reason), a})
}
