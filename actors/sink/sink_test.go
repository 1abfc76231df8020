package sink_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestSinkLeftBehindPutsNoMore: a put that returns after its task was given up is
// the last.
func TestSinkLeftBehindPutsNoMore(t *testing.T) {
	t.Parallel()
	addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
	tasktest.Produce(t, addrs, 0, 1000)
	on := make(chan struct{})
	c := &tasktest.Calls{}
	spec := tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: c, OnPut: func(context.Context, connectors.SinkTaskContext, []data.Record) error { <-on; return nil }}
	}, func(p *sink.Parts) { p.MaxPoll = 10 })
	spec.Grace = 100 * time.Millisecond
	pid := sys.Root.Spawn(sink.Props(spec, false))
	tasktest.Eventually(t, "more than one batch", func() bool { return c.Count("Put") == 1 && spec.Metrics.Read.Load() > 100 })
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
	close(on)
	tasktest.Eventually(t, "Stop", func() bool { return c.Count("Stop") == 1 })
	if n := c.Count("Put"); n != 1 {
		t.Errorf("%d puts", n)
	}
	if n := c.Count("PreCommit"); n != 0 {
		t.Errorf("%d preCommits of a task that was given up", n)
	}
	if n := tasktest.Committed(t, addrs); n > 0 {
		t.Errorf("committed %d", n)
	}
}

// TestSinkPreCommit: only offsets that were asked about and are not past what was
// put are committed, whatever the plugin does with its map.
func TestSinkPreCommit(t *testing.T) {
	t.Parallel()
	other := connectors.TopicPartition{Topic: "other", Partition: 3}
	for _, tt := range []struct {
		name string
		safe func(map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64
		want int64
	}{
		{"all", func(m map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 { return m }, 100},
		{"less", func(m map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 {
			m[tasktest.Numbers0] = 40
			return m
		}, 40},
		{"more", func(m map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 {
			m[tasktest.Numbers0] += 50
			return m
		}, -1},
		{"none", func(map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 { return nil }, -1},
		{"another's", func(m map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 {
			m[other] = 1
			return m
		}, 100},
		{"emptied", func(m map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 {
			clear(m)
			return nil
		}, -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			tasktest.Produce(t, addrs, 0, 100)
			g, c := &Taken{}, &tasktest.Calls{}
			pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink {
				return &tasktest.Sink{Calls: c, Safe: tt.safe, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
					g.add(recs)
					return nil
				}}
			}, nil), false))
			tasktest.Eventually(t, "all put", func() bool { return g.len() == 100 })
			n := c.Count("PreCommit")
			tasktest.Eventually(t, "asked", func() bool { return c.Count("PreCommit") > n+1 })
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
			if got := tasktest.Committed(t, addrs); got != tt.want && !(tt.want < 0 && got <= 0) {
				t.Errorf("committed %d, want %d", got, tt.want)
			}
		})
	}
}

// TestDeadLetterHeaders holds the headers, their order, and that those of the
// record stay.
func TestDeadLetterHeaders(t *testing.T) {
	t.Parallel()
	addrs, st, sys := brokerOf(t, 1), &tasktest.States{}, tasktest.System(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	begun := time.Now().Truncate(time.Millisecond)
	in := &kgo.Record{Topic: "numbers", Key: []byte("k"), Value: []byte("poison"), Timestamp: time.UnixMilli(1234),
		Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}, {Key: "__connect.errors.topic", Value: []byte("before")}}}
	if err := cl.ProduceSync(t.Context(), in).FirstErr(); err != nil {
		t.Fatal(err)
	}
	// With tolerance none the letter is written before the task fails.
	pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink { return &tasktest.Sink{Calls: &tasktest.Calls{}} }, tasktest.WithDeadLetters(t, addrs, st)), false))
	tasktest.Eventually(t, "FAILED", func() bool { return st.Last() == "FAILED" })
	got := tasktest.AwaitDeadLetters(t, addrs, 1)[0]
	if string(got.Key) != "k" || string(got.Value) != "poison" || deadletter.Parse("", got).Raw.Timestamp != 1234 {
		t.Errorf("letter %s=%s with the note %+v", got.Key, got.Value, deadletter.Parse("", got).Note)
	}
	if got.Timestamp.Before(begun) { // retention counts from it
		t.Errorf("the letter of an old record has the timestamp %s", got.Timestamp)
	}
	var keys []string
	head := map[string]string{}
	for _, h := range got.Headers {
		keys = append(keys, strings.TrimPrefix(h.Key, "__connect.errors."))
		head[h.Key] = string(h.Value)
	}
	if want := "h topic troupe.letter topic partition offset connector.name task.id stage class.name exception.class.name exception.message exception.stacktrace"; strings.Join(keys, " ") != want {
		t.Errorf("headers %v", keys)
	}
	for k, want := range map[string]string{"topic": "numbers", "partition": "0", "offset": "0", "connector.name": "c", "task.id": "0", "stage": "VALUE_CONVERTER", "class.name": "text",
		"exception.class.name": "org.apache.kafka.connect.errors.DataException", "exception.message": "poison"} {
		if head["__connect.errors."+k] != want {
			t.Errorf("%s is %q, want %q", k, head["__connect.errors."+k], want)
		}
	}
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
}

