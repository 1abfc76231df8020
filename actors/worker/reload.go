package worker

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// soonestReload is the shortest time from a start to the first check. It lets a task work even if its provider
	// returns a new value each time.
	soonestReload = 10 * time.Second
	// shortestCheck is the shortest time between two checks.
	shortestCheck = time.Second
)

// failedCheckBackoff spaces the checks while a provider fails.
var failedCheckBackoff = retry.Backoff{Initial: time.Second, Max: time.Minute}

// lookup is a configuration with the result of resolving it.
type lookup struct {
	raw, resolved map[string]string
	ttls          map[string]time.Duration
}

// reloader restarts a connector or task when a value from a config provider has changed. It lives as long as the
// actor, not as long as a run, so a new password also restarts a task that failed with the old one.
// The methods of a nil reloader do nothing.
type reloader struct {
	w    *Worker
	unit part

	mu      sync.Mutex         // guards the fields below
	cancel  context.CancelFunc // ends the current watch; nil: there is none
	stopped bool
}

func (w *Worker) newReloader(unit part) *reloader { return &reloader{w: w, unit: unit} }

// watch replaces the current watch with one of the values that a new run uses. The first lookup is the connector's
// configuration.
func (r *reloader) watch(used ...lookup) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		r.cancel()
	}
	ttl, expires := shortestTTL(used)
	if r.stopped || !expires || !commonconfig.Parse(used[0].resolved).Reload {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	go r.run(ctx, used, max(ttl, soonestReload))
}

// stop ends the watch for good. It does not wait for a provider, so a mailbox may call it.
func (r *reloader) stop() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped = true; r.cancel != nil {
		r.cancel()
	}
}

// run resolves the configurations whenever their values expire, until one has changed or ctx ends.
func (r *reloader) run(ctx context.Context, used []lookup, delay time.Duration) {
	log := r.w.Log.With("connector", r.unit.Connector)
	var restart any = RestartConnector{Name: r.unit.Connector}
	if r.unit.Task >= 0 {
		log, restart = log.With("task", r.unit.Task), RestartTask{ID: connectors.TaskID(r.unit)}
	}
	for failures := 0; retry.Sleep(ctx, delay); {
		var now []lookup
		err := supervise.Guard(func() (err error) {
			now, err = r.resolveAgain(ctx, used)
			return err
		})
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			level := slog.LevelDebug
			if failures == 0 {
				level = slog.LevelWarn
			}
			log.Log(ctx, level, "checking config providers for changes failed; the current values stay in use", "err", err)
			delay = failedCheckBackoff.Delay(failures)
			failures++
			continue
		}
		if settings := changedSettings(used, now); len(settings) > 0 {
			log.Info("restarting, because a value from a config provider has changed", "settings", settings)
			r.w.send(restart)
			return
		}
		if ttl, expires := shortestTTL(now); expires {
			delay = max(ttl, shortestCheck)
		}
		failures = 0
	}
}

// resolveAgain returns the current values. A value that has disappeared is an error, not a change: a restart
// would pass the reference itself to the plugin.
func (r *reloader) resolveAgain(ctx context.Context, used []lookup) (now []lookup, err error) {
	for _, old := range used {
		l := lookup{raw: old.raw}
		if l.resolved, l.ttls, err = r.w.Resolver.Resolve(ctx, old.raw); err != nil {
			return nil, err
		}
		if unresolved := r.w.Unresolved; unresolved != nil {
			before := unresolved(old.raw, old.resolved)
			for _, text := range unresolved(l.raw, l.resolved) {
				if !slices.Contains(before, text) {
					return nil, errors.New(text)
				}
			}
		}
		now = append(now, l)
	}
	return now, nil
}

func shortestTTL(lookups []lookup) (ttl time.Duration, ok bool) {
	for _, l := range lookups {
		for _, d := range l.ttls {
			if !ok || d < ttl {
				ttl, ok = d, true
			}
		}
	}
	return ttl, ok
}

func changedSettings(used, now []lookup) []string {
	changed := make(map[string]bool)
	for i, old := range used {
		for setting, value := range old.resolved {
			if now[i].resolved[setting] != value {
				changed[setting] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(changed))
}
