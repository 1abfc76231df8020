package sink_test

import (
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

var (
	allKinds     = []string{"postgresql", "mariadb", "mysql", "sqlite"}
	mysqlKinds   = []string{"mariadb", "mysql"}
	onlyPostgres = []string{"postgresql"}
)

// anyDatabase returns an empty database of a kind, and the settings of a sink that upserts and deletes there.
func anyDatabase(t *testing.T, kind string) (*database, map[string]string) {
	t.Helper()
	pairs := []string{"pk.mode", "record_key", "insert.mode", "upsert", "delete.enabled", "true", "max.retries", "0"}
	if kind != "sqlite" {
		s, d := server(t, kind)
		return d, to(s, pairs...)
	}
	tier.Integration(t)
	path := t.TempDir() + "/db"
	d := openSQLite(t, path)
	d.do(t, "PRAGMA foreign_keys = ON", "PRAGMA synchronous = OFF")
	return d, to(&dbtest.Server{URL: "jdbc:sqlite:" + path + "?foreign_keys=on&synchronous=off"}, pairs...)
}

// inKinds runs a test in an empty database of each kind.
func inKinds(t *testing.T, kinds []string, f func(t *testing.T, d *database, kind string, settings map[string]string)) {
	t.Parallel()
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			d, settings := anyDatabase(t, kind)
			f(t, d, kind, settings)
		})
	}
}

// with returns settings with further pairs of a name and a value.
func with(settings map[string]string, pairs ...string) map[string]string {
	settings = maps.Clone(settings)
	for i := 0; i < len(pairs); i += 2 {
		settings[pairs[i]] = pairs[i+1]
	}
	return settings
}

// withParameter returns settings with a further parameter in the URL.
func withParameter(settings map[string]string, parameter string) map[string]string {
	url := settings["connection.url"]
	if strings.Contains(url, "?") {
		return with(settings, "connection.url", url+"&"+parameter)
	}
	return with(settings, "connection.url", url+"?"+parameter)
}

// reporting starts a task that has a dead letter queue.
func reporting(t *testing.T, settings map[string]string) (connectors.SinkTask, *queue) {
	t.Helper()
	w, q := newWorker(t), &queue{}
	w.reporter = q
	return start(t, w, confluent, settings), q
}

func (q *queue) want(t *testing.T, offsets ...int64) {
	t.Helper()
	if !slices.Equal(q.offsets, offsets) {
		t.Errorf("reported %v, want %v: %v", q.offsets, offsets, q.causes)
	}
}

var nodeSchema = data.NewStructSchema().Field("id", data.Int32Schema).
	Field("parent", data.OptionalInt32Schema).MustBuild()

// node is a record for a table with the columns id and parent. Parent 0 is null.
func node(table string, id, parent int32) data.Record {
	r, p := gone(id), data.Null
	if parent != 0 {
		p = data.OfInt32(parent)
	}
	r.Topic, r.ValueSchema = table, nodeSchema
	r.Value = data.OfStruct(data.NewStruct(nodeSchema, []data.Value{data.OfInt32(id), p}))
	return r
}

const nodes = " (id INT PRIMARY KEY, parent INT"

// TestDeleteDoesNotOvertake checks that a row which moves before its old parent is deleted keeps its children. The
// foreign key is added while the task runs.
func TestDeleteDoesNotOvertake(t *testing.T) {
	inKinds(t, allKinds[:3], func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t"+nodes+")")
		task := start(t, newWorker(t), aiven, settings)
		must(t, task, numbered(node("t", 1, 0), node("t", 2, 0), node("t", 3, 1), node("t", 4, 3), node("t", 9, 0))...)
		d.do(t, "ALTER TABLE t ADD FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE")
		must(t, task, numbered(gone(9), node("t", 3, 2), gone(1))...)
		same(t, "rows", rowsOf(t, d, "t"), []string{"2 NULL", "3 2", "4 3"})
	})
}

