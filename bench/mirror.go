package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

const mirrorNote = "One task copies JSON records of 500 bytes in 4 partitions, compressed with lz4, to another topic " +
	"of the same broker. CPU is for each GB before compression. Each worker first makes one copy that is not " +
	"measured. Java's producer has lz4, batch.size=524288 and linger.ms=20. Every copy's checksums are compared."

const (
	mirrorPartitions  = 4
	mirrorRecordBytes = 500
)

// mirrorInput describes a source topic.
type mirrorInput struct {
	batchBytes int32 // before compression
	share      int   // the topic has one record for this many lines of the method
}

func mirrorRows() []row {
	large, tiny := mirrorInput{256 << 10, 2}, mirrorInput{3 << 10, 10}
	figures := func(cpu ...target) []metric {
		return []metric{{"cpu", "CPU for each GB", "s", false, cpu}, {"rate", "throughput", "MB/s", true, nil},
			{"peak", "peak memory", "MB", false, []target{{atMost, 150}}}}
	}
	const timeout = 10 * time.Minute
	return []row{
		{key: "mirror-batches", title: "batches of 500 records", note: mirrorNote, timeout: timeout,
			metrics: figures(target{timesConnect, 8}), run: large.run(false, false)},
		{key: "mirror-records", title: "the same, decoded and compressed again", note: mirrorNote, timeout: timeout,
			metrics: figures(target{betterConnect, 0}, target{timesBare, 1 / 1.3}), run: large.run(true, false), bare: true},
		{key: "mirror-tiny", title: "batches of 5 records", note: mirrorNote, timeout: timeout, run: tiny.run(false, true),
			metrics: append(figures(), metric{"ratio", "to the CPU when decoding", "×", false, []target{{atMost, 1.1}}})},
		{key: "mirror-discovery", title: "created right after a refresh", ours: true, once: true, run: runMirrorDiscovery,
			metrics: []metric{{"topic", "a new topic arrives after", "s", false, []target{{atMost, 15}}},
				{"group", "a new group arrives after", "s", false, []target{{atMost, 15}}}}},
	}
}

func mirrorValue(random *rand.Rand, id int) []byte {
	b := fmt.Appendf(make([]byte, 0, mirrorRecordBytes), `{"id":%d,"session":"%016x%016x","items":[`, id,
		random.Uint64(), random.Uint64())
	for range 5 {
		b = fmt.Appendf(b, `{"sku":"%08x","quantity":%d,"price":%d.%02d,"currency":"EUR"},`, random.Uint32(),
			random.IntN(10), random.IntN(1000), random.IntN(100))
	}
	b = append(b[:len(b)-1], `],"note":"`...)
	return append(append(b, strings.Repeat("leave at the door ", 9)[:mirrorRecordBytes-len(b)-2]...), `"}`...)
}

func lz4Client(addr string, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(more, kgo.SeedBrokers(strings.Split(addr, ",")...), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50*time.Millisecond))...)
}

// fill creates the source topic, once.
func (in mirrorInput) fill(ctx context.Context, e *env) (topic string, records int, _ error) {
	topic, records = fmt.Sprintf("bench-%d-mirror-%d", os.Getpid(), in.batchBytes), e.lines/in.share
	if e.inputs[topic] {
		return topic, records, nil
	}
	if _, err := e.admin.CreateTopic(ctx, mirrorPartitions, 1, nil, topic); err != nil {
		return "", 0, err
	}
	client, err := lz4Client(e.addr, kgo.ProducerBatchMaxBytes(in.batchBytes), kgo.ProducerLinger(time.Second))
	if err != nil {
		return "", 0, err
	}
	defer client.Close()
	random, sent := rand.New(rand.NewPCG(1, 1)), kgo.AbortingFirstErrPromise(client)
	for i := range records {
		client.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(i % mirrorPartitions), Value: mirrorValue(random, i)},
			sent.Promise())
	}
	e.inputs[topic] = true
	return topic, records, errors.Join(client.Flush(ctx), sent.Err())
}

func (e *env) mirrorConfig(class, alias, topics string) map[string]string {
	return map[string]string{"connector.class": mirroring.Package + class, "topics": topics,
		"source.cluster.alias": alias, "target.cluster.alias": "to-" + alias, "source.cluster.bootstrap.servers": e.addr,
		"target.cluster.bootstrap.servers": e.addr, "replication.factor": "1", "sync.group.offsets.enabled": "true",
		"offset-syncs.topic.replication.factor": "1", "checkpoints.topic.replication.factor": "1",
		"heartbeats.replication.enabled": "false", "key.converter": mirroring.Converter,
		"value.converter": mirroring.Converter, "header.converter": mirroring.Converter}
}

// mirrorRun copies one topic several times.
type mirrorRun struct {
	*env
	arm, topic string
	records    int
	worker     *worker // nil for the bare client
	copies     []string
}

// run returns a row's function. With beside, Troupe also decodes the same input, for the ratio.
func (in mirrorInput) run(decodes, beside bool) func(context.Context, *env, string) (metrics, error) {
	return func(ctx context.Context, e *env, arm string) (_ metrics, err error) {
		r := &mirrorRun{env: e, arm: arm}
		defer r.close()
		if r.topic, r.records, err = in.fill(ctx, e); err != nil {
			return nil, err
		}
		if err := r.warmWorker(ctx, decodes); err != nil {
			return nil, err
		}
		u, err := r.copy(ctx, decodes)
		megabytes := float64(r.records) * mirrorRecordBytes / 1e6
		m := metrics{"cpu": u.cpuSeconds / megabytes * 1000, "rate": megabytes / u.seconds, "peak": u.peakMB}
		if err == nil && beside && arm != armConnect {
			var decoded use
			decoded, err = r.copy(ctx, true)
			m["ratio"] = u.cpuSeconds / decoded.cpuSeconds
		}
		return m, err
	}
}

