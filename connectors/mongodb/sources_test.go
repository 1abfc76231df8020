package mongodb_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// reader is a source task that can be restarted.
type reader struct {
	*cdctest.Task
	t      *testing.T
	config map[string]string
}

func read(t *testing.T, config map[string]string, after ...data.Record) *reader {
	r := &reader{cdctest.StartAfter(t, plugin(config["connector.class"]), config, after), t, config}
	r.Entries = slices.Clone(after)
	return r
}

// restart starts a new task after the polled entries, with changed settings.
func (r *reader) restart(settings ...string) *reader {
	r.Close()
	config := maps.Clone(r.config)
	for i := 0; i < len(settings); i += 2 {
		config[settings[i]] = settings[i+1]
	}
	return read(r.t, config, r.Entries...)
}

var numericID = regexp.MustCompile(`id(?:": |=)(\d+)`)

// expect checks the ids of the next records. It skips events without a document, such as drops.
func (r *reader) expect(ids ...string) (last data.Record) {
	r.t.Helper()
	for len(ids) > 0 {
		last = r.Take(1)[0]
		if id := numericID.FindStringSubmatch(last.Key.String()); id != nil {
			if id[1] != ids[0] {
				r.t.Fatalf("got the id %s, want %s", id[1], ids[0])
			}
			ids = ids[1:]
		}
	}
	return last
}

func (r *reader) losesPosition(text string) {
	r.t.Helper()
	if r.Fails(connectors.Configuration, text); advice.Of(r.Err).Cause != advice.LostPosition {
		r.t.Errorf("the advice is %v", advice.Of(r.Err))
	}
}

// streaming returns a task that has copied one document of the collection c, and streamed another.
func streaming(t *testing.T, db *mongotest.DB, config map[string]string) *reader {
	db.Insert("c", "1")
	r := read(t, config)
	r.expect("1")
	db.Insert("c", "2")
	r.expect("2")
	return r
}

func onSources(t *testing.T, test func(t *testing.T, class string)) {
	for _, class := range []string{source, debezium} {
		t.Run(shortNames[class], func(t *testing.T) { test(t, class) })
	}
}

func ownServer(t *testing.T, flags ...string) (*dbtest.Server, *mongotest.DB) {
	tier.Proof(t)
	s := dbtest.Start(t, dbtest.KindMongoDB, flags...)
	return s, mongotest.Open(t, s.URL, "shop")
}

func TestInterruptedCopyKeepsItsToken(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		db := mongotest.Shared(t)
		db.Insert("c", "1", "2", "3")
		r := read(t, db.Config(class, "c"))
		r.Entries = []data.Record{r.expect("1", "2")}
		db.Run(`{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 1}]}`)
		r = r.restart()
		if deleted := r.expect("3", "1"); class == debezium {
			r.Entries = []data.Record{deleted}
			r.restart().Expect("-1")
		}
	})
}

func TestDropAndInsert(t *testing.T) { dropAndInsert(t, mongotest.Shared) }

func TestOlderServer(t *testing.T) {
	t.Setenv(dbtest.EnvMongoDB, filepath.Join(tier.CacheDir(), "older-mongodb", "bin", "mongod"))
	_, db := ownServer(t)
	dropAndInsert(t, func(t testing.TB) *mongotest.DB { return mongotest.Open(t, db.URI, rand.Text()) })
}

func dropAndInsert(t *testing.T, open func(testing.TB) *mongotest.DB) {
	onSources(t, func(t *testing.T, class string) {
		for _, pipeline := range []string{"", `[{$match: {operationType: "insert"}}]`, `[{$unset: "to"}]`} {
			db := open(t)
			r := streaming(t, db, db.Config(class, "c", "capture.scope", "collection", "capture.target", db.Name()+".c",
				"pipeline", pipeline, "cursor.pipeline", pipeline))
			db.Run(`{"drop": "c"}`)
			db.Insert("c", "3")
			r.expect("3")
			r.Lost("deletes_missed " + db.Name() + ".c")
			r.Close()
			db.Insert("new", "0")
			db.In("admin").Run(`{"renameCollection": "%s.new", "to": "%[1]s.c", "dropTarget": true}`, db.Name())
			db.Insert("c", "4")
			r = r.restart()
			r.expect("4")
			r.Lost("deletes_missed "+db.Name()+".c", "rows_missing "+db.Name()+".c")
		}
	})
}

