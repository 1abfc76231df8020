package worker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// timedResolver resolves the setting password by a function of the time since its start.
type timedResolver struct {
	start time.Time
	ttl   time.Duration
	value func(time.Duration) string // "error": the provider fails; "missing": the reference stays
}

func (r timedResolver) Resolve(_ context.Context, c map[string]string) (map[string]string, map[string]time.Duration, error) {
	value := r.value(time.Since(r.start))
	if value == "error" {
		return nil, nil, errors.New("the store is unreachable")
	}
	ttls := map[string]time.Duration{}
	if r.ttl >= 0 {
		ttls["soon"], ttls["late"] = r.ttl, time.Hour
	}
	return map[string]string{"password": value, "config.action.reload": c["config.action.reload"]}, ttls, nil
}

func TestReloader(t *testing.T) {
	// steps returns each value for 90 seconds, and the last one from then on.
	steps := func(values ...string) func(time.Duration) string {
		return func(d time.Duration) string { return values[min(int(d/(90*time.Second)), len(values)-1)] }
	}
	for _, row := range []struct {
		name, action string
		ttl          time.Duration
		value        func(time.Duration) string
		stop         bool
		want         []time.Duration
	}{
		{name: "no expiry", ttl: -1, value: steps("a", "b")},
		{name: "unchanged", ttl: time.Minute, value: steps("a")},
		{name: "changed", action: "restart", ttl: time.Minute, value: steps("a", "b"), want: []time.Duration{2 * time.Minute}},
		{name: "always new", ttl: 0, value: time.Duration.String, want: []time.Duration{soonestReload}},
		{name: "not wanted", action: " NONE ", ttl: time.Minute, value: steps("a", "b")},
		{name: "outage", ttl: time.Minute, value: steps("a", "error", "a")},
		{name: "changed in an outage", ttl: time.Minute, value: steps("a", "error", "b"), want: []time.Duration{183 * time.Second}},
		{name: "removed", ttl: time.Minute, value: steps("a", "missing")},
		{name: "added", ttl: time.Minute, value: steps("missing", "a"), want: []time.Duration{2 * time.Minute}},
		{name: "actor has ended", ttl: time.Minute, value: steps("a", "b"), stop: true},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, restarts := time.Now(), make(chan time.Duration, 10)
				w := &Worker{Config: Config{Log: slog.New(slog.DiscardHandler), Resolver: timedResolver{start, row.ttl, row.value},
					Unresolved: func(_, resolved map[string]string) []string {
						return map[string][]string{"missing": {"password is unresolved"}}[resolved["password"]]
					}}}
				w.send = func(m any) {
					if restart, ok := m.(RestartTask); !ok || restart.ID.Task != 3 {
						t.Errorf("the message is %#v", m)
					}
					restarts <- time.Since(start)
				}
				r, l := w.newReloader(part{"c", 3}), lookup{raw: map[string]string{"config.action.reload": row.action}}
				l.resolved, l.ttls, _ = w.Resolver.Resolve(t.Context(), l.raw)
				r.watch(l)
				if row.stop {
					r.stop()
				}
				r.watch(l) // the watch of a later run replaces the first
				time.Sleep(2 * time.Hour)
				r.stop()
				synctest.Wait()
				close(restarts)
				var got []time.Duration
				for at := range restarts {
					got = append(got, at)
				}
				if !slices.Equal(got, row.want) {
					t.Errorf("restarts at %v, want %v", got, row.want)
				}
			})
		})
	}
}
