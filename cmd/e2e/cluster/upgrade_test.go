package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// TestRollingUpgrade replaces the nodes of a released build by this one's, one by one,
// while lines flow through sources and sinks. In each mixture, whoever leads,
// connectors are created, changed and deleted through every node; at the end nothing is
// missing.
func TestRollingUpgrade(t *testing.T) {
	harness.Parallel(t)
	old := harness.ProgramOf(t, harness.Released)
	c := harness.NewCluster(t, 3, patient()...)
	for _, n := range c.Nodes {
		n.Build = old
		n.Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	load := harness.NewWideLoad(t, c.Addr, 3, 2, 1)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))

	restart := func(n *harness.Node, build string) (leader *harness.Node) {
		n.Shutdown()
		n.Build = build
		n.Launch()
		n.WaitReady()
		leader = c.Leader()
		t.Logf("%s is restarted; %s leads", n, leader)
		takesWrites(c)
		return leader
	}
	leader := restart(c.Leader(), "")
	if leader.Build != old {
		t.Fatalf("%s leads among two old nodes that were there before it", leader)
	}
	loser := storeFinding(c)
	if leader = restart(leader, ""); leader.Build == old {
		leader = restart(leader, old) // the last old node hands over to a new one
	}
	if leader.Build == old {
		t.Fatalf("%s still leads after its restart", leader)
	}
	for _, n := range c.Nodes {
		if n.Build == old {
			restart(n, "")
		}
	}
	c.WaitBalanced(len(load.All))
	c.Nodes[0].Put(loser, harness.FileSource(loser, filepath.Join(t.TempDir(), "in"), loser))
	got := c.Nodes[0].Request(200, "GET", harness.ConnectorPath(loser)+"/explain", nil)
	if !strings.Contains(got, `"lost_rows"`) {
		t.Errorf("the finding has not outlasted the upgrade: %s", got)
	}
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// storeFinding stores a loss through a new node, which the old nodes then read. It returns the deleted connector.
func storeFinding(c *harness.Cluster) string {
	c.T.Helper()
	n := c.Nodes[slices.IndexFunc(c.Nodes, func(n *harness.Node) bool { return n.Build == "" })]
	name := harness.Unique("lossy")
	n.Put(name, harness.FileSource(name, filepath.Join(c.T.TempDir(), "in"), name))
	n.Request(200, "POST", harness.ConnectorPath(name)+"/findings",
		`{"findings":[{"kind":"loss","code":"lost_rows","subject":"t","message":"Rows of t are missing."}]}`)
	n.Request(204, "DELETE", harness.ConnectorPath(name), nil)
	return name
}

// takesWrites creates a connector through each node, changes and deletes it through the
// others, and wants every node to say the same.
func takesWrites(c *harness.Cluster) {
	c.T.Helper()
	nodes := c.Running()
	for i, n := range nodes {
		name, next := harness.Unique("written"), nodes[(i+1)%len(nodes)]
		in := filepath.Join(c.T.TempDir(), name)
		harness.AppendLines(c.T, in, "one")
		n.Put(name, harness.FileSource(name, in, name))
		for _, o := range nodes {
			o.WaitState(name, "RUNNING RUNNING")
		}
		next.Put(name, harness.FileSource(name, in, name, "batch.size", "10"))
		next.Request(202, "PUT", harness.ConnectorPath(name)+"/pause", nil)
		for _, o := range nodes {
			o.WaitState(name, "PAUSED PAUSED")
		}
		n.Request(202, "PUT", harness.ConnectorPath(name)+"/resume", nil)
		harness.AppendLines(c.T, in, "two")
		if got := harness.TopicValues(c.T, c.Addr, name, 2); got[0] != "one" || got[1] != "two" {
			c.T.Errorf("through %s came %q", n, got)
		}
		next.Request(204, "DELETE", harness.ConnectorPath(name), nil)
		for _, o := range nodes {
			harness.Eventually(c.T, func() string {
				if code, text, err := o.Try("GET", harness.ConnectorPath(name), nil); err != nil || code != 404 {
					return fmt.Sprintf("%s says %d %s %v of a deleted connector", o, code, text, err)
				}
				return ""
			})
		}
	}
}