// The task stops after an insert that follows the drop, usually before it has noticed the drop.
func TestHiddenDropSurvivesARestart(t *testing.T) {
	onSources(t, func(t *testing.T, class string) { hiddenDrop(t, mongotest.Shared(t), class) })
}

func TestHiddenDropBehindARouter(t *testing.T) {
	tier.Proof(t)
	hiddenDrop(t, mongotest.Sharded(t, "c"), source)
}

func hiddenDrop(t *testing.T, db *mongotest.DB, class string) {
	const pipeline = `[{$match: {operationType: "insert", "ns.coll": {$ne: "other"}}}]`
	r := streaming(t, db, db.Config(class, "", "pipeline", pipeline, "cursor.pipeline", pipeline))
	db.Insert("other", "0")
	db.Run(`{"drop": "other"}`)
	db.Run(`{"drop": "c"}`)
	db.Insert("c", "3")
	if r.expect("3"); len(r.Context.Losses()) == 0 {
		r = r.restart()
	}
	r.Lost("deletes_missed " + db.Name() + ".c")

	db.Insert("c", "4")
	r.expect("4")
	r = r.restart() // it must not report the first drop again
	db.Insert("d", "5")
	db.Run(`{"drop": "d"}`)
	r.Lost("deletes_missed " + db.Name() + ".d")
}

func TestInvalidPipelineNamesItsSetting(t *testing.T) {
	db := mongotest.Shared(t)
	for class, setting := range map[string]string{source: "pipeline", debezium: "cursor.pipeline"} {
		messages, err := plugin(class).NewConnector().(connectors.Validator).
			Validate(t.Context(), db.Config(class, "c", setting, `[{$group: {_id: 1}}]`))
		if len(messages[setting]) != 1 {
			t.Errorf("%s: %v, %v", setting, messages, err)
		}
	}
}

func TestInvalidUTF8(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		db := mongotest.Shared(t)
		r := streaming(t, db, db.Config(class, "c"))
		db.Must(db.Collection("c").InsertOne(t.Context(), bson.M{"_id": 3, "a": "\uFFFD"}))
		r.expect("3")
		r.Lost()
		db.Must(db.Collection("c").InsertOne(t.Context(), bson.M{"_id": 4, "a": bson.A{"\xff"}}))
		r.Lost("text_replaced " + db.Name() + ".c")
	})
}

// The stored token is in the middle of a transaction, and the new filter excludes its event.
func TestNarrowedFilter(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		db := mongotest.Shared(t)
		r := streaming(t, db, db.Config(class, "c"))
		session, err := db.Client().StartSession()
		db.Must(session, err)
		db.Must(session.WithTransaction(t.Context(), func(ctx context.Context) (any, error) {
			return db.Collection("c").InsertMany(ctx, []bson.M{{"_id": 3}, {"_id": 4}, {"_id": 5}})
		}))
		r.Entries = []data.Record{r.expect("3", "4")}
		const pipeline = `[{$match: {"documentKey._id": {$ne: 4}}}]`
		r.restart("pipeline", pipeline, "cursor.pipeline", pipeline).expect("5")
	})
}

func TestAddedCollectionNeedsASnapshot(t *testing.T) {
	db := mongotest.Shared(t)
	db.Insert("d+", "7")
	r := streaming(t, db, db.Config(debezium, "c")).
		restart("filters.match.mode", "literal", "collection.include.list", db.Name()+".d+")
	db.Insert("d+", "8")
	r.Lost("rows_missing " + db.Name() + ".d+").Expect("c8").RequestSnapshot(db.Name() + ".d+").Expect("r7 r8")
	db.Insert("d+", "9")
	r.Expect("c9").Store()
	r.Lost()
}

func TestStartAtTimestamp(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		db := mongotest.Shared(t)
		db.Insert("c", "1")
		sec, ord := db.Run(`{"insert": "c", "documents": [{"_id": 2}]}`).Lookup("operationTime").Timestamp()
		read(t, db.Config(class, "c", "startup.mode", "timestamp", "snapshot.mode", "no_data",
			"startup.mode.timestamp.start.at.operation.time",
			fmt.Sprintf(`{"$timestamp": {"t": %d, "i": %d}}`, sec, ord),
			"capture.start.op.time", fmt.Sprint(int64(sec)<<32|int64(ord)))).expect("2")
	})
}

