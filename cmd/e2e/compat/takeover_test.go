package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// counterClass is a connector of a jar, and Troupe isn't told where the jars are that it needs.
const counterClass = "example.CounterSourceConnector"

// counterPlugin returns a directory for plugin.path that holds counterClass and its service manifest.
func counterPlugin(t *testing.T) string {
	t.Helper()
	dir := kafkatest.BuildPlugin(t, "counter", "internal/testrig/kafkatest/testdata/CounterSourceConnector.java")
	manifest := map[string]string{"META-INF/services/org.apache.kafka.connect.source.SourceConnector": counterClass}
	if err := kafkatest.Jar(filepath.Join(dir, "counter", "manifest.jar"), t.TempDir(), manifest); err != nil {
		t.Fatal(err)
	}
	return dir
}

// takeover copies a growing file through a topic into another file, under both kinds of worker.
type takeover struct {
	*harness.Takeover
	props   map[string]string
	in, out string
	sink    string // the name of the sink, and so of its consumer group on the shared broker
	// stopWriting stops appending to the file in, and returns the lines that it holds.
	stopWriting func() []string
}

// newTakeover writes the worker's properties and starts appending lines. Extra holds alternating keys
// and values.
func newTakeover(t *testing.T, addr string, extra ...string) *takeover {
	t.Helper()
	dir, port, name := t.TempDir(), tcptest.FreePort(t), harness.Unique("takeover")
	v := &takeover{
		Takeover: &harness.Takeover{T: t, Addr: addr, Name: name, File: filepath.Join(dir, "worker.properties"),
			URL: fmt.Sprintf("http://127.0.0.1:%d", port)},
		in: filepath.Join(dir, "in.txt"), out: filepath.Join(dir, "out.txt"), sink: name + "-sink",
	}
	v.props = kafkatest.ConnectWorkerProperties(addr, name, dir, port, false)
	v.props["plugin.path"], v.props["plugin.host.libs"] = kafkatest.FilePlugins(t), dir
	v.props["plugin.discovery"] = "service_load" // scanning the class path is most of Kafka Connect's start
	maps.Copy(v.props, harness.Pairs(extra))
	if err := kafkatest.WriteProperties(v.File, v.props); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	written := make(chan int, 1)
	go func() { written <- harness.AppendForever(ctx, t, v.in) }()
	v.stopWriting = sync.OnceValue(func() []string {
		cancel()
		return harness.NumberedLines("line ", 0, <-written)
	})
	t.Cleanup(func() { v.stopWriting() })
	return v
}

func (v *takeover) topic(what string) string { return v.Name + "-" + what }

// pausedFile returns the file of the source that is paused.
func (v *takeover) pausedFile() string { return filepath.Join(filepath.Dir(v.in), "paused.txt") }

// TestTakeover has Kafka Connect's workers and Troupe take turns in running the same
// connectors with the same properties file, while lines are appended to the file of
// a source all the time: Kafka Connect, Troupe, Kafka Connect. What arrives is
// counted at the end.
func TestTakeover(t *testing.T) {
	harness.Parallel(t)
	addr := kafkatest.Shared(t).Addr()
	v := newTakeover(t, addr, append(patientSettings(), "plugin.path", kafkatest.FilePlugins(t)+","+counterPlugin(t))...)

	first := v.KafkaConnect()
	v.create(first)
	v.flows(first)
	v.doctorSeesWorker()
	v.StopJava(first)
	v.doctorForesees()
	atTakeover := len(harness.FileLines(v.out))
	counted := len(harness.TopicNow(t, addr, v.topic("counts")))
	kept := v.keptRecords()
	if len(kept) < 4 {
		t.Fatalf("the internal topics have only %d records of the counter: %q", len(kept), kept)
	}

	troupe := v.Troupe()
	v.flows(troupe)
	v.runsWhatItCan(troupe)
	// Kafka Connect must tolerate this record in the status topic.
	troupe.Request(200, "POST", harness.ConnectorPath("source")+"/findings", map[string]any{
		"findings": []map[string]string{{"kind": "loss", "code": "other", "subject": "in", "message": "Lines are missing."}}})
	troupe.Shutdown()
	atReturn := len(harness.FileLines(v.out))
	if got := v.keptRecords(); !slices.Equal(got, kept) {
		t.Errorf("what is kept of the connector without Kafka's jars has changed from\n%q to\n%q", kept, got)
	}
	if n := len(harness.TopicNow(t, addr, v.topic("counts"))); n != counted {
		t.Errorf("the counter's topic has %d records, had %d", n, counted)
	}

	second := v.KafkaConnect()
	second.WaitState("paused", "PAUSED PAUSED")
	second.WaitState("counter", "RUNNING RUNNING")
	v.flows(second)
	second.Request(202, "PUT", harness.ConnectorPath("paused")+"/resume", nil)
	harness.Eventually(t, func() string {
		if n := len(harness.TopicNow(t, addr, v.topic("paused"))); n < 60 {
			return fmt.Sprintf("the topic of the resumed source has %d records, want 60", n)
		}
		return ""
	})
	harness.Eventually(t, func() string {
		if n := len(harness.TopicNow(t, addr, v.topic("counts"))); n < counted+100 {
			return fmt.Sprintf("the counter's topic has %d records, had %d", n, counted)
		}
		return ""
	})
	lines := v.stopWriting()
	v.arrived("the sink's file", func() []string { return harness.FileLines(v.out) }, lines)
	v.StopJava(second)
	v.arrived("the topic", func() []string { return harness.TopicNow(t, addr, v.topic("lines")) }, lines)
	v.arrived("the resumed source's topic", func() []string { return harness.TopicNow(t, addr, v.topic("paused")) }, harness.NumberedLines("p", 0, 60))
	counts := harness.TopicNow(t, addr, v.topic("counts"))
	v.arrived("the counter's topic", func() []string { return counts }, harness.NumberedLines("count ", 0, len(counts)-harness.CountLines(counts, harness.NumberedLines("count ", 0, len(counts))).Again))
	t.Logf("lines in the sink's file: %d written under Kafka Connect, %d under Troupe, %d under Kafka Connect again", atTakeover, atReturn-atTakeover, len(lines)-atReturn)
}

