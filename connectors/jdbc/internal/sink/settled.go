package sink

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// settled is the records of a failed Put that must be skipped when it is repeated: they are in a table without
// transactions, or have been reported.
type settled map[position]struct{}

type position struct {
	connectors.TopicPartition
	offset int64
}

func partitionOf(r *data.Record) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition}
}

func positionOf(r *data.Record) position { return position{partitionOf(r), r.OriginalOffset} }

func (s *settled) add(r *data.Record) {
	if *s == nil {
		*s = make(settled)
	}
	(*s)[positionOf(r)] = struct{}{}
}

func (s settled) has(r *data.Record) bool {
	if len(s) == 0 {
		return false
	}
	_, ok := s[positionOf(r)]
	return ok
}

// forget removes the records of a Put that has succeeded.
func (s settled) forget(records []data.Record) {
	for i := 0; i < len(records) && len(s) > 0; i++ {
		delete(s, positionOf(&records[i]))
	}
}

// autocommits reports whether the current Put is written without a transaction. With GTIDs MySQL refuses to write a
// table without transactions in a transaction that has changed another table. Only offsets.table is a reason to try
// that, if the Put also has tables for which it can prevent repeated rows.
func (t *Task) autocommits() bool {
	return t.anyTable(func(t *table) bool { return t.nonTransactional }) &&
		(t.kept == nil || !t.anyTable(func(t *table) bool { return !t.nonTransactional }))
}

// keepSettled stores in offsets.table how far a failed Put has come, so that the next task does not write it again.
func (t *Task) keepSettled(ctx context.Context) error {
	if t.kept == nil || len(t.settled) == 0 {
		return nil
	}
	next := make(map[connectors.TopicPartition]int64)
	ended := make(map[connectors.TopicPartition]bool)
	for i := range t.records {
		r := &t.records[i]
		tp := partitionOf(r)
		if ended[tp] = ended[tp] || !t.settled.has(r); !ended[tp] {
			next[tp] = r.OriginalOffset + 1
		}
	}
	return t.KeepOffsets(ctx, next)
}
