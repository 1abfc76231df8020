package document

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/avroname"
)

// cachedShapeBytes bounds the total length of the shapes whose schemas [Structs] keeps.
const cachedShapeBytes = 256 << 10

// Structs converts documents to structs with inferred schemas, in the form of Debezium's ExtractNewDocumentState. It is
// not safe for concurrent use.
type Structs struct {
	ArraysAsStructs bool
	Adjustment      string // the mode for names that Avro rejects, or ""

	schemas map[string]*data.Schema // by shape
	cached  int                     // bytes
	shape   []byte
}

// Of converts a document. The name of its schema may be empty.
func (s *Structs) Of(name string, d Doc) (*data.StructValue, error) {
	s.shape = s.appendShape(append(append(s.shape[:0], name...), 0), d.Value())
	schema := s.schemas[string(s.shape)]
	if schema == nil {
		b, err := s.structSchema(name, []Value{d.Value()})
		if err == nil {
			schema, err = b.Build()
		}
		if err != nil {
			return nil, err
		}
		if s.cached += len(s.shape); s.schemas == nil || s.cached > cachedShapeBytes {
			s.schemas, s.cached = map[string]*data.Schema{}, len(s.shape)
		}
		s.schemas[string(s.shape)] = schema
	}
	return s.value(schema, d.Value()).Struct(), nil
}

// appendShape appends the names and types that determine a schema.
func (s *Structs) appendShape(b []byte, v Value) []byte {
	if b = append(b, byte(v.Type)); v.Type == ScopedCode {
		v = s.asObject(v)
	} else if v.Type != Object && v.Type != Array {
		return b
	}
	previous := len(b)
	for name, field := range Doc(v.Data).All() {
		start := len(b)
		switch b = s.appendShape(b, field); {
		case v.Type == Object || s.ArraysAsStructs:
			b = append(append(b, name...), 0)
		case bytes.Equal(b[previous:start], b[start:]):
			b = b[:start]
		default:
			previous = start
		}
	}
	return append(b, 0)
}

// asObject converts the values that become structs to documents.
func (s *Structs) asObject(v Value) Value {
	switch {
	case v.Type == Regex:
		pattern, options := v.Regex()
		return Of("regex", pattern, "options", options).Value()
	case v.Type == ScopedCode:
		code, scope := v.scoped()
		return Of("code", code, "scope", scope).Value()
	case v.Type == Array && s.ArraysAsStructs:
		b := NewBuilder(len(v.Data))
		for index, e := range v.Elems().All() {
			b.Add("_"+index, e)
		}
		return b.Doc().Value()
	}
	return v
}

func (s *Structs) fieldName(name string) string {
	if s.Adjustment == "" {
		return name
	}
	return avroname.Adjust(name, s.Adjustment, false)
}

// structSchema returns the union of the fields of some values.
func (s *Structs) structSchema(name string, values []Value) (*data.SchemaBuilder, error) {
	var names []string
	byName := map[string][]Value{}
	for _, v := range values {
		for field, value := range s.asObject(v).Doc().All() {
			if value.Type == Undefined {
				continue
			}
			if byName[field] = append(byName[field], value); len(byName[field]) == 1 {
				names = append(names, strings.Clone(field))
			}
		}
	}
	b := data.NewStructSchema()
	for _, field := range names {
		schema, err := s.schema(cmp.Or(name, "null")+"."+s.fieldName(field), byName[field])
		if err != nil {
			return nil, err
		}
		b.Field(s.fieldName(field), schema)
	}
	return b.Name(name), nil
}

// commonType returns the type that stands for t in schemas.
func commonType(t Type) Type {
	switch t {
	case ObjectID, Decimal, Code, Symbol, MinKey, MaxKey, Pointer:
		return String
	case Timestamp:
		return Date
	case Undefined:
		return Null
	}
	return t
}

var primitiveTypes = map[Type]data.Type{Null: data.String, String: data.String, Double: data.Float64, Int32: data.Int32,
	Int64: data.Int64, Bool: data.Boolean, Binary: data.Bytes}

// schema returns the optional schema of all values at one path.
func (s *Structs) schema(path string, values []Value) (*data.Schema, error) {
	t, empty := Null, true
	for _, v := range values {
		if own := commonType(v.Type); t == Null {
			t = own
		} else if own != t && own != Null {
			return nil, data.Errorf("the field %.200s has several types in one array; set array.encoding=document",
				path)
		}
		empty = empty && v.Doc().Empty()
	}
	switch primitive, ok := primitiveTypes[t]; {
	case ok:
		return data.PrimitiveSchema(primitive, true), nil
	case t == Date:
		return data.TimestampSchema.With(true, data.Null), nil
	case t == Array && !s.ArraysAsStructs:
		return s.arraySchema(path, values)
	case t == Regex:
		path = "io.debezium.mongodb.regex"
	case t == Object && empty:
		path = ""
	}
	b, err := s.structSchema(path, values)
	if err != nil {
		return nil, err
	}
	return b.Optional().Build()
}

func (s *Structs) arraySchema(path string, arrays []Value) (*data.Schema, error) {
	var elements []Value
	for _, array := range arrays {
		for _, e := range array.Elems().All() {
			elements = append(elements, e)
		}
	}
	if len(elements) > 0 && elements[0].Elems().Get("0").Type == Object {
		path = "" // the documents in nested arrays have no name
	}
	element, err := s.schema(path, elements)
	if err != nil {
		return nil, err
	}
	return data.NewArraySchema(element).Optional().Build()
}

func (s *Structs) value(schema *data.Schema, v Value) data.Value {
	if v.Type == Array && v.Elems().Empty() && s.Adjustment != "" { // its type is unknown, so Debezium writes null
		return data.Null
	}
	switch v = s.asObject(v); v.Type {
	case Object:
		st, slots := data.AllocStruct(schema)
		for name, field := range v.Doc().All() {
			if f := schema.Field(s.fieldName(name)); field.Type != Undefined {
				slots[f.Index] = s.value(f.Schema, field)
			}
		}
		return data.OfStruct(st)
	case Array:
		var list []data.Value
		for _, e := range v.Elems().All() {
			list = append(list, s.value(schema.ValueSchema(), e))
		}
		return data.OfArray(list)
	}
	return primitive(v)
}

func primitive(v Value) data.Value {
	switch v.Type {
	case Null, Undefined:
		return data.Null
	case String, Code, Symbol:
		return data.OfString(v.Str())
	case ObjectID:
		return data.OfString(hex.EncodeToString(v.Data))
	case Decimal:
		return data.OfString(v.DecimalText())
	case Double:
		return data.OfFloat64(v.Float())
	case Int32:
		return data.OfInt32(int32(v.Int()))
	case Int64:
		return data.OfInt64(v.Int())
	case Bool:
		return data.OfBool(v.Bool())
	case Date, Timestamp:
		return data.OfDate(v.Millis())
	case Binary:
		_, b := v.Binary()
		return data.OfBytes(b)
	}
	return data.OfText(Strict.Append(nil, v))
}
