package page

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

// TestPageMends breaks connectors in ten ways. The page names the cause of each, and each is mended
// there: the next record arrives.
func TestPageMends(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	c := harness.StartCluster(t, 1, "rest.ui.enable", "true")
	w, topic, dir := c.Nodes[0], harness.Unique("mend"), t.TempDir()
	harness.CreateTopic(t, c.Addr, topic, 1)
	harness.ProduceLines(t, c.Addr, topic, "no JSON")
	nobody := fmt.Sprintf("127.0.0.1:%d", harness.FreePort(t))
	const text = "org.apache.kafka.connect.storage.StringConverter"
	broken := []struct {
		name           string
		config         []string
		cause, stage   string // what the page says, and marks
		setting, value string // the cure
	}{
		{"folder", []string{"file", filepath.Join(dir, "no", "out")}, "no/out.*no such file or directory", "connector", "file", filepath.Join(dir, "folder")},
		{"transform", []string{"transforms", "t", "transforms.t.type", castValue, "transforms.t.spec", "int8"}, "no JSON.*Edit transforms.t", "transforms.t", "transforms.t.spec", "string"},
		{"converter", []string{"value.converter", harness.JSONConverter}, "Set value.converter=" + text, "converter", "value.converter", text},
		{"avro", []string{"value.converter", "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url", "http://" + nobody}, "Set value.converter=" + text, "converter", "value.converter", text},
		{"topic", []string{"topics", topic + "-typo", "consumer.override.allow.auto.create.topics", "false"}, "-typo.*does not exist", "", "topics", topic},
		{"offset", []string{"consumer.override.auto.offset.reset", "none"}, "no reset policy", "topic", "consumer.override.auto.offset.reset", "earliest"},
		{"place", []string{"placement.require", "zone=z9"}, "placement.require=zone=z9 is not met", "", "placement.require", ""},
		{"skips", []string{"value.converter", harness.JSONConverter, "errors.tolerance", "all"}, "skipped.*Edit value.converter", "converter", "value.converter", text},
		{"letters", []string{"errors.tolerance", "all", "errors.deadletterqueue.topic.name", topic + "-dead"}, "replication", "", "errors.deadletterqueue.topic.replication.factor", "1"},
		{"broker", []string{"consumer.override.bootstrap.servers", nobody}, nobody, "", "consumer.override.bootstrap.servers", ""},
	}
	for _, k := range broken {
		w.Put(topic+k.name, harness.FileSink(topic+k.name, filepath.Join(dir, k.name), topic, k.config...))
	}
	b.Open(w.URL + "/ui/")
	for _, k := range broken {
		t.Run(k.name, func(t *testing.T) {
			b := b.In(t)
			b.Click("Connectors")
			b.See(".row", `(FAILED|RESTARTING|WAITING|SKIPPING)\s+`+topic+k.name)
			b.Click(topic + k.name)
			b.See(".diagnosis", k.cause)
			if k.stage != "" {
				b.See(".pipeline .failed", "^"+k.stage)
			}
			b.Click("Edit")
			b.Type("Find or add a setting", k.setting)
			b.Type(k.setting, k.value)
			b.Click("Apply")
			b.See("output", "Applied; RUNNING after")
		})
	}
	harness.ProduceLines(t, c.Addr, topic, "mended")
	harness.Eventually(t, func() string {
		for _, k := range broken {
			if !slices.Contains(harness.FileLines(filepath.Join(dir, k.name)), "mended") {
				return k.name + " has not written the record"
			}
		}
		return ""
	})
}
