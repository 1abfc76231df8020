package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/memory"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/coordinator"
	"github.com/troupeio/troupe/cluster/dbcopy"
	"github.com/troupeio/troupe/cluster/finish"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/history"
	"github.com/troupeio/troupe/cluster/inspect"
	"github.com/troupeio/troupe/cluster/mirrors"
	"github.com/troupeio/troupe/cluster/peek"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/cluster/status"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/cluster/verifier"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// Core has the stores, the membership in the group, the herder and the worker. When one of
// them fails, the core is stopped and a new one started.
type Core struct {
	// Services are the interfaces through which REST reaches this core.
	Services cluster.Services
	Metrics  http.Handler // answers scrapes

	log      *slog.Logger
	plugins  *plugins.Catalog
	stores   stores
	server   cluster.ServerInfo // set before the worker runs anything
	herder   *herder.Herder
	worker   *worker.Worker
	sampler  *series.Sampler
	history  *history.History // nil: turned off
	system   *actor.ActorSystem
	pid      *actor.PID
	member   *member       // nil without a cluster
	grace    time.Duration // how long connectors and tasks may take to stop
	verifier *verifier.Verifier

	// failed gets the first error after which a new core can help.
	failed  chan error
	closers []func()
}

// Start starts a core. What was started is stopped again when it fails.
func (n *Node) Start(ctx context.Context) (_ *Core, err error) {
	c := &Core{log: n.Log, plugins: n.Plugins, failed: make(chan error, 1),
		grace: 2 * (n.Settings.Grace + n.Settings.FlushTimeout + 5*time.Second)}
	defer func() {
		if err != nil {
			c.close()
			err = explainLogin(err, n.Settings.Props)
		}
	}()
	// Build the parts, each from the ones before it. None of them reads Kafka or runs a connector yet.
	client := n.internalClient(ctx)
	if err := n.newStores(c, client); err != nil {
		return nil, err
	}
	if err := n.newFindings(c); err != nil {
		return nil, err
	}
	c.history = n.newHistory(c, client)
	recorder := status.New(status.Options{WorkerID: n.Worker, Configs: c.stores.configs, Statuses: c.stores.statuses,
		History: c.stores.history, Plugins: n.Plugins, TopicTracking: n.Settings.TopicTracking, Changed: n.changed()})
	if !n.Alone {
		if c.member, err = n.newMember(c, client, recorder); err != nil {
			return nil, err
		}
	}
	states := telemetry.NewStates(recorder)
	c.sampler = series.NewSampler(n.series)
	c.worker = worker.New(n.workerConfig(c, states))
	c.herder = herder.New(n.herderOptions(c, recorder))
	c.stores.configs.Listen(c.herder.ConfigListener())
	if c.member != nil {
		c.member.listen(c.herder)
	}

	if err := n.connect(ctx, c, client); err != nil {
		return nil, err
	}

	c.system = actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(actorLog{n.Logs.Logger("troupe.actors").Handler()})
	}))
	shrinkRegistry(c.system)
	c.pid = c.system.Root.Spawn(c.worker.ActorProps())
	rates := telemetry.NewRates(c.worker)
	var watching sync.WaitGroup
	rctx, stopRates := context.WithCancel(context.Background())
	watching.Go(func() { rates.Run(rctx) })
	c.closers = append(c.closers, func() { stopRates(); watching.Wait() })
	deadLetters, stopCounting := telemetry.CountDeadLetters(c.system)
	c.closers = append(c.closers, stopCounting)
	var co *coordinator.Coordinator
	if c.member == nil {
		recorder.Start(nil, c.herder.InstanceListener())
	} else {
		co = c.member.co
		recorder.Start(co, c.herder.InstanceListener())
		co.Start(c.member.group, c.toWorker, c.herder.ReconcileAll)
	}
	c.herder.Start(c.server)
	c.startHistory()
	n.startVerifier(c)
	c.Services = n.services(c, local{c.worker, states, rates, n.Plugins.Resolver.Hide})
	c.Metrics = n.metricsHandler(ctx, c, c.worker, states, deadLetters, co)
	return c, nil
}

// toWorker sends a message to the worker's actor.
func (c *Core) toWorker(message any) { c.system.Root.Send(c.pid, message) }

// changed returns the function to call when a status or a configuration has changed, or nil.
func (n *Node) changed() func() {
	if n.Finish == nil {
		return nil
	}
	return n.Finish.Poke
}

func (n *Node) herderOptions(c *Core, recorder *status.Recorder) herder.Options {
	o := herder.Options{Standalone: n.standalone(), Configs: c.stores.configs, Writes: c.stores.writes,
		Offsets: c.stores.offsets, Sinks: n.sinkGroups(), Status: recorder, Plugins: n.Plugins,
		Check: n.Plugins.CheckHere, Worker: c.toWorker, Changed: n.changed(),
		SetLevel: func(ns, level string) { n.Logs.Set(ns, level) }, Log: n.Logs.Logger(telemetry.LogHerder),
		TopicTracking: n.Settings.TopicTracking, TopicReset: n.Settings.TopicReset, Findings: c.stores.findings}
	if c.member != nil {
		o.Cluster, o.Peers = c.member.co, c.member.peers
	}
	return o
}

