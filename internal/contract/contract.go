// Package contract names the optional methods between the worker and its plugins. The caller of such a method finds it
// with a type assertion, so a misspelt one would do nothing. Each implementation therefore asserts its set at compile
// time:
//
//	var _ contract.SinkTask = sinkContext{}
//
// A new optional method joins a set here. Packages that this one imports declare the interfaces that they use.
package contract

import (
	"context"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// Plugin is the part that all contexts share.
type Plugin interface {
	connectors.Context
	connectors.Waiter
	connectors.LossRecorder
	advice.Waiter
}

// Connector is the context of a connector.
type Connector interface {
	Plugin
	connectors.ConnectorContext
}

// Task is the part that the contexts of all tasks share.
type Task interface {
	Plugin
	connectors.Identified
	capture.Publisher
	RegisterMetrics(collect func() []connectors.Metric)
	SetRisks(check string, risks []connectors.Finding)
}

// SourceTask is the context of a source task.
type SourceTask interface {
	Task
	connectors.SourceTaskContext
	Connected
	OnOffsetsStored(f func([]connectors.PartitionOffset))
	ExactlyOnce() bool
	StoreOffsets()
}

// buffering is the part that a sink task has both in its consumer group and in a replay.
type buffering interface {
	Task
	connectors.SinkTaskContext
	ReserveMemory(total int64) (excess int64)
	SpillDir() string
}

// SinkTask is the context of a sink task that reads its topics.
type SinkTask interface {
	buffering
	connectors.Committed
	TopicDescriber
	CommitPlans(context.Context, map[connectors.TopicPartition]connectors.Plan) map[connectors.TopicPartition]error
	StoredPlan(connectors.TopicPartition) (connectors.Plan, bool)
	Position(connectors.TopicPartition) int64
	EndOffsets(context.Context, []connectors.TopicPartition) (map[connectors.TopicPartition]int64, error)
	Closing(connectors.TopicPartition) bool
	CommitInterval() (time.Duration, bool)
	Wake()
}

// TopicDescriber is the context of a sink task that can look up the topics that it reads.
type TopicDescriber interface {
	// DescribeTopics returns the topics of parts by name. It sends one request, so call it in Open or for a partition's
	// first record, and keep the result until the partition is closed. Any goroutine may call it. Errors are retriable.
	DescribeTopics(ctx context.Context, parts []connectors.TopicPartition) (map[string]Topic, error)
}

// Topic describes a topic that a sink task reads.
type Topic struct {
	// ID is the id of the topic from which the task's records come, as Kafka's tools print it. It changes when the topic
	// is created again. It is "" if the brokers have no topic ids.
	ID string
	// Partitions is the current number of partitions, or 0 if the topic was deleted after the task had read from it.
	Partitions int32
}

// ReplayTask is the context of a sink task that replays dead-letter records.
type ReplayTask interface {
	buffering
	connectors.Replay
	ReplayID() string
}

// WorkerConnector is a [Connector] with the methods that depend on a node, which package connectortest lacks.
type WorkerConnector interface {
	Connector
	Installed
	DirectorySharer
	LogKeeper
}

// WorkerSourceTask is the same for a [SourceTask].
type WorkerSourceTask interface {
	SourceTask
	connectors.Transactional
	Installed
	CommitTimer
	Flusher
	LogKeeper
}

// WorkerSinkTask is the same for a [SinkTask].
type WorkerSinkTask interface {
	SinkTask
	connectors.ConsumerGroup
	Connected
	Background
}

// Background is the part of a context for sinks that send in the background. Package actors/sink documents its methods.
type Background interface {
	MaySend(tp connectors.TopicPartition) (bool, error)
	PutMustYield(waited time.Duration) bool
	Buffering(bytes int64)
	ClosingTime() time.Duration
	CountWritten() func(records int)
}

// Retainer is an errant record reporter that can keep a record's consumed bytes, which a dead-letter record needs.
type Retainer interface {
	Retain(r *data.Record) (report func(ctx context.Context, cause error) error, size int)
}

// LogKeeper is a context that stores the evidence for later findings. [finding.Recorder] documents its methods.
type LogKeeper interface {
	KnownLogs() map[string]finding.Log
	SetKnownLog(name string, log finding.Log)
}

// OffsetLister is an offset reader that can list all stored offsets of its connector.
type OffsetLister interface {
	All(ctx context.Context) ([]connectors.PartitionOffset, error)
}

// Connected is a context that knows the task's Kafka cluster.
type Connected interface {
	// KafkaConnection returns the properties with which the task's producer or consumer selects the cluster and logs
	// in. The caller must not change them.
	KafkaConnection() map[string]string
}

// Installed is a context that knows the jars of its node.
type Installed interface {
	// InstalledVersion returns the version of the connector's class on plugin.path, or "".
	InstalledVersion() string
}

// DirectorySharer is a context that knows the versions of the cluster's nodes.
type DirectorySharer interface {
	// CanShareDirectories reports whether the file sources of every node can list a directory in their tasks.
	CanShareDirectories() bool
}

// CommitTimer is a context that starts the trace of a batch at the time of a database's commit.
type CommitTimer interface {
	CommittedAt(time.Time)
}
