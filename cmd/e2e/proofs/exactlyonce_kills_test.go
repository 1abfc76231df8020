package proofs

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// killPoint is a moment in the life of a transaction, named by a request to Kafka.
type killPoint struct {
	name  string
	api   kmsg.Key
	holds string                    // what the request has in it
	sent  bool                      // Kafka gets the request
	also  func(request []byte) bool // what else is true of the request; nil: nothing
	after string                    // what an earlier request has in it
	// cause returns the request to the worker that leads there; nil: its tasks come there again and again.
	cause func() (method, path string, body any)
	check func() // once the worker is back; may be nil
}

// killer kills a worker when a request of its reaches the gate before Kafka.
type killer struct {
	mu    sync.Mutex
	point *killPoint
	left  int // such requests that still pass
	kill  func()
	done  chan struct{}
}

// at has the worker killed at the nth request of a kind from now on.
func (k *killer) at(p killPoint, n int) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.point, k.left, k.done = &p, n, make(chan struct{})
	return k.done
}

func (k *killer) as(kill func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kill = kill
}

func (k *killer) look(request []byte) (pass bool, then func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.point
	if p != nil && p.after != "" {
		if bytes.Contains(request, []byte(p.after)) {
			p.after = ""
		}
		return true, nil
	}
	if p == nil || len(request) < 2 || kmsg.Key(binary.BigEndian.Uint16(request)) != p.api || !bytes.Contains(request, []byte(p.holds)) { //nolint:gosec // a key of Kafka's
		return true, nil
	}
	if p.also != nil && !p.also(request) {
		return true, nil
	}
	if k.left--; k.left > 0 {
		return true, nil
	}
	k.point = nil
	kill, done := k.kill, k.done
	return p.sent, func() { kill(); close(done) }
}

func awaitPoint(t testing.TB, reached <-chan struct{}, what string) {
	t.Helper()
	select {
	case <-reached:
	case <-time.After(harness.Timeout):
		t.Fatalf("the worker does not come to: %s", what)
	}
}

// aborts reports whether an EndTxn does: its last field says so, before the tags.
func aborts(request []byte) bool { return request[len(request)-2] == 0 }

// onceKillsEnv sets how many times TestExactlyOnceKills kills a worker.
const onceKillsEnv = "TROUPE_ONCE_KILLS"

