package kafkaclient

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/internal/recordbatch"
)

// forgetfulConn loses the response to every third produce request.
type forgetfulConn struct {
	net.Conn
	requests *atomic.Int64
	doomed   atomic.Bool
}

func (c *forgetfulConn) Write(p []byte) (int, error) {
	c.doomed.Store(p[4] == 0 && p[5] == 0 && c.requests.Add(1)%3 == 0)
	return c.Conn.Write(p)
}

func (c *forgetfulConn) Read(p []byte) (int, error) {
	if n, err := c.Conn.Read(p); !c.doomed.Load() {
		return n, err
	}
	return 0, io.EOF
}

// numberedBatch returns a batch whose values count from first, with keys of a size.
func numberedBatch(first, count int32, keyBytes int) []byte {
	b := kmsg.RecordBatch{Magic: 2, NumRecords: count, LastOffsetDelta: count - 1}
	for i := range count {
		r := kmsg.Record{OffsetDelta: i, Key: make([]byte, keyBytes), Value: fmt.Append(nil, first+i)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	b.Length = int32(len(b.AppendTo(nil)) - 12)
	return b.AppendTo(nil)
}

// TestBatchesArriveOnce merges and splits batches while responses get lost and the leader changes.
func TestBatchesArriveOnce(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		topic, resp := r.(*kmsg.ProduceRequest).Topics[0], r.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.MessageTooLarge.Code}}}}
		return resp, nil, recordbatch.Batch(topic.Partitions[0].Records).Count() > 50
	})
	var requests atomic.Int64
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...),
		kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return &forgetfulConn{Conn: conn, requests: &requests}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	s := NewSender(t.Context(), SenderConfig{Client: client, Batches: true, Fail: func(err error) { t.Error(err) }})
	defer s.Close()
	var next int32
	for leader := range int32(2) {
		if err := c.MoveTopicPartition("t", 0, leader); err != nil {
			t.Fatal(err)
		}
		for _, count := range []int32{1, 7, 60, 1, 1, 30, 2} {
			first := next
			next += count
			s.Produce(&kgo.Record{Topic: "t", Value: numberedBatch(first, count, 0)}, func(r *kgo.Record, _ error) {
				if r.Offset != int64(first) {
					t.Errorf("the batch from %d is at offset %d", first, r.Offset)
				}
			})
		}
		if err := s.Flush(t.Context()); err != nil || !s.Idle() {
			t.Fatalf("the sender is not idle: %v", err)
		}
	}
	client.AddConsumeTopics("t")
	for read := int32(0); read < next; {
		client.PollFetches(t.Context()).EachPartition(func(p kgo.FetchTopicPartition) {
			for _, r := range p.Records {
				if read++; string(r.Value) != fmt.Sprint(r.Offset) || p.HighWatermark != int64(next) {
					t.Fatalf("offset %d of %d has the value %s", r.Offset, p.HighWatermark, r.Value)
				}
			}
		})
	}
}

func TestBatchesAboveTheRequestSize(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.ProducerBatchMaxBytes(19_000),
		kgo.BrokerMaxWriteBytes(20_000))
	if err != nil {
		t.Fatal(err)
	}
	results := make(chan string, 1)
	s := NewSender(t.Context(), SenderConfig{Client: client, Batches: true, MaxRecord: 50_000,
		Fail: func(err error) { results <- err.Error() }})
	defer s.Close()
	for _, row := range []struct {
		count    int32
		keyBytes int
		want     string
	}{{100, 1000, "at 0."}, {2, 40_000, "at 100."}, {1, 10, "at 102."}, {1, 60_000, "max.request.size of 50000"}} {
		s.Produce(&kgo.Record{Topic: "t", Value: numberedBatch(0, row.count, row.keyBytes)},
			func(r *kgo.Record, _ error) { results <- fmt.Sprintf("at %d.", r.Offset) })
		if got := <-results; !strings.Contains(got, row.want) {
			t.Fatalf("%+v: the result is %q", row, got)
		}
	}
}
