package cluster

import (
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// killers are connectors that take down the node that runs them.
var killers = []struct {
	name  string
	code  int // of the node that dies; -1: it is killed
	fault []string
}{
	{"exit", 3, []string{"fault", "exit"}},
	{"panic on a goroutine of its own", 2, []string{"fault", "panic-own-goroutine"}},
	{"memory", -1, []string{"fault", "memory", "fault.bytes", "67108864"}},
}

// killerRSS is the resident size at which the test kills a node, as Linux does when
// memory runs out.
const killerRSS = 400 << 20

// TestClusterQuarantine runs a task that crashes its process, and restarts dead nodes as a service manager
// does. The restarted nodes report the crashes, the task is quarantined, and the other tasks lose nothing.
func TestClusterQuarantine(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, 0)
	for range 3 {
		c.Add(patient("failover.quarantine.window.ms", "600000", "node.state.dir", t.TempDir())...).Launch()
	}
	c.WaitFormed()
	load := harness.NewLoad(t, c.Addr, 2, 2)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))

	// The leader stays alive, so that it witnesses each death and responds to the test.
	leader, name := c.Leader(), harness.Unique("killer")
	leader.Request(202, "POST", "/cluster/nodes/"+leader.ID+"/drain", nil)
	leader.Put(name, probeSource(name, "fault", "panic-own-goroutine"))
	harness.Eventually(t, func() string {
		for _, n := range c.Nodes {
			if !n.IsRunning() {
				n.Launch()
			}
		}
		if u := leader.View().Tasks()[name+"-0"]; u.State != "quarantined" {
			return fmt.Sprintf("the task is %q on %s: %s", u.State, u.Node, u.Reason)
		}
		return ""
	})
	leader.Request(202, "POST", "/cluster/nodes/"+leader.ID+"/undrain", nil)
	leader.WaitState(name, "RUNNING FAILED")
	load.SettleGaps()
	lines, again := load.Finish()
	t.Logf("%d lines, %d of them came more than once", lines, again)
}

// TestClusterKiller gives a cluster of four a task that ends the process that runs it:
// three nodes die of it at most (two, unless its connector had begun on the first one as
// well), then it has failed, with a trace that names the nodes and the times; all other
// tasks go on, and none of their lines is lost. A restart gives it
// another chance, which it abuses; with a better configuration it runs. It is a proof because the
// leader suspects only a task whose node dies within 5 s of its start.
func TestClusterKiller(t *testing.T) {
	tier.Proof(t)
	for _, k := range killers {
		t.Run(k.name, func(t *testing.T) {
			c := harness.StartCluster(t, 4, "failover.quarantine.window.ms", "60000")
			load := harness.NewLoad(t, c.Addr, 8, 8)
			c.Create(load.Configs)
			c.WaitBalanced(len(load.All))
			c.WaitQuiet(3 * time.Second)
			if k.code == -1 {
				for _, n := range c.Nodes {
					killWhenTooLarge(n)
				}
			}
			load.Mark()

			name := harness.Unique("killer")
			killer := probeSource(name, k.fault...)
			begin := time.Now()
			asked := c.Leader()
			asked.Put(name, killer)
			dead := waitQuarantined(c, []string{name}, 3)
			t.Logf("quarantined %v after the request, when %s had died", time.Since(begin).Round(time.Millisecond), ids(dead))
			for _, n := range dead {
				if code := n.WaitExit(harness.Timeout); code != k.code {
					t.Errorf("node %s: exit code %d, want %d:\n%s", n.ID, code, k.code, harness.LogTail(n.Process))
				}
			}
			last := c.Running()[0]
			namesTheDead(t, last.Status(name), dead)
			waitOthers(c, load.Configs)
			load.Mark()
			load.WaitNew(nil, time.Now())
			t.Logf("all others run %v after the request; their pauses %s", time.Since(begin).Round(time.Millisecond), harness.Summarize(load.Gaps()))

			// The restart lifts it, and it kills once more.
			for _, n := range dead {
				n.Launch()
				n.WaitReady()
				if k.code == -1 {
					killWhenTooLarge(n)
				}
			}
			c.WaitFormed()
			waitOthers(c, load.Configs)
			if s := last.Status(name); len(s.Tasks) != 1 || s.Tasks[0].State != "FAILED" {
				t.Errorf("with more nodes the killer is %s", s)
			}
			c.WaitQuiet(3 * time.Second)
			last.Request(204, "POST", harness.ConnectorPath(name)+"/tasks/0/restart", nil)
			harness.Eventually(t, func() string {
				if len(c.Running()) == 4 {
					return "the restart has not let the killer kill: " + last.Status(name).String()
				}
				return ""
			})
			c.Running()[0].Put(name, harness.With(killer, "fault", "none"))
			harness.Eventually(t, func() string {
				if s := c.Running()[0].Status(name); s.String() != "RUNNING RUNNING" {
					return fmt.Sprintf("without its fault the killer is %s: %s", s, s.Traces())
				}
				return ""
			})
			waitOthers(c, load.Configs)
			lines, again := load.Finish()
			t.Logf("%d nodes run at the end; %d lines, %d of them came more than once", len(c.Running()), lines, again)
		})
	}
}

