package peek

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/jsonschema"
	"github.com/troupeio/troupe/codec/protobuf"
	"github.com/troupeio/troupe/codec/registry"
	"github.com/troupeio/troupe/internal/valuejson"
)

const (
	keyPrefix   = "key.converter."
	valuePrefix = "value.converter."
	urlSetting  = "schema.registry.url"
)

var errNoRegistry = errors.New("no converter of this topic names a schema registry; set the worker's " +
	"rest.records.schema.registry.url")

// schemaReader decodes the keys or the values of a topic with the converters of one schema registry. It tries no
// second registry, where the same id names another schema. It is not safe for concurrent use.
type schemaReader struct {
	header     string // the record header that may name the schema
	converters map[registry.Type]codec.SchemaNamed
	typeOf     func(topic string, header, b []byte) (registry.Type, error)
	err        error // why nothing can be decoded
}

// newSchemaReader uses the first registry that configs name. Its connections close when ctx ends.
func newSchemaReader(ctx context.Context, configs []map[string]string, isKey bool) *schemaReader {
	s := &schemaReader{header: "__value_schema_id", err: errNoRegistry}
	prefixes := []string{valuePrefix, keyPrefix}
	if isKey {
		s.header, prefixes = "__key_schema_id", []string{keyPrefix, valuePrefix}
	}
	for _, config := range configs {
		for _, prefix := range prefixes {
			if config[prefix+urlSetting] != "" {
				s.err = s.open(ctx, converterSettings(config, prefix), isKey)
				return s
			}
		}
	}
	return s
}

// converterSettings returns a converter's settings, changed so that it shows data as it was written.
func converterSettings(config map[string]string, prefix string) map[string]string {
	out := make(map[string]string)
	for name, value := range config {
		if name, ok := strings.CutPrefix(name, prefix); ok && !strings.HasPrefix(name, "use.") {
			out[name] = value
		}
	}
	maps.Copy(out, map[string]string{"ignore.default.for.nullables": "true", "max.retries": "0"})
	return out
}

func (s *schemaReader) open(ctx context.Context, settings map[string]string, isKey bool) error {
	values, err := registry.Def().Parse(settings)
	if err != nil {
		return err
	}
	resolver, resolverErr := registry.NewResolver(values, registry.Avro, isKey, nil)
	a, avroErr := avro.New(settings, isKey)
	p, protobufErr := protobuf.New(settings, isKey)
	j, jsonErr := jsonschema.New(settings, isKey)
	if err := cmp.Or(resolverErr, avroErr, protobufErr, jsonErr); err != nil {
		return err
	}
	for _, b := range []codec.Bound{resolver, a, p, j} {
		b.Bind(ctx)
	}
	s.converters = map[registry.Type]codec.SchemaNamed{registry.Avro: a, registry.Protobuf: p, registry.JSON: j}
	s.typeOf = func(topic string, header, b []byte) (registry.Type, error) {
		id, _, err := registry.Header(b)
		if header != nil {
			id, _, err = resolver.Named(header)
		}
		if err != nil {
			return "", err
		}
		subject, _ := resolver.Subject(topic, "") // selects the context; "" if the strategy needs the schema
		schema, err := resolver.Client.ByID(ctx, id, subject)
		if err != nil {
			return "", err
		}
		return cmp.Or(schema.Type, registry.Avro), nil
	}
	return nil
}

// headerOf returns the value of the header that names a record's schema, or nil.
func (s *schemaReader) headerOf(r *kgo.Record) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == s.header {
			return h.Value
		}
	}
	return nil
}

// read returns b as JSON. header is nil if b itself names its schema.
func (s *schemaReader) read(topic string, header, b []byte) (part cluster.RecordPart, err error) {
	if s.err != nil {
		return part, s.err
	}
	kind, err := s.typeOf(topic, header, b)
	c := s.converters[kind]
	if c == nil {
		return part, cmp.Or(err, errors.New("the schema has the unknown type "+string(kind)))
	}
	var schema *data.Schema
	var value data.Value
	if header != nil {
		schema, value, err = c.ToConnectNamed(topic, header, b)
	} else {
		schema, value, err = c.ToConnect(topic, b)
	}
	if err != nil {
		return part, err
	}
	if kind == registry.Protobuf {
		value = unsigned(value, schema)
	}
	w := valuejson.Writer{Pairs: true, Date: appendDate}
	formats := map[registry.Type]string{registry.Avro: "avro", registry.Protobuf: "protobuf",
		registry.JSON: "json_schema"}
	return cluster.RecordPart{Format: formats[kind], Text: string(w.Append(nil, value, schema)), Size: len(b)}, nil
}

func appendDate(b []byte, v data.Value, s *data.Schema) []byte {
	layout := time.RFC3339Nano
	if s != nil && strings.HasSuffix(s.Name(), ".Date") {
		layout = time.DateOnly
	} else if s != nil && strings.HasSuffix(s.Name(), ".Time") {
		layout = "15:04:05.999"
	}
	return valuejson.AppendString(b, v.Time().UTC().Format(layout))
}
