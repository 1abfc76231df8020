package sink

import (
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/troupeio/troupe/connectors/internal/document"
)

// maxDocument is the server's limit on the size of a document, and maxWrite its limit on a filter with a document.
const (
	maxDocument = 16 << 20
	maxWrite    = maxDocument + 15<<10
)

type action uint8

const (
	insert action = iota
	remove
	replace
	replaceOrInsert
	patch // applies a change event's description
	updateOrInsert
)

// write is one operation of a bulk write.
type write struct {
	action       action
	filter, body document.Doc
	derived      bool // see [item]
	record       int  // an index into the batch
}

func (w *write) model() mongo.WriteModel {
	filter, body := bson.Raw(w.filter), bson.Raw(w.body)
	switch w.action {
	case insert:
		return &mongo.InsertOneModel{Document: body}
	case remove:
		return &mongo.DeleteOneModel{Filter: filter}
	case replace, replaceOrInsert:
		return &mongo.ReplaceOneModel{Filter: filter, Replacement: body, Upsert: new(w.action == replaceOrInsert)}
	}
	return &mongo.UpdateOneModel{Filter: filter, Update: body, Upsert: new(w.action == updateOrInsert)}
}

// add appends a write to the document whose fields equal match. It rejects writes that would fail a whole request.
func (it *item) add(a action, match, body document.Doc) {
	switch {
	case a != insert && match.Empty():
		it.fail("the record has no _id or key that identifies a document")
	case a != remove && body == nil:
		it.fail("the record has no document to write")
	case len(body) > maxDocument || len(match)+len(body) > maxWrite:
		it.fail("the document has %d bytes, and MongoDB allows %d", len(match)+len(body), maxDocument)
	case (a == replace || a == replaceOrInsert) && isOperator(body):
		it.fail("the name of the document's first field starts with $")
	}
	it.writes = append(it.writes, write{action: a, filter: it.literal(match), body: body, derived: it.derived})
}

func isOperator(d document.Doc) bool {
	name, _ := d.First()
	return strings.HasPrefix(name, "$")
}

// literal keeps the server from reading a record's data as a query, which could select other documents.
func (it *item) literal(match document.Doc) document.Doc {
	return match.Map(func(name string, v document.Value) document.Value {
		if strings.HasPrefix(name, "$") {
			it.fail("the name of a key field starts with $")
		}
		if v.Type == document.Regex || isOperator(v.Doc()) {
			return document.Of("$eq", v).Value()
		}
		return v
	})
}

const defaultDelete = "DeleteOneDefaultStrategy"

var models = map[string]func(*item){
	"DefaultWriteModelStrategy": replaceByID,
	"ReplaceOneDefaultStrategy": replaceByID,
	"InsertOneDefaultStrategy":  func(it *item) { it.add(insert, nil, it.doc(valueSide)) },
	"ReplaceOneBusinessKeyStrategy": func(it *item) {
		it.add(replaceOrInsert, it.businessKey(it.id()), it.withoutID())
	},
	"DeleteOneBusinessKeyStrategy": func(it *item) { it.add(remove, it.businessKey(it.id()), nil) },
	"UpdateOneDefaultStrategy": func(it *item) {
		it.add(updateOrInsert, byID(it.id()), document.Of("$set", it.withoutID()))
	},
	"UpdateOneTimestampsStrategy": func(it *item) { it.add(updateOrInsert, byID(it.id()), stamped(it.doc(valueSide))) },
	"UpdateOneBusinessKeyTimestampStrategy": func(it *item) {
		it.add(updateOrInsert, it.businessKey(it.id()), stamped(it.withoutID()))
	},
	defaultDelete: func(it *item) {
		key := it.doc(keySide)
		if key.Get("_id").Type == document.Missing {
			key = document.Of("_id", key)
		}
		it.add(remove, key, nil)
	},
	"DeleteOneTombstoneBusinessKeyStrategy": func(it *item) {
		if id := it.plan.id; !id.partial || id.side != keySide {
			it.fail("DeleteOneTombstoneBusinessKeyStrategy needs the %s PartialKeyStrategy", idSetting)
		}
		it.add(remove, it.businessKey(it.plan.id.generate(it)), nil)
	},
}

func replaceByID(it *item) { it.add(replaceOrInsert, byID(it.id()), it.doc(valueSide)) }

func byID(id document.Value) document.Doc {
	var b document.Builder
	b.Add("_id", id)
	return b.Doc()
}

func (it *item) id() document.Value { return it.doc(valueSide).Get("_id") }

func (it *item) withoutID() document.Doc { return it.doc(valueSide).With("_id", document.Value{}) }

// businessKey returns the fields of a compound id. A partial id matches single fields of embedded documents.
func (it *item) businessKey(id document.Value) document.Doc {
	if id.Type != document.Object {
		it.fail("a business key needs an _id that is a document; check %[1]s and %[1]s.overwrite.existing", idSetting)
	}
	if !it.plan.id.partial {
		return id.Doc()
	}
	var b document.Builder
	flatten(&b, "", id.Doc())
	return b.Doc()
}

func flatten(b *document.Builder, prefix string, d document.Doc) {
	for name, v := range d.All() {
		if v.Type == document.Object {
			flatten(b, prefix+name+".", v.Doc())
		} else {
			b.Add(prefix+name, v)
		}
	}
}

func stamped(fields document.Doc) document.Doc {
	now := document.Long(document.Date, time.Now().UnixMilli())
	return document.Of("$set", fields.With("_modifiedTS", now), "$setOnInsert", document.Of("_insertedTS", now))
}
