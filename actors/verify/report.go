package verify

import (
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/errtext"
)

// State is the outcome of a run, or of one target.
type State string

// The states.
const (
	StateNone       State = "none" // the sink was never verified
	StateRunning    State = "running"
	StateEqual      State = "equal"
	StateDifferent  State = "different"
	StateIncomplete State = "incomplete"
)

// Result classifies a row. It is stored, and is a metric label.
type Result string

// The results. docs/verify.md describes each one.
const (
	Equal     Result = "equal"
	Missing   Result = "missing"
	Changed   Result = "changed"
	Extra     Result = "extra"
	Collision Result = "collision"
	Unfit     Result = "unfit"
	Repaired  Result = "repaired"
	Busy      Result = "busy"
	Kept      Result = "kept"
	Filtered  Result = "filtered"
)

var (
	// Results lists every [Result] in the order of display.
	Results = []Result{Equal, Missing, Changed, Extra, Collision, Unfit, Repaired, Busy, Kept, Filtered}
	// Differences lists the results that make a copy differ.
	Differences = []Result{Missing, Changed, Extra, Collision, Unfit}
)

// Counts are numbers of rows. An absent result counts 0.
type Counts map[Result]int64

// Sum adds up the counts of some results.
func (c Counts) Sum(results ...Result) (n int64) {
	for _, result := range results {
		n += c[result]
	}
	return n
}

// Describe lists the counts of some results, as in "2 missing, 1 extra". It omits zeros.
func (c Counts) Describe(results ...Result) string {
	var parts []string
	for _, result := range results {
		if c[result] > 0 {
			parts = append(parts, errtext.Number(c[result])+" "+string(result))
		}
	}
	return strings.Join(parts, ", ")
}

// Request selects the work of a run.
type Request struct {
	Tables []string `json:"tables,omitempty"` // source tables or targets; empty for all
	Repair bool     `json:"repair,omitempty"`
	Force  bool     `json:"force,omitempty"` // a repair may delete more than a tenth of a target
}

// Report is the progress or the result of a run. Only Error and Rows can hold record data.
type Report struct {
	State    State    `json:"state"`
	Reason   string   `json:"reason,omitempty"`   // why the run has not compared everything
	Activity string   `json:"activity,omitempty"` // while it runs
	Read     int64    `json:"rows_read"`
	Estimate int64    `json:"estimated_rows,omitempty"`
	Targets  []Target `json:"targets"`
	Refused  []string `json:"refused,omitempty"` // one sentence for each table that cannot be verified
	Notes    []string `json:"notes,omitempty"`
	Error    string   `json:"error,omitempty"` // the failure behind Reason
	Rows     []Row    `json:"rows,omitempty"`  // set when the run has ended

	// Finished reports whether the run compared all the tables that it did not refuse.
	Finished bool `json:"-"`
	// Captured lists all tables of the sources, including those that the sink does not receive.
	Captured []Table `json:"-"`
}

// Table names a source's table.
type Table struct {
	Source string `json:"source"` // the connector
	Name   string `json:"name"`
}

// Target is the result for one table or index of the destination.
type Target struct {
	Name   string   `json:"name"`
	State  State    `json:"state"`
	Tables []Table  `json:"tables"`
	Topics []string `json:"topics"`
	Counts Counts   `json:"counts"`
	// AsOf is the start of the run: the result covers every change that was committed before.
	AsOf time.Time `json:"as_of"`
	// Ignored are the columns that were not compared, and Rounded those that keep less precision than the records.
	Ignored []string `json:"ignored_columns,omitempty"`
	Rounded []string `json:"rounded_columns,omitempty"`
	// ValuesSkipped and ExtrasSkipped are clauses: why values were not compared, or extra rows were not searched.
	ValuesSkipped string `json:"values_skipped,omitempty"`
	ExtrasSkipped string `json:"extras_skipped,omitempty"`
}

// The values of [Row.Stage].
const (
	StageSource  = "source"
	StageSink    = "sink"
	StageUnknown = "unknown"
)

// Row is a row that differs, was repaired, or is busy.
type Row struct {
	Target   string   `json:"target"`
	Table    string   `json:"table,omitempty"` // "" for an extra row without a proven source key
	Key      string   `json:"key"`
	Result   Result   `json:"result"`
	Columns  []string `json:"columns,omitempty"`
	Stage    string   `json:"stage,omitempty"`
	Record   Position `json:"record,omitzero"` // the row's last record
	Letter   string   `json:"dead_letter,omitempty"`
	Repaired bool     `json:"repaired,omitempty"`
	Obstacle string   `json:"obstacle,omitempty"` // a clause: why a repair does not fix the row
}

// Position locates a record in Kafka.
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}
