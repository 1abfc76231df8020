package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/coordinator"
	"github.com/troupeio/troupe/cluster/decide"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/cluster/status"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/cluster/txsupport"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// identity is who this process is in its cluster.
type identity struct {
	id, boot string
	labels   map[string]string
	lives    []group.Life // previous runs
}

// identity makes the identity of a new run of this node.
func (n *Node) identity() (identity, error) {
	id := cmp.Or(n.Settings.Props["node.id"], n.Worker)
	labels, err := labelsOf(n.Settings)
	if err != nil {
		return identity{}, err
	}
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	boot := hex.EncodeToString(b[:])
	if n.lives == nil {
		n.lives = openLives(n.Settings.Props["node.state.dir"], n.Settings.Props["group.id"], id, boot, n.Log)
	} else {
		n.lives.renew(boot)
	}
	return identity{id, boot, labels, n.lives.told()}, nil
}

func labelsOf(s *workerconfig.Settings) (map[string]string, error) {
	text := s.Values.String("node.labels")
	labels, err := placement.ParseLabels(text)
	if err != nil {
		return nil, fmt.Errorf("Invalid value %s for configuration node.labels: %w", text, err)
	}
	labels[topiclimit.LabelKey] = topiclimit.LabelValue
	return labels, nil
}

// self is what this node tells when it joins the group.
func (n *Node) self(who identity, since time.Time, gossip string) group.Node {
	v := n.Settings.Values
	can := group.Abilities()
	for _, class := range slices.Concat(n.builtIns(), addedTransforms) {
		can = append(can, group.BuiltIn+class)
	}
	jars, told := n.jars()
	if told {
		can = append(can, group.TellsJars, group.TellsParts)
	}
	return group.Node{Format: group.Format, ID: who.id, Boot: who.boot, Since: since.UnixMilli(), URL: n.URL, Worker: n.Worker,
		Gossip: gossip, Version: n.Version, Capacity: v.Double("node.capacity"), Limit: v.Int("node.limit"), Labels: who.labels, Jars: jars.connectors, Parts: jars.parts, Lives: who.lives, Can: can}
}

// member is a node's part in its cluster.
type member struct {
	n           *Node
	who         identity
	since       time.Time
	co          *coordinator.Coordinator
	keys        *coordinator.SessionKeys
	assignments *assign.Log
	peers       Peers
	gossip      gossip
	group       *group.Member
	client      store.NewClient
	told        atomic.Pointer[jars] // what the group was told of; nil: not yet
	log         *slog.Logger

	membersChanged chan struct{}            // has a capacity of 1
	asJars         atomic.Pointer[[]string] // the last result of builtInsAsJars; nil: empty

	sharesDirectories atomic.Bool // the last result of canShareDirectories
}

func (k *member) canReadTypedLetters() bool { return k.group.State().AllCan(group.TypedLetters) }

// canShareDirectories keeps its last result while the members are unknown: each change restarts tasks.
func (k *member) canShareDirectories() bool {
	if s := k.group.State(); len(s.Peers) > 0 {
		k.sharesDirectories.Store(s.AllCan(group.SharedDirectories))
	}
	return k.sharesDirectories.Load()
}

