package stats

import (
	"errors"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/preview"
)

// History holds the recent failures of a task, the time of its next restart and its present waits. It outlives the
// task's runs and is safe for concurrent use.
type History struct {
	mu    sync.Mutex
	last  []Failure
	next  time.Time
	waits []Wait
}

// Wait is one reason for which a task waits.
type Wait struct {
	Text   string
	Since  time.Time
	Advice advice.Advice
}

// SetWaits replaces the present waits. The caller must not modify them afterwards.
func (h *History) SetWaits(waits []Wait) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waits = waits
}

// Waits returns the present waits, the most specific first. Do not modify them.
func (h *History) Waits() []Wait {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.waits
}

// Failure is one kind of failure, with its repetitions.
type Failure struct {
	First, At time.Time     // the first and the last occurrence
	Count     int           // in a row
	Then      pipeline.Then // the consequence
	Exception string        // class of the cause, as Kafka Connect would name it
	Text      string        // the cause
	Setting   string        // the setting that the cause names, or ""
	Advice    advice.Advice

	// These fields are set only for the failure of a record.
	Stage  pipeline.Stage
	Class  string // of the plugin
	Record string // its origin
	Sample string // the masked preview of its value
}

// RestartsTask is the consequence of a failure after which the task is restarted.
const RestartsTask pipeline.Then = "restarts"

// keptFailures is how many different ones are kept.
const keptFailures = 5

// blamed finds the setting that a message names, in Kafka's words.
var blamed = regexp.MustCompile(`for configuration ([^\s:]+)|\(setting ([^\s)]+)\)`)

// RecordFailed notes the failure of a record and its consequence. The task's [pipeline.Errors] calls it.
func (h *History) RecordFailed(r *pipeline.Report, then pipeline.Then) {
	if then != pipeline.EndsTask { // RunEnded records that one
		h.add(ofRecord(r, then))
	}
}

func ofRecord(r *pipeline.Report, then pipeline.Then) Failure {
	f := ofError(r.Err, then)
	f.Stage, f.Class, f.Record, f.Sample = r.Stage, r.Class, r.Where(), r.Sample()
	f.Text, f.Advice = r.Cause(), r.Advice()
	return f
}

func ofError(err error, then pipeline.Then) Failure {
	now := time.Now()
	f := Failure{First: now, At: now, Count: 1, Then: then, Exception: supervise.CauseClass(err), Text: supervise.Cause(err),
		Advice: advice.Of(err)}
	if f.Advice.Cause == "" && supervise.IsPoison(err) {
		f.Advice.Cause = advice.BadRecord
	}
	if m := blamed.FindStringSubmatch(f.Text); m != nil {
		f.Setting = m[1] + m[2]
	}
	return f
}

// RunEnded records the failure that ended a run, and the time of the restart. next is zero if there is none.
func (h *History) RunEnded(err error, next time.Time) {
	then := pipeline.EndsTask
	if !next.IsZero() {
		then = RestartsTask
	}
	f := ofError(err, then)
	var poison *pipeline.PoisonError
	if errors.As(err, &poison) {
		f = ofRecord(&poison.Report, then)
	}
	h.add(f)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next = next
}

// RunStarted records that the restart has happened.
func (h *History) RunStarted() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next = time.Time{}
}

func (h *History) add(f Failure) {
	h.mu.Lock()
	defer h.mu.Unlock()
	same := func(o Failure) bool {
		return o.Then == f.Then && o.Stage == f.Stage && o.Class == f.Class && o.Exception == f.Exception
	}
	if i := slices.IndexFunc(h.last, same); i >= 0 {
		f.First, f.Count = h.last[i].First, f.Count+h.last[i].Count
		h.last = slices.Delete(h.last, i, i+1)
	}
	h.last = append(h.last, f)
	if len(h.last) > keptFailures {
		h.last = h.last[1:]
	}
}

// Last returns the recent failures, the latest first, and the time of the next restart, which is zero if none is
// scheduled.
func (h *History) Last() ([]Failure, time.Time) {
	h.mu.Lock()
	out, next := slices.Clone(h.last), h.next
	h.mu.Unlock()
	slices.Reverse(out)
	for i, f := range out {
		if f.Stage != "" { // masked here and not for each skipped record
			out[i].Text = preview.Printer{}.Message(f.Text)
		}
	}
	return out, next
}
