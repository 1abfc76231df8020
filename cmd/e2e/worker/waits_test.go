package worker

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// waitRunningTrace waits until the trace of a running connector's tasks has all texts, or with
// none until there is no trace.
func waitRunningTrace(w *harness.Worker, name string, texts ...string) {
	w.T.Helper()
	for deadline := time.Now().Add(harness.Timeout); ; time.Sleep(100 * time.Millisecond) {
		traces, all := strings.TrimSpace(w.WaitState(name, "RUNNING RUNNING").Traces()), true
		for _, text := range texts {
			all = all && strings.Contains(traces, text)
		}
		if all && (len(texts) > 0 || traces == "") {
			return
		}
		if time.Now().After(deadline) {
			w.T.Fatalf("the trace of %s does not say %q:\n%s", name, texts, traces)
		}
	}
}

// TestWaitsForTopics: tasks whose topic is not there, on brokers that create none, name it in
// status and log, and go on when it comes.
func TestWaitsForTopics(t *testing.T) {
	harness.Parallel(t)
	k, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "there"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(k.Close)
	dir := t.TempDir()
	w := harness.Launch(t, "standalone", kafkatest.ConnectWorkerProperties(k.ListenAddrs()[0], "", dir, tcptest.FreePort(t), true))
	w.WaitReady()
	in, out := filepath.Join(dir, "in.txt"), filepath.Join(dir, "out.txt")
	harness.AppendLines(t, in, "one")
	w.Put("source", harness.FileSource("source", in, "missing"))
	w.Put("sink", harness.FileSink("sink", out, "there,missing"))
	waitRunningTrace(w, "source", "Waiting: topic missing does not exist", "topic.creation.default.partitions")
	waitRunningTrace(w, "sink", "Waiting: topic missing (setting topics) does not exist")
	w.WaitLog("the task waits: topic missing")
	if err := k.CreateTopic("missing", 1, nil); err != nil {
		t.Fatal(err)
	}
	harness.WaitFile(t, out, []string{"one"})
	waitRunningTrace(w, "source")
	waitRunningTrace(w, "sink")
	w.Shutdown()
}

// TestLoginOfTheWorkerAlone: a worker with a login whose connectors' clients have none names
// the settings that they lack.
func TestLoginOfTheWorkerAlone(t *testing.T) {
	harness.Parallel(t)
	dir := t.TempDir()
	w := harness.Launch(t, "standalone", harness.With(kafkatest.ConnectWorkerProperties(saslBroker(t), "", dir, tcptest.FreePort(t), true), sasl("", "right")...))
	w.WaitReady()
	harness.AppendLines(t, filepath.Join(dir, "in.txt"), "one")
	w.Put("source", harness.FileSource("source", filepath.Join(dir, "in.txt"), "numbers"))
	w.Put("sink", harness.FileSink("sink", filepath.Join(dir, "out.txt"), "numbers"))
	waitRunningTrace(w, "source",
		"Set producer.security.protocol, producer.sasl.jaas.config, producer.sasl.mechanism as well")
	waitRunningTrace(w, "sink",
		"Set consumer.security.protocol, consumer.sasl.jaas.config, consumer.sasl.mechanism as well")
	w.WaitLog("Set consumer.security.protocol", "Set producer.security.protocol")
	w.Shutdown()
}

// TestErrorLinesNameTheCause: the line in the log that says that a task has failed says why.
func TestErrorLinesNameTheCause(t *testing.T) {
	harness.Parallel(t)
	dir := t.TempDir()
	w := harness.Launch(t, "standalone", kafkatest.ConnectWorkerProperties(harness.EmbeddedBroker(t), "", dir, tcptest.FreePort(t), true))
	w.WaitReady()
	topic := harness.Unique("cause")
	harness.AppendLines(t, filepath.Join(dir, "in.csv"), "id,name", "1,Anna")
	w.Put("rows", map[string]string{"connector.class": "CsvSource", "file": filepath.Join(dir, "in.csv"), "topic": topic,
		"transforms": "key", "transforms.key.type": "org.apache.kafka.connect.transforms.ValueToKey", "transforms.key.fields": "idd"})
	w.WaitTrace("rows", "RUNNING FAILED", "org.apache.kafka.connect.errors.DataException: Field does not exist: idd\n")
	w.WaitLog("Task rows-0 failed and is not restarted by itself: Field does not exist: idd")
	harness.ProduceLines(t, harness.EmbeddedBroker(t), topic, `{"id": 1}`)
	w.Put("avro", harness.With(harness.FileSink("avro", filepath.Join(dir, "out.txt"), topic),
		"value.converter", "io.confluent.connect.avro.AvroConverter",
		"value.converter.schema.registry.url", "http://"+tcptest.FreeAddr(t)))
	w.WaitTrace("avro", "RUNNING FAILED", "value.converter is AvroConverter, but the record's value is JSON text", "Unknown magic byte!", "Set value.converter="+harness.JSONConverter)
	w.Shutdown()
}
