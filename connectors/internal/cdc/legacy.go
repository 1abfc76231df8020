package cdc

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// successors maps settings of Debezium 1 to their present names. None is an alias, as none is in Debezium 3.
var successors = map[string]string{
	"database.server.name":      "topic.prefix",
	"database.history":          "schema.history.internal",
	"heartbeat.topics.prefix":   "topic.heartbeat.prefix",
	"transaction.topic":         "topic.transaction",
	"sanitize.field.names":      "field.name.adjustment.mode",
	"toasted.value.placeholder": "unavailable.value.placeholder",
	"truncate.handling.mode":    "skipped.operations",

	"database.history.store.only.monitored.tables.ddl": "schema.history.internal.store.only.captured.tables.ddl",
}

// successorOf returns the present name of a Debezium 1 setting, or "".
func successorOf(setting string) (name string, isFilter bool) {
	if name := successors[setting]; name != "" {
		return name, false
	}
	if rest, ok := strings.CutPrefix(setting, "database.history."); ok {
		return "schema.history.internal." + rest, false
	}
	level, list, _ := strings.Cut(setting, ".")
	if !slices.Contains([]string{"database", "schema", "table", "column", "collection", "field"}, level) {
		return "", false
	}
	switch list {
	case "whitelist":
		return level + ".include.list", true
	case "blacklist":
		return level + ".exclude.list", true
	}
	return "", false
}

// ignoredFilters returns a risk for each filter of Debezium 1 whose successor is not set.
func ignoredFilters(d *Dialect, config map[string]string) (risks []connectors.Finding) {
	unused := "database." // the level that this kind of server does not filter
	if !d.hasSchemas() {
		unused = "schema."
	}
	for _, old := range slices.Sorted(maps.Keys(config)) {
		name, isFilter := successorOf(old)
		if !isFilter || strings.HasPrefix(old, unused) || strings.TrimSpace(config[old]) == "" ||
			strings.TrimSpace(config[name]) != "" || documentLevel(old) && !d.Documents {
			continue
		}
		risks = append(risks, connectors.Finding{Code: finding.FilterIgnored, Subject: old,
			Message: "The filter " + old + " of Debezium 1 has no effect, so the data that it should exclude is " +
				"published.",
			Cure: advice.Set("Set its successor "+name+" instead.", name, config[old])})
	}
	return risks
}

func documentLevel(filter string) bool {
	return strings.HasPrefix(filter, "collection.") || strings.HasPrefix(filter, "field.")
}

// Explain implements [contract.Explainer].
func (c *logConnector) Explain(config map[string]string, setting string) (read bool, why string) {
	if name, _ := successorOf(setting); name != "" && c.dialect.Def().Key(setting) == nil {
		return false, "it is a setting of Debezium 1; its successor is " + name
	}
	for list, names := range map[string][]string{
		"converters": {"type", "selector", "length.checker"},
		"post.processors": {"type", "reselect.columns.include.list", "reselect.columns.exclude.list",
			"reselect.unavailable.values", "reselect.null.values", "reselect.error.handling.mode"},
	} {
		for _, alias := range configdef.SplitList(config[list]) {
			if rest, ok := strings.CutPrefix(setting, alias+"."); ok && slices.Contains(names, rest) {
				return true, ""
			}
		}
	}
	return false, ""
}
