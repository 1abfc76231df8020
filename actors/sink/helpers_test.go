package sink_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// Taken collects what a sink took.
type Taken struct {
	mu   sync.Mutex
	recs []string
}

func (g *Taken) add(recs []data.Record) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range recs {
		g.recs = append(g.recs, recs[i].Value.Str())
	}
}

func (g *Taken) all() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.recs)
}

func (g *Taken) len() int { return len(g.all()) }

func brokerOf(t *testing.T, partitions int32) []string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "numbers", "dlq"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()
}

// produceEach puts records that name their partition and number into each partition.
func produceEach(t *testing.T, addrs []string, partitions int32, from, to int) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic("numbers"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i := from; i < to; i++ {
		for p := range partitions {
			cl.Produce(t.Context(), &kgo.Record{Partition: p, Value: fmt.Appendf(nil, "%d:%d", p, i)}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
	}
	if err := cl.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func offsetsOf(t *testing.T, addrs []string) map[int32]int64 {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	offs, err := kadm.NewClient(cl).FetchOffsets(t.Context(), "connect-c")
	out := map[int32]int64{}
	if err == nil {
		offs.Each(func(o kadm.OffsetResponse) { out[o.Partition] = o.At })
	}
	return out
}

// wantAccount checks the counts that the group has with its offset.
func wantAccount(t *testing.T, addrs []string, want stats.Account) {
	t.Helper()
	o := tasktest.LastCommit(t, addrs)
	got, _ := sink.CommittedAccount(o.At, o.Metadata)
	if got.Since = 0; got != want {
		t.Errorf("offset %d is committed with %q, want %+v", o.At, o.Metadata, want)
	}
}
