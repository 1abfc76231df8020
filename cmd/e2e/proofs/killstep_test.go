package proofs

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// stepLimit is the longest time from a kill until every task moves something new.
const stepLimit = 5 * time.Second

// killStep is a point of a rebalance or a handshake at which a node is killed.
type killStep struct {
	name string
	// begin begins a rebalance and says when to kill whom; after undoes what begin
	// leaves behind once the cluster is whole without the dead.
	begin func(s *stepTest) (dead *harness.Node, at time.Time)
	after func(s *stepTest)
}

// stepTest is the cluster that is killed at.
type stepTest struct {
	t       *testing.T
	c       *harness.Cluster
	load    *harness.Load
	log     *assignmentTail
	drained *harness.Node // over REST, or nil
}

// TestClusterKillSteps kills nodes with kill -9 at chosen points of a live move, of a
// write, of a leader's beginning and of a node's coming and going. The points are seen in
// the assignment topic, which is read uncommitted, so that the leader may die with its
// transaction open, or in a node's log. After each kill every task runs once, somewhere
// that lives, and moves something new; at the end nothing is lost.
func TestClusterKillSteps(t *testing.T) {
	tier.Proof(t)
	owner := func(s *stepTest, r assign.Record) *harness.Node { return s.c.Node(r.Node) }
	target := func(s *stepTest, r assign.Record) *harness.Node { return s.c.Node(r.To) }
	steps := []killStep{
		{"the owner, told to give a task up", drainAnd(assign.Revoking, owner), undrain},
		{"the target of a task that is given up", drainAnd(assign.Revoking, target), undrain},
		{"the leader, telling an owner to give up", drainAnd(assign.Revoking, nil), undrain},
		{"the new owner of a task, told to start it", drainAnd(assign.Assigned, owner), undrain},
		{"the leader, giving a task to its new owner", drainAnd(assign.Assigned, nil), undrain},
		{"the former owner of a task that has moved",
			drainAnd(assign.Assigned, func(s *stepTest, _ assign.Record) *harness.Node { return s.drained }), undrain},
		{"the leader, when a connector was just sent to it", killAfterPost, forgetPosted},
		{"the new leader, when it begins to lead", killTwoLeaders, nil},
		{"a node that has just joined", killNewcomer, nil},
		{"a node that ends in order, giving a task up", killLeaver, nil},
		{"the leader, ending in order", killLeavingLeader, nil},
	}
	c := harness.StartCluster(t, 3)
	load := harness.NewLoad(t, c.Addr, 6, 6)
	c.Create(load.Configs)
	c.WaitBalanced(len(load.All))
	s := &stepTest{t: t, c: c, load: load, log: tailAssignments(t, c)}
	worstOf := make(map[int]time.Duration)
	for i, step := range slices.Repeat(steps, 3) {
		load.Mark()
		load.WaitNew(nil, time.Now())
		s.drained = nil
		dead, at := step.begin(s)
		load.Mark()
		took := load.WaitNew(nil, at)
		c.WaitRunning(len(load.All))
		runOnce(c, len(load.All))
		worstOf[i] = harness.Worst(took)
		t.Logf("%s (%s): all tasks move on after %s; whole after %v", step.name, dead.ID, harness.Summarize(took), time.Since(at).Round(time.Millisecond))
		harness.AllWithin(t, step.name, took, stepLimit)
		if step.after != nil {
			step.after(s)
		}
		for _, n := range c.Nodes {
			if !n.IsRunning() {
				n.Launch()
				n.WaitReady()
			}
		}
		c.WaitFormed()
		c.WaitBalanced(len(load.All))
	}
	lines, again := load.Finish()
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	t.Logf("%d kills at steps, %d of them left a transaction open: %s; %d lines, %d of them came more than once", len(worstOf), s.log.aborts, harness.Summarize(worstOf), lines, again)
}

// drainAnd drains a node that does not lead and kills, as soon as a task's record of a
// state is there, whom it says; nil is the leader.
func drainAnd(state string, whom func(*stepTest, assign.Record) *harness.Node) func(*stepTest) (*harness.Node, time.Time) {
	return func(s *stepTest) (*harness.Node, time.Time) {
		s.t.Helper()
		leader := s.c.Leader()
		s.drained = s.c.Follower()
		wait := s.log.when(func(r assign.Record) *harness.Node {
			other := r.To // whom the task goes to
			if state == assign.Assigned {
				other = r.Node
			}
			if r.State != state || other == s.drained.ID || other == "" {
				return nil
			}
			if whom == nil {
				return leader
			}
			// A step about an owner is not one about the leader. Of the four tasks of the
			// drained node some go to the third one.
			if n := whom(s, r); n != leader {
				return n
			}
			return nil
		})
		leader.Request(202, "POST", "/cluster/nodes/"+s.drained.ID+"/drain", nil)
		return wait()
	}
}

