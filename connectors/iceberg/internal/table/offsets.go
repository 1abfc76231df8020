package table

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
)

// Source is a Kafka partition. A topic that is created again has another id, and so new offsets.
type Source struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic-id,omitempty"`
	Partition int32  `json:"partition"`
}

// Range is the part of a source that a batch covers.
type Range struct {
	From        int64 // the offset that the table must have
	First, Next int64 // the first record's offset, and the offset after the last record
	Timestamp   int64 // of the last record
	Truncation  int64 // see [Position]
	Partitions  int32 // of the topic
}

// Position is the progress of one source in a table.
type Position struct {
	Source
	Next      int64 `json:"next-offset"`
	Timestamp int64 `json:"timestamp-ms"`
	// Truncation is the time of the last known truncation of the source before the records were read, or 0.
	Truncation int64 `json:"truncation-ms,omitempty"`
}

// Offsets is the value of the table property [OffsetsProperty]. Snapshot summaries cannot replace it, because they
// expire.
type Offsets struct {
	Snapshot  int64      `json:"snapshot-id"`          // of the commit that wrote them
	Positions []Position `json:"positions"`            // in the order of their first commits
	Key       []int      `json:"id-columns,omitempty"` // of the last upserts
}

// OffsetsProperty returns the name of the property with a connector's offsets.
func OffsetsProperty(connector, branch string) string {
	return "troupe.offsets." + connector + "." + branch
}

// Offsets returns the connector's offsets in a table.
func (w *Writer) Offsets(t *catalog.Table) (o Offsets, _ error) {
	name := OffsetsProperty(w.Connector, w.branch)
	if text := t.Properties[name]; text != "" {
		if err := json.Unmarshal([]byte(text), &o); err != nil {
			return o, connectors.ConfigError("the table property %s is invalid: %w", name, err)
		}
	}
	return o, nil
}

func (w *Writer) property(o Offsets) map[string]string {
	text, _ := json.Marshal(o) // only strings and numbers
	return map[string]string{OffsetsProperty(w.Connector, w.branch): string(text)}
}

func (o *Offsets) index(s Source) int {
	return slices.IndexFunc(o.Positions, func(p Position) bool { return p.Source == s })
}

// Of returns the position below which the table has all its records of a source.
func (o *Offsets) Of(s Source) Position {
	if i := o.index(s); i >= 0 {
		return o.Positions[i]
	}
	return Position{}
}

// lostCommit is the error for an offset that has gone back.
type lostCommit struct{ error }

// check reports whether the table has the batch. If not, the offsets must be those from which the batch started.
func (o *Offsets) check(ranges map[Source]*Range) (committed bool, err error) {
	committed = len(ranges) > 0
	for s, r := range ranges {
		stored := o.Of(s).Next
		if stored < r.From {
			return false, lostCommit{fmt.Errorf("the catalog has lost a commit: the offset of %s-%d is %d, but %d was "+
				"committed", s.Topic, s.Partition, stored, r.From)}
		}
		if committed = committed && stored == r.Next; stored != r.From {
			err = ErrStale
		}
	}
	if committed {
		return true, nil
	}
	return false, err
}

func (o *Offsets) advance(b *Batch) {
	if o.Snapshot = b.snapshot; b.Keys() > 0 {
		o.Key = nil
		for _, f := range b.Key {
			o.Key = append(o.Key, f.ID)
		}
	}
	for s, r := range b.Ranges {
		if p, i := (Position{s, r.Next, r.Timestamp, r.Truncation}), o.index(s); i >= 0 {
			o.Positions[i] = p
		} else {
			o.Positions = append(o.Positions, p)
		}
	}
}

// validThrough returns the lowest timestamp of all partitions. It is not positive while a partition has none.
func (o *Offsets) validThrough(ranges map[Source]*Range) int64 {
	ids, counts := make(map[string]string), make(map[string]int32)
	for _, p := range o.Positions {
		ids[p.Topic] = p.TopicID
	}
	var times []int64
	for _, p := range o.Positions {
		if ids[p.Topic] == p.TopicID {
			counts[p.Topic]++
			times = append(times, p.Timestamp)
		}
	}
	for s, r := range ranges {
		if counts[s.Topic] < r.Partitions {
			return 0
		}
	}
	return slices.Min(times)
}

// Forget removes offsets, so that the consumer group alone decides where their partitions continue. It adds an empty
// snapshot, because a catalog does not order commits that only set properties.
func (w *Writer) Forget(ctx context.Context, selects func(Position) bool) error {
	return w.retry(ctx, func(t *catalog.Table) error {
		o, err := w.Offsets(t)
		if err != nil || !slices.ContainsFunc(o.Positions, selects) {
			return err
		}
		base, err := w.open(ctx, t)
		if err != nil {
			return err
		}
		o.Snapshot, o.Positions = newSnapshotID(), slices.DeleteFunc(o.Positions, selects)
		return w.publish(ctx, base, &change{snapshot: o.Snapshot, properties: w.property(o)})
	})
}
