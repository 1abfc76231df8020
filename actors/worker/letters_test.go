package worker

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// letterTopic makes a dead letter queue with records, and a worker that can read it.
func letterTopic(t *testing.T, partitions int32, recs ...*kgo.Record) (*Worker, map[string]string) {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "dead"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.DefaultProduceTopic("dead"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var own []*kgo.Record // the client writes to them
	for _, r := range recs {
		own = append(own, &kgo.Record{Partition: r.Partition, Value: r.Value, Headers: r.Headers})
	}
	if err := cl.ProduceSync(t.Context(), own...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return &Worker{Config: Config{Props: map[string]string{"bootstrap.servers": strings.Join(c.ListenAddrs(), ",")}, Log: slog.New(slog.DiscardHandler)}},
		map[string]string{commonconfig.DeadLetterTopic: "dead", "topics": "orders"}
}

// TestLettersPageByPage reads a queue of three partitions backwards, whole and filtered: each letter
// comes once, those of a partition from the newest to the oldest.
func TestLettersPageByPage(t *testing.T) {
	const each = 250 // more than one read of a partition
	var recs []*kgo.Record
	for i := range each {
		for p := range int32(2) { // the third stays empty
			recs = append(recs, &kgo.Record{Partition: p, Value: fmt.Append(nil, i)})
		}
	}
	w, config := letterTopic(t, 3, recs...)
	for name, tt := range map[string]struct {
		limit, want int
		wanted      func(*deadletter.Letter) bool
	}{
		"all":      {70, each, func(*deadletter.Letter) bool { return true }},
		"some":     {7, each / 10, func(l *deadletter.Letter) bool { return l.Offset%10 == 0 }},
		"the last": {10, 1, func(l *deadletter.Letter) bool { return l.Offset == 0 }},
		"none":     {10, 0, func(*deadletter.Letter) bool { return false }},
	} {
		t.Run(name, func(t *testing.T) {
			got := map[int32][]int64{}
			page := deadletter.Page{Limit: tt.limit, Wanted: tt.wanted}
			for {
				list, next, err := pageOf(t, w, config, page)
				if err != nil || len(list) > tt.limit {
					t.Fatalf("%d letters, %v", len(list), err)
				}
				for _, l := range list {
					got[l.Partition] = append(got[l.Partition], l.Offset)
				}
				if next == nil {
					break
				}
				page.Before = next
			}
			for p := range int32(2) {
				if list := got[p]; len(list) != tt.want || !slices.IsSortedFunc(list, func(a, b int64) int { return int(b - a) }) || len(slices.Compact(slices.Clone(list))) != len(list) {
					t.Errorf("partition %d: %d letters, %v", p, len(list), list)
				}
			}
		})
	}
}

// TestLettersOfManyPartitions: a page has letters although its first read looks at all it may.
func TestLettersOfManyPartitions(t *testing.T) {
	const partitions, records = 100, 20_000 // the first read takes 200 of each partition, and a page at most 20,000
	var recs []*kgo.Record
	for i := range int32(records) {
		recs = append(recs, &kgo.Record{Partition: i % partitions})
	}
	w, config := letterTopic(t, partitions, recs...)
	if list, _, err := pageOf(t, w, config,
		deadletter.Page{Limit: 20, Wanted: func(*deadletter.Letter) bool { return true }}); len(list) != 20 {
		t.Errorf("%d letters, %v", len(list), err)
	}
}

func pageOf(t *testing.T, w *Worker, config map[string]string, p deadletter.Page) (
	[]*deadletter.Letter, map[int32]int64, error) {
	q, err := w.OpenQueue(t.Context(), "sink", config)
	if err != nil {
		return nil, nil, err
	}
	defer q.Close()
	return q.Page(t.Context(), p)
}
