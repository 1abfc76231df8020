package task

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/errtext"
)

// Messages that a task's actor accepts, in addition to [Interlude].
type (
	// SetPaused pauses or resumes the task.
	SetPaused struct{ Paused bool }
	// Restart restarts the task at once and forgets its earlier failures.
	Restart struct{}
	// Stop ends the task. The actor stops itself when the run has ended; watch it. Final is false if the task moves
	// to another node.
	Stop struct{ Final bool }
)

// Events that a run reports to its actor.
type (
	runUp      struct{} // the plugin has started, or the task was resumed
	runPaused  struct{}
	runWaiting struct{ trace string } // empty when the wait is over
	runFailed  struct{ err error }
)

// taskActor is the actor of one task. It reports the task's states, and its supervisor restarts the task. Its
// children are the stages and loops of the current run.
type taskActor struct {
	common     Common
	addLoops   func(Common, *Run) supervise.Run
	supervisor *supervise.Supervisor

	run       *Run // the shared part of the current or last run; nil during an interlude
	paused    bool
	running   bool       // the listener was last told RUNNING
	waiting   string     // the trace of the current wait
	leaseLoss string     // why the task ends without a lease; empty if it does not
	interlude *Interlude // runs next; nil if there is none
}

// Props returns the props of a task's actor. For each start of the task the actor creates a [Run] and passes it to
// addLoops, which returns the source's or sink's run. The Listener that addLoops receives is silent after the node's
// lease has stopped.
func Props(c Common, paused bool, addLoops func(Common, *Run) supervise.Run) *actor.Props {
	c = c.inLease()
	if c.History == nil {
		c.History = &stats.History{}
	}
	return actor.PropsFromProducer(func() actor.Actor {
		a := &taskActor{common: c, addLoops: addLoops, paused: paused}
		a.supervisor = supervise.New(a, c.Policy)
		return a
	}, actor.WithSupervisor(stageStrategy{}))
}

// Receive implements [actor.Actor].
func (a *taskActor) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		if carried := a.common.CarriedRestarts; carried != nil {
			a.common.Metrics.Restarts.Add(carried.Swap(0))
		}
		a.Proceed(c)
	case *actor.Stopping:
		a.dropInterlude()
		a.supervisor.Receive(c)
	case Interlude:
		a.interrupt(c, m)
	case SetPaused:
		a.paused = m.Paused
		if a.run != nil {
			a.run.gate.Set(m.Paused)
		}
	case Restart:
		a.common.Metrics.RequestedRestarts.Add(1)
		a.supervisor.Restart(c)
	case Stop:
		if a.run != nil {
			a.run.final.Store(m.Final)
		}
		a.noteLeaseLoss(nil)
		a.supervisor.Stop(c)
	case runFailed: // from stageStrategy: a child of the current run has panicked
		if a.supervisor.Current() != nil {
			a.Reported(c, m)
		}
	default:
		a.supervisor.Receive(c)
	}
}

// Proceed implements [supervise.Owner]. It starts the pending interlude, or else the task.
func (a *taskActor) Proceed(c actor.Context) {
	a.run, a.running, a.waiting, a.leaseLoss = nil, false, "", ""
	a.common.History.RunStarted()
	a.supervisor.Start(c, func(report func(any)) supervise.Run {
		if m := a.interlude; m != nil {
			a.interlude = nil
			return newInterludeRun(*m, &a.common, report)
		}
		a.run = NewRun(a.common, report)
		a.run.gate.Set(a.paused)
		return a.addLoops(a.common, a.run)
	})
}

// Reported implements [supervise.Owner].
func (a *taskActor) Reported(c actor.Context, event any) {
	ending := a.supervisor.Ending()
	switch e := event.(type) {
	case runUp:
		if ending {
			return
		}
		a.supervisor.MarkUp()
		a.running = true
		a.common.Listener.TaskRunning(a.common.ID)
		if a.waiting != "" {
			a.showWaiting()
		}
	case runPaused:
		if !ending {
			a.running = false
			a.common.Listener.TaskPaused(a.common.ID)
		}
	case runWaiting:
		a.waiting = e.trace
		if a.running && !ending {
			a.showWaiting()
		}
	case runFailed:
		if errors.Is(e.err, ErrLease) {
			a.noteLeaseLoss(e.err)
		}
		if ending {
			if a.supervisor.Failure() == nil && e.err != nil && !errors.Is(e.err, ErrLease) {
				a.common.Log.Warn("task failed while it was being stopped", "err", e.err)
			}
			return
		}
		if a.common.Explain != nil && e.err != nil {
			e.err = a.common.Explain(e.err)
		}
		a.supervisor.End(c, e.err)
	case interludeOver:
		a.supervisor.Replace(c)
	}
}

// showWaiting adds the current wait to the status of the running task.
func (a *taskActor) showWaiting() {
	if l, ok := a.common.Listener.(WaitListener); ok {
		l.TaskWaiting(a.common.ID, a.waiting)
	}
}

// Unassigned implements [supervise.Owner].
func (a *taskActor) Unassigned(actor.Context) {
	if a.supervisor.Stopping() {
		a.reportStop()
	} else {
		a.common.Listener.TaskUnassigned(a.common.ID)
	}
}

// Ended implements [supervise.Owner].
func (a *taskActor) Ended(c actor.Context, failure error) {
	switch {
	case failure == nil: // the plugin has nothing more to do, and the task keeps its state
	case errors.Is(failure, ErrLease) || a.common.Lease.State() == lease.Stopped:
		a.noteLeaseLoss(ErrLease)
		a.reportStop()
		c.Stop(c.Self())
	default:
		a.reportFailure(failure, a.supervisor.Backoff(c, supervise.ClassOf(failure)))
	}
}

// reportFailure records a failure and its verdict in the metrics, the history, the log and the status.
func (a *taskActor) reportFailure(failure error, v supervise.Verdict) {
	c, cause := &a.common, supervise.Cause(failure)
	if !errors.As(failure, new(*pipeline.PoisonError)) {
		c.Metrics.RunFailures.Add(1)
	}
	c.Metrics.MarkFailure()
	if !v.Restart {
		c.Metrics.Failed.Add(1)
		c.History.RunEnded(failure, time.Time{})
		c.Log.Error(fmt.Sprintf("Task %s failed and is not restarted by itself: %s", c.ID, cause),
			append(traceOf(failure), "class", v.Class.String())...)
		c.Listener.TaskFailed(c.ID, supervise.Trace(failure, plainWords(v.Class, c.Policy)))
		return
	}
	c.Metrics.Restarts.Add(1)
	c.History.RunEnded(failure, time.Now().Add(v.Delay))
	c.Metrics.BackoffMs.Store(v.Delay.Milliseconds())
	after := v.Delay.Round(time.Millisecond)
	c.Log.Warn(fmt.Sprintf("Task %s failed; it is restarted from the stored offsets: %s", c.ID, cause),
		append(traceOf(failure), "after", after, "class", v.Class.String())...)
	c.Listener.TaskRestarting(c.ID, supervise.RestartTrace(failure, v))
}

func plainWords(class connectors.Class, p supervise.Policy) string {
	switch {
	case p.Never:
		return "Not restarted, because task.restart.policy=never. Fix the cause and restart the task."
	case class == connectors.Configuration:
		return "Correct the configuration, or fix the cause and restart the task."
	case class == connectors.Crash:
		return fmt.Sprintf("The task crashed more than %s within %s; fix the cause and restart it.",
			errtext.Count(p.MaxCrashes, "time"), errtext.Duration(p.Window))
	}
	return "Fix the cause and restart the task."
}
