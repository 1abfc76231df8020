// Package inspect serves the requests that observe connectors: task reports, lag, audits, events, explanations,
// samples and dead letters. It also replays and discards dead letters.
package inspect

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/history"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// Options configure an [Inspector].
type Options struct {
	Node     string // node.id; the worker id on a worker without a cluster
	WorkerID string
	Herder   *herder.Herder
	Configs  store.Configs
	Offsets  store.Offsets
	History  *store.Events
	Findings *finding.Keeper
	Plugins  *plugins.Catalog
	Local    Local
	Series   *series.Store
	// Notes returns further sentences for the diagnosis of one connector. It may be nil.
	Notes func(connector string) []string
	// Revisions is nil if the configuration history is turned off.
	Revisions *history.History
	// SeriesPeers is nil on a worker without a cluster.
	SeriesPeers series.Peers
	// Cluster and Peers are nil on a worker without a cluster.
	Cluster Cluster
	Peers   cluster.Peers
	Log     *slog.Logger
	// Users returns this node's users; nil: they are not compared with other nodes' users.
	Users func() cluster.Users
}

// Cluster is what an [Inspector] needs of the cluster.
type Cluster interface {
	// View is [cluster.Nodes.View].
	View(ctx context.Context) (cluster.View, error)
	// Assignment returns the member id and the offset of the last record about u in the assignment log, or zeros.
	Assignment(u cluster.Unit) (member string, epoch int64)
	// CanDiscard reports whether a member's version of Troupe can discard dead-letter records.
	CanDiscard(member string) bool
	// OtherNodes returns the ID and URL of each other live node.
	OtherNodes() []cluster.NodeView
}

// Local gives access to this node's worker, for the facts that the internal topics do not hold.
type Local interface {
	// Reports returns the reports of a connector's tasks on this node, or of all tasks if connector is "".
	Reports(connector string) []cluster.TaskReport
	// Instances returns the reports of the connector instances on this node that have advice.
	Instances() []cluster.InstanceReport
	// Tap returns the latest samples of a connector's tasks on this node.
	Tap(ctx context.Context, connector string, unmask bool) []*pipeline.Sample
	// Previews returns the previews of the connector with this resolved configuration.
	Previews(config map[string]string) *worker.Previews
	// Behind asks Kafka how far a sink connector is behind what is committed.
	Behind(ctx context.Context, name string, config map[string]string,
		committed map[connectors.TopicPartition]int64) ([]cluster.PartitionLag, error)
	// At sets the At field of each partition in list to its offset at the given time.
	At(ctx context.Context, name string, config map[string]string, list []cluster.PartitionLag, when time.Time) error
	// OpenQueue is [worker.Worker.OpenQueue].
	OpenQueue(ctx context.Context, name string, config map[string]string) (*deadletter.Queue, error)
	Replay(ctx context.Context, want worker.Replay) (worker.Replayed, error)
	// Signal is [worker.Worker.Signal].
	Signal(ctx context.Context, id connectors.TaskID, s capture.Signal) (capture.Response, error)
}

// Inspector implements [cluster.Watcher].
type Inspector struct {
	o         Options
	replaying sync.Map // names of the connectors whose dead letters this node is replaying or discarding

	letterCounts *survey[letterCount]          // by connector
	failedLags   *survey[cluster.ConnectorLag] // by connector
	databases    *examiner
	passed       *survey[[]uint32]             // by connector: the values of stats.Account.Passed
	probes       *survey[cluster.NodeProblems] // has one key
	ownLinks     links
	risks        configRisks
}

var _ cluster.Watcher = (*Inspector)(nil)

// New returns an inspector. The caller closes it.
func New(o Options) *Inspector {
	in := &Inspector{o: o, letterCounts: newSurvey[letterCount](), failedLags: newSurvey[cluster.ConnectorLag](),
		passed: newSurvey[[]uint32](), probes: newSurvey[cluster.NodeProblems]()}
	in.databases = &examiner{newSurvey[examination](), &in.o, in.configOf}
	return in
}

// Close ends the measurements that run in the background.
func (in *Inspector) Close() {
	in.letterCounts.close()
	in.failedLags.close()
	in.databases.close()
	in.passed.close()
	in.probes.close()
}
