package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// TaskReport is what the node that runs a task knows of it at present. Nodes tell it to each
// other, and to users, in this form.
type TaskReport struct {
	Connector string     `json:"connector,omitempty"`
	Task      int        `json:"id"`
	Node      string     `json:"node"`
	Worker    string     `json:"worker_id"`
	State     string     `json:"state"`
	Since     *time.Time `json:"since"`
	StalledAt *time.Time `json:"stalled_since"`
	// Waiting is the trace of a running task that waits. The status lacks it while Kafka takes no writes.
	Waiting string `json:"waiting,omitempty"`
	// Waits are the task's present waits, the most specific first. Unlike Waiting, they include those during its start.
	Waits []WaitReport `json:"waits,omitempty"`

	Rate     float64 `json:"records_per_second"`
	Records  int64   `json:"records"` // written to Kafka, or put
	InFlight int64   `json:"in_flight"`
	Skipped  int64   `json:"skipped"`
	Errors   int64   `json:"errors"`
	Retries  int64   `json:"retries"`
	Restarts int64   `json:"restarts"`
	BatchMs  float64 `json:"batch_ms"` // average since the task came to the node

	// Read counts the records that were polled or consumed. It is nil in the report of an earlier release, which also
	// lacks Waits and the other fields of this group.
	Read               *int64   `json:"read,omitempty"`
	Filtered           int64    `json:"filtered"`
	FilteredBy         []string `json:"filtered_by,omitempty"`  // aliases of native transforms that dropped records
	EmptyTopics        bool     `json:"empty_topics,omitempty"` // no assigned partition has ever had a record
	DeadLetterFailures int64    `json:"dead_letter_failures,omitempty"`
	NoProgress         bool     `json:"no_progress,omitempty"` // see [stats.Metrics.NoProgress]

	// Written counts the records that the destination has accepted. It is nil in the report of an earlier release.
	Written *int64 `json:"written,omitempty"`

	Partitions    int      `json:"partitions,omitempty"`  // assigned to a sink task
	LagRecords    *int64   `json:"lag_records"`           // of a sink; nil: it isn't known
	LagSeconds    *float64 `json:"lag_seconds"`           // age of the oldest record that is not put
	NewestSeconds *float64 `json:"newest_record_seconds"` // of a source: age of the newest record
	// TopicLags is LagRecords by topic, for a sink that may read several topics.
	TopicLags map[string]int64 `json:"lag_records_by_topic,omitempty"`

	// ClassNote explains why the connector's class runs natively or from a jar, where both are possible.
	ClassNote string `json:"class_note,omitempty"`
	// Capture is the report of a change data capture task.
	Capture *capture.Report `json:"capture,omitempty"`
	// LastCommit is the time of the current run's last commit, for a sink that commits to tables at intervals.
	LastCommit *time.Time `json:"last_commit,omitempty"`
	// Risks are the risks that the task's current run has found.
	Risks []finding.Entry `json:"risks,omitempty"`

	Failures  []FailureReport `json:"failures"`
	RestartAt *time.Time      `json:"restart_at"`
}

// TotalLag adds up the lags of a sink's tasks. A total is nil if it is unknown for a task that has partitions, or
// if no task has any.
func TotalLag(reports []TaskReport) (records *int64, seconds *float64) {
	var sum stats.LagSum
	for _, r := range reports {
		if r.Partitions > 0 || r.LagRecords != nil {
			sum.Add(r.LagRecords, r.LagSeconds)
		}
	}
	return sum.Records, sum.Seconds
}

// FailureReport is something that went wrong in a task.
type FailureReport struct {
	First     time.Time `json:"first"`
	At        time.Time `json:"at"`
	Count     int       `json:"count"`
	Then      string    `json:"then"` // retried, skipped, restarts, failed
	Exception string    `json:"exception"`
	Message   string    `json:"message"`
	Setting   string    `json:"setting,omitempty"`
	Stage     string    `json:"stage,omitempty"`
	Class     string    `json:"class,omitempty"`
	Record    string    `json:"record,omitempty"`
	Sample    string    `json:"sample,omitempty"`

	Advice advice.Advice `json:"advice,omitzero"` // from the failure's origin
}

// WaitReport is one reason for which a task waits.
type WaitReport struct {
	Text   string        `json:"text"`
	Since  time.Time     `json:"since"`
	Advice advice.Advice `json:"advice,omitzero"`
}

// InstanceReport is the advice for a connector's instance that has failed or waits.
type InstanceReport struct {
	Connector string        `json:"connector"`
	Worker    string        `json:"worker_id"`
	State     string        `json:"state"`
	Text      string        `json:"text"` // the cause
	Advice    advice.Advice `json:"advice"`
}

// PartitionLag is how far a sink is behind in a partition.
type PartitionLag struct {
	connectors.TopicPartition
	Committed int64 // offset; negative: none
	End       int64
	Records   *int64   // nil: unknown
	Seconds   *float64 // age of the oldest record that is not committed, 0 if there is none; nil: unknown
	At        *int64   // offset at a time; nil: none was asked for
}

