// Package mirroring has the optional methods and the types through which the worker, the cluster and the commands use
// the built-in MirrorMaker.
package mirroring

import (
	"context"
	"log/slog"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// The simple names of the connector classes, and their package.
const (
	Package    = "org.apache.kafka.connect.mirror."
	Source     = "MirrorSourceConnector"
	Checkpoint = "MirrorCheckpointConnector"
	Heartbeat  = "MirrorHeartbeatConnector"
)

// Converter is the class that leaves the connectors' records unchanged.
const Converter = "org.apache.kafka.connect.converters.ByteArrayConverter"

// Delivery describes how the worker writes a task's records.
type Delivery struct {
	// Converted lists the converter settings whose class changes bytes.
	Converted []string
	// Protected lists the worker's internal topics, if connectors must not read or change them.
	Protected []string
	// Transformed reports whether transforms or the producer's plugins can change, route or drop records.
	Transformed bool
	// Tolerant reports whether the task has errors.tolerance=all.
	Tolerant bool
	// Acknowledged reports whether the producer learns the offsets of its records, which it does not with acks=0.
	Acknowledged bool
	// Batches reports whether the value of each polled record must be a recordbatch.Batch that can pass. The worker
	// then owns its bytes. CommitBatch gets the batch's base offset, or -1 if its records are not consecutive.
	Batches bool
}

// Unchanged reports whether each record is known to reach its own partition as it is.
func (d Delivery) Unchanged() bool {
	return len(d.Converted) == 0 && !d.Transformed && !d.Tolerant && d.Acknowledged
}

// Task is a source task whose records are bytes in their final form.
type Task interface {
	// SetDelivery is called before Start.
	SetDelivery(Delivery)
}

// Copier is a [Task] that copies topics. Its producer compresses by default, leaves size limits to the brokers, and
// adds no trace headers.
type Copier interface {
	Task
	CopiesTopics()
}

// Operator is the source connector. Its methods are called on a connector that was not started.
type Operator interface {
	// KeepsName returns a function that reports whether a configuration copies a topic under its own name.
	KeepsName(config map[string]string) func(topic string) bool
	Status(ctx context.Context, f Flow) (*Status, error)
	// Cutover makes one attempt to move groups to the target.
	Cutover(ctx context.Context, f Flow, r CutoverRequest) (*Cutover, error)
}

// Flow is the input of an [Operator].
type Flow struct {
	// Config is the source connector's resolved configuration, with the checkpoint connector's group filter.
	Config map[string]string
	// Offsets returns the source connector's stored offsets.
	Offsets func(context.Context) ([]connectors.PartitionOffset, error)
	// Losses returns the source connector's open losses.
	Losses func() []connectors.Finding
	// KnownLogs returns the source partitions as the tasks have last seen them.
	KnownLogs func() map[string]finding.Log
	Log       *slog.Logger
}

// Status is the response of GET /connectors/{name}/mirror.
type Status struct {
	Source     string      `json:"source"`
	Target     string      `json:"target"`
	Partitions []Partition `json:"partitions"`
	Groups     []Group     `json:"groups"`
	// Gaps are the messages of the open losses.
	Gaps []string `json:"gaps"`
	// ACLsNotCopied are the source's ACLs of the flow's topics and groups that MirrorMaker never copies.
	ACLsNotCopied []string `json:"acls_not_copied"`
	// ACLsOnlyAtTarget are the ACLs of the copies that have no counterpart at the source.
	ACLsOnlyAtTarget []string `json:"acls_only_at_target"`
}

// Partition is the progress of one source partition.
type Partition struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	RemoteTopic string `json:"remote_topic"`
	// Position is the next offset to copy, and End the source's high watermark.
	Position   int64   `json:"position"`
	End        int64   `json:"end"`
	Lag        int64   `json:"lag"`
	LagSeconds float64 `json:"lag_seconds"`
	Gaps       int     `json:"gaps"`
	Error      string  `json:"error,omitempty"`
}

// Accuracy describes a translated offset. No translation skips a record that the target has.
type Accuracy string

// The accuracies.
const (
	Exact       Accuracy = "exact"
	Behind      Accuracy = "behind"      // the copy has not reached the group
	Approximate Accuracy = "approximate" // the group may read some records again
	Expired     Accuracy = "expired"     // the target has deleted records that the group has not read
)

// Group is one consumer group.
type Group struct {
	Name          string        `json:"name"`
	SourceMembers int           `json:"source_members"`
	TargetMembers int           `json:"target_members"`
	Offsets       []GroupOffset `json:"offsets"`
	// Moved reports whether the group already consumes at the target. A cutover leaves it unchanged.
	Moved bool `json:"moved"`
}

// GroupOffset is a group's position in one partition.
type GroupOffset struct {
	RemoteTopic string   `json:"remote_topic"`
	Partition   int32    `json:"partition"`
	Source      int64    `json:"source"`
	Translated  int64    `json:"translated"`
	Accuracy    Accuracy `json:"accuracy"`
	// Target is the offset that the group has at the target, or -1.
	Target int64 `json:"target"`
	// CheckpointTime is set if the offset comes from a checkpoint, because the source is unreachable.
	CheckpointTime time.Time `json:"checkpoint_time,omitzero"`
	Metadata       string    `json:"-"`
}

// CutoverRequest is the body of POST /connectors/{name}/mirror/cutover.
type CutoverRequest struct {
	// Groups, if not empty, are moved while the producers and the copy continue.
	Groups []string `json:"groups,omitempty"`
	DryRun bool     `json:"dry_run"`
	Force  bool     `json:"force"`
}

// Cutover is the result of one attempt. Nothing is committed if it has problems or waits.
type Cutover struct {
	Problems []string `json:"problems"`
	// Waiting lists the obstacles that pass as the copy continues.
	Waiting   []string `json:"waiting"`
	Committed bool     `json:"committed"`
	Groups    []Group  `json:"groups"`
	// Stop lists the connectors that the client stops after the commit.
	Stop []string `json:"stop"`
}
