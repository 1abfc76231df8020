package transforms

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// Settings of EventRouter that are read in more than one place.
const (
	outboxID         = "table.field.event.id"
	outboxKey        = "table.field.event.key"
	outboxPayload    = "table.field.event.payload"
	outboxTimestamp  = "table.field.event.timestamp"
	outboxVersion    = "table.field.event.schema.version"
	outboxPlacement  = "table.fields.additional.placement"
	outboxMissing    = "table.field.additional.missing"
	outboxOldMissing = "table.fields.additional.error.on.missing"
	outboxUpdates    = "table.op.invalid.behavior"
	outboxExpand     = "table.expand.json.payload"
	outboxNulls      = "table.json.payload.null.behavior"
	outboxEmptyArray = "table.json.payload.empty.array.behavior"
	outboxRoute      = "route.by.field"
	outboxRegex      = "route.topic.regex"
	outboxTopic      = "route.topic.replacement"
	outboxTombstones = "route.tombstone.on.empty.payload"
	outboxFieldNames = "field.name.adjustment.mode"
)

// toAnyJar lets every installed release of a class run by default.
func toAnyJar(string, map[string]string) bool { return true }

func outboxSpec() spec {
	return spec{
		pkg: debeziumPkg + "outbox.", name: "EventRouter", keys: outboxKeys(), yields: toAnyJar,
		rule: func(c *configdef.Values) []*configdef.Error {
			if _, err := parsePlacements(c.List(outboxPlacement)); err != nil {
				given := strings.Join(c.List(outboxPlacement), ",")
				return []*configdef.Error{configdef.InvalidValue(outboxPlacement, given, err.Error())}
			}
			return nil
		},
		transform: func(_ side, c *configdef.Values) (connectors.Transformation, error) { return newOutbox(c) },
	}
}

// inGroup numbers keys, and puts them into a group.
func inGroup(group string, keys ...configdef.Key) []configdef.Key {
	for i := range keys {
		keys[i].Group, keys[i].Order, keys[i].Width = group, i+1, configdef.WidthMedium
	}
	return keys
}

func textKey(name string, def any, importance configdef.Importance, v configdef.Validator, doc string) configdef.Key {
	return configdef.Key{Name: name, Type: configdef.String, Default: def, Importance: importance, Validator: v, Doc: doc}
}

func switchKey(name string, def bool, importance configdef.Importance, doc string) configdef.Key {
	return configdef.Key{Name: name, Type: configdef.Boolean, Default: def, Importance: importance, Doc: doc}
}

func adjustmentKey(name, doc string) configdef.Key {
	return textKey(name, "none", configdef.Low, modes("none", "avro", "avro_unicode"),
		doc+" `avro` replaces the characters that Avro forbids with `_`, and `avro_unicode` with `_uXXXX`.")
}

func outboxKeys() []configdef.Key {
	const low, medium, high = configdef.Low, configdef.Medium, configdef.High
	const noEffect = "Has no effect."
	keys := inGroup("Table",
		textKey(outboxID, "id", low, nil, "The column for the header `id`."),
		textKey(outboxKey, "aggregateid", low, nil, "The column for the message's key."),
		textKey("table.field.event.type", "type", low, nil, noEffect),
		textKey(outboxPayload, "payload", low, nil, "The column for the message's value."),
		textKey(outboxTimestamp, nil, medium, nil,
			"The timestamp column for the message's timestamp. Without it, or where it is null, `ts_ms` is used."),
		configdef.Key{Name: outboxPlacement, Type: configdef.List, Importance: high,
			Doc: "Further columns, each as `column:place` or `column:place:name`. " +
				"The place is `header`, `envelope` or `partition`."},
		textKey(outboxMissing, "error", medium, modes("error", "ignore"),
			"Whether it is an error if the table lacks one of the further columns."),
		textKey(outboxVersion, nil, low, nil, "The integer column for the version of the envelope's schema."),
		textKey(outboxUpdates, "warn", medium, modes("warn", "error", "fatal"),
			"`warn` and `error` drop an updated row and report a loss. `fatal` fails the record."),
		switchKey(outboxExpand, false, medium, "Whether a payload that is a JSON object becomes a struct."),
		textKey(outboxNulls, "ignore", medium, modes("ignore", "optional_bytes"),
			"Whether a null in an expanded payload is omitted, or becomes a field of optional bytes."),
		textKey(outboxEmptyArray, "ignore", medium, modes("ignore", "optional_string"),
			"Whether an empty array in an expanded payload is omitted, or becomes an array of strings."))
	keys = append(keys, inGroup("Router",
		textKey(outboxRoute, "aggregatetype", high, nil, "The text column that selects the topic."),
		textKey(outboxRegex, "(?<routedByValue>.*)", low, orJar(configdef.Regex(), readPattern),
			"A pattern for that column's whole value. A value that does not match is itself the topic."),
		textKey(outboxTopic, "outbox.event.${routedByValue}", high, nil, "The topic, with groups of the pattern."),
		switchKey(outboxTombstones, false, high, "Whether a null or blank payload becomes a tombstone."))...)
	keys = append(keys, inGroup("Tracing",
		textKey("tracing.span.context.field", "tracingspancontext", high, nil, noEffect),
		textKey("tracing.operation.name", "debezium-read", high, nil, noEffect),
		switchKey("tracing.with.context.field.only", false, high, noEffect))...)
	return append(keys, inGroup(ownGroup,
		adjustmentKey(outboxFieldNames, "Adjusts the field names of an expanded payload."),
		switchKey(outboxOldMissing, true, low, "The older form of `"+outboxMissing+"`, which overrides it."))...)
}

// place is the part of a message that receives a further column.
type place uint8

const (
	inHeader place = iota + 1
	inEnvelope
	asPartition
)

// placement is one entry of table.fields.additional.placement.
type placement struct {
	column, name string
	place        place
}

func parsePlacements(list []string) ([]placement, error) {
	places := map[string]place{"header": inHeader, "envelope": inEnvelope, "partition": asPartition}
	envelope := map[string]bool{payloadField: true}
	var out []placement
	for _, entry := range list {
		parts := splitColon(entry)
		if len(parts) < 2 || len(parts) > 3 || parts[0] == "" {
			return nil, fmt.Errorf("%q is neither column:place nor column:place:name", entry)
		}
		p := placement{column: parts[0], name: parts[0], place: places[strings.ToLower(trim(parts[1]))]}
		if len(parts) == 3 {
			p.name = parts[2]
		}
		switch {
		case p.place == 0:
			return nil, fmt.Errorf("the place in %q must be header, envelope or partition", entry)
		case p.place == inEnvelope && envelope[p.name]:
			return nil, fmt.Errorf("the envelope already has a field %s", p.name)
		case p.place == inEnvelope:
			envelope[p.name] = true
		}
		out = append(out, p)
	}
	return out, nil
}
