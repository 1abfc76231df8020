package sink

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// This file serves package connectors/internal/batch, whose sinks send records after Put has returned.

// longestPutWait is how long a Put may wait for capacity before the task reports the wait.
const longestPutWait = 30 * time.Second

// MaySend reports whether the task may write records of a partition now: the node's lease is valid and the partition is
// assigned. An error means that the run has ended. It does not block, and is safe for concurrent use.
func (c sinkContext) MaySend(tp connectors.TopicPartition) (bool, error) {
	if c.r.lease.Closed() {
		return false, task.ErrLease
	}
	valid, s := c.r.Lease.State() == lease.Valid, c.r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	return valid && s.owned(tp) != nil, nil // not in a later assignment: another task may have written since
}

// PutMustYield reports whether a Put that waits should return a retriable error, because partitions are being revoked,
// the task stops, or the wait would cost the task its place in the group.
func (c sinkContext) PutMustYield(waited time.Duration) bool {
	limit := longestPutWait
	if poll := c.r.parts.Load().MaxPollInterval; poll > 0 {
		limit = min(limit, poll/2)
	}
	return waited >= limit || len(c.r.member.urgent) > 0 || c.r.run.ReadContext().Err() != nil
}

// Buffering counts the bytes that the task buffers against task.buffer.bytes, so that the worker reads less ahead.
func (c sinkContext) Buffering(bytes int64) { c.r.run.Credit().SetHeld(bytes) }

// ClosingTime returns how long the worker waits for the last PreCommit and the Close of partitions together.
func (c sinkContext) ClosingTime() time.Duration {
	return c.r.lease.Grace() * 9 / 10 // the commit itself needs time too
}

var _ contract.Retainer = errantReporter{}

// Retain returns a function that reports a record of the batch being put after Put has returned, and the memory that it
// holds. The dead-letter record then has the consumed bytes, as a replay requires; [errantReporter.Report] could only
// convert the transformed record back. The function is nil for a record that is not in the batch.
func (e errantReporter) Retain(rec *data.Record) (report func(context.Context, error) error, size int) {
	raw, _ := e.consumed(rec)
	if raw == nil {
		return nil, 0
	}
	// The bytes are copied, because they would keep a whole fetch response in memory.
	raw.Key, raw.Value, raw.Headers = bytes.Clone(raw.Key), bytes.Clone(raw.Value), slices.Clone(raw.Headers)
	size = int(unsafe.Sizeof(*raw)) + cap(raw.Key) + cap(raw.Value)
	for i := range raw.Headers {
		h := &raw.Headers[i]
		h.Key, h.Value = strings.Clone(h.Key), bytes.Clone(h.Value)
		size += int(unsafe.Sizeof(*h)) + len(h.Key) + cap(h.Value)
	}
	return func(ctx context.Context, cause error) error {
		if !e.r.lease.Alive() {
			return task.ErrLease
		}
		return e.report(ctx, pipeline.Report{Raw: raw, Err: cause})
	}, size
}
