package jvm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// pluginKillsEnv is how many rows TestPluginKillsLong changes.
const pluginKillsEnv = "TROUPE_PLUGIN_KILLS"

// jvm returns the last JVM that a task's node has started for its plugin, and how many it
// started.
func (k *copied) jvm(connector string) (node *harness.Node, pid, started int) {
	k.t.Helper()
	harness.EventuallyIn(k.t, 2*time.Minute, func() string { return k.c.Problem(2, false) })
	node = k.c.Node(k.c.Running()[0].View().Tasks()[connector+"-0"].Node)
	plugin := "connector-postgres"
	if connector == k.sink {
		plugin = "connector-jdbc"
	}
	for _, m := range harness.PluginJVM.FindAllStringSubmatch(node.Log(), -1) {
		if strings.Contains(m[1], plugin) || m[1] == "node" {
			pid, _ = strconv.Atoi(m[2])
			started++
		}
	}
	if pid == 0 {
		k.t.Fatalf("%s has no JVM on %s", connector, node.ID)
	}
	return node, pid, started
}

// signal sends a signal to a JVM, if it is still there.
func (k *copied) signal(pid int, s syscall.Signal) {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // none: it has ended
	if bytes.Contains(line, []byte("io.troupe.host.ConnectDistributed")) {
		if err := syscall.Kill(pid, s); err != nil {
			k.t.Fatal(err)
		}
	}
}

// afterJVM waits until a task runs in another JVM, and returns how long that took.
func (k *copied) afterJVM(connector string, started int, since time.Time) time.Duration {
	k.t.Helper()
	harness.EventuallyIn(k.t, 2*time.Minute, func() string {
		if _, _, n := k.jvm(connector); n == started {
			return "no other JVM was started for " + connector
		}
		return k.c.Problem(2, false)
	})
	return time.Since(since)
}

// killJVM kills the JVM of a task. On an idle machine it runs again within ten seconds.
func (k *copied) killJVM(connector string) string {
	_, pid, started := k.jvm(connector)
	at := time.Now()
	k.signal(pid, syscall.SIGKILL)
	took := k.afterJVM(connector, started, at)
	tier.Within(k.t, "the restart of "+connector, took, 10*time.Second)
	return fmt.Sprintf("running after %.1f s", took.Seconds())
}

// killNode kills the node that has a task, and starts it again as a service manager does.
func (k *copied) killNode(connector string) string {
	node, _, _ := k.jvm(connector)
	at := node.Crash()
	harness.EventuallyIn(k.t, time.Minute, func() string { return k.c.Problem(2, false) })
	took := time.Since(at)
	node.Launch()
	node.WaitReady()
	return fmt.Sprintf("running elsewhere after %.1f s", took.Seconds())
}

// TestPluginKills copies a table with Debezium's connectors through a cluster, exactly once,
// while nodes are killed. TestDebezium and TestDebeziumSink kill JVMs.
func TestPluginKills(t *testing.T) {
	tier.Proof(t)
	path, db := harness.FetchPlugin(t, debeziumPostgres)+","+harness.FetchPlugin(t, debeziumJDBC), newCaptureDB(t)
	// One JVM a node and the quick compiler spare time.
	c := harness.StartCluster(t, 2, "exactly.once.source.support", "enabled", "plugin.path", path,
		"plugin.host.libs", harness.PluginLibs(t), "plugin.host.isolation", "node",
		"plugin.host.options", harness.QuickJIT)
	k := &copied{t: t, rng: rand.New(rand.NewPCG(tier.Seed(t), 0)), from: db, to: db, first: 1000, c: c}
	k.startCopy(db.server.Port, db.server.Port)
	k.during(10000, []step{
		{"kill -9 the node of the source", func() string { return k.killNode(k.source) }},
		{"kill -9 the node of the sink", func() string { return k.killNode(k.sink) }},
	})
	k.finish()
	k.once()
}

