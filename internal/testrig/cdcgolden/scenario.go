package cdcgolden

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/golden"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// scenario is a line with steps.
type scenario struct {
	Config  map[string]string
	Steps   []step
	Undo    []string
	Context object
	Schemas object
}

// step has the members of all kinds of steps.
type step struct {
	SQL        []string
	SQLErrors  [][]string
	Session    string
	Copy, Data string
	Query      string
	Rows       []any
	Sleep      *int

	Start       map[string]*string
	FromRecord  *int
	Offset      json.RawMessage
	OffsetKeep  []string
	OffsetAdd   object
	OffsetQuery string

	Poll, Stop, Commit bool
	Records            []object
	ResumeAfterEach    *int

	History     bool
	Entries     []object
	HistoryKeep []string

	Transform  string
	Config     map[string]string
	Of         []int
	Definition []object
	Out        []any

	Metrics bool
	Beans   map[string]object

	Logged []string
	Error  any
	// Fails, Warns and Waits are set by corrections: texts that the task's error, a warning and its wait must contain.
	Fails, Warns, Waits string
}

func (s *step) fails() bool { return s.Error != nil || s.Fails != "" }

// noise matches the logged messages that concern Debezium's own workings, or that Troupe has no cause for.
var noise = regexp.MustCompile(`already mapped|Context is null|deprecated|Coordinator|internally set|read-only mode|` +
	`could not be determined|unique index columns|include/exclude list|Schema retrieval|not completed`)

// hasWarning reports whether logged has a warning that Troupe must give too. Errors accompany failures.
func hasWarning(logged []string) bool {
	return slices.ContainsFunc(logged, func(m string) bool {
		return strings.HasPrefix(m, "WARN") && !noise.MatchString(m)
	})
}

// needsNewer matches what only PostgreSQL 17 with its extensions can run.
var needsNewer = regexp.MustCompile(`(?i)slot\.failover|postgis|\b(geometry|geography|vector|halfvec|sparsevec)\b`)

// replay is the state of a running scenario.
type replay struct {
	*scenario
	*suite
	t       *testing.T
	db      *database
	release string
	config  map[string]string
	sorter  sorter

	task       *task // nil while stopped
	log        string
	recorded   []expected     // of the steps so far
	numbered   map[int]*entry // Troupe's record for each of recorded; none for a mark or a heartbeat
	received   []*entry       // of all tasks, with offsets that have no record
	unpolled   bool           // the database has changed since the last poll
	committing bool           // the last step on the task was commit
	warnings   []string       // texts that warnings must contain by the end of the next poll
	history    int            // the number of entries that a history step has seen
}

func (s *suite) runScenario(t *testing.T, l *line) {
	r := &replay{scenario: new(scenario), suite: s, t: t, release: l.release, numbered: make(map[int]*entry)}
	check(t, convert(l.content, r.scenario))
	servers := s.usual
	if s.server == Postgres && needsNewer.MatchString(golden.Compact(r.Config)+l.statements()) {
		servers = s.newer
	}
	r.db = servers.lend(t, false, r.Undo)
	r.config = r.db.config(l.release, r.Config)
	r.sorter.marks = make(map[string]bool)
	differences := r.run()
	if r.task != nil {
		r.log += r.task.tail()
	}
	l.report(t, differences, r.log)
}

// run returns the differences of the first step that has any.
func (r *replay) run() []string {
	for i := range r.Steps {
		if differences := r.step(i); len(differences) > 0 {
			return append([]string{fmt.Sprintf("step %d:", i)}, differences...)
		}
	}
	return slices.Concat(r.stopTask(nil), r.compareHeartbeats())
}

