package mongodb

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestTakeover passes all three classes from Kafka Connect to Troupe and back. The sources of the collection "quiet"
// stop at idle tokens, and the others after an event.
func TestTakeover(t *testing.T) {
	tier.Proof(t)
	jars := harness.FetchPlugin(t, mongotest.MongoJar) + "," + harness.FetchPlugin(t, mongotest.DebeziumJar)
	server, url := dbtest.Database(t, dbtest.KindMongoDB), "http://"+tcptest.FreeAddr(t)
	db := mongotest.Open(t, server.URL, server.Name)
	// The partition of MongoDB's source has the hosts in another order.
	db.URI = fmt.Sprintf("mongodb://localhost:%d,%s/?replicaSet=test", server.Port, server.Addr())
	r := newRig(t, db, "plugin.path", jars, "troupe.plugin.prefer", "native", "listeners", url,
		"offset.flush.interval.ms", "500")
	v := harness.Takeover{T: t, Addr: r.kafka, File: harness.WriteProps(t, r.props), URL: url}
	written := 0
	write := func() {
		written++
		db.Insert("quiet", fmt.Sprint(written))
		db.Insert("busy", fmt.Sprint(written))
	}
	copied := func() {
		for _, to := range []string{"quiet1", "quiet2", "busy1", "busy2"} {
			r.equal(to[:len(to)-1], to)
		}
	}
	write()
	r.Worker = v.KafkaConnect()
	topics := []string{r.pipe(mongotest.Source, "busy", "busy1"), r.pipe(mongotest.Debezium, "busy", "busy2"),
		r.pipe(mongotest.Source, "quiet", "quiet1", "heartbeat.interval.ms", "200"),
		r.pipe(mongotest.Debezium, "quiet", "quiet2", "heartbeat.interval.ms", "200")}
	for _, next := range []func() *harness.Worker{v.Troupe, v.KafkaConnect} {
		copied()
		write()
		copied()
		r.shows("quiet1", "/offsets", "HEARTBEAT")
		r.shows("quiet2", "/offsets", `"sec":-1`)
		v.StopJava(r.Worker)
		if out, _, code := harness.RunDoctor(t, harness.Timeout, "takeover", v.File); code != 0 ||
			!strings.Contains(out, "without heartbeats") {
			t.Errorf("the doctor exits with %d:\n%s", code, out)
		}
		write()
		r.Worker = next()
	}
	copied()
	for _, topic := range topics {
		if n := len(harness.RecordsNow(t, r.kafka, topic)); n != written {
			t.Errorf("%s has %d records, want %d", topic, n, written)
		}
	}
}

func TestOffsetsUnderOtherPartitions(t *testing.T) {
	tier.Proof(t)
	r := newRig(t, mongotest.Shared(t))
	r.start()
	r.db.Insert("c", "1")
	r.pipe(mongotest.Source, "c", "events")
	topic := r.pipe(mongotest.Debezium, "c", "envelopes")
	r.shows("events", "/offsets", "troupe_pipeline")
	r.shows("envelopes", "/offsets", "troupe_pipeline")
	send := func(status int, method, route string, body any) {
		r.Request(status, method, "/connectors/"+r.prefix+route, body)
	}
	send(200, "PATCH", "events/config", map[string]string{"connection.uri": strings.Replace(r.db.URI, "127.0.0.1",
		"localhost", 1)})
	r.shows("events", "/explain", `"offset.partition.name":"mongodb://127.0.0.1`)

	send(204, "PUT", "envelopes/stop", nil)
	r.WaitState(r.prefix+"envelopes", "STOPPED")
	older := strings.Replace(r.get("envelopes", "/offsets"), `"server_id"`, `"rs":"test","server_id"`, 1)
	send(200, "DELETE", "envelopes/offsets", nil)
	send(200, "PATCH", "envelopes/offsets", json.RawMessage(older))
	r.db.Insert("c", "2")
	send(202, "PUT", "envelopes/resume", nil)
	r.equal("c", "envelopes")
	if n := len(harness.RecordsNow(t, r.kafka, topic)); n != 2 {
		t.Errorf("the topic has %d records, want 2", n)
	}
	send(200, "POST", "envelopes/signals",
		json.RawMessage(`{"type":"execute-snapshot","data":{"data-collections":[".*"]}}`))
	harness.TopicValues(t, r.kafka, topic, 4)
}
