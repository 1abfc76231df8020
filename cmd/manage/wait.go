package manage

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/restapi"
)

const (
	// poll is the pause between two checks for the effect of a command.
	poll = 200 * time.Millisecond
	// steadyTime is how long a connector must run before it counts as running. Many tasks start, and then fail on
	// their first request or record.
	steadyTime = time.Second
	// steadyTimeWithoutTasks replaces steadyTime for a connector without tasks, which may generate them a moment later.
	steadyTimeWithoutTasks = 3 * time.Second
	// steadyTimeWithBacklog replaces steadyTime for a sink that has records to read and has written none. Kafka
	// delays the first assignment of a consumer group by 3 seconds.
	steadyTimeWithBacklog = 6 * time.Second
	// steadyTimeWhileJoining replaces steadyTime for a sink without partitions. Its tasks report a missing topic or an
	// unreachable broker only after 5 seconds.
	steadyTimeWhileJoining = 10 * time.Second
	// restartTime is how long an unchanged status without a run may still describe the former configuration. It
	// exceeds the default of task.shutdown.graceful.timeout.ms.
	restartTime = 7 * time.Second
)

// rollout returns a connector's status. Its Rollout is nil from Kafka Connect and from earlier versions of Troupe.
// A connector without a status has the zero value.
func (c *client) rollout(ctx context.Context, name string) (status restapi.ConnectorStatus, err error) {
	if err = c.get(ctx, at(name)+"/status?expand=rollout", &status); isStatus(err, http.StatusNotFound) {
		err = nil
	}
	return status, err
}

// targetState returns the state that was requested for a connector.
func targetState(status restapi.ConnectorStatus) string {
	switch state := status.Connector.State; {
	case status.Rollout != nil:
		return status.Rollout.Target
	case state == paused || state == stopped:
		return state
	}
	return running
}

// instance is the task number of a connector's instance.
const instance = -1

// unit is the status of a connector's instance or of a task.
type unit struct {
	cluster.UnitRollout
	state, worker, trace string
}

func unitsOf(status restapi.ConnectorStatus) []unit {
	if status.Connector.State == "" {
		return nil
	}
	newUnit := func(task int, s restapi.InstanceStatus) unit {
		return unit{cluster.UnitRollout{Task: task}, s.State, s.WorkerID, s.Trace}
	}
	units := []unit{newUnit(instance, status.Connector)}
	for _, t := range status.Tasks {
		units = append(units, newUnit(t.ID, t.InstanceStatus))
	}
	if r := status.Rollout; r != nil && len(r.Units) == len(units) {
		for i := range units {
			units[i].UnitRollout = r.Units[i]
		}
	}
	return units
}

// operation is a change of one connector, and the wait for its effect.
type operation struct {
	name, done   string
	want         string                  // the expected state; begin sets an empty one to the present target state
	reconfigures bool                    // the request stores a configuration
	restarts     func(state string) bool // selects the units that the request restarts; nil for none

	before      map[int]unit // by task number
	changed     map[int]bool // units whose status has differed from before
	begun       time.Time
	steadySince time.Time // zero unless all units are in the expected state
	diagnosed   time.Time // of the last diagnosis
	hasFailed   bool      // a unit has failed since the request, and was restarted
	present     string    // the state that keeps the operation waiting
	cause       string    // the cause of present
	culprit     int       // the task number of the unit in that state

	result string // the text to print; empty until the operation is over
	err    error
}

// begin records the present statuses, so that they are not mistaken for the effect of request, and calls request.
func (op *operation) begin(ctx context.Context, c *call, request func() error) error {
	op.before, op.changed = make(map[int]unit), make(map[int]bool)
	if c.nowait {
		op.result = op.done
		return request()
	}
	status, err := c.rollout(ctx, op.name)
	if err != nil {
		return err
	}
	for _, u := range unitsOf(status) {
		op.before[u.Task] = u
	}
	if op.want == "" {
		if op.want = targetState(status); op.reconfigures && op.want != running {
			op.result = op.done + "; it stays " + op.want
		}
	}
	err = request()
	op.begun = c.Now()
	return err
}