// TestOrderAcrossTables checks that parents and children of one partition are written in their order.
func TestOrderAcrossTables(t *testing.T) {
	inKinds(t, allKinds, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE p"+nodes+")", "CREATE TABLE c"+nodes+", FOREIGN KEY (parent) REFERENCES p (id))",
			"INSERT INTO p VALUES (1, NULL)")
		must(t, start(t, newWorker(t), aiven, settings), numbered(node("c", 1, 1), node("p", 2, 0), node("c", 2, 2))...)
		same(t, "rows", rowsOf(t, d, "c"), []string{"1 1", "2 2"})
	})
}

// TestObserversInPostgres checks that each kind of observer sees every record in order, also when it is added while
// the task runs.
func TestObserversInPostgres(t *testing.T) {
	t.Parallel()
	const logged = "CREATE TRIGGER log AFTER INSERT OR UPDATE ON %s FOR EACH ROW EXECUTE FUNCTION log()"
	on := func(table string) string { return strings.Replace(logged, "%s", table, 1) }
	for name, c := range map[string]struct{ before, after string }{
		"trigger":         {keyed, on("t")},
		"another trigger": {keyed + ";" + on("t") + "; DROP TRIGGER log ON t", on("t")},
		"partition":       {keyed + " PARTITION BY LIST (id); CREATE TABLE p PARTITION OF t DEFAULT", on("p")},
		"replaced table":  {keyed, "ALTER TABLE t RENAME TO old; CREATE TABLE t (LIKE old INCLUDING ALL);" + on("t")},
		"view": {keyed, "ALTER TABLE t RENAME TO under; CREATE VIEW t AS SELECT * FROM under;" +
			on("under")},
		"check function": {keyed + "; ALTER TABLE t ADD CHECK (id > 10 OR seen(v))", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, settings := anyDatabase(t, "postgresql")
			d.do(t, `CREATE TABLE h (n SERIAL, v TEXT);
				CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS
					'BEGIN INSERT INTO h (v) VALUES (NEW.v); RETURN NULL; END';
				CREATE FUNCTION seen(x TEXT) RETURNS bool LANGUAGE sql AS
					'INSERT INTO h (v) VALUES (x) ON CONFLICT DO NOTHING; SELECT true';
				CREATE UNIQUE INDEX ON h (v)`, c.before)
			task := start(t, newWorker(t), aiven, settings)
			must(t, task, numbered(row(11, "x"), row(12, "y"))...)
			d.do(t, c.after)
			must(t, task, numbered(row(1, "new"), row(1, "paid"), row(2, "other"), row(1, "sent"))...)
			same(t, "history", column(t, d, "SELECT v FROM h ORDER BY n"), []string{"new", "paid", "other", "sent"})
		})
	}
}

// TestUniqueIndexAddedLater checks that records stop passing each other once they can collide.
func TestUniqueIndexAddedLater(t *testing.T) {
	inKinds(t, onlyPostgres, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, keyed)
		task, q := reporting(t, settings)
		must(t, task, numbered(row(1, "a"), row(2, "b"))...)
		d.do(t, "CREATE UNIQUE INDEX ON t (v)")
		must(t, task, numbered(gone(9), row(3, "a"), gone(1))...)
		same(t, "rows", rowsOf(t, d, "t"), []string{"2 b"})
		q.want(t, 1)
	})
}

// TestShortcutsInPlainTables checks that records and tombstones which take turns need few statements where nothing
// can observe it. A row's cmin is the number of the statement that wrote it.
func TestShortcutsInPlainTables(t *testing.T) {
	inKinds(t, onlyPostgres, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t (id SERIAL PRIMARY KEY, v VARCHAR(10), made TIMESTAMP DEFAULT now())")
		var records []data.Record
		for id := range int32(50) {
			records = append(records, row(id, "a"), gone(id+100))
		}
		must(t, start(t, newWorker(t), aiven, settings), numbered(records...)...)
		same(t, "statements", column(t, d, "SELECT count(DISTINCT cmin::text) FROM t"), []string{"1"})
	})
}

