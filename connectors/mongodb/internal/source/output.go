package source

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

// output converts documents to keys or to values.
type output struct {
	schema *data.Schema
	form   document.Form
	texts  document.Texts
}

// newOutput reads the settings of a side, key or value.
func newOutput(v *configdef.Values, side string, standard *data.Schema) *output {
	o := &output{schema: data.StringSchema, form: map[string]document.Form{
		formatterPackage + "ExtendedJson": document.Extended, formatterPackage + "SimplifiedJson": document.Simplified,
	}[v.String("output.json.formatter")]}
	switch strings.ToLower(v.String("output.format." + side)) {
	case "bson":
		o.schema = data.BytesSchema
	case "schema":
		given, _ := parseSchema(v.String("output.schema." + side)) // it is empty or valid
		o.schema = cmp.Or(given, standard)
	}
	return o
}

// standardSchemas returns the defaults of output.schema.key and output.schema.value.
func standardSchemas() (key, value *data.Schema) {
	text, optional := data.StringSchema, data.OptionalStringSchema
	record := func(name string) *data.SchemaBuilder { return data.NewStructSchema().Name(name) }
	list := func(s *data.Schema) *data.Schema { return data.NewArraySchema(s).Optional().MustBuild() }
	namespace := func(name string) *data.Schema {
		return record(name).Optional().Field("db", text).Field("coll", optional).MustBuild()
	}
	truncated := record("truncatedArray").Field("field", text).Field("newSize", data.Int32Schema).MustBuild()
	update := record("updateDescription").Optional().Field("updatedFields", optional).
		Field("removedFields", list(text)).
		Field("truncatedArrays", list(truncated)).Field("disambiguatedPaths", optional).MustBuild()
	return record("keySchema").Field("_id", text).MustBuild(),
		record("ChangeStream").Field("_id", text).Field("operationType", optional).
			Field("fullDocumentBeforeChange", optional).Field("fullDocument", optional).
			Field("ns", namespace("ns")).Field("to", namespace("to")).Field("documentKey", optional).
			Field("updateDescription", update).Field("clusterTime", optional).
			Field("txnNumber", data.OptionalInt64Schema).
			Field("lsid", record("lsid").Optional().Field("id", text).Field("uid", text).MustBuild()).MustBuild()
}

var errRecursive = errors.New("a recursive schema")

func schemaValidator() configdef.Validator {
	return keydef.Check("an Avro record", func(name, text string) error {
		switch _, err := parseSchema(text); {
		case errors.Is(err, errRecursive):
			return keydef.Unsupported(name, errRecursive.Error())
		case err != nil:
			return configdef.ErrorOn(name, "%s: %v", name, err)
		}
		return nil
	})
}

func parseSchema(text string) (*data.Schema, error) {
	a, err := schema.Parse(text)
	if err != nil {
		return nil, err
	}
	if a.Type != schema.Record {
		return nil, errors.New("the schema is not a record")
	}
	return records{}.convert(a)
}

// records holds the converted record schemas, and nil for those in progress. Unlike AvroConverter, the conversion
// ignores logical types, documentation and the defaults of unions.
type records map[*schema.Schema]*data.Schema

var primitives = map[schema.Type]data.Type{schema.String: data.String, schema.Bytes: data.Bytes, schema.Int: data.Int32,
	schema.Long: data.Int64, schema.Float: data.Float32, schema.Double: data.Float64, schema.Boolean: data.Boolean}

func (r records) convert(a *schema.Schema) (*data.Schema, error) {
	inner, null := a.Elem, slices.IndexFunc(a.Branches, func(b *schema.Schema) bool { return b.Type == schema.Null })
	switch t, isPrimitive := primitives[a.Type]; {
	case isPrimitive:
		return data.PrimitiveSchema(t, false), nil
	case a.Type == schema.Record:
		return r.record(a)
	case len(a.Branches) == 2 && null >= 0:
		inner = a.Branches[1-null]
	case inner == nil:
		return nil, fmt.Errorf("the type %s is not supported; a union must have null and one other type", a.Type)
	}
	switch s, err := r.convert(inner); {
	case err != nil:
		return nil, err
	case a.Type == schema.Array:
		return data.NewArraySchema(s).Build()
	case a.Type == schema.Map:
		return data.NewMapSchema(data.StringSchema, s).Build()
	default:
		return s.With(true, data.Null), nil
	}
}

