// Package verifier runs troupe verify for the sinks whose connector instances are on this node. It finds a sink's
// sources, schedules and watches the runs, stores their counts, and raises and clears findings.
package verifier

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// Peers reaches the tasks of other nodes.
type Peers interface {
	// Deliver calls [cluster.Verifier.Deliver] on the node at url.
	Deliver(ctx context.Context, url string, s cluster.TaskSignal) (capture.Response, error)
}

// Options configure a [Verifier].
type Options struct {
	Herder   *herder.Herder
	Configs  store.Configs
	Offsets  store.WorkerOffsets
	Findings *finding.Keeper
	Plugins  *plugins.Catalog
	Worker   *worker.Worker
	Peers    Peers // nil on a worker without a cluster
	Log      *slog.Logger
}

// Verifier implements [cluster.Verifier].
type Verifier struct {
	o       Options
	life    context.Context //nolint:containedctx // the parent of the runs, which outlast their requests
	stop    context.CancelCauseFunc
	running sync.WaitGroup

	mu   sync.Mutex
	jobs map[string]*job // the current or last run of each sink
}

var _ cluster.Verifier = (*Verifier)(nil)

// New starts the scheduler. The caller closes the verifier.
func New(o Options) *Verifier {
	v := &Verifier{o: o, jobs: map[string]*job{}}
	v.life, v.stop = context.WithCancelCause(context.Background())
	v.running.Go(v.schedule)
	return v
}

// Close stops the scheduler and all runs, and waits for them.
func (v *Verifier) Close() {
	v.mu.Lock() // so that no run starts afterwards
	v.stop(rowcheck.Refuse(interrupted))
	v.mu.Unlock()
	v.running.Wait()
}

// sinkConfig returns the stored configuration of a sink.
func (v *Verifier) sinkConfig(ctx context.Context, name string) (map[string]string, error) {
	v.o.Herder.CatchUpIfUnknown(ctx, name)
	s := v.o.Configs.Snapshot()
	switch {
	case !s.Contains(name):
		return nil, cluster.Errorf(http.StatusNotFound, "Connector %s not found", name)
	case v.o.Plugins.Kind(s.Config(name)) == string(connectors.SourceKind):
		return nil, cluster.Errorf(http.StatusBadRequest, "Connector %s is a source. Verify the sink that reads its "+
			"topics", name)
	}
	return s.Config(name), nil
}

// own returns nil if this node runs a sink's connector instance.
func (v *Verifier) own(ctx context.Context, name string) error {
	if _, err := v.sinkConfig(ctx, name); err != nil {
		return err
	}
	return v.o.Herder.RunOnOwner(ctx, placement.Instance(name), func() error { return nil })
}

func (v *Verifier) jobOf(name string) *job {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.jobs[name]
}

// Start implements [cluster.Verifier]. A user's run replaces a scheduled one.
func (v *Verifier) Start(ctx context.Context, name string, r verify.Request) (cluster.Verification, error) {
	if err := v.own(ctx, name); err != nil {
		return cluster.Verification{}, err
	}
	v.o.Herder.CatchUp(ctx)
	if j := v.jobOf(name); j != nil && j.status().Scheduled {
		if err := j.end(ctx); err != nil {
			return cluster.Verification{}, err
		}
	}
	j, err := v.launch(cluster.Verification{Name: name, Request: r})
	if err != nil {
		return cluster.Verification{}, err
	}
	select {
	case err = <-j.opened:
	case <-ctx.Done():
		j.cancel(errCanceled)
		return cluster.Verification{}, ctx.Err()
	}
	if rowcheck.Refused(err) {
		<-j.done
		return cluster.Verification{}, cluster.Errorf(http.StatusBadRequest, "Connector %s cannot be verified: %v",
			name, v.o.Plugins.HideSecrets(err))
	}
	return j.status(), nil
}

// Status implements [cluster.Verifier].
func (v *Verifier) Status(ctx context.Context, name string) (cluster.Verification, error) {
	if err := v.own(ctx, name); err != nil {
		return cluster.Verification{}, err
	}
	return v.lastRun(name), nil
}

// lastRun returns this node's run of a sink, unless another node has stored a later one.
func (v *Verifier) lastRun(name string) cluster.Verification {
	j := v.jobOf(name)
	if j != nil && j.active() {
		return j.status()
	}
	stored := v.Stored(name)
	if j != nil && j.isCurrent() && !stored.Started.After(j.status().Started) {
		return j.status()
	}
	return stored
}

// Cancel implements [cluster.Verifier].
func (v *Verifier) Cancel(ctx context.Context, name string) error {
	err := v.own(ctx, name)
	if j := v.jobOf(name); err == nil && j != nil {
		return j.end(ctx)
	}
	return err
}

// Deliver implements [cluster.Verifier].
func (v *Verifier) Deliver(ctx context.Context, s cluster.TaskSignal) (capture.Response, error) {
	response, err := v.o.Worker.Signal(ctx, s.ID(), s.Signal)
	if status := capture.StatusOf(err); status != 0 {
		return response, cluster.Errorf(status, "%v", v.o.Plugins.HideSecrets(err))
	}
	return response, v.o.Plugins.HideSecrets(err)
}

// signal implements [verify.Source.Signal] for a task on any node.
func (v *Verifier) signal(ctx context.Context, s cluster.TaskSignal) (response capture.Response, err error) {
	ctx, cancel := context.WithTimeout(ctx, 6*capture.PendingAfter)
	defer cancel()
	err = v.o.Herder.RunOnOwner(ctx, cluster.Unit(s.ID()), func() error { return nil })
	if owner, ok := errors.AsType[*cluster.Elsewhere](err); ok {
		response, err = v.o.Peers.Deliver(ctx, owner.URL, s)
	} else if err == nil {
		response, err = v.Deliver(ctx, s)
	}
	switch refusal, ok := errors.AsType[*cluster.Error](err); {
	case !ok:
	case refusal.Status == http.StatusNotFound:
		err = rowcheck.Refuse("task %s runs on a node with an older version of Troupe; upgrade or drain it", s.ID())
	case refusal.Status == http.StatusBadRequest:
		err = capture.Refuse("%s", refusal.Message)
	case refusal.Status == http.StatusConflict:
		err = capture.Conflict("%s", refusal.Message)
	}
	return response, err
}
