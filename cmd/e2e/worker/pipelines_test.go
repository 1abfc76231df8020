package worker

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestEndToEnd runs what Kafka's own system tests check, against both brokers,
// with one worker process for all rows that do not end it.
func TestEndToEnd(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		props := patient(harness.DistributedProps(t, addr))
		w := harness.StartWorker(t, props)
		for _, row := range []struct {
			name string
			run  func(t *testing.T, w *harness.Worker, addr string)
		}{
			{"string converter", e2eString},
			{"json with schemas", e2eJSON},
			{"four transforms", e2eTransforms},
			{"dead letters, tolerance all", func(t *testing.T, w *harness.Worker, addr string) { e2eDeadLetters(t, w, addr, "all") }},
			{"dead letters, tolerance none", func(t *testing.T, w *harness.Worker, addr string) { e2eDeadLetters(t, w, addr, "none") }},
			{"pause and resume", e2ePause},
			{"stop, patch offsets, resume", e2eOffsets},
			{"topic creation rules", e2eTopicCreation},
			{"unreachable brokers in an override, then fixed", e2eOverride},
			{"two tasks", e2eTwoTasks},
			{"reconfiguration", func(t *testing.T, w *harness.Worker, addr string) {
				e2eReconfigure(t, w, addr, props["status.storage.topic"])
			}},
		} {
			t.Run(row.name, func(t *testing.T) {
				t.Cleanup(func() {
					if t.Failed() {
						harness.DumpGoroutines(w.Process)
					}
				})
				row.run(t, w.For(t), addr)
			})
		}
		w.Shutdown()
	})
}

func e2eString(t *testing.T, w *harness.Worker, addr string) {
	name, in, out := harness.Unique("lines"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
	lines := append(harness.NumberedLines("first ", 0, 3000), "", "naïve café ☕", "tab\there")
	harness.AppendLines(t, in, lines...)
	w.Put(name+"-source", harness.FileSource(name+"-source", in, name))
	w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name))
	harness.WaitFile(t, out, lines)
	more := harness.NumberedLines("second ", 0, 500)
	harness.AppendLines(t, in, more...)
	harness.WaitFile(t, out, append(slices.Clone(lines), more...))
	w.WaitState(name+"-source", "RUNNING RUNNING")
	w.WaitState(name+"-sink", "RUNNING RUNNING")
	if got := harness.TopicValues(t, addr, name, len(lines)+len(more)); !slices.Equal(got, append(lines, more...)) {
		t.Error("the topic holds other lines than the file")
	}
}

func e2eJSON(t *testing.T, w *harness.Worker, addr string) {
	name, in, out := harness.Unique("json"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
	lines := []string{`plain`, `with "quotes" and \ and é`, ``}
	harness.AppendLines(t, in, lines...)
	w.Put(name+"-source", harness.FileSource(name+"-source", in, name, "value.converter", harness.JSONConverter))
	w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name, "value.converter", harness.JSONConverter))
	harness.WaitFile(t, out, lines)
	for i, v := range harness.TopicValues(t, addr, name, len(lines)) {
		var got any
		if err := json.Unmarshal([]byte(v), &got); err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		line, err := json.Marshal(lines[i])
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf(`{"schema":{"type":"string","optional":false},"payload":%s}`, line); v != want {
			t.Errorf("record %d is %s, want %s", i, v, want)
		}
	}
}

