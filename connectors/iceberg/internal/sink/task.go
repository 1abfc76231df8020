// Package sink is the task of the Iceberg sink. It routes records to tables, collects them in a batch for each table,
// and commits the batches in the background while the next ones fill.
package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// A task commits early at maxKeys keys or maxBytes of rows.
	maxKeys, maxBytes = 1_000_000, 2 << 30
	// maxMemory is the amount of new rows at which they are spilled.
	maxMemory = 24 << 20
)

// Task is the sink task. Its fields are owned by the goroutine that calls its methods.
type Task struct {
	tc        connectors.SinkTaskContext
	config    *settings.Config
	common    commonconfig.Settings
	replaying bool
	tookOver  bool // the jar has left no uncommitted files
	shared    *table.Shared
	losses    *finding.Stage
	metrics   metrics
	envelopes logical.EnvelopeReader
	router    router

	partitions map[connectors.TopicPartition]*partition
	filling    []*target // the targets that have a batch
	event      event     // of the current record
	prepared   []*target // the targets of the current record
	// bytes and keys measure the batches that fill. spilled is the value of bytes at the last spill.
	bytes, spilled, keys int
	due                  time.Time   // of the batches that fill
	timer                *time.Timer // wakes the task at due
	flight               *flight     // the commit in progress, or nil
}

var (
	_ connectors.Opener       = (*Task)(nil)
	_ connectors.Closer       = (*Task)(nil)
	_ connectors.PreCommitter = (*Task)(nil)
)

// Start implements [connectors.SinkTask].
func (t *Task) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) (err error) {
	if t.config, err = settings.Parse(config); err != nil {
		return err
	}
	if t.shared, err = table.NewShared(t.config, tc); err != nil {
		return err
	}
	t.tc, t.common, t.replaying = tc, commonconfig.Parse(config), connectors.Replaying(tc)
	t.losses = finding.NewSinkStage(tc, finding.KeepNulls(settings.ReplaceNull, "false"))
	t.partitions = make(map[connectors.TopicPartition]*partition)
	t.router = newRouter(t.config, t.shared, t.losses)
	connectors.RegisterMetrics(tc, t.metrics.collect)
	return nil
}

// Open implements [connectors.Opener]. The tables are loaded again, for the offsets of the partitions' former owners.
func (t *Task) Open(_ context.Context, parts []connectors.TopicPartition) error {
	t.router.expect(parts)
	for _, target := range t.router.targets {
		target.fresh = false
	}
	return nil
}

// Close implements [connectors.Closer]. Batches mix the rows of all partitions, so if a closed one has uncommitted
// rows, the others are read again.
func (t *Task) Close(_ context.Context, parts []connectors.TopicPartition) error {
	uncommitted := false
	for _, tp := range parts {
		if p := t.partitions[tp]; p != nil {
			uncommitted = uncommitted || min(p.filling, p.flying) != none
		}
		delete(t.partitions, tp)
	}
	if uncommitted {
		t.rewind()
	}
	return nil
}

// Stop implements [connectors.SinkTask].
func (t *Task) Stop(context.Context) error {
	if t.shared == nil {
		return nil
	}
	t.discard()
	return t.shared.Close()
}

// Put implements [connectors.SinkTask].
func (t *Task) Put(ctx context.Context, records []data.Record) error {
	err := t.put(ctx, records)
	t.losses.Report()
	switch stale := errors.Is(err, table.ErrStale); {
	case t.replaying && (stale || connectors.IsRetriable(err)): // without offsets, a second Put would repeat rows
		return errors.New(err.Error())
	case stale:
		t.tc.Log().Warn("Uncommitted records are read again", "reason", err)
		t.rewind()
		t.tc.Timeout(time.Millisecond)
		return connectors.Retriable(err)
	}
	return err
}

func (t *Task) put(ctx context.Context, records []data.Record) error {
	if err := t.checkTakeover(ctx); err != nil {
		return err
	}
	if err := t.advance(ctx); err != nil {
		return err
	}
	if err := t.router.checkDropped(ctx); err != nil {
		return err
	}
	var p *partition
	for i := range records {
		r := &records[i]
		if p == nil || p.Partition != r.OriginalPartition || p.Topic != r.OriginalTopic {
			var err error
			if p, err = t.partitionOf(ctx, r); err != nil {
				return err
			}
		}
		if r.OriginalOffset < p.next && !t.replaying {
			if err := t.checkRepeat(p, r.OriginalOffset); err != nil {
				return err
			}
			continue
		}
		var err error
		if t.event, err = t.eventOf(p, r); err == nil && t.event.op != ignore {
			err = t.write(ctx, p, &t.event)
		}
		if err != nil {
			if err := t.reject(ctx, r, err); err != nil {
				return err
			}
		}
		p.next, p.rewound, p.afterDelete = r.OriginalOffset+1, none, t.event.op == remove && !r.Value.IsNull()
	}
	return t.spill()
}

