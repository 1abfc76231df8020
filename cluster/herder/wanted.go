package herder

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// The wanted set follows from the configurations and the assignment log. Both report which connectors have changed,
// and only those are recomputed, so the cost of a change does not depend on the number of connectors. A change of this
// node's lease recomputes all of them.

// applier computes what this node is to run, and sends it to the worker.
type applier struct {
	o       *Options
	ctx     context.Context //nolint:containedctx // ends with Herder.Stop
	changed chan struct{}   // capacity 1: todo may have grown

	mu   sync.Mutex
	todo changes

	applying sync.Mutex   // serializes apply, and guards lease
	lease    lease.Status // of the share that the last apply used
}

// changes are what has to be looked at again. The applier's mu guards them.
type changes struct {
	all   bool
	names map[string]bool
}

// poke says that anything that is to run here may have changed. It does not block.
func (a *applier) poke() {
	a.mu.Lock()
	a.todo.all = true
	a.mu.Unlock()
	a.nudge()
}

// touch says that what is to run here of some connectors may have changed. It does not block.
func (a *applier) touch(connectors ...string) {
	if len(connectors) == 0 {
		return
	}
	a.mu.Lock()
	if a.todo.names == nil {
		a.todo.names = make(map[string]bool)
	}
	for _, name := range connectors {
		a.todo.names[name] = true
	}
	a.mu.Unlock()
	a.nudge()
}

func (a *applier) nudge() {
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// takeChanges returns what is to be looked at, and forgets it.
func (a *applier) takeChanges() changes {
	a.mu.Lock()
	defer a.mu.Unlock()
	todo := a.todo
	a.todo = changes{}
	return todo
}

// run tells the worker what is wanted, as often as that may have changed.
func (a *applier) run() {
	for {
		select {
		case <-a.ctx.Done():
			return
		case <-a.changed:
			begun := time.Now()
			a.apply()
			// Thousands of units take a while to look at: what comes in a burst is applied
			// together, and the looks leave most of the time to the work.
			retry.Sleep(a.ctx, pauseAfter(time.Since(begun)))
		}
	}
}

// pauseAfter is the pause after a look at everything that took so long.
func pauseAfter(took time.Duration) time.Duration { return min(2*took, 100*time.Millisecond) }

// apply tells the worker what is wanted now.
func (a *applier) apply() {
	a.applying.Lock() // the worker must receive the sets in the order of their computation
	defer a.applying.Unlock()
	todo := a.takeChanges() // before the look at what has changed
	if !todo.all && len(todo.names) == 0 {
		return
	}
	var names []string // nil: all connectors
	if !todo.all {
		names = slices.Collect(maps.Keys(todo.names))
	}
	s, share := a.o.Configs.Snapshot(), a.o.Cluster.Share(names...)
	if names != nil && share.Lease != a.lease {
		// After the node regains its lease, restart everything that stopped without it.
		names, share = nil, a.o.Cluster.Share()
	}
	a.lease = share.Lease
	m, early := a.wanted(s, share, names)
	a.o.Cluster.Apply(m)
	if len(early) > 0 {
		time.AfterFunc(earlyPause, func() { a.touch(early...) })
	}
}

// earlyPause is how long to wait for a configuration that an assignment goes by. Its record
// may be one that nobody is told of.
const earlyPause = 50 * time.Millisecond

// wanted returns what this node is to run of the named connectors, or of all if names is nil. early lists the
// connectors whose assignments depend on configurations that this node has not read yet.
func (a *applier) wanted(s *store.Snapshot, share assign.Share, names []string) (m worker.Apply, early []string) {
	m = worker.Apply{Of: names, Wanted: worker.Wanted{
		Connectors: make(map[string]worker.WantedConnector),
		Tasks:      make(map[connectors.TaskID]worker.WantedTask),
		Moved:      make(map[connectors.TaskID]bool),
	}}
	if names == nil {
		names = s.Connectors()
	}
	for _, name := range names {
		if a.want(&m.Wanted, s, name, share) {
			early = append(early, name)
		}
	}
	return m, early
}

// want adds what this node is to run of a connector. It reports whether the assignments go by
// configurations that have not been read.
func (a *applier) want(w *worker.Wanted, s *store.Snapshot, name string, share assign.Share) (early bool) {
	// here reports whether a unit is to run here, and in which epoch.
	here := func(u cluster.Unit) (int64, bool) {
		e := share.Entry(u)
		given := e.State == assign.Assigned
		early = early || given && e.Config > s.Offset()
		return e.Offset, given && e.Config <= s.Offset()
	}
	if !s.Contains(name) {
		return false // whoever tells of it when it comes has it looked at again
	}
	target, ok := s.TargetState(name)
	if !ok {
		target = connectors.Started
	}
	if epoch, run := here(placement.Instance(name)); run {
		w.Connectors[name] = worker.WantedConnector{Config: s.Config(name), Target: target, Version: s.ConfigOffset(name), Epoch: epoch}
	}
	if target == connectors.Stopped {
		return early
	}
	applied := s.AppliedConfig(name)
	if applied == nil {
		applied = s.Config(name)
	}
	// Resuming outdated tasks would send the whole backlog through the former configuration.
	paused := target == connectors.Paused || s.AwaitsNewTasks(name)
	for _, id := range s.Tasks(name) {
		epoch, run := here(cluster.Unit(id))
		if !run || a.awaitsHandover(s, cluster.Unit(id), share) {
			// It goes on elsewhere, or here again; but the log may tell of its end
			// before the configurations do.
			e := share.Entry(cluster.Unit(id))
			w.Moved[id] = e.State != assign.Revoking || e.To != ""
			continue
		}
		w.Tasks[id] = worker.WantedTask{Config: s.TaskConfig(id), Connector: applied, Paused: paused,
			Version: s.TasksOffset(name), Epoch: epoch, Cause: causeOf(s, name), Of: s.TaskCount(name),
			Member: share.Entry(cluster.Unit(id)).Member}
	}
	return early
}

// awaitsHandover reports whether a task of this node's share must not run, because the leader is going to revoke it.
func (a *applier) awaitsHandover(s *store.Snapshot, u cluster.Unit, share assign.Share) bool {
	return share.Handover && share.Entry(u).Outdated(u, s) &&
		a.o.Plugins.TasksKind(s, u.Connector) == string(connectors.SourceKind)
}

// causeLasts is how long what a connector's tasks do is put down to the request that has set
// its configuration.
const causeLasts = time.Minute

// causeOf returns the traceparent of that request; "" when it was long ago.
func causeOf(s *store.Snapshot, name string) string {
	cause, at := s.Cause(name)
	if cause == "" || time.Since(at) > causeLasts {
		return ""
	}
	return cause
}
