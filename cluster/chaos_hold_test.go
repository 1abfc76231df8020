package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/cluster/clustertest"
)

// newHoldScene returns a settled cluster with two connectors and the stream. The first node leads.
func newHoldScene(t *testing.T, seed uint64, nodes int, how delivery, prepare func(*world)) *driver {
	w := newWorld(t, seed)
	if prepare != nil {
		prepare(w)
	}
	for range nodes {
		w.newHost().up()
		w.starting.Wait()
		time.Sleep(time.Second)
	}
	d := newDriver(w)
	d.create("c0", 3)
	d.startStream(how)
	d.settle()
	time.Sleep(chaosSettle + time.Second)
	d.settle()
	return d
}

func withoutGossip(w *world) { w.noGossip = true }

func blockGossip(w *world) {
	w.gossipBlocked = true
	w.begin(&fault{what: "gossip is blocked", gossip: func(_, _ *host) clustertest.Link { return cut }})
}

// expectLeases fails unless all nodes have a lease state.
func (w *world) expectLeases(when string, want lease.State) {
	for _, n := range w.nodes() {
		if got := n.co.Gate.Status(); got.State != want {
			w.t.Errorf("%s, the lease of %s is %v, want %v: %s", when, n.boot, got.State, want, got.Reason)
		}
	}
}

// streamOwner returns the node that runs the stream's task.
func (w *world) streamOwner() *node {
	nodes := w.nodes()
	e, _ := nodes[0].assignments.Unit(streamTask)
	return nodes[slices.IndexFunc(nodes, func(n *node) bool { return n.id == e.Node })]
}

// cutFromKafka returns the fault that keeps one node from reaching the broker.
func cutFromKafka(n *node) *fault {
	return &fault{what: "the broker is out of reach of " + n.id, kafka: func(h *host) (to, back clustertest.Link) {
		l := clustertest.Link{Cut: h.id == n.id}
		return l, l
	}}
}

// TestCoordinatorOutage: while Kafka replaces the coordinator, nothing restarts and no record is doubled. All nodes
// work again within two seconds of its return.
func TestCoordinatorOutage(t *testing.T) {
	const kraft, zookeeper = 11 * time.Second, 25 * time.Second
	for _, tc := range []struct {
		name    string
		nodes   int
		how     outage
		lasts   time.Duration
		stream  delivery
		prepare func(*world)
	}{
		{"unavailable", 3, refusing, kraft, atLeastOnce, nil},
		{"cut off, ZooKeeper", 3, silent, zookeeper, exactlyOnce, nil},
		{"batches in flight", 3, unacknowledged, kraft, atLeastOnce, nil},
		{"a transaction in flight", 3, unacknowledged, kraft, exactlyOnce, nil},
		{"one node", 1, unacknowledged, zookeeper, atLeastOnce, nil},
		{"two nodes", 2, refusing, zookeeper, exactlyOnce, nil},
		{"gossip off", 2, silent, kraft, atLeastOnce, withoutGossip},
		{"gossip blocked", 2, refusing, kraft, atLeastOnce, blockGossip},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newHoldScene(t, 1, tc.nodes, tc.stream, tc.prepare)
				w, starts := d.w, d.w.starts.Load()
				d.wg.Go(func() { w.loseCoordinator(tc.how, tc.lasts) })
				time.Sleep(7 * time.Second)
				w.expectLeases("after 7 s", lease.Holding)
				held := w.kafka.PartitionInfo(streamName, 0).HighWatermark
				time.Sleep(tc.lasts - 7*time.Second - sampleEvery)
				if now := w.kafka.PartitionInfo(streamName, 0).HighWatermark; now != held {
					t.Errorf("the stream's topic grew from %d to %d during the hold", held, now)
				}
				d.wg.Wait()
				time.Sleep(2 * time.Second)
				w.expectLeases("2 s after the outage", lease.Valid)
				if now := w.kafka.PartitionInfo(streamName, 0).HighWatermark; now == held {
					t.Error("the stream has not continued 2 s after the outage")
				}
				time.Sleep(chaosSession)
				d.finish()
				if n := w.starts.Load() - starts; n != 0 || w.check.stream.doubled != 0 {
					t.Errorf("%d connectors and tasks were restarted; the stream: %+v", n, w.check.stream)
				}
			})
		})
	}
}

