package connectortest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

const sinkTopic = "records"

// partitions is how many the suite uses. The record at an offset has the number offset*partitions + partition.
const partitions = 2

func partition(p int32) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: sinkTopic, Partition: p}
}

var recordSchema = sync.OnceValue(func() *data.Schema {
	return data.NewStructSchema().Name("record").Field("id", data.Int64Schema).Field("text", data.StringSchema).MustBuild()
})

// records returns the records of a partition with the offsets from up to, but excluding, to.
func (s *Suite) records(p int32, from, to int64, padding string) (out []data.Record) {
	schema := recordSchema()
	for offset := from; offset < to; offset++ {
		number := offset*partitions + int64(p)
		r := data.Record{Topic: sinkTopic, Partition: p, Offset: offset, Sink: true, Timestamp: data.NoTimestamp,
			TimestampType: data.NoTimestampType, OriginalTopic: sinkTopic, OriginalPartition: p, OriginalOffset: offset}
		if s.Value != nil {
			r.ValueSchema, r.Value = s.Value(int(number), padding)
		} else {
			values := []data.Value{data.OfInt64(number), data.OfString(fmt.Sprint("text ", number, padding))}
			r.ValueSchema, r.Value = schema, data.OfStruct(data.NewStruct(schema, values))
		}
		out = append(out, r)
	}
	return out
}

// delivery calls a started sink task as the worker does.
type delivery struct {
	*session
	sink   connectors.SinkTask
	keeper connectors.OffsetKeeper // nil unless the task keeps offsets
	// waitsForCapacity repeats a Put that fails with a retriable error: a full buffer causes those.
	waitsForCapacity bool
	next             map[connectors.TopicPartition]int64 // of the open partitions
	committed        map[connectors.TopicPartition]int64 // the context's GroupOffsets, which follow the group
}

func newDelivery(n *session) *delivery {
	d := &delivery{session: n, sink: n.task.(connectors.SinkTask), next: make(map[connectors.TopicPartition]int64)}
	if keeper, ok := d.sink.(connectors.OffsetKeeper); ok && keeper.KeepsOffsets() {
		d.keeper = keeper
	}
	if n.tc.GroupOffsets == nil {
		n.tc.GroupOffsets = make(map[connectors.TopicPartition]int64)
	}
	d.committed = n.tc.GroupOffsets
	return d
}

func (d *delivery) publishAssignment() {
	d.tc.locked(func() { d.tc.sink.assigned = slices.Collect(maps.Keys(d.next)) })
}

// followGroup copies the offsets that the worker or, with a plan, the task has committed.
func (d *delivery) followGroup() {
	for p := range int32(partitions) {
		if plan, ok := d.group.Committed(partition(p)); ok {
			d.committed[partition(p)] = plan.Offset
		}
	}
}

// open assigns a partition. d.next then has the offset from which to deliver.
func (d *delivery) open(p int32) error {
	tp := partition(p)
	d.group.Assign(d.tc, tp)
	d.followGroup()
	d.next[tp] = d.committed[tp]
	d.tc.SetPosition(tp, d.next[tp])
	d.publishAssignment()
	return d.call(d.ctx, "Open", func(ctx context.Context) error {
		if opener, ok := d.sink.(connectors.Opener); ok {
			if err := opener.Open(ctx, []connectors.TopicPartition{tp}); err != nil {
				return err
			}
		}
		if d.keeper == nil {
			return nil
		}
		kept, err := d.keeper.TakeOffsets(ctx, []connectors.OpenPartition{{TopicPartition: tp}})
		maps.Copy(d.next, kept)
		return err
	})
}

// revoke takes a partition away without a commit, as when the task has lost it. Close may rewind the others.
func (d *delivery) revoke(p int32) (err error) {
	d.group.revoke(partition(p))
	d.tc.takeRewinds()
	if closer, ok := d.sink.(connectors.Closer); ok {
		err = d.call(d.ctx, "Close", func(ctx context.Context) error {
			return closer.Close(ctx, []connectors.TopicPartition{partition(p)})
		})
	}
	for tp, offset := range d.tc.takeRewinds() {
		d.next[tp] = offset
		d.tc.SetPosition(tp, offset)
	}
	delete(d.next, partition(p))
	d.publishAssignment()
	return err
}

// put delivers a batch, and then commits if the task has asked for that.
func (d *delivery) put(records []data.Record) error {
	batch := slices.Clone(records)
	err := d.until("a Put that succeeds", func() (bool, error) {
		err := d.call(d.ctx, "Put", func(ctx context.Context) error { return d.sink.Put(ctx, batch) })
		if connectors.IsRetriable(err) && d.waitsForCapacity {
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return err
	}
	clear(batch) // the worker reuses the slice
	for i := range records {
		d.next[partition(records[i].Partition)] = records[i].Offset + 1
		d.tc.SetPosition(partition(records[i].Partition), records[i].Offset+1)
	}
	if d.tc.takeCommitRequest() {
		return d.commit()
	}
	return nil
}

// putUpTo delivers the records of a partition from its next offset up to, but excluding, end.
func (d *delivery) putUpTo(p int32, end int64) error {
	return d.put(d.suite.records(p, d.next[partition(p)], end, ""))
}

func (d *delivery) commit() error {
	safe := maps.Clone(d.next)
	err := d.call(d.ctx, "committing", func(ctx context.Context) (err error) {
		switch task := d.sink.(type) {
		case connectors.PreCommitter:
			safe, err = task.PreCommit(ctx, safe)
		case connectors.Flusher:
			err = task.Flush(ctx, maps.Clone(safe))
		}
		if err == nil && d.keeper != nil {
			err = d.keeper.KeepOffsets(ctx, maps.Clone(safe))
		}
		return err
	})
	if err != nil {
		return err
	}
	for tp, offset := range safe {
		if next, open := d.next[tp]; !open || offset > next {
			return fmt.Errorf("PreCommit returned the offset %d of %s, which the task has not received", offset, tp)
		}
	}
	d.group.Commit(d.tc, safe)
	d.followGroup()
	return nil
}

// finish commits until all delivered records are committed. It returns earlier, if that is an error.
func (d *delivery) finish(earlier error) error {
	if earlier != nil {
		return earlier
	}
	return d.until("the commit of all records", func() (bool, error) {
		if err := d.commit(); err != nil {
			return false, err
		}
		for tp, next := range d.next {
			if d.committed[tp] != next {
				return false, d.put(nil)
			}
		}
		return true, nil
	})
}
