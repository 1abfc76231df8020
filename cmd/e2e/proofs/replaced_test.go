package proofs

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestClusterReplaced kills nodes of five with kill -9, one after the other, and starts a
// new one for each, with another node.id and an empty state directory, as machines that
// are reclaimed are replaced. No task may fail for that; nine of ten absences last less
// than 5 s, and none more than 30 s. `make kills` runs it.
func TestClusterReplaced(t *testing.T) {
	tier.Proof(t)
	kills := harness.IntFromEnv(t, harness.KillsEnv, 30)
	seed := tier.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 4))
	const window = "60000"
	c := harness.NewCluster(t, 0)
	for range 5 {
		c.Add("failover.quarantine.window.ms", window, "node.state.dir", t.TempDir()).Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	c.WaitFormed()
	load := harness.NewLoad(t, c.Addr, 8, 8)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	c.WaitQuiet(6 * time.Second) // what dies sooner than 5 s after its start is suspected
	load.SettleGaps()
	load.ResetHistory()

	begin := time.Now()
	for range kills {
		running := c.Running()
		victim := running[rng.IntN(len(running))]
		victim.Crash()
		next := c.Add("failover.quarantine.window.ms", window, "node.state.dir", t.TempDir())
		next.Launch()
		pause := 2*time.Second + time.Duration(rng.Int64N(int64(10*time.Second)))
		t.Logf("%6.1f s: %s was killed; %s comes; the next in %v", time.Since(begin).Seconds(), victim.ID, next.ID, pause.Round(time.Millisecond))
		for end := time.Now().Add(pause); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
			v, err := running[rng.IntN(len(running))].TryView()
			if err != nil {
				continue // the one that was killed, or one that does not know a leader yet
			}
			for _, u := range v.Units {
				if u.State == "quarantined" || u.State == "unplaced" {
					t.Fatalf("%s is %s: %s", u.Name(), u.State, u.Reason)
				}
			}
		}
	}
	c.WaitRunning(len(load.All))
	load.SettleGaps()
	lines, again := load.Finish()
	absences := load.Absences()
	if len(absences) == 0 {
		t.Fatal("no task was away at any time")
	}
	at := func(share float64) time.Duration {
		return absences[int(share*float64(len(absences)-1))].Round(10 * time.Millisecond)
	}
	t.Logf("%d kills in %v: %d absences, median %v, nine of ten under %v, the longest %v; %d lines, %d of them came more than once",
		kills, time.Since(begin).Round(time.Second), len(absences), at(0.5), at(0.9), at(1), lines, again)
	if at(0.9) > 5*time.Second || at(1) > 30*time.Second {
		t.Errorf("longer than nine of ten in 5 s, and all in 30 s: %v", absences)
	}
}