// newMember returns the part of a core in its cluster, which begins once the topics have been
// read.
func (n *Node) newMember(c *Core, client store.NewClient, recorder *status.Recorder) (*member, error) {
	who, err := n.identity()
	if err != nil {
		return nil, err
	}
	s, groupID := n.Settings, n.Settings.Props["group.id"]
	k := &member{n: n, who: who, since: time.Now(), client: client, log: n.Logs.Logger(telemetry.LogHerder),
		membersChanged: make(chan struct{}, 1)}
	topics := c.stores.topics
	k.keys = coordinator.NewSessionKeys(topics.configs)
	if k.peers, err = n.NewPeers(k.keys); err != nil {
		return nil, err
	}
	c.closers = append(c.closers, k.peers.Close)
	k.assignments = assign.NewLog(topics.logs, InternalTopics(s).Assignments, k.log)
	k.assignments.Keep(c.stores.history)
	session := s.Millis("session.timeout.ms")
	o := coordinator.Options{Node: who.id, Boot: who.boot, WorkerID: n.Worker, Group: groupID, Log: k.assignments,
		Peers: k.peers, Keys: k.keys, Configs: topics.configs, Writes: c.stores.writes, Status: recorder,
		Plugins: n.Plugins, EvictMember: n.sinkGroups().Evict,
		Writer: func(ctx context.Context) (*store.TxWriter, error) {
			return store.NewTxWriter(ctx, client, "connect-cluster-"+groupID, k.log)
		},
		Transactions: func(ctx context.Context, tell func(*txsupport.Trouble)) {
			txsupport.Watch(ctx, client, "connect-cluster-"+groupID, tell)
		},
		Fence: n.fence(), OpenTransactions: openTransactions(client), TakeID: takeID(client),
		Settings: decide.Settings{MaxMoves: s.Values.Int("rebalance.max.moves"), Settle: s.Millis("rebalance.settle.ms"),
			Session: session, RevokeTimeout: coordinator.RevokeTimeout(s.Grace, s.FlushTimeout, session),
			QuarantineWindow: s.Millis("failover.quarantine.window.ms")},
		HoldTimeout: s.Millis("task.hold.timeout.ms"), KeyTTL: s.Millis("inter.worker.key.ttl.ms"), Logger: k.log}
	if s.Values.Bool("gossip.enable") {
		o.Gossip = &k.gossip
		o.MakeGossipKeys = s.Props["gossip.secret.keys"] == ""
	}
	k.co = coordinator.New(o)
	k.co.GuardOffsets(topics.offsets)
	if err := k.openGossipPort(); err != nil {
		return nil, err
	}
	c.closers = append(c.closers, k.gossip.close, k.co.Stop)
	k.co.CheckTransactions()
	return k, nil
}

// listen passes the records of the assignment log on to the coordinator, the herder and gossip.
func (k *member) listen(h *herder.Herder) {
	k.assignments.Listen(func(connectors []string) {
		k.co.Poke()
		h.Reconcile(connectors...)
		k.gossip.poke()
	})
}

// groupOptions are what this node joins its group with.
func (k *member) groupOptions() group.Options {
	n := k.n
	return group.Options{Client: k.client, Group: n.Settings.Props["group.id"], Topic: n.Settings.Props["config.storage.topic"],
		Self: func() group.Node {
			self := n.self(k.who, k.since, k.gossip.addr())
			if slices.Contains(self.Can, group.TellsJars) {
				k.told.Store(&jars{self.Jars, self.Parts})
			}
			if entries := k.asJars.Load(); entries != nil {
				self.Jars = slices.Concat(self.Jars, *entries)
			}
			return self
		},
		Session: n.Settings.Millis("session.timeout.ms"), Heartbeat: n.Settings.Millis("heartbeat.interval.ms"),
		Changed: k.groupChanged, Failed: func(err error) { n.Failed(&Refused{err}) }, Log: k.log}
}

// groupChanged wakes the loops that follow the group. It does not block.
func (k *member) groupChanged() {
	k.co.Poke()
	k.gossip.poke()
	select {
	case k.membersChanged <- struct{}{}:
	default:
	}
}

// join joins the group, and begins to gossip as soon as the secret is known. members are
// those that the group had when this node started.
func (k *member) join(ctx context.Context, c *Core, members []group.Peer) error {
	if err := k.startGossip(); err != nil {
		return err
	}
	if err := k.checkNamesake(ctx, members); err != nil {
		return err
	}
	joined, err := group.Join(k.groupOptions())
	if err != nil {
		return err
	}
	k.group = joined
	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	loops.Go(func() { k.gossip.run(ctx, k) })
	loops.Go(func() { k.followJars(ctx) })
	loops.Go(func() { k.followMembers(ctx) })
	c.closers = append(c.closers, func() {
		lctx, lcancel := context.WithTimeout(context.Background(), 4*time.Second)
		defer lcancel()
		if err := joined.Leave(lctx); err != nil {
			k.log.Warn("leaving the worker's group failed", "err", err)
		}
		cancel()
		loops.Wait()
		k.gossip.leave(lctx)
	})
	return nil
}

// drain moves this node's work to others before it ends.
func (k *member) drain() {
	ctx, cancel := context.WithTimeout(context.Background(), k.n.Settings.Millis("drain.timeout.ms"))
	defer cancel()
	k.co.Leave(ctx)
}
