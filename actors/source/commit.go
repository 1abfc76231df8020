package source

import (
	"log/slog"
	"slices"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/seldom"
)

// recordCommitLoop tells the plugin of each settled batch, before the offsets that
// include it are stored.
func (r *sourceRun) recordCommitLoop() {
	var at []connectors.RecordMetadata // room for a batch's
	for {
		select {
		case <-r.run.Context().Done():
			return
		case <-r.toCommit.Ready():
			f, ok := r.toCommit.Pop()
			if !ok {
				continue
			}
			// A plugin may delete a record that it has heard of.
			reported := !r.Losses.Stored() || slices.Contains(f.batch.States, pipeline.Skipped)
			if reported && r.flushReports(r.run.Context()) != nil {
				return // the task ends
			}
			if r.lease.Closed() || !r.lease.Allowed() {
				return // the plugin is stopped
			}
			told := r.receiptOf(f, at[:0])
			if !r.announce(told) {
				return
			}
			at = told.at
			r.retire(f)
		}
	}
}

// receipt is what a plugin is told of a settled batch. It stays valid when the batch is retired.
type receipt struct {
	number    int64 // see [inflight], as the next
	continued bool
	at        []connectors.RecordMetadata // without a topic where the record was dropped
	records   []data.Record               // nil unless the plugin hears of each
}

// receiptOf returns that of a settled batch. at is empty, and may have room.
func (r *sourceRun) receiptOf(f *inflight, at []connectors.RecordMetadata) receipt {
	out := receipt{number: f.number, continued: f.continued, at: slices.Grow(at, f.n)}
	for i := range f.n {
		var md connectors.RecordMetadata
		if f.batch.States[i] == pipeline.Live && f.slab != nil {
			rec := &f.slab.recs[i]
			md = connectors.RecordMetadata{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset,
				Timestamp: rec.Timestamp.UnixMilli(),
				KeySize:   serializedSize(rec.Key), ValueSize: serializedSize(rec.Value)}
		}
		out.at = append(out.at, md)
	}
	if r.records {
		out.records = f.batch.Originals
	}
	return out
}

func serializedSize(b []byte) int32 {
	if b == nil {
		return -1
	}
	return int32(len(b))
}

// announce tells the plugin of a settled batch; false when it is stopped.
func (r *sourceRun) announce(of receipt) bool {
	if bc, ok := r.parts.Load().Task.(connectors.BatchCommitter); ok {
		r.commitBatch(bc, of)
		return true
	}
	return r.commitRecords(of)
}

// commitBatch tells the plugin of a batch as a whole. If boundaries have cut the batch, that
// happens with its last piece.
func (r *sourceRun) commitBatch(bc connectors.BatchCommitter, of receipt) {
	if of.continued {
		r.untold = append(r.untold, of.at...)
		return
	}
	if r.untold != nil {
		of.at, r.untold = slices.Concat(r.untold, of.at), nil
	}
	if err := supervise.Guard(func() error { return bc.CommitBatch(r.run.Context(), of.number, of.at) }); err != nil &&
		r.run.Context().Err() == nil {
		r.Log.Error("telling the task of acknowledged records failed", "err", err)
	}
}

// commitRecords tells the plugin of each record of a batch; false when it is stopped.
func (r *sourceRun) commitRecords(of receipt) bool {
	rc := r.parts.Load().Task.(connectors.RecordCommitter)
	for i, at := range of.at {
		if r.lease.Closed() || !r.lease.Allowed() {
			return false
		}
		if of.records[i].OffsetOnly {
			continue
		}
		var md *connectors.RecordMetadata
		if at.Topic != "" {
			md = &at
		}
		if err := supervise.Guard(func() error { return rc.CommitRecord(r.run.Context(), &of.records[i], md) }); err != nil {
			r.Log.Error("Exception thrown while calling task.commitRecord()", "err", err)
		}
	}
	return true
}

// commitLoop has the offsets of the acknowledged prefix stored at every interval.
func (r *sourceRun) commitLoop() {
	tick := r.run.Commits().Start(r.FlushInterval, task.IdleCommitInterval)
	defer r.run.Commits().Stop()
	for {
		select {
		case <-r.run.Context().Done():
			return
		case every := <-r.pace:
			tick = r.run.Commits().Start(every, task.IdleCommitInterval)
		case <-tick:
			r.run.Commits().Next(r.mayRest())
			select {
			case <-r.run.Broken(): // the final commit is end's
				return
			default:
				r.pool.Trim()
				if !r.delivery.commit() {
					r.run.Commits().Wake()
				}
			}
		}
	}
}

// mayRest reports whether commits can wait for the next batch: nothing is in flight, and the
// plugin does not hear of them.
func (r *sourceRun) mayRest() bool {
	if !r.up.Load() || !r.run.Progress().Idle() {
		return false
	}
	_, hears := r.parts.Load().Task.(connectors.Committer)
	return !hears
}

// tellCommitted tells the plugin that offsets were stored.
func (r *sourceRun) tellCommitted() {
	if !r.up.Load() {
		return // it may still be in its Start
	}
	cm, ok := r.parts.Load().Task.(connectors.Committer)
	if !ok {
		return
	}
	err := r.Call(r.run.Context(), "committing", r.FlushTimeout, cm.Commit)
	switch {
	case supervise.Abandoned(err):
		r.run.Fail(err) // it must not be called again beside itself
	case err != nil && r.run.Context().Err() == nil:
		seldom.Log(r.Log, slog.LevelError, "the task's commit failed; the offsets are stored all the same", "err", err)
	}
}
