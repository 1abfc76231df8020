package manage

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/restapi"
)

// The states of Kafka Connect.
const (
	failed     = "FAILED"
	restarting = "RESTARTING"
	unassigned = "UNASSIGNED"
	stopped    = "STOPPED"
	paused     = "PAUSED"
	running    = "RUNNING"
)

// states lists them, the worst first.
var states = []string{failed, restarting, unassigned, stopped, paused, running}

// connector adds summaries to the response.
type connector restapi.ExpandedConnector

func (c *client) all(ctx context.Context, expand ...string) (map[string]*connector, error) {
	q := url.Values{"expand": expand}
	out := make(map[string]*connector)
	err := c.get(ctx, "/connectors?"+q.Encode(), &out)
	maps.DeleteFunc(out, func(_ string, k *connector) bool { return k == nil })
	return out, err
}

// state returns the worst state of a connector and its tasks.
func (k *connector) state() string {
	worst := k.Status.Connector.State
	for _, t := range k.Status.Tasks {
		if slices.Index(states, t.State) < slices.Index(states, worst) {
			worst = t.State
		}
	}
	return worst
}

// cause returns the cause in the trace of the part with the worst state, or "".
func (k *connector) cause() string {
	for _, u := range unitsOf(k.Status) {
		if u.state == k.state() && u.trace != "" {
			return cluster.CauseIn(u.trace)
		}
	}
	return ""
}

// diagnosis returns the worker's diagnosis. Kafka Connect and earlier versions of Troupe send none; then it
// reports what the statuses show.
func (k *connector) diagnosis() *cluster.Explanation {
	if k.Health != nil {
		return k.Health
	}
	e := &cluster.Explanation{Name: k.Status.Name, Type: k.Status.Type, State: cmp.Or(k.state(), unassigned),
		Summary: k.cause(), Reasons: []cluster.Reason{}, Silent: []string{}}
	if e.State == running && len(k.Status.Tasks) == 0 {
		e.Summary = cmp.Or(e.Summary, "The connector has no task.")
	}
	if e.State == running && e.Summary != "" {
		e.State = cluster.HealthWaiting
	}
	for _, u := range unitsOf(k.Status) {
		if u.trace == "" && u.state != failed {
			continue
		}
		r := cluster.Reason{State: u.state, Worker: u.worker, What: cluster.CauseIn(u.trace)}
		if u.Task != instance {
			r.Task = &u.Task
		}
		e.Reasons = append(e.Reasons, r)
	}
	slices.SortStableFunc(e.Reasons, func(a, b cluster.Reason) int {
		return slices.Index(states, a.State) - slices.Index(states, b.State)
	})
	return withHealth(e)
}

// withHealth derives the health from the state, for an explanation that lacks it.
func withHealth(e *cluster.Explanation) *cluster.Explanation {
	if e.Health == "" {
		e.Health, e.Healthy, e.Cause = e.State, slices.Contains([]string{running, paused, stopped}, e.State), advice.Other
		if e.Healthy {
			e.Cause = advice.None
		}
	}
	return e
}

// explain returns the diagnosis of one connector, with its warnings.
func (c *client) explain(ctx context.Context, name string) (*cluster.Explanation, error) {
	e := &cluster.Explanation{}
	err := c.get(ctx, at(name)+"/explain", e)
	if !isStatus(err, http.StatusNotFound) {
		return withHealth(e), err
	}
	k := &connector{}
	err = c.get(ctx, at(name)+"/status", &k.Status)
	return k.diagnosis(), err
}

// worstFirst sorts the names of connectors by health, and then by name.
func worstFirst(names []string, all map[string]*connector) {
	rank := make(map[string]int, len(names))
	for _, name := range names {
		rank[name] = slices.Index(cluster.HealthOrder, all[name].diagnosis().Health)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank[a]-rank[b], cmp.Compare(a, b)) })
}
