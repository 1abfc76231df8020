package topiclimit

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
)

const sink, source = connectors.SinkKind, connectors.SourceKind

func configOf(text string) map[string]string {
	config := map[string]string{"name": "c"}
	for field := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(field, "=")
		config[name] = value
	}
	return config
}

func TestViolations(t *testing.T) {
	limit := Limit{Patterns: []string{"orders.*", "eu?"}}
	for _, c := range []struct {
		kind         connectors.Kind
		config, want string
	}{
		{sink, "topics=orders.a,eu1 topic=x consumer.override.group.id=connect-c", ""},
		{sink, "topics=orders.a,orders", "topics"},
		{sink, "consumer.override.group.id=orders.readers", ""},
		{sink, "consumer.override.group.id=payroll", "consumer.override.group.id"},
		{sink, "iceberg.control.topic=x", "iceberg.control.topic"},
		{source, "topics=.* topic.prefix=orders", ""},
		{source, "topic.prefix=orders.eu.", ""},
		{source, "connector.class=MongoSourceConnector database=shop", "topic.prefix"},
		{source, "connector.class=MongoSourceConnector database=shop topic.prefix=orders heartbeat.topic.name=x", ""},
		{source, "heartbeat.interval.ms=1 heartbeat.topic.name=x", "heartbeat.topic.name"},
		{source, "topic.prefix=eu12 topic=x", "topic topic.prefix"},
		{source, "topic.prefix=x topic=x transforms=route", ""},
		{source, "schema.history.internal.kafka.topic=x transforms=route", "schema.history.internal.kafka.topic"},
		{source, "topic.prefix=orders signal.enabled.channels=source,Kafka", "signal.kafka.topic"},
		{source, "signal.enabled.channels=kafka signal.kafka.topic=eu1 signal.kafka.groupId=x", "signal.kafka.groupId"},
	} {
		got := slices.Sorted(maps.Keys(Violations(limit.Apply(configOf(c.config)), c.kind)))
		if strings.Join(got, " ") != c.want || len(Violations(configOf(c.config), c.kind)) > 0 {
			t.Errorf("%s: got %q, want %q, and none without a limit", c.config, got, c.want)
		}
	}
}

func TestCovers(t *testing.T) {
	limit := Limit{Patterns: []string{"orders.*", "eu?"}}
	for config, want := range map[string]bool{
		Setting + "=orders.a*,eu?": true, "topics=eu1,orders.a": true,
		Setting + "=eu*": false, Setting + "=*": false, "topics.regex=eu1": false, "topics=orders.${env:X}": false,
		"topics=eu1 errors.deadletterqueue.topic.name=x": false,
	} {
		if limit.Covers(configOf(config), sink) != want {
			t.Errorf("%s: want %v", config, want)
		}
	}
	if limit.Covers(configOf("topics=eu1"), source) {
		t.Error("a source without a limit is covered")
	}
}

func TestKeep(t *testing.T) {
	const zone, label = "placement.require=zone=a", ",troupe.topic.limits=true "
	const stored = zone + label + Setting + "=a " + RoleSetting + "=editor"
	for config, want := range map[string]string{
		zone: stored, stored: stored, zone + " " + Setting + "=a": stored,
		zone + " " + Setting + "=b":   zone + label + Setting + "=b",
		stored + " " + Setting + "=*": zone + " " + Setting + "=*",
	} {
		if got := Keep(configOf(stored), configOf(config)); !maps.Equal(got, configOf(want)) {
			t.Errorf("%s: got %v, want %s", config, got, want)
		}
	}
}
