package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func fetchJava(t *testing.T) kafkatest.MirrorMaker {
	tier.Proof(t)
	java, err := kafkatest.FetchMirrorMaker(t.Context())
	kafkatest.Check(t, err)
	return java
}

func runJava(t *testing.T, java kafkatest.MirrorMaker, args ...string) *harness.Command {
	p, err := java.Run(t.TempDir(), nil, args...)
	must(t, err)
	t.Cleanup(p.Kill)
	return &harness.Command{T: t, Process: p}
}

// extend adds 522 offsets with 510 committed records, and waits for an equal copy.
func (f *flow) extend() {
	f.t.Helper()
	f.source.transact(kgo.TryAbort, kgo.TryCommit)
	f.source.produce(500)
	f.target.waitRecords(texts(f.source.records()))
}

// TestTakeoverInConnect alternates the workers of one cluster. Each side's checkpoint connector also translates the
// other side's copy.
func TestTakeoverInConnect(t *testing.T) {
	java := fetchJava(t)
	from, beside := startBroker(t).Addr(), startNode(t)
	props := harness.DistributedProps(t, beside.kafka, "plugin.path", java.PluginPath, "plugin.discovery", "service_load",
		"troupe.plugin.prefer", "native", "scheduled.rebalance.max.delay.ms", "0")
	turns := harness.Takeover{T: t, File: harness.WriteProps(t, props), URL: props["listeners"]}
	n := &node{Worker: turns.KafkaConnect()}
	f := n.newFlow(t, from, beside.kafka, 1)
	f.start()
	f.extend()
	beside.Put("groups", f.configOf(mirroring.Checkpoint, "sync.group.offsets.enabled", "true"))
	f.checkGroups(f.placeGroups(0, 5, 21, 333, 522)...)
	turns.StopJava(n.Worker)

	n.Worker = turns.Troupe()
	f.extend()
	f.compare()
	f.waitWhy("passes batches through")
	f.checkGroups(f.placeGroups(444, 530, 777)...)
	n.Shutdown()

	n.Worker = turns.KafkaConnect()
	f.extend()
	f.checkGroups(f.placeGroups(888, 1300)...)

	ours := beside.newFlow(t, from, beside.kafka, 1)
	ours.start()
	ours.extend()
	ours.placeGroups(522)
	n.Put("groups", ours.configOf(mirroring.Checkpoint, "sync.group.offsets.enabled", "true"))
	ours.checkGroups(522)
}

// writeFile writes a MirrorMaker file with a port for each flow, and returns it with the first flow's URL.
func writeFile(t *testing.T, flows int, settings ...string) (file, url string) {
	harness.Eventually(t, func() string {
		ports, err := tcptest.FreePorts(flows)
		must(t, err)
		url = fmt.Sprintf("http://127.0.0.1:%d", slices.Min(ports))
		return unless(slices.Max(ports)-slices.Min(ports) == flows-1, "the ports %v are not consecutive", ports)
	})
	return harness.WriteProps(t, harness.Pairs(slices.Concat(quickSettings, settings, []string{"listeners", url,
		"sync.group.offsets.enabled", "true", "offset.storage.partitions", "1", "status.storage.partitions", "1",
		"offset.storage.replication.factor", "1", "status.storage.replication.factor", "1",
		"config.storage.replication.factor", "1"}))), url
}

func runFile(t *testing.T, file, url string) *harness.Worker {
	w := &harness.Worker{Command: harness.RunTroupe(t, nil, "mirror", "run", file), URL: url}
	w.WaitReady()
	return w
}

