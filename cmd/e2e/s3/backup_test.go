package s3

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// backup is an archive of random records. The last partition stays empty.
type backup struct {
	*archive
	random *rand.Rand
	writer *kgo.Client
	props  map[string]string
	node   *harness.Worker
}

// newBackup starts a worker with the variables env.
func newBackup(t *testing.T, env ...string) *backup {
	b := &backup{archive: newArchive(t, "", 4), random: rand.New(rand.NewPCG(tier.Seed(t), 0))}
	b.writer = b.producer(kgo.TransactionalID(b.name))
	b.alterTopic(b.name, "retention.ms", "-1")
	b.props = harness.DistributedProps(t, b.kafka, "exactly.once.source.support", "enabled")
	b.node = harness.LaunchAs(t, kafkatest.ProcessSpec{Env: env}, "distributed", b.props)
	b.node.WaitReady()
	return b
}

func (b *backup) alterTopic(topic string, settings ...string) {
	var changes []kadm.AlterConfig
	for name, value := range harness.Pairs(settings) {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	results, err := kadm.NewClient(b.client).AlterTopicConfigs(harness.Context(b.t), changes, topic)
	must(b.t, err)
	must(b.t, results[0].Err)
}

// bytes returns nil, an empty slice, or up to limit random bytes.
func (b *backup) bytes(limit int) []byte {
	switch b.random.IntN(6) {
	case 0:
		return nil
	case 1:
		return []byte{}
	}
	out := make([]byte, 1+b.random.IntN(limit))
	for i := range out {
		out[i] = byte(b.random.Uint32())
	}
	return out
}

// transactions writes n transactions, and aborts every third. Keys repeat; a compacted topic refuses null ones.
func (b *backup) transactions(n int, nullKeys bool) {
	for i := range n {
		var records []*kgo.Record
		for range 30 + b.random.IntN(60) {
			r := &kgo.Record{Topic: b.name, Partition: b.random.Int32N(3), Key: b.bytes(1), Value: b.bytes(300),
				Timestamp: time.UnixMilli(max(b.random.Int64N(1.6e12)-1e11, -1))}
			if r.Key == nil && !nullKeys {
				r.Key = []byte("k")
			}
			for range b.random.IntN(4) {
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: []string{"", "h", "é"}[b.random.IntN(3)],
					Value: b.bytes(8)})
			}
			records = append(records, r)
		}
		must(b.t, b.writer.BeginTransaction())
		must(b.t, b.writer.ProduceSync(harness.Context(b.t), records...).FirstErr())
		must(b.t, b.writer.EndTransaction(harness.Context(b.t), i%3 != 1))
	}
}

// read returns the committed records of a topic as text, by partition and offset.
func (b *backup) read(topic string) (lines []string) {
	records := harness.ReadToEnd(b.t, b.kafka, topic, harness.CommittedOnly())
	slices.SortStableFunc(records, func(x, y *kgo.Record) int { return int(x.Partition - y.Partition) })
	for _, r := range records {
		if !r.Attrs.IsControl() {
			lines = append(lines, fmt.Sprintf("%d %d %#v %#v %#v", r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value,
				append([]kgo.RecordHeader{}, r.Headers...)))
		}
	}
	return lines
}

func (b *backup) put(name, class string, settings ...string) {
	b.node.Put(name, harness.With(map[string]string{"connector.class": "io.confluent.connect.s3." + class,
		"troupe.backup": "true", "tasks.max": "2", "s3.bucket.name": b.bucket.Name, "s3.region": s3test.Region,
		"store.url": b.bucket.URL, "aws.access.key.id": s3test.AccessKey, "aws.secret.access.key": s3test.SecretKey},
		settings...))
}

func (b *backup) startSink() {
	b.put(b.name, "S3SinkConnector", "topics", b.name, "flush.size", "17", ageSetting, "300")
}

// restore starts a source that has the name of its topic.
func (b *backup) restore(topic string, settings ...string) {
	b.put(topic, "source.S3SourceConnector", append(settings, "s3.poll.interval.ms", "200", "record.batch.max.size", "7",
		"transforms", "r", "transforms.r.type", "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.r.regex", ".+", "transforms.r.replacement", topic)...)
}

// killIn calls work, and kills the worker during one of the next requests of a kind.
func (b *backup) killIn(op s3test.Op, work func()) {
	held := b.responder.Inject(s3test.Fault{Ops: []s3test.Op{op}, Skip: b.random.IntN(5), Times: 1, Hold: true,
		Apply: op == s3test.PutObject && b.random.IntN(2) == 0})
	work()
	b.await(held.Reached(), b.node)
	b.node.Kill()
	b.responder.Clear()
	b.node = harness.StartWorker(b.t, b.props)
}

func (b *backup) findings(connector string) string {
	return b.node.Request(200, "GET", harness.ConnectorPath(connector)+"/findings", nil)
}

