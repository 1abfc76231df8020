package sink

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// replayContext is what the plugin is given.
type replayContext struct {
	*task.PluginContext
	p      *Replay
	memory *flow.Reservation
}

var _ contract.ReplayTask = replayContext{}

// Replaying implements [connectors.Replay].
func (replayContext) Replaying() bool { return true }

// ReplayID serves [connectors.ReplayID].
func (c replayContext) ReplayID() string {
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	return c.p.id
}

// replayID hashes the places of records in their dead letter queue.
func replayID(letters []*deadletter.Letter) string {
	h := sha256.New()
	for _, l := range letters {
		fmt.Fprintf(h, "%q %d %d\n", l.Queue, l.Partition, l.Offset)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// ReserveMemory serves [connectors.ReserveMemory].
func (c replayContext) ReserveMemory(total int64) int64 { return c.memory.Set(total) }

// SpillDir serves [connectors.SpillDir].
func (c replayContext) SpillDir() string { return c.p.SinkBuffers.SpillDir() }

// Offset implements [connectors.SinkTaskContext]. A sink that chooses its own position would skip an earlier
// record, or skip the records before a later one, so the replay ends.
func (c replayContext) Offset(offsets map[connectors.TopicPartition]int64) {
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	for tp, offset := range offsets {
		c.p.keepsOffsets = ownOffsetError(tp, offset)
	}
}

// ownOffsetError ends a replay into a sink that tracks its own position in a partition.
func ownOffsetError(tp connectors.TopicPartition, offset int64) error {
	return fmt.Errorf("the sink keeps its own offsets (%d for %s-%d) and would skip a record that arrives out of order. "+
		"The dead letters stay in the queue; produce their records to the topic again instead", offset, tp.Topic, tp.Partition)
}

// Timeout implements [connectors.SinkTaskContext].
func (c replayContext) Timeout(d time.Duration) { c.p.timeout = d }

// Assignment implements [connectors.SinkTaskContext].
func (c replayContext) Assignment() []connectors.TopicPartition {
	return slices.Collect(maps.Keys(c.p.open))
}

// Pause implements [connectors.SinkTaskContext]. Nothing more comes than what is there.
func (replayContext) Pause(...connectors.TopicPartition) error { return nil }

// Resume implements [connectors.SinkTaskContext].
func (replayContext) Resume(...connectors.TopicPartition) error { return nil }

// RequestCommit implements [connectors.SinkTaskContext]. It is asked for after each part.
func (replayContext) RequestCommit() {}

// ErrantRecords implements [connectors.SinkTaskContext].
func (c replayContext) ErrantRecords() connectors.ErrantRecordReporter { return c }

// Report implements [connectors.ErrantRecordReporter].
func (c replayContext) Report(ctx context.Context, rec *data.Record, cause error) error {
	p := c.p
	p.mu.Lock()
	i := p.find(rec.OriginalTopic, rec.OriginalPartition, rec.OriginalOffset)
	if i < 0 {
		p.mu.Unlock()
		return fmt.Errorf("reporting record %s-%d@%d: it is none of those that are replayed", rec.OriginalTopic, rec.OriginalPartition, rec.OriginalOffset)
	}
	raw := p.batch.Raw[i]
	p.reported[i] = true
	p.mu.Unlock()
	_, fatal := p.Parts.Errors.Handle(ctx, pipeline.Report{Stage: pipeline.TaskPut, Class: p.Parts.TaskClass, Raw: &raw, Err: cause}, nil)
	return fatal
}
