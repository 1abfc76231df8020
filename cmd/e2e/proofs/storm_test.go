package proofs

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestClusterStorm does to a cluster of three or four what may happen to it, at random
// moments: nodes are killed, stopped for a while, ended, started, drained, restarted two at
// once, also while others are still coming or going. In the end every task runs once, and
// nothing is lost.
func TestClusterStorm(t *testing.T) {
	tier.Proof(t)
	seed := tier.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 3))
	const length = 3 * time.Minute
	c := harness.StartCluster(t, 3, "rebalance.settle.ms", "500", "session.timeout.ms", "6000")
	c.Add("rebalance.settle.ms", "500", "session.timeout.ms", "6000")
	load := harness.NewWideLoad(t, c.Addr, 4, 3, 1)
	probe := harness.NewProbes(t, c.Addr, 3)
	load.Configs[probe.Topic] = probe.Config
	tasks := len(load.All) + probe.Tasks
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	load.SettleGaps()
	load.Mark()

	stopped := make(map[*harness.Node]time.Time) // until when
	begin := time.Now()
	say := func(format string, args ...any) {
		t.Logf("%6.2f s: %s", time.Since(begin).Seconds(), fmt.Sprintf(format, args...))
	}
	wake := func(all bool) {
		for n, until := range stopped {
			if all || time.Now().After(until) {
				say("%s wakes up", n.ID)
				n.Signal(syscall.SIGCONT)
				delete(stopped, n)
			}
		}
	}
	for time.Since(begin) < length {
		time.Sleep(time.Duration(rng.IntN(1200)) * time.Millisecond)
		wake(false)
		n := c.Nodes[rng.IntN(len(c.Nodes))]
		if _, sleeps := stopped[n]; sleeps {
			continue
		}
		switch what := rng.IntN(8); {
		case !n.IsRunning():
			say("start %s", n.ID)
			n.Launch()
		case what < 2:
			say("kill -9 %s", n.ID)
			n.Crash()
		case what < 3:
			say("SIGTERM %s", n.ID)
			n.Signal(syscall.SIGTERM)
			if rng.IntN(2) == 0 {
				n.WaitExit(harness.Timeout)
			} else { // killed while it drains
				time.Sleep(time.Duration(rng.IntN(400)) * time.Millisecond)
				n.Signal(syscall.SIGKILL)
				n.WaitExit(harness.Timeout)
			}
		case what < 5:
			d := time.Duration(rng.IntN(4000)) * time.Millisecond
			say("stop %s for %v", n.ID, d)
			n.Signal(syscall.SIGSTOP)
			stopped[n] = time.Now().Add(d)
		case what < 7:
			asked := c.Nodes[rng.IntN(len(c.Nodes))]
			if _, sleeps := stopped[asked]; sleeps || !asked.IsRunning() {
				continue
			}
			verb := []string{"drain", "undrain"}[rng.IntN(2)]
			go func() { _, _, _ = asked.Try("POST", "/cluster/nodes/"+n.ID+"/"+verb, nil) }() // it may die meanwhile
			say("%s asked to %s %s", asked.ID, verb, n.ID)
		default:
			say("kill -9 and start %s", n.ID)
			n.Crash()
			n.Launch()
		}
	}
	wake(true)
	for _, n := range c.Nodes {
		if !n.IsRunning() {
			n.Launch()
		}
	}
	for _, n := range c.Nodes {
		n.WaitReady()
		harness.Eventually(t, func() string { // there may be no leader yet
			if code, text, err := n.Try("POST", "/cluster/nodes/"+n.ID+"/undrain", nil); err != nil || code != 202 {
				return fmt.Sprintf("undrain: %d %s %v", code, text, err)
			}
			return ""
		})
	}
	over := time.Now()
	c.WaitFormed()
	say("all nodes are together")
	c.WaitBalanced(tasks)
	say("all tasks run, %v after the storm", time.Since(over).Round(time.Millisecond))
	load.SettleGaps()
	t.Logf("longest pauses: %s", harness.Summarize(load.Gaps()))
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
	probe.Check()
}
