package verify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// Offsets has an offset for each partition. An absent partition is at 0.
type Offsets map[connectors.TopicPartition]int64

// topics returns the topics with an offset above 0.
func (o Offsets) topics() map[string]bool {
	out := map[string]bool{}
	for tp, offset := range o {
		if offset > 0 {
			out[tp.Topic] = true
		}
	}
	return out
}

// Log is a sink's view of Kafka: its current topics at its isolation level, and its consumer group.
type Log interface {
	Starts(ctx context.Context) (Offsets, error)
	// Ends returns the high watermarks.
	Ends(ctx context.Context) (Offsets, error)
	Committed(ctx context.Context) (Offsets, error)
	// Behind returns the part of from that may have a record before to. Markers and aborted records do not count.
	Behind(ctx context.Context, from, to Offsets) Offsets
	// Read passes the retained records between from and to, in the order of each partition.
	Read(ctx context.Context, from, to Offsets, each func([]pipeline.Raw) error) error
}

const (
	// fetchBytes is small because records with embedded schemas expand up to a hundredfold when decompressed.
	fetchBytes = 128 << 10
	// peekTimeout bounds the wait for an open transaction in one call of Behind.
	peekTimeout = 5 * time.Second
)

// KafkaLog implements [Log].
type KafkaLog struct {
	Client *kgo.Client // has the settings of the sink's consumer, but no group
	Group  string
	Topics func(context.Context, *kadm.Client) ([]string, error)
}

// Starts implements [Log].
func (l *KafkaLog) Starts(ctx context.Context) (Offsets, error) {
	return l.list(ctx, (*kadm.Client).ListStartOffsets)
}

// Ends implements [Log].
func (l *KafkaLog) Ends(ctx context.Context) (Offsets, error) {
	return l.list(ctx, (*kadm.Client).ListEndOffsets)
}

func (l *KafkaLog) list(ctx context.Context,
	list func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)) (Offsets, error) {
	out, admin := Offsets{}, kadm.NewClient(l.Client)
	ctx = kadm.WithAuthorizedOps(ctx) // bypasses the cache of metadata, which may lack a new topic
	return out, persist(ctx, func() error {
		topics, err := l.Topics(ctx, admin)
		if err != nil || len(topics) == 0 {
			return err
		}
		listed, err := list(admin, ctx, topics...)
		listed.Each(func(o kadm.ListedOffset) {
			if o.Err == nil {
				out[connectors.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = o.Offset
			} else if o.Partition >= 0 || !errors.Is(o.Err, kerr.UnknownTopicOrPartition) {
				err = o.Err
			}
		})
		if err != nil {
			return kafkaclient.RequestError("listing the offsets of the sink's topics", err)
		}
		return nil
	})
}

// Committed implements [Log].
func (l *KafkaLog) Committed(ctx context.Context) (Offsets, error) {
	out := Offsets{}
	return out, persist(ctx, func() error {
		fetched, err := kadm.NewClient(l.Client).FetchOffsets(ctx, l.Group)
		if err = errors.Join(err, fetched.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return kafkaclient.RequestError("fetching the offsets of group "+l.Group, err)
		}
		fetched.Each(func(o kadm.OffsetResponse) {
			out[connectors.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = max(0, o.At)
		})
		return nil
	})
}

func between(from, to Offsets) (ranges []kafkajob.Range) {
	for tp, end := range to {
		if from[tp] < end {
			ranges = append(ranges, kafkajob.Range{TopicPartition: tp, From: from[tp], To: end})
		}
	}
	return ranges
}

// Behind implements [Log].
func (l *KafkaLog) Behind(ctx context.Context, from, to Offsets) Offsets {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	out, ranges := Offsets{}, between(from, to)
	first := kafkajob.NewRangeReader(l.Client).FirstRecords(ctx, ranges)
	for _, r := range ranges {
		if first[r.TopicPartition].Offset < r.To {
			out[r.TopicPartition] = r.From
		}
	}
	return out
}

// Read implements [Log].
func (l *KafkaLog) Read(ctx context.Context, from, to Offsets, each func([]pipeline.Raw) error) error {
	reader := kafkajob.NewRangeReader(l.Client)
	for _, r := range between(from, to) {
		for p := new(patience); r.From < r.To; {
			var got kafkajob.Fetched
			err := persist(ctx, func() error {
				got = reader.Fetch(ctx, []kafkajob.Range{r}, fetchBytes)[0]
				return got.Err
			})
			if err != nil {
				return kafkaclient.RequestError("reading "+r.String(), err)
			}
			for records := range slices.Chunk(got.Records, chunkRows) {
				if err := each(rawsOf(records)); err != nil {
					return err
				}
			}
			if got.Next == r.From && !p.wait(ctx, Offsets{r.TopicPartition: r.From}) {
				return stalled("an open transaction in " + r.String())
			}
			r.From = got.Next
		}
	}
	return nil
}

func rawsOf(records []*kgo.Record) []pipeline.Raw {
	raws := make([]pipeline.Raw, len(records))
	for i, r := range records {
		raws[i] = pipeline.Raw{Key: r.Key, Value: r.Value, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
			Timestamp: r.Timestamp.UnixMilli(), TimestampType: data.TimestampType(r.Attrs.TimestampType())}
		for _, h := range r.Headers {
			raws[i].Headers = append(raws[i].Headers, pipeline.RawHeader{Key: h.Key, Value: h.Value})
		}
	}
	return raws
}
