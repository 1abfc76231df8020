package flow

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/retry"
)

// Cursor reads the visible records of a range, one at a time.
type Cursor struct {
	cluster *Cluster
	reader  *kafkajob.RangeReader
	rest    kafkajob.Range
	records []*kgo.Record
	bytes   int32 // of the next fetch; most callers need few records
}

// Read returns a cursor from an offset up to, but not including, another one or the visible end of the log.
func (c *Cluster) Read(l Log, from, to int64) *Cursor {
	return &Cursor{cluster: c, reader: kafkajob.NewRangeReader(c.reader), bytes: 16 << 10,
		rest: kafkajob.Range{TopicPartition: l.TopicPartition, From: max(from, l.Start), To: min(to, c.VisibleEnd(l))}}
}

// VisibleEnd returns the end of a log for the cluster's isolation level.
func (c *Cluster) VisibleEnd(l Log) int64 {
	if kafkajob.ReadsCommitted(c.reader) {
		return l.Stable
	}
	return l.End
}

// Next returns the next record, or nil at the end.
func (c *Cursor) Next(ctx context.Context) (*kgo.Record, error) {
	const patience = 50
	for stalls := 0; len(c.records) == 0; {
		if c.rest.From >= c.rest.To {
			return nil, nil
		}
		got := c.reader.Fetch(ctx, []kafkajob.Range{c.rest}, c.bytes)[0]
		if got.Err == nil && got.Next <= c.rest.From { // the broker throttles this client, or is a new leader
			if stalls++; stalls == patience || !retry.Sleep(ctx, 100*time.Millisecond) {
				got.Err = kerr.OffsetNotAvailable
			}
		}
		if got.Err != nil {
			return nil, c.cluster.Failure("reading "+c.rest.String(), got.Err)
		}
		c.records, c.rest.From, c.bytes = got.Records, got.Next, min(4*c.bytes, 512<<10)
	}
	r := c.records[0]
	c.records = c.records[1:]
	return r, nil
}

// FirstRecords is [kafkajob.RangeReader.FirstRecords].
func (c *Cluster) FirstRecords(ctx context.Context, ranges []kafkajob.Range,
) map[connectors.TopicPartition]kafkajob.FirstRecord {
	return kafkajob.NewRangeReader(c.reader).FirstRecords(ctx, ranges)
}

// SameContent reports whether two records have the same key, value and headers. Null differs from empty.
func SameContent(a, b *kgo.Record) bool {
	same := func(x, y []byte) bool { return (x == nil) == (y == nil) && bytes.Equal(x, y) }
	return same(a.Key, b.Key) && same(a.Value, b.Value) && slices.EqualFunc(a.Headers, b.Headers,
		func(x, y kgo.RecordHeader) bool { return x.Key == y.Key && same(x.Value, y.Value) })
}

// Tail follows partition 0 of an internal topic. It is not safe for concurrent use.
type Tail struct {
	Cluster *Cluster
	Topic   string

	id   [16]byte
	next int64
}

// CatchUp passes the records since the last call to apply. A missing topic has none.
func (t *Tail) CatchUp(ctx context.Context, apply func(*kgo.Record)) error {
	if err := t.Cluster.settings.Limit.Check(t.Topic); err != nil {
		return err
	}
	listing, err := t.Cluster.Describe(ctx, []string{t.Topic})
	if err != nil || IsMissing(listing.Topics[t.Topic].Err) {
		return err
	}
	l := listing.Log(connectors.TopicPartition{Topic: t.Topic})
	if l.Err != nil {
		return l.Err
	}
	if l.TopicID != t.id || l.End < t.next {
		t.id, t.next = l.TopicID, 0
	}
	for cursor := t.Cluster.Read(l, t.next, l.End); ; {
		r, err := cursor.Next(ctx)
		if r == nil {
			return err
		}
		apply(r)
		t.next = r.Offset + 1
	}
}

// Syncs is the content of a flow's offset-syncs topic. It is not safe for concurrent use.
type Syncs struct {
	offsetmap.Store
	tail Tail
}

// NewSyncs returns an empty view of the offset-syncs topic.
func (f Flow) NewSyncs() *Syncs {
	return &Syncs{make(offsetmap.Store), Tail{Cluster: f.SyncsCluster(), Topic: f.SyncsTopic()}}
}

// CatchUp reads the topic to its end.
func (s *Syncs) CatchUp(ctx context.Context) error {
	return s.tail.CatchUp(ctx, func(r *kgo.Record) { s.Apply(offsetmap.Record{Key: r.Key, Value: r.Value}) })
}

// Topics returns the flow's source topics. Of the known ones it keeps those that the client may no longer describe,
// because Kafka omits them from its list as if they were deleted.
func (f Flow) Topics(ctx context.Context, known []string) (map[string]Topic, error) {
	all, err := f.Source.ListAll(ctx)
	if err != nil {
		return nil, err
	}
	isListed := func(name string) bool { return len(all.Topics[name].Logs) > 0 }
	unlisted, err := f.Source.List(ctx, slices.DeleteFunc(slices.Clone(known), isListed))
	if err != nil {
		return nil, err
	}
	target, err := f.Target.List(ctx, nil)
	if err != nil {
		return nil, err
	}
	out := make(map[string]Topic)
	for _, listing := range []Listing{all, unlisted} {
		for name, topic := range listing.Topics {
			ownCopy := all.ClusterID == target.ClusterID && f.CameThrough(f.SourceAlias, name)
			if ownCopy || IsMissing(topic.Err) || !f.CopiesTopic(name) {
				continue
			}
			if err := f.CheckLimit(name); err != nil {
				return nil, err
			}
			out[name] = topic
		}
	}
	return out, nil
}

// Views describes source topics and their copies.
type Views struct {
	Source, Target Listing
	settings       *Settings
}

// Describe describes source topics, which may repeat, and then their copies.
func (f Flow) Describe(ctx context.Context, topics []string) (v Views, err error) {
	remotes := make([]string, len(topics))
	for i, topic := range topics {
		remotes[i] = f.Remote(topic)
	}
	v.settings = f.Settings
	if v.Source, err = f.Source.Describe(ctx, topics); err == nil {
		v.Target, err = f.Target.Describe(ctx, remotes)
	}
	return v, err
}

// Logs describes a source partition and its copy.
type Logs struct{ Source, Target Log }

// Logs returns the logs of a source partition.
func (v Views) Logs(tp connectors.TopicPartition) Logs {
	return Logs{v.Source.Log(tp),
		v.Target.Log(connectors.TopicPartition{Topic: v.settings.Remote(tp.Topic), Partition: tp.Partition})}
}

// IDs returns the IDs of both topics.
func (l Logs) IDs() offsetmap.IDs {
	return offsetmap.IDs{Source: l.Source.TopicID, Target: l.Target.TopicID}
}

// Err returns the error of either log.
func (l Logs) Err() error {
	if l.Source.Err != nil {
		return l.Source.Err
	}
	return l.Target.Err
}