func (r records) record(a *schema.Schema) (_ *data.Schema, err error) {
	if s, seen := r[a]; s != nil {
		return s, nil
	} else if seen {
		return nil, errRecursive
	}
	r[a] = nil
	b := data.NewStructSchema().Name(a.FullName())
	for _, f := range a.Fields {
		s, err := r.convert(f.Schema)
		if err == nil && f.HasDefault && !s.Optional() {
			given, _ := document.ParseValue(string(schema.AppendJSON(nil, f.Default)))
			var value data.Value
			value, err = new(output).convert(s, given)
			s = s.With(false, value)
		}
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", f.Name, err)
		}
		b.Field(f.Name, s)
	}
	r[a], err = b.Build()
	return r[a], err
}

// convert copies all bytes, so that a record does not keep the server's whole response alive.
func (o *output) convert(s *data.Schema, v document.Value) (data.Value, error) {
	switch t := s.Type(); {
	case v.Type == document.Missing && !s.Optional() && s.Default().IsNull():
		return data.Null, errors.New("the required value is missing")
	case v.Type == document.Missing:
		return s.Default(), nil
	case v.Type == document.Null && s.Optional():
		return data.Null, nil
	case t == data.String:
		return o.text(v), nil
	case t == data.Boolean && v.Type == document.Bool:
		return data.OfBool(v.Bool()), nil
	case t == data.Bytes && v.Type == document.Object:
		return data.OfBytes(bytes.Clone(v.Data)), nil
	case t == data.Bytes && v.Type == document.String:
		return data.OfBytes([]byte(v.Str())), nil
	case t == data.Bytes && v.Type == document.Binary:
		_, b := v.Binary()
		return data.OfBytes(bytes.Clone(b)), nil
	case t == data.Struct && v.Type == document.Object:
		return o.fields(s, v.Doc())
	case t == data.Array && v.Type == document.Array, t == data.Map && v.Type == document.Object:
		return o.elements(s, v.Data)
	}
	return number(s.Type(), v)
}

func (o *output) text(v document.Value) data.Value {
	if v.Type == document.String {
		return data.OfString(strings.Clone(v.Str()))
	}
	text := o.texts.Of(o.form, v)
	if b := text.Bytes(); b[0] == '"' {
		return data.OfText(b[1 : len(b)-1])
	}
	return text
}

func (o *output) fields(s *data.Schema, d document.Doc) (_ data.Value, err error) {
	st, slots := data.AllocStruct(s)
	for i, f := range s.Fields() {
		if slots[i], err = o.convert(f.Schema, d.Lookup(f.Name)); err != nil {
			return data.Null, fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return data.OfStruct(st), nil
}

func (o *output) elements(s *data.Schema, d document.Doc) (data.Value, error) {
	var list []data.Value
	var entries data.MapBuilder
	for name, v := range d.All() {
		switch e, err := o.convert(s.ValueSchema(), v); {
		case err != nil:
			return data.Null, err
		case s.Type() == data.Map:
			entries.PutString(strings.Clone(name), e)
		default:
			list = append(list, e)
		}
	}
	if s.Type() == data.Map {
		return data.OfMap(entries.Build()), nil
	}
	return data.OfArray(list), nil
}

// number rejects the values that an integer would truncate.
func number(t data.Type, v document.Value) (data.Value, error) {
	n, x, numeric, whole := v.Millis(), v.Float(), true, true
	switch v.Type {
	case document.Int32, document.Int64, document.Date, document.Timestamp:
		x = float64(n)
	case document.Decimal:
		x, _ = strconv.ParseFloat(v.DecimalText(), 64)
		fallthrough
	case document.Double:
		n, whole = int64(x), x == math.Trunc(x) && math.Abs(x) < 1<<53
	default:
		numeric, whole = false, false
	}
	switch {
	case t == data.Int32 && whole && n == int64(int32(n)):
		return data.OfInt32(int32(n)), nil
	case t == data.Int64 && whole:
		return data.OfInt64(n), nil
	case t == data.Float32 && numeric:
		return data.OfFloat32(float32(x)), nil
	case t == data.Float64 && numeric:
		return data.OfFloat64(x), nil
	}
	return data.Null, fmt.Errorf("the value does not fit the type %s", t)
}
