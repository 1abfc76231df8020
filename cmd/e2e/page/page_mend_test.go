package page

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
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
	nobody := tcptest.FreeAddr(t)
	const text = "org.apache.kafka.connect.storage.StringConverter"
	broken := []struct {
		name           string
		config         []string
		cause, stage   string // what the page says, and marks
		setting, value string // the cure
	}{
		{"folder", []string{"file", filepath.Join(dir, "no", "out")}, "no/out.*no such file or directory", "connector", "file", filepath.Join(dir, "folder")},
		{"transform", []string{"transforms", "t", "transforms.t.type", castValue, "transforms.t.spec", "int8"}, "out of range.*Edit transforms.t", "transforms.t", "transforms.t.spec", "string"},
		{"converter", []string{"value.converter", harness.JSONConverter}, "value.converter.*StringConverter", "converter", "value.converter", text},
		{"avro", []string{"value.converter", "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url", "http://" + nobody}, "value.converter.*StringConverter", "converter", "value.converter", text},
		{"topic", []string{"topics", topic + "-typo", "consumer.override.allow.auto.create.topics", "false"}, "-typo.*does not exist", "", "topics", topic},
		{"offset", []string{"consumer.override.auto.offset.reset", "none"}, "no reset policy", "topic", "consumer.override.auto.offset.reset", "earliest"},
		{"place", []string{"placement.require", "zone=z9"}, "placement.require=zone=z9 is not met", "", "placement.require", ""},
		{"skips", []string{"value.converter", harness.JSONConverter, "errors.tolerance", "all"}, "skipped.*value.converter", "converter", "value.converter", text},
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
			b.See(".row", `(FAILED|RESTARTING|WAITING|INCOMPLETE)\s+`+topic+k.name)
			b.Click(topic + k.name)
			b.See(".diagnosis", k.cause)
			if k.stage != "" {
				b.See(".pipeline .failed", "^"+k.stage)
			}
			b.Click("Edit")
			b.Type("Find or add a setting", k.setting)
			b.Type(k.setting, k.value)
			b.Click("Apply")
			if k.name == "skips" { // the skipped records are still missing
				b.See("output", "Applied; INCOMPLETE after")
			} else {
				b.See("output", "Applied; RUNNING after")
			}
		})
	}
	t.Run("unreachable registry", func(t *testing.T) { blamesConverter(t, b.In(t), c, nobody) })
	t.Run("markup in a record", func(t *testing.T) { keepsRecordText(t, b.In(t), c) })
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

// blamesConverter checks that a schema registry that is unreachable marks the converter, and not the connector.
func blamesConverter(t *testing.T, b *browsertest.Browser, c *harness.Cluster, registry string) {
	name := harness.Unique("registry")
	harness.CreateTopic(t, c.Addr, name, 1)
	harness.ProduceLines(t, c.Addr, name, "\x00\x00\x00\x00\x01\x02") // a value with the schema id 1
	c.Nodes[0].Put(name, harness.FileSink(name, filepath.Join(t.TempDir(), "out"), name,
		"value.converter", "io.confluent.connect.avro.AvroConverter",
		"value.converter.schema.registry.url", "http://"+registry))
	visit(b, name)
	b.See(".diagnosis .cause", registry)
	b.See(".pipeline .failed", `^converter.*AvroConverter`)
}

// keepsRecordText follows a record with markup through the views that quote it. On the way it applies a cure with its
// button.
func keepsRecordText(t *testing.T, b *browsertest.Browser, c *harness.Cluster) {
	const markup = `<img src=x onerror=console.error(1)>`
	name, file := harness.Unique("markup"), filepath.Join(t.TempDir(), "out")
	harness.CreateTopic(t, c.Addr, name, 1)
	harness.ProduceLines(t, c.Addr, name, markup, "7")
	c.Nodes[0].Put(name, harness.FileSink(name, file, name,
		"transforms", "t", "transforms.t.type", castValue, "transforms.t.spec", "int8",
		"tap.preview", "text", "errors.deadletterqueue.preview", "text"))
	seeAsText := func(selector string) {
		b.See(selector, regexp.QuoteMeta(markup))
		b.Until(`!document.querySelector('main img')`)
	}
	visit(b, name)
	b.Click("Trace")
	seeAsText("pre")
	if q := b.Confirm("Review and apply", true); !strings.Contains(q, name+"-dlq") {
		t.Errorf("it asks %q", q)
	}
	harness.WaitFile(t, file, []string{"7"})
	b.Click("Dead letters")
	seeAsText(".preview")
	b.Click("Logs")
	seeAsText(".logs")
}
