package verifier

import (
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

// slot is the schedule of a sink that runs on this node.
type slot struct {
	arrived  time.Time
	interval time.Duration
	due      time.Time // computed again when it has passed, because the stored results can be large
}

// schedule starts the run that is most overdue, until the verifier closes.
func (v *Verifier) schedule() {
	var slots map[string]slot
	for retry.Sleep(v.life, watchInterval) {
		slots = v.updateSlots(slots)
		next, earliest := "", time.Now()
		for name, s := range slots {
			if s.due.Before(earliest) {
				next, earliest = name, s.due
			}
		}
		if v.prune() < maxScheduled && next != "" {
			_, _ = v.launch(cluster.Verification{Name: next, Scheduled: true}) // a user has just started a run
		}
	}
}

func (v *Verifier) updateSlots(old map[string]slot) map[string]slot {
	slots, configs := map[string]slot{}, v.o.Configs.Snapshot()
	for _, c := range v.o.Worker.Connectors() {
		state, _ := configs.TargetState(c.Name)
		s, interval := old[c.Name], v.Interval(c.Name)
		if interval == 0 || state == connectors.Paused || state == connectors.Stopped {
			continue
		}
		if s.interval != interval || configs.ConfigTime(c.Name).After(s.arrived) {
			s = slot{arrived: time.Now(), interval: interval}
		}
		if s.due.Before(time.Now()) {
			s.due = dueAt(v.lastRun(c.Name), s.arrived, interval)
		}
		slots[c.Name] = s
	}
	return slots
}

// dueAt returns the start of the next scheduled run.
func dueAt(last cluster.Verification, arrived time.Time, interval time.Duration) time.Time {
	if last.State == verify.StateRunning {
		last.Ended = time.Now().Add(watchInterval)
	}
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
