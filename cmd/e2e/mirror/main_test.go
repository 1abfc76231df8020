// Package mirror tests MirrorMaker between real Kafka clusters. Each test compares the copy with its source.
package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

func TestMain(m *testing.M) {
	harness.Timeout = 2 * time.Minute // also in make proofs
	harness.Main(m)
}

// paths has the settings with which a task passes batches through, or copies single records.
var paths = map[string][]string{"batches": nil, "records": {"producer.override.compression.type", "lz4"}}

var codecs = []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
	kgo.Lz4Compression(), kgo.ZstdCompression()}

func startBroker(t *testing.T, opts ...kafkatest.Option) *kafkatest.Broker {
	return kafkatest.Start(t, append(opts, kafkatest.WithOwnClusterID(),
		kafkatest.WithProperty("auto.create.topics.enable", "false"),
		kafkatest.WithProperty("log.cleaner.backoff.ms", "200"))...)
}

// node is a worker on the shared broker that a test can replace.
type node struct {
	*harness.Worker
	kafka string
	props map[string]string
}

func startNode(t *testing.T, extra ...string) *node {
	n := &node{kafka: kafkatest.Shared(t).Addr()}
	n.props = harness.DistributedProps(t, n.kafka, slices.Concat([]string{"offset.flush.interval.ms", "1000",
		"gossip.enable", "false", "failover.quarantine.window.ms", "0"}, extra)...)
	n.Worker = harness.StartWorker(t, n.props)
	return n
}

func (n *node) crash() {
	n.Kill()
	n.Worker = harness.StartWorker(n.T, n.props)
}

// side is a topic in one cluster.
type side struct {
	t           *testing.T
	addr, topic string
	client      *kgo.Client
	admin       *kadm.Client
}

func newSide(t *testing.T, addr, topic string) side {
	client := harness.KafkaClient(t, addr, kgo.MetadataMinAge(10*time.Millisecond))
	return side{t, addr, topic, client, kadm.NewClient(client)}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var sequence atomic.Int64

// next returns distinct records for partition 0. Some have a null or empty part, or repeated headers.
func (s side) next(n int) (records []*kgo.Record) {
	for range n {
		i := sequence.Add(1)
		r := &kgo.Record{Topic: s.topic, Key: fmt.Append(nil, i),
			Timestamp: time.Now().Add(-time.Duration(i%7) * time.Second),
			Value:     fmt.Appendf(nil, "%x", slices.Repeat([]int64{i * 2654435761}, 8))}
		switch i % 10 {
		case 1:
			r.Value = nil
		case 2:
			r.Value = []byte{}
		case 3:
			r.Headers = []kgo.RecordHeader{{Key: "h", Value: r.Key}, {Key: "a"}, {Key: "h", Value: []byte{}}}
		}
		records = append(records, r)
	}
	return records
}

func (s side) producer(opts ...kgo.Opt) *kgo.Client {
	return harness.KafkaClient(s.t, s.addr, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

func (s side) send(records []*kgo.Record, opts ...kgo.Opt) {
	s.t.Helper()
	client := s.producer(opts...)
	defer client.Close()
	must(s.t, client.ProduceSync(harness.Context(s.t), records...).FirstErr())
}

func (s side) produce(n int) { s.send(s.next(n)) }

// transact writes a transaction of ten records for each outcome. Each takes 11 offsets.
func (s side) transact(outcomes ...kgo.TransactionEndTry) {
	s.t.Helper()
	want := s.end() + 11*int64(len(outcomes))
	client, ctx := s.producer(kgo.TransactionalID(s.topic)), harness.Context(s.t)
	defer client.Close()
	for _, outcome := range outcomes {
		must(s.t, client.BeginTransaction())
		must(s.t, client.ProduceSync(ctx, s.next(10)...).FirstErr())
		must(s.t, client.EndTransaction(ctx, outcome))
	}
	s.waitEnd(want)
}

// load writes small and large batches with every codec until stop is called.
func (s side) load(partitions int) (stop func()) {
	var clients []*kgo.Client
	for _, codec := range codecs {
		clients = append(clients, s.producer(kgo.ProducerBatchCompression(codec)))
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			records := s.next([]int{1, 2, 3, 1, 5, 1, 200}[i%7])
			for _, r := range records {
				r.Partition = int32(i % partitions)
			}
			if err := clients[i%len(clients)].ProduceSync(s.t.Context(), records...).FirstErr(); err != nil {
				s.t.Error(err)
			}
			harness.Sleep(ctx, 30*time.Millisecond)
		}
	})
	s.t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

// end returns the end of partition 0, or a negative number if it has none.
func (s side) end() int64 {
	ends, _ := s.admin.ListEndOffsets(harness.Context(s.t), s.topic)
	if end, ok := ends.Lookup(s.topic, 0); ok {
		return end.Offset
	}
	return -1
}

func (s side) waitEnd(least int64) {
	s.t.Helper()
	harness.Eventually(s.t, func() string { return unless(s.end() >= least, "%s ends before %d", s.topic, least) })
}

func unless(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

func (s side) records() []*kgo.Record {
	s.t.Helper()
	s.waitEnd(0)
	records := harness.RecordsNow(s.t, s.addr, s.topic, harness.CommittedOnly())
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) })
	return records
}

