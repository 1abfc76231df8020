package mysqlcdc_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// The server is the reference: after each random change, the stream's document equals the table's.
func TestPartialJSONUpdates(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMySQL)
	random := rand.New(rand.NewPCG(tier.Seed(t), 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	document := `'{"a":[1,2,3,{"x":"one"}],"b.c":"text","é":{"k":null,"kk":[true]},"pad":"` +
		strings.Repeat("x", 500) + `"}'`
	r.exec("CREATE TABLE j (id INT PRIMARY KEY, first JSON, n INT, j JSON, list JSON, "+
		"INDEX ((CAST(list AS UNSIGNED ARRAY))), INDEX ((n + 1)))",
		"INSERT INTO j VALUES (1, NULL, 0, "+document+", '[1]')", "SET binlog_row_value_options = 'PARTIAL_JSON'")
	task := r.stream()
	for i := 1; i <= 200; i++ {
		expression := "j"
		for range 1 + random.IntN(3) {
			path := pick(`$.a[0]`, `$.a[2]`, `$.a[last]`, `$.a[last-1]`, `$.a[9]`, `$.a[3].x`, `$.\"b.c\"`, `$.\"b.c\"[0]`,
				`$.\"é\".k`, `$.\"é\".new`, `$.\"é\".kk[0]`, `$.z`, `$.\"q\\\"\"`)
			value := pick("7", "70000", "'s'", "NULL", "JSON_ARRAY()", "JSON_OBJECT('y',1)", "TRUE", "1.5")
			if function := pick("JSON_SET", "JSON_SET", "JSON_REPLACE", "JSON_REMOVE"); function == "JSON_REMOVE" {
				expression = fmt.Sprintf("JSON_REMOVE(%s, '%s')", expression, path)
			} else {
				expression = fmt.Sprintf("%s(%s, '%s', %s)", function, expression, path, value)
			}
		}
		if i%20 == 0 {
			expression = document
		}
		r.exec(fmt.Sprintf("UPDATE j SET n = %d, j = %s", i, expression))
		want := strings.ReplaceAll(r.query("SELECT j FROM j"), " ", "")
		if got := cdctest.Field(task.Take(1)[0].Value, "after", "j").Str(); got != want {
			t.Fatalf("after %s:\ngot  %s\nwant %s", expression, got, want)
		}
	}
}

func TestCompressedTransactions(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMySQL)
	task := r.stream()
	r.exec("SET binlog_transaction_compression = ON", "BEGIN", "INSERT INTO a VALUES (1, REPEAT('a', 500)), (2, 'b')",
		"UPDATE a SET id = 3 WHERE id = 1", "COMMIT",
		// Random bytes hardly compress, so the event is too large to be read at once.
		"INSERT INTO a SELECT n + 10, TO_BASE64(CONCAT("+strings.Repeat("RANDOM_BYTES(1024), ", 9)+"'')) FROM "+
			numbers(200)+" ORDER BY n", "DELETE FROM a WHERE id = 2")
	small := task.Take(5)
	large := takeInOrder(t, task, 11, 210)
	task.Expect("d2 -2").Close()
	if got := cdctest.Describe(small); got != "c1 c2 d1 -1 c3" {
		t.Errorf("got the records %s", got)
	}
	r.resumesExactly(small)
	r.offset = changed(large[150].SourceOffset.Map(), "troupe_", nil)
	takeInOrder(t, r.start(), 162, 210)
}

