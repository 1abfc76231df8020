package connectortest

import (
	"context"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

func partitionKey(partition *data.MapValue) string { return data.OfMap(partition).String() }

// Store sets the stored offset of a source partition, without notifying the task.
func (c *Context) Store(partition, offset *data.MapValue) {
	c.locked(func() { c.stored[partitionKey(partition)] = offset })
}

// Stored returns the stored offset of a source partition, or nil.
func (c *Context) Stored(partition *data.MapValue) (offset *data.MapValue) {
	c.locked(func() { offset = c.stored[partitionKey(partition)] })
	return offset
}

// Commit stores the offset of the last record of each source partition. Then it calls the functions that the task has
// passed to [connectors.OnOffsetsStored].
func (c *Context) Commit(records []data.Record) {
	c.notifying.Lock()
	defer c.notifying.Unlock()
	var stored []connectors.PartitionOffset
	seen := make(map[string]bool)
	for i := range slices.Backward(records) {
		r := &records[i]
		if key := partitionKey(r.SourcePartition); !seen[key] {
			seen[key] = true
			stored = append(stored, connectors.PartitionOffset{Partition: r.SourcePartition, Offset: r.SourceOffset.Map()})
		}
	}
	if len(stored) == 0 {
		return
	}
	for _, o := range stored {
		c.Store(o.Partition, o.Offset)
	}
	var listeners []func([]connectors.PartitionOffset)
	c.locked(func() { listeners = c.listeners })
	for _, f := range listeners {
		f(stored)
	}
}

// OnOffsetsStored serves [connectors.OnOffsetsStored].
func (c *Context) OnOffsetsStored(f func([]connectors.PartitionOffset)) {
	c.locked(func() { c.listeners = append(c.listeners, f) })
}

// Storing returns a source task's context that accepts [connectors.StoreOffsets], and calls requested each time. The
// task may then wait for its offsets, so the test must keep calling [Context.Commit]. A plain Context declines.
func (c *Context) Storing(requested func()) connectors.SourceTaskContext {
	return storingContext{c, requested}
}

type storingContext struct {
	*Context
	requested func()
}

func (s storingContext) StoreOffsets() { s.requested() }

// Offsets returns a reader of the stored offsets.
func (c *Context) Offsets() connectors.OffsetReader { return offsetReader{c} }

type offsetReader struct{ c *Context }

func (r offsetReader) Offset(_ context.Context, partition *data.MapValue) (offset *data.MapValue, err error) {
	r.c.locked(func() { offset, err = r.c.stored[partitionKey(partition)], r.c.readErr })
	return offset, err
}

func (r offsetReader) Offsets(ctx context.Context, partitions []*data.MapValue) (_ []*data.MapValue, err error) {
	out := make([]*data.MapValue, len(partitions))
	for i, p := range partitions {
		if out[i], err = r.Offset(ctx, p); err != nil {
			return nil, err
		}
	}
	return out, nil
}