func TestValueThatDoesNotFit(t *testing.T) {
	db := mongotest.Shared(t)
	db.Insert("c", "1.5", "2")
	r := read(t, db.Config(source, "c", "publish.full.document.only", "true", "output.format.value", "schema",
		"output.schema.value", `{"type": "record", "name": "a", "fields": [{"name": "_id", "type": "int"}]}`))
	r.Fails(connectors.Poison, "output.schema.value", "field _id")
	r = r.restart("errors.tolerance", "all", "mongo.errors.deadletterqueue.topic.name", "dead")
	if letter := r.Take(1)[0]; letter.Topic != "dead" || letter.Value.Str() != `{"_id": 1.5}` {
		t.Errorf("the dead-letter record is %v", &letter)
	}
	r.expect("2")
}

// The connection breaks between the fragments of an event, and the task is restarted there.
func TestEventOver16MB(t *testing.T) {
	tier.Proof(t)
	onSources(t, func(t *testing.T, class string) {
		s := dbtest.Database(t, dbtest.KindMongoDB)
		db, proxy := mongotest.Open(t, s.URL, s.Name), tcptest.StartProxy(t, s.Addr())
		db.URI = "mongodb://127.0.0.1:" + proxy.Port() + "/?directConnection=true"
		r := streaming(t, db, db.Config(class, "c", "change.stream.full.document", "updateLookup"))
		proxy.CutAfter(12 << 20)
		db.Must(db.Collection("c").UpdateByID(t.Context(), 2, bson.M{"$set": bson.M{"a": strings.Repeat("#", 9<<20)}}))
		db.Insert("c", "3")
		r.Until("the event or the outage", func() bool { return len(r.Records) > 0 || r.Context.Waits() != "" })
		if i := slices.IndexFunc(r.Entries, func(e data.Record) bool { return len(e.Value.String()) > 1<<20 }); i >= 0 {
			r.Entries = r.Entries[:i]
		}
		r = r.restart("connection.uri", s.URL, "mongodb.connection.string", s.URL,
			"offset.partition.name", "mongodb://127.0.0.1:"+proxy.Port()+"/"+s.Name+".c")
		large := r.expect("2")
		if n := strings.Count(large.Value.String(), "#"); n != 18<<20 {
			t.Errorf("the event has %d bytes of the field", n)
		}
		r.Entries = []data.Record{large}
		r.restart().expect("3")
	})
}

func TestOplogRollsOver(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		_, db := ownServer(t, "--oplogSize", "1", "--syncdelay", "1")
		r := streaming(t, db, db.Config(class, "c"))
		stopped := reader{&cdctest.Task{Entries: slices.Clone(r.Entries), Close: func() {}}, t, r.config}
		r.Until("the oplog to roll over", func() bool {
			db.Must(db.Collection("busy").InsertOne(t.Context(), bson.M{"a": strings.Repeat("x", 100<<10)}))
			left, err := db.In("local").Collection("oplog.rs").CountDocuments(t.Context(), bson.M{"ns": "shop.c"})
			return left == 0 && err == nil
		})
		polled := len(r.Entries)
		r.Until("an idle offset", func() bool { return len(r.Entries) > polled })
		db.Insert("c", "3")
		r.restart().expect("3")

		stopped.restart("errors.tolerance", "all").losesPosition("no longer reaches")
		if r = stopped.restart("snapshot.mode", "when_needed", "mongo.errors.tolerance", "all"); class == source {
			r.Lost("deletes_missed the watched collections", "rows_missing the watched collections")
		} else {
			r.Expect("r1 r2 r3").Lost("deletes_missed the captured tables", "rows_missing shop.c")
		}
		db.Insert("c", "4")
		r.expect("4")
	})
}

func TestRebuiltServer(t *testing.T) {
	onSources(t, func(t *testing.T, class string) {
		db := mongotest.Shared(t)
		tier.Proof(t)
		r := streaming(t, db, db.Config(class, "c", "offset.partition.name", "fixed"))
		r.Close()
		_, rebuilt := ownServer(t)
		rebuilt.In(db.Name()).Insert("c", "1")
		r.restart("connection.uri", rebuilt.URI, "mongodb.connection.string", rebuilt.URI).losesPosition("from a dump")
	})
}
