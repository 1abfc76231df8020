package connectors

import (
	"context"
	"errors"
	"os"
	"time"
)

// The optional methods of contexts. TestContractHasOptionalMethods ties them to package contract, whose sets the
// contexts assert.
type (
	offsetNotifier  interface{ OnOffsetsStored(func([]PartitionOffset)) }
	metricsRegistry interface{ RegisterMetrics(func() []Metric) }
	deliveryMode    interface{ ExactlyOnce() bool }
	offsetStorer    interface{ StoreOffsets() }
	planCommitter   interface {
		CommitPlans(context.Context, map[TopicPartition]Plan) map[TopicPartition]error
	}
	planReader interface {
		StoredPlan(TopicPartition) (Plan, bool)
	}
	positionReader interface{ Position(TopicPartition) int64 }
	endReader      interface {
		EndOffsets(context.Context, []TopicPartition) (map[TopicPartition]int64, error)
	}
	closeNotifier    interface{ Closing(TopicPartition) bool }
	intervalReader   interface{ CommitInterval() (time.Duration, bool) }
	waker            interface{ Wake() }
	memoryReserver   interface{ ReserveMemory(int64) int64 }
	spillLocator     interface{ SpillDir() string }
	replayIdentifier interface{ ReplayID() string }
)

// OnOffsetsStored asks the worker to call f with the offsets of a source task that have become durable: they are in
// the offsets topic or file and, with exactly-once delivery, their transaction is committed. A task can then let its
// source discard everything before them. It does nothing if tc lacks the method
//
//	OnOffsetsStored(f func([]PartitionOffset))
//
// The calls of f are ordered and never overlap. They continue while the task is paused, and the last one precedes
// Stop. f must not block. It is not called for the offset that the task reads at its start. That offset can be ahead
// of the stored one, because a task that restarts after an outage of Kafka continues after the acknowledged records.
func OnOffsetsStored(tc any, f func(stored []PartitionOffset)) {
	if c, ok := tc.(offsetNotifier); ok {
		c.OnOffsetsStored(f)
	}
}

// Metric is the current value of one gauge or counter of a task (KIP-877).
type Metric struct {
	// Name is the complete Prometheus name. The names of the worker's own metrics are ignored.
	Name string
	Help string
	// Counter reports whether the value only grows while the task runs.
	Counter bool
	// Labels may be shared: the worker does not modify the map. It adds the labels connector and task.
	Labels map[string]string
	Value  float64
}

// RegisterMetrics asks the worker to export the results of collect until the task stops. The worker calls collect at
// each scrape, concurrently with the task's methods, so it should read atomic values and must not block.
// RegisterMetrics does nothing if tc lacks the method
//
//	RegisterMetrics(collect func() []Metric)
func RegisterMetrics(tc any, collect func() []Metric) {
	if c, ok := tc.(metricsRegistry); ok {
		c.RegisterMetrics(collect)
	}
}

// ExactlyOnce reports whether the worker writes a source task's records and offsets in transactions. It returns false
// if tc lacks the method
//
//	ExactlyOnce() bool
func ExactlyOnce(tc any) bool {
	c, ok := tc.(deliveryMode)
	return ok && c.ExactlyOnce()
}

// StoreOffsets asks the worker to store a source task's offsets without waiting for offset.flush.interval.ms, for the
// next two seconds. A task calls it when it waits for [OnOffsetsStored]. It does not block, and it does not end a
// transaction that the task controls. It reports whether tc has the method
//
//	StoreOffsets()
func StoreOffsets(tc any) bool {
	c, ok := tc.(offsetStorer)
	if ok {
		c.StoreOffsets()
	}
	return ok
}

// Plan is an offset that a sink task commits together with a description of what it is about to write. The task that
// owns the partition next reads the plan with [StoredPlan], and can repeat exactly that write.
type Plan struct {
	// Offset is the offset to commit. Every record before it is written, skipped or reported.
	Offset int64
	// Data is the task's description, of at most [MaxPlanBytes]. If it is empty, the offset is committed alone.
	Data []byte
}

// MaxPlanBytes is the largest [Plan.Data]. It fits the brokers' default offset.metadata.max.bytes.
const MaxPlanBytes = 2560

// ErrPlanTooLarge means that a plan exceeds [MaxPlanBytes] or the brokers' limit, and that nothing was committed.
var ErrPlanTooLarge = errors.New("the plan does not fit the metadata of a committed offset")

