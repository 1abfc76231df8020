package store

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// OwnOffsets is the [Offsets] of a source connector with a topic of its own for them
// (offsets.storage.topic). As in Kafka Connect they are stored there and in the worker's topic,
// and where the two differ those of its own topic count. Kafka Connect writes the worker's topic
// later, so that the last offsets of one that was killed may be missing there.
type OwnOffsets struct {
	*OffsetStore
	connector string
	topic     Topic

	mu    sync.Mutex
	table *offsetTable      // of the own topic as it was read; nil: not yet
	then  map[string]string // by key: what the worker's topic had at that time
}

// Own returns the offsets of a connector that has a topic for them.
func (s *OffsetStore) Own(connector, topic string) *OwnOffsets {
	t := s.log.topic
	t.Name, t.Setting = topic, "offsets.storage.topic"
	return &OwnOffsets{OffsetStore: s, connector: connector, topic: t}
}

// OffsetsOf returns the offsets of a connector that has a topic for them, unless own is "" or s
// is no topic itself.
func OffsetsOf(s Offsets, connector, own string) Offsets {
	if workers, ok := s.(*OffsetStore); ok && own != "" {
		return workers.Own(connector, own)
	}
	return s
}

// read reads the own topic, once: what Troupe writes later is in the worker's too.
func (o *OwnOffsets) read(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.table != nil {
		return nil
	}
	opts := Options{Client: o.log.logs.o.Client, Log: o.log.logs.log, KeepTopics: o.log.logs.o.KeepTopics}
	if err := Create(ctx, opts, []Topic{o.topic}, func(string, bool) {}); err != nil {
		return fmt.Errorf("creating the topic of connector %s's offsets: %w", o.connector, err)
	}
	have, err := look(ctx, opts, "", o.topic.Name, true)
	if err != nil {
		return fmt.Errorf("reading the topic of connector %s's offsets: %w", o.connector, err)
	}
	table, then := newOffsetTable(o.log.logs.log), make(map[string]string)
	for _, p := range have.Offsets[o.connector] {
		workers, err := o.OffsetStore.table.get(o.connector, []*data.MapValue{p.Partition})
		if err != nil {
			return err
		}
		key := offsetKey(o.connector, p.Partition)
		table.put(o.connector, p.Partition, key, stored{value: appendJSONMap(nil, p.Offset)})
		then[key] = offsetText(workers[0])
	}
	o.table, o.then = table, then
	return nil
}

func offsetText(m *data.MapValue) string {
	if m == nil {
		return ""
	}
	return string(appendJSONMap(nil, m))
}

// Get implements [Offsets].
func (o *OwnOffsets) Get(ctx context.Context, connector string, partitions []*data.MapValue) ([]*data.MapValue, error) {
	got, err := o.OffsetStore.Get(ctx, connector, partitions)
	if err != nil {
		return nil, err
	}
	if err := o.read(ctx); err != nil {
		return nil, err
	}
	own, err := o.table.get(connector, partitions)
	if err != nil {
		return nil, err
	}
	for i, p := range partitions {
		if o.counts(connector, p, own[i], got[i]) {
			got[i] = own[i]
		}
	}
	return got, nil
}

// counts reports whether a partition's offset in the own topic counts, and not that in the worker's.
func (o *OwnOffsets) counts(connector string, partition, own, workers *data.MapValue) bool {
	return own != nil && o.then[o.table.keyOf(connector, partition)] == offsetText(workers)
}

// Account implements [Offsets]. An offset that is in the own topic alone is Kafka Connect's, and
// has none.
func (o *OwnOffsets) Account(connector string, partition *data.MapValue) []byte {
	o.mu.Lock()
	wasRead := o.table != nil
	o.mu.Unlock()
	if wasRead {
		at := []*data.MapValue{partition}
		workers, err := o.OffsetStore.table.get(connector, at)
		own, ownErr := o.table.get(connector, at)
		if err != nil || ownErr != nil {
			return nil
		}
		if o.counts(connector, partition, own[0], workers[0]) && offsetText(own[0]) != offsetText(workers[0]) {
			return nil
		}
	}
	return o.OffsetStore.Account(connector, partition)
}

// All implements [Offsets].
func (o *OwnOffsets) All(ctx context.Context, connector string) ([]connectors.PartitionOffset, error) {
	all, err := o.OffsetStore.All(ctx, connector)
	if err != nil {
		return nil, err
	}
	known, partitions := make(map[string]bool), make([]*data.MapValue, len(all))
	for i, p := range all {
		known[sortedKey(connector, p.Partition)], partitions[i] = true, p.Partition
	}
	offsets, err := o.Get(ctx, connector, partitions)
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].Offset = offsets[i]
	}
	for _, p := range o.table.all(connector) {
		if !known[sortedKey(connector, p.Partition)] && o.then[offsetKey(connector, p.Partition)] == "" {
			all = append(all, p)
		}
	}
	return all, nil
}

// Put implements [Offsets]. The own topic comes first: its offsets count.
func (o *OwnOffsets) Put(ctx context.Context, connector string, offsets []connectors.PartitionOffset, headers ...Header) error {
	if err := o.read(ctx); err != nil {
		return err
	}
	recs, err := o.own(connector, offsets, headers)
	if err != nil {
		return err
	}
	if len(recs) > 0 {
		res, err := o.log.appender.produce(ctx, recs)
		if err == nil {
			err = res.FirstErr()
		}
		if err != nil {
			return fmt.Errorf("storing offsets of connector %s in topic %s: %w", connector, o.topic.Name, err)
		}
	}
	return o.OffsetStore.Put(ctx, connector, offsets, headers...)
}

// Records returns the records that Put would write.
func (o *OwnOffsets) Records(ctx context.Context, connector string, offsets []connectors.PartitionOffset, headers ...Header) ([]*kgo.Record, error) {
	if err := o.read(ctx); err != nil { // a plugin need not have asked for an offset
		return nil, err
	}
	own, err := o.own(connector, offsets, headers)
	if err != nil {
		return nil, err
	}
	workers, err := o.OffsetStore.Records(ctx, connector, offsets, headers...)
	return append(own, workers...), err
}

func (o *OwnOffsets) own(connector string, offsets []connectors.PartitionOffset, headers []Header) ([]*kgo.Record, error) {
	changes, err := o.table.changes(connector, offsets)
	if err != nil {
		return nil, err
	}
	recs := make([]*kgo.Record, len(changes))
	for i, c := range changes {
		recs[i] = &kgo.Record{Topic: o.topic.Name, Key: []byte(c.key), Value: c.value, Headers: headersOf(i, headers)}
	}
	return recs, nil
}

var _ Offsets = (*OwnOffsets)(nil)
