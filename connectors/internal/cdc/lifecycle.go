package cdc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

var reconnectBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 5 * time.Second}

// steadyAfter is how long a connection must stream to count as a success even without records.
const steadyAfter = 30 * time.Second

// errOffsetReplaced restarts a connection whose offset was out of date.
var errOffsetReplaced = errors.New("the stored offset has changed")

// reader holds what the reading goroutine keeps from one connection to the next.
type reader struct {
	*task
	initial      *data.MapValue // the stored offset that the task began with
	offset       *data.MapValue // where the next connection resumes
	open         bool           // the offset is inside a transaction of which this task has emitted a part
	reconnect    bool
	delayed      bool // snapshot.delay.ms has passed
	restartable  bool // a snapshot has taken a new position and emitted nothing yet
	snapshotDone bool
	beating      bool      // the first heartbeat was emitted
	streamBegan  time.Time // on the current connection; zero before
}

// read connects again and again until ctx ends or an error is not an outage.
func (t *task) read(ctx context.Context, offset *data.MapValue) error {
	rd := &reader{task: t, initial: offset, offset: offset}
	limit := t.settings.Values.Int("errors.max.retries")
	for failures := 0; ; {
		sent := t.out.sent
		err := rd.connect(ctx)
		rd.restartable = rd.restartable && t.out.sent == sent
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, errOffsetReplaced):
			continue
		case connectors.ClassOf(err) != connectors.Transient:
			return err
		case t.run.Load().Emitter.hasChanges, !rd.streamBegan.IsZero() && time.Since(rd.streamBegan) > steadyAfter:
			failures = 0
		}
		a := advice.Of(err)
		if a.Cause == "" {
			a.Cause = advice.Unreachable
		}
		if limit >= 0 && failures >= limit {
			// The cause is not wrapped: the worker would restart the task after an outage.
			return advice.With(connectors.ConfigError("giving up after %d retries (errors.max.retries): %v", failures,
				err), a.Cause, advice.Restart("Fix the cause and restart the connector."),
				advice.Set("Wait for the database without a limit.", "errors.max.retries", "-1"))
		}
		t.inOutage.Store(true)
		t.setWait(&t.waits.step, wait{seldom.Reason(err.Error()), a})
		retry.Sleep(ctx, reconnectBackoff.Delay(failures))
		failures++
		rd.reconnect = true
	}
}

// connect runs one connection. It always returns an error.
func (rd *reader) connect(taskCtx context.Context) error {
	r := rd.newRun(taskCtx)
	e := r.Emitter
	rd.streamBegan = time.Time{}
	rd.run.Store(r)
	err := r.end(guard(func() error {
		session, err := rd.database.Connect(r.ctx, r)
		if err != nil {
			return err
		}
		e.session = session
		return rd.serve(r, session)
	}))
	r.Metrics.connected.Store(false)
	if e.session != nil {
		e.session.Close()
	}
	if errors.Is(err, errOffsetReplaced) {
		return err
	}
	// The next connection resumes behind everything emitted, so the last batch must not be lost.
	if flushErr := e.flush(taskCtx); flushErr != nil {
		return flushErr
	}
	rd.offset, rd.open = e.Offset(), e.open
	if err == nil { // the plan had no stream
		<-taskCtx.Done()
		return taskCtx.Err()
	}
	return err
}

func (rd *reader) newRun(taskCtx context.Context) *Run {
	ctx, cancel := context.WithCancelCause(taskCtx)
	s, log := rd.settings, rd.context.Log()
	e := &Emitter{ctx: ctx, settings: s, log: log, out: rd.out, batch: &batch{}, headers: rd.headers,
		transactionTopic: s.transactionTopic(), current: parseOffset(rd.offset), open: rd.open,
		turn: make(chan struct{}, 1), streaming: make(chan struct{}), idleMoved: make(chan struct{}, 1),
		alive: rd.endOutage}
	e.turn <- struct{}{}
	return &Run{Settings: s, Log: log, Task: rd.context, Offset: rd.offset, Reconnect: rd.reconnect,
		ExactlyOnce: connectors.ExactlyOnce(rd.context), Emitter: e, Metrics: s.metrics,
		task: rd.task, ctx: ctx, cancel: cancel}
}