// write adds a record to the batches of all its tables, or of none.
func (t *Task) write(ctx context.Context, p *partition, e *event) error {
	targets, err := t.router.route(e)
	if err != nil {
		return err
	}
	t.prepared = t.prepared[:0]
	for _, target := range targets {
		if takes, err := t.prepare(ctx, target, p, e); err != nil {
			return fmt.Errorf("the table %s: %w", target.Name, err)
		} else if takes {
			t.prepared = append(t.prepared, target)
		}
	}
	if slices.ContainsFunc(t.prepared, (*target).needsNewBatch) {
		if err := t.commit(ctx, t.putMustYield); err != nil {
			return err
		}
	}
	for _, target := range t.prepared {
		t.add(target, p, e)
	}
	return nil
}

// prepare encodes an event for a table, and reports whether the table needs it.
func (t *Task) prepare(ctx context.Context, target *target, p *partition, e *event) (bool, error) {
	if err := target.refresh(ctx); err != nil {
		return false, err
	}
	if target.table == nil && t.config.Copy {
		if err := t.createCopy(ctx, target, e); err != nil {
			return false, err
		}
	} else if target.table == nil {
		if err := target.create(ctx, e); err != nil || target.table == nil {
			return false, err
		}
	}
	if !t.replaying {
		if c, err := t.cursorOf(ctx, p, target, e.OriginalOffset); err != nil || e.OriginalOffset < c.next {
			return false, err
		}
	}
	if e.original != target.followed {
		if err := t.follow(ctx, target, e.original); err != nil {
			return false, err
		}
	}
	if e.op == truncate {
		return true, t.checkTruncate(target, p)
	}
	return target.encode(ctx, e)
}

// add adds the prepared event to a table's batch.
func (t *Task) add(target *target, p *partition, e *event) {
	if target.batch == nil {
		if t.filling = append(t.filling, target); len(t.filling) == 1 {
			t.schedule()
		}
		target.batch = target.writer.NewBatch(target.table.UUID)
	}
	if e.op == update {
		t.assessUpdate(target, e)
	}
	t.keys -= target.batch.Keys()
	t.bytes += target.apply(e)
	t.keys += target.batch.Keys()
	if p.filling = min(p.filling, e.OriginalOffset); !t.replaying {
		p.cover(target, e.Record)
	}
}

// reject handles the error of a record. It returns nil if the record is bad and that is tolerated.
func (t *Task) reject(ctx context.Context, r *data.Record, err error) error {
	if connectors.ClassOf(err) != connectors.Poison {
		return err
	}
	if reporter := t.tc.ErrantRecords(); reporter != nil {
		return reporter.Report(ctx, r, err)
	}
	if !t.common.Errors.TolerateAll {
		return fmt.Errorf("the record %s@%d: %w", origin(r), r.OriginalOffset, err)
	}
	t.losses.Add(lossOf(r, finding.RecordsSkipped, "they do not fit their table", advice.Edit(
		"Set a dead letter queue, which keeps such records with their errors.", commonconfig.DeadLetterTopic)))
	return nil
}

func origin(r *data.Record) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition}
}

// lossOf returns the finding for a skipped record. reason follows "because".
func lossOf(r *data.Record, code, reason string, cure advice.Cure) connectors.Finding {
	subject := origin(r).String()
	return connectors.Finding{Code: code, Subject: subject, Cure: cure,
		Message: "Records of " + subject + " were skipped, because " + reason + ".",
		Offsets: &connectors.OffsetRange{First: r.OriginalOffset, Last: r.OriginalOffset}}
}

// spill moves the batches that fill to disk, if the task or the worker holds too much.
func (t *Task) spill() error {
	if connectors.ReserveMemory(t.tc, t.shared.Rows.Memory()) <= 0 && t.bytes-t.spilled < maxMemory {
		return nil
	}
	for _, target := range t.filling {
		if err := target.batch.Spill(); err != nil {
			return err
		}
	}
	t.spilled = t.bytes
	connectors.ReserveMemory(t.tc, t.shared.Rows.Memory())
	return nil
}

// PreCommit implements [connectors.PreCommitter]. An offset is safe once all tables have the records before it.
func (t *Task) PreCommit(ctx context.Context,
	offsets map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	closing := func(tp connectors.TopicPartition) bool { return connectors.Closing(t.tc, tp) }
	if t.replaying || slices.ContainsFunc(slices.Collect(maps.Keys(offsets)), closing) {
		if err := t.flush(ctx); err != nil && t.replaying {
			return nil, err
		} else if err != nil {
			t.tc.Log().Warn("The last commit did not finish; its records are read again", "reason", err)
		}
	}
	_ = t.collect() // the next Put returns the error
	safe := maps.Clone(offsets)
	for tp, offset := range offsets {
		if p := t.partitions[tp]; p != nil {
			safe[tp] = min(offset, p.uncommitted())
		}
	}
	return safe, nil
}

func (t *Task) putMustYield(waited time.Duration) bool {
	if worker, ok := t.tc.(contract.Background); ok {
		return worker.PutMustYield(waited)
	}
	return false
}
