package mongodb_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
)

const sinkPackage = "com.mongodb.kafka.connect.sink."

// writer is a sink task for the collection c, with a dead letter queue.
type writer struct {
	*connectortest.Context
	task connectors.SinkTask
	db   *mongotest.DB
	t    *testing.T
}

func write(t *testing.T, db *mongotest.DB, settings ...string) *writer {
	w := &writer{connectortest.NewContext(t), plugin(sink).NewSinkTask(), db, t}
	w.Reporting = true
	db.Must(nil, w.task.Start(t.Context(), w.Sink(), db.Config(sink, "c", settings...)))
	t.Cleanup(func() { db.Must(nil, w.task.Stop(context.Background())) })
	return w
}

func (w *writer) put(values ...string) error {
	var records []data.Record
	for i, value := range values {
		records = append(records,
			data.Record{Topic: "t", OriginalTopic: "t", Offset: int64(i), OriginalOffset: int64(i),
				Sink: true, Value: data.OfString(value)})
	}
	return w.task.Put(w.t.Context(), records)
}

// has checks the documents without their ids, followed by the offsets of the dead-letter records.
func (w *writer) has(want string) {
	w.t.Helper()
	var got string
	for _, d := range w.db.All("c") {
		got += document.Relaxed.Text(document.Doc(d).With("_id", document.Value{}))
	}
	for _, r := range w.Errant() {
		got += fmt.Sprint(" ", r.Offset)
	}
	if got != want {
		w.t.Errorf("got %s, want %s", got, want)
	}
}

func TestBadDocumentCostsOnlyItself(t *testing.T) {
	for _, settings := range [][]string{nil, {"bulk.write.ordered", "false"}, {"max.batch.size", "2"},
		{"writemodel.strategy", sinkPackage + "writemodel.strategy.InsertOneDefaultStrategy"}} {
		db := mongotest.Shared(t)
		db.Run(`{"createIndexes": "c", "indexes": [{"name": "n", "key": {"n": 1}, "unique": true}]}`)
		for range 2 { // the second task repeats the batch, as after a crash
			w := write(t, db, settings...)
			db.Must(nil, w.put(`{n: 1}`, `{n: 1}`, `{n: 2}`, `{_id: [1]}`, `{n: 3, _id: true}`))
			w.has(`{"n": 1}{"n": 2}{"n": 3} 1 3`)
		}
	}
}

func TestOwnTolerance(t *testing.T) {
	db := mongotest.Shared(t)
	strict := write(t, db, "errors.tolerance", "all", "mongo.errors.tolerance", "none")
	if err := strict.put(`bad`); connectors.ClassOf(err) != connectors.Poison {
		t.Errorf("got %v", err)
	}
	w := write(t, db, "topic.override.t.mongo.errors.tolerance", "data")
	db.Must(nil, w.put(`{$a: 1}`, `{a: "`+strings.Repeat("x", 16<<20)+`"}`,
		strings.Repeat("{a:", 185)+"1"+strings.Repeat("}", 185), `{n: 1}`))
	if w.has(`{"n": 1}`); len(w.Losses()) != 1 || w.Losses()[0].Count != 3 {
		t.Errorf("the losses are %v", w.Losses())
	}
}

func TestRepeatedUpdateDescriptions(t *testing.T) {
	db := mongotest.Shared(t)
	w := write(t, db, "change.data.capture.handler", changeHandler)
	db.Run(`{"insert": "c", "documents": [{"_id": 1, "a": {}, "x": 0, "l": [1, 2, 3]}]}`)
	const update = `{operationType: "update", documentKey: {_id: 1}, updateDescription: {updatedFields: `
	for range 2 {
		db.Must(nil, w.put(update+`{x: 1}}}`, update+`{"a.b": 1, x: 2}}}`,
			update+`{a: 5, "l.0": 9}, truncatedArrays: [{field: "l", newSize: 2}]}}`))
		w.has(`{"a": 5, "x": 2, "l": [9, 2]}`)
	}
}

const changeHandler = sinkPackage + "cdc.mongodb.ChangeStreamHandler"

