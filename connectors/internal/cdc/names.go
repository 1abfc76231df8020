package cdc

import (
	"cmp"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/avroname"
)

var (
	namingStrategies = []string{
		"io.debezium.schema.SchemaTopicNamingStrategy", "io.debezium.schema.SchemaUnicodeTopicNamingStrategy",
		"io.debezium.schema.DefaultTopicNamingStrategy", "io.debezium.schema.DefaultUnicodeTopicNamingStrategy",
	}
	adjustments = []string{"none", "avro", "avro_unicode"}
)

const longestTopic = 249

// TableID names a table. Schema is PostgreSQL's schema, or the database of other servers.
type TableID struct{ Schema, Name string }

// String returns "schema.table", the form that filters match.
func (id TableID) String() string { return id.Schema + "." + id.Name }

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

func isAlphanumeric(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || isDigit(r) }

func inTopic(r rune) bool { return isAlphanumeric(r) || r == '.' || r == '_' || r == '-' }

// Topic returns the topic of a table's changes.
func (s *Settings) Topic(id TableID) string {
	topic, _ := s.topic(id)
	return topic
}

// topic also returns the name before illegal characters were replaced.
func (s *Settings) topic(id TableID) (topic, original string) {
	strategy := s.Values.Class("topic.naming.strategy")
	parts := []string{s.Prefix, id.Schema, id.Name}
	if s.Dialect.hasSchemas() && strings.Contains(strategy, ".Default") {
		parts = []string{s.Prefix, id.Name}
	}
	original = strings.Join(parts, s.Values.String("topic.delimiter"))
	escape := strings.Contains(strategy, "Unicode")
	topic = avroname.Rewrite(original, escape, func(_ int, r rune) bool { return inTopic(r) })
	return topic[:min(len(topic), longestTopic)], original
}

// NamedTopic returns the topic "<prefix>.<suffix>", or the prefix alone for an empty suffix.
func (s *Settings) NamedTopic(suffix string) string {
	if suffix == "" {
		return s.Prefix
	}
	return s.Prefix + "." + suffix
}

func (s *Settings) transactionTopic() string {
	return s.Prefix + s.Values.String("topic.delimiter") + s.Values.String("topic.transaction")
}

func (s *Settings) heartbeatTopic() string {
	prefix := cmp.Or(s.Values.String("topic.heartbeat.prefix"), s.Values.String("heartbeat.topics.prefix"))
	return cmp.Or(s.Values.String("topic.heartbeat.name"), prefix+s.Values.String("topic.delimiter")+s.Prefix)
}

// SchemaName applies schema.name.adjustment.mode.
func (s *Settings) SchemaName(name string) string {
	return avroname.Adjust(name, s.Mode("schema.name.adjustment.mode"), true)
}

func (s *Settings) fieldName(name string) string {
	return avroname.Adjust(name, s.Mode("field.name.adjustment.mode"), false)
}