func e2eTransforms(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("smt"), filepath.Join(t.TempDir(), "in.txt")
	const pkg = "org.apache.kafka.connect.transforms."
	w.Put(name, harness.FileSource(name, in, name, "value.converter", harness.JSONConverter, "value.converter.schemas.enable", "true",
		"transforms", "hoist,insert,rename,route",
		"transforms.hoist.type", pkg+"HoistField$Value", "transforms.hoist.field", "line",
		"transforms.insert.type", pkg+"InsertField$Value", "transforms.insert.static.field", "host", "transforms.insert.static.value", "web-1",
		"transforms.rename.type", pkg+"ReplaceField$Value", "transforms.rename.renames", "line:text",
		"transforms.route.type", pkg+"RegexRouter", "transforms.route.regex", "(.*)", "transforms.route.replacement", "routed-$1"))
	harness.AppendLines(t, in, harness.NumberedLines("l", 0, 1000)...)
	for i, v := range harness.TopicValues(t, addr, "routed-"+name, 1000) {
		var got struct {
			Schema struct {
				Type   string
				Fields []struct {
					Field, Type string
					Optional    bool
				}
			}
			Payload map[string]string
		}
		if err := json.Unmarshal([]byte(v), &got); err != nil {
			t.Fatalf("%s: %v", v, err)
		}
		if want := fmt.Sprintf("l%07d", i); got.Payload["text"] != want || got.Payload["host"] != "web-1" || len(got.Payload) != 2 {
			t.Fatalf("record %d is %s", i, v)
		}
		if f := got.Schema.Fields; len(f) != 2 || f[0].Field != "text" || f[0].Optional || f[1].Field != "host" || !f[1].Optional {
			t.Fatalf("record %d has the schema of %s", i, v)
		}
	}
}

// e2eDeadLetters is connect_test.test_skip_and_log_to_dlq.
func e2eDeadLetters(t *testing.T, w *harness.Worker, addr, tolerance string) {
	name, in, out := harness.Unique("dlq"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
	dlq := name + "-dead"
	var all, good, bad []string
	for i := range 500 {
		all = append(all, fmt.Sprintf(`{"some_key":%d}`, i), fmt.Sprintf(`{some_key:%d}`, i))
		good = append(good, fmt.Sprintf("{some_key=%d}", i))
		bad = append(bad, all[2*i+1])
	}
	harness.AppendLines(t, in, all...)
	w.Put(name+"-source", harness.FileSource(name+"-source", in, name))
	harness.NewTopicReader(t, addr, name).Await(len(all))
	w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name, "key.converter", harness.JSONConverter, "key.converter.schemas.enable", "false",
		"value.converter", harness.JSONConverter, "value.converter.schemas.enable", "false", "errors.tolerance", tolerance, "errors.log.enable", "true",
		"errors.deadletterqueue.topic.name", dlq, "errors.deadletterqueue.topic.replication.factor", "1",
		"errors.deadletterqueue.context.headers.enable", "true"))
	if tolerance == "none" {
		w.WaitTrace(name+"-sink", "RUNNING FAILED", "org.apache.kafka.connect.errors.ConnectException: Tolerance exceeded in error handler",
			"VALUE_CONVERTER", name+"-0@1", "errors.tolerance=all", "Caused by: org.apache.kafka.connect.errors.DataException")
		bad = bad[:1]
		if got := harness.FileLines(out); len(got) > 1 {
			t.Errorf("%d lines were written past the bad record", len(got))
		}
	} else {
		harness.WaitFile(t, out, good)
		w.WaitState(name+"-sink", "RUNNING RUNNING")
	}
	tail := harness.NewTopicReader(t, addr, dlq)
	recs := tail.Await(len(bad))
	if got := harness.Values(recs); !slices.Equal(got, bad) {
		t.Fatalf("the dead letters are %q ...", got[:min(3, len(got))])
	}
	for i, rec := range recs {
		h := make(map[string]string)
		for _, kv := range rec.Headers {
			h[kv.Key] = string(kv.Value)
		}
		for k, want := range map[string]string{"topic": name, "partition": "0", "offset": fmt.Sprint(2*i + 1), "connector.name": name + "-sink", "task.id": "0",
			"stage": "VALUE_CONVERTER", "class.name": harness.JSONConverter, "exception.class.name": "org.apache.kafka.connect.errors.DataException"} {
			if got := h["__connect.errors."+k]; got != want {
				t.Fatalf("header %s of dead letter %d is %q, want %q", k, i, got, want)
			}
		}
		if h["__connect.errors.exception.message"] == "" || !strings.Contains(h["__connect.errors.exception.stacktrace"], "DataException") {
			t.Fatalf("dead letter %d has the headers %v", i, h)
		}
	}
	if tolerance == "all" {
		w.Request(204, "DELETE", harness.ConnectorPath(name+"-sink"), nil)
		return
	}
	// A restart meets the same record again, and nothing else.
	w.Request(204, "POST", harness.ConnectorPath(name+"-sink")+"/tasks/0/restart", nil)
	if recs = tail.Await(2); string(recs[1].Value) != bad[0] {
		t.Errorf("after a restart the second dead letter is %s", recs[1].Value)
	}
	w.WaitState(name+"-sink", "RUNNING FAILED")
	// With tolerance it goes on, from that record.
	w.Put(name+"-sink", harness.With(connectorConfig(t, w, name+"-sink"), "errors.tolerance", "all"))
	harness.Eventually(t, func() string {
		got := slices.Compact(slices.Sorted(slices.Values(harness.FileLines(out))))
		if len(got) == len(good) {
			return ""
		}
		return fmt.Sprintf("%d of %d records arrived", len(got), len(good))
	})
}

