//go:build linux

package proofs

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// chaosEnv sets for how long TestChaos starts new rounds: 1h by default. With 0 it runs one round.
const chaosEnv = "TROUPE_CHAOS"

// chaosPatience is how long a cluster may take to recover.
const chaosPatience = 5 * time.Minute

// TestChaos has records go from sources through topics into sinks while everything around them
// breaks. It runs in rounds, each with three nodes, three brokers and a check of its own. The seed
// of a round decides its faults and its mode: an even one is exactly once, an odd one at least once.
//
// A round has each kind of fault once.
func TestChaos(t *testing.T) {
	tier.Proof(t)
	length, err := time.ParseDuration(cmp.Or(os.Getenv(chaosEnv), "1h"))
	if err != nil {
		t.Fatalf("%s: %v", chaosEnv, err)
	}
	harness.Patient(t, chaosPatience) // it judges data, not time
	plugins := harness.NumbersPlugin(t)
	seed, end := tier.Seed(t), time.Now().Add(length)
	for more := true; more; more = time.Now().Before(end) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := &chaos{seed: seed, once: seed%2 == 0, hits: make(map[string]int)}
			defer c.report(t, time.Now())
			c.start(t, plugins)
			c.storm()
			c.check()
		})
		seed++
	}
}

// chaos is a round: a cluster, the servers that it needs, and the flows that it runs.
type chaos struct {
	*harness.Cluster
	seed uint64
	once bool

	kafka    *chaosKafka
	registry *tcptest.Proxy
	dir      string // of inputs and outputs
	flows    []*chaosFlow
	configs  map[string]map[string]string

	hits    map[string]int // faults by kind
	results []string
}

func (c *chaos) start(t *testing.T, plugins string) {
	c.dir = t.TempDir()
	c.kafka = startChaosKafka(t)
	schemas, err := devregistry.New("")
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(schemas)
	t.Cleanup(server.Close)
	c.registry = tcptest.StartProxy(t, server.Listener.Addr().String())

	c.Cluster = &harness.Cluster{T: t, Addr: c.kafka.Bootstrap(), Group: "chaos"}
	// one marker a transaction
	settings := []string{"bootstrap.servers", strings.Join(c.kafka.seeds, ","), "offset.storage.partitions", "1",
		"consumer.isolation.level", "read_committed",
		"plugin.path", plugins, "plugin.host.libs", harness.PluginProps(t, c.Addr, plugins)["plugin.host.libs"], "plugin.host.options", "-XX:TieredStopAtLevel=1",
		"task.restart.max", "1000000", // nobody's tasks crash as often as these
		// All timeouts are below pastTimeouts.
		"consumer.session.timeout.ms", "6000", "consumer.heartbeat.interval.ms", "1000", "consumer.max.poll.interval.ms", "30000",
		"producer.request.timeout.ms", "10000", "producer.delivery.timeout.ms", "20000", "producer.max.block.ms", "20000", "plugin.call.timeout.ms", "30000"}
	settings = append(settings, harness.ReplicationSettings()...)
	if c.once {
		settings = append(settings, "exactly.once.source.support", "enabled", "producer.transaction.timeout.ms", "20000")
	}
	for range 3 {
		c.Add(append(settings, "node.state.dir", t.TempDir())...).Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	c.configs = make(map[string]map[string]string)
	c.flows = []*chaosFlow{c.linesFlow(), c.rowsFlow(), c.javaFlow(), c.probeFlow()}
	for _, name := range c.connectors() {
		c.insist("PUT", harness.ConnectorPath(name)+"/config", c.configs[name])
	}
	c.waitAllRun()
}

func (c *chaos) connectors() []string { return slices.Sorted(maps.Keys(c.configs)) }

// storm has one fault after the other, while the input files grow. It does not wait until the
// cluster has recovered from one before it begins the next.
func (c *chaos) storm() {
	over := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		rng := rand.New(rand.NewPCG(c.seed, 0))
		for {
			select {
			case <-over:
				return
			case <-time.After(100 * time.Millisecond):
				for _, f := range c.flows {
					f.grow(c.T, rng)
				}
			}
		}
	})
	defer writing.Wait()
	defer close(over)
	begun := time.Now()
	for i, kind := range c.plan() {
		// Each has its own numbers, so that the timing of one does not change the next.
		f := &chaosFault{c, rand.New(rand.NewPCG(c.seed, uint64(1+i)))}
		time.Sleep(f.length() / 2)
		c.T.Logf("%s, at %3.0f s: %s", time.Now().Format("15:04:05.000"), time.Since(begun).Seconds(), kind.name)
		c.revive()
		if kind.do(f) {
			c.hits[kind.name]++
		} else {
			c.hits[kind.name+" (no effect seen)"]++
		}
	}
}