// compare waits until a restored topic equals the original, and checks the objects with an independent reader.
func (b *backup) compare(topic string) {
	var want []string
	harness.Eventually(b.t, func() string {
		topics, err := kadm.NewClient(b.client).ListTopics(harness.Context(b.t), topic)
		if n := len(topics[topic].Partitions); n != b.partitions {
			return fmt.Sprintf("the copy has %d partitions (%v): %s", n, err, b.node.Status(topic).Traces())
		}
		got := b.read(topic)
		if want = b.read(b.name); !slices.Equal(got, want) {
			return fmt.Sprintf("the %d restored records differ from the %d originals: %s", len(got), len(want),
				b.node.Status(topic).Traces())
		}
		return ""
	})
	for _, connector := range []string{b.name, topic} {
		if found := b.findings(connector); strings.Contains(found, `"code"`) {
			b.t.Errorf("%s has findings: %s", connector, found)
		}
	}
	rows := 0
	for _, content := range s3test.Read(b.t, b.objects()...) {
		rows += len(content.Rows(b.t))
	}
	if b.t.Logf("%d records in %d objects", rows, len(b.objects())); rows != len(want) {
		b.t.Errorf("the objects have %d records, want %d", rows, len(want))
	}
}

// TestBackup is the scenario of the gate: a restore into a missing topic, and into topics that cannot hold the records.
func TestBackup(t *testing.T) {
	harness.Parallel(t)
	// The comparison shows that a traced restore adds no headers.
	b := newBackup(t, "OTEL_TRACES_EXPORTER=console", "OTEL_TRACES_SAMPLER=always_on", "OTEL_BSP_SCHEDULE_DELAY=100")
	b.transactions(6, true)
	b.startSink()
	b.restore(b.name + "-copy")
	b.compare(b.name + "-copy")
	b.node.WaitLog(`"Name":"send`)

	small, stamping, expiring := b.name+"-small", b.name+"-stamping", b.name+"-expiring"
	harness.CreateTopic(t, b.kafka, small, 1)
	harness.CreateTopic(t, b.kafka, stamping, 4, "message.timestamp.type", "LogAppendTime")
	harness.CreateTopic(t, b.kafka, expiring, 4)
	for _, topic := range []string{small, stamping, expiring} {
		b.restore(topic)
	}
	foreign := b.name + "-foreign"
	b.restore(foreign, "troupe.allowed.topics", "orders.*")
	b.node.WaitTrace(foreign, "RUNNING FAILED FAILED", "the topic "+foreign+" is outside")
	harness.CreateTopic(t, b.kafka, foreign, 1) // fails if the restore has created it
	b.node.WaitTrace(small, "RUNNING FAILED FAILED", "only 1 of the original's 4 partitions")
	b.node.WaitTrace(stamping, "RUNNING FAILED FAILED", "LogAppendTime")
	tier.Eventually(t, "the finding", func() bool { return strings.Contains(b.findings(expiring), "restore_expires") })
}

// TestBackupLossBeforeItsFirstObject deletes records that the sink has read, long before a rotation is due.
func TestBackupLossBeforeItsFirstObject(t *testing.T) {
	harness.Parallel(t)
	b := newBackup(t)
	b.produce(b.record(0, 0, ""), b.record(0, 0, ""))
	held := b.responder.Inject(s3test.Fault{Ops: []s3test.Op{s3test.PutObject}, Hold: true, Status: 503})
	b.put(b.name, "S3SinkConnector", "topics", b.name, "tasks.max", "1", ageSetting, "3600000")
	b.await(held.Reached(), b.node)
	b.node.Kill()
	b.responder.Clear()
	var first kadm.Offsets
	first.AddOffset(b.name, 0, 2, -1)
	_, err := kadm.NewClient(b.client).DeleteRecords(harness.Context(t), first)
	must(t, err)
	b.produce(b.record(0, 0, ""))
	b.node = harness.StartWorker(t, b.props)
	b.restore(b.name + "-copy")
	b.node.WaitLog(finding.RecordsDeleted)
	b.node.WaitLog("lacks offsets 0 to 1")
}

// TestBackupKills backs up a compacted topic with transactions, and restores it at the same time. It kills the worker
// KILLS times, in uploads and in downloads.
func TestBackupKills(t *testing.T) {
	tier.Proof(t)
	b := newBackup(t)
	b.alterTopic(b.name, "segment.ms", "1")
	b.transactions(30, false)
	// Compaction ends before the backup begins, so that the topic stays comparable with its copy.
	written := len(b.read(b.name))
	b.alterTopic(b.name, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
	tier.Poll(t, harness.Timeout, time.Second, func() string {
		if left := len(b.read(b.name)); left >= written {
			return "the broker has not compacted the topic"
		}
		return ""
	})
	b.alterTopic(b.name, "cleanup.policy", "delete", "segment.ms", "9000000000000")
	b.killIn(s3test.PutObject, b.startSink)
	b.restore(b.name + "-copy")
	for i := range harness.IntFromEnv(t, "TROUPE_BACKUP_KILLS", 20) {
		b.killIn([]s3test.Op{s3test.GetObject, s3test.PutObject}[i%2], func() { b.transactions(6, true) })
	}
	b.compare(b.name + "-copy")
}
