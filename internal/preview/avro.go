package preview

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/linkedin/goavro/v2"

	avro "github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/valuejson"
)

// avroDecoder shows the records of one Avro schema as JSON. It is safe for concurrent use.
type avroDecoder struct {
	schema *avro.Schema
	codec  *goavro.Codec
}

// newAvroDecoder parses a schema and the schemas that it refers to.
func newAvroDecoder(text string, references ...string) (*avroDecoder, error) {
	s, err := avro.Parse(text, references...)
	if err != nil {
		return nil, err
	}
	bare, err := avro.Parse(text, references...)
	if err != nil {
		return nil, err
	}
	strip(bare, map[*avro.Schema]bool{})
	if text, err = bare.Print(); err != nil { // with the references in place, which goavro cannot follow
		return nil, err
	}
	codec, err := goavro.NewCodec(text)
	return &avroDecoder{s, codec}, err
}

// strip removes defaults, of which goavro refuses some valid ones, and logical types. Neither changes the encoding.
func strip(s *avro.Schema, seen map[*avro.Schema]bool) {
	if s == nil || seen[s] {
		return
	}
	seen[s], s.Props = true, nil
	for i, f := range s.Fields {
		s.Fields[i] = avro.Field{Name: f.Name, Schema: f.Schema}
		strip(f.Schema, seen)
	}
	for _, b := range s.Branches {
		strip(b, seen)
	}
	strip(s.Elem, seen)
}

// json returns the preview of a record's binary data, or false if the data does not fit the schema.
func (d *avroDecoder) json(p Printer, body []byte) (string, bool) {
	if m := (measure{rest: body}); !m.value(d.schema, 0) || len(m.rest) > 0 {
		return "", false
	}
	native, _, err := d.codec.NativeFromBinary(body)
	if err != nil {
		return "", false
	}
	return p.Cut(string(p.appendAvro(nil, d.schema, native))), true
}

// appendAvro appends what goavro decoded, with the fields in the order of the schema and without union wrappers.
func (p Printer) appendAvro(b []byte, s *avro.Schema, native any) []byte {
	if len(b) > p.limit() {
		return b
	}
	switch v := native.(type) {
	case nil:
		return append(b, "null"...)
	case []any:
		b = append(b, '[')
		for i, element := range v {
			b = p.appendAvro(comma(b, i), s.Elem, element)
		}
		return append(b, ']')
	case map[string]any:
		return p.appendAvroObject(b, s, v)
	case string:
		return valuejson.AppendString(b, p.content(v))
	case bool:
		if !p.Text {
			return append(b, maskedBoolean...)
		}
	}
	text, isString := avroScalar(s, native)
	switch {
	case isString:
		return valuejson.AppendString(b, p.content(text))
	case p.Text:
		return append(b, text...)
	}
	return append(b, maskLiteral(text)...)
}

// appendAvroObject appends a record, a map or a union: goavro decodes each of them to a Go map.
func (p Printer) appendAvroObject(b []byte, s *avro.Schema, v map[string]any) []byte {
	if s.Type == avro.Union {
		for _, branch := range s.Branches {
			if inner, ok := v[branch.FullName()]; ok {
				return p.appendAvro(b, branch, inner)
			}
		}
		return append(b, `"<unknown>"`...)
	}
	b = append(b, '{')
	if s.Type == avro.Map {
		for i, key := range slices.Sorted(maps.Keys(v)) {
			b = p.appendAvro(append(valuejson.AppendString(comma(b, i), p.content(key)), ':'), s.Elem, v[key])
		}
	}
	for i, f := range s.Fields {
		b = p.appendAvro(append(valuejson.AppendString(comma(b, i), f.Name), ':'), f.Schema, v[f.Name])
	}
	return append(b, '}')
}

func comma(b []byte, i int) []byte {
	if i > 0 {
		return append(b, ',')
	}
	return b
}

