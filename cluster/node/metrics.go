package node

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/coordinator"
)

// rebalanceProtocol is what Kafka Connect would call the protocol of a group whose
// nodes sign their requests to each other.
const rebalanceProtocol = "SESSIONED"

// metricsHandler answers scrapes for a core. co is nil without a cluster.
func (n *Node) metricsHandler(ctx context.Context, c *Core, w *worker.Worker, states *telemetry.States,
	deadLetters func() int64, co *coordinator.Coordinator) http.Handler {
	clientID := n.Settings.Props["client.id"]
	if clientID == "" {
		clientID = "connect-" + n.Worker
	}
	mc := telemetry.Config{Work: w, Totals: &w.Totals, States: states, DeadLetters: deadLetters, ClientID: clientID,
		Version: n.Version, Commit: n.Commit, Start: n.Begun, Log: n.Log, Requests: n.Requests,
		NodeBuffer: w.NodeBuffer, SinkBuffers: w.SinkBuffers, Traffic: &n.traffic, Outside: n.PluginMetrics}
	mc.Health = func(ctx context.Context) []telemetry.Health { return c.withVerified(healthOf(ctx, c.Services.Watcher)) }
	switch {
	case n.standalone():
	case co == nil: // dev mode: a group of one that nobody else can join
		joined := n.Begun
		mc.Rebalance = func() telemetry.Rebalance {
			return telemetry.Rebalance{Protocol: rebalanceProtocol, Leader: n.URL, Epoch: 1, Completed: 1, Last: joined}
		}
	default:
		mc.Rebalance = func() telemetry.Rebalance { return rebalanceOf(co.Metrics()) }
		mc.Cluster = func() telemetry.Cluster {
			out := clusterOf(co.Metrics())
			out.UsersDiffer = len(c.Services.Watcher.NodeProblems(ctx, false).UsersDiffer)
			if s := co.Lease().Standstill(); s != nil {
				out.Standstill = telemetry.Standstill{State: s.State, Reason: co.Gate.Status().Reason,
					Coordinator: s.Coordinator, Lasted: time.Since(s.Since)}
			}
			return out
		}
	}
	m := telemetry.NewMetrics(mc)
	c.closers = append(c.closers, telemetry.PushMetrics(ctx, os.Getenv, n.Version, cmp.Or(n.Settings.Props["node.id"], n.Worker), m, n.Log))
	return m.Handler()
}

// healthOf diagnoses all connectors for the metrics. It returns nil if that is not possible.
func healthOf(ctx context.Context, w cluster.Watcher) []telemetry.Health {
	reports, silent, err := w.Reports(ctx, "")
	if err != nil {
		return nil
	}
	all, err := w.ExplainAll(ctx, reports, silent)
	if err != nil {
		return nil
	}
	out := make([]telemetry.Health, 0, len(all))
	for name, e := range all {
		out = append(out, telemetry.Health{Connector: name, Health: e.Health, Cause: string(e.Cause),
			Healthy: e.Healthy, DeadLetters: e.DeadLetters, Discarded: e.DeadLettersDiscarded, Capture: e.Capture,
			Findings: e.Findings})
	}
	return out
}

// rebalanceOf maps what a node of a cluster knows to Kafka Connect's metrics.
func rebalanceOf(m coordinator.Metrics) telemetry.Rebalance {
	return telemetry.Rebalance{Protocol: rebalanceProtocol, Leader: m.LeaderURL, Epoch: int64(m.Generation), Completed: m.Generations, Rebalancing: m.Out, Last: m.Last}
}

func clusterOf(m coordinator.Metrics) telemetry.Cluster {
	return telemetry.Cluster{Lease: m.Lease, Members: m.Members, Seen: m.Seen, Leads: m.Leads, Held: m.Held,
		Terms: m.Terms, Evictions: m.Evictions, Evicted: m.Evicted, Moves: m.Moves}
}
