package kafkajob

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// Range is the offsets of a partition from From up to, but not including, To.
type Range struct {
	connectors.TopicPartition
	From, To int64
}

// RangeReader reads ranges of offsets with single fetch requests. Unlike a consumer it never reads ahead, and it
// reports progress over offsets without a visible record: transaction markers, aborted records, and records that
// compaction or retention removed. It is not safe for concurrent use.
//
// Its client must not consume, because its requests would wait behind the consumer's long poll.
type RangeReader struct {
	client *kgo.Client
	topics kadm.TopicDetails // cached metadata; nil after an error
}

// NewRangeReader returns a reader that uses the client's isolation level. The caller closes the client.
func NewRangeReader(client *kgo.Client) *RangeReader { return &RangeReader{client: client} }

// ReadsCommitted reports whether a client has isolation.level=read_committed.
func ReadsCommitted(client *kgo.Client) bool {
	return client.OptValue(kgo.FetchIsolationLevel) == any(int8(1)) // not a kgo.IsolationLevel
}

// Fetched is the result of one fetch of one range.
type Fetched struct {
	Records []*kgo.Record // the visible records before Next
	Next    int64         // the offset at which to continue, at most To; From if the fetch made no progress
	Err     error
}

// rangeFetchBytes bounds a response, apart from a first batch that is larger.
const rangeFetchBytes = 8 << 20

// Fetch sends one request to each leader, and returns the results in the order of ranges. A partition may occur
// only once. A range whose first batch is larger than partitionBytes makes progress only if it is the first with
// data in its request (KIP-74).
func (r *RangeReader) Fetch(ctx context.Context, ranges []Range, partitionBytes int32) []Fetched {
	out := make([]Fetched, len(ranges))
	err := r.loadMetadata(ctx, ranges)
	byLeader := make(map[int32][]int)
	for i, want := range ranges {
		out[i].Next = want.From
		switch p, ok := r.topics[want.Topic].Partitions[want.Partition]; {
		case err != nil:
			out[i].Err = err
		case r.topics[want.Topic].Err != nil:
			out[i].Err = r.topics[want.Topic].Err
		case !ok:
			out[i].Err = kerr.UnknownTopicOrPartition
		case p.Leader < 0:
			out[i].Err = kerr.LeaderNotAvailable
		default:
			byLeader[p.Leader] = append(byLeader[p.Leader], i)
		}
	}
	var requests sync.WaitGroup
	for leader, indexes := range byLeader {
		requests.Go(func() {
			if err := r.fetchFrom(ctx, leader, ranges, indexes, partitionBytes, out); err != nil {
				for _, i := range indexes {
					out[i].Err = err
				}
			}
		})
	}
	requests.Wait()
	r.skipDeleted(ctx, ranges, out)
	if slices.ContainsFunc(out, func(f Fetched) bool { return f.Err != nil }) {
		r.topics = nil
	}
	return out
}

// loadMetadata loads the leaders and IDs of the ranges' topics unless they are cached.
func (r *RangeReader) loadMetadata(ctx context.Context, ranges []Range) error {
	missing := make(map[string]bool)
	for _, want := range ranges {
		if _, ok := r.topics[want.Topic]; !ok {
			missing[want.Topic] = true
		}
	}
	if len(missing) == 0 {
		return nil
	}
	m, err := kadm.NewClient(r.client).Metadata(ctx, slices.Collect(maps.Keys(missing))...)
	if err != nil {
		return err
	}
	maps.Copy(m.Topics, r.topics)
	r.topics = m.Topics
	return nil
}

