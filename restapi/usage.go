package restapi

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
)

// usageTimeout bounds the wait for another node's usage.
const usageTimeout = 2 * time.Second

// NodeUsage is an element of GET /cluster/usage.
type NodeUsage struct {
	Node string `json:"node"` // "" on a worker without a cluster
	telemetry.Usage
}

// usageAPI reports the CPU and memory of the nodes.
type usageAPI struct {
	runner *runner
	nodes  func(context.Context) (cluster.Nodes, error) // nil: there is no cluster
	meter  telemetry.UsageMeter
}

// list handles GET /cluster/usage. It omits the nodes that do not respond, or whose release lacks the route.
func (a *usageAPI) list(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		view, err := a.view(ctx)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, usageTimeout)
		defer cancel()
		others := make([][]NodeUsage, len(view.Nodes))
		var requests sync.WaitGroup
		for i, n := range view.Nodes {
			if n.ID != view.Node && n.State != "gone" && a.runner.forward != nil && r.query.Get("local") != "true" {
				peers := Client{a.runner.forward.peer}
				requests.Go(func() { _ = peers.get(ctx, n.URL, "/cluster/usage", "local=true", &others[i]) })
			}
		}
		all := []NodeUsage{{view.Node, a.meter.Read(ctx)}}
		requests.Wait()
		writeJSON(w, http.StatusOK, append(all, slices.Concat(others...)...))
		return nil
	})
}

func (a *usageAPI) view(ctx context.Context) (cluster.View, error) {
	if a.nodes == nil {
		return cluster.View{}, nil
	}
	nodes, err := a.nodes(ctx)
	if err != nil {
		return cluster.View{}, err
	}
	return nodes.View(ctx)
}
