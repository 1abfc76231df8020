package worker

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// bystanders are a source and a sink that run beside a fault and must not notice it.
type bystanders struct {
	w         *harness.Worker
	name, out string
}

func newBystanders(w *harness.Worker) *bystanders {
	s := &bystanders{w: w, name: harness.Unique("steady"), out: filepath.Join(w.T.TempDir(), "steady.txt")}
	w.Put(s.name, map[string]string{"name": s.name, "connector.class": "troupe.probe.ProbeSourceConnector", "topic": s.name, "rate": "200", "format": "string"})
	w.Put(s.name+"-sink", harness.FileSink(s.name+"-sink", s.out, s.name))
	// Statuses travel through Kafka, so records can arrive first.
	w.WaitState(s.name, "RUNNING RUNNING")
	w.WaitState(s.name+"-sink", "RUNNING RUNNING")
	return s
}

// moves wants the pair to be running and records to arrive.
func (s *bystanders) moves(t *testing.T) {
	t.Helper()
	before := len(harness.FileLines(s.out))
	harness.Eventually(t, func() string {
		if n := len(harness.FileLines(s.out)); n < before+50 {
			return fmt.Sprintf("only %d records arrived beside the fault", n-before)
		}
		return ""
	})
	for _, name := range []string{s.name, s.name + "-sink"} {
		if got := s.w.Status(name).String(); got != "RUNNING RUNNING" {
			t.Errorf("beside the fault %s is %s", name, got)
		}
	}
}

// whole wants every record once, in order.
func (s *bystanders) whole(t *testing.T) {
	t.Helper()
	for i, l := range harness.FileLines(s.out) {
		if want := fmt.Sprintf(`"seq":%d,`, i); !strings.Contains(l, want) {
			t.Fatalf("line %d has not %s: %s", i, want, l)
		}
	}
}

