// Package capture connects change data capture tasks with the worker's operator tools. A task publishes the progress
// of its snapshot and the state of the database's log, and receives signals from REST.
package capture

import (
	"context"
	"sync"
	"time"

	"github.com/troupeio/troupe/connectors"
)

// The kinds of a [Snapshot].
const (
	Initial     = "initial"
	Incremental = "incremental"
	Blocking    = "blocking"
)

// The states of a [Snapshot].
const (
	Running   = "running"
	Paused    = "paused"
	Completed = "completed"
	Aborted   = "aborted"
)

// Snapshot is the progress of a task's current or last snapshot.
type Snapshot struct {
	Kind       string    `json:"kind"`
	State      string    `json:"state"`
	Started    time.Time `json:"started,omitzero"`
	Tables     int       `json:"tables"`
	TablesDone int       `json:"tables_done"`
	Rows       int64     `json:"rows"`                     // read so far
	Estimate   int64     `json:"estimated_rows,omitempty"` // from the database's statistics; 0: unknown
	Current    []string  `json:"current,omitempty"`        // the tables that are being read
}

// Active reports whether the snapshot has not ended. s may be nil.
func (s *Snapshot) Active() bool { return s != nil && (s.State == Running || s.State == Paused) }

// Log describes the part of the database's log that the connector still needs.
type Log struct {
	// Slot is the name of PostgreSQL's replication slot; "" for a binlog.
	Slot string `json:"slot,omitempty"`
	// RetainedBytes is the amount of WAL that the slot retains.
	RetainedBytes int64 `json:"retained_bytes"`
	// SafeBytes is how much more WAL can be written before the server invalidates the slot; nil: there is no limit.
	SafeBytes *int64 `json:"safe_bytes,omitempty"`
	// File is the binlog file of the stored offset.
	File string `json:"file,omitempty"`
	// PurgeAt is the earliest time at which the server may purge File; zero: never, or unknown.
	PurgeAt time.Time `json:"purge_at,omitzero"`
}

// Warning is a risk in the form that REST and the nodes of Troupe 0.2 know.
type Warning struct {
	Setting string `json:"setting"` // the most closely related one, or ""
	Message string `json:"message"` // full sentences, including the fix
}

// Report is everything that a task has published.
type Report struct {
	// Signals reports whether the task accepts signals.
	Signals  bool      `json:"signals"`
	Snapshot *Snapshot `json:"snapshot,omitempty"`
	Log      *Log      `json:"log,omitempty"`
	// Warnings repeats the risks of the task. The node that runs the task fills it.
	Warnings []Warning `json:"warnings,omitempty"`
}

// Findings are the result of an [Inspector].
type Findings struct {
	Log   *Log // nil: unknown, or the slot does not exist
	Risks []connectors.Finding
}

// Inspector is a connector that can examine its database without a task.
type Inspector interface {
	// Inspect queries the database and changes nothing. The connector is not started. config is resolved, and
	// offsets are the connector's stored offsets.
	Inspect(ctx context.Context, config map[string]string, offsets ...connectors.PartitionOffset) (Findings, error)
}

// Publisher is a task context that has a [Board].
type Publisher interface {
	Capture() *Board
}

// Board holds the reports and the signal handler of one run of a task. The zero value is ready, and it is safe for
// concurrent use.
type Board struct {
	mu       sync.Mutex
	handler  Handler
	snapshot *Snapshot
	log      *Log
	commit   time.Time
}

// update changes the board of a task context, if it has one.
func update(tc any, change func(*Board)) {
	c, ok := tc.(Publisher)
	if !ok {
		return
	}
	b := c.Capture()
	b.mu.Lock()
	defer b.mu.Unlock()
	change(b)
}

// SetSnapshot publishes the progress of a snapshot; nil: there is none. s must not be modified afterwards.
func SetSnapshot(tc any, s *Snapshot) { update(tc, func(b *Board) { b.snapshot = s }) }

// SetLastCommit publishes the time at which a sink last made its records visible.
func SetLastCommit(tc any, at time.Time) { update(tc, func(b *Board) { b.commit = at }) }

// LastCommit returns the time from [SetLastCommit], or zero.
func (b *Board) LastCommit() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.commit
}

// SetLog publishes the state of the database's log; nil: it is unknown. l must not be modified afterwards.
func SetLog(tc any, l *Log) { update(tc, func(b *Board) { b.log = l }) }

// Report returns the published values, or nil if there are none.
func (b *Board) Report() *Report {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.handler == nil && b.snapshot == nil && b.log == nil {
		return nil
	}
	return &Report{Signals: b.handler != nil, Snapshot: b.snapshot, Log: b.log}
}
