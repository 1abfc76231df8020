package rows

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/logical"
)

// maxColumns bounds the field ids of a table, so that a record whose member names are data cannot ruin it.
const maxColumns = 10_000

// Evolution is a schema that was extended for a record.
type Evolution struct {
	Schema       meta.Schema
	LastColumnID int
	Changed      bool

	options Options
}

// Evolve adds the columns that a row needs. If the row has a schema s, it also widens columns and makes them optional.
// An empty base gives the schema of a new table.
func Evolve(base meta.Schema, lastColumnID int, o Options, s *data.Schema, row data.Value) (*Evolution, error) {
	e := &Evolution{Schema: base, LastColumnID: lastColumnID, options: o}
	var root meta.Type
	if len(base.Fields) > 0 {
		root = meta.Type{Kind: meta.Struct, Fields: base.Fields}
	}
	if row.Kind() == data.KindStruct {
		root = e.declared(root, row.Struct().Schema())
	} else {
		_, item := partsOf(s)
		root = e.members(root, item, row.Map())
	}
	switch e.Schema.Fields = root.Fields; {
	case e.Changed && e.LastColumnID > maxColumns:
		return nil, data.Errorf("the record would take the table beyond %d columns", maxColumns)
	case root.Kind != meta.Struct:
		return nil, data.Errorf("the record has no field from which a column can be created")
	}
	return e, nil
}

// In the following methods, a type without a kind stands for a column that does not exist. They return such a type if
// none can be derived.

func (e *Evolution) field(name string, t meta.Type, required bool) meta.Field {
	e.LastColumnID++
	e.Changed = true
	return meta.Field{ID: e.LastColumnID, Name: name, Type: t, Required: required}
}

func (e *Evolution) isRequired(s *data.Schema) bool { return !s.Optional() && !e.options.ForceOptional }

// relax makes a column optional, unless it identifies rows.
func (e *Evolution) relax(f *meta.Field) {
	if f.Required && !slices.Contains(e.Schema.Identifiers, f.ID) {
		f.Required, e.Changed = false, true
	}
}

// update adapts an existing column to a schema.
func (e *Evolution) update(f *meta.Field, s *data.Schema) {
	if f.Type = e.declared(f.Type, s); s != nil && s.Optional() {
		e.relax(f)
	}
}

// declared returns t adapted to a schema.
func (e *Evolution) declared(t meta.Type, s *data.Schema) meta.Type {
	switch {
	case s == nil:
	case t.Kind == "":
		return e.create(s)
	case t.Kind == meta.Int && s.Type() == data.Int64:
		t.Kind, e.Changed = meta.Long, true
	case t.Kind == meta.Float && s.Type() == data.Float64:
		t.Kind, e.Changed = meta.Double, true
	case t.Kind == meta.List && s.Type() == data.Array, t.Kind == meta.Map && s.Type() == data.Map:
		t.Fields = slices.Clone(t.Fields)
		e.update(&t.Fields[len(t.Fields)-1], s.ValueSchema())
	case t.Kind == meta.Struct && s.Type() == data.Struct:
		return e.fields(t, s)
	}
	return t
}

func (e *Evolution) fields(t meta.Type, s *data.Schema) meta.Type {
	columns, seen := slices.Clone(t.Fields), make(map[int]bool)
	for _, f := range s.Fields() {
		if e.LastColumnID > maxColumns && e.Changed {
			break
		}
		if i := e.options.Find(columns, f.Name); i >= 0 {
			seen[i] = true
			e.update(&columns[i], f.Schema)
		} else if added := e.create(f.Schema); added.Kind != "" && f.Name != "" {
			columns = append(columns, e.field(f.Name, added, t.Kind == "" && e.isRequired(f.Schema)))
		}
	}
	for i := range t.Fields {
		if !seen[i] && columns[i].WriteDefault == nil {
			e.relax(&columns[i])
		}
	}
	return structOf(columns)
}

func structOf(columns []meta.Field) meta.Type {
	if len(columns) == 0 {
		return meta.Type{}
	}
	return meta.Type{Kind: meta.Struct, Fields: columns}
}

func (e *Evolution) create(s *data.Schema) (t meta.Type) {
	switch {
	case s == nil:
	case s.Repeats(), e.options.Debezium && logical.IsVariableScale(s):
		t.Kind = meta.String
	case s.Type() == data.Struct:
		return e.fields(t, s)
	case s.Type() == data.Array:
		if item := e.create(s.ValueSchema()); item.Kind != "" {
			t.Kind, t.Fields = meta.List, []meta.Field{e.field("element", item, e.isRequired(s.ValueSchema()))}
		}
	case s.Type() == data.Map:
		if isBlank(s.KeySchema()) || isBlank(s.ValueSchema()) {
			break
		}
		t.Kind, t.Fields = meta.Map, []meta.Field{e.field("key", e.create(s.KeySchema()), true),
			e.field("value", e.create(s.ValueSchema()), e.isRequired(s.ValueSchema()))}
	case s.Logical() == data.LogicalDecimal:
		text, _ := s.Param("connect.decimal.precision")
		if precision, _ := strconv.Atoi(text); precision > meta.MaxPrecision && e.options.Debezium {
			return meta.Type{Kind: meta.String}
		}
		scale, _ := s.Scale()
		return decimalType(scale)
	case namedKinds[s.Name()] != "" && (e.options.Debezium || !strings.HasPrefix(s.Name(), logical.TimePrefix)):
		t.Kind = namedKinds[s.Name()]
	default:
		t.Kind = declaredKinds[s.Type()]
	}
	return t
}

