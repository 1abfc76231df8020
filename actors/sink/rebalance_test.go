package sink_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// TestSinkGivesPartitionsUpWhileItRetries: a task whose put fails for the time being
// does not hold up the group, commits what it has put, closes what it gives up, and
// does not put that again.
func TestSinkGivesPartitionsUpWhileItRetries(t *testing.T) {
	t.Parallel()
	const parts, each = 4, 50
	addrs, sys := brokerOf(t, parts), tasktest.System(t)
	produceEach(t, addrs, parts, 0, each)
	var fail atomic.Bool
	a, b := &Taken{}, &Taken{}
	ca, cb := &tasktest.Calls{}, &tasktest.Calls{}
	var closed atomic.Int64
	var stA, stB tasktest.States
	specA := tasktest.SinkOf(addrs, &stA, "a", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: ca, OnPut: func(_ context.Context, tc connectors.SinkTaskContext, recs []data.Record) error {
			if fail.Load() {
				tc.Timeout(time.Hour)
				return connectors.Retriable(errors.New("busy"))
			}
			a.add(recs)
			return nil
		}, Shut: func(p []connectors.TopicPartition) { closed.Add(int64(len(p))) }}
	}, nil)
	specA.Grace = time.Hour // much longer than the test may take
	pidA := sys.Root.Spawn(sink.Props(specA, false))
	tasktest.Eventually(t, "all put", func() bool { return a.len() == parts*each })
	fail.Store(true)
	produceEach(t, addrs, parts, each, 2*each)
	tasktest.Eventually(t, "a put that fails", func() bool { return ca.Count("Put") > 0 && specA.Metrics.Read.Load() == parts*2*each })
	specB := tasktest.SinkOf(addrs, &stB, "b", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: cb, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			b.add(recs)
			return nil
		}}
	}, nil)
	pidB := sys.Root.Spawn(sink.Props(specB, false))
	tasktest.Eventually(t, "B has its share", func() bool {
		return specB.Metrics.Partitions.Load() > 0 && b.len() >= int(specB.Metrics.Partitions.Load())*each
	})
	if n := closed.Load(); n != specB.Metrics.Partitions.Load() {
		t.Errorf("A closed %d partitions, B has %d", n, specB.Metrics.Partitions.Load())
	}
	for _, s := range b.all() {
		if _, n, _ := strings.Cut(s, ":"); len(n) == 1 || n < fmt.Sprint(each) {
			t.Errorf("B was given %s, which A had put and was to commit", s)
			break
		}
	}
	sys.Root.Send(pidA, task.Stop{})
	sys.Root.Send(pidB, task.Stop{})
	tasktest.Eventually(t, "stopped", func() bool { return stA.Last() == "UNASSIGNED" && stB.Last() == "UNASSIGNED" })
}

// TestSinkStuckWhilePartitionsMove: a put that hangs over a rebalance must not, when
// it returns, be followed by records of partitions that moved, and nothing that
// nobody has put is committed.
func TestSinkStuckWhilePartitionsMove(t *testing.T) {
	t.Parallel()
	const parts, each = 2, 200
	addrs, sys := brokerOf(t, parts), tasktest.System(t)
	produceEach(t, addrs, parts, 0, each)
	a, b := &Taken{}, &Taken{}
	on := make(chan struct{})
	var stA, stB tasktest.States
	var first sync.Once
	specA := tasktest.SinkOf(addrs, &stA, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			stuck := false
			first.Do(func() { stuck = true })
			if stuck {
				<-on
				return connectors.Retriable(errors.New("was stuck"))
			}
			a.add(recs)
			return nil
		}}
	}, func(p *sink.Parts) { p.MaxPoll = 10 })
	specA.Grace = 100 * time.Millisecond
	pidA := sys.Root.Spawn(sink.Props(specA, false))
	tasktest.Eventually(t, "all read", func() bool { return specA.Metrics.Read.Load() == parts*each })
	specB := tasktest.SinkOf(addrs, &stB, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			b.add(recs)
			return nil
		}}
	}, nil)
	pidB := sys.Root.Spawn(sink.Props(specB, false))
	tasktest.Eventually(t, "B has put its partition", func() bool { return b.len() == each })
	moved, _, _ := strings.Cut(b.all()[0], ":")
	close(on)
	tasktest.Eventually(t, "A has put its own", func() bool { return a.len() >= each })
	tasktest.Eventually(t, "all committed", func() bool { o := offsetsOf(t, addrs); return o[0] == each && o[1] == each })
	for _, s := range a.all() {
		if p, _, _ := strings.Cut(s, ":"); p == moved {
			t.Errorf("A put %s, which had moved to B", s)
			break
		}
	}
	sys.Root.Send(pidA, task.Stop{})
	sys.Root.Send(pidB, task.Stop{})
	tasktest.Eventually(t, "stopped", func() bool { return stA.Last() == "UNASSIGNED" && stB.Last() == "UNASSIGNED" })
}

