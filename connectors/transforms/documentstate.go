package transforms

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

const documentStateName = "ExtractNewDocumentState"

func documentStateSpec() spec {
	keys := append(unwrapKeys(), addedUnwrapKeys()...)
	for i, k := range keys {
		if k.Name == "route.by.field" || k.Name == replaceNull || strings.HasPrefix(k.Name, "drop.fields.") {
			keys[i].Doc = keydef.NoEffect // in Debezium's class too
		}
	}
	return spec{pkg: "io.debezium.connector.mongodb.transforms.", name: documentStateName, yields: toAnyJar,
		rule: eventPathFaults, transform: newDocumentState, keys: slices.Concat(keys, []configdef.Key{
			keydef.Key("array.encoding", configdef.String, "array", configdef.Medium, modes("array", "document"),
				"With document, an array becomes a struct with the fields _0, _1 and so on, which may differ in type."),
			keydef.Key("flatten.struct", configdef.Boolean, false, configdef.Low, nil,
				"Moves the fields of embedded documents to the top."),
			keydef.Key("flatten.struct.delimiter", configdef.String, "_", configdef.Low, nil,
				"Separates the parts of a flattened field's name."),
			keydef.Key(deleteTombstoneMode+".rewrite-with-id", configdef.Boolean, false, configdef.Low, nil,
				"Adds _id to a rewritten delete."),
			keydef.Key("field.name.adjustment.mode", configdef.String, "none", configdef.Low,
				modes("none", "avro", "avro_unicode"),
				"Replaces or escapes the characters of names that Avro rejects."),
		})}
}

// documentState replaces an event of Debezium's MongoDB source with its document, and its key with the typed id.
type documentState struct {
	*unwrap
	structs   document.Structs
	withID    bool
	flatten   connectors.Transformation // nil without flatten.struct
	delimiter string
}

func newDocumentState(_ side, c *configdef.Values) (connectors.Transformation, error) {
	base, err := newUnwrap(c)
	t := &documentState{unwrap: base, withID: c.Bool(deleteTombstoneMode + ".rewrite-with-id"), delimiter: ".",
		structs: document.Structs{ArraysAsStructs: strings.EqualFold(c.String("array.encoding"), "document"),
			Adjustment: strings.TrimPrefix(strings.ToLower(c.String("field.name.adjustment.mode")), "none")}}
	if flatten := flattenSpec(); err == nil && c.Bool("flatten.struct") {
		t.delimiter = c.String("flatten.struct.delimiter")
		t.flatten, err = flatten.newTransformation(valueSide, map[string]*string{"delimiter": &t.delimiter})
	}
	return t, err
}

// structField returns null unless v is a struct with the field.
func structField(v data.Value, name string) (field data.Value) {
	if st := v.Struct(); st != nil {
		field, _ = st.Get(name)
	}
	return field
}

// Apply implements [connectors.Transformation].
func (t *documentState) Apply(r *data.Record) (bool, error) {
	if r.KeySchema == nil || !strings.HasSuffix(r.KeySchema.Name(), ".Key") ||
		!r.Value.IsNull() && (r.ValueSchema == nil || !isEventSchema(r.ValueSchema)) {
		return true, nil
	}
	id, err := document.ParseValue(structField(r.Key, "id").Str())
	if err != nil {
		return false, data.Errorf("the key's field id: %v", err)
	}
	key, err := t.structs.Of("", document.Of("id", id))
	if err != nil {
		return false, err
	}
	if r.KeySchema, r.Key = key.Schema(), data.OfStruct(key); r.Value.IsNull() {
		return t.unwrap.Apply(r)
	}
	deleted := structField(r.Value, "after").IsNull() && structField(r.Value, "updateDescription").IsNull()
	if deleted && t.deletes == dropDelete {
		return false, nil
	}
	d, err := t.content(r, id, deleted)
	if err != nil {
		return false, data.Errorf("the event's document: %v", err)
	}
	if err = t.replaceValue(r, d); err != nil || t.flatten == nil {
		return true, err
	}
	return t.flatten.Apply(r)
}

// content returns the new value as a document, or nil for a tombstone.
func (t *documentState) content(r *data.Record, id document.Value, deleted bool) (d document.Doc, err error) {
	switch before, after := structField(r.Value, "before"), structField(r.Value, "after"); {
	case !after.IsNull():
		d, err = document.Parse(after.Str())
	case !deleted:
		d, err = t.changedFields(r, id)
	case t.deletes == rewriteDelete && !before.IsNull():
		d, err = document.Parse(before.Str())
	}
	if t.deletes == rewriteDelete {
		if d = d.With("__deleted", document.ValueOf(deleted)); t.withID && d.Get("_id").Type == document.Missing {
			d = d.With("_id", id)
		}
	}
	return d, err
}

// changedFields returns the paths that an update without its document changes. Removed fields are null.
func (t *documentState) changedFields(r *data.Record, id document.Value) (updated document.Doc, err error) {
	description := structField(r.Value, "updateDescription")
	if text := structField(description, "updatedFields"); !text.IsNull() {
		updated, err = document.Parse(text.Str())
	}
	var b document.Builder
	for path, v := range updated.With("_id", id).All() {
		b.Add(strings.ReplaceAll(path, ".", t.delimiter), v)
	}
	for _, path := range structField(description, "removedFields").Elems() {
		if !strings.Contains(path.Str(), "\x00") {
			b.Add(strings.ReplaceAll(path.Str(), ".", t.delimiter), document.Value{Type: document.Null})
		}
	}
	if len(structField(description, "truncatedArrays").Elems()) > 0 {
		t.changeDropped(documentStateName, "a shortened array", r.Topic,
			"Unless the document was deleted, set capture.mode=change_streams_update_full and take a snapshot.")
	}
	return b.Doc(), err
}

func (t *documentState) replaceValue(r *data.Record, d document.Doc) error {
	event, err := requireStruct(r.Value, extractPurpose)
	if err != nil {
		return err
	}
	plan, err := t.plan(event.Schema())
	if err == nil {
		err = plan.addHeaders(r, event)
	}
	name := strings.TrimSuffix(r.ValueSchema.Name(), ".Envelope")
	if r.ValueSchema, r.Value = nil, data.Null; err != nil || d.Empty() {
		return err
	}
	row, err := t.structs.Of(name, d)
	if err == nil && len(t.fields) > 0 {
		row, err = t.addFields(plan, event, row)
	}
	if err == nil {
		r.ValueSchema, r.Value = row.Schema(), data.OfStruct(row)
	}
	return err
}

func (t *documentState) addFields(plan *eventPlan, event, row *data.StructValue) (_ *data.StructValue, err error) {
	if plan.rest == nil {
		plan.rest = data.NewSchemaCache[*rowPlan](cachedTables)
	}
	extended, ok := plan.rest.Get(row.Schema())
	if !ok {
		if extended, err = t.planRow(plan.schema, row.Schema(), "", t.fields, false); err != nil {
			return nil, err
		}
		plan.rest.Put(row.Schema(), extended)
	}
	return extended.row(&t.arena, event, row)
}