// undrain takes the drained node back, dead or alive.
func undrain(s *stepTest) {
	s.t.Helper()
	harness.Eventually(s.t, func() string {
		code, text, err := s.c.Running()[0].Try("POST", "/cluster/nodes/"+s.drained.ID+"/undrain", nil)
		if err != nil || code != 202 {
			return fmt.Sprintf("undrain answers %d %s %v", code, text, err)
		}
		return ""
	})
}

const postedName = "posted"

// killAfterPost kills the leader a moment after a connector was sent to another node. The
// answer may be anything; if it was 201 the connector must be there.
func killAfterPost(s *stepTest) (*harness.Node, time.Time) {
	s.t.Helper()
	leader, follower := s.c.Leader(), s.c.Follower()
	config := harness.FileSource(postedName, s.t.TempDir()+"/never", harness.Unique("posted"))
	type answer struct {
		code int
		text string
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		code, text, err := follower.Try("POST", "/connectors", map[string]any{"name": postedName, "config": config})
		got <- answer{code, text, err}
	}()
	harness.Sleep(context.Background(), 4*time.Millisecond) // on its way
	killed := leader.Crash()
	a := <-got
	s.t.Logf("the POST was answered after %v: %d %.150s %v", time.Since(killed).Round(time.Millisecond), a.code, a.text, a.err)
	if a.err != nil {
		s.t.Errorf("the node that lives has not answered: %v", a.err)
	}
	if a.code == 201 {
		follower.Request(200, "GET", harness.ConnectorPath(postedName), nil)
		follower.WaitState(postedName, "RUNNING RUNNING")
	}
	// It is not one of those that are counted.
	harness.Eventually(s.t, func() string {
		code, text, err := follower.Try("DELETE", harness.ConnectorPath(postedName), nil)
		if err != nil || code != 204 && code != 404 {
			return fmt.Sprintf("DELETE answers %d %s %v", code, text, err)
		}
		return ""
	})
	return leader, killed
}

func forgetPosted(s *stepTest) {
	s.t.Helper()
	for _, n := range s.c.Running() {
		n.Request(404, "GET", harness.ConnectorPath(postedName), nil)
	}
}

// killTwoLeaders kills the leader, and the next as soon as it says that it leads.
func killTwoLeaders(s *stepTest) (*harness.Node, time.Time) {
	s.t.Helper()
	leader := s.c.Leader()
	before := make(map[*harness.Node]int)
	for _, n := range s.c.Running() {
		before[n] = n.CountLog(harness.LeaderLog)
	}
	leader.Crash()
	var next *harness.Node
	for end := time.Now().Add(harness.Timeout); next == nil; {
		for _, n := range s.c.Running() {
			if n.CountLog(harness.LeaderLog) > before[n] {
				next = n
				break
			}
		}
		if time.Now().After(end) {
			s.t.Fatal("nobody leads after the leader was killed")
		}
		harness.Sleep(context.Background(), time.Millisecond)
	}
	return next, next.Crash()
}

// killNewcomer ends a node, and when it has started again and joined it kills it.
func killNewcomer(s *stepTest) (*harness.Node, time.Time) {
	s.t.Helper()
	n := s.c.Follower()
	n.Crash()
	s.c.WaitRunning(len(s.load.All))
	n.Launch()
	n.WaitLog("joined a generation of the worker's group")
	return n, n.Crash()
}

// killLeaver ends a node with SIGTERM and kills it when it is told to give something up.
func killLeaver(s *stepTest) (*harness.Node, time.Time) {
	s.t.Helper()
	n := s.c.Follower()
	wait := s.log.when(func(r assign.Record) *harness.Node {
		if r.State == assign.Revoking && r.Node == n.ID {
			return n
		}
		return nil
	})
	n.Signal(syscall.SIGTERM)
	return wait()
}

// killLeavingLeader is killLeaver with the leader, which writes the log.
func killLeavingLeader(s *stepTest) (*harness.Node, time.Time) {
	s.t.Helper()
	n := s.c.Leader()
	wait := s.log.when(func(r assign.Record) *harness.Node {
		if r.State == assign.Revoking && r.Node == n.ID {
			return n
		}
		return nil
	})
	n.Signal(syscall.SIGTERM)
	return wait()
}