// TestFaults makes each method of a plugin panic, hang or fail, and wants the
// faulty connector in the state that the design says, and all others to go on.
func TestFaults(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	timeout := "5000" // the healthy connectors must meet it on a busy machine
	if tier.Proofs() {
		timeout = "2000"
	}
	w := harness.StartWorker(t, harness.DistributedProps(t, addr, "task.shutdown.graceful.timeout.ms", "1000",
		"plugin.call.timeout.ms", timeout, "offset.flush.timeout.ms", timeout,
		"offset.flush.interval.ms", "200", "task.restart.max", "2"))
	s := newBystanders(w)
	s.moves(t)
	const source, sink = "troupe.probe.ProbeSourceConnector", "troupe.probe.ProbeSinkConnector"
	type row struct {
		class, fault, in string
		times            string // "0": always
		state            string // the end of it
		say              string // in the trace, or, of what runs, in the log
	}
	rows := []row{
		{source, "panic", "start", "0", "RUNNING FAILED", "panic: probe: start"},
		{source, "panic", "poll", "1", "RUNNING RUNNING", "it is restarted from the stored offsets"},
		{source, "panic", "poll", "0", "RUNNING FAILED", "The task crashed more than 2 times"},
		{source, "panic", "commit", "0", "RUNNING RUNNING", "the task's commit failed; the offsets are stored all the same"},
		{source, "panic", "stop", "0", "RUNNING RUNNING", ""},
		{source, "panic", "taskConfigs", "1", "RUNNING RUNNING", "panic: probe: taskConfigs"},
		{source, "panic", "taskConfigs", "0", "FAILED", "panic: probe: taskConfigs"},
		{source, "panic", "connectorStart", "0", "FAILED", "panic: probe: connectorStart"},
		{source, "panic", "connectorStop", "0", "RUNNING RUNNING", ""},
		{source, "panic-goroutine", "poll", "1", "RUNNING RUNNING", "on a goroutine of the plugin"},
		{source, "panic-goroutine", "connectorStart", "1", "RUNNING RUNNING", "on a goroutine of the plugin"},
		{source, "hang", "start", "0", "RUNNING FAILED", "did not return in time"},
		{source, "hang", "poll", "0", "RUNNING RUNNING", ""},
		{source, "hang", "commit", "1", "RUNNING RUNNING", "it is restarted from the stored offsets"},
		{source, "hang", "commit", "0", "RUNNING FAILED", "did not return in time"},
		{source, "hang", "stop", "0", "RUNNING RUNNING", ""},
		{source, "hang", "taskConfigs", "0", "FAILED", "did not return in time"},
		{source, "hang", "connectorStart", "0", "FAILED", "did not return in time"},
		{source, "hang", "connectorStop", "0", "RUNNING RUNNING", ""},
		{source, "leak", "poll", "1", "RUNNING RUNNING", ""},
		{source, "retriable", "poll", "3", "RUNNING RUNNING", "; polling is retried"},
		{source, "retriable", "start", "1", "RUNNING RUNNING", "it is restarted from the stored offsets"},
		{source, "error", "poll", "0", "RUNNING FAILED", "probe: poll of"},
		{source, "poison", "poll", "0", "RUNNING FAILED", "VALUE_CONVERTER"},
		{sink, "panic", "start", "0", "RUNNING FAILED", "panic: probe: start"},
		{sink, "panic", "open", "0", "RUNNING FAILED", "panic: probe: open"},
		{sink, "panic", "put", "1", "RUNNING RUNNING", "it is restarted from the stored offsets"},
		{sink, "panic", "put", "0", "RUNNING FAILED", "The task crashed more than 2 times"},
		{sink, "panic", "preCommit", "2", "RUNNING RUNNING", "Offset commit failed, rewinding to last committed offsets"},
		{sink, "panic", "flush", "2", "RUNNING RUNNING", "Offset commit failed, rewinding to last committed offsets"},
		{sink, "panic", "close", "0", "RUNNING RUNNING", ""},
		{sink, "panic-goroutine", "put", "1", "RUNNING RUNNING", "on a goroutine of the plugin"},
		{sink, "hang", "start", "0", "RUNNING FAILED", "did not return in time"},
		{sink, "hang", "put", "0", "RUNNING RUNNING", ""},
		{sink, "hang", "open", "0", "RUNNING FAILED", "did not return in time"},
		{sink, "hang", "preCommit", "1", "RUNNING RUNNING", "it is restarted from the stored offsets"},
		{sink, "hang", "close", "0", "RUNNING RUNNING", ""},
		{sink, "hang", "stop", "0", "RUNNING RUNNING", ""},
		{sink, "leak", "put", "1", "RUNNING RUNNING", ""},
		{sink, "retriable", "put", "3", "RUNNING RUNNING", "; put is retried with the same records"},
		{sink, "error", "put", "0", "RUNNING FAILED", "Exiting WorkerSinkTask due to unrecoverable exception."},
		{sink, "poison", "put", "0", "RUNNING FAILED", "is poison on demand"},
	}
	// All at once: each with a connector of its own, and the steady pair beside them.
	names := make([]string, len(rows))
	for i, r := range rows {
		kind := "source"
		config := map[string]string{"connector.class": r.class, "fault": r.fault, "fault.in": r.in, "fault.times": r.times, "topic": "", "rate": "20",
			"value.converter": harness.JSONConverter}
		if r.class == sink {
			kind = "sink"
			config = map[string]string{"connector.class": r.class, "fault": r.fault, "fault.in": r.in, "fault.times": r.times, "topics": s.name}
		}
		names[i] = harness.Unique(fmt.Sprintf("%s-%s-%s-%s", kind, r.fault, r.in, r.times))
		config["name"] = names[i]
		if kind == "source" {
			config["topic"] = names[i]
		}
		w.Put(names[i], config)
	}
	for i, r := range rows {
		t.Run(names[i][:strings.LastIndex(names[i], "-")], func(t *testing.T) {
			here := w.For(t)
			if r.say != "" && !strings.Contains(r.state, "FAILED") {
				harness.Eventually(t, func() string {
					for l := range strings.SplitSeq(here.Log(), "\n") {
						if strings.Contains(l, r.say) && strings.Contains(l, names[i]) {
							return ""
						}
					}
					return fmt.Sprintf("no line of the log has %q and %s", r.say, names[i])
				})
			}
			got := here.WaitState(names[i], r.state)
			if strings.Contains(r.state, "FAILED") && !strings.Contains(got.Traces(), r.say) {
				t.Errorf("the trace does not say %q:\n%s", r.say, got.Traces())
			}
		})
	}
	s.moves(t)
	// The ends of them: an answer at once, and the connectors are gone.
	for _, name := range names {
		begun := time.Now()
		w.Request(204, "DELETE", harness.ConnectorPath(name), nil)
		tier.Within(t, "deleting "+name, time.Since(begun), 10*time.Second)
	}
	s.moves(t)
	w.WaitLog("the task ignores its stop signal and is left behind", "goroutines of the plugin ignore the end of their context", "stopping the task's plugin failed")
	s.whole(t)
	w.Shutdown()
}

// TestFaultsInValidate hangs and panics in what the REST request waits for.
func TestFaultsInValidate(t *testing.T) {
	harness.Parallel(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, harness.EmbeddedBroker(t)))
	s := newBystanders(w)
	name := harness.Unique("validate")
	config := map[string]string{"name": name, "connector.class": "troupe.probe.ProbeSourceConnector", "topic": name, "fault.in": "validate"}
	code, text, err := w.Try("PUT", harness.ConnectorPath(name)+"/config", harness.With(config, "fault", "panic", "fault.times", "0"))
	if err != nil || code < 400 || !strings.Contains(text, "panic: probe: validate") {
		t.Errorf("a panic answers %d %s %v", code, text, err)
	}
	for _, fault := range []string{"exit", "panic-own-goroutine", "memory"} {
		text := w.Request(200, "PUT", "/connector-plugins/ProbeSourceConnector/config/validate", harness.With(config, "fault", fault))
		if !strings.Contains(text, "not available with fault.in=validate") {
			t.Errorf("fault=%s is not refused: %s", fault, text)
		}
	}
	hung := make(chan struct{})
	go func() {
		defer close(hung)
		_, _, _ = w.Try("PUT", harness.ConnectorPath(name)+"/config", harness.With(config, "fault", "hang"))
	}()
	s.moves(t)
	w.Request(200, "GET", "/connectors", nil)
	w.Put(name+"-2", harness.With(config, "name", name+"-2", "fault", "none"))
	w.WaitState(name+"-2", "RUNNING RUNNING")
	begun := time.Now()
	w.Signal(syscall.SIGTERM)
	code = w.WaitExit(harness.Timeout)
	<-hung
	tier.Within(t, "the stop", time.Since(begun), 15*time.Second)
	if code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}