func (n *Node) sinkGroups() *herder.KafkaGroups {
	return &herder.KafkaGroups{Worker: n.Settings.Props, Log: n.Log}
}

// services starts the inspector and its series, and returns the interfaces through which REST reaches a core.
func (n *Node) services(c *Core, l local) cluster.Services {
	s := cluster.Services{API: c.herder,
		Copier: &dbcopy.Copier{Herder: c.herder, Configs: c.stores.configs, Plugins: n.Plugins, Topics: l.work}}
	s.Peeker = peek.New(peek.Options{Configs: c.stores.configs, Plugins: n.Plugins, ActiveTopics: c.herder.Topics,
		RegistryURL: n.Settings.Values.String(workerconfig.RecordsRegistry), Log: n.Log})
	s.Mirrors = &mirrors.Service{Herder: c.herder, Configs: c.stores.configs, Plugins: n.Plugins,
		Findings: c.stores.findings}
	o := inspect.Options{Node: n.Worker, WorkerID: n.Worker, Herder: c.herder, Configs: c.stores.configs,
		Offsets: c.stores.offsets, History: c.stores.history, Plugins: n.Plugins, Local: l,
		Users: n.Users, Log: n.Logs.Logger(telemetry.LogHerder)}
	o.Series, o.Revisions, o.Findings = n.series, c.history, c.stores.findings
	s.Verifier, o.Notes = c.verifier, c.verifier.Notes
	if k := c.member; k != nil {
		o.Node, o.Cluster, o.Peers, o.SeriesPeers = k.who.id, k.co, k.peers, k.peers
		s.Nodes, s.Keys = nodes{k.co, c.herder}, k.keys
	}
	inspector := inspect.New(o)
	s.Watcher, c.closers = inspector, append(c.closers, inspector.Close)
	n.startSeries(c, inspector)
	return s
}

// nodes implements [cluster.Nodes]: the herder writes task configurations, and the coordinator does the rest.
type nodes struct {
	*coordinator.Coordinator
	herder *herder.Herder
}

func (n nodes) PutTaskConfigs(ctx context.Context, connector string, configs []map[string]string) error {
	return n.herder.PutTaskConfigs(ctx, connector, configs)
}

// startTogether is how many tasks build at the same time.
const startTogether = 8

func (n *Node) workerConfig(core *Core, listener worker.Listener) worker.Config {
	s, v := n.Settings, n.Settings.Values
	policy := supervise.DefaultPolicy()
	policy.Never, policy.MaxCrashes = v.String("task.restart.policy") == "never", v.Int("task.restart.max")
	policy.Window = s.Millis("task.restart.window.ms")
	c := worker.Config{ID: n.Worker, Group: s.Props["group.id"], Props: s.Props, Registry: n.Plugins.Registry, Resolver: n.Plugins.Resolver, Listener: listener,
		Offsets: func(name string, epoch int64, own string) source.OffsetStore {
			return offsets{store.ConnectorOffsets{Store: store.OffsetsOf(core.stores.offsets, name, own),
				Connector: name}, epoch}
		},
		Spans: n.Tracing.Spans(), Hide: n.Plugins.Resolver.Hide, Unresolved: n.Plugins.Resolver.Unresolved, Log: n.Logs.Logger(telemetry.LogTask), Policy: policy, Grace: s.Grace, CallTimeout: s.CallTimeout,
		FlushInterval: s.FlushInterval, FlushTimeout: s.FlushTimeout, StallTimeout: s.Millis("task.stall.timeout.ms"),
		Budget: v.Long("task.buffer.bytes"), NodeBuffer: flow.NewNodeBuffer(nodeBufferSize(v)),
		TopicCreation: s.TopicCreation, StartTogether: startTogether, StaticMembers: !n.standalone(), ClientPlugins: n.ClientPlugins}
	c.SinkBuffers = flow.NewSinkBuffers(v.Long("troupe.objects.buffer.bytes"), func() string {
		return spillDir(s.Props, n.Log)
	})
	c.WatchTopics = core.stores.statuses.WatchTopics
	c.TaskCreated = core.sampler.Add
	c.ProtectedTopics, c.Findings = n.ProtectedTopics, core.stores.findings
	if k := core.member; k != nil {
		c.Lease, c.LeaseCause = k.co.Gate, k.co.Lease().Cause
		c.CanReadTypedLetters, c.CanShareDirectories = k.canReadTypedLetters, k.canShareDirectories
	}
	if s.ExactlyOnce {
		c.ExactlyOnce = n.exactlyOnce(core)
	}
	if n.Finish != nil {
		c.Done, c.FlushInterval = n.Finish, min(c.FlushInterval, finishFlush)
	}
	return c
}

