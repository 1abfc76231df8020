package cluster

import (
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// TestClusterStall stops a node's process for 5 s and lets it go on: others take over,
// the woken one gives up what it had at once, joins again and gets work again; nothing is
// lost. The probes' stamps say how long two nodes ran the same task.
func TestClusterStall(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, patient()...)
	load := harness.NewLoad(t, c.Addr, 4, 4)
	probe := harness.NewProbes(t, c.Addr, 6)
	load.Configs[probe.Topic] = probe.Config
	tasks := len(load.All) + probe.Tasks
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	type stall struct {
		role string
		long time.Duration
	}
	stalls := []stall{{"a follower", 5 * time.Second}}
	if tier.Proofs() {
		stalls = append(stalls, stall{"the leader", 5 * time.Second}, stall{"a follower", 30 * time.Second}, stall{"the leader", 30 * time.Second})
	}
	stopped := make(map[*harness.Node]bool)
	for _, s := range stalls {
		role := s.role
		victim := c.Follower()
		if role == "the leader" {
			victim = c.Leader()
		}
		load.SettleGaps()
		before := victim.View()
		held := connectorsOf(before, victim.ID)
		delete(held, probe.Topic)
		waitEvicted := watchEviction(victim)
		begin := time.Now()
		victim.Signal(syscall.SIGSTOP)
		load.Mark()
		took := load.WaitNew(held, begin)
		t.Logf("%s stopped for %v: tasks back after %s", role, s.long, harness.Summarize(took))
		limit := failoverLimit
		if stopped[victim] {
			limit += 10 * time.Second // its session: one that came back is not hurried for a minute
		} else {
			waitEvicted()
		}
		stopped[victim] = true
		harness.AllWithin(t, "failover from "+role, took, limit)
		time.Sleep(time.Until(begin.Add(s.long)))
		woken := time.Now()
		victim.Signal(syscall.SIGCONT)
		probe.Stalls = append(probe.Stalls, [2]time.Time{begin, woken})
		c.WaitFormed()
		t.Logf("back in the group %v after it woke up", time.Since(woken).Round(time.Millisecond))
		c.WaitBalanced(tasks)
		t.Logf("its share again %v after it woke up: %s", time.Since(woken).Round(time.Millisecond), victim.View().Counts())
		if n := victim.CountLog(logLeaseLost); n == 0 {
			t.Errorf("the woken node does not say that it lost its good standing")
		}
	}
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
	probe.Check()
}

// TestClusterShortStalls stops a node for 700 ms now and then: nobody is evicted and
// nothing starts again. It is a proof because it tests the default timeouts of gossip.
func TestClusterShortStalls(t *testing.T) {
	tier.Proof(t)
	const stalls, every = 6, 10 * time.Second
	c := harness.StartCluster(t, 3)
	load := harness.NewLoad(t, c.Addr, 4, 4)
	tasks := len(load.All)
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	statuses := c.Statuses()
	victim := c.Follower()
	before := victim.View()
	read := len(statuses.CatchUp())
	load.Mark()
	if err := watch.Stalls(t.Context(), stalls, every, 700*time.Millisecond, func(int) *kafkatest.Process { return victim.Process }); err != nil {
		t.Fatal(err)
	}
	load.SettleGaps()
	t.Logf("%d stalls; pauses %s", stalls, harness.Summarize(load.Gaps()))
	after := victim.View()
	if after.Generation != before.Generation {
		t.Errorf("the group was in generation %d and is in %d", before.Generation, after.Generation)
	}
	undisturbed(t, before, after, "", watch.Starts(statuses.CatchUp()[read:]))
	for _, n := range c.Nodes {
		for _, text := range []string{logEvicted, "the group has taken this node out", logLeaseLost} {
			if times := n.CountLog(text); times > 0 {
				t.Errorf("node %s says %d times %q", n.ID, times, text)
			}
		}
	}
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}