// CommitPlans commits offsets and plans to a sink's consumer group, after the dead letter queue has all reported
// records. It waits for Kafka's response, at most for offset.flush.timeout.ms. Any goroutine of the task may call it.
// An offset may lie within the batch that is being put.
//
// The result has an error for each partition whose plan is not known to be stored:
//   - [ErrTakenOver]: the task has lost or closed the partition, and must not start the planned write. Close
//     follows; until then PreCommit must omit the partition.
//   - [ErrPlanTooLarge].
//   - A [Retriable] error: the plan may be stored. Commit the same plan again.
//
// A plan stays until the task commits another one, or returns a higher offset from PreCommit, or a user alters the
// offsets. CommitPlans stores nothing and returns nil if tc lacks the method
//
//	CommitPlans(context.Context, map[TopicPartition]Plan) map[TopicPartition]error
func CommitPlans(ctx context.Context, tc any, plans map[TopicPartition]Plan) (failed map[TopicPartition]error) {
	if c, ok := tc.(planCommitter); ok {
		return c.CommitPlans(ctx, plans)
	}
	return nil
}

// StoredPlan returns the plan that the consumer group had when an open partition was assigned. The worker fetches it
// after Open, and before the partition appears in Put or PreCommit or has a [Position]. StoredPlan does not block. It
// returns false if there is no plan, or if tc lacks the method
//
//	StoredPlan(TopicPartition) (Plan, bool)
func StoredPlan(tc any, tp TopicPartition) (plan Plan, ok bool) {
	if c, ok := tc.(planReader); ok {
		return c.StoredPlan(tp)
	}
	return Plan{}, false
}

// Position returns the offset below which a sink task gets no further record of an open partition. Unlike the offsets
// of records it passes filtered records and transaction markers. A batch counts once its Put has returned. Position
// returns -1 if the offset is unknown, or if tc lacks the method
//
//	Position(TopicPartition) int64
func Position(tc any, tp TopicPartition) int64 {
	if c, ok := tc.(positionReader); ok {
		return c.Position(tp)
	}
	return -1
}

// EndOffsets asks Kafka where partitions end. An earlier run of a sink task can have written only records below the
// ends that Open sees. Errors are [Retriable]. EndOffsets returns nil if tc lacks the method
//
//	EndOffsets(context.Context, []TopicPartition) (map[TopicPartition]int64, error)
func EndOffsets(ctx context.Context, tc any, parts []TopicPartition) (map[TopicPartition]int64, error) {
	if c, ok := tc.(endReader); ok {
		return c.EndOffsets(ctx, parts)
	}
	return nil, nil
}

// Closing reports whether the worker closes an open partition right after the current call of PreCommit, because the
// task stops or loses the partition. The task may then wait briefly for its writes in flight. Closing returns false if
// tc lacks the method
//
//	Closing(TopicPartition) bool
func Closing(tc any, tp TopicPartition) bool {
	c, ok := tc.(closeNotifier)
	return ok && c.Closing(tp)
}

// CommitInterval returns the worker's offset.flush.interval.ms, and whether the user has set it. A [SlowCommitter]
// can keep Kafka Connect's default of a minute if not. CommitInterval returns 0 and false if tc lacks the method
//
//	CommitInterval() (time.Duration, bool)
func CommitInterval(tc any) (d time.Duration, set bool) {
	if c, ok := tc.(intervalReader); ok {
		return c.CommitInterval()
	}
	return 0, false
}

// Wake asks the worker to call a sink task's Put soon, if necessary with an empty batch. It also ends the pause after
// a [Retriable] error. Any goroutine may call it, and it does not block. It does nothing if tc lacks the method
//
//	Wake()
func Wake(tc any) {
	if c, ok := tc.(waker); ok {
		c.Wake()
	}
}

// ReserveMemory sets the total bytes that a sink task buffers beyond the return of Put, and returns how many of them
// it should free. The worker's tasks share troupe.objects.buffer.bytes. Above that budget, a task that holds more than
// an equal share has an excess, and is woken (see [Wake]); so call ReserveMemory in every Put. The reservation ends
// with the task. Any goroutine may call ReserveMemory. It returns 0 if tc lacks the method
//
//	ReserveMemory(total int64) (excess int64)
func ReserveMemory(tc any, total int64) (excess int64) {
	if c, ok := tc.(memoryReserver); ok {
		return c.ReserveMemory(total)
	}
	return 0
}

// SpillDir returns the directory for temporary files with the buffers that do not fit in memory. Remove such a file's
// name as soon as it is open. SpillDir returns [os.TempDir] if tc lacks the method
//
//	SpillDir() string
func SpillDir(tc any) string {
	if c, ok := tc.(spillLocator); ok {
		return c.SpillDir()
	}
	return os.TempDir()
}

// ReplayID identifies the dead-letter records that a task is replaying now (see [Replaying]). It changes with each
// group of records, and is equal when the same group is replayed again. A sink adds it to the names of files that must
// not overwrite earlier ones. It is empty outside of a replay, and if tc lacks the method
//
//	ReplayID() string
func ReplayID(tc any) string {
	if c, ok := tc.(replayIdentifier); ok {
		return c.ReplayID()
	}
	return ""
}
