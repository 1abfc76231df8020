// Package node is one member of a cluster: it opens the stores, joins the group, gossips,
// and runs the herder and the worker on top of them.
package node

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/finish"
	"github.com/troupeio/troupe/cluster/membership"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/cluster/verifier"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/clientplugin"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Options are what a node is made of.
type Options struct {
	Settings *workerconfig.Settings
	Plugins  *plugins.Catalog
	Logs     *telemetry.Logs
	Log      *slog.Logger
	Tracing  *telemetry.Tracing
	Requests *telemetry.Requests // to the REST interface

	Version, Commit string
	Begun           time.Time // when the process started

	Worker string // the worker's name, host:port
	URL    string // where other nodes reach its REST interface, with a slash at the end
	Host   string // of the listener that it is reached at; "" for all addresses

	// Alone says that nobody else can reach the same topics, so that there is no cluster
	// to join. A standalone worker is always alone.
	Alone bool
	// NewPeers returns a client for other nodes, which signs its requests with keys.
	NewPeers func(keys cluster.SessionKeys) (Peers, error)
	// Failed is told what must end the process. It must not block.
	Failed func(error)
	// PluginMetrics reads what is measured in the JVMs of plugins; nil: there are none.
	PluginMetrics func(context.Context) []telemetry.Sample
	// ProtectedTopics is passed to [worker.Config].
	ProtectedTopics []string
	// Users returns the users of the REST API, which nodes compare. It may be nil.
	Users func() cluster.Users
	// ClientPlugins is passed to [worker.Config].
	ClientPlugins clientplugin.Host
	// Finish hears how far connectors and tasks are; nil: the worker does not end with their
	// work.
	Finish *finish.Watch
}

// Peers sends requests to other nodes.
type Peers interface {
	cluster.Peers
	series.Peers
	verifier.Peers
	// Who asks for the node id and the boot ids of whoever answers at a URL.
	Who(ctx context.Context, url string) (id string, boots []string, err error)
	Close()
}

// Node starts cores, one at a time.
type Node struct {
	Options
	traffic kafkaprops.Traffic // of the node's own clients
	lives   *lives             // nil before the first core, and when they can't be kept
	series  *series.Store      // outlives the cores
}

// New returns a node that has not started.
func New(o Options) *Node {
	if o.Settings.Mode == workerconfig.Standalone {
		o.Alone = true
	}
	return &Node{Options: o, series: series.NewStore()}
}

func (n *Node) standalone() bool { return n.Settings.Mode == workerconfig.Standalone }

// Close notes that the process ends gracefully.
func (n *Node) Close() { n.lives.end() }

// Check returns what is wrong in the settings of a cluster's node. host is that of the
// listener that it is reached at.
func Check(s *workerconfig.Settings, host string) (wrong workerconfig.Problems) {
	_, err := labelsOf(s)
	wrong.Add("node.labels", err)
	if s.Values.Bool("gossip.enable") {
		_, err := gossipKeys(s.Props["gossip.secret.keys"])
		wrong.Add("gossip.secret.keys", err)
		o := gossipSettings(s, host)
		o.Meta = membership.Meta{Node: "x", Boot: "x"} // they are made at the start
		if err := membership.Check(o); err != nil {    // which begins with the setting
			wrong.Add(strings.Trim(strings.Fields(err.Error())[0], ":"), err)
		}
	}
	return wrong
}