// TestClusterKillers starts three killers on three nodes, so that all nodes die at once and no leader survives.
// The test restarts dead nodes, as a service manager does, until all three killers are quarantined.
func TestClusterKillers(t *testing.T) {
	tier.Proof(t)
	c := harness.StartCluster(t, 3, "failover.quarantine.window.ms", "60000")
	load := harness.NewLoad(t, c.Addr, 8, 8)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	c.WaitQuiet(3 * time.Second)
	var names []string
	for range 3 {
		names = append(names, harness.Unique("killer"))
		c.Leader().Put(names[len(names)-1], probeSource(names[len(names)-1], "fault", "exit", "fault.after", "50"))
	}
	deaths, begin := 0, time.Now()
	harness.EventuallyIn(t, 2*harness.Timeout, func() string {
		for _, n := range c.Nodes {
			if !n.IsRunning() {
				deaths++
				n.Launch()
			}
		}
		return quarantineLacks(c, names)
	})
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	c.WaitFormed()
	waitOthers(c, load.Configs)
	load.Mark()
	load.WaitNew(nil, time.Now())
	lines, again := load.Finish()
	t.Logf("three killers were quarantined after %d deaths and %v; %d lines, %d of them came more than once", deaths, time.Since(begin).Round(time.Millisecond), lines, again)
	if deaths > 9 {
		t.Errorf("%d deaths, want 9 at most: three of each", deaths)
	}
}

// probeSource is a source of the probe with a fault that happens again and again, after
// a part of a second.
func probeSource(name string, fault ...string) map[string]string {
	config := map[string]string{"name": name, "connector.class": "troupe.probe.ProbeSourceConnector", "tasks.max": "1", "topic": name,
		"rate": "50", "fault.in": "poll", "fault.after": "20", "fault.times": "0"}
	maps.Copy(config, harness.Pairs(fault))
	return config
}

func ids(nodes []*harness.Node) []string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.ID)
	}
	return out
}

// killWhenTooLarge kills the process that a node is now when it grows too large.
func killWhenTooLarge(n *harness.Node) {
	p := n.Worker
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	n.Cluster.T.Cleanup(func() { cancel(); <-done })
	go func() {
		defer close(done)
		for ; ctx.Err() == nil && p.Running(); harness.Sleep(ctx, 20*time.Millisecond) {
			var size, resident int
			b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.PID()))
			if err != nil {
				continue
			}
			if _, err := fmt.Sscan(string(b), &size, &resident); err == nil && resident*os.Getpagesize() > killerRSS {
				p.Signal(syscall.SIGKILL)
				return
			}
		}
	}()
}

// quarantineLacks says which task of these connectors is not quarantined yet.
func quarantineLacks(c *harness.Cluster, names []string) string {
	for _, n := range c.Running() {
		v, err := n.TryView()
		if err != nil {
			continue // it has just died
		}
		for _, name := range names {
			if u, ok := v.Tasks()[name+"-0"]; !ok || u.State != "quarantined" {
				return fmt.Sprintf("%s is %q on %s: %s", name, u.State, u.Node, u.Reason)
			}
		}
		return ""
	}
	return "no node answers"
}

// waitQuarantined waits until the tasks of these connectors are quarantined, and returns
// the nodes that died before, of which there are at most so many.
func waitQuarantined(c *harness.Cluster, names []string, most int) (dead []*harness.Node) {
	c.T.Helper()
	harness.Eventually(c.T, func() string {
		dead = nil
		for _, n := range c.Nodes {
			if !n.IsRunning() {
				dead = append(dead, n)
			}
		}
		if len(dead) > most {
			c.T.Fatalf("%s have died, want %d nodes at most", ids(dead), most)
		}
		if why := quarantineLacks(c, names); why != "" {
			return fmt.Sprintf("%s have died, and %s", ids(dead), why)
		}
		for _, name := range names {
			if s := c.Running()[0].Status(name); len(s.Tasks) != 1 || s.Tasks[0].State != "FAILED" {
				return fmt.Sprintf("the status of %s is %s", name, s)
			}
		}
		return ""
	})
	return dead
}

var deathInTrace = regexp.MustCompile(`(\S+) at \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ, \S+ after it was started there`)

// namesTheDead wants the trace of a quarantined task to name the nodes and the times.
func namesTheDead(t testing.TB, s watch.Status, dead []*harness.Node) {
	t.Helper()
	var named []string
	for _, m := range deathInTrace.FindAllStringSubmatch(s.Tasks[0].Trace, -1) {
		named = append(named, strings.TrimPrefix(m[1], "("))
	}
	slices.Sort(named)
	if want := ids(dead); !slices.Equal(named, want) {
		t.Errorf("the trace names %s with times, want %s:\n%s", named, want, s.Tasks[0].Trace)
	}
	t.Log(s.Tasks[0].Trace)
}

// waitOthers waits until the one task of each of these connectors runs.
func waitOthers(c *harness.Cluster, configs map[string]map[string]string) {
	c.T.Helper()
	harness.Eventually(c.T, func() string {
		for name := range configs {
			if s := c.Running()[0].Status(name); s.String() != "RUNNING RUNNING" {
				return fmt.Sprintf("%s is %s: %s", name, s, s.Traces())
			}
		}
		v, err := c.Running()[0].TryView()
		if err != nil {
			return err.Error()
		}
		for name := range configs {
			if u := v.Tasks()[name+"-0"]; u.State != "assigned" || !slices.Contains(ids(c.Running()), u.Node) {
				return fmt.Sprintf("%s is %s on %q: %s", name, u.State, u.Node, u.Reason)
			}
		}
		return ""
	})
}
