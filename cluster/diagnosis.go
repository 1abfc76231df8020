package cluster

import (
	"fmt"
	"time"

	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// The health of a connector. docs/troubleshooting.md describes each value.
const (
	HealthFailed     = "FAILED"
	HealthRestarting = "RESTARTING"
	HealthUnassigned = "UNASSIGNED"
	HealthStalled    = "STALLED"
	HealthWaiting    = "WAITING"
	HealthUnknown    = "UNKNOWN"
	HealthIncomplete = "INCOMPLETE"
	HealthSkipping   = "SKIPPING"
	HealthFiltering  = "FILTERING"
	HealthStopped    = "STOPPED"
	HealthPaused     = "PAUSED"
	HealthStarting   = "STARTING"
	HealthThrottled  = "THROTTLED"
	HealthRunning    = "RUNNING"
)

// HealthOrder lists the health values, the worst first. Those before [HealthStopped] are unhealthy.
var HealthOrder = []string{HealthFailed, HealthRestarting, HealthUnassigned, HealthStalled, HealthWaiting,
	HealthUnknown, HealthIncomplete, HealthSkipping, HealthFiltering, HealthStopped, HealthPaused, HealthStarting,
	HealthThrottled, HealthRunning}

// Explanation is the diagnosis of a connector: its health, the cause and the cures.
type Explanation struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// State is older and coarser than Health: FAILED, RESTARTING, UNASSIGNED, STALLED, WAITING, STOPPED, PAUSED or
	// RUNNING.
	State   string       `json:"state"`
	Health  string       `json:"health"`
	Healthy bool         `json:"healthy"`
	Cause   advice.Cause `json:"cause"`            // of the first reason
	Summary string       `json:"summary"`          // one line that begins with the cause
	Quoted  string       `json:"quoted,omitempty"` // the part of Summary that may quote a record, or ""
	// Reasons are the connector's problems, the worst first.
	Reasons []Reason `json:"reasons"`
	// Findings are the losses, which make the connector unhealthy, and then the risks.
	Findings []finding.Entry `json:"findings"`
	// Dismissals hide present and later findings.
	Dismissals []finding.Dismissal `json:"dismissals,omitempty"`
	// Warnings repeat the findings, and name probable mistakes in the configuration. The list of all connectors lacks
	// the mistakes.
	Warnings []Warning `json:"warnings"`
	// Notes are sentences about facts that are not problems: the class that runs, a snapshot, the database's log.
	Notes []string `json:"notes,omitempty"`
	// Capture is the state of a change data capture connector. Its warnings are in Warnings.
	Capture *capture.Report `json:"capture,omitempty"`
	// DeadLetters counts the records that await replay. It is nil without a queue, and until they are counted.
	DeadLetters *int64 `json:"dead_letters"`
	// DeadLettersCapped reports that the count stopped early, so there may be more.
	DeadLettersCapped bool `json:"dead_letters_capped,omitempty"`
	// DeadLettersDiscarded counts the records that users have discarded. It is 0 while DeadLetters is nil.
	DeadLettersDiscarded int64 `json:"dead_letters_discarded,omitempty"`
	// Silent are the nodes that did not report their tasks.
	Silent []string `json:"silent_nodes"`
}

// Reason is one problem of a connector.
type Reason struct {
	State  string       `json:"state"`
	Health string       `json:"health"`
	Cause  advice.Cause `json:"cause"`
	Task   *int         `json:"task"` // nil: the connector itself
	Worker string       `json:"worker_id,omitempty"`
	Since  *time.Time   `json:"since"`
	What   string       `json:"what"`
	Quoted string       `json:"quoted,omitempty"` // the part of What that may quote a record, or ""
	// Stage is the part at fault: connector, kafka, dlq, a converter's setting, or transforms.ALIAS.
	Stage  string         `json:"stage,omitempty"`
	Of     *FailureReport `json:"failure"`
	NextAt *time.Time     `json:"next_at"` // the time of the next attempt
	Next   string         `json:"next"`
	Do     string         `json:"do"`    // the texts of Cures in one line
	Cures  []advice.Cure  `json:"cures"` // alternatives, the best first
}

// Warning describes a setting that is accepted but is probably a mistake, or repeats a finding.
type Warning struct {
	Setting string `json:"setting"`
	Message string `json:"message"`
	// Suggestion is the setting that was probably meant, or "".
	Suggestion string `json:"suggestion,omitempty"`
	// Finding is the ID of the finding that the warning repeats, or "".
	Finding string `json:"finding,omitempty"`
}

// BrokenLink reports that the REST requests of one node to another fail.
type BrokenLink struct {
	From  string    `json:"from"` // node.id
	To    string    `json:"to"`
	URL   string    `json:"url"` // of To
	Error string    `json:"error"`
	Since time.Time `json:"since"`
}

// String describes the link in one clause.
func (l BrokenLink) String() string {
	return fmt.Sprintf("node %s cannot reach node %s at %s: %s", l.From, l.To, l.URL, l.Error)
}