func (r *replay) step(i int) []string {
	s := &r.Steps[i]
	if s.Transform != "" {
		return r.transform(s)
	}
	if s.Warns != "" || hasWarning(s.Logged) && !s.fails() && s.ResumeAfterEach == nil {
		r.warnings = append(r.warnings, s.Warns)
	}
	switch {
	case s.SQL != nil:
		return r.sql(s)
	case s.Copy != "":
		r.unpolled = true
		session, err := r.db.session(r.t.Context(), s.Session)
		check(r.t, err)
		check(r.t, session.copyFrom(r.t.Context(), s.Copy, s.Data))
	case s.Query != "":
		return r.query(s)
	case s.Sleep != nil:
		time.Sleep(time.Duration(*s.Sleep) * time.Millisecond)
	case s.Start != nil:
		return r.startTask(s)
	case s.Poll:
		return r.poll(s)
	case s.Commit:
		r.committing = true
		r.commit()
		return r.poll(s)
	case s.Stop:
		// The slot must not be confirmed beyond the offset that the next task finds.
		next := slices.IndexFunc(r.Steps[i:], func(s step) bool { return s.Start != nil })
		if next < 0 {
			return r.stopTask(&step{})
		}
		return r.stopTask(&r.Steps[i+next])
	case s.ResumeAfterEach != nil:
		return r.resumeAfterEach(*s.ResumeAfterEach, i < len(r.Steps)-1)
	case s.History:
		return r.compareHistory(s)
	case s.HistoryKeep != nil:
		r.cutHistory(s.HistoryKeep)
	case s.Metrics:
		return r.compareMetrics(s)
	default:
		r.t.Fatalf("step %d is of an unknown kind", i)
	}
	return nil
}

func (r *replay) sql(s *step) []string {
	r.unpolled = true
	for _, statement := range s.SQL {
		_, err := r.db.run(r.t.Context(), s.Session, statement)
		refused := slices.ContainsFunc(s.SQLErrors, func(e []string) bool { return e[0] == statement })
		if (err != nil) != refused {
			return []string{fmt.Sprintf("%s: got the error %v, want an error: %t", statement, err, refused)}
		}
	}
	return nil
}

// query repeats the query until it returns the recorded rows.
func (r *replay) query(s *step) []string {
	if strings.Contains(s.Query, "general_log") {
		return nil // the statements that Debezium sent
	}
	mask := func(rows []any) []any {
		out := []any{}
		for _, row := range rows {
			cells := slices.Clone(list(row))
			if strings.HasPrefix(str(cells[0]), "snapshot-window-") {
				continue
			}
			for i := range cells {
				if strings.Contains(s.Query, "lsn") && cells[i] != nil && strings.Trim(str(cells[i]), "0123456789") == "" {
					cells[i] = "<lsn>"
				}
			}
			out = append(out, cells)
		}
		return out
	}
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		rows, err := r.db.run(r.t.Context(), s.Session, s.Query)
		check(r.t, err)
		var got []any
		check(r.t, convert(rows, &got))
		differences := diff(s.Query, mask(got), mask(s.Rows))
		if len(differences) == 0 || time.Since(start) > 2*patience {
			return differences
		}
		if r.committing {
			if unexpected := r.drain(); len(unexpected) > 0 {
				return unexpected
			}
			r.commit()
		}
	}
}

// receive accepts an entry from the task, and reports whether it counts as progress.
func (r *replay) receive(e *entry) bool {
	r.received = append(r.received, e)
	if e.view != nil {
		e.lane = r.sorter.lane(e.view)
	}
	return e.view != nil && e.lane != laneHeartbeats
}

// drain takes the entries that no step has asked for, and reports those that are records.
func (r *replay) drain() (unexpected []string) {
	if r.task == nil {
		return nil
	}
	for _, e := range r.task.take() {
		if r.receive(e); compared(e.lane) {
			unexpected = append(unexpected, "an unexpected record: "+describe(e.view))
		}
	}
	return unexpected
}

