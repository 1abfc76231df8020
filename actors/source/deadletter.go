package source

import (
	"context"
	"fmt"

	"github.com/troupeio/troupe/actors/task"
)

// storeOffsets stores offsets once the losses and dead-letter records before them are stored.
func (r *sourceRun) storeOffsets(ctx context.Context, offsets []PartitionOffset) error {
	if err := r.flushReports(ctx); err != nil {
		return err
	}
	ctx, cancel := task.WhileLeased(ctx, r.Lease)
	defer cancel()
	return r.Offsets.Put(ctx, offsets)
}

// flushReports waits until the reported losses are stored, and the dead letter queue has all reported records.
func (r *sourceRun) flushReports(ctx context.Context) error {
	if err := r.Losses.AwaitLosses(ctx); err != nil {
		return err
	}
	dlq := r.parts.Load().DLQ
	if dlq.Idle() {
		return nil
	}
	if err := dlq.Flush(ctx); err != nil {
		return fmt.Errorf("waiting for the dead letter queue: %w", err)
	}
	return nil
}

// closeLetters closes the dead letter queue, if there is one.
func (r *sourceRun) closeLetters() {
	switch dlq := r.parts.Load().DLQ; {
	case dlq == nil:
	case r.lease.Lapsed():
		dlq.Abort()
	default:
		dlq.Close()
	}
}
