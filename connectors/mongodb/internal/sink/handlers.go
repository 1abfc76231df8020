package sink

import (
	"bytes"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/unavailable"
)

var handlers = map[string]func(*item){
	"mongodb.ChangeStreamHandler":             applyChangeEvent,
	"debezium.mongodb.ChangeStreamHandler":    applyDocumentEnvelope,
	"debezium.rdbms.RdbmsHandler":             applyRowEnvelope,
	"debezium.rdbms.mysql.MysqlHandler":       applyRowEnvelope,
	"debezium.rdbms.postgres.PostgresHandler": applyRowEnvelope,
}

// applyChangeEvent applies an event of MongoDB's source.
func applyChangeEvent(it *item) {
	event := it.doc(valueSide)
	key, full := it.embedded(event, "documentKey"), it.content(it.embedded(event, "fullDocument"))
	switch kind := strings.ToLower(event.Get("operationType").Str()); kind {
	case "insert", "replace":
		it.add(replaceOrInsert, key, full)
	case "update":
		if full != nil {
			it.add(replace, key, full)
		} else {
			it.addPatch(key, event.Get("updateDescription").Doc())
		}
	case "delete":
		it.add(remove, key, nil)
	case "drop", "rename":
		it.dropped = kind
	case "":
		it.fail("the value has no operationType, so it is not an event for this %s", handlerSetting)
	}
}

// embedded returns a field that is a document or the JSON of one.
func (it *item) embedded(event document.Doc, name string) document.Doc {
	v := event.Get(name)
	if v.Type != document.String {
		return v.Doc()
	}
	d, err := document.Parse(v.Str())
	if err != nil {
		it.fail("the event's field %s: %w", name, err)
	}
	return d
}

// content returns the fields that a handler writes.
func (it *item) content(d document.Doc) document.Doc {
	if d != nil && it.plan.Bool(handlerSetting+".remove.null.values") {
		return withoutNulls(d)
	}
	return d
}

// addPatch applies an updateDescription. Arrays are cut in writes of their own, because one update cannot change both
// an array and its elements.
func (it *item) addPatch(key, description document.Doc) {
	if description == nil {
		it.fail("the update has neither a document nor an updateDescription")
	}
	for _, steps := range it.embedded(description, "disambiguatedPaths").All() {
		for _, step := range steps.Elems().All() {
			if strings.Contains(step.Str(), ".") {
				it.fail("the update changes a field whose name has a dot; let the source send whole documents")
			}
		}
	}
	for _, v := range description.Get("truncatedArrays").Elems().All() {
		path, size := it.path(v.Doc().Get("field")), v.Doc().Get("newSize")
		if size.Type == document.Missing {
			size = v.Doc().Get("size") // Debezium's name
		}
		it.add(patch, key, document.Of("$push",
			document.Of(path, document.Of("$each", document.ArrayOf[int](), "$slice", size))))
		w := &it.writes[len(it.writes)-1]
		w.filter = w.filter.With(path, document.Of("$type", "array").Value()) // a repeated event may find another type
	}
	var update, removed document.Builder
	if set := it.content(it.embedded(description, "updatedFields")); !set.Empty() {
		update.Add("$set", set.Value())
	}
	for _, v := range description.Get("removedFields").Elems().All() {
		removed.Add(it.path(v), document.ValueOf(""))
	}
	if unset := removed.Doc(); !unset.Empty() {
		update.Add("$unset", unset.Value())
	}
	if body := update.Doc(); !body.Empty() {
		it.add(patch, key, body)
	}
}

func (it *item) path(v document.Value) string {
	if v.Type != document.String || strings.Contains(v.Str(), "\x00") {
		it.fail("the updateDescription has an invalid path")
		return ""
	}
	return v.Str()
}

// envelope returns a Debezium event and its operation, which is "" for a tombstone or a schema change.
func (it *item) envelope() (event document.Doc, op string) {
	event = it.doc(valueSide)
	switch op = event.Get("op").Str(); {
	case op == "c", op == "r", op == "u", op == "d":
		return event, op
	case !event.Empty() && (op != "" || event.Get("ddl").Type == document.Missing):
		it.fail("the value's op is not c, r, u or d, so it is not an event for this %s", handlerSetting)
	}
	return nil, ""
}

// applyDocumentEnvelope applies an event of Debezium's MongoDB source.
func applyDocumentEnvelope(it *item) {
	event, op := it.envelope()
	after := it.embedded(event, "after")
	id := after.Get("_id")
	if op != "" && id.Type == document.Missing {
		id, _ = document.ParseValue(it.doc(keySide).Get("id").Str()) // add rejects a missing id
	}
	switch {
	case op == "d":
		it.add(remove, byID(id), nil)
	case op == "u" && after == nil:
		it.addPatch(byID(id), event.Get("updateDescription").Doc())
	case op != "":
		it.add(replaceOrInsert, byID(id), it.content(after))
	}
}

// applyRowEnvelope applies an event of a relational source. The key becomes the _id.
func applyRowEnvelope(it *item) {
	event, op := it.envelope()
	if op == "" {
		return
	}
	key := it.doc(keySide)
	match := document.Of("_id", key)
	if key.Empty() && (op == "c" || op == "r") {
		match = byID(derivedObjectID(it))
	} else if key.Empty() {
		match = event.Get("before").Doc()
	}
	after := event.Get("after").Doc()
	switch {
	case op == "d":
		it.add(remove, match, nil)
	case after.Empty():
		it.fail("the event has no row in its field after")
	default:
		it.addRow(match, key, after, op == "u")
	}
}

// addRow keeps the stored values of the columns that PostgreSQL omits from an update.
func (it *item) addRow(match, key, after document.Doc, isUpdate bool) {
	row, partial := document.NewBuilder(len(match)+len(after)), false
	id, omitted := match.Get("_id"), placeholders.Find(it.record.Value)
	row.Add("_id", id)
	for name, v := range after.All() {
		switch {
		case key.Get(name).Type != document.Missing:
		case name == "_id" && !bytes.Equal(v.Data, id.Data):
			it.fail("the row has a column _id that is not a part of its key")
		case v.Str() == unavailable.Default, // in a value that is JSON text
			slices.ContainsFunc(omitted,
				func(path []string) bool { return slices.Equal(path, []string{"after", name}) }):
			partial = true
		case name != "_id":
			row.Add(name, v)
		}
	}
	if body := it.content(row.Doc()); partial && isUpdate {
		it.add(updateOrInsert, match, document.Of("$set", body))
	} else {
		it.add(replaceOrInsert, match, body)
		it.incomplete = partial
	}
}

var placeholders = unavailable.NewMatcher([]byte(unavailable.Default))