// create makes the connectors: a source and a sink that copy a file, a source that
// is paused after ten lines while more come, and one that Troupe has no plugin for.
func (v *takeover) create(w *harness.Worker) {
	w.Put("source", harness.FileSource("source", v.in, v.topic("lines")))
	w.Put(v.sink, harness.FileSink(v.sink, v.out, v.topic("lines")))
	harness.AppendLines(v.T, v.pausedFile(), harness.NumberedLines("p", 0, 10)...)
	w.Put("paused", harness.FileSource("paused", v.pausedFile(), v.topic("paused")))
	w.Put("counter", map[string]string{"name": "counter", "connector.class": counterClass, "tasks.max": "1", "topic": v.topic("counts")})
	harness.TopicValues(v.T, v.Addr, v.topic("paused"), 10)
	w.Request(202, "PUT", harness.ConnectorPath("paused")+"/pause", nil)
	w.WaitState("paused", "PAUSED PAUSED")
	harness.AppendLines(v.T, v.pausedFile(), harness.NumberedLines("p", 10, 50)...)
	harness.NewTopicReader(v.T, v.Addr, v.topic("counts")).Await(50)
}

// flows waits until the source and the sink run and some thousand more lines have
// come through both.
func (v *takeover) flows(w *harness.Worker) {
	v.T.Helper()
	w.WaitState("source", "RUNNING RUNNING")
	w.WaitState(v.sink, "RUNNING RUNNING")
	from := len(harness.FileLines(v.out))
	harness.EventuallyIn(v.T, 2*harness.Timeout, func() string {
		if n := len(harness.FileLines(v.out)); n < from+4000 {
			return fmt.Sprintf("%d lines have come through, %d of them under this worker: %s", n, n-from, w.Status(v.sink))
		}
		return ""
	})
}

// doctorSeesWorker has the doctor look while Kafka Connect runs.
func (v *takeover) doctorSeesWorker() {
	v.T.Helper()
	_, text, _ := examine(v.T, v.File)
	if want := "first        group " + v.Name + ": a worker of Kafka Connect is in it: " + v.URL + "/"; !strings.Contains(text, want) {
		v.T.Errorf("the doctor does not say %q:\n%s", want, text)
	}
}

// doctorForesees has the doctor say what will run, with nobody in the group, and
// looks whether it has changed anything.
func (v *takeover) doctorForesees() {
	v.T.Helper()
	cl := harness.KafkaClient(v.T, v.Addr)
	before := clusterState(v.T, cl, v.Name)
	r, text, code := examine(v.T, v.File)
	if after := clusterState(v.T, cl, v.Name); after != before {
		v.T.Errorf("before the doctor:\n%s\nafter:\n%s", before, after)
	}
	want := map[string]string{"source": "runs", v.sink: "runs", "paused": "paused", "counter": "cannot run"}
	if got := r.verdicts(); code != harness.ExitNotAll || !r.Starts || !maps.Equal(got, want) {
		v.T.Errorf("the doctor ends with %d, starts %t, verdicts %v, want %v", code, r.Starts, got, want)
	}
	for _, c := range r.Connectors {
		if c.Offsets == nil || *c.Offsets != 1 || c.Tasks != 1 {
			v.T.Errorf("%s has %d tasks and offsets %v, want one of each", c.Name, c.Tasks, c.Offsets)
		}
	}
	v.T.Log("\n" + text)
}

