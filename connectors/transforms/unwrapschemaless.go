package transforms

import (
	"slices"
	"strconv"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

// isChangeEvent reports whether a value without a schema has the shape of Debezium's envelope.
func isChangeEvent(m *data.MapValue) bool {
	if m == nil {
		return false
	}
	op, _ := m.Get("op")
	_, before := m.Get("before")
	_, after := m.Get("after")
	return (before || after) && slices.Contains([]string{"c", "r", "u", "d", "t"}, op.Str())
}

// member returns the value of a key, or null if v is not a map or lacks the key.
func member(v data.Value, key string) data.Value {
	if v.Map() == nil {
		return data.Null
	}
	value, _ := v.Map().Get(key)
	return value
}

// applySchemaless unwraps a change event that has no schema. Debezium passes such events through unchanged,
// so that a sink writes empty rows.
func (t *unwrap) applySchemaless(r *data.Record) (bool, error) {
	event := r.Value
	if isChangeEvent(member(event, "payload").Map()) && member(event, "schema").Map() != nil {
		const hint = ": set value.converter.schemas.enable=true and key.converter.schemas.enable=true"
		err := connectors.ConfigError("the change events of topic %s contain a schema, but the converter does not read it"+
			hint, r.Topic)
		return false, advice.Hinted(err, hint, advice.Configuration, advice.Set("Let the converters read the schema"+hint+".",
			"value.converter.schemas.enable", "true", "key.converter.schemas.enable", "true"))
	}
	if !isChangeEvent(event.Map()) {
		return true, nil
	}
	row, deleted := member(event, "after"), false
	if row.IsNull() {
		row, deleted = member(event, "before"), true
	}
	if row.IsNull() && member(event, "op").Str() != "d" || deleted && t.deletes == dropDelete {
		t.dropped(r, member(event, "op"))
		return false, nil // a truncation, or a delete that is to be dropped
	}
	if row.IsNull() {
		row = data.OfMap(data.NewStringMap())
	}
	if _, err := requireMap(row, addPurpose); err != nil {
		return false, err
	}
	for i := range t.headers {
		if v, ok := t.headers[i].inMap(event); ok {
			r.Headers = r.Headers.With(data.Header{Key: t.headers[i].as, Value: v})
		}
	}
	if t.route != "" {
		name := member(row, t.route)
		if _, ok := row.Map().Get(t.route); !ok && !deleted {
			return false, noField(t.route)
		}
		if !name.IsNull() && name.Kind() != data.KindString {
			return false, data.Errorf("Field '%s' is not of type STRING", t.route)
		}
		setTopic(r, name)
	}
	if r.Value = t.schemalessRow(event, row, deleted); t.dropper != nil {
		return true, t.dropper.apply(r)
	}
	return true, nil
}

// schemalessRow returns the value that replaces an event: the row with its added fields, or null for a delete.
func (t *unwrap) schemalessRow(event, row data.Value, deleted bool) data.Value {
	switch {
	case deleted && t.deletes != rewriteDelete:
		return data.Null
	case t.deletes != rewriteDelete && len(t.fields) == 0:
		return row
	}
	b := data.CopyMap(row.Map(), 1+len(t.fields))
	if t.deletes == rewriteDelete {
		b.PutString("__deleted", data.OfString(strconv.FormatBool(deleted)))
	}
	for i := range t.fields {
		if v, ok := t.fields[i].inMap(event); ok {
			b.PutString(t.fields[i].as, v)
		}
	}
	return data.OfMap(b.Build())
}

// inMap returns the value that the path names in an event without a schema, and whether the event has the field.
func (p *eventPath) inMap(event data.Value) (data.Value, bool) {
	if p.nested {
		parent := member(event, p.parent).Map()
		if parent == nil {
			return data.Null, true // as the transaction of an event outside any transaction
		}
		if v, ok := parent.Get(p.field); ok {
			return v, true
		}
	}
	return event.Map().Get(p.field)
}