// fetchFrom fetches the ranges with the given indexes from their leader, and sets their results in out.
func (r *RangeReader) fetchFrom(ctx context.Context, leader int32, ranges []Range, indexes []int,
	partitionBytes int32, out []Fetched) error {
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.SessionEpoch = rangeFetchBytes, -1
	isolation := kgo.ReadUncommitted()
	if ReadsCommitted(r.client) {
		req.IsolationLevel, isolation = 1, kgo.ReadCommitted()
	}
	topicIndex, names := make(map[string]int), make(map[[16]byte]string)
	indexOf := make(map[connectors.TopicPartition]int, len(indexes))
	for _, i := range indexes {
		want := ranges[i]
		t, ok := topicIndex[want.Topic]
		if !ok {
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic, topic.TopicID = want.Topic, r.topics[want.Topic].ID
			t, req.Topics = len(req.Topics), append(req.Topics, topic)
			topicIndex[want.Topic], names[topic.TopicID] = t, want.Topic
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = want.Partition, want.From, partitionBytes
		req.Topics[t].Partitions = append(req.Topics[t].Partitions, p)
		indexOf[want.TopicPartition] = i
	}
	resp, err := req.RequestWith(ctx, r.client.Broker(int(leader)))
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	exhausted := isExhausted(resp)
	for _, t := range resp.Topics {
		if t.Topic == "" { // from version 13 on
			t.Topic = names[t.TopicID]
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			i, ok := indexOf[connectors.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			if !ok {
				continue
			}
			want := ranges[i]
			opts := kgo.ProcessFetchPartitionOpts{
				Offset: want.From, IsolationLevel: isolation, Topic: t.Topic, Partition: p.Partition}
			got, next := kgo.ProcessFetchPartition(opts, p, kgo.DefaultDecompressor(), nil)
			if exhausted && got.Err == nil {
				next = max(next, VisibleEnd(&got, req.IsolationLevel == 1))
			}
			beyond := func(rec *kgo.Record) bool { return rec.Offset >= want.To }
			out[i] = Fetched{Records: slices.DeleteFunc(got.Records, beyond), Next: min(next, want.To), Err: got.Err}
		}
	}
	return nil
}

// VisibleEnd returns the end of a partition, as of a fetch, for a consumer with the given isolation level.
func VisibleEnd(p *kgo.FetchPartition, readCommitted bool) int64 {
	if readCommitted && p.LastStableOffset >= 0 {
		return p.LastStableOffset
	}
	return p.HighWatermark
}

// isExhausted reports whether a response shows that its partitions have no further batch. Size limits and quotas
// also leave partitions empty, but a broker that does not throttle returns at least one batch if it has any.
func isExhausted(resp *kmsg.FetchResponse) bool {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			if len(t.Partitions[i].RecordBatches) > 0 {
				return false
			}
		}
	}
	return resp.ThrottleMillis == 0
}

// skipDeleted moves ranges whose first records were deleted to the start of their partition.
func (r *RangeReader) skipDeleted(ctx context.Context, ranges []Range, out []Fetched) {
	topics := make(map[string]bool)
	for i := range out {
		if errors.Is(out[i].Err, kerr.OffsetOutOfRange) {
			topics[ranges[i].Topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}
	// A range whose start is not listed keeps its error.
	starts, _ := kadm.NewClient(r.client).ListStartOffsets(ctx, slices.Collect(maps.Keys(topics))...)
	for i, want := range ranges {
		start, ok := starts.Lookup(want.Topic, want.Partition)
		if errors.Is(out[i].Err, kerr.OffsetOutOfRange) && ok && start.Err == nil && start.Offset > want.From {
			out[i] = Fetched{Next: min(start.Offset, want.To)}
		}
	}
}

// FirstRecord is the first visible record of a range.
type FirstRecord struct {
	Offset    int64     // the range's To if it has no visible record
	Timestamp time.Time // zero if there is no record, or the record has no timestamp
}

// FirstRecords finds the first visible record of each range. It skips ranges that fail or are not finished when
// ctx ends. It asks for few bytes at first, so that one request covers thousands of partitions with small batches.
func (r *RangeReader) FirstRecords(ctx context.Context, ranges []Range) map[connectors.TopicPartition]FirstRecord {
	const firstBytes, mostBytes = 2 << 10, 1 << 20
	found := make(map[connectors.TopicPartition]FirstRecord, len(ranges))
	for size := int32(firstBytes); len(ranges) > 0; size = min(4*size, mostBytes) {
		var unfinished []Range
		progress := false
		for chunk := range slices.Chunk(ranges, int(rangeFetchBytes/size)) {
			if ctx.Err() != nil {
				return found
			}
			for i, got := range r.Fetch(ctx, chunk, size) {
				want := chunk[i]
				progress = progress || got.Next > want.From
				switch {
				case len(got.Records) > 0:
					first := FirstRecord{Offset: got.Records[0].Offset}
					if at := got.Records[0].Timestamp; at.UnixMilli() >= 0 {
						first.Timestamp = at
					}
					found[want.TopicPartition] = first
				case got.Next >= want.To:
					found[want.TopicPartition] = FirstRecord{Offset: want.To}
				case got.Err == nil:
					want.From = got.Next
					unfinished = append(unfinished, want)
				}
			}
		}
		if ranges = unfinished; len(ranges) > 0 && !progress {
			retry.Sleep(ctx, 100*time.Millisecond) // the broker throttles this client, or is a new leader
		}
	}
	return found
}
