package jvm

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

func numbersSource(name, topic string, extra ...string) map[string]string {
	return harness.With(map[string]string{"connector.class": harness.NumbersClass, "name": name, "topic": topic, "key.converter": "org.apache.kafka.connect.converters.LongConverter",
		"value.converter": harness.JSONConverter, "value.converter.schemas.enable": "false"}, extra...)
}

// TestJavaPlugins: REST answers for a connector in a jar as it does for others.
func TestJavaPlugins(t *testing.T) {
	harness.Parallel(t)
	path, addr := harness.NumbersPlugin(t), harness.EmbeddedBroker(t)
	w := harness.StartWorker(t, harness.PluginProps(t, addr, path))

	if got := w.Request(200, "GET", "/connector-plugins/Numbers/config", nil); !strings.Contains(got, `"name":"unit","type":"STRING","required":false`) || !strings.Contains(got, `"name":"tasks.max"`) {
		t.Errorf("the settings are %s", got)
	}
	bad := numbersSource("bad", "t", "count", "0", "secret", "hush hush")
	got := w.Request(200, "PUT", "/connector-plugins/Numbers/config/validate", bad)
	for _, want := range []string{`"error_count":1`, "Invalid value 0 for configuration count: Value must be at least 1", "pears of t", `"groups":["Common"`, `"Numbers"`} {
		if !strings.Contains(got, want) {
			t.Errorf("the validation has no %s: %s", want, got)
		}
	}
	if strings.Contains(got, "hush") {
		t.Error("the validation shows a password")
	}
	if got := w.Request(400, "PUT", harness.ConnectorPath("bad")+"/config", bad); !strings.Contains(got, "Value must be at least 1") {
		t.Errorf("a bad configuration answers %s", got)
	}

	w.Put("limited", numbersSource("limited", "orders", "count", "1", "troupe.allowed.topics", "orders",
		"transforms", "r", "transforms.r.type", "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.r.regex", ".+", "transforms.r.replacement", "payroll"))
	w.WaitTrace("limited", "RUNNING FAILED", "the topic payroll is outside")
	w.Request(204, "DELETE", harness.ConnectorPath("limited"), nil)

	name := harness.Unique("numbers")
	w.Put(name, numbersSource(name, name, "count", "3000"))
	tail := harness.NewTopicReader(t, addr, name)
	if got := string(tail.Await(3000)[2999].Value); got != `{"n":2999,"text":"number 2999","at":2999}` {
		t.Errorf("the last record is %s", got)
	}
	w.WaitState(name, "RUNNING RUNNING")
	w.Request(202, "PUT", harness.ConnectorPath(name)+"/pause", nil)
	w.WaitState(name, "PAUSED PAUSED")
	w.Request(204, "PUT", harness.ConnectorPath(name)+"/stop", nil)
	w.WaitState(name, "STOPPED")
	stored := `{"offsets":[{"partition":{"part":"0"},"offset":{"n":2999}}]}`
	if got := w.Request(200, "GET", harness.ConnectorPath(name)+"/offsets", nil); got != stored {
		t.Errorf("the offsets are %s", got)
	}
	if got := w.Request(500, "PATCH", harness.ConnectorPath(name)+"/offsets", `{"offsets":[{"partition":{"x":"0"},"offset":{"n":1}}]}`); !strings.Contains(got, "no such partition: {x=0}") {
		t.Errorf("the plugin does not refuse an offset: %s", got)
	}
	if got := w.Request(200, "PATCH", harness.ConnectorPath(name)+"/offsets", strings.Replace(stored, "2999", "2989", 1)); !strings.Contains(got, "altered successfully") {
		t.Errorf("changing offsets answers %s", got)
	}
	w.Request(202, "PUT", harness.ConnectorPath(name)+"/resume", nil)
	if got := string(tail.Await(3010)[3000].Value); !strings.Contains(got, `"n":2990,`) {
		t.Errorf("it goes on with %s", got)
	}

	// A sink that can write no record: each is in the dead letter queue before its offset is committed.
	sink := map[string]string{"connector.class": "troupe.test.Collect", "topics": name, "trouble": "errant", "key.converter": "org.apache.kafka.connect.converters.LongConverter",
		"value.converter": harness.JSONConverter, "value.converter.schemas.enable": "false", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": name + "-dead",
		"errors.deadletterqueue.topic.replication.factor": "1", "errors.deadletterqueue.context.headers.enable": "true"}
	w.Put(name+"-sink", sink)
	dead := harness.NewTopicReader(t, addr, name+"-dead").Await(3010)
	if class := harness.HeadersOf(dead[3009])["__connect.errors.exception.class.name"]; string(dead[3009].Value) != string(tail.Records[3009].Value) || class != "java.lang.IllegalStateException" {
		t.Errorf("the last dead letter is %s because of %s", dead[3009].Value, class)
	}
	w.Request(204, "PUT", harness.ConnectorPath(name+"-sink")+"/stop", nil)
	w.WaitState(name+"-sink", "STOPPED")
	// The plugin says that the last record is not safe.
	committed := fmt.Sprintf(`{"offsets":[{"partition":{"kafka_partition":0,"kafka_topic":"%s"},"offset":{"kafka_offset":3009}}]}`, name)
	if got := w.Request(200, "GET", harness.ConnectorPath(name+"-sink")+"/offsets", nil); got != committed {
		t.Errorf("the sink's offsets are %s", got)
	}
	if got := w.Request(500, "PATCH", harness.ConnectorPath(name+"-sink")+"/offsets", strings.Replace(committed, "3009", "13", 1)); !strings.Contains(got, "13 is no offset for ["+name+"-0]") {
		t.Errorf("the plugin does not refuse an offset: %s", got)
	}

	for trouble, texts := range map[string][]string{
		"start": {"java.lang.IllegalArgumentException: this setting is bad", "Caused by: java.lang.RuntimeException: for a reason", "at troupe.test.NumbersTask.start(NumbersTask.java:"},
		"exit":  {"System.exit, at troupe.test.NumbersTask.start(NumbersTask.java:"},
	} {
		w.Put(trouble, numbersSource(trouble, "t", "trouble", trouble, "plugin.host.isolation", "connector"))
		w.WaitTrace(trouble, "RUNNING FAILED", texts...)
	}
	w.WaitState(name, "RUNNING RUNNING") // in a JVM of its own
	w.Shutdown()
}

// TestJavaMissing: without Java the worker runs, and a connector that needs it says so.
func TestJavaMissing(t *testing.T) {
	harness.Parallel(t)
	path, addr := harness.NumbersPlugin(t), harness.EmbeddedBroker(t)
	props := harness.PluginProps(t, addr, path)
	props["plugin.host.java"] = filepath.Join(path, "no-java")
	w := harness.StartWorker(t, props)
	name := harness.Unique("numbers")
	w.Put(name, numbersSource(name, name))
	w.WaitTrace(name, "FAILED", fmt.Sprintf("The plugin needs Java 17 or later, and there is none at %s, which plugin.host.java says", props["plugin.host.java"]))
	w.Shutdown()
}
