package cdc

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// breakInTransaction pauses the writer, and breaks the link in the middle of a large transaction.
func (p *pipeline) breakInTransaction(l *link) {
	p.t.Helper()
	// The binlog connectors hold the first megabytes of a transaction until its commit.
	const rows, width = 3000, 4000
	p.pause()
	p.awaitKey(p.mark(1))
	budget := int64(rows * width * 2 / 3)
	if p.db.kind == dbtest.KindMariaDB {
		budget += rows * width // it reads a large transaction to its end before it sends any of it
	}
	l.breakAfter(budget)
	last := p.markWide(rows, width)
	if p.config["transaction.boundary"] == "connector" {
		harness.Eventually(p.t, func() string { return unless(l.budget.Load() < 0, "the link carries no data") })
		return
	}
	p.awaitKey(key{last.table, last.id + rows - 100})
	if len(p.events[last]) > 0 {
		p.t.Fatal("the whole transaction passed the broken link")
	}
}

// TestDatabaseOutages cuts the network within a transaction, and then restarts and kills the server. The task
// never fails, and with exactly-once delivery it repeats nothing.
func TestDatabaseOutages(t *testing.T) {
	onEach(t, allServers, func(t *testing.T, kind dbtest.Kind) {
		db := startDatabase(t, kind)
		l := newLink(t, db.server)
		p := newPipeline(db, startNode(t, true), 1000, "database.port", l.Port())
		p.run()
		restart := func() {
			start := time.Now()
			must(t, db.server.Stop(harness.Context(t)))
			if db.isPostgres() {
				tier.Within(t, "the fast shutdown", time.Since(start), 5*time.Second)
			}
			must(t, db.server.Start(t.Context()))
		}
		for round := range sized(1, 3) {
			p.breakInTransaction(l)
			l.reconnect(db.server)
			p.start()
			p.flow()

			restart()
			p.flow()

			db.server.Kill()
			harness.Eventually(t, func() string {
				// After repeated outages the worker shows the next one later, to spare the status topic.
				return unless(round > 0 || p.node.Status(p.name).Traces() != "", "the status does not show the outage")
			})
			must(t, db.server.Start(t.Context()))
			p.flow()
		}
		if db.isPostgres() {
			// A paused task confirms nothing, and the server waits for a confirmation of its last LSN.
			p.node.Request(202, "PUT", harness.ConnectorPath(p.name)+"/pause", nil)
			p.node.WaitState(p.name, "PAUSED PAUSED")
			p.mark(1)
			restart()
			p.resumeConnector()
		}
		p.verify()
	})
}

// TestFailover promotes a replica while the connector is in the middle of a transaction. The replica of a
// binlog server has other file names and cuts the transaction into other events.
func TestFailover(t *testing.T) {
	onEach(t, allServers, func(t *testing.T, kind dbtest.Kind) {
		var db *database
		var replica *dbtest.Server
		var settings []string
		if kind == dbtest.KindPostgreSQL {
			db = openDatabase(t, kind, dbtest.StartPostgres17(t))
			replica, settings = db.server.Replica(t), []string{"slot.failover", "true"}
			db.execute("ALTER SYSTEM SET synchronized_standby_slots = "+dbtest.StandbySlot, "SELECT pg_reload_conf()")
		} else {
			db = startDatabase(t, kind)
			replica = db.server.Replica(t, "--binlog-row-event-max-size=1024")
		}
		l := newLink(t, db.server)
		p := newPipeline(db, startNode(t, true), 1000, append(settings, "database.port", l.Port())...)
		p.run()
		if db.isPostgres() {
			p.synchronizeSlot(replica)
		}
		p.breakInTransaction(l)
		replica.CatchUp(t, db.server)
		db.server.Kill()
		replica.Promote(t)
		db.use(replica)
		l.reconnect(replica)
		p.start()
		p.flow()
		// The offset that the new server has given must be valid too.
		p.node.crash()
		p.flow()
		p.verify()
	})
}

// synchronizeSlot waits until the standby has a permanent copy of the connector's slot.
func (p *pipeline) synchronizeSlot(standby *dbtest.Server) {
	p.t.Helper()
	pool := standby.Open(p.t)
	for _, statement := range []string{"ALTER SYSTEM SET sync_replication_slots = on", "SELECT pg_reload_conf()"} {
		_, err := pool.ExecContext(p.t.Context(), statement)
		must(p.t, err)
	}
	harness.Eventually(p.t, func() string {
		p.db.execute("SELECT pg_log_standby_snapshot()") // lets the slot advance to where the copy begins
		var slots int
		query := "SELECT count(*) FROM pg_replication_slots WHERE synced AND NOT temporary"
		must(p.t, pool.QueryRowContext(p.t.Context(), query).Scan(&slots))
		return unless(slots == 1, "the standby has no permanent copy of the slot")
	})
}

// TestKafkaAway makes Kafka unreachable for three times the server's timeout for a silent client.
func TestKafkaAway(t *testing.T) {
	onEach(t, sized(allServers[:1], allServers), func(t *testing.T, kind dbtest.Kind) {
		seconds := sized(2, 10)
		option := fmt.Sprintf("--net-write-timeout=%d", seconds)
		if kind == dbtest.KindPostgreSQL {
			option = fmt.Sprintf("wal_sender_timeout=%ds", seconds)
		}
		kafka := harness.BehindProxy(t)
		kafka.Open()
		db := startDatabase(t, kind, option)
		p := newPipeline(db, startNodeWith(t, harness.DistributedProps(t, kafka.Addr), false), 1000)
		p.run()

		kafka.Cut()
		p.mark(sized(10_000, 500_000))
		outage := 3 * time.Duration(seconds) * time.Second
		time.Sleep(outage / 2)
		before := harness.Resident(t, p.node.PID())
		time.Sleep(outage / 2)
		after := harness.Resident(t, p.node.PID())
		if t.Logf("the worker had %d MB and then %d MB", before, after); tier.Proofs() && after > before+20 {
			t.Errorf("the worker's memory grew from %d to %d MB during the outage", before, after)
		}
		kafka.Open()
		p.flow()

		if db.isPostgres() {
			kafka.Cut()
			p.mark(1000)
			time.Sleep(time.Second) // five status updates
			p.node.Kill()
			kafka.Open()
			confirmed := db.number("SELECT confirmed_flush_lsn - '0/0' FROM pg_replication_slots")
			if stored := p.confirmable(); confirmed > stored {
				t.Errorf("the slot is confirmed up to %d, beyond the stored position %d", confirmed, stored)
			}
			p.node.crash()
		}
		p.verify()
	})
}

// confirmable returns the position up to which the offsets topic allows the slot to be confirmed.
func (p *pipeline) confirmable() int64 {
	p.t.Helper()
	records := harness.RecordsNow(p.t, p.node.kafka, p.node.props["offset.storage.topic"])
	var offset struct {
		Commit int64 `json:"lsn_commit"`
		Start  int64 `json:"troupe_start"`
	}
	must(p.t, json.Unmarshal(records[len(records)-1].Value, &offset))
	return max(offset.Commit, offset.Start)
}
