package verifier

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// maxScheduled is the number of runs at which a node starts no further scheduled one.
	maxScheduled = 2
	// startDelay lets the tasks of a connector start before its first scheduled run on a node.
	startDelay = time.Minute
	// retryDelay follows a run that did not compare all tables.
	retryDelay = time.Hour
	// readDelay lets a client fetch the result of its run before a scheduled run replaces it.
	readDelay = 10 * time.Second
)

// Interval returns the time between a sink's scheduled runs, or 0.
func (v *Verifier) Interval(name string) time.Duration {
	config := v.o.Configs.Snapshot().Config(name)
	if config[commonconfig.VerifyInterval] == "" || v.o.Plugins.Kind(config) != string(connectors.SinkKind) {
		return 0
	}
	if resolved, all := v.o.Plugins.Resolver.Known(config); all {
		config = resolved
	}
	return commonconfig.Parse(config).VerifyInterval
}

// schedule starts the run that is most overdue, until the verifier closes.
func (v *Verifier) schedule() {
	var arrived map[string]time.Time // when each scheduled sink was first seen running on this node
	for retry.Sleep(v.life, watchInterval) {
		present, next, earliest := map[string]time.Time{}, "", time.Now()
		for _, c := range v.o.Worker.Connectors() {
			state, _ := v.o.Configs.Snapshot().TargetState(c.Name)
			interval := v.Interval(c.Name)
			if interval == 0 || state == connectors.Paused || state == connectors.Stopped {
				continue
			}
			present[c.Name] = cmp.Or(arrived[c.Name], time.Now())
			last := v.lastRun(c.Name)
			if at := dueAt(last, present[c.Name], interval); last.State != verify.StateRunning && at.Before(earliest) {
				next, earliest = c.Name, at
			}
		}
		if arrived = present; v.prune() < maxScheduled && next != "" {
			_, _ = v.launch(cluster.Verification{Name: next, Scheduled: true}) // a user has just started a run
		}
	}
}

// dueAt returns the start of the next scheduled run.
func dueAt(last cluster.Verification, arrived time.Time, interval time.Duration) time.Time {
	pause := min(interval, retryDelay)
	if !last.Scheduled {
		pause = max(pause, readDelay)
	}
	return slices.MaxFunc([]time.Time{last.LastCompleted.Add(interval), last.Ended.Add(pause),
		arrived.Add(min(interval, startDelay))}, time.Time.Compare)
}

// prune forgets the runs of deleted connectors, and returns the number of runs in progress.
func (v *Verifier) prune() (active int) {
	s := v.o.Configs.Snapshot()
	v.mu.Lock()
	defer v.mu.Unlock()
	for name, j := range v.jobs {
		if j.active() {
			active++
		} else if !s.Contains(name) {
			delete(v.jobs, name)
		}
	}
	return active
}
