package cdc

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestVerifyCopy damages a copy from MariaDB to PostgreSQL on both sides, and repairs it.
func TestVerifyCopy(t *testing.T) {
	harness.Parallel(t)
	p := newPair(t, startNode(t, false), startDatabase(t, dbtest.KindMariaDB), sharedDatabase(t, dbtest.KindPostgreSQL))
	p.fill("items", 4500)
	p.from.execute("CREATE TABLE tags (item INT, tag VARCHAR(9), PRIMARY KEY (item, tag), "+
		"FOREIGN KEY (item) REFERENCES items (id) ON DELETE CASCADE)",
		"INSERT INTO tags SELECT i, 'Ä b' FROM "+p.from.series(20), "CREATE TABLE unused (id INT PRIMARY KEY)")
	p.copy("items", "tags", "unused")

	const unlogged = "SET STATEMENT sql_log_bin = 0 FOR "
	p.to.execute("UPDATE items SET note = 'Text' WHERE id = 101", "DELETE FROM items WHERE id = 4102",
		"INSERT INTO items VALUES (-1, 0, '')")
	p.from.execute(unlogged+"UPDATE items SET n = NULL WHERE id = 103", unlogged+"DELETE FROM items WHERE id = 104",
		unlogged+"INSERT INTO items VALUES (9000, 0, '')", "DELETE FROM items WHERE id = 5")
	p.expect("id=101 changed sink note", "id=4102 missing sink", "id=-1 extra sink", "id=103 changed source n",
		"id=104 extra source", "id=9000 missing source", "(item,tag)=(5,Ä b) extra source")
	p.troupe(0, "troupe verify "+p.sink+" --repair", "why", p.sink)
	p.awaitMetric(verify.Missing, 2)
	p.troupe(0, "repaired", "verify", p.sink, "--table", "tags", "--repair")
	p.expectLosses(p.sink, finding.CopyDiffers)
	p.repair("items", "tags")
	p.expectLosses(p.sink)

	p.to.execute("INSERT INTO unused VALUES (1)")
	p.troupe(2, "--repair --force", "verify", p.sink, "--table", "unused", "--repair")
	p.troupe(0, "repaired", "verify", p.sink, "--table", "unused", "--repair", "--force")
	p.troupe(1, "no table named", "verify", p.sink, "--table", "other")
	p.troupe(1, "is a source", "verify", p.source)
	p.cancelBlockedRun()
	p.troupe(0, "", "pause", p.sink)
	p.troupe(1, "incomplete: connector "+p.sink+" is paused", "verify", p.sink)
}

// cancelBlockedRun cancels a run that waits for a lock in a PostgreSQL copy.
func (p *pair) cancelBlockedRun() {
	lock, err := p.to.server.Open(p.t).BeginTx(p.t.Context(), nil)
	must(p.t, err)
	_, err = lock.ExecContext(p.t.Context(), "LOCK items")
	must(p.t, err)
	p.troupe(0, "", "verify", p.sink, "--no-wait")
	p.to.await("SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'items'::regclass")
	p.troupe(0, "", "verify", p.sink, "--cancel")
	p.troupe(1, "the run was canceled", "verify", p.sink, "--last")
	must(p.t, lock.Rollback())
}

// TestVerifyLosses loses changes of a PostgreSQL in each part of the pipeline.
func TestVerifyLosses(t *testing.T) {
	tier.Proof(t)
	p := newPair(t, startNode(t, false), startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, dbtest.KindMariaDB))
	p.fill("items", 30)
	p.from.execute("UPDATE items SET note = (SELECT string_agg(md5(i::text), '') FROM " + p.from.series(500) +
		") WHERE id = 1")
	p.capture("items", "snapshot.mode", "when_needed")
	p.write("items", "errors.tolerance", "all", "errors.deadletterqueue.topic.name", p.name+"-letters",
		"errors.deadletterqueue.topic.replication.factor", "1", "max.retries", "0", "auto.evolve", "true")
	p.expect()

	t.Log("a TOAST placeholder for a row that the copy lacks, and a dead letter")
	p.to.execute("DELETE FROM items WHERE id = 1", "ALTER TABLE items ADD CONSTRAINT positive CHECK (n >= 0)")
	p.from.execute("UPDATE items SET n = 100 WHERE id = 1", "UPDATE items SET n = -1 WHERE id = 2")
	if run := p.expect("id=1 changed source note", "id=2 changed sink n"); run.Rows[1].Letter == "" {
		t.Errorf("the dead letter is not named: %+v", run.Rows)
	}
	p.troupe(2, "still differs", "verify", p.sink, "--repair")
	p.to.execute("ALTER TABLE items DROP CONSTRAINT positive")
	p.repair("items")
	p.expectLosses(p.sink)

	t.Log("a skipped offset")
	p.troupe(0, "", "stop", p.sink)
	topic := p.name + ".public.items"
	reader := harness.NewTopicReader(t, p.node.kafka, topic)
	end := len(reader.CatchUp())
	p.from.execute("UPDATE items SET n = 0 WHERE id = 3")
	reader.Await(end + 1)
	p.troupe(0, "", "offsets", "set", p.sink, topic+"=latest", "--yes")
	p.troupe(0, "", "resume", p.sink, "--no-wait")
	if at := p.expect("id=3 changed sink n").Rows[0].Record; at != (verify.Position{Topic: topic, Offset: int64(end)}) {
		t.Errorf("the skipped record is at %+v, want offset %d", at, end)
	}
	p.repair("items")

	t.Log("a delete during a lost position")
	p.troupe(0, "", "stop", p.source)
	p.from.await("SELECT count(*) FROM pg_replication_slots WHERE NOT active")
	p.from.execute("SELECT pg_drop_replication_slot('"+p.name+"')", "DELETE FROM items WHERE id = 4")
	p.troupe(0, "", "resume", p.source, "--no-wait")
	p.expect("id=4 extra source")
	p.expectLosses(p.source, finding.DeletesMissed)
	p.repair("items")
	p.expectLosses(p.source)

	t.Log("a backfill")
	p.from.execute("ALTER TABLE items ALTER n TYPE int USING CASE id WHEN 5 THEN 50 ELSE n END")
	p.expect("id=5 changed source n")
	p.repair("items")
	p.from.execute("ALTER TABLE items ADD serial_number serial")
	p.repair("items")
}

