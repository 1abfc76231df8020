package cluster

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// clusterSession is the session timeout of the tests that wait for a session to expire. In make proofs
// it is the shortest that Kafka allows. On a busy machine the healthy nodes need a longer lease.
var clusterSession = func() time.Duration {
	if tier.Proofs() {
		return 6 * time.Second
	}
	return 12 * time.Second
}()

func sessionProps(extra ...string) []string {
	return append([]string{"session.timeout.ms", fmt.Sprint(clusterSession.Milliseconds()), "heartbeat.interval.ms", "500"}, extra...)
}

// failoverBySession kills a node and wants its tasks back after its session.
func failoverBySession(t *testing.T, c *harness.Cluster, load *harness.Load, victim *harness.Node) {
	t.Helper()
	load.Mark()
	load.WaitNew(nil, time.Now())
	statuses := c.Statuses()
	before := victim.View()
	dead := connectorsOf(before, victim.ID)
	read := len(statuses.CatchUp())
	begin := victim.Crash()
	load.Mark()
	took := load.WaitNew(dead, begin)
	c.WaitRunning(len(load.All))
	after := c.Running()[0].View()
	kept := undisturbed(t, before, after, victim.ID, watch.Starts(statuses.CatchUp()[read:]))
	t.Logf("tasks back after %s, with a session of %v; %d tasks of others undisturbed", harness.Summarize(took), clusterSession, kept)
	harness.AllWithin(t, "failover", took, clusterSession+failoverLimit)
}

