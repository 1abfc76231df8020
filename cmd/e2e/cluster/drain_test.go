package cluster

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// drainGap is how long a task may be away while it moves from one live node to another.
const drainGap = time.Second

// TestClusterDrain drains a node over REST and lets it come back, ends nodes with
// SIGTERM, and restarts all three one after the other, while lines trickle: no task is
// away for long, nothing is lost.
func TestClusterDrain(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, patient()...)
	load := harness.NewWideLoad(t, c.Addr, 6, 3, 1)
	tasks := len(load.All)
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	check := func(what string) {
		t.Helper()
		gaps := load.Gaps()
		t.Logf("%s: pauses %s", what, harness.Summarize(gaps))
		harness.AllWithin(t, what, gaps, drainGap)
	}

	drained, asked := c.Follower(), c.Leader()
	load.Mark()
	begin := time.Now()
	asked.Request(202, "POST", "/cluster/nodes/"+drained.ID+"/drain", nil)
	harness.Eventually(t, func() string {
		v := asked.View()
		for _, n := range v.Nodes {
			if n.ID == drained.ID && n.State == "draining" && n.Connectors+n.Tasks == 0 {
				return c.Problem(tasks, false)
			}
		}
		return "the drained node still has work: " + v.Counts()
	})
	t.Logf("empty %v after the request", time.Since(begin).Round(time.Millisecond))
	load.SettleGaps()
	check("drain")
	load.Mark()
	begin = time.Now()
	drained.Request(202, "POST", "/cluster/nodes/"+drained.ID+"/undrain", nil) // itself, this time
	c.WaitBalanced(tasks)
	t.Logf("its share again %v after undrain", time.Since(begin).Round(time.Millisecond))
	load.SettleGaps()
	check("undrain")
	asked.Request(404, "POST", "/cluster/nodes/nobody/drain", nil)

	// A rolling restart, the leader among them.
	order := []*harness.Node{c.Follower(), c.Leader()}
	for _, n := range c.Nodes {
		if n != order[0] && n != order[1] {
			order = append(order, n)
		}
	}
	for _, n := range order {
		load.Mark()
		begin := time.Now()
		n.Signal(syscall.SIGTERM)
		if code := n.WaitExit(harness.Timeout); code != 0 {
			t.Fatalf("node %s: exit code %d after SIGTERM:\n%s", n.ID, code, harness.LogTail(n.Process))
		}
		took := time.Since(begin)
		if n.CountLog(logDrainTimeout) > 0 {
			t.Errorf("node %s waited for drain.timeout.ms", n.ID)
		}
		c.WaitRunning(tasks)
		load.SettleGaps()
		check(fmt.Sprintf("SIGTERM to %s (exit after %v)", n.ID, took.Round(time.Millisecond)))
		load.Mark()
		n.Launch()
		n.WaitReady()
		c.WaitFormed()
		c.WaitBalanced(tasks)
		load.SettleGaps()
		check("start of " + n.ID)
	}
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterDrainTimeout: what does not let go of a node in time does not keep it. The
// node ends with code 0, and the work goes on elsewhere.
func TestClusterDrainTimeout(t *testing.T) {
	harness.Parallel(t)
	const drain, grace = time.Second, 3 * time.Second
	c := harness.StartCluster(t, 2, "drain.timeout.ms", fmt.Sprint(drain.Milliseconds()), "task.shutdown.graceful.timeout.ms", fmt.Sprint(grace.Milliseconds()))
	load := harness.NewLoad(t, c.Addr, 2, 2)
	hanging := harness.NewProbes(t, c.Addr, 4)
	load.Configs[hanging.Topic] = harness.With(hanging.Config, "fault", "hang", "fault.in", "stop", "fault.times", "0")
	tasks := len(load.All) + hanging.Tasks
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	time.Sleep(2 * time.Second) // offsets are committed every second
	n := c.Leader()
	load.Mark()
	begin := time.Now()
	n.Signal(syscall.SIGTERM)
	if code := n.WaitExit(harness.Timeout); code != 0 {
		t.Errorf("exit code %d, want 0", code)
	}
	took := time.Since(begin)
	c.WaitRunning(tasks)
	load.SettleGaps()
	t.Logf("exit after %v, with drain.timeout.ms=%d and %v for a task to stop; pauses %s", took.Round(time.Millisecond), drain.Milliseconds(), grace, harness.Summarize(load.Gaps()))
	// What is left is stopped, and abandoned after its grace.
	tier.Within(t, "the exit", took, drain+grace+3*time.Second)
	n.WaitLog(logDrainTimeout)
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
	hanging.Check()
}
