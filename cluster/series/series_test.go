package series

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/connectors"
)

// testCluster runs nodes with one connector "c" in virtual time, which starts at the beginning of a step.
type testCluster struct {
	t *testing.T

	mu      sync.Mutex
	nodes   map[string]*testNode // the live ones; nil for a node of an older version
	tasks   int
	written time.Time

	requests, bytes atomic.Int64
	failedLag       atomic.Pointer[int64]
}

type testNode struct {
	*testCluster
	store   *Store
	sampler *Sampler
	running map[*stats.Metrics]bool // guarded by mu
	kill    func()
}

func newCluster(t *testing.T, tasks int) *testCluster {
	return &testCluster{t: t, nodes: make(map[string]*testNode), tasks: tasks, written: time.Now()}
}

func (c *testCluster) start(id string) *testNode {
	n := &testNode{testCluster: c, store: NewStore(), running: make(map[*stats.Metrics]bool)}
	n.sampler = NewSampler(n.store)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	n.kill = func() {
		cancel()
		wg.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.nodes, id)
	}
	c.t.Cleanup(n.kill)
	c.mu.Lock()
	c.nodes[id] = n
	c.mu.Unlock()
	wg.Go(func() { n.sampler.Run(ctx, n) })
	wg.Go(func() {
		n.store.Replicate(ctx, c, id, func() map[string]string {
			c.mu.Lock()
			defer c.mu.Unlock()
			urls := make(map[string]string)
			for other := range c.nodes {
				urls[other] = other
			}
			delete(urls, id)
			return urls
		})
	})
	synctest.Wait()
	return n
}

func (c *testCluster) Series(_ context.Context, url string, have Versions) (out []Delta, err error) {
	c.mu.Lock()
	n := c.nodes[url]
	c.mu.Unlock()
	if n == nil {
		return nil, errors.New("HTTP 404")
	}
	body, err := json.Marshal(n.store.Since(have))
	if err != nil {
		return nil, err
	}
	c.requests.Add(1)
	c.bytes.Add(int64(len(body)))
	return out, json.Unmarshal(body, &out)
}

func (c *testCluster) Wanted(string) (int, time.Time) { return c.tasks, c.written }

func (c *testCluster) FailedLag(context.Context, string) *int64 { return c.failedLag.Load() }

func (n *testNode) Running() map[*stats.Metrics]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := make(map[*stats.Metrics]bool)
	for m := range n.running {
		out[m] = true
	}
	return out
}

func (n *testNode) startTask(connector string) *stats.Metrics {
	m := &stats.Metrics{}
	n.mu.Lock()
	n.running[m] = true
	n.mu.Unlock()
	n.sampler.Add(connector, m)
	return m
}

func (n *testNode) stopTask(m *stats.Metrics) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.running, m)
}

// work has each task write ten records, and sleeps until the nodes have sampled and copied them.
func work(tasks ...*stats.Metrics) {
	for _, m := range tasks {
		m.Written.Add(10)
	}
	time.Sleep(untilNextStep(0) + 2*samplingTime)
}

// want checks the records of the last steps; "-" is a gap.
func (n *testNode) want(want string) {
	n.t.Helper()
	var got []string
	for _, v := range n.store.Read("c", Last(len(strings.Fields(want)), time.Now())) {
		if v.Known {
			got = append(got, fmt.Sprint(v.Records))
		} else {
			got = append(got, "-")
		}
	}
	if strings.Join(got, " ") != want {
		n.t.Errorf("records are %v, want [%s]", got, want)
	}
}

func TestSeriesSurvivesMovesAndDeaths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		a, b := c.start("a"), c.start("b")
		first, second := a.startTask("c"), b.startTask("c")
		work(first, second)
		work()
		work(first)
		a.want("- 20 0 10")

		second.Written.Add(5) // a drain loses no record
		b.stopTask(second)
		second = a.startTask("c")
		work(first, second)
		b.want("20 0 10 25")

		a.kill() // its last samples are unknown
		work()
		first, second = b.startTask("c"), b.startTask("c")
		work(first, second)
		work(first, second)
		b.want("20 0 10 25 - - 20")

		again := c.start("a") // a rolling restart passes the samples on
		b.kill()
		again.want("20 0 10 25 - - 20")
	})
}

func TestTaskOnAnOlderNodeIsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.nodes["b"] = nil
		a, last := c.start("a"), c.start("c")
		first := last.startTask("c")
		work(first)
		work(first)
		second := last.startTask("c")
		work(first, second)
		work(first, second)
		a.want("- - - 20")
	})
}

func TestTaskBetweenTwoSamplesCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, 0).start("a")
		m := n.startTask("c")
		n.stopTask(m)
		work(m)
		work()
		n.want("- 10 -")
	})
}

func TestLagAndErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, 2).start("a")
		first, second := n.startTask("c"), n.startTask("c")
		check := func(want Value) {
			t.Helper()
			work()
			if got := n.store.Read("c", Last(1, time.Now()))[0]; got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		first.Errors.Add(3)
		second.RunFailures.Add(1)
		second.RequestedRestarts.Add(1)
		check(Value{Known: true, WrittenKnown: true, Errors: 4, Restarted: true})
		p0, p1 := connectors.TopicPartition{Topic: "t"}, connectors.TopicPartition{Topic: "t", Partition: 1}
		first.Lag.Assign(p0)
		second.Lag.Assign(p1)
		first.Lag.Listed(p0, 50, 10, 0)
		check(Value{Known: true, WrittenKnown: true})
		first.Lag.Listed(p0, 50, 10, 0)
		second.Lag.Listed(p1, 2, 0, 0)
		check(Value{Known: true, WrittenKnown: true, LagKnown: true, Lag: 42})
		if first.Lag.Wanted() {
			t.Error("sampling makes the task read records for their age")
		}
		if len(first.Lag.DueForListing(false, false)) != 1 {
			t.Error("a paused task does not list its ends for the next sample")
		}
		work() // the ends expire
		check(Value{Known: true, WrittenKnown: true})
		n.failedLag.Store(new(int64(70)))
		check(Value{Known: true, WrittenKnown: true, LagKnown: true, Lag: 70})
	})
}

func TestMemoryAndTrafficAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		a, b := c.start("a"), c.start("b")
		for i := range 100 {
			a.startTask(fmt.Sprint("idle", i))
		}
		busy := a.startTask("c")
		for i := range 2 * Steps {
			busy.Written.Add(int64(i))
			work()
		}
		b.want("477 478 479")
		tracks := b.store.logs[a.store.origin].tracks
		if size := cap(tracks["c"]) * int(unsafe.Sizeof(Point{})); size > 11<<10 || len(tracks["idle0"]) != 1 {
			t.Errorf("a busy connector takes %d bytes, and an idle one %d points", size, len(tracks["idle0"]))
		}
		if !b.store.Read("idle0", Last(Steps, time.Now()))[0].Known {
			t.Error("the oldest value has expired")
		}
		work()
		c.requests.Store(0)
		c.bytes.Store(0)
		work()
		if c.requests.Load() != 2 || c.bytes.Load() > 200 {
			t.Errorf("an idle step takes %d requests with %d bytes", c.requests.Load(), c.bytes.Load())
		}
		a.kill()
		time.Sleep(time.Hour + 3*Step)
		if _, ok := b.store.Versions()[a.store.origin]; ok {
			t.Error("the log of a dead node does not expire")
		}
	})
}

func TestMissedStepsAreGaps(t *testing.T) {
	s, p := NewStore(), map[string]Point{"c": {Sampled: true, Records: 1}}
	for _, step := range []uint32{1000, 1003, 1001} { // the last one after the clock was set back
		s.record(step, p)
	}
	for i, v := range s.Read("c", Window{first: 1000, steps: 4}) {
		if v.Known != (i == 0 || i == 3) {
			t.Errorf("step %d: %+v", i, v)
		}
	}
}

func TestWrittenIsWhatTheDestinationAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, 1).start("a")
		m := n.startTask("c")
		m.Sent.Add(5)
		m.Accepted.Add(2)
		work()
		w := Last(1, time.Now())
		if v := n.store.Read("c", w)[0]; v.Records != 5 || !v.WrittenKnown || v.Written != 2 {
			t.Errorf("got %+v", v)
		}
		old := Point{Step: w.first, Sampled: true, Stayed: 1, Records: 1}
		n.store.Merge([]Delta{{Origin: "old", Through: w.first, Tracks: map[string][]Point{"c": {old}}}})
		if v := n.store.Read("c", w)[0]; v.Records != 6 || v.WrittenKnown {
			t.Errorf("with the sample of an earlier release: %+v", v)
		}
	})
}
