package sink

import (
	"context"

	"github.com/troupeio/troupe/connectors/iceberg/internal/takeover"
	"github.com/troupeio/troupe/internal/contract"
)

// checkTakeover runs until it has passed once. It belongs to Put, where the worker repeats it during an outage and
// shows the reason, and where no task of the jar has this task's partitions any longer.
func (t *Task) checkTakeover(ctx context.Context) error {
	worker, ok := t.tc.(contract.Connected)
	if t.tookOver || t.replaying || !ok || len(worker.KafkaConnection()) == 0 {
		return nil
	}
	err := takeover.Check(ctx, t.config, t.shared.Catalog, worker.KafkaConnection())
	t.tookOver = err == nil
	return err
}
