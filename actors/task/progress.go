package task

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/internal/advice"
)

// CallKind names a plugin call during which a task makes no progress.
type CallKind int

// The calls that [Progress] times.
const (
	callStart CallKind = iota
	CallTransform
	CallConverter
	CallPut
	callKinds
)

// calls say who is called, and what it probably waits for.
var calls = [callKinds]string{
	callStart:     "the start of the task has not returned for 10 seconds: what the connector connects to is slow or does not answer",
	CallTransform: "a transform has been busy with one batch for 10 seconds",
	CallConverter: "a converter has been busy with one batch for 10 seconds: the schema registry, if it has one, is slow or does not answer",
	CallPut:       "put has not returned for 10 seconds: the system that the connector writes to is slow or does not answer",
}

const (
	// longCall is how long a call may take before the task is said to wait for it.
	longCall = 10 * time.Second
	// KafkaPatience is how long Kafka may take before the status reports that the task waits for it.
	KafkaPatience = 5 * time.Second
)

// places name the calls in the report of a stall.
var places = [callKinds]string{
	callStart:     "the start of the plugin",
	CallTransform: "a transform",
	CallConverter: "a converter",
	CallPut:       "put",
}

// Progress detects slow plugin calls and stalls, and reports them to the run's [Waits].
type Progress struct {
	run   *Run
	calls [callKinds]atomic.Int64 // the start of the current call in Unix nanoseconds, or 0
	stall StallTimer              // owned by Check
}

// Enter records the start of a call.
func (p *Progress) Enter(kind CallKind) { p.calls[kind].Store(time.Now().UnixNano()) }

// Leave records the return of a call.
func (p *Progress) Leave(kind CallKind) { p.calls[kind].Store(0) }

// Idle reports whether the task has no batch in flight and is in no plugin call other than poll.
func (p *Progress) Idle() bool {
	return p.run.credit.bytes.InUse() == 0 && p.calls[callStart].Load() == 0 && p.calls[CallPut].Load() == 0
}

// Check updates the waits for slow calls and for a stall. otherwise names the place of a stall outside of plugin
// calls. Call it from the function that was passed to [Waits.Watch].
func (p *Progress) Check(otherwise string) {
	p.checkCalls()
	p.checkStall(otherwise)
	p.checkFindings()
}

// checkFindings reports that offsets wait for a loss that cannot be stored.
func (p *Progress) checkFindings() {
	reason := ""
	if err := p.run.common.Losses.Problem(); err != nil {
		reason = "no offset is committed, because a finding about lost data cannot be stored: " + err.Error()
	}
	p.run.waits.SetWithAdvice(waitFindings, reason, time.Time{}, advice.Advice{Cause: advice.DataLoss,
		Cures: []advice.Cure{advice.Outside("Let the worker write to the topic or file that the message names.")}})
}

func (p *Progress) checkCalls() {
	for kind := range p.calls {
		if at := p.calls[kind].Load(); at != 0 {
			if begun := time.Unix(0, at); time.Since(begun) >= longCall {
				p.run.waits.SetSince(waitBusy, calls[kind], begun)
				return
			}
		}
	}
	p.run.waits.Set(waitBusy, "")
}

// checkStall reports a stall if batches are in flight and none was finished within task.stall.timeout.ms.
func (p *Progress) checkStall(where string) {
	r := p.run
	m, timeout := r.common.Metrics, r.common.StallTimeout
	paused, _ := r.gate.State()
	p.stall.Update(r.credit.bytes.InUse() > 0 && !paused, m.BatchTime.Count.Load())
	if timeout <= 0 || p.stall.since.IsZero() || time.Since(p.stall.since) < timeout {
		m.StalledSince.Store(0)
		r.waits.Set(waitStalled, "")
		return
	}
	m.StalledSince.Store(p.stall.since.UnixMilli())
	for kind := range p.calls {
		if p.calls[kind].Load() != 0 {
			where = places[kind]
		}
	}
	const format = "the task is stalled in %s: records are in flight, and none got done for longer than " +
		"task.stall.timeout.ms=%d"
	r.waits.SetSince(waitStalled, fmt.Sprintf(format, where, timeout.Milliseconds()), p.stall.since)
}