// TestExactlyOnceKills kills a worker at the steps of a transaction, of the leader's fencing and of
// a change of offsets. Another node takes over, or every fourth time it starts again. Readers of committed records see each line of a file
// once, in order, and so the events of a probe that ends and aborts its own transactions.
// The test kills at each step once, and then at random steps.
func TestExactlyOnceKills(t *testing.T) {
	tier.Proof(t)
	k := &killer{}
	addr, broker := harness.NewRequestGate(t, k.look)
	name, probe, still, in := harness.Unique("once"), harness.Unique("probe"), harness.Unique("still"), filepath.Join(t.TempDir(), "in.txt")
	props := harness.DistributedProps(t, addr, "exactly.once.source.support", "enabled", "failover.quarantine.window.ms", "0", "offset.storage.partitions", "5",
		"rebalance.settle.ms", "3600000") // a node that joins gets nothing until the kill
	id, probeID, leaderID := props["group.id"]+"-"+name+"-0", props["group.id"]+"-"+probe+"-", "connect-cluster-"+props["group.id"]
	var w *harness.Worker
	restart := func() (string, string, any) { return "POST", harness.ConnectorPath(name) + "/tasks/0/restart", nil }
	tasks := 3
	replan := func() (string, string, any) {
		tasks = 5 - tasks // 2, 3, 2, …
		return "PUT", harness.ConnectorPath(probe) + "/config", harness.OnceProbe(probe, "tasks.max", strconv.Itoa(tasks), "rate", "100", "offsets.storage.topic", probe+"-offsets",
			"transaction.boundary", "connector", "transaction.size", "10", "transaction.abort.every", "3")
	}
	// A patch removes the offset of one partition and sets that of the other, so half of it
	// leaves two offsets or none.
	patches := 0
	patch := func() (string, string, any) {
		return "PATCH", harness.ConnectorPath(still) + "/offsets", map[string]any{"offsets": []map[string]any{
			{"partition": map[string]int{"task": patches % 2}, "offset": map[string]int{"seq": patches}},
			{"partition": map[string]int{"task": 1 - patches%2}, "offset": nil}}}
	}
	patched := func() {
		if got := w.Request(200, "GET", harness.ConnectorPath(still)+"/offsets", nil); patches > 0 && strings.Count(got, "seq") != 1 {
			t.Fatalf("half of the offsets have changed: %s", got)
		}
		method, path, body := patch()
		w.Request(200, method, path, body)
		if got := w.Request(200, "GET", path, nil); strings.Count(got, "seq") != 1 || !strings.Contains(got, fmt.Sprintf(`{"seq":%d}`, patches)) {
			t.Fatalf("after patch %d the offsets are %s", patches, got)
		}
		patches++
	}
	points := []killPoint{
		{name: "the transactional id is not taken", api: kmsg.InitProducerID, holds: id, cause: restart},
		{name: "the transactional id is taken", api: kmsg.InitProducerID, holds: id, sent: true, cause: restart},
		{name: "records are not sent", api: kmsg.Produce, holds: "line "},
		{name: "records are sent", api: kmsg.Produce, holds: "line ", sent: true},
		{name: "offsets are not sent", api: kmsg.Produce, holds: `["` + name + `"`},
		{name: "offsets are sent", api: kmsg.Produce, holds: `["` + name + `"`, sent: true},
		{name: "the commit is not sent", api: kmsg.EndTxn, holds: id},
		{name: "the commit is sent", api: kmsg.EndTxn, holds: id, sent: true},
		{name: "the plugin's abort is sent, its offsets are not", api: kmsg.EndTxn, holds: probeID, also: aborts, sent: true},
		{name: "the leader has fenced some", api: kmsg.InitProducerID, holds: "adminclient-" + probe, sent: true, cause: replan},
		{name: "the first records of a patch are sent", api: kmsg.Produce, holds: `["` + still + `"`, sent: true, cause: patch, check: patched},
		{name: "the plugin's abort is not sent", api: kmsg.EndTxn, holds: probeID, also: aborts},
		{name: "offsets are sent to the connector's own topic", api: kmsg.Produce, holds: `["` + probe + `"`,
			sent: true},
		{name: "the commit of both offsets topics is sent", api: kmsg.EndTxn, holds: probeID + "0",
			after: `["` + probe + `",{"task":0}]`, sent: true},
		{name: "the leader has fenced all, the count is not sent", api: kmsg.Produce, holds: "tasks-fencing-" + probe,
			cause: replan},
		{name: "the count is committed, no task assigned", api: kmsg.EndTxn, holds: leaderID,
			after: "tasks-fencing-" + probe, sent: true, cause: replan},
		{name: "a patch is not sent", api: kmsg.Produce, holds: `["` + still + `"`, cause: patch, check: patched},
		{name: "the commit of a patch is sent", api: kmsg.EndTxn, holds: leaderID,
			after: `["` + still + `"`, sent: true, cause: patch, check: patched},
	}
	kills, seed := int(harness.IntFromEnv(t, onceKillsEnv, 270)), tier.Seed(t)
	rnd := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // a sequence to repeat
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	total := make(chan int, 1)
	go func() { total <- harness.AppendForever(ctx, t, in) }()

	harness.CreateTopic(t, broker.Addr(), name, 1)
	events := harness.NewOnceReader(t, broker.Addr(), probe)
	events.Aborted = func(seq int) bool { return seq/10%3 == 2 }
	running := func() {
		w.WaitState(name, "RUNNING RUNNING")
		w.WaitState(probe, "RUNNING"+strings.Repeat(" RUNNING", tasks))
		events.WaitProgress()
	}
	w = harness.StartWorker(t, props)
	w.Put(name, harness.FileSource(name, in, name, "producer.override.partitioner.class", "org.apache.kafka.clients.producer.RoundRobinPartitioner")) // not for its offsets
	method, path, body := replan()
	w.Request(201, method, path, body)
	w.Put(still, harness.OnceProbe(still, "offsets.storage.topic", still+"-offsets"))
	harness.NewTopicReader(t, broker.Addr(), still+"-offsets", harness.CommittedOnly()).Await(1)
	w.Request(204, "PUT", harness.ConnectorPath(still)+"/stop", nil)
	w.WaitState(still, "STOPPED")
	patched()
	running()
	moves := 0
	for i := range kills {
		p, n := points[i%len(points)], 1
		if i >= len(points) {
			p = points[rnd.IntN(len(points))]
		}
		if p.cause == nil && p.after == "" {
			n += rnd.IntN(3)
		}
		t.Logf("kill %d: %s", i+1, p.name)
		var heir *harness.Worker
		if i%4 != 3 {
			props["listeners"] = fmt.Sprint("http://127.0.0.1:", tcptest.FreePort(t))
			heir = harness.StartWorker(t, props)
			harness.Eventually(t, func() string {
				if view := heir.Request(200, "GET", "/cluster?units=false", nil); strings.Count(view, `"state":"running"`) != 2 {
					return "the nodes don't see each other: " + view
				}
				return ""
			})
			moves++
		}
		k.as(func() { w.Signal(syscall.SIGKILL) })
		reached := k.at(p, n)
		if p.cause != nil {
			_, _, _ = w.Try(p.cause()) // it may die before it answers
		}
		awaitPoint(t, reached, p.name)
		w.WaitExit(harness.Timeout)
		if w = heir; w == nil {
			w = harness.StartWorker(t, props)
		}
		harness.Eventually(t, func() string {
			all := w.Request(200, "GET", "/connectors?expand=status", nil)
			if strings.Count(all, `"worker_id":"`+strings.TrimPrefix(w.URL, "http://")) != strings.Count(all, `"worker_id"`) {
				return "not all is on " + w.URL + ": " + all
			}
			return ""
		})
		running()
		if p.check != nil {
			p.check()
		}
	}
	stop()
	lines := harness.NumberedLines("line ", 0, <-total)
	var got []string
	harness.Eventually(t, func() string {
		got = harness.Values(harness.RecordsNow(t, broker.Addr(), name, kgo.FetchIsolationLevel(kgo.ReadCommitted())))
		if len(got) < len(lines) {
			return fmt.Sprintf("%d of %d lines have come", len(got), len(lines))
		}
		return ""
	})
	for i, l := range got {
		if i >= len(lines) || l != lines[i] {
			t.Fatalf("seed %d: line %d is %q; %d lines have come, want %d", seed, i, l, len(got), len(lines))
		}
	}
	w.Shutdown()
	transactions, partitions := 0, make(map[string]int32)
	for _, r := range harness.RecordsNow(t, broker.Addr(), props["offset.storage.topic"], harness.CommittedOnly()) {
		if p, ok := partitions[string(r.Key)]; ok && p != r.Partition {
			t.Fatalf("the offsets of %s are in the partitions %d and %d", r.Key, p, r.Partition)
		}
		if partitions[string(r.Key)] = r.Partition; !bytes.Contains(r.Key, []byte(still)) {
			transactions++ // a task has one source partition
		}
	}
	t.Logf("seed %d: %d kills at %d points, %d with a move to another node, %d committed transactions, %d lines and %d events, each once", seed, kills, min(kills, len(points)), moves, transactions, len(lines), len(events.Records))
	if kills >= 200 && transactions < 1000 {
		t.Error("that is fewer than 1,000 transactions")
	}
}