// TestErrantRecords: reports from any goroutine carry the consumed bytes; with
// tolerance none the task fails at once, whatever the plugin makes of the error.
func TestErrantRecords(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		all   bool
		cause error
		want  string
	}{
		{"all", true, errors.New("no place for it"), "RUNNING"},
		{"none", false, errors.New("no place for it"), "FAILED"},
		{"none, retriable", false, connectors.Retriable(errors.New("busy")), "FAILED"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys := brokerOf(t, 1), &tasktest.States{}, tasktest.System(t)
			tasktest.Produce(t, addrs, 0, 100)
			g := &Taken{}
			dlq := tasktest.WithDeadLetters(t, addrs, st)
			pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink {
				return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(ctx context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
					rep := tc.ErrantRecords()
					var wg sync.WaitGroup
					for i := range recs {
						if strings.HasSuffix(recs[i].Value.Str(), "7") {
							r := recs[i]
							wg.Go(func() {
								r.Value = data.OfString("changed")
								if err := rep.Report(ctx, &r, tt.cause); (err == nil) != tt.all {
									t.Errorf("the report's error: %v", err)
								}
							})
						}
					}
					wg.Wait()
					g.add(recs)
					return nil // it swallows the error
				}}
			}, func(p *sink.Parts) { p.Errors.TolerateAll = tt.all; dlq(p) }), false))
			tasktest.Eventually(t, tt.want, func() bool { return st.Last() == tt.want && g.len() > 0 })
			if tt.all {
				tasktest.Eventually(t, "committed", func() bool { return tasktest.Committed(t, addrs) == 100 })
			}
			for _, l := range tasktest.AwaitDeadLetters(t, addrs, 10) {
				if !strings.HasSuffix(string(l.Value), "7") {
					t.Errorf("letter %s", l.Value)
				}
			}
			if !tt.all && (tasktest.Committed(t, addrs) > 0 || st.Count("RESTARTING") > 0) {
				t.Errorf("committed %d, restarted %d times", tasktest.Committed(t, addrs), st.Count("RESTARTING"))
			}
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
		})
	}
}

// TestSinkPauses: a task that is paused before it starts is not started, and one
// that is paused later takes nothing more; a plugin's own pause stops a partition.
func TestSinkPauses(t *testing.T) {
	t.Parallel()
	addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
	tasktest.Produce(t, addrs, 0, 10)
	g, c := &Taken{}, &tasktest.Calls{}
	var pause atomic.Bool
	pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: c, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
			g.add(recs)
			if pause.Load() {
				if err := tc.Pause(tasktest.Numbers0); err != nil {
					t.Error(err)
				}
			}
			if err := tc.Pause(connectors.TopicPartition{Topic: "numbers", Partition: 9}); err == nil {
				t.Error("paused a partition of somebody else's")
			}
			return nil
		}}
	}, nil), true))
	tasktest.Eventually(t, "PAUSED", func() bool { return st.Last() == "PAUSED" })
	if c.Count("Start") != 0 {
		t.Error("started while paused")
	}
	sys.Root.Send(pid, task.Restart{})
	tasktest.Eventually(t, "PAUSED again", func() bool { return st.Count("PAUSED") == 2 })
	if c.Count("Start") != 0 || st.Count("RUNNING") != 0 {
		t.Error("a restart began a paused task")
	}
	sys.Root.Send(pid, task.SetPaused{Paused: false})
	tasktest.Eventually(t, "RUNNING", func() bool { return st.Last() == "RUNNING" && g.len() == 10 })
	sys.Root.Send(pid, task.SetPaused{Paused: true})
	tasktest.Eventually(t, "PAUSED", func() bool { return st.Last() == "PAUSED" })
	tasktest.Produce(t, addrs, 10, 20)
	n := c.Count("PreCommit")
	tasktest.Eventually(t, "committed while paused", func() bool { return c.Count("PreCommit") > n })
	if g.len() != 10 {
		t.Error("put while paused")
	}
	pause.Store(true)
	sys.Root.Send(pid, task.SetPaused{Paused: false})
	tasktest.Eventually(t, "RUNNING", func() bool { return st.Last() == "RUNNING" && g.len() == 20 })
	tasktest.Produce(t, addrs, 20, 30)
	n = c.Count("PreCommit")
	tasktest.Eventually(t, "some time", func() bool { return c.Count("PreCommit") > n+3 })
	if g.len() != 20 {
		t.Errorf("%d records, though the plugin paused the partition", g.len())
	}
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
}

