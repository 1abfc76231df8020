package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

// The consequences of a failure, as in [cluster.FailureReport.Then].
const (
	thenFailed   = "failed"
	thenRestarts = "restarts"
	thenSkipped  = "skipped"
)

// probation is how long a restarted task that moves no record counts as restarting. It is limited because an idle
// task cannot prove that it has recovered.
const probation = time.Minute

// unitNumbers returns the instance and every task that has a configuration or a status.
func (f *Facts) unitNumbers() []int {
	numbers := []int{instance}
	if f.Status == nil {
		return numbers
	}
	for task := range f.Tasks {
		numbers = append(numbers, task)
	}
	for _, t := range f.Status.Tasks {
		if t.ID >= f.Tasks {
			numbers = append(numbers, t.ID)
		}
	}
	return numbers
}

// status returns the status of a unit. A unit without one is unassigned.
func (f *Facts) status(task int) cluster.InstanceStatus {
	if f.Status != nil {
		if task == instance {
			return f.Status.Connector
		}
		if i := slices.IndexFunc(f.Status.Tasks, func(t cluster.TaskStatus) bool { return t.ID == task }); i >= 0 {
			return f.Status.Tasks[i].InstanceStatus
		}
	}
	return cluster.InstanceStatus{State: "UNASSIGNED"}
}

// unit returns the problem of the instance or of a task, or nil.
func (f *Facts) unit(task int) *cluster.Reason {
	s := f.status(task)
	report := f.report(task, s.WorkerID)
	if s.State == "RUNNING" && report != nil && (report.State == "FAILED" || report.State == "RESTARTING") {
		s.State, s.Trace = report.State, "" // the node has not written the status yet
	}
	var r *cluster.Reason
	switch s.State {
	case "FAILED", "RESTARTING":
		r = f.failed(task, s, report)
	case "UNASSIGNED":
		r = f.unassigned(task, s)
	case "RUNNING":
		r = f.running(task, s, report)
	}
	if r == nil {
		return nil
	}
	if task != instance {
		r.Task = &task
	}
	if s.State != "UNASSIGNED" {
		r.Worker = s.WorkerID
	}
	if r.Since == nil {
		r.Since = f.since(task, s.State)
	}
	return r
}

// since returns when a unit entered a state, or nil if the events do not show it.
func (f *Facts) since(task int, state string) *time.Time {
	e := f.lastEvent(func(e *cluster.Event) bool { return e.Task == task && e.What == strings.ToUpper(e.What) })
	if e == nil || e.What != state {
		return nil
	}
	return &e.At
}

// lastFailure returns the latest failure that ended a run of the task, or nil.
func lastFailure(report *cluster.TaskReport) *cluster.FailureReport {
	if report == nil {
		return nil
	}
	for i, failure := range report.Failures {
		if failure.Then == thenFailed || failure.Then == thenRestarts {
			return &report.Failures[i]
		}
	}
	return nil
}

// failed explains a unit that is FAILED or RESTARTING.
func (f *Facts) failed(task int, s cluster.InstanceStatus, report *cluster.TaskReport) *cluster.Reason {
	failure := lastFailure(report)
	if failure != nil && (report.State != s.State || s.State == "RESTARTING" && failure.Then == thenFailed) {
		failure = nil // it belongs to an earlier run
	}
	if s.State == "RESTARTING" && s.Trace == "" && (failure == nil || report.RestartAt == nil) {
		return f.restartRequested(task, report)
	}
	var r *cluster.Reason
	if failure != nil {
		r = f.ofFailure(s.State, *failure)
		r.NextAt = report.RestartAt
	} else if p, ok := f.instanceProblem(task, s); ok {
		r = f.ofProblem(s.State, p)
	} else {
		what := cmp.Or(cluster.CauseIn(s.Trace), "It failed, and its status has no cause")
		r = f.ofProblem(s.State, problem{text: what})
	}
	r.Next = restartTime(s.Trace)
	return r
}

// restartTime returns the sentence with which the second line of a trace announces the restart, or "".
func restartTime(trace string) string {
	_, rest, _ := strings.Cut(trace, "\n")
	line, _, _ := strings.Cut(rest, "\n")
	if !strings.HasPrefix(line, "Restarting in ") {
		return ""
	}
	if before, _, ok := strings.Cut(line, ")"); ok {
		return before + ")."
	}
	return line
}

// instanceProblem returns the problem that the instance's node has reported, and whether it belongs to a status.
func (f *Facts) instanceProblem(task int, s cluster.InstanceStatus) (problem, bool) {
	if r := f.Instance; task == instance && r != nil && r.State == s.State && s.Trace != "" {
		return problem{text: r.Text, advice: r.Advice}, true
	}
	return problem{}, false
}

// running explains a unit whose status is RUNNING.
func (f *Facts) running(task int, s cluster.InstanceStatus, report *cluster.TaskReport) *cluster.Reason {
	if p, ok := f.instanceProblem(task, s); ok {
		return f.ofWait(p, nil, nil)
	}
	if r := f.waiting(s.Trace, report); r != nil {
		return r
	}
	switch {
	case task == instance || f.Target != connectors.Started:
		return nil
	case report == nil:
		return f.unreported(task)
	case !report.NoProgress || report.Since == nil || f.Now.Sub(*report.Since) >= probation:
		return nil
	case report.LagRecords != nil && *report.LagRecords == 0 && report.InFlight == 0:
		return nil // the sink has started, and no record is left that could fail again
	}
	failure := lastFailure(report)
	if failure == nil || failure.Then != thenRestarts {
		return nil
	}
	r := f.ofFailure(cluster.HealthRestarting, *failure)
	r.State, r.Since = "RUNNING", &failure.At
	r.Next = "The task has restarted and has moved no record since."
	return r
}

// waiting explains a unit that waits or stalls. It returns nil if the unit does neither.
func (f *Facts) waiting(trace string, report *cluster.TaskReport) *cluster.Reason {
	var p problem
	var since *time.Time
	switch {
	case report != nil && len(report.Waits) > 0:
		w := report.Waits[0]
		p, since = problem{text: strings.ReplaceAll(w.Text, "\n", "; "), advice: w.Advice}, &w.Since
	case report != nil && report.Waiting != "":
		trace = report.Waiting
		fallthrough
	case strings.HasPrefix(trace, cluster.WaitingPrefix):
		first, _, _ := strings.Cut(trace, "\n")
		p, since = problem{text: strings.TrimPrefix(first, cluster.WaitingPrefix)}, cluster.WaitStart(trace)
	case report != nil && report.StalledAt != nil:
		p.text = "The task is stalled: records are in flight, and none has finished within task.stall.timeout.ms"
	default:
		return nil
	}
	return f.ofWait(p, since, report)
}

// ofWait returns the reason for a wait. since and report may be nil.
func (f *Facts) ofWait(p problem, since *time.Time, report *cluster.TaskReport) *cluster.Reason {
	r := f.ofProblem(cluster.HealthWaiting, p)
	r.State, r.Since = "WAITING", since
	switch {
	case report != nil && report.StalledAt != nil:
		r.State, r.Health, r.Since = "STALLED", cluster.HealthStalled, report.StalledAt
	case r.Cause == advice.Throttled && p.ownLimit():
		r.Health = cluster.HealthThrottled
	}
	if slices.Contains([]advice.Cause{advice.Unreachable, advice.Kafka, advice.Slow}, r.Cause) {
		r.Next = "It continues by itself when the other system responds."
	}
	return r
}
