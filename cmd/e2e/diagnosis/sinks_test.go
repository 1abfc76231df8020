package diagnosis

import (
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	transforms = "org.apache.kafka.connect.transforms."
	avro       = "io.confluent.connect.avro.AvroConverter"
	queue      = "errors.deadletterqueue.topic.name"
)

var (
	abc       = []string{"a", "b", "c"}
	objects   = []string{`{"id":1}`, `{"id":2}`, `{"id":3}`}
	plainJSON = []string{"value.converter", harness.JSONConverter, "value.converter.schemas.enable", "false"}
	castToInt = []string{"transforms", "t", "transforms.t.type", transforms + "Cast$Value", "transforms.t.spec", "int8"}
	// dropAll is meant to drop tombstones, and drops all other records.
	dropAll = []string{"transforms", "keep,drop", "transforms.keep.type", transforms + "InsertHeader",
		"transforms.keep.header", "h", "transforms.keep.value.literal", "v",
		"transforms.drop.type", transforms + "Filter", "transforms.drop.predicate", "p", "transforms.drop.negate", "true",
		"predicates", "p", "predicates.p.type", transforms + "predicates.RecordIsTombstone"}
	noTopicCreation = []string{"consumer.override.allow.auto.create.topics", "false"}
)

// sink returns a FileStreamSink whose topic has the records. nil creates no topic.
func (c *subject) sink(records []string, settings ...string) map[string]string {
	if records != nil {
		c.topic(records...)
	}
	return harness.FileSink(c.name, c.path("out"), c.name, settings...)
}

func sink(records []string, settings ...string) func(*subject) map[string]string {
	return func(c *subject) map[string]string { return c.sink(records, settings...) }
}

func jsonSink(records []string, settings ...string) func(*subject) map[string]string {
	return sink(records, append([]string{"connector.class", "JsonLinesSink"}, settings...)...)
}

func request(status int, action string) func(*subject) {
	return func(c *subject) { c.worker.Request(status, "PUT", harness.ConnectorPath(c.name)+"/"+action, nil) }
}

func produce(values ...string) func(*subject) { return func(c *subject) { c.produce(values...) } }

// dropsTombstone produces a tombstone, and waits until the sink has dropped it and is healthy.
func dropsTombstone(c *subject) {
	harness.ProduceRecords(c.t, c.broker, &kgo.Record{Topic: c.name})
	harness.Eventually(c.t, func() string {
		if e := c.explain(); !e.Healthy || !strings.HasSuffix(e.Summary, "Transforms have dropped 1 record.") {
			return "it is " + e.Health + ": " + e.Summary
		}
		return ""
	})
}

