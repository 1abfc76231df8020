package sink

import (
	"context"
	"fmt"
	"math"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

// none stands for no offset. It is above all offsets.
const none = math.MaxInt64

// partition is the state of an open partition, from its first record on.
type partition struct {
	table.Source
	count int32 // of the topic's partitions
	// next follows the last record that was handled, so that a repeated Put skips it.
	next int64
	// truncation is the result of [Task.lastTruncation] at the first record.
	truncation int64
	// The first offsets in the batches that fill and in the commit in progress, and the offset of a pending rewind.
	filling, flying, rewound int64
	// afterDelete reports whether the last record was a delete event, or is unknown.
	afterDelete bool
	cursors     map[*target]*cursor
}

// cursor is the progress of a partition in one table.
type cursor struct {
	next    int64        // the table or a batch has its records below this offset
	pending *table.Range // in the batch that fills, or nil
}

// uncommitted returns the first offset that a table may lack, or none.
func (p *partition) uncommitted() int64 { return min(p.filling, p.flying, p.rewound) }

func (p *partition) id() connectors.TopicPartition {
	return connectors.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

func (t *Task) partitionOf(ctx context.Context, r *data.Record) (*partition, error) {
	tp := origin(r)
	if p := t.partitions[tp]; p != nil {
		return p, nil
	}
	topic, err := t.describe(ctx, tp)
	if err != nil {
		return nil, err
	}
	p := &partition{Source: table.Source{Topic: tp.Topic, TopicID: topic.ID, Partition: tp.Partition},
		count: topic.Partitions, filling: none, flying: none, rewound: none, afterDelete: true,
		cursors: make(map[*target]*cursor), truncation: t.lastTruncation(tp, none)}
	t.partitions[tp] = p
	return p, nil
}

// describe returns a partition's topic. In a replay it is unknown.
func (t *Task) describe(ctx context.Context, tp connectors.TopicPartition) (contract.Topic, error) {
	describer, ok := t.tc.(contract.TopicDescriber)
	if !ok {
		return contract.Topic{}, nil
	}
	topics, err := describer.DescribeTopics(ctx, []connectors.TopicPartition{tp})
	return topics[tp.Topic], err
}

// cursorOf returns a partition's cursor in a loaded table. offset belongs to the current record.
func (t *Task) cursorOf(ctx context.Context, p *partition, target *target, offset int64) (*cursor, error) {
	if c := p.cursors[target]; c != nil {
		return c, nil
	}
	stored := target.offsets.Of(p.Source)
	c := &cursor{next: stored.Next}
	if offset < c.next {
		if err := t.checkSkip(ctx, p, stored); err != nil {
			return nil, err
		}
		t.tc.Log().Info("Skipping records that the table has already", "table", target.Name,
			"partition", p.id().String(), "from", offset, "before", c.next)
	}
	p.cursors[target] = c
	return c, nil
}

// lastTruncation returns the time in milliseconds at which the worker last found a partition truncated below an
// offset, or 0.
func (t *Task) lastTruncation(tp connectors.TopicPartition, below int64) int64 {
	for _, f := range connectors.Losses(t.tc) {
		if f.Code == finding.LogTruncated && f.Subject == tp.String() && (f.Offsets == nil || f.Offsets.First < below) {
			return f.Last.UnixMilli()
		}
	}
	return 0
}

// checkRepeat fails if a record below p.next may be a new one, instead of a part of a repeated Put.
func (t *Task) checkRepeat(p *partition, offset int64) error {
	if t.lastTruncation(p.id(), p.next) <= p.truncation {
		return nil
	}
	p.rewound = min(p.rewound, offset) // so that the last commit of the group does not pass the record
	return reusedOffsets(p, p.next, "was truncated")
}

// checkSkip fails if the records below a table's position may differ from those that the table has.
func (t *Task) checkSkip(ctx context.Context, p *partition, stored table.Position) error {
	if t.lastTruncation(p.id(), stored.Next) > stored.Truncation {
		return reusedOffsets(p, stored.Next, "was truncated")
	}
	ends, err := connectors.EndOffsets(ctx, t.tc, []connectors.TopicPartition{p.id()})
	if end, ok := ends[p.id()]; ok && end < stored.Next {
		return reusedOffsets(p, stored.Next, fmt.Sprint("ends at ", end))
	}
	return err
}

func reusedOffsets(p *partition, next int64, state string) error {
	return advice.With(connectors.ConfigError("the sink has read %s up to offset %d, but the partition %s, so new "+
		"records would be skipped", p.id(), next, state), advice.LostPosition,
		advice.Outside("Stop the connector, set its offset to the first record that the table lacks, and resume."))
}

// cover extends the offsets of a table's batch to a record.
func (p *partition) cover(target *target, r *data.Record) {
	c := p.cursors[target]
	if c.pending == nil {
		c.pending = &table.Range{From: c.next, First: r.OriginalOffset, Partitions: p.count, Truncation: p.truncation}
		target.batch.Ranges[p.Source] = c.pending
	}
	c.next = r.OriginalOffset + 1
	c.pending.Next, c.pending.Timestamp = c.next, max(r.Timestamp, 0)
}

// seal notes that the batches that fill become the commit in progress.
func (p *partition) seal() {
	p.flying, p.filling = p.filling, none
	for _, c := range p.cursors {
		c.pending = nil
	}
}

// rewind drops all uncommitted rows, and asks for their records again. The tables' offsets then decide which are new.
func (t *Task) rewind() {
	t.discard()
	offsets := make(map[connectors.TopicPartition]int64)
	for tp, p := range t.partitions {
		if first := p.uncommitted(); first != none {
			offsets[tp], p.next, p.rewound = first, first, first
		}
		p.filling, p.flying, p.afterDelete = none, none, true
		clear(p.cursors)
	}
	for _, target := range t.router.targets {
		target.fresh = false
	}
	if !t.replaying {
		t.tc.Offset(offsets)
	}
}

// checkTruncate refuses a truncate event unless all of the table's rows come from the event's partition.
func (t *Task) checkTruncate(target *target, p *partition) error {
	if t.replaying {
		return data.Errorf("a truncate event cannot be replayed, because it would remove later rows")
	}
	mixed := p.count > 1
	for _, stored := range target.offsets.Positions {
		mixed = mixed || stored.Topic != p.Topic || stored.TopicID == p.TopicID && stored.Partition != p.Partition
	}
	for _, other := range t.partitions {
		mixed = mixed || other != p && other.cursors[target] != nil
	}
	if !mixed {
		return nil
	}
	return advice.With(connectors.ConfigError("%s has a truncate event, but the table gets rows from several "+
		"partitions or topics, so it is unknown which rows precede the event", p.id()), advice.Configuration,
		advice.Outside("Capture the source table again, into a new topic with one partition and an empty table."))
}
