package logical

import "github.com/troupeio/troupe/codec/data"

// Envelope has the parts of a change event that sinks read.
type Envelope struct {
	Op            string
	After, Source data.Value
	Row           *data.Schema // of After; nil in a schemaless event
}

// EnvelopeReader caches the fields of the last schema. The zero value is ready for use.
type EnvelopeReader struct {
	schema            *data.Schema
	op, after, source *data.Field
}

// Read reports whether a value is a change event, and returns its parts.
func (e *EnvelopeReader) Read(v data.Value) (Envelope, bool) {
	if v.Kind() == data.KindMap {
		op, source := Member(v, "op"), Member(v, "source")
		after, ok := v.Map().Get("after")
		if !ok || op.Kind() != data.KindString || source.Kind() != data.KindMap {
			return Envelope{}, false
		}
		return Envelope{Op: op.Str(), After: after, Source: source}, true
	}
	st := v.Struct()
	if st == nil {
		return Envelope{}, false
	}
	if s := st.Schema(); s != e.schema {
		*e = EnvelopeReader{s, s.Field("op"), s.Field("after"), s.Field("source")}
	}
	if e.op == nil || e.after == nil || e.after.Schema.Type() != data.Struct ||
		st.At(e.op.Index).Kind() != data.KindString {
		return Envelope{}, false
	}
	out := Envelope{Op: st.At(e.op.Index).Str(), After: st.At(e.after.Index), Row: e.after.Schema}
	if e.source != nil {
		out.Source = st.At(e.source.Index)
	}
	return out, true
}

// Member returns a field of a struct or a schemaless object, or null.
func Member(v data.Value, name string) (field data.Value) {
	if st := v.Struct(); st != nil {
		field, _ = st.Get(name)
	} else if v.Kind() == data.KindMap {
		field, _ = v.Map().Get(name)
	}
	return field
}