// nodeBufferSize returns how much memory the records of all tasks may take. The default is a fraction of the available
// memory: prefetched records take as much again, and the collector lets garbage grow to the sum of both.
func nodeBufferSize(v *configdef.Values) int64 {
	if set, ok := v.NullableLong("node.buffer.bytes"); ok {
		return set
	}
	const part, unknown = 8, 4 << 30
	// A task that is alone may have its own budget, as large as that may be.
	return max(cmp.Or(memory.Available(), unknown)/part, 2*v.Long("task.buffer.bytes"))
}

// finishFlush is the longest offset.flush.interval.ms of a worker that ends with its work:
// the end waits for the last commits.
const finishFlush = 250 * time.Millisecond

// Tasks returns the tasks that run now.
func (c *Core) Tasks() []*worker.TaskInfo { return c.worker.Tasks() }

// Progress reports what the connectors still have to do, for a worker that ends with their work.
func (c *Core) Progress(ctx context.Context, work *finish.Watch) finish.State {
	return work.Look(ctx, c.Configs(), c.plugins.Registry, c.herder, c.worker.Ends)
}

// Configs returns the configurations that the core has read.
func (c *Core) Configs() *store.Snapshot { return c.stores.configs.Snapshot() }

// Failed gets the error of a part that failed: the core must be stopped, and may be
// started again.
func (c *Core) Failed() <-chan error { return c.failed }

// fail reports a part that failed. It does not block.
func (c *Core) fail(err error) {
	select {
	case c.failed <- err:
	default: // one is enough
	}
}

// Drain moves the work to other nodes before this one ends.
func (c *Core) Drain() {
	if c.member != nil {
		c.member.drain()
	}
}

// Stop stops the tasks, the herder and the stores. flush bounds the wait for the last
// statuses to be written.
func (c *Core) Stop(flush time.Duration) error {
	c.verifier.Close()
	ctx, cancel := context.WithTimeout(context.Background(), c.grace)
	defer cancel()
	done := make(chan struct{})
	c.toWorker(worker.Shutdown{Done: done})
	select {
	case <-done:
	case <-ctx.Done():
		c.log.Warn("connectors and tasks did not stop in time and are left behind", "waited", c.grace)
	}
	fctx, fcancel := context.WithTimeout(context.Background(), flush)
	defer fcancel()
	if c.member != nil {
		c.member.co.Stop()
	}
	err := c.herder.Stop(fctx)
	c.close()
	if err != nil {
		return fmt.Errorf("writing the last statuses: %w", err)
	}
	return nil
}

// close releases what a start that failed has taken.
func (c *Core) close() {
	for i := len(c.closers) - 1; i >= 0; i-- {
		c.closers[i]()
	}
	c.closers = nil
}

// offsets stores the offsets of one epoch of a source task.
type offsets struct {
	store.ConnectorOffsets
	epoch int64 // goes with each record
}

// Put implements [source.OffsetStore].
func (o offsets) Put(ctx context.Context, offs []source.PartitionOffset) error {
	return o.Store.Put(ctx, o.Connector, toStore(offs), o.headers(offs)...)
}

// Records returns the records that Put would write.
func (o offsets) Records(ctx context.Context, offs []source.PartitionOffset) ([]*kgo.Record, error) {
	s, ok := o.Store.(interface {
		Records(ctx context.Context, connector string, offsets []connectors.PartitionOffset, headers ...store.Header) ([]*kgo.Record, error)
	})
	if !ok {
		return nil, errors.New("the offsets are not stored in Kafka")
	}
	return s.Records(ctx, o.Connector, toStore(offs), o.headers(offs)...)
}

func (o offsets) headers(offs []source.PartitionOffset) []store.Header {
	return []store.Header{store.WithAll(store.EpochHeader(o.epoch)), store.WithAccounts(func(i int) []byte { return offs[i].Account.Text() })}
}

// Account implements [source.AccountKeeper].
func (o offsets) Account(partition *data.MapValue) stats.Account {
	a, _ := stats.ParseAccount(o.Store.Account(o.Connector, partition))
	return a
}

func toStore(offs []source.PartitionOffset) []connectors.PartitionOffset {
	out := make([]connectors.PartitionOffset, len(offs))
	for i, p := range offs {
		out[i] = connectors.PartitionOffset{Partition: p.Partition, Offset: p.Offset.Map()}
	}
	return out
}

// HasOffsets reports whether the worker's offset store has an offset of a source connector.
func (c *Core) HasOffsets(ctx context.Context, name string) bool {
	offsets, err := c.stores.offsets.All(ctx, name)
	return err == nil && len(offsets) > 0
}
