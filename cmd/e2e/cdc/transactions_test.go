package cdc

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestTransactionBoundaries checks that with transaction.boundary=connector no Kafka transaction ends within a
// transaction of the database, even if the connection or the worker fails there.
func TestTransactionBoundaries(t *testing.T) {
	onEach(t, sized(allServers[:2], allServers), func(t *testing.T, kind dbtest.Kind) {
		db := startDatabase(t, kind)
		l := newLink(t, db.server)
		p := newPipeline(db, startNode(t, true), 1000, "database.port", l.Port(), "transaction.boundary", "connector")
		p.run()
		for _, kill := range []bool{false, true} {
			if p.breakInTransaction(l); kill {
				p.node.Kill()
			}
			if l.reconnect(db.server); kill {
				p.node.crash()
			}
			p.start()
			p.flow()
		}
		p.verify()

		var current string
		ended, commits := make(map[string]bool), 0
		for _, r := range harness.ReadToEnd(t, p.node.kafka, p.topic(p.tables[0]), harness.CommittedOnly()) {
			if r.Attrs.IsControl() {
				ended[current] = true
				commits++
			} else if _, value := decode(t, r); value.Op != "r" && value.Op != tombstone {
				if current = string(value.Source.TxID) + value.Source.GTID; ended[current] {
					t.Fatalf("a Kafka transaction ends within the transaction %q, before the offset %d", current, r.Offset)
				}
			}
		}
		if commits < 3 {
			t.Errorf("the topic has only %d Kafka transactions", commits)
		}
	})
}

// rowsEnv sets the size of the transaction in TestLarge.
const rowsEnv = "TROUPE_CDC_ROWS"

// TestLarge captures a transaction of millions of rows in bounded memory, and then a row of 100 MB. The gate
// has smaller ones.
func TestLarge(t *testing.T) {
	onEach(t, sized(allServers[:1], allServers), func(t *testing.T, kind dbtest.Kind) {
		rows, size := int(harness.IntFromEnv(t, rowsEnv, 50_000)), sized(3_000_000, 100_000_000)
		limit, text, options := strconv.Itoa(size+100_000), "TEXT", []string(nil)
		if kind != dbtest.KindPostgreSQL {
			text, options = "LONGTEXT", []string{"--max-allowed-packet=1G"}
		}
		db := startDatabase(t, kind, options...)
		db.execute("CREATE TABLE many (id BIGINT PRIMARY KEY, version INT NOT NULL, note VARCHAR(100))",
			"CREATE TABLE wide (id INT PRIMARY KEY, content "+text+")")
		p := newPipeline(db, startNode(t, false), 10, "producer.override.compression.type", "lz4")
		harness.CreateTopic(t, p.node.kafka, p.topic("many"), 1)
		harness.CreateTopic(t, p.node.kafka, p.topic("wide"), 1, "max.message.bytes", limit)
		p.put("table.include.list", p.config["table.include.list"]+","+db.qualified("many")+","+db.qualified("wide"))
		p.awaitSnapshot()

		db.execute("INSERT INTO many SELECT i, 0, CONCAT(i, '-0') FROM " + db.series(rows))
		marker, admin := p.mark(1), kadm.NewClient(harness.KafkaClient(t, p.node.kafka))
		var count int64
		harness.EventuallyIn(t, 20*harness.Timeout, func() string {
			ends, err := admin.ListEndOffsets(t.Context(), p.topic("many"))
			must(t, err)
			count = ends[p.topic("many")][0].Offset
			p.read()
			return unless(count >= int64(rows) && len(p.events[marker]) > 0, fmt.Sprintf("%d records of %d", count, rows))
		})
		peak := peakMemory(t, p.node.PID())
		if t.Logf("%d records, with at most %d MB", count, peak); count != int64(rows) || tier.Proofs() && peak > 120 {
			t.Errorf("got %d records with a peak of %d MB, want %d with at most 120 MB", count, peak, rows)
		}

		p.stopConnector() // or the task with the former limit could read the row
		p.put("producer.override.max.request.size", limit, "producer.override.buffer.memory", limit)
		p.resumeConnector()
		p.awaitKey(p.mark(1))
		db.execute(fmt.Sprintf("INSERT INTO wide VALUES (1, REPEAT('0123456789', %d))", size/10))
		p.verify()
		var value struct{ After struct{ Content string } }
		must(t, json.Unmarshal(harness.NewTopicReader(t, p.node.kafka, p.topic("wide")).Await(1)[0].Value, &value))
		if value.After.Content != strings.Repeat("0123456789", size/10) {
			t.Errorf("the row of %d bytes came changed, with %d", size, len(value.After.Content))
		}
		t.Logf("a row of %d bytes, with at most %d MB", size, peakMemory(t, p.node.PID()))
	})
}

// peakMemory returns the highest resident memory that a process has had, in MB.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	kilobytes, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)[1]))
	must(t, err)
	return kilobytes >> 10
}