// revive starts the nodes again that have given up their start for want of Kafka, as a service
// manager would. No node may end by itself for another reason.
func (c *chaos) revive() {
	for _, n := range c.Nodes {
		if n.IsRunning() {
			continue
		}
		_, why, _ := strings.Cut("\n"+n.Log(), "\ntroupe: ")
		if !c.kafka.explainsExit(n, why) {
			c.T.Fatalf("node %s has ended by itself: %v %s", n.ID, n.Err(), why)
		}
		c.T.Logf("    %s is started again: %.100s", n.ID, why)
		n.Launch()
	}
}

// insist sends a request to one node after the other until it has succeeded.
func (c *chaos) insist(method, path string, body any) (answer string) {
	c.T.Helper()
	turn := 0
	c.await(func() string {
		turn++
		code, text, err := c.Nodes[turn%len(c.Nodes)].Try(method, path, body)
		if answer = text; err != nil || code/100 != 2 {
			return fmt.Sprint(method, " ", path, ": ", code, " ", text, " ", err)
		}
		return ""
	})
	return answer
}

// change changes settings of a connector.
func (c *chaos) change(name string, settings ...string) {
	c.T.Helper()
	c.configs[name] = harness.With(c.configs[name], settings...)
	c.insist("PUT", harness.ConnectorPath(name)+"/config", c.configs[name])
}

// await is [harness.Eventually] for expensive checks.
func (c *chaos) await(look func() string) {
	c.T.Helper()
	harness.EventuallyIn(c.T, chaosPatience, func() string {
		c.revive()
		why := look()
		if why != "" {
			time.Sleep(300 * time.Millisecond)
		}
		return why
	})
}

// report prints what the round has done. Of one that failed it keeps the files beside the logs.
func (c *chaos) report(t *testing.T, begun time.Time) {
	if t.Skipped() {
		return
	}
	mode, verdict := "at least once", "passed"
	if c.once {
		mode = "exactly once"
	}
	if t.Failed() {
		verdict = "FAILED"
		if dir := os.Getenv(harness.LogsEnv); dir != "" && c.kafka != nil {
			for id := 1; id <= kafkatest.Brokers; id++ {
				harness.KeepLog(t, c.kafka.Broker(id).LogFile())
			}
			if err := os.CopyFS(filepath.Join(dir, harness.Unique(fmt.Sprint("TestChaos_seed_", c.seed, "-files"))), os.DirFS(c.dir)); err != nil {
				t.Log(err)
			}
		}
	}
	var faults []string
	for _, kind := range slices.Sorted(maps.Keys(c.hits)) {
		faults = append(faults, fmt.Sprint(c.hits[kind], " × ", kind))
	}
	t.Logf("ROUND %d, %s: %s after %s; again: SEED=%d LENGTH=0 make chaos\nfaults: %s\n%s", c.seed, mode, verdict,
		time.Since(begun).Round(time.Second), c.seed, strings.Join(faults, "; "), strings.Join(c.results, "\n"))
}
