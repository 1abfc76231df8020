package topiclimit

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/namepattern"
)

const (
	prefixSetting = "topic.prefix"
	signalSetting = "signal.kafka.topic"
)

// directSettings name topics that the worker or a plugin's own client uses without any transform.
var directSettings = []string{commonconfig.DeadLetterTopic, "offsets.storage.topic", signalSetting,
	"schema.history.internal.kafka.topic", "database.history.kafka.topic", "iceberg.control.topic",
	"reporter.result.topic.name", "reporter.error.topic.name", "mongo." + commonconfig.DeadLetterTopic}

// recordSettings name the topics of a source's records, which transforms can change.
var recordSettings = []string{"topic", "kafka.topic", "notification.sink.topic.name"}

// groupSuffixes end the settings that name consumer groups.
var groupSuffixes = []string{"consumer.override.group.id", "consumer.group.id", "kafka.group.id", "kafka.groupId",
	"connect.group-id", "control.group-id"}

// Violations returns an error for each setting of a resolved configuration that selects a topic or a consumer group
// outside the configuration's limit. Tasks check the topics that come from records or from topics.regex.
func Violations(config map[string]string, kind connectors.Kind) map[string]error {
	l := Of(config)
	if !l.Active() {
		return nil
	}
	value := func(name string) string { return strings.TrimSpace(config[name]) }
	out, settings := make(map[string]error), directSettings
	if kind == connectors.SinkKind {
		settings = slices.Concat(settings, []string{"topics"})
	} else if value("transforms") == "" {
		settings = slices.Concat(settings, recordSettings)
		if value("topic.naming.strategy")+value("topic.namespace.map")+value("topic.mapper") == "" {
			prefix := value(prefixSetting)
			if prefix == "" && strings.Contains(value("connector.class"), "MongoSource") {
				prefix = value("database")
			}
			out[prefixSetting] = l.checkPrefix(prefix)
		}
		if interval, _ := strconv.Atoi(value("heartbeat.interval.ms")); interval > 0 {
			settings = append(settings, "heartbeat.topic.name")
		}
	}
	for _, name := range settings {
		topics := commonconfig.List(config[name])
		if i := slices.IndexFunc(topics, func(topic string) bool { return !l.Allows(topic) }); i >= 0 {
			out[name] = l.Check(topics[i])
		}
	}
	channels := commonconfig.List(strings.ToLower(config["signal.enabled.channels"]))
	if value(signalSetting) == "" && slices.Contains(channels, "kafka") {
		out[signalSetting] = l.Check(value(prefixSetting) + "-signal")
	}
	for name := range config {
		isGroup := slices.ContainsFunc(groupSuffixes, func(s string) bool { return strings.HasSuffix(name, s) })
		if group := value(name); isGroup && group != "" && group != "connect-"+config["name"] {
			out[name] = l.CheckGroup(group)
		}
	}
	maps.DeleteFunc(out, func(_ string, err error) bool { return err == nil })
	return out
}

// checkPrefix returns an error if the limit allows no topic that starts with prefix.
func (l Limit) checkPrefix(prefix string) error {
	for _, p := range l.Patterns {
		for end := range len(p) + 1 {
			if namepattern.Match(p[:end], prefix) {
				return nil
			}
		}
	}
	return l.refusal("every topic that starts with " + prefix)
}

// Covers reports whether the connector with this configuration can use only topics that the limit allows.
func (l Limit) Covers(config map[string]string, kind connectors.Kind) bool {
	outside := func(inner string) bool {
		return !slices.ContainsFunc(l.Patterns, func(outer string) bool {
			// A ? would match the inner pattern's *, which stands for more than one character.
			undecided := strings.Contains(outer, "?") && strings.Contains(inner, All)
			return outer == inner || !undecided && namepattern.Match(outer, inner)
		})
	}
	if own := Of(config); !l.Active() || own.Active() && !slices.ContainsFunc(own.Patterns, outside) {
		return true
	}
	s := commonconfig.Parse(config)
	topics := append(s.Topics, commonconfig.List(s.DeadLetters.Topic)...)
	// CheckPatterns refuses references, whose values are unknown here.
	return kind == connectors.SinkKind && s.TopicsRegex == "" && CheckPatterns(topics) == nil &&
		!slices.ContainsFunc(topics, outside)
}
