package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
)

// stores are the internal topics of a core. A standalone worker keeps their contents in memory and in a file.
type stores struct {
	configs interface {
		store.Configs
		Listen(store.Listener)
		Observe(store.ConfigObserver)
	}
	offsets  store.WorkerOffsets
	statuses store.Statuses
	writes   *store.WriteQueue
	history  *store.Events
	findings *finding.Keeper
	topics   *topicStores // nil on a standalone worker
}

// topicStores are the stores of a distributed worker, and the logs that read their topics.
type topicStores struct {
	logs     *store.Logs
	configs  *store.ConfigStore
	offsets  *store.OffsetStore
	statuses *store.StatusStore
}

// newStores creates the stores of a core. [Node.connect] reads their topics.
func (n *Node) newStores(c *Core, client store.NewClient) error {
	s, log := &c.stores, n.Logs.Logger(telemetry.LogStore)
	s.history, s.writes = store.NewEvents(), store.NewWriteQueue()
	c.closers = append(c.closers, s.writes.Close)
	if n.standalone() {
		file := store.JavaOffsetFile(n.Settings.Props["offset.storage.file.filename"])
		offsets, err := store.NewFileOffsetStore(file, log)
		if err != nil {
			return err
		}
		configs, statuses := store.NewMemoryConfigStore(log), store.NewMemoryStatusStore()
		configs.Keep(s.history)
		statuses.Keep(s.history)
		s.configs, s.offsets, s.statuses = configs, offsets, statuses
		return nil
	}
	topics := InternalTopics(n.Settings)
	keep := !n.Settings.Values.Bool("internal.topics.automatic.creation.enable")
	logs := store.NewLogs(store.Options{Client: client, Log: log, KeepTopics: keep, Failed: func(err error) {
		c.fail(fmt.Errorf("an internal topic can no longer be read: %w", err))
	}})
	t := &topicStores{logs: logs, configs: store.NewConfigStore(logs, topics.Configs),
		offsets: store.NewOffsetStore(logs, topics.Offsets), statuses: store.NewStatusStore(logs, topics.Statuses)}
	c.closers = append(c.closers, logs.Stop, t.statuses.Stop)
	t.configs.Keep(s.history)
	t.statuses.Keep(s.history)
	s.configs, s.offsets, s.statuses, s.topics = t.configs, t.offsets, t.statuses, t
	return nil
}

// connect creates or checks the internal topics, reads them to their end, and joins the group.
func (n *Node) connect(ctx context.Context, c *Core, client store.NewClient) error {
	props := n.Settings.Props
	// Whether this node may be here is asked while the topics are read; before it is
	// known nothing is written to them but the topics themselves.
	allowed := make(chan error, 1)
	var members []group.Peer
	if !n.Alone {
		gctx, gcancel := context.WithTimeout(ctx, time.Minute)
		defer gcancel()
		go func() {
			var err error
			members, err = group.Check(gctx, group.Options{Client: client, Group: props["group.id"]})
			allowed <- err
		}()
	} else {
		allowed <- nil
	}
	clusterID := make(chan idAnswer, 1)
	idCtx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	go func() { clusterID <- lookUpClusterID(idCtx, client) }()
	if t := c.stores.topics; t != nil {
		if err := t.logs.Start(ctx); err != nil {
			return err
		}
		if c.member != nil {
			t.statuses.Fence(n.Worker, c.member.assignments.Last())
		}
	}
	if err := <-allowed; err != nil {
		if ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) {
			err = &Refused{err}
		}
		return err
	}
	if c.member != nil {
		if err := c.member.join(ctx, c, members); err != nil {
			return err
		}
	}
	id := <-clusterID
	if id.err != nil {
		return fmt.Errorf("asking Kafka at %s for its cluster id: %w", props["bootstrap.servers"], id.err)
	}
	c.server = cluster.ServerInfo{Version: connectors.KafkaVersion, Commit: n.Commit, KafkaClusterID: id.id}
	return nil
}

// internalClient returns what makes the node's own clients. ctx is the node's life.
func (n *Node) internalClient(ctx context.Context) store.NewClient {
	props := n.Settings.Props
	id := strings.TrimPrefix(strings.Join([]string{props["group.id"], props["client.id"], "internal"}, "-"), "-")
	return func(extra ...kgo.Opt) (*kgo.Client, error) {
		opts, err := kafkaprops.InternalOptions(props, id, kafkaprops.Env{Logger: n.Logs.Logger(telemetry.LogStore), Traffic: &n.traffic, DialContext: kafkaclient.DialWhile(ctx)}, extra...)
		if err != nil {
			return nil, err
		}
		return kgo.NewClient(opts...)
	}
}

type idAnswer struct {
	id  string
	err error
}

// lookUpClusterID asks the broker who it is; standalone workers need it too.
func lookUpClusterID(ctx context.Context, client store.NewClient) idAnswer {
	cl, err := client()
	if err != nil {
		return idAnswer{err: err}
	}
	defer cl.Close()
	for {
		m, err := kadm.NewClient(cl).BrokerMetadata(ctx)
		var refused *kerr.Error
		if err == nil || ctx.Err() != nil || errors.As(err, &refused) {
			return idAnswer{m.Cluster, err}
		}
		retry.Sleep(ctx, 100*time.Millisecond) // the broker is unreachable; retry until ctx is done
	}
}
