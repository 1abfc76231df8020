package jvm

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// spaces leaves out those between names and values, which each connector sets differently.
var spaces = strings.NewReplacer(`": "`, `":"`, `", "`, `","`)

// documents returns what is left of a collection after the records of its changes: those that
// MongoDB's connectors read or write, or Debezium's.
func documents(t *testing.T, records []*kgo.Record) map[string]string {
	t.Helper()
	out := make(map[string]string)
	for _, r := range records {
		var key struct {
			ID       string `json:"_id"`
			Debezium string `json:"id"`
		}
		if err := json.Unmarshal(r.Key, &key); err != nil {
			t.Fatalf("%s: %v", r.Key, err)
		}
		id, value := key.ID, r.Value
		if key.Debezium != "" {
			id = strings.Trim(key.Debezium, `"`)
			var change struct{ After string }
			if err := json.Unmarshal(value, &change); value != nil && err != nil {
				t.Fatalf("%s: %v", value, err)
			}
			value = []byte(change.After)
		}
		delete(out, id)
		if len(value) > 0 {
			out[id] = spaces.Replace(string(value))
		}
	}
	return out
}

// TestMongoDB writes a topic's records into a collection with MongoDB's sink, and reads the
// collection with MongoDB's source and with Debezium's, while the JVM of all three is killed. A
// record that is no document goes to the dead letter queue, and a restart copies nothing again.
func TestMongoDB(t *testing.T) {
	tier.Proof(t)
	path, addr, name := harness.FetchPlugin(t, mongotest.MongoJar)+","+harness.FetchPlugin(t, mongotest.DebeziumJar), harness.EmbeddedBroker(t), harness.Unique("orders")
	server := dbtest.Start(t, dbtest.KindMongoDB)
	props := harness.PluginProps(t, addr, path)
	props["plugin.host.isolation"], props["plugin.host.options"] = "node", harness.QuickJIT
	w := harness.StartWorker(t, props)

	cl := harness.KafkaClient(t, addr, kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(50))
	var all []*kgo.Record
	put := func(from, n int, text string) {
		t.Helper()
		first := len(all)
		for i := from; i < from+n; i++ {
			r := &kgo.Record{Topic: name, Key: fmt.Appendf(nil, `{"_id":"o%d"}`, i)}
			if text != "" {
				r.Value = fmt.Appendf(nil, `{"_id":"o%d","text":"%s %[1]d"}`, i, text)
			}
			all = append(all, r)
		}
		if err := cl.ProduceSync(harness.Context(t), all[first:]...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	const orders = 1000
	put(0, orders, "first")
	if err := cl.ProduceSync(harness.Context(t), &kgo.Record{Topic: name, Key: []byte(`{"_id":"bad"}`), Value: []byte(`"no document"`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	plain := []string{"key.converter", harness.JSONConverter, "value.converter", harness.JSONConverter, "key.converter.schemas.enable", "false", "value.converter.schemas.enable", "false"}
	w.Put(name+"-sink", harness.With(map[string]string{"connector.class": "com.mongodb.kafka.connect.MongoSinkConnector", "connection.uri": server.URL, "topics": name,
		"database": "shop", "collection": "orders", "document.id.strategy": "com.mongodb.kafka.connect.sink.processor.id.strategy.ProvidedInKeyStrategy",
		"document.id.strategy.overwrite.existing": "true", "delete.on.null.values": "true",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": name + "-dead", "errors.deadletterqueue.topic.replication.factor": "1"}, plain...))
	w.Put(name+"-debezium", harness.With(map[string]string{"connector.class": "io.debezium.connector.mongodb.MongoDbConnector", "mongodb.connection.string": server.URL,
		"topic.prefix": name + "-debezium", "collection.include.list": "shop.orders"}, plain...))
	tails := []*harness.TopicReader{harness.NewTopicReader(t, addr, name+"-debezium.shop.orders")}
	same := func() {
		t.Helper()
		want := documents(t, all)
		for _, tail := range tails {
			harness.EventuallyIn(t, 2*harness.Timeout, func() string {
				if got := documents(t, tail.Poll(100*time.Millisecond)); !maps.Equal(got, want) {
					return fmt.Sprintf("%s has %d documents, want %d", tail.Topic, len(got), len(want))
				}
				return ""
			})
		}
	}
	same()
	// MongoDB's source begins to copy before it watches for changes: what is written in between
	// is in neither.
	w.Put(name+"-source", map[string]string{"connector.class": "com.mongodb.kafka.connect.MongoSourceConnector", "connection.uri": server.URL, "topic.prefix": name, "database": "shop",
		"startup.mode": "copy_existing", "publish.full.document.only": "true", "publish.full.document.only.tombstone.on.delete": "true", "poll.await.time.ms": "100"})
	tails = append(tails, harness.NewTopicReader(t, addr, name+".shop.orders"))
	same()
	if got := harness.Values(harness.NewTopicReader(t, addr, name+"-dead").Await(1)); got[0] != `"no document"` {
		t.Errorf("the dead letters are %q", got)
	}

	for i := range 5 {
		put(100*i, 100, fmt.Sprintf("change %d of", i))
		put(100*i, 10, "")
		put(orders+100*i, 100, "new")
		if i == 2 {
			if err := syscall.Kill(jvmPIDs(w)[0], syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
	}
	same()
	w.Shutdown()
	for _, tail := range tails {
		tail.Records = tail.Poll(time.Second)
	}
	before := []int{len(tails[0].Records), len(tails[1].Records)}
	w = harness.StartWorker(t, props)
	put(0, 50, "last")
	same()
	for i, tail := range tails {
		if n := len(tail.Records) - before[i]; n != 50 {
			t.Errorf("%s has %d records more after a restart, want 50", tail.Topic, n)
		}
	}
	w.Shutdown()
}
