package flow

import (
	"encoding/base64"
	"fmt"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
)

// The members of a source offset. Java reads only the first.
const (
	offsetKey     = "offset"
	topicIDKey    = "troupe_topic_id"
	epochKey      = "troupe_epoch"
	anchorKey     = "troupe_anchor"
	partitionsKey = "troupe_partitions"

	// anchorFormat has the anchor, the offset that it belongs to, and the target topic's ID.
	anchorFormat = "%d>%d %d %s"
)

// Position is the progress of the copy in one partition, as its source offset stores it.
type Position struct {
	Next  int64 // the next offset to copy
	IDs   offsetmap.IDs
	Epoch int32 // the leader epoch of the offset before Next, or -1
	// Anchor is a position from which both sides have the same records. It is valid if Anchored is set.
	Anchor   offsetmap.Pair
	Anchored bool
	// Partitions is the number of partitions that the topic had when auto.offset.reset=latest applied to it, or 0.
	Partitions int32
}

// SourcePartition returns the key of a partition's source offset.
func (s *Settings) SourcePartition(tp connectors.TopicPartition) *data.MapValue {
	return data.NewStringMap("cluster", data.OfString(s.SourceAlias), "partition", data.OfInt32(tp.Partition),
		"topic", data.OfString(tp.Topic))
}

// Positions returns the positions in a source connector's stored offsets.
func (s *Settings) Positions(offsets []connectors.PartitionOffset) map[connectors.TopicPartition]Position {
	out := make(map[connectors.TopicPartition]Position)
	for _, o := range offsets {
		if p, ok := ParsePosition(o.Offset); ok && text(o.Partition, "cluster") == s.SourceAlias {
			partition, _ := integer(o.Partition, "partition")
			out[connectors.TopicPartition{Topic: text(o.Partition, "topic"), Partition: int32(partition)}] = p
		}
	}
	return out
}

// Offset returns the source offset of a record. The anchor and the epoch are bound to its number, so they do not apply
// if a user edits the number alone.
func (p Position) Offset(last int64) *data.MapValue {
	anchor := fmt.Sprintf(anchorFormat, p.Anchor.Up, p.Anchor.Down, last, idText(p.IDs.Target))
	members := []any{offsetKey, data.OfInt64(last), topicIDKey, data.OfString(idText(p.IDs.Source)),
		epochKey, data.OfInt32(p.Epoch), anchorKey, data.OfString(anchor)}
	if p.Partitions > 0 {
		members = append(members, partitionsKey, data.OfInt32(p.Partitions))
	}
	return data.NewStringMap(members...)
}

// ParsePosition reads a source offset, and reports whether it holds a position.
func ParsePosition(offset *data.MapValue) (Position, bool) {
	last, ok := integer(offset, offsetKey)
	partitions, _ := integer(offset, partitionsKey)
	p := Position{Next: last + 1, Epoch: -1, Partitions: int32(partitions)}
	p.IDs.Source = parseID(text(offset, topicIDKey))
	var boundTo int64
	var target string
	_, err := fmt.Sscanf(text(offset, anchorKey), anchorFormat, &p.Anchor.Up, &p.Anchor.Down, &boundTo, &target)
	if epoch, hasEpoch := integer(offset, epochKey); err == nil && hasEpoch && boundTo == last {
		p.Anchored, p.Epoch, p.IDs.Target = true, int32(epoch), parseID(target)
	}
	return p, ok && (last >= 0 || p.Anchored)
}

func idText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func parseID(text string) (id [16]byte) {
	if b, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(b) == len(id) {
		id = [16]byte(b)
	}
	return id
}

func integer(m *data.MapValue, key string) (int64, bool) {
	if v, _ := m.Get(key); v.Kind() == data.KindInt32 || v.Kind() == data.KindInt64 {
		return v.Int(), true
	}
	return 0, false
}

func text(m *data.MapValue, key string) string {
	v, _ := m.Get(key)
	return string(v.Bytes())
}

// InternalRecord returns a checkpoint or a heartbeat.
func InternalRecord(partition *data.MapValue, topic string, key, value []byte, at time.Time) data.Record {
	r := data.NewSourceRecord(partition, data.LongOffset(offsetKey, 0), topic, data.BytesSchema, data.OfBytes(value))
	r.Partition, r.Timestamp, r.KeySchema, r.Key = 0, at.UnixMilli(), data.BytesSchema, data.OfBytes(key)
	return r
}
