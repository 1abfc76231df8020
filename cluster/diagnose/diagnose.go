// Package diagnose computes a connector's health, its cause and the cures. It is the only place that does: REST, the
// commands, the web UI and the metrics show its result. It has no clock and does no I/O.
package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// Facts are the input of a diagnosis.
type Facts struct {
	Name, Kind string
	Config     map[string]string // with unresolved references
	Target     connectors.TargetState
	Tasks      int       // the number of task configurations
	Outdated   bool      // the task configurations come from an earlier Config
	Changed    time.Time // the last write of Config or of the task configurations

	Status      *cluster.ConnectorStatus // nil: it has none yet
	Reports     []cluster.TaskReport     // of the nodes that responded
	Instance    *cluster.InstanceReport  // nil: the instance has no advice, or its node did not send it
	Units       []cluster.UnitView       // empty without a cluster
	DeadLetters *DeadLetters             // nil: it has no queue, or they are not counted yet
	// Database comes from the database of a change data capture connector whose task does not report on it.
	Database capture.Findings
	// Losses and Dismissals are stored. Risks follow from the configuration; the reports have those of the tasks.
	Losses, Risks []finding.Entry
	Dismissals    []finding.Dismissal
	// HasPassed reports whether the stored accounts show that the present transforms have passed a record.
	HasPassed bool
	// Events returns the connector's events, the latest last. It may be nil. Most diagnoses do not call it.
	Events func() []cluster.Event

	Cluster Cluster
	Now     time.Time
}

// Cluster holds the facts that all connectors share. It is zero without a cluster.
type Cluster struct {
	Leader     string              // node.id
	Standstill *cluster.Standstill // of the node that diagnoses
	Silent     []string            // the nodes that sent no reports
	Links      []cluster.BrokenLink
}

// DeadLetters is a count of the dead-letter records that await replay.
type DeadLetters struct {
	Count  int64
	Capped bool                  // the count stopped early
	Newest cluster.FailureReport // the failure of the newest one
	At     time.Time             // when the count began
	// FailedAgain has the IDs of some counted records that a replay could not write.
	FailedAgain []string
	Discarded   int64 // not part of Count
}

// instance is the task number of the connector's own instance.
const instance = -1

// states are the values of [cluster.Explanation.State], the worst first.
var states = []string{"FAILED", "RESTARTING", "UNASSIGNED", "STALLED", "WAITING", "STOPPED", "PAUSED", "RUNNING"}

// Explain returns the diagnosis of a connector.
func Explain(f Facts) cluster.Explanation {
	out := cluster.Explanation{Name: f.Name, Type: f.Kind, State: "RUNNING", Health: cluster.HealthRunning,
		Cause: advice.None, Reasons: f.reasons(f.findings()), Dismissals: f.Dismissals,
		Warnings: []cluster.Warning{}, Silent: append([]string{}, f.Cluster.Silent...)}
	if d := f.DeadLetters; d != nil {
		out.DeadLetters, out.DeadLettersCapped, out.DeadLettersDiscarded = new(d.Count), d.Capped, d.Discarded
	}
	if len(out.Reasons) == 0 {
		out.Summary, out.Quoted = f.flow()
		if f.joining(f.totals()) {
			out.Cause = advice.Starting
		}
	} else {
		first := out.Reasons[0]
		out.Health, out.Cause, out.Summary, out.Quoted = first.Health, first.Cause, summary(out.Reasons), first.Quoted
	}
	for _, r := range out.Reasons {
		if i := slices.Index(states, r.State); i >= 0 && i < slices.Index(states, out.State) {
			out.State = r.State
		}
	}
	out.Healthy = healthy(out.Health)
	f.addCapture(&out)
	f.addLastCommit(&out)
	out.Findings = f.findings(f.captureRisks(&out)...)
	alignSkipCures(&out)
	for _, e := range out.Findings {
		out.Warnings = append(out.Warnings, cluster.WarningOf(e))
	}
	return out
}

func rank(health string) int { return slices.Index(cluster.HealthOrder, health) }

func healthy(health string) bool { return rank(health) >= rank(cluster.HealthStopped) }

// reasons returns the connector's problems, the worst first.
func (f *Facts) reasons(findings []finding.Entry) []cluster.Reason {
	out := []cluster.Reason{}
	add := func(r *cluster.Reason) {
		if r != nil {
			r.State = cmp.Or(r.State, r.Health)
			r.Cures = append([]advice.Cure{}, r.Cures...)
			r.Do = advice.Advice{Cures: r.Cures}.Text()
			out = append(out, *r)
		}
	}
	add(f.requested())
	for _, task := range f.unitNumbers() {
		add(f.unit(task))
	}
	var skipping *cluster.Reason
	if f.Target == connectors.Started {
		if !slices.ContainsFunc(out, func(r cluster.Reason) bool { return r.Task == nil }) {
			add(f.taskConfigs())
		}
		if len(out) == 0 {
			add(f.withoutPartitions())
		}
		skipping = f.skipping(findings)
		add(skipping)
		add(f.filtering())
	}
	add(incomplete(findings, skipping))
	slices.SortStableFunc(out, func(a, b cluster.Reason) int { return rank(a.Health) - rank(b.Health) })
	return out
}

// summary returns the first reason, and the number of other problems.
func summary(reasons []cluster.Reason) string {
	others := make(map[string]bool)
	for _, r := range reasons[1:] {
		if r.What != reasons[0].What && !healthy(r.Health) {
			others[r.What] = true
		}
	}
	if len(others) == 0 {
		return reasons[0].What
	}
	return fmt.Sprintf("%s (and %d more)", reasons[0].What, len(others))
}

// requested returns the reason for a connector that a user has paused or stopped.
func (f *Facts) requested() *cluster.Reason {
	r := &cluster.Reason{Cause: advice.Requested,
		Cures: []advice.Cure{{Text: "To continue, resume the connector.", Action: advice.ActionResume}}}
	var word string
	switch f.Target {
	case connectors.Paused:
		r.Health, word = cluster.HealthPaused, "paused"
	case connectors.Stopped:
		r.Health, word = cluster.HealthStopped, "stopped"
	default:
		return nil
	}
	r.What = "The connector was " + word + " on request."
	if e := f.lastEvent(func(e *cluster.Event) bool { return e.What == word }); e != nil {
		r.Since = &e.At
		if e.Cause.User != "" {
			r.What = fmt.Sprintf("The connector was %s by %s.", word, e.Cause.User)
		}
	}
	return r
}

func (f *Facts) lastEvent(match func(*cluster.Event) bool) *cluster.Event {
	if f.Events == nil {
		return nil
	}
	for _, e := range slices.Backward(f.Events()) {
		if match(&e) {
			return &e
		}
	}
	return nil
}

// report returns the report of a task, or nil. A task that is moving can have two: worker selects one.
func (f *Facts) report(task int, worker string) *cluster.TaskReport {
	for i := range f.Reports {
		if r := &f.Reports[i]; r.Task == task && (worker == "" || r.Worker == worker) {
			return r
		}
	}
	return nil
}

// allReported reports whether every task has sent a report.
func (f *Facts) allReported() bool {
	for task := range f.Tasks {
		if f.report(task, "") == nil {
			return false
		}
	}
	return true
}