// TestOverwrittenRows checks that a row which a later record overwrites is still refused, and that it is left out
// only where nothing can observe that.
func TestOverwrittenRows(t *testing.T) {
	inKinds(t, onlyPostgres, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(3) NOT NULL, n NUMERIC(7,2), big TEXT)",
			"CREATE INDEX ON t (big)")
		schema := data.NewStructSchema().Field("v", data.OptionalStringSchema).
			Field("n", data.NewDecimalSchema(3).MustBuild()).Field("big", data.StringSchema).MustBuild()
		version := func(v data.Value, n int64, big string) data.Record {
			r := gone(1)
			values := []data.Value{v, data.OfDecimal(data.NewDecimal(n, 3)), data.OfString(big)}
			r.ValueSchema, r.Value = schema, data.OfStruct(data.NewStruct(schema, values))
			return r
		}
		var random strings.Builder // cannot be compressed to fit the index
		for range 200 {
			random.WriteString(rand.Text())
		}
		a, last := data.OfString("a"), version(data.OfString("z"), 1000, "")
		for i, bad := range []data.Record{version(data.Null, 1, ""), version(data.OfString("long"), 1, ""),
			version(data.OfString("\x00"), 1, ""), version(data.OfString("\xff"), 1, ""), version(a, 99999999, ""),
			version(a, 1, random.String())} {
			task, q := reporting(t, settings)
			must(t, task, numbered(version(a, 1, "x"), bad, last)...)
			if !slices.Equal(q.offsets, []int64{1}) {
				t.Errorf("record %d: reported %v", i, q.offsets)
			}
		}
		for _, statements := range []string{"0", "1"} { // before the last, which cmin counts
			must(t, start(t, newWorker(t), confluent, settings), numbered(version(a, 1, "x"), last)...)
			same(t, "statements", column(t, d, "SELECT cmin FROM t"), []string{statements})
			d.do(t, "DROP PUBLICATION IF EXISTS p", "CREATE PUBLICATION p FOR TABLE t")
		}
	})
}

// TestShortcutsInMySQL checks that tombstones share a statement until a trigger is added, which then sees them in
// their order.
func TestShortcutsInMySQL(t *testing.T) {
	inKinds(t, mysqlKinds, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(10), at DATETIME(6) DEFAULT NOW(6))",
			"CREATE TABLE h (n SERIAL, id INT)")
		task := start(t, newWorker(t), aiven, settings)
		must(t, task, numbered(row(1, "a"), gone(7), row(2, "b"), gone(8), row(3, "c"))...)
		same(t, "statements", column(t, d, "SELECT COUNT(DISTINCT at) FROM t"), []string{"1"})
		d.do(t, "CREATE TRIGGER log AFTER DELETE ON t FOR EACH ROW INSERT INTO h (id) VALUES (OLD.id)")
		must(t, task, numbered(gone(3), gone(1), gone(2))...)
		same(t, "history", column(t, d, "SELECT id FROM h ORDER BY n"), []string{"3", "1", "2"})
	})
}

// TestHiddenObservers checks the order for a user from whom MySQL hides triggers and foreign keys.
func TestHiddenObservers(t *testing.T) {
	inKinds(t, mysqlKinds, func(t *testing.T, d *database, _ string, settings map[string]string) {
		user := "u" + rand.Text()
		d.do(t, keyed, "CREATE TABLE h (n SERIAL, id INT)",
			"CREATE TRIGGER log AFTER DELETE ON t FOR EACH ROW INSERT INTO h (id) VALUES (OLD.id)",
			"CREATE USER "+user+" IDENTIFIED BY 'p'", "GRANT SELECT, INSERT, UPDATE, DELETE ON t TO "+user,
			"GRANT PROCESS ON *.* TO "+user)
		defer d.do(t, "DROP USER "+user)
		task := start(t, newWorker(t), aiven, with(settings, "connection.user", user, "connection.password", "p"))
		must(t, task, numbered(row(1, "a"), row(2, "b"), row(3, "c"), gone(3), gone(1), row(4, "d"), gone(2))...)
		same(t, "history", column(t, d, "SELECT id FROM h ORDER BY n"), []string{"3", "1", "2"})
	})
}