// isFresh reports whether a status describes the effect of the request, and not the time before it.
func (op *operation) isFresh(u unit, now time.Time) bool {
	old, existed := op.before[u.Task]
	restarted := existed && op.restarts != nil && op.restarts(old.state)
	if u.Run != "" {
		return (u.Current || op.want != running) && (!restarted || u.Run != old.Run)
	}
	// Without a run, only a change of the status proves a restart, and polling may miss that change.
	op.changed[u.Task] = op.changed[u.Task] || u != old
	replaced := restarted || op.reconfigures && op.want == running
	return !replaced || op.changed[u.Task] || u.state != failed && now.Sub(op.begun) >= restartTime
}

// judge compares a status with the expected state. It reports whether all units have reached that state, and
// whether one has failed instead. It sets present and cause.
func (op *operation) judge(status restapi.ConnectorStatus, now time.Time) (reached, hasFailed bool) {
	units, r := unitsOf(status), status.Rollout
	op.present, op.cause = "starting", ""
	if units == nil || r != nil && !r.CaughtUp {
		return false, false
	}
	reached = true
	if r != nil && op.want == running {
		units = slices.DeleteFunc(units, func(u unit) bool { return u.Task != instance && u.Task >= r.Tasks })
		reached = len(units)-1 == r.Tasks
	}
	worst := len(states)
	for _, u := range units {
		fresh := op.isFresh(u, now)
		ended := op.want == stopped && u.Task != instance && (u.state == unassigned || u.state == failed)
		if fresh && u.state == op.want || ended {
			continue
		}
		reached = false
		if rank := slices.Index(states, u.state); fresh && rank < worst {
			worst, op.present, op.cause, op.culprit = rank, u.state, cluster.CauseIn(u.trace), u.Task
		} else if !fresh && u.Run == "" && u.state == failed && worst == len(states) {
			op.present, op.cause = failed, cluster.CauseIn(u.trace) // it may have failed again in the same way
		}
		op.hasFailed = op.hasFailed || fresh && u.state == restarting && u.trace != ""
	}
	return reached, worst == slices.Index(states, failed) && op.want != stopped // a stop also ends a failure
}

// check fetches the status once, and sets result if the operation is over. timedOut forces a result.
func (op *operation) check(ctx context.Context, c *call, timedOut bool) error {
	status, err := c.rollout(ctx, op.name)
	if err != nil {
		return err
	}
	now := c.Now()
	reached, hasFailed := op.judge(status, now)
	switch {
	case hasFailed:
		took := now.Sub(op.begun).Round(100 * time.Millisecond)
		op.finish(trouble, "FAILED after %s: %s", took, cmp.Or(c.failureOf(ctx, op.name, op.culprit), op.cause))
		return nil
	case !reached:
		op.steadySince = time.Time{}
	case op.steadySince.IsZero():
		op.steadySince = now
	}
	if reached {
		if note, ok := op.confirm(ctx, c, status, timedOut); ok {
			op.finish(nil, "%s after %s%s", op.want, op.steadySince.Sub(op.begun).Round(100*time.Millisecond), note)
			return nil
		}
	}
	if timedOut {
		if op.cause != "" {
			op.cause = ": " + op.cause
		}
		op.finish(trouble, "still %s after %s%s", op.present, now.Sub(op.begun).Round(time.Second), op.cause)
	}
	return nil
}

// failureOf returns the diagnosed cause of a unit's failure, which says more than its trace. It is "" if unknown.
func (c *client) failureOf(ctx context.Context, name string, task int) string {
	e, err := c.explain(ctx, name)
	if err != nil {
		return ""
	}
	for _, r := range e.Reasons {
		if r.State == failed && *cmp.Or(r.Task, new(instance)) == task {
			return r.What
		}
	}
	return ""
}

