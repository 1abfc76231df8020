package cluster

import (
	"strconv"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// TestClusterJoin starts a fourth node beside three that run 16 tasks. Nothing moves
// before the nodes have been the same for rebalance.settle.ms; then a few move at a time
// until the new node has its share; nothing is lost.
func TestClusterJoin(t *testing.T) {
	harness.Parallel(t)
	const settle, most = 3 * time.Second, 2
	extra := patient("rebalance.settle.ms", strconv.Itoa(int(settle.Milliseconds())),
		"rebalance.max.moves", strconv.Itoa(most))
	c := harness.StartCluster(t, 3, extra...)
	load := harness.NewLoad(t, c.Addr, 8, 8)
	tasks := len(load.All)
	c.Create(load.Configs)
	c.WaitBalanced(tasks)
	before := c.Leader().View()
	load.Mark()

	n := c.Add(extra...)
	begin := time.Now()
	n.Launch()
	n.WaitReady()
	ready := time.Since(begin)
	var first time.Duration // until something was to move
	together := 0           // moves under way at once, as far as looks show
	harness.Eventually(t, func() string {
		v := c.Nodes[0].View()
		moving := 0
		for _, u := range v.Units {
			if u.State != "assigned" {
				moving++
			}
		}
		together = max(together, moving)
		has := len(connectorsOf(v, n.ID))
		if first == 0 && moving+has > 0 {
			first = time.Since(begin)
		}
		if has < tasks/4 {
			return "the new node has not got its share: " + v.Counts()
		}
		return ""
	})
	share := time.Since(begin)
	c.WaitBalanced(tasks)
	load.SettleGaps()
	gaps := load.Gaps()
	after := c.Leader().View()
	var moved int
	for name, u := range after.Tasks() {
		if u.Node == before.Tasks()[name].Node {
			if u.Epoch != before.Tasks()[name].Epoch {
				t.Errorf("%s stayed on %s but has a new epoch: %s", name, u.Node, u.Reason)
			}
			continue
		}
		moved++
		if u.Node != n.ID {
			t.Errorf("%s moved from %s to %s, not to the new node: %s", name, before.Tasks()[name].Node, u.Node, u.Reason)
		}
	}
	t.Logf("ready after %v, the first move after %v, its share after %v (settle time %v); at most %d moves at once; %d tasks moved; pauses %s",
		ready.Round(time.Millisecond), first.Round(time.Millisecond), share.Round(time.Millisecond), settle, together, moved, harness.Summarize(gaps))
	if first < settle {
		t.Errorf("work moved %v after the start of a node, want %v at least", first, settle)
	}
	if together > most {
		t.Errorf("%d units moved at once, want %d at most", together, most)
	}
	harness.AllWithin(t, "the longest pause", gaps, drainGap)
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}