// TestHoldTimeout: a hold ends in a stop, and everything starts again when the coordinator is back.
func TestHoldTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 2, exactlyOnce, nil)
		w := d.w
		d.wg.Go(func() { w.loseCoordinator(refusing, chaosHold+10*time.Second) })
		time.Sleep(chaosHold + 6*time.Second)
		w.expectLeases("before the timeout", lease.Holding)
		time.Sleep(2 * time.Second)
		w.expectLeases("after the timeout", lease.Stopped)
		for _, n := range w.nodes() {
			working, held := n.worker.working()
			if reason := n.co.Gate.Status().Reason; len(working)+len(held) > 0 ||
				!strings.Contains(reason, "task.hold.timeout.ms") {
				t.Errorf("%s has stopped because %s, and still has %v and %v", n.boot, reason, working, held)
			}
		}
		d.finish()
	})
}

// TestNodeLosesKafka: the group continues without a node that gossip still shows. The node's tasks never write beside
// their successors, and their records in flight do not arrive when the network heals.
func TestNodeLosesKafka(t *testing.T) {
	for _, tc := range []struct {
		name    string
		stream  delivery
		prepare func(*world)
		stop    string        // part of the reason
		threads time.Duration // how long a plugin may stay up beside its successor
	}{
		{"at least once", atLeastOnce, nil, "continued without this node", 0},
		{"exactly once", exactlyOnce, nil, "continued without this node", 0},
		{"a leader that never holds", atLeastOnce, func(w *world) { w.neverHolds = map[string]bool{"n1": true} },
			"continued without this node", 0},
		{"gossip off", atLeastOnce, withoutGossip, "continued without this node", time.Second},
		{"REST blocked", atLeastOnce, func(w *world) { w.noMembers = true }, "removed this node", chaosHold},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newHoldScene(t, 1, 3, tc.stream, tc.prepare)
				w := d.w
				if w.streamOwner().member.State().Leads() {
					d.drain(w.streamOwner())
					time.Sleep(time.Second)
					d.settle()
				}
				victim := w.streamOwner()
				d.lasting(cutFromKafka(victim), 20*time.Second)
				d.wg.Wait()
				if w.streamOwner() == victim {
					t.Error("the stream has not moved")
				}
				time.Sleep(3 * time.Second)
				d.finish()
				if reason := victim.co.Gate.Status().LastStop; !strings.Contains(reason, tc.stop) {
					t.Errorf("the node stopped because %q, want %q", reason, tc.stop)
				}
				c := w.check
				if overlap := max(c.longest, c.longestCut, c.longestBlind); overlap > 0 || c.stream.late > 0 {
					t.Errorf("a task wrote on two nodes for %v; the stream: %+v", overlap, c.stream)
				}
				if c.longestHeld > tc.threads {
					t.Errorf("a plugin was up beside its successor for %v", c.longestHeld)
				}
			})
		})
	}
}

// TestRebalanceDropsNodeWithoutGossip: a rebalance continues without a node that has lost Kafka and still has its
// lease. The leader waits for the end of that lease.
func TestRebalanceDropsNodeWithoutGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 3, atLeastOnce, withoutGossip)
		w := d.w
		if w.streamOwner().member.State().Leads() {
			d.drain(w.streamOwner())
			time.Sleep(time.Second)
			d.settle()
		}
		victim := w.streamOwner()
		d.lasting(cutFromKafka(victim), 20*time.Second)
		time.Sleep(sampleEvery)
		w.nodes()[0].member.Rejoin()
		time.Sleep(chaosSession)
		if w.streamOwner() == victim {
			t.Error("the stream has not moved after the rebalance and one lease")
		}
		d.finish()
		if c := w.check; max(c.longest, c.longestCut, c.longestBlind) > 0 {
			t.Errorf("a task wrote on two nodes for %v, %v, %v", c.longest, c.longestCut, c.longestBlind)
		}
	})
}

