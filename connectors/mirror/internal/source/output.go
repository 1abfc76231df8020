package source

import (
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/recordbatch"
)

// A poll ends with the batch that reaches one of these limits.
const (
	pollEntries = 1000
	pollBytes   = 4 << 20
)

// output collects the result of one poll.
type output struct {
	task      *Task
	records   []data.Record
	shipments []*shipment
	bytes     int
	headers   data.HeaderMaker
}

// addPosition adds an entry without a record if the partition's position or anchor has changed.
func (o *output) addPosition(p *partition) {
	if p.position.Anchor = p.progress.get().anchor; p.position != p.sent {
		o.records = append(o.records, data.NewOffsetRecord(p.key, data.MapOffset(p.position.Offset(p.position.Next-1))))
		p.sent = p.position
	}
}

// addChunk moves batches of one leader epoch from a chunk into the output, until that is full.
func (o *output) addChunk(c *chunk) error {
	p := c.partition
	s, first := &shipment{partition: p}, p.position.Next
	for len(c.batches) > 0 && len(o.records) < pollEntries && o.bytes < pollBytes {
		b, rest, err := recordbatch.Next(c.batches)
		if err != nil {
			return err
		}
		if b == nil {
			c.batches = nil
			break
		}
		last, epoch := b.BaseOffset(), int32(-1)
		if !b.IsLegacy() {
			last, epoch = b.LastOffset(), b.LeaderEpoch()
		}
		if p.position.Next > first && epoch != p.position.Epoch {
			break
		}
		if c.batches = rest; c.copies(b) && last >= p.position.Next {
			if err := o.addBatch(s, b); err != nil {
				return err
			}
		}
		if last >= p.position.Next {
			p.position.Next, p.position.Epoch = last+1, epoch
		}
	}
	if s.next = p.position.Next; s.next > first {
		o.ship(s)
	}
	return nil
}

// ship sets the source offsets of a shipment's entries. The last one also passes markers and aborted records, which
// would otherwise look like a gap once retention has removed them.
func (o *output) ship(s *shipment) {
	p := s.partition
	p.position.Anchor = p.progress.get().anchor
	offsets, last := data.NewLazyOffsets(p.position.Offset), int64(-1) // the method value copies the position
	for _, x := range s.spans {
		last = x.up + x.count - 1
		o.records[x.entry].SourceOffset = offsets.At(last)
	}
	if last < s.next-1 {
		o.records = append(o.records, data.NewOffsetRecord(p.key, offsets.At(s.next-1)))
	}
	p.sent, o.shipments = p.position, append(o.shipments, s)
	p.progress.ship(s)
}

// addBatch adds the records of b from the partition's position on.
func (o *output) addBatch(s *shipment, b recordbatch.Batch) error {
	from, entry, whole := s.partition.position.Next, int32(len(o.records)), o.task.Delivery.Batches
	if whole && b.CanPass() && b.BaseOffset() >= from {
		s.spans = append(s.spans, span{entry: entry, up: b.BaseOffset(), count: int64(b.Count())})
		o.addWhole(s.partition, b)
		return nil
	}
	records, err := b.Records()
	records = slices.DeleteFunc(records, func(r recordbatch.Record) bool { return r.Offset < from })
	if err != nil || len(records) == 0 {
		return err
	}
	if s.spans = slices.Grow(s.spans, len(records)); !whole {
		return o.addRecords(s, records)
	}
	for i, r := range records {
		s.spans = append(s.spans, span{entry: entry, skip: int32(i), up: r.Offset, count: 1})
	}
	o.addWhole(s.partition, recordbatch.Encode(records, b.Codec()))
	return nil
}

func (o *output) addWhole(p *partition, b recordbatch.Batch) {
	entry := o.add(p, len(b))
	entry.Timestamp, entry.Value = max(b.MaxTimestamp(), -1), data.OfBytes(b)
}

func (o *output) addRecords(s *shipment, records []recordbatch.Record) error {
	if o.records == nil {
		o.records = o.task.tc.Batch(pollEntries + len(records))
	}
	for _, r := range records {
		s.spans = append(s.spans, span{entry: int32(len(o.records)), up: r.Offset, count: 1})
		if err := r.Decode(o.add(s.partition, r.Size()), &o.headers); err != nil {
			return err
		}
	}
	return nil
}

func (o *output) add(p *partition, bytes int) *data.Record {
	o.bytes += bytes
	o.records = append(o.records, data.Record{Topic: p.remote, Partition: p.Partition, SourcePartition: p.key,
		KeySchema: data.OptionalBytesSchema, ValueSchema: data.BytesSchema, TimestampType: data.NoTimestampType})
	return &o.records[len(o.records)-1]
}
