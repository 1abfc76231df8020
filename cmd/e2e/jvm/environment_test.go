package jvm

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestEnvironmentOfTheOldWorker starts a worker as a container would: from variables alone, with plugins and their
// libraries on CLASSPATH, and with options that suit only one JVM.
func TestEnvironmentOfTheOldWorker(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	props := harness.With(harness.PluginProps(t, addr, harness.NumbersPlugin(t)), "value.converter", plainText)
	log4j, _ := filepath.Glob(harness.FetchPlugin(t, "ch.qos.reload4j:reload4j:1.2.25:needs") + "/*/*.jar") // the pattern is valid
	classPath := append(log4j, buildFolder(t, "environment")+"/environment/*", buildFolder(t, "clients")+"/clients/*")
	env := []string{"CLASSPATH=" + strings.Join(classPath, string(filepath.ListSeparator)),
		"CONNECT_LOG4J_ROOT_LOGLEVEL=WARN", "KAFKA_HEAP_OPTS=-Xms3G",
		fmt.Sprintf("KAFKA_OPTS=-Dcom.sun.management.jmxremote.host=127.0.0.1 -Dcom.sun.management.jmxremote.port=%d "+
			"-Dcom.sun.management.jmxremote.authenticate=false -Dcom.sun.management.jmxremote.ssl=false",
			tcptest.FreePort(t))}
	for name, value := range props {
		env = append(env, "CONNECT_"+strings.ToUpper(strings.ReplaceAll(name, ".", "_"))+"="+value)
	}
	w := &harness.Worker{URL: props["listeners"],
		Command: harness.StartTroupe(t, kafkatest.ProcessSpec{Args: []string{"distributed"}, Env: env})}
	w.WaitReady()

	probe := func(name, needs string) {
		w.Put(name, harness.FileSource(name, textFile(t, "x"), name, "transforms", "p",
			"transforms.p.type", "troupe.environment.Probe", "transforms.p.needs", needs))
	}
	probe("probed", "troupe.clients.Stamp")
	if got := harness.TopicValues(t, addr, "probed", 1); got[0] != "2 GB" {
		t.Errorf("the heap's limit is %s", got[0])
	}
	w.Put("numbers", numbersSource("numbers", "numbers", "count", "1")) // in a second JVM
	harness.TopicValues(t, addr, "numbers", 1)
	w.WaitLog(`level=ERROR msg="by Log4j 1"`,
		`level=WARN msg="by Log4j 2\njava.lang.IllegalStateException: with a cause`)
	if strings.Contains(w.Log(), "Kafka Connect started") {
		t.Error("the root logger does not have the level WARN")
	}

	probe("lacking", "a.Driver")
	w.WaitTrace("lacking", "RUNNING FAILED", "a.Driver")
	report, _, code := harness.RunDoctorContext(harness.Context(t), t, env, "takeover")
	for _, want := range []string{"the variables of Confluent's image",
		"-Dcom.sun.management.jmxremote.port in KAFKA_OPTS",
		"ClassNotFoundException: a.Driver", "2 would run, 0 stay paused, 0 stay stopped, 1 cannot run",
		"No verdict covers"} {
		if code != harness.ExitNotAll || !strings.Contains(report, want) {
			t.Errorf("the doctor exits with %d and does not say %q:\n%s", code, want, report)
		}
	}
	w.Shutdown()
}

// TestJarsOfKafka3: with the old worker's jars, ReplaceField still obeys blacklist and interceptors run. Without
// them the doctor warns that the field would be written.
func TestJarsOfKafka3(t *testing.T) {
	harness.Parallel(t)
	libs := harness.FetchPlugin(t, "org.apache.kafka:connect-transforms:3.9.1:needs", "org.apache.kafka:connect-json:3.9.1")
	addr, notes := harness.EmbeddedBroker(t), filepath.Join(t.TempDir(), "notes")
	props := harness.With(harness.PluginProps(t, addr, buildFolder(t, "clients")), "value.converter", plainText)
	w := harness.StartWorker(t, harness.With(props, "plugin.host.libs", filepath.Join(libs, "connect-transforms")))
	const transforms = "org.apache.kafka.connect.transforms."
	w.Put("old", harness.FileSource("old", textFile(t, "secret"), "old", "transforms", "a,b,c",
		"transforms.a.type", transforms+"HoistField$Value", "transforms.a.field", "line",
		"transforms.b.type", transforms+"InsertField$Value", "transforms.b.topic.field", "topic",
		"transforms.c.type", transforms+"ReplaceField$Value", "transforms.c.blacklist", "line",
		"producer.override.interceptor.classes", "troupe.clients.Stamp", "producer.override.notes", notes))
	if got := harness.TopicValues(t, addr, "old", 1); got[0] != "Struct{topic=old}!" {
		t.Errorf("the value is %s", got[0])
	}
	harness.WaitFile(t, notes, []string{"0 true null"})
	w.Shutdown()
	report, _, code := harness.RunDoctor(t, harness.Timeout, "takeover", harness.WriteProps(t, props))
	if code != harness.ExitNotAll || !strings.Contains(report, "rename it to transforms.c.exclude") {
		t.Errorf("the doctor exits with %d:\n%s", code, report)
	}
}
