package peek

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

func TestMain(m *testing.M) { os.Exit(kafkatest.Main(m)) }

// fill writes numbered records, a second apart, to three of four partitions. It aborts every second transaction,
// including the last, and returns the keys of the others.
func fill(t *testing.T, addr, topic string, start time.Time) (committed []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	kafkatest.Check(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 4, 1, nil, topic)
	kafkatest.Check(t, err)
	for transaction := range 4 {
		var records []*kgo.Record
		commit := transaction%2 == 0
		for n := 100 * transaction; n < 100*(transaction+1); n++ {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(min(n%10, 2)), Key: fmt.Append(nil, n),
				Value: make([]byte, 20_000), Timestamp: start.Add(time.Duration(n) * time.Second)})
			if commit {
				committed = append(committed, fmt.Sprint(n))
			}
		}
		kafkatest.Check(t, client.BeginTransaction())
		kafkatest.Check(t, client.ProduceSync(t.Context(), records...).FirstErr())
		kafkatest.Check(t, client.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
	}
	return committed
}

func TestRead(t *testing.T) {
	addr, topic := kafkatest.Shared(t).Addr(), fmt.Sprint("peek-", time.Now().UnixNano())
	start := time.Now().Add(-time.Hour)
	all := fill(t, addr, topic, start)
	p := New(Options{Plugins: &plugins.Catalog{Props: map[string]string{"bootstrap.servers": addr}},
		Log: slog.New(slog.DiscardHandler)})
	keysOf := func(q cluster.RecordQuery) (keys []string, page *cluster.RecordPage) {
		q.Topic = topic
		kafkatest.Check(t, p.withClient(t.Context(), func(ctx context.Context, client *kgo.Client) (err error) {
			var records []*kgo.Record
			page, records, err = read(ctx, client, q)
			for _, r := range records {
				keys = append(keys, string(r.Key))
			}
			return err
		}))
		return keys, page
	}
	for name, row := range map[string]struct {
		query cluster.RecordQuery
		want  []string
	}{
		"newest":         {cluster.RecordQuery{Limit: 20}, all[180:]},
		"across a gap":   {cluster.RecordQuery{Limit: 150}, all[50:]},
		"one partition":  {cluster.RecordQuery{Limit: 2, Partition: new(int32(1))}, []string{"281", "291"}},
		"empty":          {cluster.RecordQuery{Limit: 2, Partition: new(int32(3))}, nil},
		"time":           {cluster.RecordQuery{Limit: 10, Time: new(start.Add(95 * time.Second))}, all[95:105]},
		"future":         {cluster.RecordQuery{Limit: 10, Time: new(time.Now())}, nil},
		"beyond the end": {cluster.RecordQuery{Limit: 10, Offset: new(int64(1000))}, nil},
	} {
		if got, page := keysOf(row.query); !slices.Equal(got, row.want) || page.Partial || page.OpenTransaction {
			t.Errorf("%s: got %v and %+v, want %v", name, got, page, row.want)
		}
	}

	paged, page := keysOf(cluster.RecordQuery{Limit: 33, Offset: new(int64(0))})
	for page.More && len(paged) <= len(all) {
		var keys []string
		keys, page = keysOf(cluster.RecordQuery{Limit: 33, Cursor: page.Next})
		paged = append(paged, keys...)
	}
	if !slices.Equal(paged, all) {
		t.Errorf("the pages have %v", paged)
	}

	_, err := p.Records(t.Context(), cluster.RecordQuery{Topic: topic + "-missing", Limit: 1})
	names, _ := p.Topics(t.Context())
	if cluster.StatusOf(err) != http.StatusNotFound || !slices.Contains(names, topic) ||
		slices.Contains(names, topic+"-missing") {
		t.Errorf("a missing topic gives %v, and the topics are %v", err, names)
	}
}