// avroScalar returns the text of a number, a boolean or bytes by its logical type.
func avroScalar(s *avro.Schema, native any) (text string, isString bool) {
	const secondsPerDay = 86400
	switch v := native.(type) {
	case int32:
		if s.IsLogical("date") {
			return time.Unix(int64(v)*secondsPerDay, 0).UTC().Format(time.DateOnly), true
		}
	case int64:
		if s.IsLogical("timestamp-millis") {
			return time.UnixMilli(v).UTC().Format(time.RFC3339Nano), true
		} else if s.IsLogical("timestamp-micros") {
			return time.UnixMicro(v).UTC().Format(time.RFC3339Nano), true
		}
	case float32:
		return fmt.Sprint(v), math.IsNaN(float64(v)) || math.IsInf(float64(v), 0)
	case float64:
		return fmt.Sprint(v), math.IsNaN(v) || math.IsInf(v, 0)
	case []byte:
		if text, ok := avroDecimal(s, v); ok {
			return text, false
		}
		return base64.StdEncoding.EncodeToString(v), true
	}
	return fmt.Sprint(native), false
}

// avroDecimal returns the number that b holds, if s is a decimal of a usual size.
func avroDecimal(s *avro.Schema, b []byte) (string, bool) {
	const longest = 100
	scale := 0
	if prop, ok := s.Prop("scale"); ok {
		var err error
		if scale, err = strconv.Atoi(strings.Trim(fmt.Sprint(prop), `"`)); err != nil {
			return "", false
		}
	}
	if !s.IsLogical("decimal") || len(b) > longest || scale < 0 || scale > longest {
		return "", false
	}
	d, err := data.DecimalFromUnscaled(b, int32(scale))
	if err != nil {
		return "", false
	}
	return d.PlainString(), true
}

// measure checks that Avro data is complete and small before goavro decodes it. goavro allocates what a count in the
// data asks for, and recurses without a limit, so a record of six bytes could end the process.
type measure struct {
	rest   []byte
	values int
}

const (
	mostAvroValues = 100_000
	deepestAvro    = 100
)

func (m *measure) long() (int64, bool) {
	n, size := binary.Varint(m.rest)
	m.rest = m.rest[max(size, 0):]
	return n, size > 0
}

func (m *measure) skip(n int64) bool {
	if n < 0 || n > int64(len(m.rest)) {
		return false
	}
	m.rest = m.rest[n:]
	return true
}

func (m *measure) skipBytes() bool {
	n, ok := m.long()
	return ok && m.skip(n)
}

// value skips a value, and reports whether it is within the limits.
func (m *measure) value(s *avro.Schema, depth int) bool {
	if m.values++; m.values > mostAvroValues || depth > deepestAvro {
		return false
	}
	switch s.Type {
	case avro.Null:
		return true
	case avro.Boolean:
		return m.skip(1)
	case avro.Float:
		return m.skip(4)
	case avro.Double:
		return m.skip(8)
	case avro.Fixed:
		return m.skip(int64(s.Size))
	case avro.Bytes, avro.String:
		return m.skipBytes()
	case avro.Record:
		return !slices.ContainsFunc(s.Fields, func(f avro.Field) bool { return !m.value(f.Schema, depth+1) })
	case avro.Array, avro.Map:
		return m.blocks(s, depth+1)
	case avro.Union:
		i, ok := m.long()
		return ok && i >= 0 && i < int64(len(s.Branches)) && m.value(s.Branches[i], depth+1)
	}
	_, ok := m.long()
	return ok
}

func (m *measure) blocks(s *avro.Schema, depth int) bool {
	for {
		count, ok := m.long()
		if !ok || count == 0 {
			return ok
		}
		if count < 0 { // the size of the block follows
			if _, ok = m.long(); !ok || count == math.MinInt64 {
				return false
			}
			count = -count
		}
		for range count {
			if s.Type == avro.Map && !m.skipBytes() || !m.value(s.Elem, depth) {
				return false
			}
		}
	}
}
