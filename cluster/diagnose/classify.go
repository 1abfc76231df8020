package diagnose

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/advice"
)

// phrases identify the cause of a problem that carries no advice: that of a Java plugin, a connector's instance or a
// node of an earlier release. The first row with a phrase in the text applies.
var phrases = []struct {
	cause advice.Cause
	any   []string
}{
	{advice.NoMatch, []string{"no file in ", "no table in ", "matches no topic"}}, // these list users' names
	{advice.UnresolvedReference, []string{"${", "config provider", "resolving the configuration"}},
	{advice.Placement, []string{"no node can take it", "placement.require"}},
	{advice.Throttled, []string{"holds records back"}},
	{advice.Kafka, []string{"holds its tasks", "has held its tasks", "has run no connectors"}},
	{advice.DeadLetterQueue, []string{"dead letter queue"}},
	{advice.ConsumerGroup, []string{"others hold the partitions", "no reset policy", "fenced_instance_id"}},
	{advice.MissingTopic, []string{"the brokers don't create it", "unknown_topic_or_partition"}},
	{advice.Authentication, []string{"authentication failed", "access denied for user", "login failed",
		"sasl_authentication_failed", "unauthorized", "invalid credentials", "authentication error"}},
	{advice.Permission, []string{"permission denied", "not authorized", "authorization_failed", "forbidden",
		"command denied", "read-only file system", "accessdenied"}},
	{advice.TLS, []string{"x509:", "tls: ", "certificate", "pkix path", "sslhandshake"}},
	{advice.Unreachable, []string{"connection refused", "no such host", "unreachable", "no route to host",
		"connection reset", "i/o timeout", "timed out", "could not be reached", "can't be reached",
		"cannot be reached", "unknownhost", "connection attempt failed", "communications link failure",
		"refused. check that"}},
	{advice.Slow, []string{"has not returned", "has been busy", "is stalled", "is locked by", "are held back"}},
	{advice.Configuration, []string{"for configuration ", "missing required configuration"}},
	{advice.NotFound, []string{"no such file", "does not exist", "doesn't exist", "not found", "is not there",
		"couldn't find", "is missing", "no such table"}},
	{advice.Kafka, []string{"kafka does not", "kafka has not", "transaction coordinator", "transactional id"}},
	{advice.Crash, []string{"panic: ", "outofmemoryerror", "nullpointerexception", "quarantine"}},
}

// classify returns the cause that a text suggests.
func classify(text string) advice.Cause {
	text = strings.ToLower(text)
	for _, row := range phrases {
		if slices.ContainsFunc(row.any, func(phrase string) bool { return hasPhrase(text, phrase) }) {
			return row.cause
		}
	}
	return advice.Other
}

// hasPhrase reports whether text has a phrase that does not continue a path or an identifier.
func hasPhrase(text, phrase string) bool {
	pieces := strings.Split(text, phrase)
	return slices.ContainsFunc(pieces[:len(pieces)-1], func(before string) bool {
		// Kafka's error codes, such as TOPIC_AUTHORIZATION_FAILED, are matched by their end.
		return strings.Contains(phrase, "_") || strings.TrimRight(before, "_-/") == before
	})
}

// The values of [cluster.Reason.Stage], besides the settings of converters and transforms.
const (
	stageConnector = "connector"
	stageKafka     = "kafka"
	stageQueue     = "dlq"
)

// converters maps the stages of failed records to the settings of the converters.
var converters = [][2]string{
	{"VALUE_CONVERTER", "value.converter"}, {"KEY_CONVERTER", "key.converter"}, {"HEADER_CONVERTER", "header.converter"},
}

// recordStage returns the part that failed on a record, or "" if several transforms are possible.
func (cfg configuration) recordStage(stage, class, text string) string {
	for _, c := range converters {
		if stage == c[0] {
			return c[1]
		}
	}
	switch stage {
	case "KAFKA_PRODUCE":
		return stageKafka
	case "TRANSFORMATION":
	default:
		return stageConnector
	}
	var candidates []string
	for _, alias := range cfg.common().Transforms {
		configured := cfg.setting("transforms." + alias + ".type")
		if configured == class || strings.HasSuffix(class, "."+configured) {
			candidates = append(candidates, "transforms."+alias)
		}
	}
	if len(candidates) == 0 && len(cfg.common().Transforms) == 1 {
		return "transforms." + cfg.common().Transforms[0]
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	return cfg.namedTransform(text)
}

// namedTransform returns the transform that a text names, or "".
func (cfg configuration) namedTransform(text string) string {
	for _, alias := range cfg.common().Transforms {
		if mentions(text, "transforms."+alias) || strings.Contains(text, "transforms."+alias+".") {
			return "transforms." + alias
		}
	}
	return ""
}

// textStage returns the part at fault for a problem that concerns no single record.
func (cfg configuration) textStage(cause advice.Cause, text string) string {
	switch cause {
	case advice.Placement, advice.NodeUnreachable:
		return ""
	case advice.DeadLetterQueue:
		return stageQueue
	case advice.Kafka, advice.MissingTopic, advice.ConsumerGroup:
		return stageKafka
	}
	for _, c := range converters {
		if strings.Contains(text, c[0]) || strings.Contains(text, c[1]) {
			return c[1]
		}
	}
	if transform := cfg.namedTransform(text); transform != "" {
		return transform
	}
	switch lower := strings.ToLower(text); {
	case strings.Contains(lower, "schema registry"), strings.HasPrefix(lower, "a converter "):
		return "value.converter"
	case strings.HasPrefix(text, "Kafka "), strings.HasPrefix(text, "producing to topic "),
		strings.Contains(text, "topics.regex"),
		strings.Contains(text, "_AUTHORIZATION_FAILED"), strings.Contains(text, "SASL"):
		return stageKafka
	}
	return stageConnector
}

// mentions reports whether text has name as a whole word. A full stop may follow it.
func mentions(text, name string) bool {
	return slices.ContainsFunc(strings.FieldsFunc(text, func(r rune) bool {
		return strings.ContainsRune(" \t\n,;:=()[]\"'", r)
	}), func(word string) bool { return strings.TrimSuffix(word, ".") == name })
}
