package jvm

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// ownOfRun is what two captures of the same changes have each for itself: the clock, and how
// far the connector has come before. Of a snapshot it is also where the log stood.
var ownOfRun = []*regexp.Regexp{regexp.MustCompile(`"ts_[mun]s":\d+`), regexp.MustCompile(`"sequence":"(\\.|[^"\\])*"`)}
var ownOfSnapshot = regexp.MustCompile(`"(lsn|txId)":\d+`)

// likeness renders a record without what is a run's own.
func likeness(r *kgo.Record) string {
	value := string(r.Value)
	for _, own := range ownOfRun {
		value = own.ReplaceAllString(value, "")
	}
	if strings.Contains(value, `"op":"r"`) {
		value = ownOfSnapshot.ReplaceAllString(value, "")
	}
	out := fmt.Sprintf("partition %d, key %s, value %s", r.Partition, r.Key, value)
	for _, h := range r.Headers {
		if h.Key != "__debezium.context.runId" {
			out += fmt.Sprintf(", header %s %s", h.Key, h.Value)
		}
	}
	return out
}

// apart returns where two texts begin to differ, with what is around.
func apart(a, b string) (string, string) {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	around := func(s string) string { return s[max(0, n-200):min(len(s), n+200)] }
	return around(a), around(b)
}

// keepsWhatKafkaLacks cuts a broker off while something changes, which the database may not
// forget before it is in Kafka.
func (c *captureDB) keepsWhatKafkaLacks(slot string, broker *tcptest.Proxy, change func()) {
	c.t.Helper()
	broker.Cut()
	var lsn string
	if err := c.db.QueryRowContext(c.t.Context(), "SELECT pg_current_wal_insert_lsn()").Scan(&lsn); err != nil {
		c.t.Fatal(err)
	}
	change()
	confirmed := func() bool {
		return c.number(fmt.Sprintf("SELECT count(*) FROM pg_replication_slots WHERE slot_name = '%s' AND confirmed_flush_lsn >= '%s'", c.slot(slot), lsn)) > 0
	}
	time.Sleep(4 * time.Second)
	if confirmed() {
		c.t.Error("the database may forget a change that is not in Kafka")
	}
	broker.Open()
	harness.EventuallyIn(c.t, 2*harness.Timeout, func() string {
		if confirmed() {
			return ""
		}
		return "confirmed_flush_lsn is before " + lsn
	})
}

// alike compares the records of Kafka Connect with those of Troupe, one by one.
func alike(t *testing.T, theirs, ours []*kgo.Record) {
	t.Helper()
	for i := range max(len(theirs), len(ours)) {
		a, b := "nothing", "nothing"
		if i < len(theirs) {
			a = likeness(theirs[i])
		}
		if i < len(ours) {
			b = likeness(ours[i])
		}
		if a != b {
			a, b = apart(a, b)
			t.Errorf("record %d is\n%s\nin Kafka Connect, and here\n%s", i, a, b)
		}
	}
}

// TestDebeziumBesideKafkaConnect: Debezium's connector gives the same records in Troupe as in
// Kafka Connect, with their schemas.
func TestDebeziumBesideKafkaConnect(t *testing.T) {
	tier.Proof(t)
	path, shop := harness.FetchPlugin(t, debeziumPostgres), newCaptureDB(t)
	shop.execute(`CREATE TYPE mood AS ENUM ('good', 'bad');
		CREATE TABLE things (id BIGSERIAL PRIMARY KEY, s SMALLINT, i INT DEFAULT 7, r REAL, d DOUBLE PRECISION, n NUMERIC(30, 4), free NUMERIC, m MONEY, b BOOLEAN NOT NULL DEFAULT true,
			v VARCHAR(20), c CHAR(5), t TEXT, raw BYTEA, day DATE, at TIME(3), ts TIMESTAMP(3), tz TIMESTAMPTZ, span INTERVAL, u UUID, j JSONB, ints INT[], texts TEXT[], e mood, p POINT, net INET);
		ALTER TABLE things REPLICA IDENTITY FULL`)
	insert := func(i int) {
		shop.execute(fmt.Sprintf(`INSERT INTO things (s, r, d, n, free, m, v, c, t, raw, day, at, ts, tz, span, u, j, ints, texts, e, p, net) VALUES
			(%d, 1.5, 1e100, -12345678901234567890.1234, 1.10, 12.34, 'naïve', 'ab', E'line\n"two" \\ 世界', '\\x00ff', '1969-07-20', '23:59:59.999', '0001-02-03 04:05:06.789', '2026-01-02 03:04:05.678901+02',
			 '1 year 2 days 3.5 seconds', '5e1c5b7e-3f0e-4f0e-8f0e-123456789012', '{"a": [1, null]}', '{1,NULL,3}', '{x,"y,z"}', 'bad', '(1,2)', '10.0.0.1/8'), (NULL, 'NaN', '-Infinity', NULL, NULL, NULL, NULL, NULL, '', '', NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', NULL, NULL, NULL, NULL)`, i))
	}
	insert(1)

	// Both have a broker to themselves, as their topics have the same names.
	prefix := harness.Unique("beside")
	topic := prefix + ".public.things"
	java := kafkatest.StartConnect(t, kafkatest.Shared(t), kafkatest.ConnectOptions{
		JVM: []string{"-Xmx256m", "-XX:+UseSerialGC", harness.QuickJIT},
		// By default Kafka Connect scans every class, which takes most of its start.
		Worker: map[string]string{"plugin.path": path, "plugin.discovery": "service_load"},
	})
	broker := harness.BehindProxy(t)
	broker.Open()
	theirs, ours := &harness.Worker{Command: &harness.Command{T: t, Process: java.Process}, URL: java.URL()}, harness.StartWorker(t, harness.PluginProps(t, broker.Addr, path))
	for slot, w := range map[string]*harness.Worker{"java": theirs, "troupe": ours} {
		w.Put(prefix, shop.connector(prefix, "things", slot, "time.precision.mode", "connect", "include.schema.comments", "true"))
	}
	tails := []*harness.TopicReader{harness.NewTopicReader(t, kafkatest.Shared(t).Addr(), topic), harness.NewTopicReader(t, broker.Addr, topic)}
	for _, tail := range tails {
		tail.Await(2)
	}
	insert(2)
	shop.execute("UPDATE things SET t = t || '!', n = 0, i = NULL WHERE id <= 2")
	shop.execute("ALTER TABLE things ADD more VARCHAR(9) NOT NULL DEFAULT 'more', DROP COLUMN p, ALTER COLUMN s TYPE INT")
	shop.execute("INSERT INTO things (s, more) VALUES (3, 'even')")
	shop.execute("DELETE FROM things WHERE id IN (1, 3)")
	shop.execute("UPDATE things SET id = 100 WHERE id = 2")
	shop.execute("INSERT INTO things (s, more) VALUES (4, 'last')")

	const records = 2 + 2 + 2 + 1 + 4 + 3 + 1 // a delete has a tombstone behind it, and a new key is a delete and an insert
	alike(t, tails[0].Await(records), tails[1].Await(records))
	unwrapTopic(t, ours, topic, records-3) // without the tombstones
	shop.keepsWhatKafkaLacks("troupe", broker, func() {
		for range 2 { // a transaction is done with when the next one comes
			shop.execute("INSERT INTO things (s, more) VALUES (5, 'late')")
		}
	})
}