// TestWithoutTransactions checks that a MyISAM table gets no cut value and no row twice.
func TestWithoutTransactions(t *testing.T) {
	const table = "CREATE TABLE t (id INT, v VARCHAR(3) NOT NULL) ENGINE=MyISAM"
	batch := func() []data.Record { return numbered(row(1, "a"), row(2, "b"), row(3, "abcdef"), row(4, "d")) }
	inKinds(t, mysqlKinds, func(t *testing.T, d *database, _ string, settings map[string]string) {
		settings = with(settings, "insert.mode", "insert")
		d.do(t, table)
		task, q := reporting(t, settings)
		must(t, task, batch()...)
		same(t, "rows with a queue", rowsOf(t, d, "t"), []string{"1 a", "2 b", "4 d"})
		q.want(t, 2)

		d.do(t, "DELETE FROM t")
		settings = with(settings, "max.retries", "1", "name", "c", "offsets.table", "kept")
		w := newWorker(t)
		first := take(t, w, settings, -1)
		for _, retriable := range []bool{true, false} {
			if err := first.Put(t.Context(), batch()); err == nil || connectors.IsRetriable(err) != retriable {
				t.Fatalf("got %v", err)
			}
			same(t, "rows after a failure", rowsOf(t, d, "t"), []string{"1 a", "2 b"})
		}
		if got := w.risks.List(); len(got) != 1 || got[0].Code != finding.RepeatsPossible || len(w.Losses()) > 0 {
			t.Errorf("got the risks %+v and the losses %+v", got, w.Losses())
		}
		d.do(t, "ALTER TABLE t MODIFY v VARCHAR(9)")
		must(t, take(t, newWorker(t), settings, 2), batch()...)
		same(t, "rows after a restart", rowsOf(t, d, "t"), []string{"1 a", "2 b", "3 abcdef", "4 d"})
	})
}

// TestHistoryWithoutTransactions checks that the search for a refused row does not repeat what a trigger writes to a
// MyISAM table. MySQL with GTIDs does not allow such a trigger.
func TestHistoryWithoutTransactions(t *testing.T) {
	inKinds(t, []string{"mariadb"}, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, keyed, "CREATE TABLE h (id INT) ENGINE=MyISAM",
			"CREATE TRIGGER log AFTER INSERT ON t FOR EACH ROW INSERT INTO h VALUES (NEW.id)")
		task, q := reporting(t, settings)
		must(t, task, numbered(row(1, "a"), row(2, "b"), row(3, "far longer than ten letters"), row(4, "d"))...)
		same(t, "history", rowsOf(t, d, "h"), []string{"1", "2", "4"})
		q.want(t, 2)
	})
}

// TestNullWithoutStrictMode checks that a null is refused as it is in a statement of its own.
func TestNullWithoutStrictMode(t *testing.T) {
	inKinds(t, mysqlKinds, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t"+nodes+" NOT NULL)")
		task, q := reporting(t, withParameter(settings, "jdbcCompliantTruncation=false&sessionVariables=sql_mode=''"))
		must(t, task, numbered(node("t", 1, 1), node("t", 2, 0))...)
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 1"})
		q.want(t, 1)
	})
}

// TestPipelineBehindPooler checks that statements for single rows leave nothing in a session that others share.
func TestPipelineBehindPooler(t *testing.T) {
	inKinds(t, onlyPostgres, func(t *testing.T, d *database, _ string, settings map[string]string) {
		d.do(t, "CREATE TABLE t"+nodes+" REFERENCES t)")
		task, q := reporting(t, with(settings, "connection.url", dbtest.Pooled(t, d.server).URL))
		must(t, task, numbered(node("t", 1, 0), node("t", 2, 1), gone(2))...)
		must(t, task, numbered(node("t", 3, 1), node("t", 4, 9), node("t", 5, 3))...)
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 NULL", "3 1", "5 3"})
		q.want(t, 1)
	})
}