// TestClusterWithoutGossip: with gossip off everything works, and a node that dies is
// noticed by its session.
func TestClusterWithoutGossip(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, sessionProps("gossip.enable", "false")...)
	load := harness.NewLoad(t, c.Addr, 3, 3)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	failoverBySession(t, c, load, c.Follower())
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterTwoDie kills two of three at once, the leader among them. The one that is
// left sees too few others to take anybody out of the group: their sessions decide, and
// what it runs goes on meanwhile.
func TestClusterTwoDie(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, sessionProps()...)
	load := harness.NewLoad(t, c.Addr, 3, 3)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	leader, other := c.Leader(), c.Follower()
	var left *harness.Node
	for _, n := range c.Nodes {
		if n != leader && n != other {
			left = n
		}
	}
	time.Sleep(2 * time.Second) // offsets are committed every second
	statuses := c.Statuses()
	before := left.View()
	own := connectorsOf(before, left.ID)
	read := len(statuses.CatchUp())
	load.Mark()
	load.WaitNew(nil, time.Now())
	begin := time.Now()
	leader.Signal(syscall.SIGKILL)
	other.Crash()
	load.Mark()
	took := load.WaitNew(nil, begin)
	c.WaitRunning(len(load.All))
	starts := watch.Starts(statuses.CatchUp()[read:])
	gaps := load.Gaps()
	// A node that sees no others has a lease of 1.5 s, whatever its settings. A busy machine can miss that.
	leasesLost := left.CountLog(logLeaseLost)
	mustContinue := tier.Proofs() || leasesLost == 0
	for name, u := range before.Tasks() {
		if mustContinue && own[u.Connector] && starts[watch.TaskStatus+name] > 0 {
			t.Errorf("%s, which ran on the node that is left, was started again", name)
		}
		if !own[u.Connector] {
			delete(gaps, u.Connector)
		}
	}
	t.Logf("tasks back after %s, with a session of %v; pauses of what the last node ran %s; it lost its good standing %d times",
		harness.Summarize(took), clusterSession, harness.Summarize(gaps), leasesLost)
	harness.AllWithin(t, "failover", took, clusterSession+failoverLimit)
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterBrokerRestart kills the broker under a cluster of three and starts it again:
// the nodes find each other, and nothing is lost.
func TestClusterBrokerRestart(t *testing.T) {
	tier.Proof(t)
	b := kafkatest.Start(t)
	c := &harness.Cluster{T: t, Addr: b.Addr(), Group: harness.Unique("cluster")}
	for range 3 {
		c.Add(sessionProps()...)
	}
	for _, n := range c.Nodes {
		n.Launch()
	}
	c.WaitFormed()
	load := harness.NewWideLoad(t, c.Addr, 4, 3, 1)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	for _, away := range []time.Duration{0, 10 * time.Second} {
		load.SettleGaps()
		load.Mark()
		if err := b.Kill(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(away)
		if err := b.Restart(harness.Context(t)); err != nil {
			t.Fatal(err)
		}
		back := time.Now()
		load.SettleGaps()
		flows := time.Since(back)
		c.WaitFormed()
		c.WaitBalanced(len(load.All))
		t.Logf("%v away: everything moves %v after the broker answers, spread evenly after %v; pauses %s", away, flows.Round(time.Millisecond),
			time.Since(back).Round(time.Millisecond), harness.Summarize(load.Gaps()))
	}
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterWrongGossipKey gives one node of three another secret: it works with the
// others, GET /cluster says that gossip does not reach it, and when it dies its session
// tells.
func TestClusterWrongGossipKey(t *testing.T) {
	harness.Parallel(t)
	key := func(b byte) string { return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{b}, 32)) }
	c := harness.NewCluster(t, 2, sessionProps("gossip.secret.keys", key('a'))...)
	stranger := c.Add(sessionProps("gossip.secret.keys", key('b'))...)
	for _, n := range c.Nodes {
		n.Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	state := func(of *harness.Node, id string) string {
		for _, n := range of.View().Nodes {
			if n.ID == id {
				return n.State
			}
		}
		return "missing"
	}
	harness.Eventually(t, func() string {
		a, b := c.Nodes[0], c.Nodes[1]
		if s := state(a, b.ID); s != "running" {
			return fmt.Sprintf("%s sees %s as %s", a.ID, b.ID, s)
		}
		for _, pair := range [][2]*harness.Node{{a, stranger}, {b, stranger}, {stranger, a}} {
			if s := state(pair[0], pair[1].ID); s != "silent" {
				return fmt.Sprintf("%s sees %s as %s", pair[0].ID, pair[1].ID, s)
			}
		}
		if len(a.View().Unreachable) == 0 || len(stranger.View().Unreachable) == 0 {
			return "nobody is unreachable"
		}
		return ""
	})
	t.Logf("%s says that these are unreachable: %q", c.Nodes[0].ID, c.Nodes[0].View().Unreachable)
	load := harness.NewLoad(t, c.Addr, 3, 3)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	failoverBySession(t, c, load, stranger)
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterSameNodeID starts a second process with the node.id of one that runs: it ends
// with an exit code of its own and a message that says why, and the one that was there
// notices nothing. It is a proof because the first process must respond within a fixed 300 ms.
func TestClusterSameNodeID(t *testing.T) {
	tier.Proof(t)
	c := harness.StartCluster(t, 2)
	load := harness.NewLoad(t, c.Addr, 3, 3)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	old := c.Nodes[1]
	_, port, _ := strings.Cut(strings.TrimPrefix(old.URL, "http://"), ":")
	load.Mark()
	// A copied configuration brings the advertised address along, too.
	copied := c.Add("node.id", old.ID, "rest.advertised.port", port)
	twin := c.Add("node.id", old.ID)
	for _, n := range []*harness.Node{copied, twin} {
		n.Launch()
		if code := n.WaitExit(harness.Timeout); code != harness.ExitDuplicateNodeID {
			t.Errorf("exit code %d, want %d", code, harness.ExitDuplicateNodeID)
		}
		n.WaitLog("another process has the node.id "+old.ID, old.URL, "Give each node a node.id")
	}
	twin.WaitLog(twin.URL)
	time.Sleep(time.Second)
	if !old.Running() || strings.Contains(old.Log(), "the group has taken this node out") {
		t.Errorf("the process that was there was disturbed:\n%s", harness.LogTail(old.Process))
	}
	load.SettleGaps()
	t.Logf("pauses %s", harness.Summarize(load.Gaps()))
	load.Finish()
}

// TestClusterSameNodeIDUnresponsive starts a second process with the node.id of a stopped one. The second
// process replaces the first, which exits when it resumes.
func TestClusterSameNodeIDUnresponsive(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 2, patient()...)
	load := harness.NewLoad(t, c.Addr, 3, 3)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	old := c.Nodes[1]
	twin := c.Add(patient("node.id", old.ID)...)
	old.Signal(syscall.SIGSTOP)
	twin.Launch()
	twin.WaitReady()
	twin.WaitLog("joined a generation of the worker's group")
	old.Signal(syscall.SIGCONT)
	if code := old.WaitExit(harness.Timeout); code != harness.ExitDuplicateNodeID {
		t.Errorf("exit code %d of the one that had not answered, want %d", code, harness.ExitDuplicateNodeID)
	}
	old.WaitLog("another process has the node.id "+old.ID, old.URL, twin.URL)
	c.Nodes = []*harness.Node{c.Nodes[0], twin}
	c.WaitFormed()
	c.WaitBalanced(len(load.All))
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterGossipPortTaken: a gossip.bind that was asked for and cannot be had ends the
// start, and names the setting.
func TestClusterGossipPortTaken(t *testing.T) {
	harness.Parallel(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	for _, row := range []struct{ name, key string }{
		{"own secret", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{'k'}, 16))},
		{"secret from Kafka", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			extra := []string{"gossip.bind", l.Addr().String()}
			if row.key != "" {
				extra = append(extra, "gossip.secret.keys", row.key)
			}
			n := harness.NewCluster(t, 1, extra...).Nodes[0]
			n.Launch()
			if code := n.WaitExit(harness.Timeout); code != 2 {
				t.Errorf("exit code %d, want 2", code)
			}
			n.WaitLog("troupe: ", "gossip.bind", l.Addr().String())
			t.Logf("it says: %s", lastLine(n.Log()))
		})
	}
}