func TestUnorderedDeleteAndInsert(t *testing.T) {
	w := write(t, mongotest.Shared(t), "change.data.capture.handler", changeHandler, "bulk.write.ordered", "false")
	w.db.Must(nil, w.put(`{operationType: "delete", documentKey: {_id: 1}}`,
		`{operationType: "insert", documentKey: {_id: 1}, fullDocument: {_id: 1, n: 1}}`))
	w.has(`{"n": 1}`)
}

func TestUpdateOfANameWithADot(t *testing.T) {
	db := mongotest.Shared(t)
	db.Run(`{"insert": "c", "documents": [{"_id": 1, "a.b": 1, "l": [{"x.y": {}}]}]}`)
	for path, losses := range map[string]int{"a.b": 1, "l.0.x.y.z": 1, "a.bc": 0, "l.0.n": 0} {
		w := write(t, db, "change.data.capture.handler", changeHandler)
		db.Must(nil, w.put(`{operationType: "update", documentKey: {_id: 1}, `+
			`updateDescription: {updatedFields: {"`+path+`": 2}}}`))
		if len(w.Losses()) != losses {
			t.Errorf("%s: the losses are %v", path, w.Losses())
		}
	}
}

func TestExtendedJSONInAMap(t *testing.T) {
	w := write(t, mongotest.Shared(t), "mongo.errors.tolerance", "none")
	put := func(field, name string) error {
		value := data.NewStringMap(field, data.OfMap(data.NewStringMap(name, data.OfString("$5"))))
		return w.task.Put(t.Context(), []data.Record{{Topic: "t", OriginalTopic: "t", Value: data.OfMap(value)}})
	}
	w.db.Must(nil, put("a", "price"))
	if err := put("_id", "$oid"); !strings.Contains(advice.Of(err).Text(), "StringConverter") || len(w.Losses()) > 0 {
		t.Errorf("got %v with %v and the losses %v", err, advice.Of(err), w.Losses())
	}
	if w.db.Must(nil, put("a", "$date")); len(w.Losses()) != 1 {
		t.Errorf("the losses are %v", w.Losses())
	}
}

func TestUniqueIndexOnACopy(t *testing.T) {
	w := write(t, mongotest.Shared(t), "change.data.capture.handler", changeHandler, "mongo.errors.tolerance", "none")
	w.db.Run(`{"createIndexes": "c", "indexes": [{"name": "n", "key": {"n": 1}, "unique": true}]}`)
	const insert = `{operationType: "insert", fullDocument: {n: 1}, documentKey: {_id: `
	if err := w.put(insert+`1}}`, insert+`2}}`); !strings.Contains(advice.Of(err).Text(), "unique index") {
		t.Errorf("got %v with %v", err, advice.Of(err))
	}
}

func TestBusinessKeyWithoutIndex(t *testing.T) {
	db := mongotest.Shared(t)
	for _, indexed := range []bool{false, true} {
		w := write(t, db, "writemodel.strategy", sinkPackage+"writemodel.strategy.ReplaceOneBusinessKeyStrategy")
		db.Must(nil, w.put(`{_id: {k: 1}, k: 1}`))
		if risks := w.Risks(); (len(risks) == 1 && risks[0].Code == finding.IndexMissing) == indexed {
			t.Errorf("with an index (%t), the risks are %v", indexed, risks)
		}
		db.Run(`{"createIndexes": "c", "indexes": [{"name": "k", "key": {"k": 1}}]}`)
	}
}

func TestServerFaultsAreWaits(t *testing.T) {
	_, db := ownServer(t, "--setParameter", "enableTestCommands=1")
	for _, fault := range []string{`"writeConcernError": {"code": 64, "errmsg": "timed out"}`, `"errorCode": 10107`,
		`"errorCode": 14031`, `"closeConnection": true`} {
		db.Must(nil, db.Collection("c").Drop(t.Context()))
		w, values := write(t, db), []string{`{n: 1}`, `bad`, `{n: 2}`}
		const command = `{"configureFailPoint": "failCommand", "mode": %q, "data": {"failCommands": ["update"], %s}}`
		db.In("admin").Run(command, "alwaysOn", fault)
		if err := w.put(values...); !connectors.IsRetriable(err) || w.Waits() == "" {
			t.Errorf("%s: %v", fault, err)
		}
		db.In("admin").Run(command, "off", fault)
		db.Must(nil, w.put(values...))
		w.has(`{"n": 1}{"n": 2} 1`)
	}
}
