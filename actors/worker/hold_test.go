package worker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/testrig/leasetest"
)

// quiet is how long a test watches for calls that must not come: many polls and commit intervals.
const quiet = 200 * time.Millisecond

// newHeldNode returns a node whose tasks hold. The sink has committed offset 1, and a second record waits for it.
func newHeldNode(t *testing.T) *leasedNode {
	t.Helper()
	n := newLeasedNode(t)
	n.apply()
	n.busy(t)
	n.lease.Expire()
	n.produce(t)
	return n
}

func (n *leasedNode) stops() int { return n.count("sink Stop") + n.count("source Stop") }

// TestHold: tasks write nothing during a hold, and continue after it without a restart.
func TestHold(t *testing.T) {
	t.Parallel()
	n := newHeldNode(t)
	before := make(map[string]int)
	for _, call := range []string{"Put", "Flush", "offsets Put"} {
		before[call] = n.count(call)
	}
	time.Sleep(quiet)
	written := n.written(t)
	time.Sleep(quiet)
	for call, count := range before {
		if n.count(call) > count+1 { // one may have passed the check before the hold
			t.Errorf("%d calls of %s during the hold", n.count(call)-count, call)
		}
	}
	if n.committed(t) != 1 || n.written(t) != written {
		t.Errorf("during the hold: committed %d, produced %d", n.committed(t), n.written(t)-written)
	}
	n.lease.Renew()
	n.await(t, "both continue", func() bool {
		return n.committed(t) == 2 && n.written(t) > written && n.count("offsets Put") > before["offsets Put"]+1
	})
	if n.stops() > 0 || n.count("sink Start") != 1 {
		t.Errorf("calls %s", n.all())
	}
}

// TestHoldEndsInAStop: the tasks stop without a commit, and without waiting for the lease.
func TestHoldEndsInAStop(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*leasedNode){
		"the lease is stopped": func(n *leasedNode) { n.lease.Lose() },
		"the tasks have moved": func(n *leasedNode) { n.lease.Move(); n.lease.Renew() },
		"another member id":    func(n *leasedNode) { n.lease.Open("joined again") },
		"no longer wanted":     func(n *leasedNode) { n.sys.Root.Send(n.pid, worker.Apply{}) },
		"shutdown":             func(n *leasedNode) { n.sys.Root.Send(n.pid, worker.Shutdown{}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newHeldNode(t)
			stored := n.count("offsets Put")
			end(n)
			n.await(t, "the end of both", func() bool { return n.stops() == 2 && len(n.worker.Tasks()) == 0 })
			if n.committed(t) != 1 || n.count("offsets Put") > stored+1 || n.count("sink Start") != 1 {
				t.Errorf("committed %d, calls %s", n.committed(t), n.all())
			}
		})
	}
}

// TestPauseDuringHold: a pause does not end a hold, and takes effect after it at the latest.
func TestPauseDuringHold(t *testing.T) {
	t.Parallel()
	n := newHeldNode(t)
	n.applyWith(func(w *worker.WantedTask) { w.Paused = true })
	time.Sleep(quiet)
	n.lease.Renew()
	n.await(t, "PAUSED", func() bool {
		return strings.Contains(n.l.all(), "sink-0=PAUSED") && strings.Contains(n.l.all(), "source-0=PAUSED")
	})
	if n.stops() > 0 {
		t.Errorf("calls %s", n.all())
	}
}

// TestRebalanceDuringHold: a sink whose partitions are revoked commits after the hold, even if that outlasts the grace
// period. Otherwise its records would be put again.
func TestRebalanceDuringHold(t *testing.T) {
	t.Parallel()
	n := newLeasedNode(t)
	n.worker.Grace, n.worker.FlushInterval = time.Second, time.Hour
	n.applyWith(func(w *worker.WantedTask) { w.Connector["consumer.override.heartbeat.interval.ms"] = "50" })
	n.produce(t)
	n.await(t, "the put", func() bool { return n.count("Put") > 0 })
	n.lease.Expire()
	rebalance := n.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress})
	n.await(t, "the rebalance", func() bool { return rebalance.Hits() > 0 })
	time.Sleep(n.worker.Grace + quiet)
	if n.count("Flush") > 0 {
		t.Error("the sink flushed during the hold")
	}
	n.lease.Renew()
	n.await(t, "the commit", func() bool { return n.committed(t) == 1 })
	if n.count("Put") != 1 || n.stops() > 0 {
		t.Errorf("calls %s", n.all())
	}
}

// TestReplayChecksItsMemberID: the node's lease does not cover a replay for an assignment of a former member id.
func TestReplayChecksItsMemberID(t *testing.T) {
	t.Parallel()
	n := newLeasedNode(t)
	if err := n.broker.CreateTopic("dead", 1, nil); err != nil {
		t.Fatal(err)
	}
	if err := n.cl.ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	n.apply()
	n.busy(t)
	config := map[string]string{"name": "sink", "connector.class": "t.S", "topics": "in",
		commonconfig.DeadLetterTopic: "dead", "errors.deadletterqueue.topic.replication.factor": "1"}
	replay := func(member string) (got worker.Replayed, err error) {
		n.await(t, "the task's place", func() bool {
			got, err = n.worker.Replay(t.Context(), worker.Replay{ID: sinkID, Queue: config, Until: time.Now().Add(time.Hour),
				Config:  worker.WantedTask{Member: member, Config: map[string]string{}, Connector: config},
				Pending: func(_ string, _ int32, from, to int64) [][2]int64 { return [][2]int64{{from, to}} },
				Wanted:  func(*deadletter.Letter) bool { return true },
				Done:    func(context.Context, []*deadletter.Letter) error { return nil }})
			return !errors.Is(err, worker.ErrNotHere)
		})
		return got, err
	}
	if got, err := replay("former"); got.Written != 0 || !errors.Is(err, worker.ErrReplayUnfinished) {
		t.Errorf("a former member id: %+v, %v", got, err)
	}
	if got, err := replay(leasetest.Member); got.Written != 1 || err != nil {
		t.Errorf("the present member id: %+v, %v", got, err)
	}
}
