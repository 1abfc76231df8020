package cluster

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestClusterLeaveWithoutTakers: SIGTERM does not wait for work that no other node may
// take. What others may take moves all the same.
func TestClusterLeaveWithoutTakers(t *testing.T) {
	harness.Parallel(t)
	const soon = 8 * time.Second // far below drain.timeout.ms
	for _, row := range []struct {
		name   string
		own    []string // settings of the node that ends
		others []string // and of the other two
		rules  []string // of its connectors
		say    string   // in its log
		moves  int      // connectors that go elsewhere
	}{
		{name: "labels", own: []string{"node.labels", "disk=here"}, rules: []string{"placement.require", "disk=here"}, say: "placement.require=disk=here is not met"},
		{name: "a label to avoid", others: []string{"node.labels", "disk=slow"}, rules: []string{"placement.avoid", "disk=slow"}, say: "placement.avoid=disk=slow forbids it"},
		{name: "limits", others: []string{"node.limit", "2"}, say: "at the limit of units", moves: 2},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			c := harness.NewCluster(t, 0)
			n := c.Add(patient(row.own...)...)
			n.Launch()
			n.WaitReady()
			const connectors = 4
			configs := make(map[string]map[string]string)
			for range connectors {
				name := harness.Unique("stays")
				configs[name] = harness.FileSource(name, filepath.Join(t.TempDir(), "in"), name, row.rules...)
			}
			c.Create(configs)
			c.WaitRunning(connectors)
			for range 2 {
				c.Add(patient(row.others...)...).Launch()
			}
			for _, o := range c.Nodes[1:] {
				o.WaitReady()
			}
			c.WaitFormed()
			begun := time.Now()
			n.Signal(syscall.SIGTERM)
			if code := n.WaitExit(harness.Timeout); code != 0 {
				t.Errorf("exit code %d", code)
			}
			took := time.Since(begun)
			tier.Within(t, "the exit", took, soon)
			n.WaitLog("no other node can take what is left", row.say)
			var v harness.View
			harness.Promptly(t, func() string {
				v = c.Nodes[1].View()
				moved := 0
				for _, u := range v.Units {
					if u.State == "assigned" && u.Node != n.ID {
						moved++
					}
				}
				if moved < row.moves {
					return fmt.Sprintf("%d units have moved, want %d: %s", moved, row.moves, v.Counts())
				}
				return ""
			})
			t.Logf("exit after %v; %s", took.Round(time.Millisecond), v.Counts())
		})
	}
	t.Run("all end at once", func(t *testing.T) {
		t.Parallel()
		c := harness.StartCluster(t, 3, patient()...)
		load := harness.NewLoad(t, c.Addr, 3, 3)
		c.Create(load.Configs)
		c.WaitBalanced(len(load.All))
		begun := time.Now()
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGTERM)
		}
		for _, n := range c.Nodes {
			if code := n.WaitExit(harness.Timeout); code != 0 {
				t.Errorf("node %s: exit code %d", n.ID, code)
			}
			if n.CountLog(logDrainTimeout) > 0 {
				t.Errorf("node %s has waited in vain", n.ID)
			}
		}
		took := time.Since(begun)
		t.Logf("all had ended after %v", took.Round(time.Millisecond))
		tier.Within(t, "the exit of all nodes", took, soon)
	})
	t.Run("Kafka is away", func(t *testing.T) {
		t.Parallel()
		b, err := devbroker.Start(t.Context(), devbroker.Options{Ephemeral: true, Addr: "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		c := &harness.Cluster{T: t, Addr: b.Addr(), Group: harness.Unique("away")}
		for range 2 {
			c.Add().Launch()
		}
		c.WaitFormed()
		name := harness.Unique("stays")
		c.Create(map[string]map[string]string{name: harness.FileSource(name, filepath.Join(t.TempDir(), "in"), name)})
		c.WaitRunning(1)
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGTERM)
		}
		for _, n := range c.Nodes {
			if code := n.WaitExit(harness.Timeout); code != 0 {
				t.Errorf("node %s: exit code %d", n.ID, code)
			}
			if n.CountLog(logDrainTimeout) > 0 {
				t.Errorf("node %s waited for drain.timeout.ms", n.ID)
			}
		}
		// The lease runs for 6.7 s, and then the last statuses are tried for 5 s.
		tier.Within(t, "the exit of all nodes", time.Since(begun), 20*time.Second)
	})
}
