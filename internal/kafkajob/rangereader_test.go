package kafkajob

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
)

func rangeOf(partition int32, from, to int64) Range {
	return Range{connectors.TopicPartition{Topic: "t", Partition: partition}, from, to}
}

// rangeCluster starts two brokers with the topic t, and returns a function that creates clients for it.
func rangeCluster(t *testing.T, partitions int32) (*kfake.Cluster, func(...kgo.Opt) *kgo.Client) {
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(partitions, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, func(opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.ListenAddrs()...), kgo.DefaultProduceTopic("t"),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
}

func TestFirstRecordsOfManyPartitions(t *testing.T) {
	t.Parallel()
	const partitions = 5000
	c, newClient := rangeCluster(t, partitions)
	var recs []*kgo.Record
	var ranges []Range
	for p := range int32(partitions) {
		size := 10
		if p%100 == 0 { // larger than the first fetches
			size = 20_000
		}
		recs = append(recs, &kgo.Record{Partition: p, Value: make([]byte, size), Timestamp: time.UnixMilli(int64(1000 + p))})
		ranges = append(ranges, rangeOf(p, 0, 1))
	}
	if err := newClient().ProduceSync(t.Context(), recs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var fetches atomic.Int64
	c.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		fetches.Add(1)
		return nil, nil, false
	})
	found := NewRangeReader(newClient()).FirstRecords(t.Context(), ranges)
	for _, r := range ranges {
		if first := found[r.TopicPartition]; first.Offset != 0 || first.Timestamp.UnixMilli() != int64(1000+r.Partition) {
			t.Fatalf("partition %d: %+v", r.Partition, first)
		}
	}
	if n := fetches.Load(); n > 10 {
		t.Errorf("%d fetch requests", n)
	}
}

func TestFirstRecordsSkipInvisibleOffsets(t *testing.T) {
	t.Parallel()
	c, newClient := rangeCluster(t, 3)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// Partition 0: a record, a marker, an aborted record, a marker, a record, a marker.
	transactional, plain := newClient(kgo.TransactionalID("x")), newClient()
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		must(transactional.BeginTransaction())
		must(transactional.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
		must(transactional.EndTransaction(t.Context(), end))
	}
	// Partition 1 loses its first two records to retention, and partition 2 to compaction.
	for range 3 {
		for p := int32(1); p <= 2; p++ {
			rec := &kgo.Record{Partition: p, Key: []byte("k"), Value: []byte("v")}
			must(plain.ProduceSync(t.Context(), rec).FirstErr())
		}
	}
	adm, deleted := kadm.NewClient(plain), kadm.Offsets{}
	deleted.AddOffset("t", 1, 2, -1)
	_, err := adm.DeleteRecords(t.Context(), deleted)
	must(err)

	check := func(name string, isolation kgo.IsolationLevel, r Range, want int64) {
		t.Helper()
		reader := NewRangeReader(newClient(kgo.FetchIsolationLevel(isolation)))
		first, ok := reader.FirstRecords(t.Context(), []Range{r})[r.TopicPartition]
		if !ok || first.Offset != want || first.Timestamp.IsZero() != (want == r.To) {
			t.Errorf("%s: %+v, %t; want offset %d", name, first, ok, want)
		}
	}
	check("only a marker", kgo.ReadCommitted(), rangeOf(0, 5, 6), 6)
	check("only aborted records", kgo.ReadCommitted(), rangeOf(0, 1, 4), 4)
	check("after aborted records", kgo.ReadCommitted(), rangeOf(0, 1, 6), 4)
	check("read_uncommitted", kgo.ReadUncommitted(), rangeOf(0, 1, 6), 2)
	check("deleted records", kgo.ReadUncommitted(), rangeOf(1, 0, 3), 2)
	_, err = adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, "t")
	must(err)
	must(plain.ProduceSync(t.Context(), &kgo.Record{Partition: 2, Key: []byte("other"), Value: []byte("v")}).FirstErr())
	c.Compact()
	check("compacted records", kgo.ReadUncommitted(), rangeOf(2, 0, 4), 2)
	check("only compacted records", kgo.ReadUncommitted(), rangeOf(2, 0, 2), 2)

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for ctx, r := range map[context.Context]Range{t.Context(): rangeOf(9, 0, 1), ended: rangeOf(0, 0, 1)} {
		if found := NewRangeReader(plain).FirstRecords(ctx, []Range{r}); len(found) > 0 {
			t.Errorf("%v cannot be read, but has the result %v", r, found)
		}
	}
}
