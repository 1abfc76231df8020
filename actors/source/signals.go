package source

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
)

// signalTimeout bounds a signal, including the storing of the offset that contains it.
const signalTimeout = 25 * time.Second

// The errors of a signal that the plugin has not seen.
var (
	ErrNotRunning = errors.New("the task is not running")
	ErrPaused     = errors.New("the task is paused")
	ErrNoSignals  = errors.New("the task does not accept signals")
)

// ErrUnconfirmed is wrapped by the error of a signal that the plugin has received and has not confirmed.
var ErrUnconfirmed = errors.New("the task did not confirm the signal")

// Signals delivers signals to the current run of a source task. The zero value is ready, and it is safe for
// concurrent use.
type Signals struct {
	run atomic.Pointer[sourceRun] // nil unless the plugin is up
}

// Send passes a signal to the plugin and returns its response. It blocks, so an actor must not call it.
func (s *Signals) Send(ctx context.Context, signal capture.Signal) (capture.Response, error) {
	r := s.run.Load()
	if r == nil {
		return capture.Response{}, ErrNotRunning
	}
	handle := r.run.Plugin().Context().Capture().Handler()
	if t, ok := r.parts.Load().Task.(contract.VerifiedTask); ok &&
		(signal.Type == capture.Settle || signal.Type == capture.Resend) {
		handle = t.VerifySignal
	}
	if handle == nil {
		return capture.Response{}, ErrNoSignals
	}
	ctx, cancel := context.WithTimeout(ctx, signalTimeout)
	defer cancel()
	defer context.AfterFunc(r.run.ReadContext(), cancel)()
	select {
	case r.signalTurn <- struct{}{}:
	case <-ctx.Done():
		if r.run.ReadContext().Err() != nil {
			return capture.Response{}, ErrNotRunning
		}
		return capture.Response{}, capture.Conflict("the task is still handling an earlier signal")
	}
	return callHandler(ctx, r, handle, signal)
}

// callHandler calls the plugin's handler, and releases signalTurn when that has returned.
func callHandler(ctx context.Context, r *sourceRun, handle capture.Handler, s capture.Signal) (capture.Response, error) {
	release := func() { <-r.signalTurn }
	switch paused, _ := r.run.Gate().State(); {
	case r.run.ReadContext().Err() != nil:
		release()
		return capture.Response{}, ErrNotRunning
	case paused:
		release()
		return capture.Response{}, ErrPaused
	}
	if s.ID == "" {
		s.ID = rand.Text()
	}
	relax := r.run.Commits().Hurry()
	var response capture.Response
	err := supervise.Call(ctx, "handling a signal", signalTimeout, func(ctx context.Context) (err error) {
		response, err = handle(ctx, s)
		return err
	}, release)
	relax()
	if !supervise.Abandoned(err) {
		release()
	}
	switch {
	case err == nil:
		response.ID, response.Tables = s.ID, append([]string{}, response.Tables...)
		r.Log.Info("the task has accepted a signal", "id", s.ID, "type", s.Type, "tables", response.Tables)
		return response, nil
	case capture.StatusOf(err) != 0:
	case r.run.ReadContext().Err() != nil:
		err = fmt.Errorf("%w %s before it stopped", ErrUnconfirmed, s.ID)
	case ctx.Err() != nil:
		err = fmt.Errorf("%w %s in time", ErrUnconfirmed, s.ID)
	default:
		err = fmt.Errorf("%w %s: %w", ErrUnconfirmed, s.ID, err)
	}
	return capture.Response{}, err
}

// FlushPolled implements [contract.Flusher].
func (c sourceContext) FlushPolled(ctx context.Context) error {
	flush(ctx, c.r, pollBackoff.Initial)
	return ctx.Err()
}

// detach ends the delivery to a run, and waits briefly for a handler whose context has ended. It keeps the turn, so
// that no handler starts during the plugin's Stop. s may be nil.
func (s *Signals) detach(r *sourceRun) {
	if s == nil || !s.run.CompareAndSwap(r, nil) {
		return
	}
	wait := time.NewTimer(task.AbandonAfter)
	defer wait.Stop()
	select {
	case r.signalTurn <- struct{}{}:
	case <-wait.C:
		r.run.Abandon("the handler of a signal")
	}
}
