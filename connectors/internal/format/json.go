package format

import (
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/internal/valuejson"
)

// JSONOptions are the settings of JsonConverter that affect its output without schemas.
type JSONOptions struct {
	NumericDecimals bool // decimal.format=NUMERIC
	KeepNulls       bool // replace.null.with.default=false
}

// JSON encodes values as JsonConverter does with schemas.enable=false. It is not safe for concurrent use.
type JSON struct {
	converter *json.Converter
	plain     valuejson.Writer
}

// NewJSON returns an encoder.
func NewJSON(o JSONOptions) *JSON {
	config := map[string]string{json.SchemasEnableSetting: "false"}
	if o.NumericDecimals {
		config[json.DecimalSetting] = "NUMERIC"
	}
	if o.KeepNulls {
		config[json.ReplaceNullSetting] = "false"
	}
	converter, err := json.New(config, false)
	if err != nil {
		panic(err) // the settings are constants
	}
	return &JSON{converter: converter, plain: valuejson.Writer{Quote: json.AppendString}}
}

// Append appends v, without a line feed. s may be nil. After an error it returns dst.
func (j *JSON) Append(dst []byte, s *data.Schema, v data.Value) ([]byte, error) {
	if s == nil && v.IsNull() {
		return append(dst, "null"...), nil
	}
	out, err := j.converter.FromConnect("", s, v, dst)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// AppendPlain is [JSON.Append] for structs and for collections of structs. It writes any other value without regard
// to its schema, as Confluent's S3 sink does: decimals are numbers, dates are milliseconds and map keys are strings.
func (j *JSON) AppendPlain(dst []byte, s *data.Schema, v data.Value) ([]byte, error) {
	if v.Kind() == data.KindStruct || holdsStructs(s) {
		return j.Append(dst, s, v)
	}
	return j.plain.Append(dst, v, s), nil
}

func holdsStructs(s *data.Schema) bool {
	return s != nil && (s.Type() == data.Struct || holdsStructs(s.KeySchema()) || holdsStructs(s.ValueSchema()))
}
