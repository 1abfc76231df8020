package source_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// TestSignals takes a task through its states. Regular commits are an hour apart, so only the signal can cause the
// commit that its handler waits for.
func TestSignals(t *testing.T) {
	t.Parallel()
	for _, once := range []bool{false, true} {
		st, sys, plugin := &tasktest.States{}, tasktest.System(t), newFollower()
		entered := make(chan struct{})
		handler := func(ctx context.Context, s capture.Signal) (capture.Response, error) {
			switch s.Type {
			case "refuse":
				return capture.Response{}, capture.Refuse("no such table")
			case "panic":
				panic("in the handler")
			case "block":
				close(entered)
				<-ctx.Done()
				if plugin.stopped.Load() {
					t.Error("the plugin was stopped during a signal")
				}
				return capture.Response{}, ctx.Err()
			}
			plugin.batches <- "o"
			for plugin.stored.Load() == 0 && retry.Sleep(ctx, time.Millisecond) {
			}
			return capture.Response{Message: "accepted"}, ctx.Err()
		}
		started := make(chan connectors.SourceTaskContext, 1)
		plugin.start = func(tc connectors.SourceTaskContext) { started <- tc }
		addrs, transacted := exactlyOnce(t, func(p *source.Parts) { p.Interval = time.Hour })
		spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}},
			func() *tasktest.Source { return nil }, func(p *source.Parts) { p.Task = plugin })
		if once {
			spec = transacted(spec)
		}
		spec.Signals, spec.FlushInterval = &source.Signals{}, time.Hour
		send := func(kind string) (capture.Response, error) {
			return spec.Signals.Send(t.Context(), capture.Signal{Type: kind})
		}
		expect := func(kind string, want error) {
			t.Helper()
			if _, err := send(kind); !errors.Is(err, want) {
				t.Errorf("%s returns %v, want %v", kind, err, want)
			}
		}
		await := func(state string) { tasktest.Eventually(t, state, func() bool { return st.Last() == state }) }

		expect("early", source.ErrNotRunning)
		pid := sys.Root.Spawn(source.Props(spec, false))
		await("RUNNING")
		expect("unhandled", source.ErrNoSignals)
		capture.OnSignal(<-started, handler)
		if r, err := send("store"); err != nil || r.ID == "" || r.Message != "accepted" || r.Tables == nil {
			t.Errorf("the response is %+v, %v", r, err)
		}
		if _, err := send("refuse"); capture.StatusOf(err) != http.StatusBadRequest {
			t.Errorf("a refused signal returns %v", err)
		}
		expect("panic", source.ErrUnconfirmed)
		sys.Root.Send(pid, task.SetPaused{Paused: true})
		await("PAUSED")
		expect("store", source.ErrPaused)
		sys.Root.Send(pid, task.SetPaused{})
		await("RUNNING")
		go func() {
			<-entered
			sys.Root.Send(pid, task.Stop{})
		}()
		expect("block", source.ErrUnconfirmed)
		await("UNASSIGNED")
		expect("late", source.ErrNotRunning)
		if spec.Metrics.Published.Load() != nil {
			t.Error("the reports and metrics of the plugin outlive its run")
		}
	}
}

// verifiedFollower flushes in its next poll after a signal, once it has returned its batches.
type verifiedFollower struct {
	*follower
	flushes chan chan error
}

func (f verifiedFollower) Poll(ctx context.Context) ([]data.Record, error) {
	if len(f.flushes) > 0 && len(f.batches) == 0 {
		<-f.flushes <- f.tc.(contract.Flusher).FlushPolled(ctx)
	}
	return f.follower.Poll(ctx)
}

func (f verifiedFollower) VerifySignal(context.Context, capture.Signal) (capture.Response, error) {
	done := make(chan error, 1)
	f.batches <- "rrr"
	f.flushes <- done
	return capture.Response{}, <-done
}

func TestVerifiedTaskFlushesItsRecords(t *testing.T) {
	t.Parallel()
	for _, once := range []bool{false, true} {
		st, plugin := &tasktest.States{}, verifiedFollower{newFollower(), make(chan chan error, 1)}
		addrs, transacted := exactlyOnce(t, func(p *source.Parts) { p.Interval = time.Hour })
		spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}},
			func() *tasktest.Source { return nil }, func(p *source.Parts) { p.Task = plugin })
		if once {
			spec = transacted(spec)
		}
		spec.Signals, spec.FlushInterval = &source.Signals{}, time.Hour
		sys := tasktest.System(t)
		pid := sys.Root.Spawn(source.Props(spec, false))
		tasktest.Eventually(t, "the start", func() bool { return st.Last() == "RUNNING" })
		_, err := spec.Signals.Send(t.Context(), capture.Signal{Type: capture.Settle})
		if stored := plugin.stored.Load(); err != nil || stored != 3 {
			t.Errorf("settle returns %v at the stored offset %d", err, stored)
		}
		_, err = spec.Signals.Send(t.Context(), capture.Signal{Type: capture.ExecuteSnapshot})
		if !errors.Is(err, source.ErrNoSignals) {
			t.Errorf("another signal returns %v", err)
		}
		sys.Root.Send(pid, task.Stop{})
		tasktest.Eventually(t, "the stop", plugin.stopped.Load)
	}
}