func (r *mirrorRun) warmWorker(ctx context.Context, decodes bool) (err error) {
	more := make(map[string]string)
	switch r.arm {
	case armBare:
		return nil
	case armConnect:
		java, err := kafkatest.FetchMirrorMaker(ctx)
		if err != nil {
			return err
		}
		more["plugin.path"], more["producer.batch.size"], more["producer.linger.ms"] = java.PluginPath, "524288", "20"
	}
	if r.worker, err = r.startWorker(ctx, r.arm, r.name("group"), more); err != nil {
		return err
	}
	if err = r.worker.waitReady(ctx); err == nil {
		_, err = r.copy(ctx, decodes)
	}
	return err
}

func (r *mirrorRun) copy(ctx context.Context, decodes bool) (u use, err error) {
	alias := r.name("source")
	remote, config := alias+"."+r.topic, r.mirrorConfig(mirroring.Source, alias, r.topic)
	if _, err := r.admin.CreateTopic(ctx, mirrorPartitions, 1, nil, remote); err != nil {
		return u, err
	}
	if r.copies = append(r.copies, remote); decodes || r.arm == armConnect {
		config["producer.override.compression.type"] = "lz4"
	}
	complete := func(ctx context.Context, check func(context.Context) error) error {
		return r.wait(ctx, int64(r.records), check, func(ctx context.Context) (sum int64) {
			ends, _ := r.admin.ListEndOffsets(ctx, remote) // the wait has a deadline
			ends.Each(func(o kadm.ListedOffset) { sum += o.Offset })
			return sum
		})
	}
	if r.worker == nil {
		u, err = r.runBare(ctx, "mirror", r.topic, remote, r.records, complete)
	} else {
		u, err = r.runOn(ctx, r.worker, config, complete)
		err = cmp.Or(err, r.stopConnectors(ctx))
	}
	if err != nil {
		return u, err
	}
	return u, r.compare(ctx, remote)
}

// stopConnectors keeps finished copies out of the next measurement.
func (r *mirrorRun) stopConnectors(ctx context.Context) error {
	var names []string
	_, body, err := r.worker.do(ctx, http.MethodGet, "/connectors", nil)
	err = cmp.Or(err, json.Unmarshal(body, &names))
	for _, name := range names {
		err = cmp.Or(err, r.worker.request(ctx, name, "stop"))
	}
	return err
}

func (r *mirrorRun) compare(ctx context.Context, remote string) error {
	sums := map[string]*[mirrorPartitions]uint32{r.topic: {}, remote: {}}
	err := eachRecord(ctx, r.addr, 2*r.records, func(_ *kgo.Client, record *kgo.Record) {
		sum := &sums[record.Topic][record.Partition]
		*sum = crc32.Update(*sum, crc32.IEEETable, record.Value)
	}, r.topic, remote)
	if err == nil && *sums[r.topic] != *sums[remote] {
		return fmt.Errorf("%s differs from %s", remote, r.topic)
	}
	return err
}

func (r *mirrorRun) close() {
	if r.worker != nil {
		r.worker.close()
	}
	for _, topic := range r.copies {
		r.deleteTopic(topic)
	}
}

// eachRecord consumes count records, and flushes those that do produces.
func eachRecord(ctx context.Context, addr string, count int, do func(*kgo.Client, *kgo.Record),
	topics ...string) error {
	client, err := lz4Client(addr, kgo.ConsumeTopics(topics...))
	if err != nil {
		return err
	}
	defer client.Close()
	for count > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		count -= fetches.NumRecords()
		fetches.EachRecord(func(r *kgo.Record) { do(client, r) })
	}
	return client.Flush(ctx)
}

// bareMirror copies a topic with franz-go's consumer and producer. The parent counts at the destination.
func bareMirror(ctx context.Context, addr, topic, remote string, count int) error {
	return eachRecord(ctx, addr, count, func(client *kgo.Client, r *kgo.Record) {
		r.Topic = remote
		client.Produce(ctx, r, nil)
	}, topic)
}

func runMirrorDiscovery(ctx context.Context, e *env, arm string) (metrics, error) {
	w, err := e.readyWorker(ctx, arm)
	if err != nil {
		return nil, err
	}
	defer w.close()
	alias, m := e.name("source"), metrics{}
	check := func(ctx context.Context) error { return w.check(ctx, mirroring.Source) }
	for _, class := range []string{mirroring.Source, mirroring.Checkpoint} {
		if err := w.create(ctx, class, e.mirrorConfig(class, alias, alias+"-[ab]")); err != nil {
			return nil, err
		}
	}
	// The arrival of the first one marks a refresh, so the second one waits for a whole interval.
	for _, topic := range []string{alias + "-a", alias + "-b"} {
		begin := time.Now()
		err = errors.Join(err, e.fillTopic(ctx, topic, 1, func(do func([]byte) error) error { return do([]byte("1")) }),
			e.waitTopic(ctx, alias+"."+topic, 1, check))
		m["topic"] = time.Since(begin).Seconds()
	}
	var offsets kadm.Offsets
	offsets.AddOffset(alias+"-a", 0, 1, -1)
	for i, group := range []string{alias + "-a", alias + "-b"} {
		begin := time.Now()
		err = errors.Join(err, e.admin.CommitAllOffsets(ctx, group, offsets),
			e.waitTopic(ctx, alias+".checkpoints.internal", int64(i+1), check))
		m["group"] = time.Since(begin).Seconds()
	}
	return m, err
}