func TestCompressedEventsAndTwoPhaseAlter(t *testing.T) {
	t.Parallel()
	r := ownRig(t, dbtest.KindMariaDB, "--log-bin-compress", "--log-bin-compress-min-len=10", "--binlog-checksum=NONE",
		"--binlog-alter-two-phase")
	task := r.stream("include.schema.changes", "true")
	task.Records = nil
	r.exec("INSERT INTO a VALUES (1, REPEAT('a', 300)), (2, REPEAT('a', 300))", "ALTER TABLE a ADD n INT DEFAULT 4")
	if _, err := r.session.ExecContext(t.Context(), "ALTER TABLE a DROP v, ADD UNIQUE (n)"); err == nil {
		t.Fatal("the ALTER was meant to be rolled back")
	}
	r.exec("UPDATE a SET n = 5 WHERE id = 1", "SET GLOBAL binlog_checksum = CRC32", "DELETE FROM a WHERE id = 1")
	task.Until("the first change", func() bool { return strings.Contains(cdctest.Describe(task.Records), "c1") })
	task.Take(strings.Count(strings.Split(cdctest.Describe(task.Records), "c1")[0], "ddl")) // of the snapshot
	after := cdctest.Field(task.Expect("c1 c2 ddl").Take(1)[0].Value, "after")
	if len(cdctest.Field(after, "v").Str()) != 300 || cdctest.Field(after, "n").Int() != 5 {
		t.Errorf("got the row %v", after)
	}
	task.Expect("d1 -1")
}

func TestRowLargerThanAPacket(t *testing.T) {
	tier.Proof(t)
	t.Parallel()
	r := sharedRig(t, dbtest.KindMySQL)
	task := r.stream()
	r.exec("INSERT INTO a VALUES (1, REPEAT('x', 17000000))", "INSERT INTO a VALUES (2, '')")
	if n := len(cdctest.Field(task.Take(1)[0].Value, "after", "v").Str()); n != 17000000 {
		t.Errorf("got %d bytes", n)
	}
	task.Expect("c2")
}

func TestStatementsAndTheirOffsets(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		r.stop(r.stream())
		settings := []string{"include.schema.changes", "true", "skipped.operations", "none",
			"provide.transaction.metadata", "false"}
		task := r.stream(settings...)
		r.exec("INSERT INTO a VALUES (1, 'a'), (2, 'b')", "CREATE TABLE b (PRIMARY KEY (id)) SELECT * FROM a",
			"TRUNCATE b", "CREATE TABLE c LIKE b", "DROP TABLE b, c", "INSERT INTO a VALUES (3, 'c')")
		const want = "c1 c2 ddl c1 c2 t ddl ddl ddl c3"
		records := task.Take(len(strings.Fields(want)))
		if task.Close(); cdctest.Describe(records) != want {
			t.Fatalf("got the records %s, want %s", cdctest.Describe(records), want)
		}
		r.resumesExactly(records, settings...)
	})
}

func TestSystemVersionedTable(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMariaDB)
	r.exec("CREATE TABLE h (id INT PRIMARY KEY, n INT) WITH SYSTEM VERSIONING")
	task := r.stream()
	r.exec("INSERT INTO h VALUES (1, 1)", "UPDATE h SET n = 2", "DELETE FROM h",
		"DELETE HISTORY FROM h", "INSERT INTO a VALUES (9, '')")
	task.Expect("c1 u1 d1 -1 c9")
}

// The server is the test's own, because a statement without tables would fail the other tests' connectors.
func TestChangesThatTheBinlogLacks(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind)
		r.exec("CREATE DATABASE other", "CREATE TABLE other.a (id INT)", "INSERT INTO a VALUES (1, 'a')")
		task := r.stream()
		r.exec("SET binlog_format = STATEMENT", "INSERT INTO other.a VALUES (1)", "SET binlog_format = ROW",
			"INSERT INTO a VALUES (2, 'b')", "SET binlog_format = STATEMENT", "UPDATE a SET v = 'secret'",
			"SET binlog_format = ROW", "SET binlog_row_image = MINIMAL", "DELETE FROM a WHERE id = 1",
			"SET binlog_row_image = FULL", "INSERT INTO a VALUES (3, 'c')")
		task.Expect("c2").Fails(connectors.Poison, "g.a", "binlog_format")
		if strings.Contains(task.Err.Error(), "secret") {
			t.Errorf("the error has a value of the table: %v", task.Err)
		}
		r.stop(task)
		r.start("event.processing.failure.handling.mode", "warn").Expect("c3").Logs("binlog_format").
			Logs("Rows of " + r.server.Name + ".a may be missing")
	})
}
