package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// TestRestrictions turns the restrictions on under connectors that were stored without them.
func TestRestrictions(t *testing.T) {
	harness.Parallel(t)
	const outside = "outside the folders that connectors may"
	broker, data, input, private := harness.EmbeddedBroker(t), t.TempDir(), t.TempDir(), t.TempDir()
	link := func(target, name string) {
		t.Helper()
		if err := os.Symlink(target, name); err != nil {
			t.Fatal(err)
		}
	}
	topic, secret := harness.Unique("confined"), filepath.Join(private, "secret.csv")
	harness.AppendLines(t, secret, "password=hunter22", "hunter22")
	props := harness.DistributedProps(t, broker, "config.providers", "file,dir",
		"key.converter", "StringConverter", "value.converter", "StringConverter",
		"config.providers.file.class", "File", "config.providers.dir.class", "Directory")
	w := harness.StartWorker(t, props)
	w.Put("probe", map[string]string{"connector.class": "ProbeSink", "topics": topic})
	w.Put("outside", harness.FileSink("outside", filepath.Join(private, "out"), topic))
	w.Put("transform", harness.FileSink("transform", filepath.Join(data, "t"), topic,
		"transforms", "f", "transforms.f.type", "org.apache.kafka.connect.transforms.Filter"))
	for _, name := range []string{"probe", "outside", "transform"} {
		w.WaitState(name, "RUNNING RUNNING")
	}
	w.Shutdown()

	harness.AppendLines(t, filepath.Join(private, "worker.properties"), "id=own-client")
	w = harness.StartWorker(t, harness.With(props, "plugin.deny", "troupe.probe.*,Filter,NoSuch",
		"connector.allowed.paths", data, "connector.allowed.read.paths", input,
		"client.id", "${file:"+private+"/worker.properties:id}"))
	w.WaitLog("lists NoSuch, which matches no installed plugin")
	w.WaitTrace("probe", "FAILED FAILED", "ProbeSinkConnector is denied by the worker's plugin.deny")
	w.WaitTrace("transform", "FAILED FAILED", "Filter is denied", "transforms.f.type")
	w.WaitTrace("outside", "FAILED FAILED", outside+" write to: "+data)
	if list := w.Request(200, "GET", "/connector-plugins?connectorsOnly=false", nil); strings.Contains(list, "Probe") {
		t.Errorf("a denied plugin is listed: %s", list)
	}
	for _, config := range []map[string]string{
		harness.FileSource("x", secret, topic),
		harness.FileSink("x", filepath.Join(input, "out"), topic),
		harness.FileSource("x", filepath.Join(input, "in"), "${file:"+secret+":password}"),
		harness.FileSource("x", filepath.Join(input, "in"), "${dir:"+private+":secret.csv}"),
		{"connector.class": "JdbcSink", "topics": topic, "connection.url": "jdbc:sqlite:" + private + "/x.db"},
	} {
		if code, text, _ := w.Try("PUT", "/connectors/x/config", config); code < 400 || !strings.Contains(text, outside) {
			t.Errorf("%v: %d %s", config, code, text)
		}
	}

	in, out := filepath.Join(input, "in"), filepath.Join(data, "out")
	harness.AppendLines(t, in, "one", "two")
	w.Put("in", harness.FileSource("in", in, topic))
	w.Put("out", harness.FileSink("out", out, topic))
	harness.WaitFile(t, out, []string{"one", "two"})

	// Links that appear while the tasks run.
	rows := harness.Unique("rows")
	harness.AppendLines(t, filepath.Join(input, "a.csv"), "name", "ann")
	w.Put("rows", map[string]string{"connector.class": "CsvSource", "dir": input, "topic": rows})
	harness.TopicValues(t, broker, rows, 1)
	link(secret, filepath.Join(input, "b.csv"))
	w.WaitTrace("rows", "RUNNING FAILED", "b.csv has a symbolic link that leads "+outside)
	for _, path := range []string{in, out} {
		link(secret, path+".link")
		if err := os.Rename(path+".link", path); err != nil {
			t.Fatal(err)
		}
	}
	w.WaitTrace("in", "RUNNING FAILED", outside)
	harness.ProduceLines(t, broker, topic, "three")
	w.WaitTrace("out", "RUNNING FAILED", outside)
	if got := strings.Join(append(harness.TopicNow(t, broker, topic), harness.TopicNow(t, broker, rows)...), " "); strings.Contains(got, "hunter22") {
		t.Errorf("the topics have %s", got)
	}
	if got := harness.FileLines(secret); len(got) != 2 {
		t.Errorf("the private file has %q", got)
	}
	w.Shutdown()
}
