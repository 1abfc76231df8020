package cluster

import (
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestClusterRestart kills a lone node, and then all three nodes of a cluster at once,
// and starts them again at once: counted from the start, every task moves something new
// within the limit, although the group still waits for the dead.
func TestClusterRestart(t *testing.T) {
	harness.Parallel(t)
	rounds := 2
	if tier.Proofs() {
		rounds = 10
	}
	for _, row := range []struct {
		name  string
		nodes int
	}{{"lone node", 1}, {"all three", 3}} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			c := harness.StartCluster(t, row.nodes)
			load := harness.NewLoad(t, c.Addr, 4, 4)
			tasks := len(load.All)
			c.Create(load.Configs)
			c.WaitBalanced(tasks)
			all := make(map[int]time.Duration)
			for k := range rounds {
				load.Mark()
				load.WaitNew(nil, time.Now())
				time.Sleep(2 * time.Second) // offsets are committed every second
				for _, n := range c.Nodes {
					n.Crash()
				}
				load.Mark()
				begin := time.Now()
				for _, n := range c.Nodes {
					n.Launch()
				}
				took := load.WaitNew(nil, begin)
				all[k] = harness.Worst(took)
				t.Logf("tasks back after %s", harness.Summarize(took))
				harness.AllWithin(t, "the restart", took, failoverLimit)
				c.WaitFormed()
				c.WaitBalanced(tasks)
			}
			lines, again := load.Finish()
			t.Logf("the slowest task of each: %s; %d lines, %d of them came more than once", harness.Summarize(all), lines, again)
		})
	}
}