// Watcher is what REST may ask of a running cluster beside Kafka Connect's interface. Its
// methods may be called from any goroutine.
type Watcher interface {
	Charts
	FindingKeeper
	// Reports gathers the reports of all nodes that answer; silent are the others.
	Reports(ctx context.Context, connector string) (reports []TaskReport, silent []string, err error)
	// OwnReports are those of this node.
	OwnReports(ctx context.Context, connector string) ([]TaskReport, error)
	// OwnInstances returns the reports of the connector instances on this node that have advice.
	OwnInstances() []InstanceReport
	// Lag tells besides where the partitions of a sink were at a time, if one is given: earliest,
	// latest, or as RFC 3339.
	Lag(ctx context.Context, name, at string) (ConnectorLag, error)
	// Audit tells what became of the records of a connector.
	Audit(ctx context.Context, name string) ([]PartitionAccount, error)
	Events(ctx context.Context, name string) ([]Event, error)
	// Explain diagnoses one connector.
	Explain(ctx context.Context, name string) (Explanation, error)
	// Revisions returns the last configurations of a connector, also of a deleted one, oldest first.
	Revisions(ctx context.Context, name string) ([]store.Revision, error)
	// ExplainAll diagnoses every connector from the results of Reports for all connectors.
	ExplainAll(ctx context.Context, reports []TaskReport, silent []string) (map[string]*Explanation, error)
	// FailedLag returns the lag of a failed sink, whose tasks cannot report it. It does not block, so the lag is nil
	// until it has been measured. It is also nil for any other connector.
	FailedLag(ctx context.Context, name string) (records *int64, seconds *float64)
	// NodeProblems returns broken links and nodes with other users. It probes the other nodes if its knowledge is
	// old; wait selects whether it waits briefly for the result.
	NodeProblems(ctx context.Context, wait bool) NodeProblems
	// Follow is [store.Events.Follow].
	Follow(ctx context.Context) (events <-chan *Event, stop func(), err error)
	// Errors are those of the last day, of all connectors.
	Errors(ctx context.Context) ([]*RecentError, error)
	// Tap has a connector's tasks take samples for some seconds, and returns the last ones.
	Tap(ctx context.Context, name string, unmask bool) (*Tapped, error)
	// Letters reads a connector's dead letters.
	Letters(ctx context.Context, name string, q LetterQuery) (Letters, error)
	// Replay sends dead letters through their connector's pipeline again.
	Replay(ctx context.Context, name string, req ReplayRequest) (ReplayAnswer, error)
	// Discard gives up dead-letter records, so that they no longer await replay.
	Discard(ctx context.Context, name string, req DiscardRequest) (DiscardResult, error)
	// Discarded returns the number of dead-letter records that were discarded under a connector's name.
	Discarded(ctx context.Context, name string) (int64, error)
	// Signal delivers a signal to a connector's task. It succeeds once the task has stored the request in its offset.
	Signal(ctx context.Context, name string, s capture.Signal) (capture.Response, error)
}

// ConnectorLag is how far a connector is behind.
type ConnectorLag struct {
	Type       string         // source, sink or unknown
	Partitions []PartitionLag // of a sink
	Newest     *float64       // of a source: seconds since its newest record; nil: it isn't known
}

// Total adds up the partitions of a sink. A total is nil if it is unknown for any partition, or if there is none.
func (l ConnectorLag) Total() (records *int64, seconds *float64) {
	var sum stats.LagSum
	for _, p := range l.Partitions {
		sum.Add(p.Records, p.Seconds)
	}
	return sum.Records, sum.Seconds
}

// Event is something that has happened to a connector.
type Event = store.Event

// RecentError is one thing that went wrong in a connector, perhaps again and again.
type RecentError struct {
	Connector string    `json:"connector"`
	Cause     string    `json:"cause"`
	Then      string    `json:"then"` // as in [FailureReport]
	Count     int       `json:"count"`
	First     time.Time `json:"first"`
	Last      time.Time `json:"last"`
}

// PartitionAccount is what became of the records of a partition up to its stored offset.
type PartitionAccount struct {
	Partition, Offset data.Value
	Account           *stats.Account // nil: Kafka Connect, or a user, has set the offset
}

// Tapped are the samples that the tasks of a connector have taken last.
type Tapped struct {
	Samples []*pipeline.Sample `json:"samples"`
	Masked  bool               `json:"masked"`
	Silent  []string           `json:"silent_nodes"`
}

// CauseIn is a trace's first line without the exception's class.
func CauseIn(trace string) string {
	line, _, _ := strings.Cut(trace, "\n")
	if class, text, ok := strings.Cut(line, ": "); ok && strings.Contains(class, ".") && !strings.Contains(class, " ") {
		return text
	}
	return line
}