// poll waits for the step's records, warnings or failure, and compares them.
func (r *replay) poll(s *step) (out []string) {
	var want []expected
	missing := 0
	for _, record := range s.Records {
		e := expected{view: r.expand(record), number: len(r.recorded)}
		if s.Start != nil && len(want) == 0 && r.repeatsDDL(e.view) {
			e.lane = laneMarks
		} else if e.lane = r.sorter.lane(e.view); compared(e.lane) {
			missing++
		}
		want, r.recorded = append(want, e), append(r.recorded, e)
	}
	if r.task == nil {
		return compareRecords(nil, want, r.release, r.numbered)
	}
	if s.Waits != "" {
		tier.Eventually(r.t, "the wait "+s.Waits, func() bool { return strings.Contains(r.task.Waits(), s.Waits) })
		return r.drain()
	}
	first := len(r.received)
	err := r.task.await(func(e *entry) bool {
		progress := r.receive(e)
		if compared(e.lane) {
			missing--
		}
		return progress
	}, func() bool { return !s.fails() && missing <= 0 && len(r.missingWarnings()) == 0 })
	if err != nil {
		out = append(out, err.Error())
	}
	failure := r.task.failure()
	switch {
	case failure != nil && !s.fails():
		out = append(out, "the task failed: "+failure.Error())
	case failure == nil && s.fails():
		out = append(out, "the task did not fail")
	case failure != nil && !strings.Contains(failure.Error(), s.Fails):
		out = append(out, fmt.Sprintf("the task's error does not contain %q: %v", s.Fails, failure))
	case failure == nil:
		out = append(out, r.missingWarnings()...)
	}
	if s.Records != nil || !s.fails() {
		out = append(out, compareRecords(r.received[first:], want, r.release, r.numbered)...)
	}
	r.warnings, r.unpolled = nil, false
	if failure != nil {
		out = append(out, r.stopTask(nil)...)
	}
	return out
}

// repeatsDDL reports whether a recorded record is the previous schema change again. Debezium sends it twice
// after a restart, and Troupe must not.
func (r *replay) repeatsDDL(record object) bool {
	ddl := at(record, "value", "ddl")
	return ddl != nil && at(record, "value", "source", "snapshot") == nil && len(r.recorded) > 0 &&
		ddl == at(r.recorded[len(r.recorded)-1].view, "value", "ddl")
}

func (r *replay) missingWarnings() (out []string) {
	for _, text := range r.warnings {
		if !slices.ContainsFunc(warnings(r.task.Context), func(l string) bool { return strings.Contains(l, text) }) {
			out = append(out, fmt.Sprintf("the task logged no warning that contains %q", text))
		}
	}
	return out
}

// compareHeartbeats compares the shape of all heartbeats with the first recorded one. Their number varies.
func (r *replay) compareHeartbeats() []string {
	interval := r.config["heartbeat.interval.ms"]
	i := slices.IndexFunc(r.recorded, func(e expected) bool { return e.lane == laneHeartbeats })
	found := false
	for _, e := range r.received {
		if e.lane != laneHeartbeats {
			continue
		}
		if found = true; i < 0 && interval == "" {
			return []string{"an unexpected heartbeat: " + describe(e.view)}
		}
		if i < 0 {
			continue
		}
		if differences := compareRecord(e.view, r.recorded[i].view, e.lane, r.release); len(differences) > 0 {
			return append([]string{"heartbeat:"}, differences...)
		}
	}
	if i >= 0 && interval != "" && !found {
		return []string{"the task sent no heartbeat"}
	}
	return nil
}

// compareMetrics checks that the task has a metric for each numeric or boolean attribute of the beans.
func (r *replay) compareMetrics(s *step) (out []string) {
	if r.task == nil {
		return nil
	}
	have := make(map[string]bool)
	for _, m := range r.task.Metrics() {
		have[m.Labels["context"]+" "+m.Name] = true
	}
	for _, bean := range slices.Sorted(maps.Keys(s.Beans)) {
		_, context, _ := strings.Cut(bean, "context=")
		context, _, _ = strings.Cut(context, ",")
		for _, attribute := range slices.Sorted(maps.Keys(s.Beans[bean])) {
			_, isText := s.Beans[bean][attribute].(string)
			if name := "debezium_metrics_" + attribute; !isText && !have[context+" "+name] {
				out = append(out, fmt.Sprintf("no metric %s{context=%q}", name, context))
			}
		}
	}
	return out
}
