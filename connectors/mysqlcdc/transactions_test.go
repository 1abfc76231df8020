package mysqlcdc_test

import (
	"testing"

	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// bulk inserts the ids 1001 to 4000, which are more than the connector holds of a transaction.
var bulk = "INSERT INTO a SELECT 1000 + n, REPEAT('x', 1000) FROM " + numbers(3000) + " ORDER BY n"

func prepareXA(r *rig, xid string, statements ...string) *rig {
	other := r.other()
	other.exec("XA START " + xid)
	other.exec(statements...)
	other.exec("XA END "+xid, "XA PREPARE "+xid)
	return other
}

func TestXA(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind)
		early := prepareXA(r, "'early'", "INSERT INTO a VALUES (1, '')")
		r.exec("FLUSH BINARY LOGS")
		task := r.stream()
		large := prepareXA(r, "'large'", bulk)
		small := prepareXA(r, "'x', 'Branch', 7", "INSERT INTO a VALUES (2, ''), (3, '')")
		lost := prepareXA(r, "'lost'", "INSERT INTO a VALUES (4, '')")
		r.exec("XA START 'one'", "INSERT INTO a VALUES (5, '')", "XA END 'one'", "XA COMMIT 'one' ONE PHASE")
		lost.exec("XA ROLLBACK 'lost'")
		small.exec("XA COMMIT 'x', 'Branch', 7")
		early.exec("XA COMMIT 'early'")
		r.exec("INSERT INTO a VALUES (6, '')")
		large.exec("XA COMMIT 'large'")
		r.exec("INSERT INTO a VALUES (7, '')")

		first := task.Take(5)
		if got := cdctest.Describe(first); got != "c5 c2 c3 c1 c6" {
			t.Fatalf("got the records %s", got)
		}
		rows := takeInOrder(t, task, 1001, 4000)
		if last := task.Take(1)[0].SourceOffset.Map(); !entry(last, "troupe_xa").IsNull() {
			t.Errorf("the offset is still held back: %v", last)
		}
		task.Close()

		r.resumesExactly(append(first, rows[0]))
		r.offset = rows[1999].SourceOffset.Map()
		task = r.start()
		takeInOrder(t, task, 3001, 4000)
		task.Expect("c7").Close()
		// Debezium's keys alone lead to a point before the oldest prepared transaction.
		r.offset = changed(first[4].SourceOffset.Map(), "troupe_", nil)
		takeInOrder(t, r.start().Expect("c5 c2 c3 c1 c6"), 1001, 4000)
	})
}

// Once a transaction has changed a MyISAM table, the server no longer cuts undone rows out of the binlog.
func TestRollbackToSavepoint(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		// MySQL allows such transactions only without GTIDs.
		r := rigOn(t, kind, dbtest.Start(t, kind, "--log-bin=binlog", "--binlog-format=ROW", "--server-id=1"))
		r.exec("CREATE TABLE m (id INT PRIMARY KEY) ENGINE = MyISAM")
		task := r.stream()
		r.exec("BEGIN", "INSERT INTO a VALUES (1, '')", "SAVEPOINT `Outer`", "INSERT INTO a VALUES (2, '')", "SAVEPOINT s",
			"INSERT INTO m VALUES (100)", "INSERT INTO a VALUES (3, '')", "ROLLBACK TO s", "INSERT INTO a VALUES (4, '')",
			"ROLLBACK TO `outer`", "INSERT INTO a VALUES (5, '')", "COMMIT")
		task.Expect("c100 c1 c5")
		r.exec("BEGIN", "INSERT INTO a VALUES (6, '')", "SAVEPOINT s", "INSERT INTO m VALUES (101)", bulk, "ROLLBACK TO s",
			"INSERT INTO a VALUES (7, '')", "COMMIT")
		task.Expect("c101 c6 c7")
		r.exec("BEGIN", "CREATE TEMPORARY TABLE scratch (id INT)", "INSERT INTO a VALUES (8, '')", "ROLLBACK",
			"BEGIN", bulk, "SAVEPOINT s", "INSERT INTO m VALUES (102)", "INSERT INTO a VALUES (9, '')", "ROLLBACK TO s",
			"INSERT INTO a VALUES (10, '')", "COMMIT")
		takeInOrder(t, task.Expect("c102"), 1001, 4000)
		task.Expect("c10")
	})
}

func TestResumeAfterTheFilterChanged(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		r.exec("CREATE TABLE b LIKE a")
		task := r.stream("include.query", "true")
		r.exec("BEGIN", "INSERT INTO b VALUES (1, '')", "INSERT INTO a VALUES (2, ''), (3, '')",
			"INSERT INTO b VALUES (4, '')", "COMMIT")
		r.offset = task.Take(4)[1].SourceOffset.Map()
		task.Close()
		r.start("table.exclude.list", `.*\.a`).Expect("c4").Close()
		r.start("table.exclude.list", `.*\.b`).Expect("c3")
	})
}

func TestCutsWithinATransaction(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind)
		r.stop(r.stream())
		proxy := tcptest.StartProxy(t, r.server.Addr())
		if kind == dbtest.KindMySQL { // MariaDB's rows come from a second read, on a later connection
			proxy.CutAfter(2600 << 10)
		}
		task := r.stream("database.port", proxy.Port(), "provide.transaction.metadata", "true")
		proxy.CutAfter(2600 << 10)
		r.exec(bulk, "INSERT INTO a VALUES (1, '')")
		task.Expect("BEGIN")
		takeInOrder(t, task, 1001, 3000)
		task.Until("another connection", func() bool { return task.Context.Logged("Streaming changes") > 1 })
		proxy.CutAfter(0)
		takeInOrder(t, task, 3001, 4000)
		if end := task.Take(1)[0].Value; cdctest.Field(end, "event_count").Int() != 3000 {
			t.Errorf("got the record %v, want an END that counts 3000", end)
		}
		task.Expect("BEGIN c1 END")
	})
}