var sinkRows = []row{
	{name: "directory-missing",
		create: func(c *subject) map[string]string { return c.sink(abc, "file", c.path("dir/out")) },
		health: "FAILED", cause: advice.NotFound, stage: "connector", text: `dir/out.*no such file or directory`,
		cures:   []cure{restartAfter(func(c *subject) { must(c.t, os.Mkdir(c.path("dir"), 0o755)) })},
		arrived: func(c *subject) { harness.WaitFile(c.t, c.path("dir/out"), abc) }},
	{name: "path-misspelled",
		create: func(c *subject) map[string]string { return c.sink(abc, "file", c.path("typo/out")) },
		health: "FAILED", cause: advice.NotFound, stage: "connector", text: `typo/out.*no such file or directory`,
		cures: []cure{editTo("file", func(c *subject) string { return c.path("out") })}, arrived: fileHas(abc...)},
	{name: "text-read-as-json", create: sink(abc, plainJSON...),
		health: "FAILED", cause: advice.WrongFormat, stage: "value.converter", text: `^value.converter is Json.*plain text`,
		cures: []cure{set("value.converter")}, arrived: fileHas(abc...)},
	{name: "json-without-schema", create: jsonSink(objects, "value.converter", harness.JSONConverter),
		health: "FAILED", cause: advice.WrongFormat, stage: "value.converter", text: `JSON text without a schema`,
		cures: []cure{set("value.converter.schemas.enable")}, arrived: fileHas(objects...)},
	{name: "json-read-as-avro",
		create: func(c *subject) map[string]string {
			return jsonSink(objects, "value.converter", avro, "value.converter.schema.registry.url", c.registry)(c)
		},
		health: "FAILED", cause: advice.WrongFormat, stage: "value.converter", text: `^value.converter is Avro.*JSON text`,
		cures: []cure{set("value.converter")}, arrived: fileHas(objects...)},
	{name: "key-format",
		create: func(c *subject) map[string]string {
			config := c.sink([]string{}, "key.converter", harness.JSONConverter)
			var records []*kgo.Record
			for _, v := range abc {
				records = append(records, &kgo.Record{Topic: c.name, Key: []byte("key-" + v), Value: []byte(v)})
			}
			harness.ProduceRecords(c.t, c.broker, records...)
			return config
		},
		health: "FAILED", cause: advice.WrongFormat, stage: "key.converter", text: `^key.converter is Json.*plain text`,
		cures: []cure{set("key.converter")}, arrived: fileHas(abc...)},
	{name: "one-bad-record", create: jsonSink(slices.Insert(slices.Clone(objects), 2, "id=8"), plainJSON...),
		health: "FAILED", cause: advice.BadRecord, stage: "value.converter", text: `plain text, unlike other records`,
		queueFirst: true,
		cures:      []cure{set(queue)}, arrived: all(fileHas(objects...), topicHas("-dlq", "id=8")), remains: "SKIPPING"},
	{name: "first-record-bad", create: jsonSink(append([]string{"id=0"}, objects...), plainJSON...),
		health: "FAILED", cause: advice.BadRecord, stage: "value.converter", text: `plain text`,
		cures: []cure{set(queue)}, arrived: all(fileHas(objects...), topicHas("-dlq", "id=0")), remains: "SKIPPING"},
	{name: "transform-fails", create: sink(abc, castToInt...),
		health: "FAILED", cause: advice.BadRecord, stage: "transforms.t", text: `^Value .* was out of range`,
		cures: []cure{edit("transforms.t.spec", "string")}, arrived: fileHas(abc...)},
	{name: "sink-filters-all", create: sink(abc, dropAll...),
		health: "FILTERING", cause: advice.Filtered, stage: "transforms.drop",
		text:  `^transforms.drop has dropped every record: 3 read`,
		cures: []cure{edit("transforms.drop.negate", "false")}, arrived: all(restarted, produce("d"), fileHas("d"))},
	// The filter has passed a record, so it is healthy after a resume, but not after its change.
	{name: "filter-changed", create: sink(abc, append(slices.Clone(dropAll), "transforms.drop.negate", "false")...),
		then: all(fileHas(abc...), request(204, "stop"), func(c *subject) { c.worker.WaitState(c.name, "STOPPED") },
			request(202, "resume"), dropsTombstone, func(c *subject) {
				c.shell("troupe set " + c.name + " transforms.drop.negate=true")
			}, restarted, produce("d")),
		health: "FILTERING", cause: advice.Filtered, stage: "transforms.drop",
		text:    `^transforms.drop has dropped every record: 1 read`,
		cures:   []cure{edit("transforms.drop.negate", "false")},
		arrived: all(restarted, produce("e"), fileHas("a", "b", "c", "e"))},
	{name: "topic-misspelled",
		create: func(c *subject) map[string]string {
			return c.sink(abc, append([]string{"topics", strings.Replace(c.name, "topic", "tpoic", 1)}, noTopicCreation...)...)
		},
		health: "WAITING", cause: advice.MissingTopic, stage: "kafka", text: `tpoic.*did you mean .*topic-misspelled`,
		cures: []cure{set("topics")}, arrived: fileHas(abc...)},
	{name: "topic-absent", create: sink(nil, noTopicCreation...),
		health: "WAITING", cause: advice.MissingTopic, stage: "kafka", text: `topic-absent .*does not exist`,
		cures: []cure{outside(func(c *subject) { c.topic(abc...) })}, arrived: fileHas(abc...)},
	{name: "regex-unmatched",
		create: func(c *subject) map[string]string {
			return c.sink(abc, "topics", "", "topics.regex", c.prefix+"-regex")
		},
		health: "WAITING", cause: advice.NoMatch, stage: "kafka", text: `^topics.regex=.* matches no topic.*regex-unmatched`,
		cures:   []cure{editTo("topics.regex", func(c *subject) string { return c.prefix + "-regex.*" })},
		arrived: fileHas(abc...)},
	{name: "no-offset", create: sink(abc, "consumer.override.auto.offset.reset", "none"),
		health: "FAILED", cause: advice.ConsumerGroup, stage: "kafka", text: `no reset policy`,
		cures: []cure{set("consumer.override.auto.offset.reset")}, arrived: fileHas(abc...)},
	{name: "broker-unreachable",
		create: func(c *subject) map[string]string {
			return c.sink(abc, "consumer.override.bootstrap.servers", c.closed)
		},
		health: "WAITING|RESTARTING", cause: advice.Unreachable, stage: "kafka", text: `127.0.0.1:\d+.*refused`,
		cures:   []cure{editTo("consumer.override.bootstrap.servers", func(c *subject) string { return c.broker })},
		arrived: fileHas(abc...)},
	{name: "no-node-fits", create: sink(abc, "placement.require", "zone=z9"),
		health: "FAILED", cause: advice.Placement, text: `placement.require=zone=z9 is not met`,
		cures: []cure{edit("placement.require", "")}, arrived: fileHas(abc...)},
	{name: "queue-replicas",
		create: func(c *subject) map[string]string {
			return c.sink(abc, "errors.tolerance", "all", queue, c.name+"-dlq")
		},
		health: "FAILED|RESTARTING", cause: advice.DeadLetterQueue, stage: "dlq",
		text:  `^errors.deadletterqueue.topic.replication.factor is 3`,
		cures: []cure{set("errors.deadletterqueue.topic.replication.factor")}, arrived: fileHas(abc...)},
	{name: "skips-without-queue",
		create: jsonSink([]string{objects[0], "id=8"}, append([]string{"errors.tolerance", "all"}, plainJSON...)...),
		health: "INCOMPLETE", cause: advice.DataLoss, stage: "value.converter",
		text:       `^Records of \S+ were skipped because they failed in value.converter`,
		queueFirst: true,
		cures:      []cure{set(queue)},
		arrived: all(dismiss("records_skipped"), restarted, produce("id=9", objects[1]), fileHas(objects[:2]...),
			topicHas("-dlq", "id=9")),
		remains: "SKIPPING"},
	{name: "letters-await-replay",
		create: func(c *subject) map[string]string {
			return c.sink(abc, append([]string{"errors.tolerance", "all", queue, c.name + "-dlq",
				"errors.deadletterqueue.topic.replication.factor", "1"}, castToInt...)...)
		},
		health: "SKIPPING", cause: advice.BadRecord, stage: "transforms.t", text: `^3 dead-letter records await replay`,
		cures: []cure{edit("transforms.t.spec", "string"), {action: advice.ActionReplay}}, arrived: fileHas(abc...)},
	{name: "paused", create: sink([]string{}),
		then:   all(request(202, "pause"), func(c *subject) { c.worker.WaitState(c.name, "PAUSED PAUSED") }, produce(abc...)),
		health: "PAUSED", cause: advice.Requested, text: `paused on request`,
		cures: []cure{{action: advice.ActionResume}}, arrived: fileHas(abc...)},
	{name: "throttled", create: sink(harness.NumberedLines("n", 0, 2000), "throttle.records.per.second", "1"),
		health: "THROTTLED", cause: advice.Throttled, text: `^throttle.records.per.second=1`,
		cures:   []cure{edit("throttle.records.per.second", "100000")},
		arrived: fileHas(harness.NumberedLines("n", 0, 2000)...)},
}
