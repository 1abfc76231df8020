package sink_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// TestSinkRewinds: offsets that the plugin asks for are where it is put on from,
// whenever it asks and whether there is a record at that offset or not.
func TestSinkRewinds(t *testing.T) {
	t.Parallel()
	type asked struct{ once sync.Once }
	for _, tt := range []struct {
		name  string
		early bool // records are there before the task is
		plug  func(g *Taken) *tasktest.Sink
		want  []string
	}{
		{"in open, a new group", true, func(g *Taken) *tasktest.Sink {
			return &tasktest.Sink{Calls: &tasktest.Calls{}, OnOpen: func(tc connectors.SinkTaskContext, _ []connectors.TopicPartition) {
				tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 700})
			}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
				g.add(recs)
				return nil
			}}
		}, tasktest.NumbersFrom(700, 1000)},
		{"in open, records come later", false, func(g *Taken) *tasktest.Sink {
			return &tasktest.Sink{Calls: &tasktest.Calls{}, OnOpen: func(tc connectors.SinkTaskContext, _ []connectors.TopicPartition) {
				tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 700})
			}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
				g.add(recs)
				return nil
			}}
		}, tasktest.NumbersFrom(700, 1000)},
		{"in put, back", true, func(g *Taken) *tasktest.Sink {
			var a asked
			return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
				g.add(recs)
				if g.len() == 1000 {
					a.once.Do(func() { tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 990}) })
				}
				return nil
			}}
		}, append(tasktest.NumbersFrom(0, 1000), tasktest.NumbersFrom(990, 1000)...)},
		{"in put, which fails", true, func(g *Taken) *tasktest.Sink {
			var a asked
			return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) (err error) {
				if len(recs) == 0 { // what was left of the batch when it is put again
					return nil
				}
				if recs[len(recs)-1].Value.Str() == "999" {
					a.once.Do(func() {
						tc.Timeout(time.Millisecond)
						tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 500})
						err = connectors.Retriable(errors.New("back to 500"))
					})
				}
				if err == nil {
					g.add(recs)
				}
				return err
			}}
		}, nil},
		{"on", true, func(g *Taken) *tasktest.Sink {
			var a asked
			return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
				a.once.Do(func() { tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 995}) })
				if recs[0].Value.Str() != "0" {
					g.add(recs)
				}
				return nil
			}}
		}, tasktest.NumbersFrom(995, 1000)},
		{"in preCommit", true, func(g *Taken) *tasktest.Sink {
			var a asked
			s := &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
				g.add(recs)
				return nil
			}}
			s.Safe = func(offs map[connectors.TopicPartition]int64) map[connectors.TopicPartition]int64 {
				if offs[tasktest.Numbers0] == 1000 {
					a.once.Do(func() { s.Tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 990}) })
				}
				return offs
			}
			return s
		}, append(tasktest.NumbersFrom(0, 1000), tasktest.NumbersFrom(990, 1000)...)},
		{"preCommit fails", true, func(g *Taken) *tasktest.Sink {
			s := &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
				g.add(recs)
				return nil
			}}
			var n atomic.Int64
			s.On = map[string]func(context.Context) error{"PreCommit": func(context.Context) error {
				if g.len() == 1000 && n.Add(1) == 1 {
					return errors.New("told to")
				}
				return nil
			}}
			return s
		}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
			if tt.early {
				tasktest.Produce(t, addrs, 0, 1000)
			}
			g := &Taken{}
			spec := tasktest.SinkOf(addrs, st, "w-c-0", func() *tasktest.Sink { return tt.plug(g) }, func(p *sink.Parts) { p.MaxPoll = 100 })
			pid := sys.Root.Spawn(sink.Props(spec, false))
			if !tt.early {
				tasktest.Eventually(t, "assigned", func() bool { return spec.Metrics.Partitions.Load() == 1 })
				tasktest.Produce(t, addrs, 0, 1000)
			}
			tasktest.Eventually(t, "all committed", func() bool {
				return tasktest.Committed(t, addrs) == 1000 && g.len() >= len(tt.want) && len(g.all()) > 0 && g.all()[g.len()-1] == "999"
			})
			sys.Root.Send(pid, task.Stop{})
			tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
			if tt.want != nil {
				if got := g.all(); !slices.Equal(got, tt.want) {
					t.Errorf("%d records from %s on; want %d", len(got), got[0], len(tt.want))
				}
				return
			}
			seen := map[string]bool{}
			for _, s := range g.all() {
				seen[s] = true
			}
			if len(seen) != 1000 {
				t.Errorf("%d different records", len(seen))
			}
		})
	}
}

// TestSinkRewindsEarly: a partition is read from where the plugin wants it, though the client
// was still looking up where it begins.
func TestSinkRewindsEarly(t *testing.T) {
	t.Parallel()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "numbers"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	addrs := c.ListenAddrs()
	tasktest.Produce(t, addrs, 0, 1000)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var before kadm.Offsets
	before.Add(kadm.Offset{Topic: "numbers", At: 100, LeaderEpoch: 0}) // the client asks whether it still has that epoch
	if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), "connect-c", before); err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int64
	c.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(kmsg.Request) (kmsg.Response, error, bool) {
		if asked.Add(1) > 3 {
			return nil, nil, false
		}
		c.KeepControl()
		return nil, errors.New("told to"), true
	})
	g, st, sys := &Taken{}, &tasktest.States{}, tasktest.System(t)
	pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnOpen: func(tc connectors.SinkTaskContext, _ []connectors.TopicPartition) {
			for asked.Load() == 0 && t.Context().Err() == nil { // an earlier seek would replace the lookup
				time.Sleep(time.Millisecond)
			}
			tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 700})
		}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			g.add(recs)
			return nil
		}}
	}, nil), false))
	tasktest.Eventually(t, "all", func() bool { return tasktest.Committed(t, addrs) == 1000 })
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
	if got := g.all(); !slices.Equal(got, tasktest.NumbersFrom(700, 1000)) {
		t.Errorf("%d records from %s", len(got), got[0])
	}
	if asked.Load() == 0 {
		t.Error("the client did not look up where the partition begins")
	}
}

// TestSinkRewindsToAGap: the offset that is asked for holds no record (the end of
// a transaction, or compacted away): reading goes on at the next one.
func TestSinkRewindsToAGap(t *testing.T) {
	t.Parallel()
	addrs, st, sys := tasktest.Broker(t), &tasktest.States{}, tasktest.System(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.TransactionalID("x"), kgo.DefaultProduceTopic("numbers"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, from := range []int{0, 5} {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for i := range 5 {
			cl.Produce(t.Context(), kgo.StringRecord(fmt.Sprint(from+i)), nil)
		}
		if err := cl.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	g := &Taken{}
	var once sync.Once
	pid := sys.Root.Spawn(sink.Props(tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
			g.add(recs)
			if g.len() == 10 {
				once.Do(func() { tc.Offset(map[connectors.TopicPartition]int64{tasktest.Numbers0: 5}) }) // 5 is the marker
			}
			return nil
		}}
	}, nil), false))
	want := append(tasktest.NumbersFrom(0, 10), tasktest.NumbersFrom(5, 10)...)
	tasktest.Eventually(t, "the second transaction again", func() bool { return g.len() >= len(want) })
	tasktest.Eventually(t, "committed", func() bool { return tasktest.Committed(t, addrs) >= 11 })
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
	if got := g.all(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	wantAccount(t, addrs, stats.Account{In: 10, Acknowledged: 10})
}
