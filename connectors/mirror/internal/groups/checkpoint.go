package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/mirroring"
)

// Key identifies a checkpoint.
type Key struct {
	Group, RemoteTopic string
	Partition          int32
}

// KeyOf returns the key of a group's offset.
func KeyOf(group string, o mirroring.GroupOffset) Key { return Key{group, o.RemoteTopic, o.Partition} }

// Checkpoints has the last checkpoint of each key.
type Checkpoints map[Key]mirroring.GroupOffset

// ReadCheckpoints reads the checkpoints topic. A checkpoint does not store its accuracy.
func ReadCheckpoints(ctx context.Context, f flow.Flow) (Checkpoints, error) {
	all, tail := make(Checkpoints), flow.Tail{Cluster: f.Target, Topic: f.CheckpointsTopic()}
	return all, tail.CatchUp(ctx, func(r *kgo.Record) {
		key, value := kbin.Reader{Src: r.Key}, kbin.Reader{Src: r.Value}
		group, version := key.String(), value.Int16()
		o := mirroring.GroupOffset{RemoteTopic: key.String(), Partition: key.Int32(), Source: value.Int64(),
			Translated: value.Int64(), Metadata: value.String(), Accuracy: mirroring.Approximate, Target: -1,
			CheckpointTime: r.Timestamp.UTC()}
		if key.Ok() && value.Ok() && version == 0 && o.Translated >= 0 {
			all[KeyOf(group, o)] = o
		}
	})
}

// Explains reports whether a group's offset at the target is the one of its last checkpoint.
func (c Checkpoints) Explains(group string, o mirroring.GroupOffset) bool {
	last, ok := c[KeyOf(group, o)]
	return ok && last.Translated == o.Target
}

func checkpointRecord(topic, group string, o mirroring.GroupOffset) data.Record {
	key := kbin.AppendInt32(kbin.AppendString(kbin.AppendString(nil, group), o.RemoteTopic), o.Partition)
	value := kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt16(nil, 0), o.Source), o.Translated)
	partition := data.NewStringMap("partition", data.OfInt32(o.Partition), "topic", data.OfString(o.RemoteTopic),
		"group", data.OfString(group))
	return flow.InternalRecord(partition, topic, key, kbin.AppendString(value, o.Metadata), time.Now())
}