// assignmentTail follows the assignment log uncommitted.
type assignmentTail struct {
	t *testing.T

	mu     sync.Mutex
	want   func(assign.Record) *harness.Node
	done   chan stepKill
	aborts int // transactions
}

type stepKill struct {
	node *harness.Node
	at   time.Time
	rec  string
}

// tailAssignments begins to follow, from the end as of now until the test ends.
func tailAssignments(t *testing.T, c *harness.Cluster) *assignmentTail {
	t.Helper()
	topic := c.Group + "-assignments"
	cl := harness.KafkaClient(t, c.Addr, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.FetchMaxWait(time.Second),
		kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.KeepControlRecords())
	l := &assignmentTail{t: t}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	t.Cleanup(func() { cancel(); <-done })
	begun := make(chan struct{})
	go func() {
		defer close(done)
		var once sync.Once
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			fetches.EachRecord(func(r *kgo.Record) {
				once.Do(func() { close(begun) })
				if r.Attrs.IsControl() {
					l.marker(r)
				} else if strings.HasPrefix(string(r.Key), "task-") && r.Value != nil {
					l.take(r)
				}
			})
		}
	}()
	// The end is where the client stands once it has seen a record; a drain makes some.
	n := c.Follower()
	harness.Eventually(t, func() string {
		c.Leader().Request(202, "POST", "/cluster/nodes/"+n.ID+"/drain", nil)
		c.Leader().Request(202, "POST", "/cluster/nodes/"+n.ID+"/undrain", nil)
		select {
		case <-begun:
			return ""
		case <-time.After(200 * time.Millisecond):
			return "the assignment topic brings nothing"
		}
	})
	c.WaitBalanced(len(c.Running()[0].View().Tasks()))
	return l
}

// marker counts the ends of transactions that were aborted.
func (l *assignmentTail) marker(r *kgo.Record) {
	var key kmsg.ControlRecordKey
	if key.ReadFrom(r.Key) == nil && key.Type == kmsg.ControlRecordKeyTypeAbort {
		l.mu.Lock()
		l.aborts++
		l.mu.Unlock()
	}
}

// take looks at a record, and kills.
func (l *assignmentTail) take(r *kgo.Record) {
	var rec assign.Record
	if err := json.Unmarshal(r.Value, &rec); err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.want == nil {
		return
	}
	if n := l.want(rec); n != nil {
		l.want = nil
		at := time.Now()
		n.Signal(syscall.SIGKILL)
		l.done <- stepKill{n, at, fmt.Sprintf("%s@%d %s", r.Key, r.Offset, r.Value)}
	}
}

// when has the node killed that pick names for a record that comes from now on. What it
// returns waits for that.
func (l *assignmentTail) when(pick func(assign.Record) *harness.Node) func() (*harness.Node, time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.want, l.done = pick, make(chan stepKill, 1)
	done := l.done
	return func() (*harness.Node, time.Time) {
		l.t.Helper()
		select {
		case k := <-done:
			if code := k.node.WaitExit(harness.Timeout); code != -1 {
				l.t.Errorf("node %s ended with exit code %d before it was killed", k.node.ID, code)
			}
			l.t.Logf("killed %s at %s", k.node.ID, k.rec)
			return k.node, k.at
		case <-time.After(harness.Timeout):
			l.t.Fatal("no such record has come into the assignment log")
			return nil, time.Time{}
		}
	}
}

// runOnce wants the nodes that run to run so many tasks in all, by their own count.
func runOnce(c *harness.Cluster, tasks int) {
	c.T.Helper()
	harness.Eventually(c.T, func() string {
		sum, text := 0, ""
		for _, n := range c.Running() {
			code, body, err := n.Try("GET", "/metrics", nil)
			if err != nil || code != 200 {
				return fmt.Sprintf("the metrics of %s: %d %v", n.ID, code, err)
			}
			k := -1
			for l := range strings.SplitSeq(body, "\n") {
				if rest, ok := strings.CutPrefix(l, "kafka_connect_worker_task_count "); ok {
					_, _ = fmt.Sscan(rest, &k)
				}
			}
			sum += k
			text += fmt.Sprintf(" %s %d", n.ID, k)
		}
		if sum != tasks {
			return fmt.Sprintf("%d tasks run in all, want %d:%s", sum, tasks, text)
		}
		return ""
	})
}
