package cluster

import (
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// TestClusterFailover kills nodes of a cluster of three with kill -9, a follower and the
// leader in turn, while lines trickle through 12 tasks. Counted from the kill, each of
// the dead node's tasks moves something new within the limit; the other nodes' tasks are
// neither moved nor started again; nothing is lost. Nothing is quarantined for it, since
// the dead come back and say how they died.
func TestClusterFailover(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, patient("failover.quarantine.window.ms", "60000")...)
	load := harness.NewWideLoad(t, c.Addr, 6, 3, 1)
	tasks := len(load.All)
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	statuses := c.Statuses()
	kills := 2
	if tier.Proofs() {
		kills = 20
	}
	all := make(map[int]time.Duration)
	for k := range kills {
		// A node that dies within 5 s of the start of a task may have died of it, whatever
		// its next life says; with the second death the task would be quarantined.
		c.WaitQuiet(6 * time.Second)
		victim, role := c.Follower(), "a follower"
		if k%2 == 1 {
			victim, role = c.Leader(), "the leader"
		}
		load.Mark()
		load.WaitNew(nil, time.Now())
		before := victim.View()
		dead := connectorsOf(before, victim.ID)
		read := len(statuses.CatchUp())
		waitEvicted := watchEviction(victim)
		begin := victim.Crash()
		load.Mark() // what was written before could have come from the dead
		took := load.WaitNew(dead, begin)
		waitEvicted()
		c.WaitRunning(tasks)
		after := c.Running()[0].View()
		kept := undisturbed(t, before, after, victim.ID, watch.Starts(statuses.CatchUp()[read:]))
		gaps := load.Gaps()
		for name := range dead {
			delete(gaps, name)
		}
		all[k] = harness.Worst(took)
		t.Logf("kill %d, %s: tasks back after %s; %d tasks of others undisturbed, their pauses %s", k+1, role, harness.Summarize(took), kept, harness.Summarize(gaps))
		harness.AllWithin(t, "failover from "+role, took, failoverLimit)
		victim.Launch()
		victim.WaitReady()
		c.WaitFormed()
		c.WaitBalanced(tasks)
	}
	lines, again := load.Finish()
	t.Logf("%d kills; the slowest task of each: %s; %d lines, %d of them came more than once", kills, harness.Summarize(all), lines, again)
}

// failoverLimit is the longest time from a kill, or a start after it, to the first new
// record, as promised for an idle machine.
const failoverLimit = 3500 * time.Millisecond

// connectorsOf are the connectors whose tasks a node has.
func connectorsOf(v harness.View, node string) map[string]bool {
	out := make(map[string]bool)
	for _, u := range v.Tasks() {
		if u.Node == node {
			out[u.Connector] = true
		}
	}
	return out
}

// undisturbed wants the tasks that were not on a node to be where they were, in the same
// epochs, without a new start.
func undisturbed(t testing.TB, before, after harness.View, node string, starts map[string]int) (kept int) {
	t.Helper()
	now := after.Tasks()
	for name, u := range before.Tasks() {
		if u.Node == node {
			continue
		}
		if now[name].Node != u.Node || now[name].Epoch != u.Epoch {
			t.Errorf("%s was on %s in epoch %d and is on %s in epoch %d: %s", name, u.Node, u.Epoch, now[name].Node, now[name].Epoch, now[name].Reason)
			continue
		}
		if n := starts[watch.TaskStatus+name]; n > 0 {
			t.Errorf("%s on %s was started %d times", name, u.Node, n)
			continue
		}
		kept++
	}
	return kept
}
