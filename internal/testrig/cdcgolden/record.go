package cdcgolden

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/data"
	jsoncodec "github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/internal/testrig/golden"
)

const contextPrefix = "__debezium.context."

// entry is an element of a batch that Poll has returned.
type entry struct {
	record data.Record
	offset object
	view   object // the record in the form of the recordings; nil for an offset without a record
	lane   string
}

// renderer converts records to the form of the recordings. It is not safe for concurrent use.
type renderer struct {
	json   *jsoncodec.Converter
	header codec.SimpleHeaderConverter
}

func newRenderer() *renderer {
	c, err := jsoncodec.New(map[string]string{jsoncodec.ReplaceNullSetting: "false"}, false)
	if err != nil {
		panic(err)
	}
	return &renderer{json: c}
}

func (r *renderer) entry(record data.Record) *entry {
	e := &entry{record: record, offset: fromMap(record.SourceOffset.Map())}
	if !record.OffsetOnly {
		e.view = r.view(&record)
		e.view["offset"] = e.offset
		if partition := fromMap(record.SourcePartition); golden.Compact(partition) != `{"server":"t"}` {
			e.view["sourcePartition"] = partition
		}
	}
	return e
}

// view returns a record without its source partition and offset.
func (r *renderer) view(record *data.Record) object {
	view := object{"topic": record.Topic}
	r.put(view, "keySchema", "key", record.KeySchema, record.Key)
	r.put(view, "valueSchema", "value", record.ValueSchema, record.Value)
	if record.Partition != data.NoPartition {
		view["partition"] = number(int64(record.Partition))
	}
	if record.Timestamp != data.NoTimestamp {
		view["timestamp"] = number(record.Timestamp)
	}
	var headers []any
	for h := range record.Headers.All() {
		var text any
		if b, err := r.header.FromConnectHeader(record.Topic, h.Key, h.Schema, h.Value); err != nil {
			text = "SimpleHeaderConverter failed: " + err.Error()
		} else if b != nil {
			text = string(b)
		}
		if !strings.HasPrefix(h.Key, contextPrefix) {
			header := object{"name": h.Key, "text": text}
			r.put(header, "schema", "value", h.Schema, h.Value)
			headers = append(headers, header)
			continue
		}
		if len(headers) == 0 || at(headers[len(headers)-1], "context") == nil {
			headers = append(headers, object{"context": object{}})
		}
		members(at(headers[len(headers)-1], "context"))[h.Key] = text
	}
	if headers != nil {
		view["headers"] = headers
	}
	return view
}

// put adds a value and its schema as JsonConverter writes them. A failure appears in the place of the value.
func (r *renderer) put(into object, schemaName, name string, schema *data.Schema, value data.Value) {
	var envelope struct{ Schema, Payload any }
	text, err := r.json.FromConnect("", schema, value, nil)
	if err == nil && text != nil {
		err = golden.Decode(text, &envelope)
	}
	if into[name] = envelope.Payload; err != nil {
		into[name] = "JsonConverter failed: " + err.Error()
	}
	if envelope.Schema != nil {
		into[schemaName] = envelope.Schema
	}
}

func number(n int64) json.Number { return json.Number(strconv.FormatInt(n, 10)) }

// fromMap returns an offset or a source partition as the offsets topic holds it.
func fromMap(m *data.MapValue) object {
	if m == nil {
		return nil
	}
	o := make(object)
	for _, e := range m.Entries() {
		var value any
		switch e.Value.Kind() {
		case data.KindString:
			value = e.Value.Str()
		case data.KindBoolean:
			value = e.Value.Bool()
		case data.KindInt8, data.KindInt16, data.KindInt32, data.KindInt64:
			value = number(e.Value.Int())
		default:
			if !e.Value.IsNull() {
				value = object{"not a primitive": e.Value.String()}
			}
		}
		o[e.Key.Str()] = value
	}
	return o
}

// toMap is the inverse of fromMap.
func toMap(o object) *data.MapValue {
	if o == nil {
		return nil
	}
	var b data.MapBuilder
	for _, name := range slices.Sorted(maps.Keys(o)) {
		var value data.Value
		switch v := o[name].(type) {
		case string:
			value = data.OfString(v)
		case bool:
			value = data.OfBool(v)
		case json.Number:
			if n, err := v.Int64(); err == nil {
				value = data.OfInt64(n)
			} else if f, err := v.Float64(); err == nil {
				value = data.OfFloat64(f)
			}
		}
		b.PutString(name, value)
	}
	return b.Build()
}

// expand returns a recorded record with its schemas and context headers written out.
func (s *scenario) expand(recorded object) object {
	view := clone(recorded)
	for _, name := range []string{"keySchema", "valueSchema"} {
		if ref, ok := view[name].(string); ok {
			view[name] = object{"ref": ref}
		}
		if view[name] != nil {
			view[name] = s.resolve(view[name])
		}
	}
	for i, h := range list(view["headers"]) {
		if h == "context" {
			list(view["headers"])[i] = object{"context": clone(s.Context)}
		} else if schema := at(h, "schema"); schema != nil {
			members(h)["schema"] = s.resolve(schema)
		}
	}
	return view
}

// resolve replaces the references in a schema.
func (s *scenario) resolve(schema any) any {
	switch v := schema.(type) {
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = s.resolve(v[i])
		}
		return out
	case object:
		out := make(object)
		for name, member := range v {
			if target := s.Schemas[str(member)]; name == "ref" && target != nil {
				maps.Copy(out, members(s.resolve(target)))
			} else {
				out[name] = s.resolve(member)
			}
		}
		return out
	}
	return schema
}
