package diagnosis

import (
	"os"
	"strings"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
)

const ids = "id\n1\n2\n3\n"

var long = strings.Repeat("x", 3000)

// source returns a FileStreamSource whose file has the text.
func (c *subject) source(text string, settings ...string) map[string]string {
	c.topic()
	return harness.FileSource(c.name, c.write("in", text), c.name, settings...)
}

// csvSource returns a source that reads the connector's directory.
func (c *subject) csvSource() map[string]string {
	c.topic()
	return harness.With(map[string]string{"connector.class": "CsvSource", "dir": c.path("dir"), "topic": c.name,
		"columns": "id:int32"}, plainJSON...)
}

var sourceRows = []row{
	{name: "pattern-unmatched",
		create: func(c *subject) map[string]string {
			c.write("dir/EXPORT.CSV", ids)
			return c.csvSource()
		},
		health: "WAITING", cause: advice.NoMatch, stage: "connector", text: `^no file in .* matches \*\.csv.*EXPORT.CSV`,
		cures: []cure{edit("pattern", "*.CSV")}, arrived: topicHas("", objects...)},
	{name: "input-directory-missing", create: (*subject).csvSource,
		health: "RESTARTING", cause: advice.NotFound, stage: "connector", text: `missing\.dir`,
		cures: []cure{editTo("dir", func(c *subject) string {
			c.write("other/a.csv", ids)
			return c.path("other")
		})}, arrived: topicHas("", objects...)},
	{name: "input-file-missing",
		create: func(c *subject) map[string]string {
			config := c.source("")
			must(c.t, os.Remove(config["file"]))
			return config
		},
		health: "WAITING", cause: advice.NotFound, stage: "connector", text: `missing\.in`,
		cures: []cure{outside(func(c *subject) { c.write("in", "a\nb\nc\n") })}, arrived: topicHas("", abc...)},
	{name: "source-filters-all",
		create: func(c *subject) map[string]string { return c.source("a\nb\n", dropAll...) },
		health: "FILTERING", cause: advice.Filtered, stage: "transforms.drop",
		text:  `^transforms.drop has dropped every record: 2 read`,
		cures: []cure{edit("transforms.drop.negate", "false")},
		arrived: all(restarted, func(c *subject) { harness.AppendLines(c.t, c.path("in"), "c") },
			topicHas("", "c"))},
	{name: "field-misspelled",
		create: func(c *subject) map[string]string {
			c.write("dir/a.csv", ids)
			return harness.With(c.csvSource(), "transforms", "key", "transforms.key.type", transforms+"ValueToKey",
				"transforms.key.fields", "idd")
		},
		health: "FAILED", cause: advice.BadRecord, stage: "transforms.key", text: `^Field does not exist: idd`,
		cures: []cure{edit("transforms.key.fields", "id")}, arrived: topicHas("", objects...)},
	{name: "record-too-large",
		create: func(c *subject) map[string]string {
			return c.source(long+"\n", "producer.override.max.request.size", "2000")
		},
		health: "FAILED", cause: advice.BadRecord, stage: "kafka", text: `max.request.size`,
		cures: []cure{edit("producer.override.max.request.size", "100000")}, arrived: topicHas("", long)},
	{name: "registry-unreachable",
		create: func(c *subject) map[string]string {
			return c.source("a\n", "value.converter", avro, "value.converter.max.retries", "0",
				"value.converter.schema.registry.url", "http://"+c.closed)
		},
		health: "RESTARTING", cause: advice.Unreachable, stage: "value.converter", text: `schema registry.*refused`,
		cures:   []cure{editTo("value.converter.schema.registry.url", func(c *subject) string { return c.registry })},
		arrived: topicHas("", "\x00\x00\x00\x00\x01\x02a")}, // schema 1, and a string of one byte
}