func lastLine(log string) string {
	log = strings.TrimSpace(log)
	return log[strings.LastIndexByte(log, '\n')+1:]
}

// TestClusterRefusesKafkaConnect: Kafka Connect's workers and Troupe's do not share a
// group, whoever comes second.
func TestClusterRefusesKafkaConnect(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, 1)
	dir, port := t.TempDir(), tcptest.FreePort(t)
	props := kafkatest.ConnectWorkerProperties(c.Addr, c.Group, dir, port, false)
	props["plugin.path"] = kafkatest.FilePlugins(t)
	file := filepath.Join(dir, "worker.properties")
	if err := kafkatest.WriteProperties(file, props); err != nil {
		t.Fatal(err)
	}
	java := kafkatest.StartConnectFile(t, file, fmt.Sprintf("http://127.0.0.1:%d", port), "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
	n := c.Nodes[0]
	// It lists connectors before it has joined the group, but is healthy only afterwards.
	w := &harness.Worker{Command: &harness.Command{T: t, Process: java.Process}, URL: fmt.Sprintf("http://127.0.0.1:%d", port)}
	harness.EventuallyIn(t, 2*harness.Timeout, func() string {
		code, text, err := w.Try("GET", "/health", nil)
		if err != nil || code != 200 {
			return fmt.Sprintf("Kafka Connect answers %d %s %v", code, text, err)
		}
		return ""
	})
	n.Launch()
	if code := n.WaitExit(harness.Timeout); code != 2 {
		t.Errorf("exit code %d, want 2", code)
	}
	n.WaitLog("troupe: ", "a Kafka Connect worker", "is in group "+c.Group, "Stop Kafka Connect's workers first")
	t.Logf("it says: %s", lastLine(n.Log()))
}

// TestClusterDenied: what a cluster needs and its principal may not do is named, with the
// command that grants it; granted, the node goes on by itself or at its next start.
func TestClusterDenied(t *testing.T) {
	harness.Parallel(t)
	b := kafkatest.Start(t, kafkatest.WithProperty("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.WithProperty("allow.everyone.if.no.acl.found", "true"))
	adm := kadm.NewClient(harness.KafkaClient(t, b.Addr()))
	for _, row := range []struct {
		name  string
		acl   func(group string) *kadm.ACLBuilder
		say   func(group string) string
		exits bool // otherwise the node keeps trying
	}{
		{"transactional id", func(g string) *kadm.ACLBuilder {
			return kadm.NewACLs().TransactionalIDs("connect-cluster-" + g).Operations(kmsg.ACLOperationWrite)
		}, func(g string) string {
			return "kafka-acls --add --operation Write --operation Describe --transactional-id connect-cluster-" + g
		}, false},
		{"group", func(g string) *kadm.ACLBuilder { return kadm.NewACLs().Groups(g).Operations(kmsg.ACLOperationRead) },
			func(g string) string { return "kafka-acls --add --operation Read --group " + g }, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := &harness.Cluster{T: t, Addr: b.Addr(), Group: harness.Unique("denied")}
			n := c.Add()
			acl := row.acl(c.Group).ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:ANONYMOUS").DenyHosts()
			created, err := adm.CreateACLs(harness.Context(t), acl)
			if err == nil {
				err = created[0].Err
			}
			if err != nil {
				t.Fatal(err)
			}
			waitACLs := func(want int) { // the broker applies a change after the controller has responded
				harness.Eventually(t, func() string {
					got, err := adm.DescribeACLs(harness.Context(t), acl)
					if err != nil || len(got[0].Described) != want {
						return fmt.Sprintf("the broker has the ACLs %+v, want %d: %v", got, want, err)
					}
					return ""
				})
			}
			waitACLs(1)
			begin := time.Now()
			n.Launch()
			n.WaitLog(row.say(c.Group))
			t.Logf("after %v it logs: %s", time.Since(begin).Round(time.Millisecond), lastLine(n.Log()))
			if row.exits {
				if code := n.WaitExit(harness.Timeout); code != 2 {
					t.Errorf("exit code %d, want 2", code)
				}
			}
			if deleted, err := adm.DeleteACLs(harness.Context(t), acl); err != nil || len(deleted) == 0 {
				t.Fatalf("deleting the ACLs: %+v %v", deleted, err)
			}
			waitACLs(0)
			if row.exits {
				n.Launch()
			}
			n.WaitReady()
			harness.Eventually(t, func() string {
				code, text, err := n.Try("POST", "/connectors", map[string]any{"name": c.Group, "config": harness.FileSource(c.Group, "none", c.Group)})
				if err != nil || code != 201 && code != 409 {
					return fmt.Sprintf("granted, the node answers %d %s %v", code, text, err)
				}
				return ""
			})
			n.Shutdown()
		})
	}
}