// TestPluginKillsLong is TestPluginKills with more rows. It kills, stops and cuts off everything that
// takes part.
func TestPluginKillsLong(t *testing.T) {
	tier.Proof(t)
	rows := int64(harness.IntFromEnv(t, pluginKillsEnv, 100_000))
	seed := tier.Seed(t)
	path, libs := harness.FetchPlugin(t, debeziumPostgres)+","+harness.FetchPlugin(t, debeziumJDBC), harness.PluginLibs(t)
	from := openCaptureDB(t, dbtest.Start(t, dbtest.KindPostgreSQL, "wal_level=logical"))
	to := openCaptureDB(t, dbtest.Start(t, dbtest.KindPostgreSQL))
	broker := kafkatest.Start(t)
	toSource, toTarget := proxyOf(t, from.server.Port), proxyOf(t, to.server.Port)

	files := filepath.Join(t.TempDir(), "files") // of the JVMs
	if err := os.Mkdir(files, 0o700); err != nil {
		t.Fatal(err)
	}
	c := &harness.Cluster{T: t, Addr: broker.Addr(), Group: harness.Unique("cluster")}
	for range 3 {
		n := c.Add("exactly.once.source.support", "enabled", "plugin.path", path, "plugin.host.libs", libs)
		n.Env = []string{"TMPDIR=" + files}
		n.Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	c.WaitFormed()
	k := &copied{t: t, rng: rand.New(rand.NewPCG(seed, 0)), from: from, to: to, first: int(rows/10) + 1, c: c}
	k.startCopy(port(toSource), port(toTarget))

	steps := []step{
		{"kill -9 the JVM of the source", func() string { return k.killJVM(k.source) }},
		{"kill -9 the JVM of the sink", func() string { return k.killJVM(k.sink) }},
		{"kill -9 the node of the source", func() string { return k.killNode(k.source) }},
		{"kill -9 the node of the sink", func() string { return k.killNode(k.sink) }},
		{"kill -9 the database of the source", func() string { return k.killDatabase(from) }},
		{"kill -9 the database of the sink", func() string { return k.killDatabase(to) }},
		{"kill -9 the broker", func() string {
			if err := broker.Kill(); err != nil {
				t.Fatal(err)
			}
			return back(5*time.Second, func() {
				if err := broker.Restart(t.Context()); err != nil {
					t.Fatal(err)
				}
			})
		}},
		{"stop the JVM of the source for 10 s", func() string { return k.stopJVM(k.source, 10*time.Second) }},
		{"stop the JVM of the source for a minute", func() string { return k.stopJVM(k.source, time.Minute) }},
		{"stop the JVM of the sink for a minute", func() string { return k.stopJVM(k.sink, time.Minute) }},
		{"cut the source off its database", func() string { toSource.Cut(); return back(30*time.Second, toSource.Open) }},
		{"cut the sink off its database", func() string { toTarget.Cut(); return back(30*time.Second, toTarget.Open) }},
		{"a connector without memory", k.hungry},
		{"no place for the files of JVMs", func() string { return k.noPlace(files) }},
	}
	k.rng.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	k.during(rows, steps)
	k.finish()
	k.once()
}

// back ends an outage after some time.
func back(after time.Duration, end func()) string {
	begun := time.Now()
	time.Sleep(after)
	end()
	return fmt.Sprintf("back after %.1f s", time.Since(begun).Seconds())
}

// proxyOf stands before a port.
func proxyOf(t *testing.T, port int) *tcptest.Proxy {
	t.Helper()
	return tcptest.StartProxy(t, "127.0.0.1:"+strconv.Itoa(port))
}

func port(p *tcptest.Proxy) int {
	n, _ := strconv.Atoi(p.Port())
	return n
}

// killDatabase kills the first process of a server; the others end by themselves.
func (k *copied) killDatabase(db *captureDB) string {
	file, err := os.ReadFile(filepath.Join(db.server.Dir, "data", "postmaster.pid"))
	if err != nil {
		k.t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(file), "\n")
	pid, err := strconv.Atoi(first)
	if err == nil {
		err = syscall.Kill(pid, syscall.SIGKILL)
	}
	if err != nil {
		k.t.Fatal(err)
	}
	db.server.Kill() // waits for its end
	return back(2*time.Second, func() {
		harness.Eventually(k.t, func() string { // the others hold its memory until they have ended
			if err := db.server.Start(k.t.Context()); err != nil {
				return err.Error()
			}
			return ""
		})
	})
}

// stopJVM halts a JVM for a while. One that halts for long is replaced meanwhile.
func (k *copied) stopJVM(connector string, d time.Duration) string {
	_, pid, started := k.jvm(connector)
	at := time.Now()
	k.signal(pid, syscall.SIGSTOP)
	if d < 30*time.Second {
		time.Sleep(d)
		k.signal(pid, syscall.SIGCONT)
		if _, _, n := k.jvm(connector); n != started {
			k.t.Errorf("a JVM that stood still for %v was replaced", d)
		}
		return "it goes on"
	}
	took := k.afterJVM(connector, started, at)
	time.Sleep(time.Until(at.Add(d)))
	k.signal(pid, syscall.SIGCONT)
	return fmt.Sprintf("running in another one after %.1f s", took.Seconds())
}

// hungry creates a connector whose JVM has too little memory for its rows. The others don't
// notice.
func (k *copied) hungry() string {
	_, source, _ := k.jvm(k.source)
	_, sink, _ := k.jvm(k.sink)
	k.from.execute("CREATE TABLE large (id INT PRIMARY KEY, text TEXT)")
	k.from.execute("INSERT INTO large SELECT i, repeat(md5(i::text), 32768) FROM generate_series(1, 100) i")
	name := k.source + "-hungry"
	k.create(name, k.from.connector(name, "large", "hungry", "plugin.host.memory", "40m", "plugin.host.isolation", "connector"))
	node := k.c.Running()[0]
	at := time.Now()
	harness.EventuallyIn(k.t, 3*time.Minute, func() string {
		s := node.Status(name)
		if strings.Contains(s.Traces(), "ran out of memory. Raise plugin.host.memory") {
			return ""
		}
		return fmt.Sprintf("%s is %s: %s", name, s, s.Traces())
	})
	took := time.Since(at)
	node.Request(204, "DELETE", "/connectors/"+name, nil)
	for _, pid := range []int{source, sink} {
		if err := syscall.Kill(pid, 0); err != nil {
			k.t.Errorf("another connector has lost its JVM: %v", err)
		}
	}
	return fmt.Sprintf("it said so after %.1f s, and the others go on", took.Seconds())
}

// noPlace takes the folder away in which JVMs have their files, and kills one.
func (k *copied) noPlace(files string) string {
	node, pid, started := k.jvm(k.source)
	if err := os.Rename(files, files+".away"); err != nil {
		k.t.Fatal(err)
	}
	k.signal(pid, syscall.SIGKILL)
	node.WaitLog("The JVM of the plugin can't have its files")
	at := time.Now()
	time.Sleep(5 * time.Second)
	if err := os.Rename(files+".away", files); err != nil {
		k.t.Fatal(err)
	}
	return fmt.Sprintf("running after %.1f s, 5 of them without a place", k.afterJVM(k.source, started, at).Seconds())
}