// churn flips, deletes, inserts and moves the rows with ids below 200, until the result is called.
func (p *pair) churn() (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	random, db := rand.New(rand.NewPCG(tier.Seed(p.t), 0)), p.from.server.Open(p.t)
	statements := []string{"UPDATE items SET n = -n WHERE id IN (%d, 1, 2)", "DELETE FROM items WHERE id = %d",
		"INSERT INTO items VALUES (%d, 1, 'new')", "UPDATE items SET id = 199 - id WHERE id = %d"}
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; ctx.Err() == nil; harness.Sleep(ctx, 2*time.Millisecond) {
			statement := fmt.Sprintf(statements[random.IntN(len(statements))], random.IntN(200))
			_, _ = db.ExecContext(p.t.Context(), statement) // the key may exist
		}
	})
	return func() { cancel(); writer.Wait() }
}

func (p *pair) awaitRun(ok func(verify.Report) bool) (r verify.Report) {
	p.t.Helper()
	harness.Eventually(p.t, func() string {
		r = p.last().Report
		return unless(ok(r), fmt.Sprintf("the run is at %+v", r))
	})
	return r
}

// TestVerifyUnderChanges verifies and repairs while rows change, tasks restart and the worker is killed.
func TestVerifyUnderChanges(t *testing.T) {
	tier.Proof(t)
	for _, kind := range []dbtest.Kind{dbtest.KindPostgreSQL, dbtest.KindMariaDB} {
		for _, once := range []bool{false, true} {
			t.Run(fmt.Sprint(kind, ",once=", once), func(t *testing.T) {
				p := newPair(t, startNode(t, once), startDatabase(t, kind), sharedDatabase(t, dbtest.KindPostgreSQL))
				p.fill("items", 2500)
				p.copy("items")
				stop := p.churn()
				defer stop()
				for i := range harness.IntFromEnv(t, "TROUPE_VERIFY_RUNS", 50) {
					p.verifyDisturbed(i)
				}
				p.repairInterrupted()
				stop()
				p.expect()
				if difference := p.from.differenceTo(p.to, "items"); difference != "" {
					t.Error(difference)
				}
			})
		}
	}
}

func (p *pair) verifyDisturbed(i uint64) {
	if i%10 == 3 { // both tasks replay while the run starts
		p.node.crash()
	}
	p.node.Request(202, "POST", p.path(), "{}")
	p.awaitRun(func(r verify.Report) bool { return r.Read > 0 || r.State != verify.StateRunning })
	if victims := []string{p.source, p.sink}; i%3 < 2 {
		p.node.Request(204, "POST", harness.ConnectorPath(victims[i%3])+"/tasks/0/restart", nil)
	}
	r := p.awaitRun(func(r verify.Report) bool { return r.State != verify.StateRunning })
	if r.State != verify.StateEqual {
		p.t.Fatalf("run %d: %+v", i, r)
	}
}

func (p *pair) repairInterrupted() {
	p.to.execute("DELETE FROM items WHERE id % 2 = 0", "UPDATE items SET note = 'edited' WHERE id >= 200")
	p.node.Request(202, "POST", p.path(), verify.Request{Repair: true})
	p.to.await("SELECT count(*) FROM items WHERE id >= 200 AND note = 'text'")
	p.node.crash()
	if run := p.last(); run.State != verify.StateEqual && !strings.Contains(run.Reason, "the node stopped") {
		p.t.Errorf("after the kill the run is %+v", run)
	}
	p.troupe(0, "", "verify", p.sink, "--repair")
}

// TestVerifyDeclaredTypes has a BOOLEAN and a REAL that only the schema history knows.
func TestVerifyDeclaredTypes(t *testing.T) {
	tier.Proof(t)
	p := newPair(t, startNode(t, false), startDatabase(t, dbtest.KindMariaDB), sharedDatabase(t, dbtest.KindPostgreSQL))
	p.fill("items", 1)
	p.capture("", "table.include.list", p.from.server.Name+".items", "database.user", p.from.server.User,
		"database.server.id", "77", "schema.history.internal.kafka.topic", p.name+"-history",
		"troupe.column.types", "declared")
	p.write("items", "auto.evolve", "true")
	p.expect()
	p.to.execute("ALTER TABLE items ADD ratio float8")
	p.from.execute("ALTER TABLE items ADD flag BOOLEAN, ADD ratio REAL",
		"UPDATE items SET flag = 2, ratio = 0.123456789")
	p.expect()
	p.to.execute("UPDATE items SET flag = false")
	p.expect("id=0 changed sink flag")
}

// TestVerifyAfterMigration starts runs before the source has noticed that a table needs another snapshot.
func TestVerifyAfterMigration(t *testing.T) {
	tier.Proof(t)
	p := newPair(t, startNode(t, false), startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, dbtest.KindMariaDB))
	p.fill("items", 3)
	p.copy("items")
	for i := range 4 {
		p.from.execute(fmt.Sprintf("ALTER TABLE items ADD c%d int DEFAULT 5", i))
		p.expect()
	}
}