func connectorConfig(t *testing.T, w *harness.Worker, name string) map[string]string {
	t.Helper()
	m := make(map[string]string)
	if err := json.Unmarshal([]byte(w.Request(200, "GET", harness.ConnectorPath(name)+"/config", nil)), &m); err != nil {
		t.Fatal(err)
	}
	return m
}

func e2ePause(t *testing.T, w *harness.Worker, addr string) {
	name, in, out := harness.Unique("pause"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
	source, sink := name+"-source", name+"-sink"
	harness.AppendLines(t, in, "one")
	w.Put(source, harness.FileSource(source, in, name))
	w.Put(sink, harness.FileSink(sink, out, name))
	harness.WaitFile(t, out, []string{"one"})

	w.Request(202, "PUT", harness.ConnectorPath(source)+"/pause", nil)
	w.WaitState(source, "PAUSED PAUSED")
	harness.AppendLines(t, in, "two")
	tail := harness.NewTopicReader(t, addr, name)
	tail.Await(1)
	if n := len(tail.Poll(1500 * time.Millisecond)); n != 1 {
		t.Fatalf("a paused source wrote: %d records", n)
	}
	w.Request(202, "PUT", harness.ConnectorPath(sink)+"/pause", nil)
	w.WaitState(sink, "PAUSED PAUSED")
	w.Request(202, "PUT", harness.ConnectorPath(source)+"/resume", nil)
	w.WaitState(source, "RUNNING RUNNING")
	tail.Await(2)
	time.Sleep(time.Second) // nothing tells that nothing will come
	if got := harness.FileLines(out); len(got) != 1 {
		t.Fatalf("a paused sink wrote: %q", got)
	}
	w.Request(202, "PUT", harness.ConnectorPath(sink)+"/resume", nil)
	w.WaitState(sink, "RUNNING RUNNING")
	harness.WaitFile(t, out, []string{"one", "two"})
}

func e2eOffsets(t *testing.T, w *harness.Worker, addr string) {
	name, in, out := harness.Unique("offsets"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
	source, sink := name+"-source", name+"-sink"
	harness.AppendLines(t, in, "aaa", "bbb", "ccc")
	w.Put(source, harness.FileSource(source, in, name))
	w.Put(sink, harness.FileSink(sink, out, name))
	harness.WaitFile(t, out, []string{"aaa", "bbb", "ccc"})

	if text := w.Request(400, "PATCH", harness.ConnectorPath(source)+"/offsets", `{"offsets":[{"partition":{"filename":"x"},"offset":{"position":4}}]}`); !strings.Contains(text, "STOPPED") {
		t.Errorf("offsets of a running connector: %s", text)
	}
	w.Request(204, "PUT", harness.ConnectorPath(source)+"/stop", nil)
	w.WaitState(source, "STOPPED")
	want := fmt.Sprintf(`{"offsets":[{"partition":{"filename":%q},"offset":{"position":12}}]}`, in)
	if got := w.Request(200, "GET", harness.ConnectorPath(source)+"/offsets", nil); got != want {
		t.Errorf("the offsets are %s, want %s", got, want)
	}
	w.Request(200, "PATCH", harness.ConnectorPath(source)+"/offsets", strings.Replace(want, `"position":12`, `"position":4`, 1))
	w.Request(202, "PUT", harness.ConnectorPath(source)+"/resume", nil)
	w.WaitState(source, "RUNNING RUNNING")
	harness.TopicValues(t, addr, name, 5)
	harness.WaitFile(t, out, []string{"aaa", "bbb", "ccc", "bbb", "ccc"})

	w.Request(204, "PUT", harness.ConnectorPath(sink)+"/stop", nil)
	w.WaitState(sink, "STOPPED")
	want = fmt.Sprintf(`{"offsets":[{"partition":{"kafka_topic":%q,"kafka_partition":0},"offset":{"kafka_offset":5}}]}`, name)
	harness.Eventually(t, func() string {
		if got := w.Request(200, "GET", harness.ConnectorPath(sink)+"/offsets", nil); !harness.SameJSON(t, got, want) {
			return "the offsets are " + got + ", want " + want
		}
		return ""
	})
	w.Request(200, "PATCH", harness.ConnectorPath(sink)+"/offsets", strings.Replace(want, `"kafka_offset":5`, `"kafka_offset":1`, 1))
	w.Request(202, "PUT", harness.ConnectorPath(sink)+"/resume", nil)
	w.WaitState(sink, "RUNNING RUNNING")
	harness.WaitFile(t, out, []string{"aaa", "bbb", "ccc", "bbb", "ccc", "bbb", "ccc", "bbb", "ccc"})

	w.Request(204, "PUT", harness.ConnectorPath(source)+"/stop", nil)
	w.WaitState(source, "STOPPED")
	w.Request(200, "DELETE", harness.ConnectorPath(source)+"/offsets", nil)
	if got := w.Request(200, "GET", harness.ConnectorPath(source)+"/offsets", nil); got != `{"offsets":[]}` {
		t.Errorf("after the reset the offsets are %s", got)
	}
	w.Request(202, "PUT", harness.ConnectorPath(source)+"/resume", nil)
	harness.WaitFile(t, out, []string{"aaa", "bbb", "ccc", "bbb", "ccc", "bbb", "ccc", "bbb", "ccc", "aaa", "bbb", "ccc"})
}

func e2eTopicCreation(t *testing.T, w *harness.Worker, addr string) {
	rules := []string{"topic.creation.groups", "wide", "topic.creation.default.replication.factor", "-1", "topic.creation.default.partitions", "2",
		"topic.creation.wide.include", "wide-.*", "topic.creation.wide.partitions", "4", "topic.creation.wide.cleanup.policy", "compact"}
	for prefix, want := range map[string]struct {
		partitions int
		policy     string
	}{"wide": {4, "compact"}, "narrow": {2, "delete"}} {
		topic, in := harness.Unique(prefix), filepath.Join(t.TempDir(), "in.txt")
		// A compacted topic of a real broker refuses records without a key.
		harness.AppendLines(t, in, "x")
		w.Put(topic, harness.FileSource(topic, in, topic, append(slices.Clone(rules), "transforms", "hoist,key", "transforms.hoist.type", "org.apache.kafka.connect.transforms.HoistField$Value",
			"transforms.hoist.field", "k", "transforms.key.type", "org.apache.kafka.connect.transforms.ValueToKey", "transforms.key.fields", "k",
			"key.converter", harness.JSONConverter, "value.converter", harness.JSONConverter)...))
		harness.NewTopicReader(t, addr, topic).Await(1)
		adm := kadm.NewClient(harness.KafkaClient(t, addr))
		d, err := adm.ListTopics(harness.Context(t), topic)
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := adm.DescribeTopicConfigs(harness.Context(t), topic)
		if err != nil {
			t.Fatal(err)
		}
		policy := ""
		for _, c := range cfg[0].Configs {
			if c.Key == "cleanup.policy" {
				policy = c.MaybeValue()
			}
		}
		if n := len(d[topic].Partitions); n != want.partitions || policy != want.policy {
			t.Errorf("topic %s has %d partitions and cleanup.policy %s, want %+v", topic, n, policy, want)
		}
	}
	// A rule that the broker cannot keep ends the task and says which.
	topic, in := harness.Unique("narrow"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "x")
	w.Put(topic, harness.FileSource(topic, in, topic, "topic.creation.default.replication.factor", "7", "topic.creation.default.partitions", "1"))
	w.WaitTrace(topic, "RUNNING FAILED", topic, "replicationFactor=7", "INVALID_REPLICATION_FACTOR")
}

// e2eOverride is ConnectWorkerIntegrationTest.testRestartFailedTask; what is
// unreachable is retried here instead of failing at once.
func e2eOverride(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("override"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "x")
	config := harness.FileSource(name, in, name)
	w.Put(name, harness.With(config, "producer.override.bootstrap.servers", tcptest.FreeAddr(t),
		"producer.override.delivery.timeout.ms", "3000",
		"producer.override.request.timeout.ms", "1000", "producer.override.linger.ms", "0", "producer.override.max.block.ms", "2000"))
	w.WaitTrace(name, "RUNNING RESTARTING", name, "Restarting in")
	if s := w.Status(name); s.Connector.State != "RUNNING" {
		t.Errorf("the connector is %s", s.Connector.State)
	}
	w.Put(name, config)
	w.WaitState(name, "RUNNING RUNNING")
	if got := harness.TopicValues(t, addr, name, 1); got[0] != "x" {
		t.Errorf("the topic holds %q", got)
	}
}

func e2eTwoTasks(t *testing.T, w *harness.Worker, addr string) {
	name, out := harness.Unique("two"), filepath.Join(t.TempDir(), "out.txt")
	harness.CreateTopic(t, addr, name, 2)
	cl := harness.KafkaClient(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var recs []*kgo.Record
	for i := range 2000 {
		recs = append(recs, &kgo.Record{Topic: name, Partition: int32(i % 2), Value: fmt.Appendf(nil, "%d %07d", i%2, i)})
	}
	if err := cl.ProduceSync(harness.Context(t), recs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	w.Put(name, harness.FileSink(name, out, name, "tasks.max", "2"))
	w.WaitState(name, "RUNNING RUNNING RUNNING")
	var got []string
	harness.Eventually(t, func() string {
		if got = harness.FileLines(out); len(got) < 2000 {
			return fmt.Sprintf("%d of 2000 lines", len(got))
		}
		return ""
	})
	for p := range 2 {
		own := slices.DeleteFunc(slices.Clone(got), func(l string) bool { return !strings.HasPrefix(l, fmt.Sprint(p)) })
		if len(slices.Compact(slices.Clone(own))) < 1000 || !slices.IsSorted(own) {
			t.Errorf("of partition %d there are %d lines; sorted: %v", p, len(own), slices.IsSorted(own))
		}
	}
	// Two tasks of a source, each with its own sequence.
	source := harness.Unique("two-source")
	w.Put(source, map[string]string{"name": source, "connector.class": "org.apache.kafka.connect.tools.VerifiableSourceConnector", "tasks.max": "2",
		"topic": source, "throughput": "200"})
	w.WaitState(source, "RUNNING RUNNING RUNNING")
	harness.NewTopicReader(t, addr, source).Await(300)
	w.Request(204, "DELETE", harness.ConnectorPath(source), nil)
	harness.Eventually(t, func() string {
		if code, text, err := w.Try("GET", harness.ConnectorPath(source)+"/status", nil); err != nil || code != 404 {
			return fmt.Sprintf("the deleted connector still has a status: %d %s %v", code, text, err)
		}
		return ""
	})
}

// e2eReconfigure is testTaskStatuses and testReconfigConnector.
func e2eReconfigure(t *testing.T, w *harness.Worker, addr, statusTopic string) {
	name, in := harness.Unique("reconfigure"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "x")
	w.Put(name, harness.FileSource(name, in, name+"-a"))
	harness.NewTopicReader(t, addr, name+"-a").Await(1)
	w.WaitState(name, "RUNNING RUNNING")
	statuses := harness.NewTopicReader(t, addr, statusTopic)
	read := len(statuses.CatchUp())
	// The offset goes with the file, not with the topic: only what comes is moved.
	w.Put(name, harness.FileSource(name, in, name+"-b"))
	// REST reports RUNNING for the old task too, which would send the next line to the old topic.
	harness.Eventually(t, func() string {
		for _, r := range statuses.CatchUp()[read:] {
			if string(r.Key) == "status-task-"+name+"-0" && strings.Contains(string(r.Value), `"RUNNING"`) {
				return ""
			}
		}
		return "the task has not restarted"
	})
	w.WaitState(name, "RUNNING RUNNING")
	harness.Eventually(t, func() string {
		if got := w.Request(200, "GET", harness.ConnectorPath(name)+"/tasks", nil); !strings.Contains(got, name+"-b") {
			return "the tasks are " + got
		}
		return ""
	})
	harness.AppendLines(t, in, "y")
	if got := harness.Values(harness.NewTopicReader(t, addr, name+"-b").Await(1)); got[0] != "y" {
		t.Errorf("the new topic begins with %q", got[0])
	}
	sink := name + "-sink"
	config := harness.FileSink(sink, filepath.Join(t.TempDir(), "out.txt"), name+"-a")
	for _, n := range []int{1, 4, 2} {
		w.Put(sink, harness.With(config, "tasks.max", fmt.Sprint(n)))
		w.WaitState(sink, "RUNNING"+strings.Repeat(" RUNNING", n))
	}
	w.Request(200, "PATCH", harness.ConnectorPath(sink)+"/config", `{"tasks.max":"3"}`)
	w.WaitState(sink, "RUNNING RUNNING RUNNING RUNNING")
}

// TestRestartGoesOn stops a worker in order and starts it again: nothing is missing
// and nothing comes twice.
func TestRestartGoesOn(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		name, in, out := harness.Unique("restart"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
		props := patient(harness.DistributedProps(t, addr))
		w := harness.StartWorker(t, props)
		w.Put(name+"-source", harness.FileSource(name+"-source", in, name))
		w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name))
		var want []string
		for round := range 4 {
			lines := harness.NumberedLines(fmt.Sprintf("round %d ", round), 0, 5000)
			want = append(want, lines...)
			harness.AppendLines(t, in, lines...)
			if round%2 == 0 { // in the middle of it, or with all done
				harness.WaitFile(t, out, want)
			}
			w.Shutdown()
			w = harness.StartWorker(t, props)
		}
		harness.WaitFile(t, out, want)
		if got := harness.TopicValues(t, addr, name, len(want)); !slices.Equal(got, want) {
			t.Error("the topic holds other lines than the file")
		}
		w.WaitState(name+"-source", "RUNNING RUNNING")
		w.WaitState(name+"-sink", "RUNNING RUNNING")
		w.Shutdown()
	})
}

// TestStandaloneFiles runs a standalone worker with connector files, twice, with
// the offset file of the first run.
func TestStandaloneFiles(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		dir := t.TempDir()
		name, in, out, offsets := harness.Unique("standalone"), filepath.Join(dir, "in.txt"), filepath.Join(dir, "out.txt"), filepath.Join(dir, "offsets")
		sink, err := json.Marshal(map[string]any{"name": name + "-sink", "config": harness.FileSink(name+"-sink", out, name)})
		if err != nil {
			t.Fatal(err)
		}
		sinkFile := filepath.Join(dir, "sink.json")
		if err := os.WriteFile(sinkFile, sink, 0o600); err != nil {
			t.Fatal(err)
		}
		sourceFile := harness.WriteProps(t, harness.FileSource(name+"-source", in, name))
		var want []string
		for round := range 3 {
			lines := harness.NumberedLines(fmt.Sprintf("run %d ", round), 0, 1000)
			want = append(want, lines...)
			harness.AppendLines(t, in, lines...)
			props := patient(kafkatest.ConnectWorkerProperties(addr, "", dir, tcptest.FreePort(t), true))
			w := harness.Launch(t, "standalone", props, sourceFile, sinkFile)
			w.WaitReady()
			harness.WaitFile(t, out, want)
			w.WaitState(name+"-source", "RUNNING RUNNING")
			w.Shutdown()
			if st, err := os.Stat(offsets); err != nil || st.Size() == 0 {
				t.Fatalf("the offset file: %v", err)
			}
		}
		if got := harness.TopicValues(t, addr, name, len(want)); !slices.Equal(got, want) {
			t.Error("the topic holds other lines than the file")
		}
	})
}