// texts returns all that a copy must keep of each record.
func texts(records []*kgo.Record) (out []string) {
	for _, r := range records {
		out = append(out, fmt.Sprintf("%d %d %s %t %s %t %#v", r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Key == nil,
			r.Value, r.Value == nil, r.Headers))
	}
	return out
}

// remaining returns the records of partition 0 that a group at an offset has still to read.
func remaining(records []*kgo.Record, offset int64) []string {
	return texts(slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool {
		return r.Partition != 0 || r.Offset < offset
	}))
}

func (s side) waitRecords(want []string) {
	s.t.Helper()
	harness.Eventually(s.t, func() string {
		got := texts(s.records())
		if len(got) >= len(want) && !slices.Equal(got, want) {
			s.t.Fatalf("%s has %d records that differ from the expected %d", s.topic, len(got), len(want))
		}
		return unless(len(got) == len(want), "%s has %d of %d records", s.topic, len(got), len(want))
	})
}

func (s side) at(offset int64) (o kadm.Offsets) {
	o.AddOffset(s.topic, 0, offset, -1)
	return o
}

func (s side) commit(group string, offset int64) {
	s.t.Helper()
	must(s.t, s.admin.CommitAllOffsets(harness.Context(s.t), group, s.at(offset)))
}

func (s side) committed(group string) int64 {
	offsets, _ := s.admin.FetchOffsets(harness.Context(s.t), group)
	if o, ok := offsets.Lookup(s.topic, 0); ok {
		return o.At
	}
	return -1
}

func (s side) waitCommitted(group string, want int64) {
	s.t.Helper()
	harness.Eventually(s.t, func() string {
		got := s.committed(group)
		return unless(got == want, "%s is at %d, want %d", group, got, want)
	})
}

