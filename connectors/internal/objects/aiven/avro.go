package aiven

import (
	"encoding/binary"
	"slices"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/javatext"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/format/avrofile"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

// cachedWriters is how many combinations of schemas a task remembers.
const cachedWriters = 64

// avroWriters creates the writers of Avro and Parquet files, whose rows are both Avro data.
type avroWriters struct {
	fields    []field
	envelope  bool
	namespace string
	encoders  *avrofile.Encoders
	// open sets a writer's file and check for its schema.
	open   func(w *avroWriter, s *schema.Schema) error
	recent []*avroWriter // oldest first
}

func newAvroWriters(v *configdef.Values, fields []field) *avroWriters {
	a := &avroWriters{fields: fields, envelope: v.Bool("format.output.envelope"),
		namespace: "io.aiven." + outputType(v) + ".output.schema",
		encoders:  avrofile.NewEncoders(avrofile.Options{Metadata: true})}
	if outputType(v) == "avro" {
		codec, _ := avrofile.ParseCodec(v.String("avro.codec"))
		a.open = func(w *avroWriter, s *schema.Schema) error {
			text, err := s.Print()
			w.file = compress(v, avrofile.NewContainer(text, codec))
			return err
		}
		return a
	}
	codec := map[string]parquetfile.Codec{"gzip": parquetfile.Gzip, "snappy": parquetfile.Snappy,
		"zstd": parquetfile.Zstd}[compression(v)]
	lists := parquetfile.ThreeLevel
	if v.Bool(listsSetting) {
		lists = parquetfile.TwoLevel
	}
	a.open = func(w *avroWriter, s *schema.Schema) error {
		plan, err := parquetfile.Compile(s, lists)
		if err == nil {
			w.file, w.check = plan.Container(codec), plan.Check
		}
		return err
	}
	return a
}

// writerFor returns the writer of an object that starts with r. Earlier records do not affect the result.
func (a *avroWriters) writerFor(r *data.Record) (writer, error) {
	for _, w := range slices.Backward(a.recent) {
		if w.fits(r) && (w.headerSchema == nil || r.Headers.Len() > 0) {
			return w, nil
		}
	}
	w := &avroWriter{fields: a.fields, keySchema: r.KeySchema, valueSchema: r.ValueSchema,
		writesHeaders: slices.Contains(a.fields, headersField)}
	s := &schema.Schema{Type: schema.Record, Name: "connector_records", Namespace: a.namespace}
	for _, f := range a.fields {
		part, err := a.prepare(w, f, r)
		if err != nil {
			return nil, err
		}
		s.Fields = append(s.Fields, schema.Field{Name: fieldNames[f], Schema: part})
	}
	// A record with one field is encoded as that field, so dropping the envelope changes only the schema.
	if only := s.Fields[0]; !a.envelope && only.Schema.Type == schema.Record {
		s = only.Schema
	} else if !a.envelope && a.fields[0] != valueField {
		return nil, data.Errorf("the %s is not a required struct, so it needs format.output.envelope=true", only.Name)
	}
	if err := a.open(w, s); err != nil {
		return nil, err
	}
	if len(a.recent) == cachedWriters {
		a.recent = slices.Delete(a.recent, 0, 1)
	}
	a.recent = append(a.recent, w)
	return w, nil
}

// prepare sets the encoder of a field and returns the field's schema.
func (a *avroWriters) prepare(w *avroWriter, f field, r *data.Record) (_ *schema.Schema, err error) {
	var s *data.Schema
	switch f {
	case valueField:
		s = r.ValueSchema
	case keyField:
		s = r.KeySchema
	case headersField:
		if r.Headers.Len() == 0 {
			return &schema.Schema{Type: schema.Null}, nil
		}
		if w.headerSchema = r.Headers.At(0).Schema; w.headerSchema != nil {
			s = data.NewMapSchema(data.PrimitiveSchema(data.String, false), w.headerSchema).MustBuild()
		}
	default:
		return &schema.Schema{Type: schema.Long}, nil
	}
	if s == nil && f == valueField && r.Value.IsNull() {
		return nil, data.Errorf("the record is a tombstone, which has no schema for Avro and Parquet; drop tombstones " +
			"with the transform Filter and the predicate RecordIsTombstone, or use jsonl")
	}
	if s == nil {
		return nil, data.Errorf("there is no schema for the record's %s, and Avro and Parquet need one", fieldNames[f])
	}
	if w.encoders[f], err = a.encoders.For(s); err != nil {
		return nil, err
	}
	return w.encoders[f].Schema, nil
}

// avroWriter writes records with one key schema, value schema and header schema.
type avroWriter struct {
	fields                 []field
	keySchema, valueSchema *data.Schema
	writesHeaders          bool
	headerSchema           *data.Schema // nil if the file cannot hold headers
	encoders               [len(fieldNames)]*avrofile.Encoder
	file                   format.Container
	check                  func(row []byte) error // nil for Avro
}

func (w *avroWriter) container() format.Container { return w.file }

func (w *avroWriter) fits(r *data.Record) bool {
	return sameSchema(r.ValueSchema, w.valueSchema) && sameSchema(r.KeySchema, w.keySchema) &&
		(!w.writesHeaders || r.Headers.Len() == 0 ||
			w.headerSchema != nil && sameSchema(r.Headers.At(0).Schema, w.headerSchema))
}

func sameSchema(a, b *data.Schema) bool { return a == b || a != nil && b != nil && a.Equal(b) }

func (w *avroWriter) append(b []byte, r *data.Record) (_ []byte, err error) {
	start := len(b)
	for _, f := range w.fields {
		switch f {
		case valueField:
			b, err = w.encoders[f].Append(b, r.Value)
		case keyField:
			b, err = w.encoders[f].Append(b, r.Key)
		case offsetField:
			b = binary.AppendVarint(b, r.OriginalOffset)
		case timestampField:
			if b = binary.AppendVarint(b, r.Timestamp); r.Timestamp == data.NoTimestamp {
				err = data.Errorf("the record has no timestamp, which format.output.fields asks for")
			}
		case headersField:
			b, err = w.appendHeaders(b, r.Headers)
		}
		if err != nil {
			return b, err
		}
	}
	if w.check != nil {
		err = w.check(b[start:])
	}
	return b, err
}

// appendHeaders appends the headers as a map in the order of Java's HashMap. Of equal keys the last counts.
func (w *avroWriter) appendHeaders(b []byte, headers data.Headers) ([]byte, error) {
	if w.headerSchema == nil {
		return b, nil
	}
	keys := make([]string, 0, headers.Len())
	for i := range headers.Len() {
		h := headers.At(i)
		if h.Schema == nil || h.Schema.Type() != w.headerSchema.Type() || h.Schema.Name() != w.headerSchema.Name() {
			return b, data.Errorf("the header %q differs in type from the record's first header, and Avro and "+
				"Parquet need one type; set header.converter to StringConverter or ByteArrayConverter", h.Key)
		}
		if !slices.Contains(keys, h.Key) {
			keys = append(keys, h.Key)
		}
	}
	var m data.MapBuilder
	m.Grow(len(keys))
	for _, key := range javatext.HashOrder(keys, javatext.GrownBuckets(len(keys))) {
		h, _ := headers.Last(key)
		m.PutString(key, h.Value)
	}
	return w.encoders[headersField].Append(b, data.OfMap(m.Build()))
}
