package task_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// hangs is a converter that does not return.
type hangs struct {
	tasktest.TextConverter
	on chan struct{}
}

func (h hangs) FromConnect(string, *data.Schema, data.Value, []byte) ([]byte, error) {
	<-h.on
	return nil, errors.New("too late")
}
func (h hangs) ToConnect(string, []byte) (*data.Schema, data.Value, error) {
	<-h.on
	return nil, data.Null, errors.New("too late")
}

// TestHangs: whatever plugin code does not return, a stop is over within bounds,
// and the actor is gone, so that its name is free and a shutdown ends.
func TestHangs(t *testing.T) {
	t.Parallel()
	for _, where := range []string{
		"source Start", "source Poll", "source CommitRecord", "source Commit", "source Stop", "source transform", "source converter",
		"sink Start", "sink Open", "sink Put", "sink PreCommit", "sink Close", "sink Stop", "sink transform", "sink converter",
	} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			kind, method, _ := strings.Cut(where, " ")
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			on := make(chan struct{})
			defer close(on)
			entered := make(chan struct{}, 1000)
			stuck := func(context.Context) error {
				select {
				case entered <- struct{}{}:
				default:
				}
				<-on
				return errors.New("too late")
			}
			c := &tasktest.Calls{On: map[string]func(context.Context) error{method: stuck}}
			smt := tasktest.Transform(func(*data.Record) (bool, error) { return true, stuck(nil) })
			chain := func(ch *pipeline.Chain, cv *pipeline.Converters) {
				switch method {
				case "transform":
					ch.Steps = []pipeline.Step{{Class: "stuck", Transform: smt}}
				case "converter":
					entered <- struct{}{}
					cv.Value.Converter = hangs{on: on}
				}
			}
			var pid *actor.PID
			if kind == "source" {
				spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}}, func() *tasktest.Source { return &tasktest.Source{Calls: c, Limit: 100} },
					func(p *source.Parts) { chain(p.Chain, p.Converters) })
				spec.Grace, spec.FlushTimeout = 200*time.Millisecond, 200*time.Millisecond
				pid = sys.Root.Spawn(source.Props(spec, false))
			} else {
				tasktest.Produce(t, addrs, 0, 100)
				spec := tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink { return &tasktest.Sink{Calls: c} }, func(p *sink.Parts) { chain(p.Chain, p.Converters) })
				spec.Grace, spec.FlushTimeout = 200*time.Millisecond, 200*time.Millisecond
				pid = sys.Root.Spawn(sink.Props(spec, false))
			}
			gone := tasktest.Watch(t, sys, pid)
			if method != "Stop" && method != "Close" {
				<-entered
			} else {
				tasktest.Eventually(t, "RUNNING", func() bool { return st.Last() == "RUNNING" && (c.Count("Open") > 0 || kind == "source") })
			}
			begun := time.Now()
			sys.Root.Send(pid, task.Stop{Final: true})
			tasktest.Eventually(t, "gone", gone)
			tier.Within(t, "the stop", time.Since(begun), 5*time.Second)
			if st.Last() != "UNASSIGNED" {
				t.Errorf("last state %s", st.Last())
			}
			if n := c.Together(); n > 1 && method != "Stop" {
				t.Errorf("%d methods of the plugin at once: %v", n, c.Log)
			}
		})
	}
}

