package source

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/recordbatch"
)

// fetch is one request to a leader. franz-go's consumer would decode every batch, and move the position by itself.
type fetch struct {
	leader   int32
	request  *kmsg.FetchRequest
	chunks   []chunk
	received time.Time
}

func (f *fetch) maxWait() time.Duration {
	return time.Duration(f.request.MaxWaitMillis) * time.Millisecond
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// chunk is the unread part of a response for one partition.
type chunk struct {
	partition     *partition
	err           error
	end           int64 // the high watermark
	batches       []byte
	readCommitted bool
	aborted       []abortedTransaction // those that have not started yet, in order
	aborting      []int64              // the producers whose current transaction is aborted
	uncommitted   bool                 // a transactional batch was copied without regard to its outcome
}

func (c *chunk) lacksTopic() bool {
	return flow.IsMissing(c.err) || errors.Is(c.err, kerr.UnknownTopicID)
}

// fetcher creates requests with a consumer's properties.
type fetcher struct {
	request        kmsg.FetchRequest // without topics
	partitionBytes int32
}

func newFetcher(client *kgo.Client) fetcher {
	req := kmsg.NewFetchRequest()
	wait, _ := client.OptValue(kgo.FetchMaxWait).(time.Duration)
	partitionBytes, _ := client.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	req.MinBytes, _ = client.OptValue(kgo.FetchMinBytes).(int32)
	req.MaxBytes, _ = client.OptValue(kgo.FetchMaxBytes).(int32)
	req.MaxWaitMillis, req.SessionEpoch = int32(wait.Milliseconds()), -1
	if kafkajob.ReadsCommitted(client) {
		req.IsolationLevel = 1
	}
	return fetcher{req, partitionBytes}
}

// newFetch names the leader's epoch, so that a new leader refuses the request until the position is checked.
func (t fetcher) newFetch(leader int32, partitions []*partition) *fetch {
	req := new(t.request)
	f := &fetch{leader: leader, request: req}
	// The broker fills its response in the order of the request, so each partition must sometimes be the first.
	first := rand.IntN(len(partitions))
	for _, p := range slices.Concat(partitions[first:], partitions[:first]) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic || req.Topics[n-1].TopicID != p.log.TopicID {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.log.TopicID})
		}
		part, topic := kmsg.NewFetchRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		part.Partition, part.FetchOffset = p.Partition, p.position.Next
		part.CurrentLeaderEpoch, part.PartitionMaxBytes = p.log.Epoch, t.partitionBytes
		topic.Partitions = append(topic.Partitions, part)
		f.chunks = append(f.chunks, chunk{partition: p, readCommitted: req.IsolationLevel == 1})
	}
	return f
}

// send fills in the chunks.
func (f *fetch) send(ctx context.Context, client *kgo.Client) {
	resp, err := f.request.RequestWith(ctx, client.Broker(int(f.leader)))
	f.received = time.Now()
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	chunks := make(map[connectors.TopicPartition]*chunk, len(f.chunks))
	for i := range f.chunks {
		f.chunks[i].err, chunks[f.chunks[i].partition.TopicPartition] = err, &f.chunks[i]
	}
	if err != nil {
		client.ForceMetadataRefresh() // the broker may have a new address
		return
	}
	names := make(map[[16]byte]string)
	for _, t := range f.request.Topics {
		names[t.TopicID] = t.Topic
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := connectors.TopicPartition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: p.Partition}
			if c := chunks[tp]; c != nil {
				c.err, c.batches, c.aborted = kerr.ErrorForCode(p.ErrorCode), p.RecordBatches, p.AbortedTransactions
				c.end = p.HighWatermark
				slices.SortFunc(c.aborted, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
			}
		}
	}
}

// copies reports whether a batch has records to copy. It must see each batch once, in order.
func (c *chunk) copies(b recordbatch.Batch) bool {
	switch {
	case b.IsLegacy():
		return true
	case !b.IsTransactional() || !c.readCommitted:
		c.uncommitted = c.uncommitted || b.IsTransactional()
		return !b.IsControl() && b.Count() > 0
	}
	for ; len(c.aborted) > 0 && c.aborted[0].FirstOffset <= b.LastOffset(); c.aborted = c.aborted[1:] {
		c.aborting = append(c.aborting, c.aborted[0].ProducerID)
	}
	aborted := slices.Contains(c.aborting, b.ProducerID())
	if aborted && b.IsAbortMarker() {
		c.aborting = slices.DeleteFunc(c.aborting, func(id int64) bool { return id == b.ProducerID() })
	}
	return !aborted && !b.IsControl() && b.Count() > 0
}
