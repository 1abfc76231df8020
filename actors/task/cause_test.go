package task_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// lockedLog is a log that several goroutines write to.
type lockedLog struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *lockedLog) lines(level string) (out []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.buf.String()) {
		if strings.Contains(line, "level="+level) {
			out = append(out, line)
		}
	}
	return out
}

// fails is a converter and a transform that take nothing.
type fails struct{ tasktest.TextConverter }

var errCause = errors.New("row 7 is to blame")

func (fails) FromConnect(string, *data.Schema, data.Value, []byte) ([]byte, error) {
	return nil, errCause
}

func (fails) ToConnect(string, []byte) (*data.Schema, data.Value, error) {
	return nil, data.Null, errCause
}

func (fails) Apply(*data.Record) (bool, error) { return false, errCause }

func (fails) Ensure(context.Context, ...string) error { return errCause }

// TestCauseComesFirst: wherever a task fails, the first line of its trace and the line in
// the log name the cause. Many tools show no more than that.
func TestCauseComesFirst(t *testing.T) {
	t.Parallel()
	in := func(method string) *tasktest.Calls {
		return &tasktest.Calls{On: map[string]func(context.Context) error{method: func(context.Context) error { return errCause }}}
	}
	panics := func(method string) *tasktest.Calls {
		return &tasktest.Calls{On: map[string]func(context.Context) error{method: func(context.Context) error { panic(errCause) }}}
	}
	sources := func(c *tasktest.Calls, change func(*source.Parts)) func([]string, *tasktest.States) (*task.Common, func() *actor.Props) {
		return func(addrs []string, st *tasktest.States) (*task.Common, func() *actor.Props) {
			spec := tasktest.SourceOf(addrs, st, &tasktest.OffsetStore{M: map[string]*data.MapValue{}}, func() *tasktest.Source { return &tasktest.Source{Calls: c, Limit: 10} }, change)
			return &spec.Common, func() *actor.Props { return source.Props(spec, false) }
		}
	}
	sinks := func(c *tasktest.Calls, change func(*sink.Parts)) func([]string, *tasktest.States) (*task.Common, func() *actor.Props) {
		return func(addrs []string, st *tasktest.States) (*task.Common, func() *actor.Props) {
			spec := tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink { return &tasktest.Sink{Calls: c} }, change)
			return &spec.Common, func() *actor.Props { return sink.Props(spec, false) }
		}
	}
	none := &tasktest.Calls{}
	for _, tt := range []struct {
		name string
		make func([]string, *tasktest.States) (*task.Common, func() *actor.Props)
	}{
		{"source: start", sources(in("Start"), nil)},
		{"source: start panics", sources(panics("Start"), nil)},
		{"source: poll", sources(in("Poll"), nil)},
		{"source: poll panics", sources(panics("Poll"), nil)},
		{"source: transform", sources(none, func(p *source.Parts) {
			p.Chain.Steps = []pipeline.Step{{Class: "fails", Transform: fails{}}}
		})},
		{"source: converter", sources(none, func(p *source.Parts) { p.Converters.Value.Converter = fails{} })},
		{"source: topic", sources(none, func(p *source.Parts) { p.Topics = fails{} })},
		{"sink: start", sinks(in("Start"), nil)},
		{"sink: open", sinks(in("Open"), nil)},
		{"sink: converter", sinks(none, func(p *sink.Parts) { p.Converters.Value.Converter = fails{} })},
		{"sink: transform", sinks(none, func(p *sink.Parts) {
			p.Chain.Steps = []pipeline.Step{{Class: "fails", Transform: fails{}}}
		})},
		{"sink: put", sinks(in("Put"), nil)},
		{"sink: put panics", sinks(panics("Put"), nil)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys, log := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t), &lockedLog{}
			tasktest.Produce(t, addrs, 0, 3)
			common, props := tt.make(addrs, st)
			common.Log, common.Policy.MaxCrashes, common.Grace = slog.New(slog.NewTextHandler(log, nil)), 0, 200*time.Millisecond
			pid := sys.Root.Spawn(props())
			tasktest.Eventually(t, "FAILED", func() bool { return st.Last() == "FAILED" })
			st.Mu.Lock()
			first, _, _ := strings.Cut(st.Trace, "\n")
			st.Mu.Unlock()
			_, text, _ := strings.Cut(first, ": ")
			if !strings.Contains(first, errCause.Error()) || strings.HasPrefix(text, pipeline.ToleranceExceeded) || strings.HasPrefix(text, "polling") || strings.HasPrefix(text, "Exiting") {
				t.Errorf("the trace begins: %s", first)
			}
			lines := log.lines("ERROR")
			if len(lines) == 0 {
				t.Error("nothing was logged")
			}
			for _, line := range lines {
				if !strings.Contains(line, errCause.Error()) || strings.Contains(line, pipeline.ToleranceExceeded) {
					t.Errorf("logged without the cause: %s", line)
				}
			}
			sys.Root.Send(pid, task.Stop{Final: true})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
		})
	}
}

// TestHeadline: the first line holds what each error says, but for those that only say that
// something failed; texts that tools compare with Kafka Connect's stay as they are.
func TestHeadline(t *testing.T) {
	root := errors.New("no such field: idd")
	const connect = "org.apache.kafka.connect.errors."
	for _, tt := range []struct {
		name string
		err  error
		want string
	}{
		{"poll", connectors.Errorf("polling: %w", connectors.Errorf("reading in.csv, line 3: %w", root)), connect + "ConnectException: reading in.csv, line 3: no such field: idd"},
		{"poison", &pipeline.PoisonError{Report: pipeline.Report{Err: data.Errorf("no such field: idd")}}, connect + "DataException: no such field: idd"},
		{"another format", &pipeline.PoisonError{Report: pipeline.Report{Err: root}, Mismatch: &pipeline.Mismatch{Text: "value.converter is AvroConverter, and the value is JSON text"}},
			connect + "ConnectException: value.converter is AvroConverter, and the value is JSON text: no such field: idd"},
		{"recorded", &connectors.Error{Msg: "Couldn't find or create file '/x' for FileStreamSinkTask", Cause: root}, connect + "ConnectException: Couldn't find or create file '/x' for FileStreamSinkTask"},
		{"several lines", errors.New("one\ntwo"), connect + "ConnectException: one; two"},
		{"retriable", connectors.Errorf("starting: %w", connectors.Retriable(root)), connect + "ConnectException: no such field: idd"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, _, _ := strings.Cut(supervise.Trace(tt.err, "Mend it."), "\n"); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}
