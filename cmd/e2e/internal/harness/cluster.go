package harness

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Cluster is a cluster of worker processes.
type Cluster struct {
	T     testing.TB
	Addr  string
	Group string
	Nodes []*Node
}

// Node is one worker of a cluster. Its Worker is the latest process, or nil before the first launch.
type Node struct {
	*Worker
	Cluster *Cluster
	ID      string
	Props   map[string]string
	Build   string   // path of another build; "" for this one
	Dir     string   // where it runs; "" for the test's directory
	Env     []string // further environment variables, as NAME=value
}

// NewCluster creates the settings of n nodes on the shared broker, without starting them. Extra holds
// settings as alternating keys and values.
func NewCluster(t testing.TB, n int, extra ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, Addr: kafkatest.Shared(t).Addr(), Group: Unique("cluster")}
	for range n {
		c.Add(extra...)
	}
	return c
}

// Add adds the settings of another node, without starting it.
func (c *Cluster) Add(extra ...string) *Node {
	c.T.Helper()
	id := fmt.Sprintf("n%d", len(c.Nodes)+1)
	p := kafkatest.ConnectWorkerProperties(c.Addr, c.Group, "", tcptest.FreePort(c.T), false)
	maps.Copy(p, map[string]string{"offset.storage.partitions": "5", "status.storage.partitions": "1", "node.id": id,
		"rebalance.settle.ms": "1500", "offset.flush.interval.ms": "1000", "gossip.bind": "127.0.0.1:0",
		// These tests kill more nodes in a minute than any task may be held answerable for.
		"failover.quarantine.window.ms": "0"})
	maps.Copy(p, PatientGossip())
	maps.Copy(p, Pairs(extra))
	n := &Node{Cluster: c, ID: p["node.id"], Props: p}
	c.Nodes = append(c.Nodes, n)
	return n
}

// PatientGossip returns the settings with which a busy machine does not make a healthy node look dead.
// Make proofs keeps the defaults.
func PatientGossip() map[string]string {
	if tier.Proofs() {
		return nil
	}
	// A node may stay silent for 3 s. The interval stays short, because 1.2 s without a response to any
	// probe shortens the lease.
	return map[string]string{"gossip.probe.interval.ms": "300", "gossip.probe.timeout.ms": "140",
		"gossip.suspicion.multiplier": "10"}
}

// StartCluster starts n nodes and waits until they have formed a cluster.
func StartCluster(t testing.TB, n int, extra ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, n, extra...)
	for _, node := range c.Nodes {
		node.Launch()
	}
	for _, node := range c.Nodes {
		node.WaitReady()
	}
	c.WaitFormed()
	return c
}

// Launch starts a new process for the node. A data race in its log fails the test.
func (n *Node) Launch() {
	w := LaunchAs(n.Cluster.T, kafkatest.ProcessSpec{Path: n.Build, Dir: n.Dir, Env: n.Env}, "distributed", n.Props)
	n.Worker = w
	n.Cluster.T.Cleanup(func() {
		if _, race, found := strings.Cut(w.Log(), "WARNING: DATA RACE"); found {
			n.Cluster.T.Errorf("node %s: DATA RACE%.4000s", n.ID, race)
		}
	})
}

// Crash sends the node SIGKILL, waits for its exit, and returns the time of the signal.
func (n *Node) Crash() time.Time {
	n.Cluster.T.Helper()
	at := time.Now()
	n.Signal(syscall.SIGKILL)
	if code := n.WaitExit(Timeout); code != -1 {
		n.Cluster.T.Fatalf("node %s ended by itself, with exit code %d, before it was killed:\n%s", n.ID, code, LogTail(n.Process))
	}
	return at
}

// IsRunning reports whether the node's process is running.
func (n *Node) IsRunning() bool { return n.Worker != nil && n.Running() }

// Running returns the nodes whose processes are running.
func (c *Cluster) Running() []*Node {
	var out []*Node
	for _, n := range c.Nodes {
		if n.IsRunning() {
			out = append(out, n)
		}
	}
	return out
}

// Node returns the node with this id.
func (c *Cluster) Node(id string) *Node {
	c.T.Helper()
	for _, n := range c.Nodes {
		if n.ID == id {
			return n
		}
	}
	c.T.Fatalf("there is no node %q", id)
	return nil
}

// TryView returns the node's response to GET /cluster.
func (n *Node) TryView() (View, error) {
	var v View
	code, text, err := n.Try("GET", "/cluster", nil)
	if err == nil && code != 200 {
		err = fmt.Errorf("GET /cluster answers %d %s", code, text)
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), &v)
	}
	return v, err
}

// View is [Node.TryView], and fails the test on an error.
func (n *Node) View() View {
	n.Cluster.T.Helper()
	v, err := n.TryView()
	if err != nil {
		n.Cluster.T.Fatalf("%v\n%s", err, LogTail(n.Process))
	}
	return v
}

// Leader waits until the running nodes agree on a leader, and returns it.
func (c *Cluster) Leader() *Node {
	c.T.Helper()
	c.WaitFormed()
	return c.Node(c.Running()[0].View().Leader)
}

// Follower returns a running node that is not the leader.
func (c *Cluster) Follower() *Node {
	c.T.Helper()
	leader := c.Leader()
	for _, n := range c.Running() {
		if n != leader {
			return n
		}
	}
	c.T.Fatal("there is no node beside the leader")
	return nil
}

