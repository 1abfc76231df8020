package s3

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

const (
	formats      = "io.confluent.connect.s3.format."
	partitioners = "io.confluent.connect.storage.partitioner."
	ageSetting   = "troupe.rotate.age.ms"
)

// archive is a topic, a sink and its bucket. A record has its number in the field n, and a directory in dir.
type archive struct {
	t          *testing.T
	kafka      string
	name       string // of the topic and the connector
	partitions int
	client     *kgo.Client
	config     map[string]string

	responder *s3test.Responder // nil with SeaweedFS
	bucket    *s3test.Bucket

	mu   sync.Mutex // guards the remaining fields
	next int
	want []string
}

// newArchive returns an archive on the responder. kafka may be empty for the shared broker.
func newArchive(t *testing.T, kafka string, partitions int) *archive {
	if kafka == "" {
		kafka = kafkatest.Shared(t).Addr()
	}
	a := &archive{t: t, kafka: kafka, name: harness.Unique("archive"), partitions: partitions,
		responder: s3test.NewResponder(t)}
	a.bucket = &s3test.Bucket{URL: a.responder.URL, Name: "bkt"}
	harness.CreateTopic(t, kafka, a.name, int32(partitions))
	a.client = a.producer()
	return a
}

func (a *archive) producer(options ...kgo.Opt) *kgo.Client {
	return harness.KafkaClient(a.t, a.kafka, append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// onSeaweedFS replaces the responder. Call it before the connector is configured.
func (a *archive) onSeaweedFS() *archive {
	a.responder, a.bucket = nil, s3test.NewBucket(a.t)
	return a
}

func (a *archive) objects() []s3test.Object {
	if a.responder == nil {
		return a.bucket.Objects(a.t)
	}
	return a.responder.Objects(a.bucket.Name)
}

func (a *archive) common() map[string]string {
	return map[string]string{"name": a.name, "topics": a.name, "tasks.max": "1",
		"value.converter": harness.JSONConverter, "aws.access.key.id": s3test.AccessKey,
		"aws.secret.access.key": s3test.SecretKey,
		// A standalone worker has no static members, so its successor would wait for the end of its session.
		"consumer.override.group.instance.id": "task"}
}

// confluent configures Confluent's class with JSON and one directory for each value of dir.
func (a *archive) confluent(settings ...string) *archive {
	a.config = harness.With(harness.With(a.common(), "connector.class", "io.confluent.connect.s3.S3SinkConnector",
		"s3.bucket.name", a.bucket.Name, "s3.region", s3test.Region, "store.url", a.bucket.URL,
		"storage.class", "io.confluent.connect.s3.storage.S3Storage", "format.class", formats+"json.JsonFormat",
		"partitioner.class", partitioners+"FieldPartitioner", "partition.field.name", "dir", "flush.size", "1000000",
		"s3.part.size", "5242880", "retry.backoff.ms", "200", "s3.retry.backoff.ms", "10"), settings...)
	return a
}

// aiven configures Aiven's class with JSON lines and one directory for each key.
func (a *archive) aiven(settings ...string) *archive {
	a.config = harness.With(harness.With(a.common(),
		"connector.class", "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector",
		"aws.s3.bucket.name", a.bucket.Name, "aws.s3.endpoint", a.bucket.URL, "format.output.type", "jsonl",
		"format.output.envelope", "false", "file.compression.type", "none",
		"file.name.template", "{{key}}/{{topic}}-{{partition}}-{{start_offset}}"), settings...)
	return a
}

// start runs the connector in a new standalone worker.
func (a *archive) start(settings ...string) *harness.Worker {
	w := a.worker(settings...)
	w.Put(a.name, a.config)
	return w
}

func (a *archive) worker(settings ...string) *harness.Worker {
	props := kafkatest.ConnectWorkerProperties(a.kafka, "", a.t.TempDir(), tcptest.FreePort(a.t), true)
	w := harness.Launch(a.t, "standalone", harness.With(props, settings...))
	w.WaitReady()
	return w
}

const envelope = `{"schema":{"type":"struct","name":"Event","fields":[{"field":"n","type":"int64"},` +
	`{"field":"dir","type":"int32"},{"field":"text","type":"string"}]},"payload":{"n":%d,"dir":%d,"text":"%s"}}`

// unwanted returns the next record, which must not appear in the bucket.
func (a *archive) unwanted(partition, dir int, text string) (*kgo.Record, int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.next++
	return &kgo.Record{Topic: a.name, Partition: int32(partition), Key: []byte(strconv.Itoa(dir)),
		Value: fmt.Appendf(nil, envelope, a.next, dir, text)}, a.next
}

func (a *archive) record(partition, dir int, text string) *kgo.Record {
	r, n := a.unwanted(partition, dir, text)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.want = append(a.want, strconv.Itoa(n))
	return r
}

// spread returns records for all partitions and three directories.
func (a *archive) spread(n int, text string) (records []*kgo.Record) {
	for i := range n {
		records = append(records, a.record(i%a.partitions, i/a.partitions%3, text))
	}
	return records
}

func (a *archive) produce(records ...*kgo.Record) {
	if err := a.client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		a.t.Errorf("producing: %v", err)
	}
}

// feed produces a batch at each interval until the result is called.
func (a *archive) feed(interval time.Duration, batch func() []*kgo.Record) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var feeder sync.WaitGroup
	feeder.Go(func() {
		for ctx.Err() == nil {
			a.produce(batch()...)
			select {
			case <-ctx.Done():
			case <-time.After(interval):
			}
		}
	})
	stop = func() { cancel(); feeder.Wait() }
	a.t.Cleanup(stop)
	return stop
}

