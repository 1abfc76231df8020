package mongodb

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const documents = 1000

func byID(n int) bson.M {
	return bson.M{"_id": []any{n, int64(n) << 32, strconv.Itoa(n), bson.M{"n": n}, bson.DateTime(n),
		bson.ObjectID{byte(n >> 8), byte(n)}}[n%6]}
}

func replacement(n int) mongo.WriteModel {
	long := strings.Repeat("é", 40) // the server describes the change of a short array by its new value
	return mongo.NewReplaceOneModel().SetFilter(byID(n)).SetUpsert(true).
		SetReplacement(bson.M{"n": int64(n), "list": bson.A{long, long, long}, "gone": 1.5})
}

func randomWrite(random *rand.Rand) mongo.WriteModel {
	n := random.IntN(documents)
	update := mongo.NewUpdateOneModel().SetFilter(byID(n))
	switch random.IntN(4) {
	case 0:
		return mongo.NewDeleteOneModel().SetFilter(byID(n))
	case 1:
		return update.SetUpdate(bson.M{"$inc": bson.M{"n": 1, "inner.n": 1}, "$unset": bson.M{"gone": 1}})
	case 2:
		return update.SetUpdate(bson.A{bson.M{"$set": bson.M{"list": bson.M{"$slice": bson.A{"$list", 2}}}}})
	}
	return replacement(n)
}

// keepWriting calls write until the returned function is called.
func keepWriting(t *testing.T, write func(*rand.Rand) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	random := rand.New(rand.NewPCG(tier.Seed(t), 0))
	var writer sync.WaitGroup
	writer.Go(func() {
		for retry.Sleep(ctx, 10*time.Millisecond) {
			if err := write(random); err != nil {
				t.Error(err)
				return
			}
		}
	})
	t.Cleanup(writer.Wait)
	return func() {
		cancel()
		writer.Wait()
	}
}

// killWhileFlowing kills the worker each time that a topic has grown.
func (r *rig) killWhileFlowing(topic string, fault func()) {
	reader := harness.NewTopicReader(r.t, r.kafka, topic)
	for range harness.IntFromEnv(r.t, "TROUPE_MONGODB_KILLS", 1) {
		reader.Await(len(reader.CatchUp()) + 50)
		fault()
		reader.Await(len(reader.CatchUp()) + 50)
		r.crash()
	}
}

// copyUnderKills runs both sources, and kills the worker during their copies and their streams.
func copyUnderKills(r *rig, fault func()) {
	var models []mongo.WriteModel
	for n := range documents {
		models = append(models, replacement(n))
	}
	r.db.Must(r.db.Collection("c").BulkWrite(r.t.Context(), models))
	stop := keepWriting(r.t, func(random *rand.Rand) error {
		_, err := r.db.Collection("c").BulkWrite(context.Background(), []mongo.WriteModel{randomWrite(random)})
		return err
	})
	r.start()
	const throttle = "throttle.records.per.second"
	topic := r.pipe(mongotest.Source, "c", "events", "batch.size", "20", throttle, "20")
	r.pipe(mongotest.Debezium, "c", "envelopes", "snapshot.fetch.size", "20", throttle, "20")
	r.create("log", r.db.Config(mongotest.Sink, "log", "topics", topic,
		"document.id.strategy.overwrite.existing", "true"))
	harness.NewTopicReader(r.t, r.kafka, topic).Await(40)
	r.shows("events", "/offsets", `"copy"`)
	r.shows("envelopes", "/offsets", `"initsync"`)
	r.crash()
	for _, name := range []string{"events", "envelopes"} {
		r.Request(200, "PATCH", harness.ConnectorPath(r.prefix+name)+"/config", map[string]any{throttle: nil})
	}
	harness.NewTopicReader(r.t, r.kafka, topic).Await(documents)
	r.killWhileFlowing(topic, fault)
	stop()
	r.db.Insert("c", `"last"`)
	r.equal("c", "events")
	r.equal("c", "envelopes")
	r.await(func() string {
		if got, want := len(r.db.All("log")), len(harness.RecordsNow(r.t, r.kafka, topic)); got != want {
			return fmt.Sprintf("the sink with generated ids has %d documents for %d records", got, want)
		}
		return ""
	})
	r.hasNoFindings()
}

func TestKills(t *testing.T) {
	harness.Parallel(t)
	copyUnderKills(newRig(t, mongotest.Shared(t)), func() {})
}

func TestKillsWithExactlyOnce(t *testing.T) {
	tier.Proof(t)
	copyUnderKills(newRig(t, mongotest.Shared(t), "exactly.once.source.support", "enabled"), func() {})
}