func (s side) alter(keyValues ...string) {
	s.t.Helper()
	var changes []kadm.AlterConfig
	for name, value := range harness.Pairs(keyValues) {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	results, err := s.admin.AlterTopicConfigs(harness.Context(s.t), changes, s.topic)
	must(s.t, err)
	must(s.t, results[0].Err)
}

// flow copies one topic. Its name is also the source connector's, the topic's and the source's alias.
type flow struct {
	*node
	t              *testing.T
	name           string
	source, target side
	config         map[string]string
}

// newFlow creates the source topic, and no connector.
func (n *node) newFlow(t *testing.T, from, to string, partitions int32, extra ...string) *flow {
	f := n.flowOf(t, from, to, extra...)
	harness.CreateTopic(t, from, f.name, partitions)
	return f
}

func (n *node) flowOf(t *testing.T, from, to string, extra ...string) *flow {
	name := harness.Unique("m")
	config := harness.Pairs(slices.Concat([]string{"topics", name, "groups", name + "-.*", "source.cluster.alias", name,
		"target.cluster.alias", "to-" + name, "source.cluster.bootstrap.servers", from,
		"target.cluster.bootstrap.servers", to, "producer.override.bootstrap.servers", to,
		"source.consumer.isolation.level", "read_committed", "heartbeats.replication.enabled", "false",
		"key.converter", mirroring.Converter, "value.converter", mirroring.Converter,
		"header.converter", mirroring.Converter}, quickSettings, extra))
	return &flow{n, t, name, newSide(t, from, name), newSide(t, to, name+"."+name), config}
}

var quickSettings = []string{"replication.factor", "1", "offset-syncs.topic.replication.factor", "1",
	"checkpoints.topic.replication.factor", "1", "heartbeats.topic.replication.factor", "1",
	"refresh.topics.interval.seconds", "1", "refresh.groups.interval.seconds", "1",
	"emit.checkpoints.interval.seconds", "1", "sync.group.offsets.interval.seconds", "1"}

func (f *flow) configOf(class string, extra ...string) map[string]string {
	return harness.With(maps.Clone(f.config), append(extra, "connector.class", mirroring.Package+class)...)
}

func (f *flow) start(extra ...string) { f.For(f.t).Put(f.name, f.configOf(mirroring.Source, extra...)) }

func (f *flow) startCheckpoints() {
	f.For(f.t).Put(f.name+"-groups", f.configOf(mirroring.Checkpoint, "sync.group.offsets.enabled", "true"))
}

// troupe runs a command on the source connector, and checks its exit code and a part of its output.
func (f *flow) troupe(code int, text string, args ...string) {
	f.t.Helper()
	f.For(f.t).Manage(code, text, append(args, f.name)...)
}

func (f *flow) get(path string, into any) {
	f.t.Helper()
	must(f.t, json.Unmarshal([]byte(f.For(f.t).Request(200, "GET", harness.ConnectorPath(f.name)+path, nil)), into))
}

func (f *flow) status() (s mirroring.Status) {
	f.t.Helper()
	f.get("/mirror", &s)
	return s
}

// settle waits until the stored offsets have reached the source's ends.
func (f *flow) settle() {
	f.t.Helper()
	harness.Eventually(f.t, func() string {
		all := f.status().Partitions
		lags := slices.ContainsFunc(all, func(p mirroring.Partition) bool { return p.Position != p.End || p.Error != "" })
		return unless(len(all) > 0 && !lags, "%+v %s", all, f.For(f.t).Status(f.name).Traces())
	})
}

// compare waits for the copy, which must equal the source and have no finding.
func (f *flow) compare() {
	f.t.Helper()
	f.settle()
	f.target.waitRecords(texts(f.source.records()))
	f.waitFindings()
}

// waitFindings waits until the connector has exactly these findings, each as "code" or "code first-last".
func (f *flow) waitFindings(want ...string) {
	f.t.Helper()
	harness.Eventually(f.t, func() string {
		var why cluster.Explanation
		var got []string
		f.get("/explain", &why)
		for _, e := range why.Findings {
			if got = append(got, e.Code); e.Offsets != nil {
				got[len(got)-1] += fmt.Sprintf(" %d-%d", e.Offsets.First, e.Offsets.Last)
			}
		}
		return unless(slices.Equal(got, want), "the findings are %v, want %v: %+v", got, want, why)
	})
}

// waitWhy waits until the connector's explanation has all these texts.
func (f *flow) waitWhy(texts ...string) {
	f.t.Helper()
	harness.Eventually(f.t, func() string {
		why := f.For(f.t).Request(200, "GET", harness.ConnectorPath(f.name)+"/explain", nil)
		lacks := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(why, text) })
		return unless(!lacks, "want %q in %s", texts, why)
	})
}

func (f *flow) group(offset int64) string { return fmt.Sprintf("%s-%d", f.name, offset) }

// placeGroups creates a source group at each offset of partition 0.
func (f *flow) placeGroups(offsets ...int64) []int64 {
	for _, offset := range offsets {
		f.source.commit(f.group(offset), offset)
	}
	return offsets
}

// checkGroups waits until each group has exactly its remaining records at the target.
func (f *flow) checkGroups(offsets ...int64) {
	f.t.Helper()
	source, target := f.source.records(), f.target.records()
	for _, offset := range offsets {
		want := remaining(source, offset)
		harness.Eventually(f.t, func() string {
			at := f.target.committed(f.group(offset))
			got := remaining(target, at)
			if len(got) < len(want) {
				f.t.Fatalf("the offset %d became %d, which skips records", offset, at)
			}
			return unless(at >= 0 && slices.Equal(got, want), "the offset %d became %d", offset, at)
		})
	}
}

// onEachPath runs a test for a new flow on each path, and deletes its connectors afterwards.
func (n *node) onEachPath(t *testing.T, name, from, to string, test func(f *flow)) {
	for path, settings := range paths {
		t.Run(name+"/"+path, func(t *testing.T) {
			t.Parallel()
			f := n.newFlow(t, from, to, 1, settings...)
			defer f.For(t).Manage(0, "", "delete", "--yes", f.name+"*")
			test(f)
		})
	}
}
