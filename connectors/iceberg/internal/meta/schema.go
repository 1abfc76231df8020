// Package meta models the metadata of Iceberg tables: schemas, partition specs and snapshots. Its values are not
// modified once they are shared.
package meta

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Kind is a type without its parameters. A type that the sink cannot write, such as variant, keeps its whole name.
type Kind string

// The kinds that the sink can write.
const (
	Boolean          Kind = "boolean"
	Int              Kind = "int"
	Long             Kind = "long"
	Float            Kind = "float"
	Double           Kind = "double"
	Decimal          Kind = "decimal"
	Date             Kind = "date"
	Time             Kind = "time"
	Timestamp        Kind = "timestamp"
	TimestampTZ      Kind = "timestamptz"
	TimestampNanos   Kind = "timestamp_ns"
	TimestampTZNanos Kind = "timestamptz_ns"
	String           Kind = "string"
	UUID             Kind = "uuid"
	Fixed            Kind = "fixed"
	Binary           Kind = "binary"
	Struct           Kind = "struct"
	List             Kind = "list"
	Map              Kind = "map"
)

// MaxPrecision is the largest number of digits in a decimal.
const MaxPrecision = 38

// TicksPerSecond returns the unit of a timestamp, and 0 for other kinds.
func (k Kind) TicksPerSecond() int64 {
	switch k {
	case Timestamp, TimestampTZ:
		return 1e6
	case TimestampNanos, TimestampTZNanos:
		return 1e9
	}
	return 0
}

// Integral reports whether values are stored as integers.
func (k Kind) Integral() bool {
	return k == Int || k == Long || k == Date || k == Time || k.TicksPerSecond() != 0
}

// Type is the type of a column.
type Type struct {
	Kind             Kind
	Precision, Scale int // of a decimal
	Size             int // of a fixed
	// Fields are the fields of a struct, the element of a list, or the key and the value of a map.
	Fields []Field
}

// Field is a column or a part of one.
type Field struct {
	ID             int             `json:"id"`
	Name           string          `json:"name"`
	Required       bool            `json:"required"`
	Type           Type            `json:"type"`
	Doc            string          `json:"doc,omitempty"`
	InitialDefault json.RawMessage `json:"initial-default,omitempty"`
	WriteDefault   json.RawMessage `json:"write-default,omitempty"`
}

func (t Type) String() string {
	switch t.Kind {
	case Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	case Fixed:
		return fmt.Sprintf("fixed[%d]", t.Size)
	}
	return string(t.Kind)
}

// MarshalJSON implements [json.Marshaler].
func (t Type) MarshalJSON() ([]byte, error) {
	switch f := t.Fields; t.Kind {
	case Struct:
		return json.Marshal(map[string]any{"type": t.Kind, "fields": f})
	case List:
		return json.Marshal(map[string]any{"type": t.Kind,
			"element-id": f[0].ID, "element": f[0].Type, "element-required": f[0].Required})
	case Map:
		return json.Marshal(map[string]any{"type": t.Kind, "key-id": f[0].ID, "key": f[0].Type,
			"value-id": f[1].ID, "value": f[1].Type, "value-required": f[1].Required})
	}
	return json.Marshal(t.String())
}

// UnmarshalJSON implements [json.Unmarshaler].
func (t *Type) UnmarshalJSON(text []byte) error {
	var name string
	if json.Unmarshal(text, &name) == nil {
		return t.parse(name)
	}
	var n struct {
		Type                Kind
		Fields              []Field
		Element, Key, Value Type
		ElementID           int  `json:"element-id"`
		KeyID               int  `json:"key-id"`
		ValueID             int  `json:"value-id"`
		ElementRequired     bool `json:"element-required"`
		ValueRequired       bool `json:"value-required"`
	}
	if err := json.Unmarshal(text, &n); err != nil {
		return err
	}
	switch *t = (Type{Kind: n.Type}); n.Type {
	case Struct:
		t.Fields = n.Fields
	case List:
		t.Fields = []Field{{ID: n.ElementID, Name: "element", Required: n.ElementRequired, Type: n.Element}}
	case Map:
		t.Fields = []Field{{ID: n.KeyID, Name: "key", Required: true, Type: n.Key},
			{ID: n.ValueID, Name: "value", Required: n.ValueRequired, Type: n.Value}}
	default:
		return errors.New("a nested type is not a struct, a list or a map")
	}
	return nil
}

func (t *Type) parse(name string) error {
	*t = Type{Kind: Kind(name)}
	valid := t.Kind != Struct && t.Kind != List && t.Kind != Map
	switch compact := strings.ReplaceAll(name, " ", ""); {
	case strings.HasPrefix(name, string(Decimal)):
		_, err := fmt.Sscanf(compact, "decimal(%d,%d)", &t.Precision, &t.Scale)
		t.Kind, valid = Decimal, err == nil && t.Precision > 0 && t.Precision <= MaxPrecision
	case strings.HasPrefix(name, string(Fixed)):
		_, err := fmt.Sscanf(compact, "fixed[%d]", &t.Size)
		t.Kind, valid = Fixed, err == nil && t.Size > 0
	}
	if !valid {
		return fmt.Errorf("the type %.50q is invalid", name)
	}
	return nil
}

// Schema is one version of a table's columns.
type Schema struct {
	ID          int     `json:"schema-id"`
	Fields      []Field `json:"fields"`
	Identifiers []int   `json:"identifier-field-ids,omitempty"`
}

// MarshalJSON implements [json.Marshaler].
func (s Schema) MarshalJSON() ([]byte, error) {
	type plain Schema
	return json.Marshal(struct {
		Type Kind `json:"type"`
		plain
	}{Struct, plain(s)})
}

// Column is a field outside of lists and maps.
type Column struct {
	Field
	Path string // the names of the enclosing structs and its own, joined by dots
}

// Columns returns the fields outside of lists and maps.
func (s *Schema) Columns() []Column { return appendColumns(nil, "", s.Fields) }

func appendColumns(out []Column, prefix string, fields []Field) []Column {
	for _, f := range fields {
		if out = append(out, Column{f, prefix + f.Name}); f.Type.Kind == Struct {
			out = appendColumns(out, prefix+f.Name+".", f.Type.Fields)
		}
	}
	return out
}

// Column finds a column by its id.
func (s *Schema) Column(id int) (Column, bool) {
	columns := s.Columns()
	if i := slices.IndexFunc(columns, func(c Column) bool { return c.ID == id }); i >= 0 {
		return columns[i], true
	}
	return Column{}, false
}
