// Package mongotest gives tests a MongoDB database on a replica set or behind a router.
package mongotest

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// The classes of the connectors.
const (
	Sink     = "com.mongodb.kafka.connect.MongoSinkConnector"
	Source   = "com.mongodb.kafka.connect.MongoSourceConnector"
	Debezium = "io.debezium.connector.mongodb.MongoDbConnector"
)

// The Maven coordinates of their jars.
const (
	MongoJar    = "org.mongodb.kafka:mongo-kafka-connect:2.0.1:jar:all"
	DebeziumJar = "io.debezium:debezium-connector-mongodb:3.4.0.Final:tar.gz:plugin"
)

// DB is a test's database. Its own methods fail the test at an error.
type DB struct {
	*mongo.Database
	URI string
	t   testing.TB
}

// Open connects to a database until the test ends.
func Open(t testing.TB, uri, name string) *DB {
	t.Helper()
	client, err := mongo.Connect(options.Client().ApplyURI(uri))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Disconnect(t.Context()) })
	return &DB{client.Database(name), uri, t}
}

// Shared returns an empty database on the shared server; see [dbtest.Database].
func Shared(t testing.TB) *DB {
	s := dbtest.Database(t, dbtest.KindMongoDB)
	return Open(t, s.URL, s.Name)
}

// initiate starts a replica set, and returns its hosts.
func initiate(t testing.TB, name string, size int, flags ...string) string {
	var hosts, members []string
	for i := range size {
		addr := dbtest.StartMongoProcess(t, "mongod", append(flags, "--replSet", name,
			"--setParameter", "periodicNoopIntervalSecs=1")...).Addr()
		hosts, members = append(hosts, addr), append(members, fmt.Sprintf(`{"_id": %d, "host": %q}`, i, addr))
	}
	Open(t, "mongodb://"+hosts[0]+"/?directConnection=true", "admin").
		Run(`{"replSetInitiate": {"_id": %q, "members": [%s]}}`, name, strings.Join(members, ","))
	return strings.Join(hosts, ",")
}

// Replicated starts a replica set of two members, so that its primary can step down.
func Replicated(t testing.TB) *DB { return Open(t, "mongodb://"+initiate(t, "pair", 2), "shop") }

// Sharded starts a router with two shards, and spreads a collection over them.
func Sharded(t testing.TB, collection string) *DB {
	router := dbtest.StartMongoProcess(t, "mongos", "--configdb", "first/"+initiate(t, "first", 1, "--configsvr"))
	db := Open(t, "mongodb://"+router.Addr(), "shop")
	db.In("admin").Run(`{"transitionFromDedicatedConfigServer": 1}`)
	db.In("admin").Run(`{"addShard": "second/%s"}`, initiate(t, "second", 1, "--shardsvr"))
	db.In("admin").Run(`{"shardCollection": "shop.%s", "key": {"_id": "hashed"}}`, collection)
	return db
}

// In returns another database of the same server.
func (db *DB) In(name string) *DB { return &DB{db.Client().Database(name), db.URI, db.t} }

// Must fails the test at an error.
func (db *DB) Must(_ any, err error) {
	db.t.Helper()
	if err != nil {
		db.t.Fatal(err)
	}
}

// Run runs a command in Extended JSON.
func (db *DB) Run(format string, args ...any) bson.Raw {
	db.t.Helper()
	var command bson.Raw
	db.Must(nil, bson.UnmarshalExtJSON(fmt.Appendf(nil, format, args...), false, &command))
	reply, err := db.RunCommand(context.Background(), command).Raw()
	db.Must(reply, err)
	return reply
}

// Insert inserts a document for each id, which is in Extended JSON.
func (db *DB) Insert(collection string, ids ...string) {
	db.t.Helper()
	db.Run(`{"insert": %q, "documents": [{"_id": %s}]}`, collection, strings.Join(ids, `}, {"_id": `))
}

// All returns the documents of a collection in the order of their ids.
func (db *DB) All(collection string) (all []bson.Raw) {
	db.t.Helper()
	cursor, err := db.Collection(collection).Find(db.t.Context(), bson.D{}, options.Find().SetSort(bson.M{"_id": 1}))
	db.Must(cursor, err)
	db.Must(nil, cursor.All(db.t.Context(), &all))
	return all
}

// Config returns the configuration of a connector for a collection, or for all if its name is empty. A source
// copies the existing documents. extra alternates between settings and values.
func (db *DB) Config(class, collection string, extra ...string) map[string]string {
	config := map[string]string{"connection.uri": db.URI, "database": db.Name(), "collection": collection}
	switch class {
	case Source:
		config["startup.mode"], config["poll.await.time.ms"] = "copy_existing", "50"
	case Debezium:
		config = map[string]string{"mongodb.connection.string": db.URI, "topic.prefix": "p",
			"collection.include.list": db.Name() + "." + cmp.Or(collection, ".*")}
	}
	config["connector.class"] = class
	for i := 0; i < len(extra); i += 2 {
		config[extra[i]] = extra[i+1]
	}
	return config
}