// TestPanics: whatever panics, nothing but the task notices, and the class of the
// failure is the design's.
func TestPanics(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ where, want string }{
		{"source Build", "FAILED"}, {"source Start", "FAILED"}, {"source Poll", "RESTARTING"}, {"source CommitRecord", "RUNNING"}, {"source Commit", "RUNNING"},
		{"source Go", "RESTARTING"}, {"source transform", "RESTARTING"}, {"source size", "RESTARTING"},
		{"sink Build", "FAILED"}, {"sink NewClient", "FAILED"}, {"sink Start", "FAILED"}, {"sink Open", "RESTARTING"}, {"sink Put", "RESTARTING"}, {"sink PreCommit", "RUNNING"},
		{"sink transform", "RESTARTING"},
	} {
		t.Run(tt.where, func(t *testing.T) {
			t.Parallel()
			kind, method, _ := strings.Cut(tt.where, " ")
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			bang := func(context.Context) error { panic("told to") }
			c := &tasktest.Calls{On: map[string]func(context.Context) error{method: bang}}
			steps := func(ch *pipeline.Chain) {
				if method == "transform" {
					ch.Steps = []pipeline.Step{{Class: "bang", Transform: tasktest.Transform(func(*data.Record) (bool, error) { panic("told to") })}}
				}
				if method == "Build" {
					panic("told to")
				}
			}
			var pid *actor.PID
			reached := func() bool { return c.Count(method) > 0 }
			if kind == "source" {
				spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}}, func() *tasktest.Source {
					s := &tasktest.Source{Calls: c, Limit: 100}
					switch method {
					case "Go":
						c.On["Poll"] = func(context.Context) error { s.Tc.Go(bang); return nil }
					case "size":
						c.On["Poll"] = func(context.Context) error { s.Part = nil; return nil }
					}
					return s
				}, func(p *source.Parts) {
					if method == "Build" {
						p.Client.Close() // the task never receives it
					}
					steps(p.Chain)
					if method == "size" {
						p.Topics = bangs{}
					}
				})
				spec.Policy.Initial = time.Hour
				spec.Policy.MaxDelay = time.Hour
				pid = sys.Root.Spawn(source.Props(spec, false))
			} else {
				tasktest.Produce(t, addrs, 0, 100)
				spec := tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink { return &tasktest.Sink{Calls: c} }, func(p *sink.Parts) {
					steps(p.Chain)
					if method == "NewClient" {
						p.NewClient = nil
					}
				})
				spec.Policy.Initial = time.Hour
				spec.Policy.MaxDelay = time.Hour
				pid = sys.Root.Spawn(sink.Props(spec, false))
			}
			gone := tasktest.Watch(t, sys, pid)
			if tt.want == "RUNNING" {
				tasktest.Eventually(t, "reached", reached)
			}
			tasktest.Eventually(t, tt.want, func() bool { return st.Last() == tt.want })
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "gone", gone)
		})
	}
}

type bangs struct{}

func (bangs) Ensure(context.Context, ...string) error { panic("told to") }

// TestStartThatReturnsLate: a plugin is not stopped beside its Start, but once that
// returns.
func TestStartThatReturnsLate(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"source", "sink"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			on := make(chan struct{})
			c := &tasktest.Calls{On: map[string]func(context.Context) error{"Start": func(context.Context) error { <-on; return nil }}}
			var pid *actor.PID
			if kind == "source" {
				spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}}, func() *tasktest.Source { return &tasktest.Source{Calls: c} }, nil)
				pid = sys.Root.Spawn(source.Props(spec, false))
			} else {
				pid = sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink { return &tasktest.Sink{Calls: c} }, nil), false))
			}
			tasktest.Eventually(t, "Start", func() bool { return c.Count("Start") == 1 })
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
			if c.Count("Stop") != 0 {
				t.Error("stopped beside its Start")
			}
			close(on)
			tasktest.Eventually(t, "Stop", func() bool { return c.Count("Stop") == 1 })
		})
	}
}

// TestRetriesEndWithTheTask: a record that is tried again for ever does not hold up
// a stop, is not lost, and nothing behind it is committed.
func TestRetriesEndWithTheTask(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"source", "sink"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			reached := make(chan struct{}, 1000)
			smt := tasktest.Transform(func(r *data.Record) (bool, error) {
				if r.Value.Str() == "42" {
					select {
					case reached <- struct{}{}:
					default:
					}
					return false, connectors.Retriable(errors.New("not yet"))
				}
				return true, nil
			})
			change := func(ch *pipeline.Chain) {
				ch.Steps, ch.Errors.RetryTimeout = []pipeline.Step{{Class: "busy", Transform: smt}}, -time.Millisecond
			}
			c := &tasktest.Calls{}
			store := &tasktest.OffsetStore{M: map[string]*data.MapValue{}}
			var pid *actor.PID
			if kind == "source" {
				pid = sys.Root.Spawn(source.Props(tasktest.SourceOf(addrs, st, store, func() *tasktest.Source { return &tasktest.Source{Calls: c, Limit: 1000} }, func(p *source.Parts) { change(p.Chain) }), false))
			} else {
				tasktest.Produce(t, addrs, 0, 1000)
				pid = sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink { return &tasktest.Sink{Calls: c} }, func(p *sink.Parts) { p.MaxPoll = 10; change(p.Chain) }), false))
			}
			<-reached
			begun := time.Now()
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
			tier.Within(t, "the stop", time.Since(begun), time.Second)
			if n := tasktest.StoredCount(store); n > 42 {
				t.Errorf("the source's offset is %d", n)
			}
			if n := tasktest.Committed(t, addrs); kind == "sink" && n > 42 {
				t.Errorf("the sink committed %d", n)
			}
		})
	}
}