// TestSinkOpensAndClosesDeltas: with two tasks in a group each is told what comes
// and what goes, no partition is open twice, and all records are put.
func TestSinkOpensAndClosesDeltas(t *testing.T) {
	t.Parallel()
	const parts, each = 6, 100
	addrs, sys := brokerOf(t, parts), tasktest.System(t)
	var mu sync.Mutex
	open := map[connectors.TopicPartition]string{}
	g := &Taken{}
	plug := func(name string) func() *tasktest.Sink {
		return func() *tasktest.Sink {
			return &tasktest.Sink{Calls: &tasktest.Calls{},
				OnOpen: func(tc connectors.SinkTaskContext, ps []connectors.TopicPartition) {
					mu.Lock()
					defer mu.Unlock()
					for _, p := range ps {
						if who := open[p]; who != "" {
							t.Errorf("%s opens %s, which %s has open", name, p, who)
						}
						open[p] = name
						if !slices.Contains(tc.Assignment(), p) {
							t.Errorf("%s is not in the assignment when it is opened", p)
						}
					}
				},
				Shut: func(ps []connectors.TopicPartition) {
					mu.Lock()
					defer mu.Unlock()
					for _, p := range ps {
						if who := open[p]; who != name {
							t.Errorf("%s closes %s, which %q has open", name, p, who)
						}
						delete(open, p)
					}
				},
				OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
					mu.Lock()
					defer mu.Unlock()
					for i := range recs {
						if who := open[connectors.TopicPartition{Topic: "numbers", Partition: recs[i].OriginalPartition}]; who != name {
							t.Errorf("%s is given a record of a partition that %q has open", name, who)
						}
					}
					g.add(recs)
					return nil
				}}
		}
	}
	var stA, stB tasktest.States
	specA, specB := tasktest.SinkOf(addrs, &stA, "a", plug("A"), nil), tasktest.SinkOf(addrs, &stB, "b", plug("B"), nil)
	pidA := sys.Root.Spawn(sink.Props(specA, false))
	produceEach(t, addrs, parts, 0, each)
	tasktest.Eventually(t, "A has all", func() bool { return specA.Metrics.Partitions.Load() == parts })
	pidB := sys.Root.Spawn(sink.Props(specB, false))
	produceEach(t, addrs, parts, each, 2*each)
	tasktest.Eventually(t, "halves", func() bool {
		return specA.Metrics.Partitions.Load() == parts/2 && specB.Metrics.Partitions.Load() == parts/2
	})
	produceEach(t, addrs, parts, 2*each, 3*each)
	tasktest.Eventually(t, "all put", func() bool { return g.len() >= 3*parts*each })
	sys.Root.Send(pidA, task.Stop{Final: true})
	tasktest.Eventually(t, "A gone", func() bool { return stA.Last() == "UNASSIGNED" })
	tasktest.Eventually(t, "B has all", func() bool { return specB.Metrics.Partitions.Load() == parts })
	produceEach(t, addrs, parts, 3*each, 4*each)
	tasktest.Eventually(t, "all put", func() bool { return g.len() >= 4*parts*each })
	sys.Root.Send(pidB, task.Stop{Final: true})
	tasktest.Eventually(t, "B gone", func() bool { return stB.Last() == "UNASSIGNED" })
	seen := map[string]bool{}
	for _, s := range g.all() {
		if seen[s] {
			t.Errorf("%s was put twice", s)
		}
		seen[s] = true
	}
	if len(seen) != 4*parts*each || len(open) != 0 {
		t.Errorf("%d records, %d partitions left open", len(seen), len(open))
	}
}

// TestSinkMembership: a static member that moves keeps its place, and one that ends
// gives it up. It says which member it was, so that a broker tells it from a
// successor under the same instance id; the test's own broker does not.
func TestSinkMembership(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "numbers"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var left atomic.Value
	cluster.ControlKey(int16(kmsg.LeaveGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		for _, m := range r.(*kmsg.LeaveGroupRequest).Members {
			left.Store(m.MemberID)
		}
		return nil, nil, false
	})
	addrs, sys := cluster.ListenAddrs(), tasktest.System(t)
	tasktest.Produce(t, addrs, 0, 10)
	members := func() int {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		gs, err := kadm.NewClient(cl).DescribeGroups(t.Context(), "connect-c")
		if err != nil {
			t.Fatal(err)
		}
		return len(gs["connect-c"].Members)
	}
	plug := func() *tasktest.Sink { return &tasktest.Sink{Calls: &tasktest.Calls{}} }
	for _, tt := range []struct {
		final bool
		want  int
	}{{false, 1}, {true, 0}} {
		st := &tasktest.States{}
		spec := tasktest.SinkOf(addrs, st, "w-c-0", plug, nil)
		pid := sys.Root.Spawn(sink.Props(spec, false))
		tasktest.Eventually(t, "joined", func() bool { return spec.Metrics.Partitions.Load() == 1 })
		sys.Root.Send(pid, task.Stop{Final: tt.final})
		tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
		if n := members(); n != tt.want {
			t.Errorf("final %v: %d members, want %d", tt.final, n, tt.want)
		}
	}
	if id, _ := left.Load().(string); id == "" {
		t.Error("the member left by its instance id alone, which would throw out a successor")
	}
}
