package confluent

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// object is the open values, keys and headers of one directory. It implements [engine.Object].
type object struct {
	rotation         *rotation
	group            string
	topic, directory string // the parts of group
	tombstones       bool
	lacksFields      bool // dropped fields were reported

	// remembered is the schema of the directory's first record, even if that was a bad record. It decides the cuts.
	remembered *data.Schema

	// The first row sets the fields below.
	started           bool
	schema, keySchema *data.Schema
	writers           [len(parts)]*writer
}

func (o *object) checkNames(first int64) error {
	stem := o.stem(first, o.rotation.longestSuffix)
	for _, f := range o.rotation.forms {
		if f == nil {
			continue
		}
		if err := sink.CheckName(stem + f.extension); err != nil {
			return err
		}
	}
	return nil
}

// Fit implements [engine.Object].
func (o *object) Fit(r *data.Record) (engine.Fit, error) {
	cut, err := r.Value.IsNull() != o.tombstones, error(nil)
	if !cut && !o.tombstones {
		schemas := o.rotation.schemas
		cut, err = schemas.Rotates(r.ValueSchema, o.remembered)
		if !cut && err == nil && o.started && o.schema != o.remembered {
			cut, err = schemas.Rotates(r.ValueSchema, o.schema)
		}
	}
	if cut || err == nil && !o.fitsKey(r) {
		return engine.NextRotation, err
	}
	return engine.Fits, err
}

// fitsKey reports whether a record's key needs no new file. An Avro or Parquet file has one schema.
func (o *object) fitsKey(r *data.Record) bool {
	w := o.writers[engine.Keys]
	return !o.started || w == nil || !w.oneSchema || r.Key.IsNull() || sameKeys(r.KeySchema, o.keySchema)
}

// Encode implements [engine.Object].
func (o *object) Encode(r *data.Record, rows *engine.Rows) (err error) {
	t := o.rotation
	if t.forms[engine.Keys] != nil && r.Key.IsNull() {
		return parts[engine.Keys].unsuited(data.Errorf("the record has no key, which store.kafka.keys=true needs"))
	}
	if !o.started {
		if err := o.start(r); err != nil {
			return err
		}
	}
	if w := o.writers[engine.Values]; w != nil {
		v := r.Value
		if r.ValueSchema != o.schema {
			if v, err = t.schemas.Project(r.ValueSchema, v, o.schema); err != nil {
				return err
			}
			o.reportDropped(r)
		}
		if rows[engine.Values], err = w.append(rows[engine.Values], o.schema, v); err != nil {
			return parts[engine.Values].unsuited(err)
		}
	}
	if w := o.writers[engine.Keys]; w != nil {
		if rows[engine.Keys], err = w.append(rows[engine.Keys], r.KeySchema, r.Key); err != nil {
			return parts[engine.Keys].unsuited(err)
		}
	}
	if w := o.writers[engine.Headers]; w != nil {
		list, err := t.headers.of(r.Headers)
		if err == nil {
			rows[engine.Headers], err = w.append(rows[engine.Headers], t.headers.schema, list)
		}
		if err != nil {
			return parts[engine.Headers].unsuited(err)
		}
	}
	if o.started, t.previous = true, o; t.base == noTime {
		t.base = t.at
	}
	return nil
}

// start chooses the schemas and writers for a record that would be the first row.
func (o *object) start(r *data.Record) (err error) {
	t := o.rotation
	o.tombstones, o.schema, o.keySchema = r.Value.IsNull(), o.remembered, r.KeySchema
	if cut, err := t.schemas.Rotates(r.ValueSchema, o.remembered); cut || err != nil {
		o.schema = r.ValueSchema
	}
	for i, s := range [...]*data.Schema{engine.Values: o.schema, engine.Keys: o.keySchema,
		engine.Headers: t.headers.schema} {
		if o.writers[i] = nil; t.forms[i] == nil || i == engine.Values && o.tombstones {
			continue
		}
		if o.writers[i], err = t.forms[i].writer(s); err != nil {
			return parts[i].unsuited(err)
		}
	}
	return nil
}

// sameKeys reports whether a key of schema a can be written with schema b.
func sameKeys(a, b *data.Schema) bool {
	if a == b || a == nil || b == nil {
		return a == b
	}
	return a.Type().IsPrimitive() && a.Type() == b.Type() && !a.HasName() && !b.HasName() || a.Equal(b)
}

// Files implements [engine.Object].
func (o *object) Files(n engine.Naming) (files engine.Files) {
	stem := o.stem(n.First, n.Suffix)
	for i, w := range o.writers {
		if w != nil {
			files[i] = engine.File{Name: stem + o.rotation.forms[i].extension, Container: w.container}
		}
	}
	return files
}

// headerList turns headers into an array of structs {key, value}, which it reuses.
type headerList struct {
	schema *data.Schema
	items  []data.Value
}

func newHeaderList() headerList {
	text := data.PrimitiveSchema(data.String, false)
	item := data.NewStructSchema().Field("key", text).Field("value", text).MustBuild()
	return headerList{schema: data.NewArraySchema(item).MustBuild()}
}

// of returns the array, which is valid until the next call.
func (l *headerList) of(headers data.Headers) (data.Value, error) {
	if headers.Len() == 0 {
		return data.Null, data.Errorf("the record has no headers, which store.kafka.headers=true needs")
	}
	for i := range headers.Len() {
		h := headers.At(i)
		if h.Value.IsNull() {
			return data.Null, data.Errorf("the header %q is null, and store.kafka.headers=true needs strings", h.Key)
		}
		text, err := codec.ConvertToString(h.Schema, h.Value)
		if err != nil {
			return data.Null, err
		}
		if i == len(l.items) {
			item, _ := data.AllocStruct(l.schema.ValueSchema())
			l.items = append(l.items, data.OfStruct(item))
		}
		fields := l.items[i].Struct().Values()
		fields[0], fields[1] = data.OfString(h.Key), text
	}
	return data.OfArray(l.items[:headers.Len()]), nil
}

// reportDropped reports a loss for the object's first record whose projection drops a value.
func (o *object) reportDropped(r *data.Record) {
	if o.lacksFields {
		return
	}
	fields := o.rotation.schemas.Dropped(r.ValueSchema, r.Value, o.schema)
	if o.lacksFields = fields != nil; !o.lacksFields {
		return
	}
	connectors.ReportLoss(o.rotation.tc, connectors.Finding{Code: finding.FieldsDropped, Subject: r.OriginalTopic,
		Message: fmt.Sprintf("The objects of %s lack values of the fields %s, because schema.compatibility projects "+
			"records onto a schema without them.", r.OriginalTopic, strings.Join(fields, ", ")),
		Cure: advice.Set("Set schema.compatibility=NONE, which starts a new object at each change of the schema.",
			"schema.compatibility", "NONE")})
}