// The worker is killed before it would store any offset by itself.
func TestFirstTokenIsStoredBeforeTheCopy(t *testing.T) {
	tier.Proof(t)
	r := newRig(t, mongotest.Shared(t), "offset.flush.interval.ms", "600000")
	r.db.Insert("c", "1", "2")
	r.start()
	r.pipe(mongotest.Source, "c", "events")
	r.pipe(mongotest.Debezium, "c", "envelopes")
	r.count("events", 2)
	r.count("envelopes", 2)
	r.Kill()
	r.db.Run(`{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 1}]}`)
	r.start()
	r.equal("c", "events")
	r.equal("c", "envelopes")
}

func TestPrimaryStepsDown(t *testing.T) {
	tier.Proof(t)
	db := mongotest.Replicated(t)
	copyUnderKills(newRig(t, db), func() {
		db.In("admin").Run(`{"replSetStepDown": 2, "secondaryCatchUpPeriodSecs": 1, "force": true}`)
	})
}

func TestBehindRouter(t *testing.T) {
	tier.Proof(t)
	copyUnderKills(newRig(t, mongotest.Sharded(t, "c")), func() {})
}

func TestPostgreSQLToMongoDB(t *testing.T) {
	tier.Proof(t)
	r, pg := newRig(t, mongotest.Shared(t)), dbtest.Database(t, dbtest.KindPostgreSQL)
	db, topic := pg.Open(t), r.prefix+".public.t"
	r.db.Must(db.Exec(`CREATE TABLE t (id int PRIMARY KEY, n bigint, large text);
		ALTER TABLE t ALTER large SET STORAGE EXTERNAL;
		INSERT INTO t SELECT i, 0, repeat('x', 3000) FROM generate_series(0, 199) i`))
	stop := keepWriting(t, func(random *rand.Rand) error {
		_, err := db.Exec([]string{"DELETE FROM t WHERE id = $1", "UPDATE t SET n = n + 1 WHERE id = $1",
			"INSERT INTO t VALUES ($1, 0, repeat('y', 3000)) ON CONFLICT DO NOTHING"}[random.IntN(3)], random.IntN(200))
		return err
	})
	harness.CreateTopic(t, r.kafka, topic, 2)
	r.start()
	r.create("sink", r.db.Config(mongotest.Sink, "copy", "topics", topic,
		handler, handlerPackage+"debezium.rdbms.postgres.PostgresHandler"))
	r.create("source", map[string]string{"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(pg.Port), "database.user": pg.User,
		"database.dbname": pg.Name, "slot.name": pg.Name, "plugin.name": "pgoutput", "topic.prefix": r.prefix})
	r.killWhileFlowing(topic, func() {})
	stop()
	var rows string
	r.db.Must(nil, db.QueryRow(`SELECT string_agg(format('{"_id": {"id": {"$numberLong": "%s"}}, `+
		`"n": {"$numberLong": "%s"}, "large": "%s"}', id, n, large), ',') FROM t`).Scan(&rows))
	r.db.Run(`{"insert": "table", "documents": [%s]}`, rows)
	r.equal("table", "copy")
}

func TestOutageIsAWait(t *testing.T) {
	tier.Proof(t)
	server := dbtest.Start(t, dbtest.KindMongoDB)
	r := newRig(t, mongotest.Open(t, server.URL, "shop"))
	topic, dead := r.prefix, r.prefix+"-dead"
	harness.CreateTopic(t, r.kafka, topic, 1)
	harness.CreateTopic(t, r.kafka, dead, 1)
	r.db.Run(`{"createIndexes": "c", "indexes": [{"name": "n", "key": {"n": 1}, "unique": true}]}`)
	r.start()
	r.create("sink", r.db.Config(mongotest.Sink, "c", "topics", topic, "errors.tolerance", "all",
		"errors.deadletterqueue.topic.name", dead))
	r.pipe(mongotest.Source, "c", "events", "errors.tolerance", "all")
	r.pipe(mongotest.Debezium, "c", "envelopes")
	harness.ProduceLines(t, r.kafka, topic, `{"n":1}`)
	r.count("events", 1)
	r.count("envelopes", 1)
	server.Kill()
	harness.ProduceLines(t, r.kafka, topic, `{"n":2}`, `{"n":1}`, `{"n":3}`)
	for _, name := range []string{"sink", "events", "envelopes"} {
		r.shows(name, "/explain", "restore its primary")
	}
	r.db.Must(nil, server.Start(t.Context()))
	for _, collection := range []string{"c", "events", "envelopes"} {
		r.count(collection, 3)
	}
	harness.TopicValues(t, r.kafka, dead, 1)
	if got := fmt.Sprint(harness.TopicNow(t, r.kafka, dead)); got != `[{"n":1}]` {
		t.Errorf("the dead letter queue has %s", got)
	}
}