func (op *operation) finish(err error, format string, args ...any) {
	op.result, op.err = op.done+"; "+fmt.Sprintf(format, args...), err
}

// isBlocked reports whether a connector waits because it is broken, unlike one that waits for its input or for a slow
// system. The input of a source can be missing in many ways, and that of a sink in few.
func isBlocked(e *cluster.Explanation) bool {
	if e.Health != cluster.HealthWaiting {
		return false
	}
	switch e.Cause {
	case advice.Authentication, advice.Permission, advice.TLS, advice.Unreachable, advice.UnresolvedReference,
		advice.Kafka, advice.DeadLetterQueue, advice.SchemaMismatch, advice.BadRecord, advice.WrongFormat:
		return true
	case advice.NotFound, advice.Configuration:
		return e.Type == "sink"
	}
	return false
}

// confirm reports whether a connector that has reached the expected state is likely to stay there. note names a
// problem that does not count as a failure.
func (op *operation) confirm(ctx context.Context, c *call, status restapi.ConnectorStatus,
	timedOut bool) (note string, ok bool) {
	if op.want != running {
		return "", true
	}
	now := c.Now()
	steady := now.Sub(op.steadySince)
	early := steady < steadyTime || len(status.Tasks) == 0 && steady < steadyTimeWithoutTasks
	if !timedOut && (early || now.Sub(op.diagnosed) < steadyTime) {
		return "", false
	}
	op.diagnosed = now
	e, err := c.explain(ctx, op.name)
	if err != nil { // the statuses are fine, and the diagnosis only adds to them
		return "", true
	}
	if isBlocked(e) || op.hasFailed && e.Health == cluster.HealthRestarting {
		op.present, op.cause = e.Health, e.Summary
		return "", false
	}
	if !e.Healthy {
		note = fmt.Sprintf("; %s: %s", e.Health, e.Summary)
	}
	if e.Cause == advice.Starting && status.Type == "sink" && !timedOut && steady < steadyTimeWhileJoining {
		return "", false
	}
	untried := !timedOut && status.Type == "sink" && steady < steadyTimeWithBacklog && e.Healthy &&
		c.awaitsFirstRecord(ctx, op.name)
	return note, !untried
}

// awaitsFirstRecord reports whether a sink has records to read and has written none. It is false if that is unknown.
func (c *client) awaitsFirstRecord(ctx context.Context, name string) bool {
	var lag restapi.Lag
	behind := func(p restapi.PartitionLag) bool { return p.Records != nil && *p.Records > 0 }
	if c.get(ctx, at(name)+"/lag", &lag) != nil || !slices.ContainsFunc(lag.Partitions, behind) {
		return false
	}
	all, err := c.all(ctx, "metrics")
	return err == nil && all[name] != nil && all[name].Metrics.Records == 0
}

// await waits for the operations together, and prints their results in order. It returns trouble if one has failed.
func await(ctx context.Context, c *call, ops ...*operation) (worst error) {
	begun, announced := c.Now(), false
	for {
		timedOut := c.Now().Sub(begun) >= c.wait
		for _, op := range ops {
			if op.result != "" {
				continue
			}
			if err := op.check(ctx, c, timedOut); ctx.Err() != nil {
				op.result, op.err = op.done, ctx.Err()
			} else if err != nil {
				op.finish(trouble, "its status is unknown: %v", err)
			}
		}
		for ; len(ops) > 0 && ops[0].result != ""; ops = ops[1:] {
			fmt.Fprintf(c.Out, "%s  %s\n", ops[0].name, c.filter.line(ops[0].result))
			worst = cmp.Or(worst, ops[0].err)
		}
		if len(ops) == 0 {
			return cmp.Or(ctx.Err(), worst)
		}
		if c.Screen && !announced && c.Now().Sub(begun) > steadyTimeWithoutTasks {
			announced = true
			fmt.Fprintf(c.Err, "%s  %s, waiting until it is %s\n", ops[0].name, ops[0].done, ops[0].want)
		}
		retry.Sleep(ctx, poll)
	}
}