func TestTakeoverOfFile(t *testing.T) {
	java, source := fetchJava(t), startBroker(t)
	f := new(node).newFlow(t, source.Addr(), kafkatest.Shared(t).Addr(), 1)
	a := f.name
	file, url := writeFile(t, 2, "clusters", a+",b", a+".bootstrap.servers", f.source.addr,
		"b.bootstrap.servers", f.target.addr, a+"->b.enabled", "true", a+".consumer.isolation.level", "read_committed",
		"plugin.discovery", "service_load", "b.plugin.discovery", "service_load", a+".plugin.discovery", "service_load")
	f.placeGroups(0)
	first := runJava(t, java, kafkatest.MirrorMakerMain, file)
	f.extend()
	must(t, first.Stop(harness.Timeout))

	w := runFile(t, file, url)
	f.extend()
	f.checkGroups(f.placeGroups(333, 777)...)
	beats := newSide(t, f.target.addr, a+".heartbeats")
	beats.waitEnd(beats.end() + 3)
	if records := beats.records(); !slices.Equal(records[0].Key, records[len(records)-1].Key) {
		t.Errorf("the heartbeats have the keys %q and %q", records[0].Key, records[len(records)-1].Key)
	}
	w.Manage(0, "exact", "mirror", "status")
	runJava(t, java, "cmd/e2e/mirror/testdata/Translate.java", f.target.addr, a, f.group(777)).
		WaitLog("translated "+f.target.topic+"-0 to 753.", "hops 1.")
	w.Shutdown()

	last := runJava(t, java, kafkatest.MirrorMakerMain, file)
	f.extend()
	must(t, last.Stop(harness.Timeout))

	// The flow into a lost cluster must not keep the other one from starting.
	must(t, source.Kill())
	w = runFile(t, file, url)
	w.Manage(0, "checkpoint from", "mirror", "cutover", "--force")
	w.WaitLog("waits for its target")
	w.Shutdown()
}

// TestCircles runs a two-way flow and a ring of three clusters. No record may return to its cluster.
func TestCircles(t *testing.T) {
	tier.Proof(t)
	addrs := map[string]string{"a": startBroker(t).Addr(), "b": startBroker(t).Addr(), "c": startBroker(t).Addr()}
	settings := []string{"clusters", "a,b,c", "emit.heartbeats.enabled", "false", "a->b.enabled", "true",
		"b->a.enabled", "true", "b->c.enabled", "true", "c->a.enabled", "true"}
	for alias, addr := range addrs {
		settings = append(settings, alias+".bootstrap.servers", addr)
		harness.CreateTopic(t, addr, "t", 1)
		newSide(t, addr, "t").produce(20)
	}
	file, url := writeFile(t, 4, settings...)
	w := runFile(t, file, url)
	for _, flow := range []struct{ name, copies string }{{"a->b", "a.c.t a.t"}, {"b->a", "b.t"}, {"b->c", "b.a.t b.t"},
		{"c->a", "c.b.t c.t"}, {"a->b", "a.c.t a.t"}, {"b->a", "b.t"}} {
		var want []string
		for topic := range strings.FieldsSeq(flow.copies) {
			origin := topic[len(topic)-3 : len(topic)-2]
			newSide(t, addrs[flow.name[3:]], topic).waitRecords(texts(newSide(t, addrs[origin], "t").records()))
			want = append(want, topic[2:]+"-0")
		}
		got := strings.Fields(w.Manage(0, "", "mirror", "status", "--flow", flow.name, "-o", "name"))
		if !slices.Equal(got, want) {
			t.Errorf("%s copies %v, want %v", flow.name, got, want)
		}
	}
	w.Shutdown()
}

// TestFileOnTwoNodes copies exactly once, and continues when the first node dies.
func TestFileOnTwoNodes(t *testing.T) {
	tier.Proof(t)
	f := new(node).newFlow(t, startBroker(t).Addr(), kafkatest.Shared(t).Addr(), 2)
	var nodes [2]*harness.Worker
	for i := range nodes {
		file, url := writeFile(t, 1, "clusters", f.name+",b", f.name+".bootstrap.servers", f.source.addr,
			"b.bootstrap.servers", f.target.addr, f.name+"->b.enabled", "true", "emit.heartbeats.enabled", "false",
			f.name+".consumer.isolation.level", "read_committed", "b.exactly.once.source.support", "enabled",
			"dedicated.mode.enable.internal.rest", "true", "tasks.max", "2")
		nodes[i] = runFile(t, file, url)
	}
	stop := f.source.load(2)
	f.target.waitEnd(1000)
	nodes[1].WaitState(mirroring.Source, "RUNNING RUNNING RUNNING")
	nodes[0].Kill()
	stop()
	f.extend()
	f.checkGroups(f.placeGroups(500, f.source.end()-5)...)
}
