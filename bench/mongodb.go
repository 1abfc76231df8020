package main

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
)

const mongoNote = "Kafka Connect runs mongo-kafka 2.0.1 and Debezium 3.4.0, and Troupe its native classes, on a " +
	"replica set of one member. A document has about 400 bytes, and a run moves a tenth as many as the method has " +
	"lines. Debezium's envelopes are JSON without schemas; the other records are strings. A source follows a steady " +
	"stream, and then reads a backlog. Latency runs from the start of the insert to the broker's append time."

// mongoRows returns the rows that compare the MongoDB connectors with their jars.
func mongoRows() []row {
	figures := func(cpu float64, more ...metric) []metric {
		return append([]metric{{"rate", "throughput", "thousand records/s", true, nil},
			{"cpu", "CPU per million", "s", false, []target{{atMost, cpu}, {timesConnect, 4}}},
			{"peak", "peak memory", "MB", false, []target{{atMost, 100}}}}, more...)
	}
	latency := metric{"p50", "median latency", "ms", false, []target{{atMost, 20}}}
	return []row{
		{key: "mongodb-source", title: "MongoDB → topic, MongoDB's source", metrics: figures(15, latency),
			note: mongoNote, run: onMongoDB(mongotest.Source, mongotest.MongoJar, (*mongoRun).source)},
		{key: "mongodb-debezium", title: "MongoDB → topic, Debezium's source", metrics: figures(15, latency),
			note: mongoNote, run: onMongoDB(mongotest.Debezium, mongotest.DebeziumJar, (*mongoRun).source)},
		{key: "mongodb-sink", title: "topic → MongoDB", metrics: figures(20), note: mongoNote,
			run: onMongoDB(mongotest.Sink, mongotest.MongoJar, (*mongoRun).sink)},
	}
}

// mongoRun is a capture whose table is a collection on a new server.
type mongoRun struct {
	capture
	collection *mongo.Collection
}

func onMongoDB(class, jar string, measure func(*mongoRun, context.Context, int) (metrics, error)) runner {
	return func(ctx context.Context, e *env, arm string) (metrics, error) {
		server, err := dbtest.RunShared(ctx, dbtest.KindMongoDB)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errLeftOut, err)
		}
		defer server.Close()
		client, err := mongo.Connect(options.Client().ApplyURI(server.URL))
		if err != nil {
			return nil, err
		}
		defer func() { _ = client.Disconnect(ctx) }()
		db, prefix := mongotest.DB{Database: client.Database("g"), URI: server.URL}, e.name("topic")
		r := &mongoRun{capture{env: e, name: e.name("connector"), topic: prefix + ".g.c"}, db.Collection("c")}
		r.config = db.Config(class, "c", "topic.prefix", prefix)
		for _, side := range []string{"key.converter", "value.converter"} {
			if r.config[side] = stringConverter; class == mongotest.Debezium {
				r.config[side], r.config[side+".schemas.enable"] = jsonConverter["value.converter"], "false"
			}
		}
		if arm == armConnect {
			r.worker, err = e.jarWorker(ctx, arm, jar)
		} else {
			r.worker, err = e.readyWorker(ctx, arm)
		}
		if err != nil {
			return nil, err
		}
		defer e.deleteTopic(r.topic)
		defer r.worker.close()
		return measure(r, ctx, e.lines/rowsOfLines)
	}
}

func orderCode(n int) string { return fmt.Sprintf("order-%09d", n) }

func mongoOrder(n int) bson.M {
	return bson.M{"code": orderCode(n), "customer": int64(n % 9973), "total": float64(n%10000) / 100, "paid": n%2 == 0,
		"placed": bson.DateTime(1700000000000 + n), "tags": bson.A{"web", "express", "gift"},
		"address": bson.M{"street": "12 Harbour Road", "city": "Rotterdam", "zip": 3011},
		"note":    strings.Repeat("leave at the door ", 9)}
}

// add inserts the next n orders.
func (r *mongoRun) add(ctx context.Context, n int) error {
	orders := make([]bson.M, n)
	for i := range orders {
		orders[i] = mongoOrder(r.rows + i)
	}
	r.rows += n
	_, err := r.collection.InsertMany(ctx, orders)
	return err
}

func (r *mongoRun) source(ctx context.Context, n int) (metrics, error) {
	appendTime := map[string]*string{"message.timestamp.type": kadm.StringPtr("LogAppendTime")}
	if _, err := r.env.admin.CreateTopic(ctx, 1, 1, appendTime, r.topic); err != nil {
		return nil, fmt.Errorf("creating topic %s: %w", r.topic, err)
	}
	if err := r.add(ctx, 1); err != nil {
		return nil, err
	}
	if _, err := r.measure(ctx, func() error { return r.worker.create(ctx, r.name, r.config) }); err != nil {
		return nil, err
	}
	written, err := r.steady(ctx, r.add)
	if err != nil {
		return nil, err
	}
	if err := r.pileUp(ctx, n, r.add); err != nil {
		return nil, err
	}
	u, err := r.catchUp(ctx)
	if err != nil {
		return nil, err
	}
	var took []float64
	err = checkRecords(ctx, r.env.addr, r.topic, r.rows, func(i int, record *kgo.Record) error {
		if at, ok := written[int64(i+1)]; ok {
			took = append(took, float64(record.Timestamp.UnixMilli()-at.UnixMilli()))
		}
		if !bytes.Contains(record.Value, []byte(orderCode(i))) {
			return fmt.Errorf("it is not %s: %s", orderCode(i), record.Value)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	m := u.metrics(n)
	m["p50"], _ = percentiles(took)
	return m, nil
}

func (r *mongoRun) sink(ctx context.Context, n int) (metrics, error) {
	err := r.env.fillTopic(ctx, r.topic, 1, func(do func([]byte) error) (err error) {
		for i := 0; i < n && err == nil; i++ {
			var text []byte
			if text, err = bson.MarshalExtJSON(mongoOrder(i), false, false); err == nil {
				err = do(text)
			}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	count := func(ctx context.Context) int64 {
		arrived, _ := r.collection.EstimatedDocumentCount(ctx) // 0 after an error
		return arrived
	}
	r.config["topics"] = r.topic
	u, err := r.env.runOn(ctx, r.worker, r.config, func(ctx context.Context, check func(context.Context) error) error {
		return r.env.wait(ctx, int64(n), check, count)
	})
	if got := count(ctx); err == nil && got != int64(n) {
		err = fmt.Errorf("the collection has %d documents, not %d", got, n)
	}
	return u.metrics(n), err
}