// isBlank reports whether a schema gives no column.
func isBlank(s *data.Schema) bool {
	switch {
	case s == nil:
		return true
	case s.Repeats() || s.Type().IsPrimitive():
		return false
	case s.Type() == data.Struct:
		return !slices.ContainsFunc(s.Fields(), func(f data.Field) bool { return !isBlank(f.Schema) })
	}
	return isBlank(s.ValueSchema()) || s.Type() == data.Map && isBlank(s.KeySchema())
}

func decimalType(scale int32) meta.Type {
	if scale > meta.MaxPrecision {
		return meta.Type{Kind: meta.String}
	}
	return meta.Type{Kind: meta.Decimal, Precision: meta.MaxPrecision, Scale: max(int(scale), 0)}
}

// inferred returns t with the columns that a value without a schema needs.
func (e *Evolution) inferred(t meta.Type, v data.Value) meta.Type {
	switch k := v.Kind(); {
	case k == data.KindStruct:
		return e.declared(t, v.Struct().Schema())
	case k == data.KindMap && (t.Kind == "" || t.Kind == meta.Struct):
		return e.members(t, nil, v.Map())
	case k == data.KindMap && t.Kind == meta.Map:
		t.Fields = slices.Clone(t.Fields)
		for _, entry := range v.Map().Entries() {
			t.Fields[1].Type = e.inferred(t.Fields[1].Type, entry.Value)
		}
	case k == data.KindArray && (t.Kind == "" || t.Kind == meta.List):
		return e.elements(t, v.Elems())
	case t.Kind != "":
	case k == data.KindDecimal:
		return decimalType(v.Decimal().Scale)
	default:
		t.Kind = inferredKinds[k]
	}
	return t
}

func (e *Evolution) elements(t meta.Type, items []data.Value) meta.Type {
	var element meta.Field
	if t.Kind != "" {
		element = t.Fields[0]
	}
	for _, v := range items {
		if t.Kind == "" && element.Type.Kind == meta.Long && v.Kind() == data.KindFloat64 {
			element.Type.Kind = meta.Double
		}
		element.Type = e.inferred(element.Type, v)
	}
	switch {
	case element.Type.Kind == "":
		return t
	case t.Kind == "":
		element = e.field("element", element.Type, false)
	}
	return meta.Type{Kind: meta.List, Fields: []meta.Field{element}}
}

// members returns a struct with a column for each entry of a map. item is the schema of the values, or nil.
func (e *Evolution) members(t meta.Type, item *data.Schema, m *data.MapValue) meta.Type {
	if m.Len() > maxColumns { // spares the quadratic search
		e.LastColumnID, e.Changed = m.Len(), true
		return t
	}
	columns := slices.Clone(t.Fields)
	for _, entry := range m.Entries() {
		name := entry.Key.Str()
		if name == "" || e.LastColumnID > maxColumns && e.Changed {
			continue
		}
		if i := e.options.Find(columns, name); i >= 0 {
			columns[i].Type = e.inferred(columns[i].Type, entry.Value)
		} else if added := e.inferred(e.create(item), entry.Value); added.Kind != "" {
			columns = append(columns, e.field(name, added, false))
		}
	}
	return structOf(columns)
}

var declaredKinds = map[data.Type]meta.Kind{
	data.Int8: meta.Int, data.Int16: meta.Int, data.Int32: meta.Int, data.Int64: meta.Long,
	data.Float32: meta.Float, data.Float64: meta.Double,
	data.Boolean: meta.Boolean, data.String: meta.String, data.Bytes: meta.Binary,
}

var inferredKinds = map[data.Kind]meta.Kind{
	data.KindInt8: meta.Long, data.KindInt16: meta.Long, data.KindInt32: meta.Long, data.KindInt64: meta.Long,
	data.KindFloat32: meta.Double, data.KindFloat64: meta.Double, data.KindDate: meta.TimestampTZ,
	data.KindBoolean: meta.Boolean, data.KindString: meta.String, data.KindBytes: meta.Binary,
}

// namedKinds lacks Debezium's nanosecond types, which stay numbers, because format version 2 has only microseconds.
var namedKinds = map[string]meta.Kind{
	data.DateName: meta.Date, data.TimeName: meta.Time, data.TimestampName: meta.TimestampTZ, "uuid": meta.UUID,

	logical.TimePrefix + "Date":           meta.Date,
	logical.TimePrefix + "IsoDate":        meta.Date,
	logical.TimePrefix + "Time":           meta.Time,
	logical.TimePrefix + "MicroTime":      meta.Time,
	logical.TimePrefix + "IsoTime":        meta.Time,
	logical.TimePrefix + "Timestamp":      meta.Timestamp,
	logical.TimePrefix + "MicroTimestamp": meta.Timestamp,
	logical.TimePrefix + "IsoTimestamp":   meta.Timestamp,
	logical.TimePrefix + "ZonedTimestamp": meta.TimestampTZ,
}