func (a *archive) trickle() (stop func()) {
	return a.feed(100*time.Millisecond, func() []*kgo.Record { return a.spread(6*a.partitions, "") })
}

func (a *archive) group() string { return "connect-" + a.name }

// offsets returns the sums of the committed offsets and of the end offsets.
func (a *archive) offsets() (committed, end int64) {
	admin := kadm.NewClient(a.client)
	ends, err := admin.ListEndOffsets(harness.Context(a.t), a.name)
	must(a.t, err)
	ends.Each(func(o kadm.ListedOffset) { end += o.Offset })
	group, _ := admin.FetchOffsets(harness.Context(a.t), a.group()) // the group may not exist yet
	group.Each(func(o kadm.OffsetResponse) { committed += max(o.At, 0) })
	return committed, end
}

// awaitOffsets waits until the sum of the committed offsets reaches least, or the end of the topic if least is 0.
func (a *archive) awaitOffsets(w *harness.Worker, least int64) {
	a.t.Helper()
	harness.Eventually(a.t, func() string {
		if committed, end := a.offsets(); committed < cmp.Or(least, end) {
			status := w.Status(a.name)
			return fmt.Sprintf("%d of %d offsets are committed; %s %s", committed, end, status, status.Traces())
		}
		return ""
	})
}

// finish makes the sink write its last records, and checks the bucket.
func (a *archive) finish(w *harness.Worker) {
	a.t.Helper()
	w.Put(a.name, harness.With(a.config, ageSetting, "300"))
	a.awaitOffsets(w, 0)
	w.Shutdown()
	a.check()
}

// check reads the bucket. An object that was uploaded twice must have had the same bytes.
func (a *archive) check() {
	a.t.Helper()
	objects := slices.DeleteFunc(a.objects(), func(o s3test.Object) bool { return strings.Contains(o.Key, ".keys.") })
	s3test.ExactlyOnce(a.t, objects, "n", a.want)
	if a.responder == nil {
		return
	}
	first, again := make(map[string][]byte), 0
	for _, o := range a.responder.History() {
		if body, ok := first[o.Key]; !ok {
			first[o.Key] = o.Body
		} else if again++; !bytes.Equal(body, o.Body) {
			a.t.Errorf("%s was replaced by other records", o.Key)
		}
	}
	a.t.Logf("%d records in %d objects; %d uploads were repeated", len(a.want), len(objects), again)
}

func (a *archive) await(reached <-chan struct{}, w *harness.Worker) {
	a.t.Helper()
	select {
	case <-reached:
	case <-time.After(harness.Timeout):
		a.t.Fatalf("the sink has not reached the fault: %s", w.Status(a.name).Traces())
	}
}

// awaitReason waits until the task runs and its status has a text.
func (a *archive) awaitReason(w *harness.Worker, text string) {
	a.t.Helper()
	harness.Eventually(a.t, func() string {
		if s := w.Status(a.name); s.String() != "RUNNING RUNNING" || !strings.Contains(s.Traces(), text) {
			return fmt.Sprintf("the status lacks %q: %s %s", text, s, s.Traces())
		}
		return ""
	})
}

// metric returns the sum of a metric's series.
func metric(w *harness.Worker, name string) (sum float64) {
	for _, line := range w.Metrics(name + "{") {
		value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
		must(w.T, err)
		sum += value
	}
	return sum
}