func (t *task) endOutage() {
	if t.inOutage.Swap(false) {
		t.setWait(&t.waits.step, wait{})
	}
}

// serve takes a session through its phases. It returns nil only if the plan has no stream.
func (rd *reader) serve(r *Run, session Session) error {
	plan, err := rd.decide(r, session)
	if err != nil {
		return err
	}
	e, snapshot := r.Emitter, plan.Data || plan.Schema
	if plan.Fresh {
		e.current, e.open, rd.restartable = offset{}, false, snapshot
	}
	if snapshot && !rd.delayed {
		if err := r.delay("snapshot.delay.ms"); err != nil {
			return err
		}
		rd.delayed = true
	}
	if err := session.Prepare(r.ctx, plan); err != nil {
		return err
	}
	r.Metrics.connected.Store(true)
	if snapshot {
		if err := session.Snapshot(r.ctx, plan); err != nil {
			return err
		}
	}
	if !plan.Data && !rd.snapshotDone {
		r.Metrics.snapshotSkipped()
	}
	rd.restartable, rd.snapshotDone = false, true
	if !plan.Stream {
		e.signalAlive()
		e.CaughtUp(true)
		r.Log.Info("the connector has no more work: snapshot.mode does not stream changes")
		return nil
	}
	if err := e.Flush(); err != nil {
		return err
	}
	if plan.Data {
		if err := r.delay("streaming.delay.ms"); err != nil {
			return err
		}
	}
	return rd.stream(r, session)
}

func (rd *reader) decide(r *Run, session Session) (Plan, error) {
	state, err := session.Inspect(r.ctx)
	if err != nil {
		return Plan{}, err
	}
	if state.Gap != nil && rd.out.sent == 0 {
		// An earlier task may have stored and confirmed an offset after this task read its own.
		stored, err := rd.readOffset(r.ctx)
		if err != nil {
			return Plan{}, err
		}
		if !data.OfMap(stored).Equal(data.OfMap(rd.initial)) {
			rd.initial, rd.offset = stored, stored
			return Plan{}, errOffsetReplaced
		}
	}
	hasOffset := rd.offset != nil && !rd.restartable
	plan, err := r.Settings.plan(situation{State: state, hasOffset: hasOffset, snapshotDone: rd.snapshotDone})
	if err == nil && hasOffset {
		err = r.reportPlan(session, state, plan)
	}
	return plan, err
}

// delay waits for the duration of a setting.
func (r *Run) delay(setting string) error {
	d := r.Settings.Millis(setting)
	if d <= 0 {
		return nil
	}
	r.Waiting(fmt.Sprintf("the delay of %v has not passed yet (setting %s)", d, setting),
		advice.Advice{Cause: advice.Starting})
	defer r.Waiting("", advice.Advice{})
	retry.Sleep(r.ctx, d)
	return r.ctx.Err()
}

func (rd *reader) stream(r *Run, session Session) error {
	e := r.Emitter
	if interval := r.Settings.Millis("heartbeat.interval.ms"); interval > 0 {
		if !rd.beating { // not again with each attempt to reconnect
			if err := e.heartbeat(); err != nil {
				return err
			}
			rd.beating = true
		}
		r.Go(func(ctx context.Context) (err error) {
			for err == nil && retry.Sleep(ctx, interval) {
				err = e.Do(ctx, e.heartbeat)
			}
			return err
		})
	}
	r.Go(e.storeIdle)
	close(e.streaming)
	rd.streamBegan = time.Now()
	if err := session.Stream(r.ctx); err != nil {
		return err
	}
	return connectors.Retriable(errors.New("the database ended the stream of changes"))
}
