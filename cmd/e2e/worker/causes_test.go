package worker

import (
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestNoMatchAndAvroPreviews follows rows from a directory in which no file matches at first, as Avro, to a sink whose
// transform refuses them. The tap, the dead-letter records and the failure show field names and no value.
func TestNoMatchAndAvroPreviews(t *testing.T) {
	harness.Parallel(t)
	handler, err := devregistry.New("")
	if err != nil {
		t.Fatal(err)
	}
	registry := httptest.NewServer(handler)
	defer registry.Close()
	dir, in, topic := t.TempDir(), t.TempDir(), harness.Unique("previews")
	w := harness.Launch(t, "standalone",
		kafkatest.ConnectWorkerProperties(harness.EmbeddedBroker(t), "", dir, tcptest.FreePort(t), true))
	w.WaitReady()
	avro := []string{"value.converter", "AvroConverter", "value.converter.schema.registry.url", registry.URL}
	rows := filepath.Join(in, "EXPORT.CSV")
	harness.AppendLines(t, rows, "id,name", "1,Anna")
	w.Put("in", harness.With(map[string]string{"name": "in", "connector.class": "CsvSource", "dir": in, "topic": topic,
		"scan.interval.ms": "100"}, avro...))
	w.WaitTrace("in", "RUNNING",
		"Waiting: no file in "+in+" matches *.csv (setting pattern); it has EXPORT.CSV\nCorrect")
	if err := os.Rename(rows, filepath.Join(in, "export.csv")); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, func() string {
		if s := w.Status("in"); s.String() != "RUNNING RUNNING" || s.Traces() != "" {
			return s.String() + s.Traces()
		}
		return ""
	})

	sink := harness.With(harness.FileSink("out", filepath.Join(dir, "out"), topic, avro...), "transforms", "c",
		"transforms.c.type", "org.apache.kafka.connect.transforms.Cast$Value", "transforms.c.spec", "name:int32",
		"errors.tolerance", "all", "errors.deadletterqueue.topic.name", topic+"-dead")
	w.Put("out", harness.With(sink, "errors.deadletterqueue.topic.replication.factor", "5"))
	w.WaitTrace("out", "RUNNING FAILED",
		"Exception: errors.deadletterqueue.topic.replication.factor is 5, but Kafka has",
		"\nSet errors.deadletterqueue.topic.replication.factor=-1")
	sink["errors.deadletterqueue.topic.replication.factor"] = "-1"
	w.Put("out", sink)
	shows := func(path, want string, hidden bool) {
		t.Helper()
		quoted, _ := json.Marshal(want) // a string always encodes
		harness.Eventually(t, func() string {
			harness.AppendLines(t, filepath.Join(in, "export.csv"), "2,Anna")
			_, body, _ := w.Try("GET", path, nil)
			if hidden && strings.Contains(body, "Anna") {
				t.Fatalf("%s shows a value: %s", path, body)
			}
			if !strings.Contains(body, strings.Trim(string(quoted), `"`)) {
				return path + ": " + body
			}
			return ""
		})
	}
	for _, path := range []string{"/connectors/in/tap", "/connectors/out/tap", "/connectors/out/dlq"} {
		shows(path, `{"id":"9","name":"xxxx"}`, true)
	}
	shows("/connectors/out/explain", `{id: "9", name: "xxxx"}`, true)
	shows("/errors", "Value (xxxx) was out of range", true)
	w.Put("out", harness.With(sink, commonconfig.DeadLetterPreview, "text"))
	shows("/connectors/out/dlq", `{"id":"2","name":"Anna"}`, false)
	w.Shutdown()
}
