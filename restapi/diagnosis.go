package restapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/troupeio/troupe/cluster"
)

// overview holds the data of expand=metrics and expand=health, from one request to each node.
type overview struct {
	watcher cluster.Watcher
	reports map[string][]cluster.TaskReport
	silent  []string
	health  map[string]*cluster.Explanation
}

// overview gathers the data that the values of expand need.
func (a *watchAPI) overview(ctx context.Context, expand []string) (o overview, err error) {
	withHealth := slices.Contains(expand, "health")
	if !withHealth && !slices.Contains(expand, "metrics") {
		return o, nil
	}
	if o.watcher, err = a.watch(ctx); err != nil {
		return o, err
	}
	reports, silent, err := o.watcher.Reports(ctx, "")
	if err != nil {
		return o, err
	}
	o.reports, o.silent = make(map[string][]cluster.TaskReport), silent
	for _, r := range reports {
		o.reports[r.Connector] = append(o.reports[r.Connector], r)
	}
	if withHealth {
		o.health, err = o.watcher.ExplainAll(ctx, reports, silent)
	}
	return o, err
}

// metrics returns the metrics of one connector.
func (o *overview) metrics(ctx context.Context, name string) ConnectorMetrics {
	m := metricsOf(o.reports[name], o.silent)
	if m.LagRecords == nil && m.LagSeconds == nil {
		m.LagRecords, m.LagSeconds = o.watcher.FailedLag(ctx, name)
	}
	return m
}

// tellPeer is [watchAPI.tell] for a request that another node must have signed.
func (a *api) tellPeer(w http.ResponseWriter, r *request, ask func(context.Context, cluster.Watcher) (any, error)) {
	switch {
	case a.cluster.nodes == nil:
		fail(w, errAlone)
	case !cluster.Forwarded(r.Context()):
		fail(w, a.cluster.signer.refusal(r.Request))
	default:
		a.watch.tell(w, r, ask)
	}
}

// ownInstances handles GET /cluster/instances.
func (a *api) ownInstances(w http.ResponseWriter, r *request) {
	a.tellPeer(w, r, func(_ context.Context, c cluster.Watcher) (any, error) { return c.OwnInstances(), nil })
}

// Instances implements [cluster.Peers].
func (c *Client) Instances(ctx context.Context, base string) (out []cluster.InstanceReport, err error) {
	err = c.get(ctx, base, "/cluster/instances", "", &out)
	return out, err
}

// nodeProblems is [cluster.Watcher.NodeProblems].
func (a *watchAPI) nodeProblems(ctx context.Context, wait bool) cluster.NodeProblems {
	if a.watch != nil && a.clustered {
		if watcher, err := a.watch(ctx); err == nil {
			return watcher.NodeProblems(ctx, wait)
		}
	}
	return cluster.NodeProblems{}
}
