package worker

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// TestInternalTopicsByCommand starts a worker that must not create its topics: it ends and
// names each, until the command has created them.
func TestInternalTopicsByCommand(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		props := harness.DistributedProps(t, addr, "internal.topics.automatic.creation.enable", "false")
		var all []string
		for _, setting := range []string{"offset.storage.topic", "config.storage.topic", "status.storage.topic"} {
			props[setting] = harness.Unique("topic")
			all = append(all, props[setting])
		}
		all = append(all, props["group.id"]+"-assignments")
		w := harness.Launch(t, "distributed", props)
		if code := w.WaitExit(harness.Timeout); code != harness.ExitTopics {
			t.Errorf("without topics it ends with code %d, want %d", code, harness.ExitTopics)
		}
		for _, topic := range all {
			w.WaitLog("Topic '" + topic + "' specified via the '")
		}
		file := harness.WriteProps(t, props)
		all = append(all, props["config.storage.topic"]+"-history")
		for _, says := range []string{"Created internal topic: ", "Internal topic already exists: "} {
			p := harness.RunTroupe(t, nil, "internal-topics", "create", "--worker-config", file)
			if code := p.WaitExit(harness.Timeout); code != 0 {
				t.Errorf("creating the topics ends with code %d", code)
			}
			for _, topic := range all {
				p.WaitLog(says + topic)
			}
		}
		harness.StartWorker(t, props).Shutdown()
	})
}

// TestAllowlist lets a connector override what the worker lists, and nothing else.
func TestAllowlist(t *testing.T) {
	harness.Parallel(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, harness.EmbeddedBroker(t), "connector.client.config.override.policy", "Allowlist",
		"connector.client.config.override.allowlist", "acks, linger.ms"))
	name := harness.Unique("source")
	config := harness.FileSource(name, filepath.Join(t.TempDir(), "in"), name, "producer.override.acks", "1", "producer.override.linger.ms", "3")
	w.Put(name, config)
	config["producer.override.batch.size"] = "5"
	if says := w.Request(400, "PUT", harness.ConnectorPath(name)+"/config", config); !strings.Contains(says, "The 'Allowlist' policy does not allow 'batch.size' to be overridden") {
		t.Errorf("got %s", says)
	}
	w.Shutdown()
}

// TestRepeatedElementsOfReleases starts a connector that was stored when lists could have
// an element twice or a blank one, and refuses the same configuration when it is sent.
func TestRepeatedElementsOfReleases(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	props := harness.DistributedProps(t, addr)
	harness.StartWorker(t, props).Shutdown() // creates the topics
	name, out := harness.Unique("sink"), filepath.Join(t.TempDir(), "out")
	config := harness.FileSink(name, out, name+","+name+",", "transforms", "h", "transforms.h.type", "DropHeaders", "transforms.h.headers", "a,,a",
		"connector.plugin.version", "4.1.0", "value.converter", "org.apache.kafka.connect.storage.StringConverter", "value.converter.plugin.version", "[4.1.0]")
	value, err := json.Marshal(map[string]any{"properties": config})
	if err != nil {
		t.Fatal(err)
	}
	stored := &kgo.Record{Topic: props["config.storage.topic"], Key: []byte("connector-" + name), Value: value}
	if err := harness.KafkaClient(t, addr).ProduceSync(t.Context(), stored).FirstErr(); err != nil {
		t.Fatal(err)
	}
	harness.ProduceLines(t, addr, name, "one", "two")
	w := harness.StartWorker(t, props)
	harness.Eventually(t, func() string {
		if got := harness.FileLines(out); !slices.Equal(got, []string{"one", "two"}) {
			return strings.Join(got, ",")
		}
		return ""
	})
	w.WaitLog("[topics transforms.h.headers]")
	says := w.Request(400, "PUT", harness.ConnectorPath(name)+"/config", config)
	for _, setting := range []string{"topics", "headers"} {
		if !strings.Contains(says, "Configuration '"+setting+"' values must not be duplicated.") {
			t.Errorf("got %s", says)
		}
	}
	w.Shutdown()
}