// runsWhatItCan looks at the two connectors that do not run under Troupe.
func (v *takeover) runsWhatItCan(w *harness.Worker) {
	w.WaitState("paused", "PAUSED PAUSED")
	if n := len(harness.TopicNow(v.T, v.Addr, v.topic("paused"))); n != 10 {
		v.T.Errorf("the topic of the paused source has %d records, want 10", n)
	}
	harness.Eventually(v.T, func() string {
		s := w.Status("counter")
		if s.Connector.State != "FAILED" {
			return "the connector without Kafka's jars is " + s.String()
		}
		if !strings.Contains(s.Connector.Trace, "The plugin needs Kafka's jars") || !strings.Contains(s.Connector.Trace, filepath.Dir(v.File)) {
			return "its trace does not say why: " + s.Connector.Trace
		}
		return ""
	})
	var config map[string]string
	if err := json.Unmarshal([]byte(w.Request(200, "GET", harness.ConnectorPath("counter")+"/config", nil)), &config); err != nil || config["connector.class"] != counterClass {
		v.T.Errorf("the configuration of the connector without Kafka's jars is %v (%v)", config, err)
	}
	if offsets := w.Request(200, "GET", harness.ConnectorPath("counter")+"/offsets", nil); !strings.Contains(offsets, `"next"`) {
		v.T.Errorf("the offsets of the connector without Kafka's jars are %s", offsets)
	}
	v.T.Logf("under Troupe: source %s, sink %s, paused %s, counter %s", w.Status("source"), w.Status(v.sink), w.Status("paused"), w.Status("counter"))
}

// keptRecords are the records of the config and offset topics that tell of the
// counter.
func (v *takeover) keptRecords() []string {
	v.T.Helper()
	var out []string
	for _, topic := range []string{v.topic("configs"), v.topic("offsets")} {
		for _, r := range harness.RecordsNow(v.T, v.Addr, topic) {
			if strings.Contains(string(r.Key), "counter") {
				out = append(out, fmt.Sprintf("%s/%d@%d %s=%s", topic, r.Partition, r.Offset, r.Key, r.Value))
			}
		}
	}
	slices.Sort(out)
	return out
}

// arrived waits until every line is in a place, in order, and prints how many came
// again. All workers ended in order, so none should have.
func (v *takeover) arrived(where string, look func() []string, lines []string) {
	v.T.Helper()
	var c harness.Occurrences
	harness.Eventually(v.T, func() string {
		c = harness.CountLines(look(), lines)
		return c.Missing()
	})
	if c.Problem != "" {
		v.T.Errorf("in %s: %s", where, c.Problem)
	}
	v.T.Logf("%s: %d of %d lines, %d of them again", where, c.First, c.Want, c.Again)
	if c.Again > 0 {
		v.T.Errorf("%s: %d lines came again after orderly ends", where, c.Again)
	}
}

// TestTakeoverAfterKill is the way back when Troupe did not end in order: Kafka
// Connect goes on from the last stored offsets once the session of the dead node has
// ended. Nothing is lost; what was under way comes again.
func TestTakeoverAfterKill(t *testing.T) {
	harness.Parallel(t)
	addr := kafkatest.Shared(t).Addr()
	v := newTakeover(t, addr)

	troupe := v.Troupe()
	troupe.Put("source", harness.FileSource("source", v.in, v.topic("lines")))
	troupe.Put(v.sink, harness.FileSink(v.sink, v.out, v.topic("lines")))
	v.flows(troupe)
	troupe.Kill()
	killed := time.Now()
	v.waitEmptyGroup()
	t.Logf("the group was empty %.1f s after the kill", time.Since(killed).Seconds())

	connect := v.KafkaConnect()
	v.flows(connect)
	lines := v.stopWriting()
	for where, look := range map[string]func() []string{"the sink's file": func() []string { return harness.FileLines(v.out) }, "the topic": func() []string { return harness.TopicNow(t, addr, v.topic("lines")) }} {
		var c harness.Occurrences
		harness.EventuallyIn(t, 3*harness.Timeout, func() string {
			c = harness.CountLines(look(), lines)
			return c.Missing()
		})
		if c.Problem != "" {
			t.Errorf("in %s: %s", where, c.Problem)
		}
		t.Logf("%s: %d of %d lines, %d of them again", where, c.First, c.Want, c.Again)
	}
	v.StopJava(connect)
}
