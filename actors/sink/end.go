package sink

import (
	"context"
	"time"

	"github.com/troupeio/troupe/actors/task"
)

// End implements [supervise.Run]: no more polls; what was consumed is put; offsets are
// committed and partitions closed; the plugin stops; the client closes, and, at
// the task's end, leaves the group.
func (r *sinkRun) End(orderly bool) {
	r.run.StopReading()
	r.run.Waits().Close()
	orderly = r.lease.Allowed() && orderly
	grace := time.NewTimer(r.lease.Grace())
	defer grace.Stop()
	abandoned := false
	select {
	case <-r.consumeDone:
	case <-grace.C:
		abandoned = true
	}
	if !abandoned {
		select {
		case <-r.member.up:
			abandoned = !r.lastBarrier(orderly, grace.C)
		default: // the plugin never started: nothing to commit
		}
	}
	r.lease.Close()
	r.putter.hurry.Store(true) // a put that returns after all is the last
	r.run.Stages().Close()
	parts := r.parts.Load()
	if abandoned {
		r.Metrics.Abandoned.Add(1)
		r.Log.Warn("the task ignores its stop signal and is left behind; offsets are not committed", "waited", r.lease.Grace())
	}
	r.run.Cancel()
	if !abandoned {
		select {
		case <-r.putter.putDone:
		case <-time.After(r.lease.Grace()):
		}
	}
	if !abandoned {
		r.run.Plugin().Stop()
	}
	if parts != nil {
		r.Release(parts.Release)
	}
	r.run.Plugin().Wait()
	if !r.run.Stages().Wait() {
		r.run.Abandon("a transform or converter")
	}
	defer func() {
		r.run.Close()
		r.NodeBuffer.AddConsumers(-1)
		r.putter.memory.Close()
	}()
	closeAll := func() {
		if r.member.client != nil {
			if parts.Instance != "" && r.run.Final() && r.lease.Allowed() {
				r.member.leave() // a task that ends for good must not keep its partitions for a session
			}
			r.member.closeClient()
		}
		r.member.cutClient()
		if parts != nil {
			parts.close(r.lease.Lapsed())
		}
	}
	if abandoned {
		// The client must not go on fetching and heartbeating for a dead task; what
		// the plugin still does is its own.
		select {
		case <-r.consumeDone:
			closeAll()
		default:
			go func() { <-r.consumeDone; closeAll() }()
		}
		go func() { <-r.consumeDone; <-r.putter.putDone; r.run.Plugin().Stop() }()
		return
	}
	closeAll()
}

// lastBarrier lets the put loop commit and close, behind what was consumed when
// that is to be put; false when it does not come to its end in time.
func (r *sinkRun) lastBarrier(orderly bool, grace <-chan time.Time) bool {
	b := &barrier{kind: last, done: make(chan struct{})}
	if orderly {
		r.run.Stages().Send(b)
		select {
		case <-b.done:
			return true
		case <-r.putter.putDone:
			return true
		case <-r.run.Broken(): // a stage failed on the way; the barrier may not get through
		case <-grace:
			grace = time.After(task.AbandonAfter)
		}
	}
	// What is on its way is not put any more; what was put is committed.
	r.putter.hurry.Store(true)
	direct := &barrier{kind: last, done: make(chan struct{})}
	r.putter.toPut.Push(putMsg{barrier: direct})
	select {
	case <-b.done:
		return true
	case <-direct.done:
		return true
	case <-r.putter.putDone:
		return true
	case <-grace:
	}
	// Out of time: the plugin's context ends, and after a moment more the call is
	// left behind.
	r.run.Cancel()
	select {
	case <-r.putter.putDone:
		return true
	case <-time.After(task.AbandonAfter):
		return false
	}
}

// closeWait is how long a client that is being closed may wait for the broker.
const closeWait = 500 * time.Millisecond

// closeClient closes the consumer. Close alone would wait for a JoinGroup in
// flight, which the broker answers only when all members have come back, and
// those may be waiting for this one to end.
func (r *member) closeClient() {
	t := time.AfterFunc(closeWait, r.cutClient)
	defer t.Stop()
	if r.parts.Load().Instance == "" {
		r.leave()
	}
	r.client.CloseAllowingRebalance()
}

// close closes what the parts have open. Out of the lease reports are given up: what
// they are about is read again.
func (p *Parts) close(lapsed bool) {
	switch {
	case p.DLQ == nil:
	case lapsed:
		p.DLQ.Abort()
	default:
		p.DLQ.Close()
	}
}

// joinWait is how long the client gets to leave its group by itself.
const joinWait = 200 * time.Millisecond

// leave takes the member out of its group, which would otherwise wait for it for a whole session. The client does not
// do that for a static member, or while its JoinGroup is in flight. It is stopped first, or it would join again.
func (r *member) leave() {
	parts := r.parts.Load()
	r.client.AllowRebalance()
	stopping, cancel := context.WithTimeout(context.Background(), joinWait)
	defer cancel()
	err := r.client.LeaveGroupContext(stopping)
	if id, _ := r.client.GroupMetadata(); parts.Instance == "" && (err == nil || id == "") {
		return
	}
	ctx, cancel := context.WithTimeout(r.clientLife, leaveWait)
	defer cancel()
	if err := r.leaveGroup(ctx, "the task ended"); err != nil {
		r.Log.Warn("leaving the consumer group failed; its partitions stay with the ended task for a session",
			"group", parts.Group, "err", err)
	}
}
