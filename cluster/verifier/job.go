package verifier

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/drafts"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/rowcheck"
)

const (
	interrupted = "the node stopped, or the connector moved to another node"
	// watchInterval is how often a run's connectors, and the schedules, are checked.
	watchInterval = time.Second
	// finishTimeout bounds each step after a run: the search for dead letters, and the storing of its result.
	finishTimeout = 20 * time.Second
)

var errCanceled = rowcheck.Refuse("the run was canceled")

// job is one run on this node. Only its goroutine changes state.
type job struct {
	v       *Verifier
	name    string
	configs *store.Snapshot // at the start
	state   atomic.Pointer[cluster.Verification]
	cancel  context.CancelCauseFunc
	opened  chan error // receives the result of building the connectors' parts
	done    chan struct{}
}

// launch starts a run, unless the sink has one.
func (v *Verifier) launch(run cluster.Verification) (*job, error) {
	run.ID, run.Started, run.LastCompleted = rand.Text(), time.Now().UTC(), v.Stored(run.Name).LastCompleted
	run.State, run.Activity = verify.StateRunning, "starting"
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.life.Err() != nil {
		return nil, &cluster.NotHere{Why: "this node is stopping"}
	}
	if old := v.jobs[run.Name]; old != nil && old.active() {
		return nil, cluster.Errorf(http.StatusConflict, "Connector %s is already being verified. Wait for that run, "+
			"or cancel it", run.Name)
	}
	ctx, cancel := context.WithCancelCause(drafts.With(v.life))
	j := &job{v: v, name: run.Name, configs: v.o.Configs.Snapshot(), cancel: cancel, opened: make(chan error, 1),
		done: make(chan struct{})}
	j.state.Store(&run)
	v.jobs[run.Name] = j
	v.running.Go(func() {
		defer close(j.done)
		j.finish(j.compare(ctx))
	})
	return j, nil
}

func (j *job) status() cluster.Verification { return *j.state.Load() }

func (j *job) active() bool { return j.status().State == verify.StateRunning }

// isCurrent reports whether the run describes the sink's present configuration.
func (j *job) isCurrent() bool {
	return fingerprint(j.configs.Config(j.name)) == fingerprint(j.v.o.Configs.Snapshot().Config(j.name))
}

func (j *job) update(change func(*cluster.Verification)) {
	next := j.status()
	change(&next)
	j.state.Store(&next)
}

// end cancels the run, and waits for it.
func (j *job) end(ctx context.Context) error {
	j.cancel(errCanceled)
	select {
	case <-j.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// compare builds the parts of the connectors, and runs the comparison while it watches them.
func (j *job) compare(ctx context.Context) verify.Report {
	parts := &worker.VerifyParts{Config: j.v.o.Worker.Config}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer j.cancel(nil)
	defer parts.Close()
	plan, err := j.plan(ctx, parts)
	if j.opened <- err; err == nil {
		err = j.obstacle(ctx)
	}
	switch {
	case rowcheck.Refused(err):
		return verify.Report{State: verify.StateIncomplete, Reason: err.Error()}
	case err != nil:
		return verify.Report{State: verify.StateIncomplete, Reason: "the connectors could not be configured",
			Error: errtext.Line("", err)}
	}
	unfinished := j.status() // other nodes show this if the node dies
	unfinished.Report = verify.Report{State: verify.StateIncomplete, Reason: interrupted}
	j.store(ctx, j.runEntry(unfinished))
	watcher.Go(func() {
		for retry.Sleep(ctx, watchInterval) {
			if err := j.obstacle(ctx); err != nil {
				j.cancel(err)
			}
		}
	})
	report := verify.Run(ctx, plan)
	if err := j.reconfigured(); err != nil { // the latest results may mix both configurations
		return verify.Report{State: verify.StateIncomplete, Reason: err.Error()}
	}
	return report
}

func (j *job) connectors() []string { return append([]string{j.name}, j.status().Sources...) }

func (j *job) reconfigured() error {
	for _, name := range j.connectors() {
		if !maps.Equal(j.configs.Config(name), j.v.o.Configs.Snapshot().Config(name)) {
			return rowcheck.Refuse("connector %s was changed or deleted during the run", name)
		}
	}
	return nil
}

// obstacle returns the reason why the run cannot finish, or nil.
func (j *job) obstacle(ctx context.Context) error {
	if err := j.reconfigured(); err != nil {
		return err
	}
	if _, moved := errors.AsType[*cluster.Elsewhere](j.v.own(ctx, j.name)); moved {
		return rowcheck.Refuse(interrupted)
	}
	for _, name := range j.connectors() {
		if state, _ := j.v.o.Configs.Snapshot().TargetState(name); state == connectors.Paused ||
			state == connectors.Stopped {
			return rowcheck.Refuse("connector %s is %s", name, strings.ToLower(state.String()))
		}
		status, _ := j.v.o.Herder.Status(ctx, name) // a new connector has none
		if status.Connector.State == "FAILED" && len(status.Tasks) == 0 ||
			slices.ContainsFunc(status.Tasks, func(t cluster.TaskStatus) bool { return t.State == "FAILED" }) {
			return rowcheck.Refuse("connector %s has failed", name)
		}
	}
	return nil
}

// finish stores the result and updates the findings. It publishes the result last, so that a client sees all three.
func (j *job) finish(report verify.Report) {
	run, hide := j.status(), j.v.o.Plugins.Resolver.Hide
	run.Report, run.Ended = report, time.Now().UTC()
	run.Reason, run.Error = hide(run.Reason), hide(run.Error)
	if run.Finished && len(run.Tables) == 0 {
		run.LastCompleted = run.Ended
	}
	j.addLetters(run.Rows)
	ctx, cancel := context.WithTimeout(j.v.life, finishTimeout)
	defer cancel()
	if run.Reason != interrupted { // that result is stored, and the next owner may have a later one
		j.store(ctx, append(j.targetEntries(run), j.runEntry(run))...)
	}
	if err := j.updateFindings(ctx, run); err != nil && j.v.life.Err() == nil {
		j.v.o.Log.Warn("Updating the findings after verify failed", "connector", j.name, "err", err)
	}
	j.v.o.Log.Info("Verify has ended", "connector", j.name, "state", run.State, "rows", run.Read, "reason", run.Reason)
	j.state.Store(&run)
}
