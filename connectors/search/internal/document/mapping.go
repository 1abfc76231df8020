package document

import (
	"encoding/json"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/internal/valuejson"
)

// Mapping is the mapping of an index or of a field, ready for encoding/json.
type Mapping map[string]any

// NewMapping returns the mapping of an index whose documents have the struct or map schema s.
func NewMapping(class settings.Class, s *data.Schema) Mapping {
	m := fieldMapping(class, s)
	delete(m, "type")
	return m
}

// KeepNulls removes the defaults that the server would index in place of null.
func (m Mapping) KeepNulls() {
	for name, member := range m {
		if inner, ok := member.(Mapping); ok {
			inner.KeepNulls()
		} else if name == "null_value" {
			delete(m, name)
		}
	}
}

// HasDate reports whether a schema has a Date field. The servers read its days as milliseconds.
func HasDate(s *data.Schema) bool {
	return contains(s, func(s *data.Schema) bool { return s.Logical() == data.LogicalDate })
}

var primitiveTypes = [...]string{data.Int8: "byte", data.Int16: "short", data.Int32: "integer", data.Int64: "long",
	data.Float32: "float", data.Float64: "double", data.Boolean: "boolean"}

func fieldMapping(class settings.Class, s *data.Schema) Mapping {
	switch {
	case s == nil || s.Repeats(): // the server maps the content dynamically
		return Mapping{"type": "object"}
	case s.Logical() == data.LogicalDecimal:
		return withDefault("double", s)
	case s.Logical() != data.NotLogical:
		return withDefault("date", s)
	}
	properties := Mapping{}
	switch s.Type() {
	case data.String:
		return Mapping{"type": "text", "fields": Mapping{"keyword": Mapping{"type": "keyword", "ignore_above": 256}}}
	case data.Bytes:
		return Mapping{"type": "binary"}
	case data.Array:
		return fieldMapping(class, s.ValueSchema())
	case data.Map:
		properties["key"] = fieldMapping(class, s.KeySchema())
		properties["value"] = fieldMapping(class, s.ValueSchema())
	case data.Struct:
		for _, f := range s.Fields() {
			properties[f.Name] = fieldMapping(class, f.Schema)
		}
	default:
		return withDefault(primitiveTypes[s.Type()], s)
	}
	if class == settings.Aiven4 {
		return Mapping{"type": "object", "properties": properties}
	}
	return Mapping{"properties": properties}
}

func withDefault(fieldType string, s *data.Schema) Mapping {
	m := Mapping{"type": fieldType}
	if def := s.Default(); !def.IsNull() {
		w := valuejson.Writer{Date: appendDate, Decimal: appendDouble}
		if text := w.Append(nil, def, s); text[0] != '"' { // the servers refuse NaN and the infinities
			m["null_value"] = json.RawMessage(text)
		}
	}
	return m
}
