package source

import (
	"context"
	"time"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// canFinish is the error of a plugin that never says that it has read everything, where
// somebody waits for that.
func (r *sourceRun) canFinish(parts *Parts) error {
	if r.Done == nil {
		return nil
	}
	if _, ok := parts.Task.(connectors.Finisher); !ok {
		return connectors.ConfigError("%s can't say when it has read everything, so it doesn't run in a worker that ends with its work", parts.TaskClass)
	}
	r.Done.SourceDone(r.ID, false)
	return nil
}

// finished asks the plugin, after a poll without records, whether it has read what there
// is. An error ends the task: nothing will come.
func (r *sourceRun) finished(task connectors.SourceTask) (done bool, err error) {
	if r.Done == nil {
		return false, nil
	}
	err = supervise.Guard(func() (err error) {
		done, err = task.(connectors.Finisher).Finished()
		return err
	})
	if err != nil && r.run.ReadContext().Err() == nil {
		return false, &connectors.Error{Class: connectors.Configuration, Cause: err}
	}
	return done && r.run.ReadContext().Err() == nil, nil
}

// flush waits until Kafka has all polled records and their offsets are stored. It pauses between two commits, and
// reports false if ctx has ended first.
func flush(ctx context.Context, r *sourceRun, pause time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-r.ledger.Idle():
	}
	for !r.delivery.commit() {
		if retry.Sleep(ctx, pause); ctx.Err() != nil {
			return false
		}
	}
	return true
}

// rest is what is left to do after all was read: it waits until Kafka has it and the
// offsets are stored, says so, and then for the end of the task.
func (r *sourceRun) rest() {
	r.sendBoundary(commitHere)
	if !flush(r.run.ReadContext(), r, r.FlushInterval) {
		return
	}
	r.Done.SourceDone(r.ID, true)
	for r.run.AwaitResume() {
		_, change := r.run.Gate().State()
		select {
		case <-r.run.ReadContext().Done():
		case <-change:
		}
	}
}
