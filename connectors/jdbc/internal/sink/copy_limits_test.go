package sink_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/advice"
)

func TestCopyNeverMergesLaterTables(t *testing.T) {
	for into, twin := range map[string]string{"sqlite": `"A"`, "mariadb": "other.a", "postgresql": "other.a"} {
		t.Run(into, func(t *testing.T) {
			r := newCopyRig(t, "postgresql", into)
			const columns = " (k int PRIMARY KEY, v int)"
			r.from.do(t, "CREATE PUBLICATION dbz_publication FOR ALL TABLES", "CREATE SCHEMA other",
				"CREATE TABLE a"+columns, "INSERT INTO a VALUES (1, 1)")
			r.into.do(t, "CREATE TABLE taken"+columns, "INSERT INTO taken VALUES (1, 7)")
			r.sourceConfig["publication.autocreate.mode"] = "disabled"
			r.start()
			r.equal("SELECT * FROM a")
			r.restartSink()
			for _, table := range []string{twin, "taken", "vacant"} {
				r.from.do(t, "CREATE TABLE "+table+columns, "INSERT INTO "+table+" VALUES (1, 2)", "DELETE FROM "+table,
					"TRUNCATE "+table, "INSERT INTO "+table+" VALUES (2, 2)")
			}
			r.equal("SELECT * FROM vacant")
			if got := r.text(r.into, "SELECT * FROM a, taken"); got != "1|1|1|7|" || len(r.worker.Losses()) != 2 {
				t.Fatalf("got the rows %s and the losses %v", got, r.worker.Losses())
			}
			r.from.do(t, "ALTER TABLE "+twin+" RENAME TO b")
			plan, err := r.target.CheckTarget(t.Context(), r.sinkConfig, r.tables())
			r.must(err)
			for _, table := range plan.Tables {
				if table.Foreign != (table.Name == "taken") {
					t.Errorf("got %+v", table)
				}
			}
			r.into.do(t, "DELETE FROM taken")
			r.restartSink()
			r.written = 0
			r.equal("SELECT * FROM a, taken")
			r.capture.Until("the renamed table", func() bool {
				r.must(r.forward())
				return r.text(r.into, "SELECT * FROM b") == "2|2|"
			})
		})
	}
}

func TestCopyCuresZeroDates(t *testing.T) {
	r := newCopyRig(t, "mariadb", "postgresql")
	r.from.do(t, "SET sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00'",
		"CREATE TABLE a (d date PRIMARY KEY, t datetime NOT NULL, z timestamp NULL)",
		"INSERT INTO a VALUES ('2020-01-02', '2020-01-02 03:04:05', '2020-01-02 03:04:05')")
	r.start()
	r.equal("SELECT count(*) FROM a")
	r.from.do(t, "INSERT INTO a VALUES (0, '2021-02-31', 0), ('2021-00-00', 0, 0)", "DELETE FROM a WHERE t = 0")
	r.capture.Until("the changes", func() bool { return len(r.capture.Records) == 4 })
	for _, column := range []string{"d", "t", "z"} {
		err := r.forward()
		cures := advice.Of(err).Cures
		if len(cures) == 0 || !strings.Contains(err.Error(), "column "+column) {
			t.Fatalf("got %v with the cures %v", err, cures)
		}
		_, sql, _ := strings.Cut(cures[0].Text, "restart the task: ")
		r.into.do(t, sql)
		r.restartSink()
	}
	r.equal("SELECT concat(d), concat(t), concat(z) FROM a")
}

func TestCopyCheckCreatesNoFile(t *testing.T) {
	r, dir := newCopyRig(t, "postgresql", "sqlite"), t.TempDir()
	r.from.do(t, "CREATE TABLE a (k int PRIMARY KEY)")
	for path, usable := range map[string]bool{"db": true, "missing/db": false, "db?mode=rw": false} {
		r.sinkConfig["connection.url"] = "jdbc:sqlite:" + filepath.Join(dir, path)
		plan, err := r.target.CheckTarget(t.Context(), r.sinkConfig, r.tables())
		if usable != (err == nil) || usable != strings.Contains(strings.Join(plan.DDL, ";"), "PRIMARY KEY (") {
			t.Errorf("%s: got %+v, %v", path, plan, err)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("got the files %v, %v", files, err)
	}
}

func TestCopyReportsLongDoublesInsideJSON(t *testing.T) {
	r := newCopyRig(t, "mysql", "mysql")
	r.from.do(t, "CREATE TABLE a (k int PRIMARY KEY, plain json, fine json)",
		"INSERT INTO a VALUES (1, JSON_ARRAY(0.123456789012345e0, 1e20, ~0), JSON_ARRAY(924.3999999999999e0))")
	r.start()
	r.equal("SELECT plain FROM a")
	if risks := r.worker.risks.List(); len(risks) != 1 || risks[0].Subject != "a.fine" {
		t.Errorf("got the risks %v", risks)
	}
}