// TestSinkFailsWhileItStops: a stage that fails when the task drains holds up
// neither the end nor the commit of what was put.
func TestSinkFailsWhileItStops(t *testing.T) {
	t.Parallel()
	addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
	tasktest.Produce(t, addrs, 0, 10)
	g := &Taken{}
	on := make(chan struct{})
	spec := tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			g.add(recs)
			return nil
		}}
	}, func(p *sink.Parts) {
		p.Chain.Steps = []pipeline.Step{{Class: "x", Transform: tasktest.Transform(func(r *data.Record) (bool, error) {
			if r.Value.Str() == "10" {
				<-on
				return false, errors.New("told to")
			}
			return true, nil
		})}}
	})
	spec.Grace, spec.FlushInterval = 20*time.Second, time.Hour
	pid := sys.Root.Spawn(sink.Props(spec, false))
	tasktest.Eventually(t, "ten put", func() bool { return g.len() == 10 })
	tasktest.Produce(t, addrs, 10, 20)
	tasktest.Eventually(t, "read", func() bool { return spec.Metrics.Read.Load() == 20 })
	sys.Root.Send(pid, task.Stop{})
	time.AfterFunc(50*time.Millisecond, func() { close(on) })
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
	if n := tasktest.Committed(t, addrs); n != 10 {
		t.Errorf("committed %d, want 10", n)
	}
}

// TestSinkStopsAndGoesOn: put retries keep the order, a restart as a static member
// goes on where the last commit was, nothing comes twice after an orderly stop.
func TestSinkStopsAndGoesOn(t *testing.T) {
	t.Parallel()
	addrs := tasktest.Broker(t)
	var mu sync.Mutex
	var got []string
	have := func() int { mu.Lock(); defer mu.Unlock(); return len(got) }
	sys := tasktest.System(t)
	total := 0
	for round := range 3 {
		tasktest.Produce(t, addrs, total, total+3000)
		total += 3000
		st := &tasktest.States{}
		spec := tasktest.SinkSpec(addrs, st, false, func() connectors.SinkTask {
			return &tasktest.Collector{Mu: &mu, Got: &got, Hook: func(n int) error {
				if n == 2 {
					return connectors.Retriable(errors.New("busy"))
				}
				return nil
			}}
		})
		pid := sys.Root.Spawn(sink.Props(spec, false))
		tasktest.Eventually(t, "all put", func() bool { return have() >= total })
		sys.Root.Send(pid, task.Stop{Final: round == 1})
		tasktest.Eventually(t, "stopped", func() bool { return st.Last() == "UNASSIGNED" })
		if c := tasktest.Committed(t, addrs); c != int64(total) {
			t.Errorf("committed %d, want %d", c, total)
		}
	}
	for i, s := range got {
		if s != fmt.Sprint(i) {
			t.Fatalf("record %d is %s", i, s)
		}
	}
}

// TestSinkPoison: with tolerance all a bad record is passed over and its offset
// committed; with none the task fails at that record and is not restarted.
func TestSinkPoison(t *testing.T) {
	t.Parallel()
	for _, tolerate := range []bool{true, false} {
		t.Run(fmt.Sprint("all=", tolerate), func(t *testing.T) {
			addrs := tasktest.Broker(t)
			tasktest.Produce(t, addrs, 0, 10, "poison", "10")
			var mu sync.Mutex
			var got []string
			st := &tasktest.States{}
			spec := tasktest.SinkSpec(addrs, st, tolerate, func() connectors.SinkTask { return &tasktest.Collector{Mu: &mu, Got: &got} })
			sys := tasktest.System(t)
			pid := sys.Root.Spawn(sink.Props(spec, false))
			if tolerate {
				tasktest.Eventually(t, "committed past the poison", func() bool { return tasktest.Committed(t, addrs) == 12 })
				mu.Lock()
				if len(got) != 11 || got[10] != "10" {
					t.Errorf("got %v", got)
				}
				mu.Unlock()
			} else {
				tasktest.Eventually(t, "FAILED", func() bool { return st.Last() == "FAILED" })
				if want := "org.apache.kafka.connect.errors.DataException: poison\n"; st.Trace[:min(len(want), len(st.Trace))] != want {
					t.Errorf("trace: %s", st.Trace)
				}
			}
			sys.Root.Send(pid, task.Stop{Final: true})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
		})
	}
}

// TestSinkThatHangs is left behind after the grace, and its successor gets the
// records that it never took.
func TestSinkThatHangs(t *testing.T) {
	t.Parallel()
	addrs := tasktest.Broker(t)
	tasktest.Produce(t, addrs, 0, 100)
	st := &tasktest.States{}
	hang := make(chan struct{})
	defer close(hang)
	var mu sync.Mutex
	var got []string
	spec := tasktest.SinkSpec(addrs, st, false, func() connectors.SinkTask {
		return &tasktest.Collector{Mu: &mu, Got: &got, Hook: func(int) error { <-hang; return errors.New("too late") }}
	})
	spec.Grace = 200 * time.Millisecond
	sys := tasktest.System(t)
	pid := sys.Root.Spawn(sink.Props(spec, false))
	tasktest.Eventually(t, "consumed", func() bool { return spec.Metrics.Read.Load() == 100 })
	begun := time.Now()
	sys.Root.Send(pid, task.Stop{Final: true})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
	tier.Within(t, "the stop", time.Since(begun), 3*time.Second)
	if c := tasktest.Committed(t, addrs); c > 0 {
		t.Errorf("committed %d, though nothing was put", c)
	}
}