// WaitFormed waits until all running nodes are in one generation, see each other, and name the same
// leader.
func (c *Cluster) WaitFormed() {
	c.T.Helper()
	Eventually(c.T, func() string {
		running := c.Running()
		var first View
		for i, n := range running {
			v, err := n.TryView()
			if err != nil {
				return fmt.Sprintf("%s: %v", n.ID, err)
			}
			if i == 0 {
				first = v
			}
			if len(v.Nodes) != len(running) || v.Leader == "" || v.Leader != first.Leader || v.Generation != first.Generation || v.Lease <= 0 {
				return fmt.Sprintf("of %d nodes, %s sees %s, led by %q in generation %d, in good standing for %d ms", len(running), n.ID, v.Counts(), v.Leader, v.Generation, v.Lease)
			}
			for _, p := range v.Nodes {
				if p.State != "running" && p.State != "draining" && n.Props["gossip.enable"] != "false" {
					return fmt.Sprintf("%s sees %s", n.ID, v.Counts())
				}
			}
		}
		return ""
	})
}

// Create creates the connectors, each through the next running node.
func (c *Cluster) Create(configs map[string]map[string]string) {
	c.T.Helper()
	nodes := c.Running()
	for i, name := range slices.Sorted(maps.Keys(configs)) {
		nodes[i%len(nodes)].Put(name, configs[name])
	}
}

// Problem returns the reason why the cluster does not run this many tasks, or "". If even is set, the
// loads of two nodes may differ by one task at most; a connector instance weighs a tenth of a task.
func (c *Cluster) Problem(tasks int, even bool) string {
	asked := c.Running()[0]
	v, err := asked.TryView()
	if err != nil {
		return err.Error()
	}
	for name, u := range v.Tasks() {
		if u.State != "assigned" {
			return fmt.Sprintf("%s is %s: %s", name, u.State, u.Reason)
		}
	}
	if sum := len(v.Tasks()); sum != tasks {
		return fmt.Sprintf("%d of %d tasks have a place", sum, tasks)
	}
	if even {
		var loads []int // in tenths
		for _, n := range v.Nodes {
			loads = append(loads, n.Connectors+10*n.Tasks)
		}
		if slices.Max(loads)-slices.Min(loads) > 10 || len(loads) != len(c.Running()) {
			return fmt.Sprintf("the tasks are spread unevenly over %d nodes: %s", len(c.Running()), v.Counts())
		}
	}
	code, text, err := asked.Try("GET", "/connectors?expand=status", nil)
	if err != nil || code != 200 {
		return fmt.Sprintf("the statuses are %d %s %v", code, text, err)
	}
	var all map[string]struct {
		Status struct {
			Tasks []struct {
				ID     int
				State  string
				Worker string `json:"worker_id"`
				Trace  string
			}
		}
	}
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return err.Error()
	}
	missing := v.Tasks() // a task has no status until it has started
	for name, s := range all {
		for _, t := range s.Status.Tasks {
			u := v.Tasks()[fmt.Sprintf("%s-%d", name, t.ID)]
			delete(missing, u.Name())
			n := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == u.Node })
			if n < 0 || !c.Nodes[n].IsRunning() {
				return fmt.Sprintf("%s-%d is on %q, which does not run", name, t.ID, u.Node)
			}
			if t.State != "RUNNING" || !strings.HasSuffix(c.Nodes[n].URL, t.Worker) {
				return fmt.Sprintf("%s-%d is %s on %s (the log has it on %s): %s", name, t.ID, t.State, t.Worker, u.Node, t.Trace)
			}
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("%v have no status", slices.Sorted(maps.Keys(missing)))
	}
	return ""
}

// WaitBalanced waits until this many tasks run, spread evenly over the running nodes.
func (c *Cluster) WaitBalanced(tasks int) {
	c.T.Helper()
	Eventually(c.T, func() string { return c.Problem(tasks, true) })
}

// WaitRunning waits until this many tasks run, on any nodes.
func (c *Cluster) WaitRunning(tasks int) {
	c.T.Helper()
	Eventually(c.T, func() string { return c.Problem(tasks, false) })
}

// Statuses returns a reader of the status topic.
func (c *Cluster) Statuses() *TopicReader {
	c.T.Helper()
	return NewTopicReader(c.T, c.Addr, c.Nodes[0].Props["status.storage.topic"])
}

// CountLog counts the occurrences of a text in the log of the node's latest process.
func (n *Node) CountLog(text string) int { return strings.Count(n.Log(), text) }

// LeaderLog is the log message of a node that has become the leader.
const LeaderLog = `msg="this node leads the cluster"`

// WaitQuiet waits until no connector or task has been assigned for the duration d.
func (c *Cluster) WaitQuiet(d time.Duration) {
	c.T.Helper()
	Eventually(c.T, func() string {
		v, err := c.Running()[0].TryView()
		if err != nil {
			return err.Error()
		}
		for _, m := range v.Moves {
			if since := time.Since(m.At); since < d {
				return fmt.Sprintf("%s was placed %v ago", m.Connector, since)
			}
		}
		return ""
	})
}

func (n *Node) String() string {
	if n.Build == "" {
		return n.ID + " (this build)"
	}
	return n.ID + " (" + filepath.Base(n.Build) + ")"
}