// TestRebalanceDropsNodeThatRenewedItsLease: a node's JoinGroup fails while its heartbeats succeed, and it loses Kafka
// just before the rebalance ends without it. Its lease then outlasts the rebalance by almost its whole length.
func TestRebalanceDropsNodeThatRenewedItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 3, atLeastOnce, nil)
		w := d.w
		if w.streamOwner().member.State().Leads() {
			d.drain(w.streamOwner())
			time.Sleep(time.Second)
			d.settle()
		}
		victim := w.streamOwner()
		member := victim.member.State().Member
		refusal := w.kafka.Fault(kfake.Fault{
			Keys: []kmsg.Key{kmsg.JoinGroup}, Group: chaosGroup, Err: kerr.CoordinatorLoadInProgress, Count: -1,
			When: func(req kmsg.Request) bool { return req.(*kmsg.JoinGroupRequest).MemberID == member },
		})
		w.nodes()[0].member.Rejoin()
		time.Sleep(2800 * time.Millisecond)
		d.lasting(cutFromKafka(victim), 20*time.Second)
		refusal.Remove()
		time.Sleep(chaosSession)
		if w.streamOwner() == victim {
			t.Error("the stream has not moved")
		}
		d.finish()
		if c := w.check; max(c.longest, c.longestCut, c.longestBlind) > 0 {
			t.Errorf("a task wrote on two nodes for %v, %v, %v", c.longest, c.longestCut, c.longestBlind)
		}
	})
}

// TestFailoverWithoutGossip: the leader does not wait for the lease of a node whose session has expired.
func TestFailoverWithoutGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 3, atLeastOnce, withoutGossip)
		crashed := time.Now()
		d.w.hosts[2].down(true)
		d.settle()
		if took := time.Since(crashed); took > chaosSession+2*time.Second {
			t.Errorf("the failover took %v", took)
		}
		d.finish()
	})
}

// drain asks the leader to drain a node.
func (d *driver) drain(n *node) {
	if err := d.w.nodes()[0].co.Drain(d.w.t.Context(), n.id, true); err != nil {
		d.w.t.Error(err)
	}
}

// TestMoveDuringHold: a node keeps its member id through a hold, but its tasks were revoked and given away meanwhile.
// They do not continue.
func TestMoveDuringHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 3, atLeastOnce, nil)
		w := d.w
		if w.streamOwner().member.State().Leads() {
			d.drain(w.streamOwner())
			time.Sleep(time.Second)
			d.settle()
		}
		victim := w.streamOwner()
		member := victim.member.State().Member
		d.lasting(cutFromKafka(victim), 2*chaosRevoke)
		d.drain(victim)
		w.keepSessions(2 * chaosRevoke)
		time.Sleep(3 * time.Second)
		if now := victim.co.Gate.Status(); now.Member != member || now.LastStop != "" || w.streamOwner() == victim {
			t.Errorf("the node should have held while the stream moved: %+v", now)
		}
		d.finish()
		if c := w.check; max(c.longest, c.longestCut, c.longestBlind) > 0 || c.stream.late > 0 {
			t.Errorf("a task wrote on two nodes for %v, %v, %v; the stream: %+v", c.longest, c.longestCut,
				c.longestBlind, c.stream)
		}
	})
}

// TestCutOffNodeStops: a node that reaches neither Kafka nor the other nodes does not hold.
func TestCutOffNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newHoldScene(t, 1, 3, exactlyOnce, nil)
		victim := d.w.streamOwner()
		off := cutFromKafka(victim)
		off.gossip = func(a, b *host) clustertest.Link {
			return clustertest.Link{Cut: a.id == victim.id || b.id == victim.id}
		}
		d.lasting(off, 10*time.Second)
		time.Sleep(maxOverlapCut)
		if now := victim.co.Gate.Status(); now.State != lease.Stopped {
			t.Errorf("the lease is %v", now.State)
		}
		d.finish()
	})
}

// TestFailoverMedian: the work of a node that dies runs elsewhere within two seconds, in most runs.
func TestFailoverMedian(t *testing.T) {
	var failovers []time.Duration
	for seed := range 5 {
		synctest.Test(t, func(t *testing.T) {
			d := newHoldScene(t, uint64(seed), 3, exactlyOnce, nil)
			crashed := time.Now()
			d.w.hosts[seed%3].down(true)
			d.settle()
			failovers = append(failovers, time.Since(crashed))
			d.finish()
		})
	}
	slices.Sort(failovers)
	if t.Log(failovers); failovers[len(failovers)/2] > 2*time.Second {
		t.Error("the median is above 2 s")
	}
}
