package status

import (
	"time"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
)

var _ worker.StartListener = (*Recorder)(nil)

// Starting implements [worker.StartListener]. The unit's later statuses carry a new run.
func (r *Recorder) Starting(id connectors.TaskID, version int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.runs[cluster.Unit(id)] = store.Run{ID: r.nextRunID(), Config: version}
}

// restartRun gives a unit a new run with the same configuration, and returns it.
func (r *Recorder) restartRun(u cluster.Unit) store.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	run, started := r.runs[u]
	if started {
		run.ID = r.nextRunID()
		r.runs[u] = run
	}
	return run
}

// nextRunID returns an ID that this node has not used, in this process or an earlier one. The caller holds mu.
func (r *Recorder) nextRunID() int64 {
	r.lastRun = max(r.lastRun+1, time.Now().UnixNano())
	return r.lastRun
}

func (r *Recorder) run(u cluster.Unit) store.Run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs[u]
}
