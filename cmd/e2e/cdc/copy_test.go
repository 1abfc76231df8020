package cdc

import (
	"database/sql"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// TestCopy leads troupe copy through the life of a copy. After exit code 0, the tables are compared without a wait.
func TestCopy(t *testing.T) {
	harness.Parallel(t)
	const password = "pa55-w0rd"
	source, target := startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, dbtest.KindMariaDB)
	n := startNode(t, false)
	source.execute("CREATE TABLE orders (id int PRIMARY KEY, note text DEFAULT 'none', at timestamptz DEFAULT now())",
		"INSERT INTO orders SELECT i, nullif(i % 3, 0) FROM "+source.series(5000),
		"UPDATE orders SET note = (SELECT string_agg(md5(i::text), '') FROM "+source.series(70_000)+") WHERE id = 1",
		`CREATE TABLE "用户" (id int PRIMARY KEY)`, `CREATE TABLE "订单" (id int PRIMARY KEY, "a b" text)`,
		`INSERT INTO "订单" VALUES (1, 'x')`, "CREATE TABLE log (line text)", "DROP PUBLICATION dbz_publication")
	target.execute("CREATE TABLE digits (d INT PRIMARY KEY)", "INSERT INTO digits VALUES (1)")
	name := harness.Unique("my_shop")
	run := func(code int, args []string, texts ...string) string {
		t.Helper()
		command := harness.RunTroupe(t, []string{"TROUPE_URL=" + n.URL}, args...)
		got, out := command.WaitExit(harness.Timeout), command.Log()
		if got != code || strings.Contains(out+n.Log(), password) ||
			slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			t.Fatalf("%q exits with %d, want %d, %q and no password:\n%s", args, got, code, texts, out)
		}
		return out
	}
	copying := func(args ...string) []string {
		return append([]string{"copy", strings.Replace(source.url(), "@", ":"+password+"@", 1), target.url(),
			"--name", name}, args...)
	}
	equal := func(tables ...string) {
		t.Helper()
		if difference := source.differenceTo(target, tables...); difference != "" {
			t.Fatal(difference)
		}
	}

	run(2, copying("digits", "log", "missing"), "has rows", "public.log", "no table missing", "3 problems")
	file := filepath.Join(t.TempDir(), "copy.yaml")
	text := run(0, copying("orders", "--dry-run"), "CREATE TABLE", "[hidden]")
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(text, "[hidden]", "${env:PASSWORD}")), 0o600))
	run(0, []string{"validate", "--offline", file}, name+"-source", name+"-sink")
	if tables := target.tables(); len(tables) != 1 {
		t.Fatalf("the checks have created tables: %q", tables)
	}

	run(0, copying("用户"), "public.用户  copied, 0 records", "foreign keys")
	if out := run(0, copying("public.orders", "订单"), "Copying 3 tables"); strings.Contains(out, "Warning") {
		t.Errorf("adding tables raises a false alarm:\n%s", out)
	}
	equal("orders", "用户", "订单")

	target.execute("DELETE FROM `订单`")
	run(0, copying("--allow-rows"), "Not copied", "public.log")
	equal("digits", "订单")
	source.execute("DELETE FROM log", // fails if the table is published
		"CREATE TABLE later (id int PRIMARY KEY)", "INSERT INTO later VALUES (1)",
		"UPDATE orders SET id = -id WHERE id < 9")
	harness.Eventually(t, func() string { return source.differenceTo(target, "later", "orders") })
	run(1, []string{"copy", source.url(), target.url() + "2", "--name", name}, "another source or target")

	// The old offset, topics and slot must neither suppress the snapshot nor bring back these rows.
	run(0, []string{"delete", name + "-source", name + "-sink"})
	source.execute("DELETE FROM orders WHERE id > 100")
	target.execute("DROP TABLE orders")
	handler, err := devregistry.New("")
	must(t, err)
	registry := httptest.NewServer(handler)
	t.Cleanup(registry.Close)
	source.execute("ALTER TABLE orders ADD amount int DEFAULT 1")
	run(0, copying("orders", "--registry", registry.URL), name+"-2", "pg_drop_replication_slot")
	equal("orders")

	// Avro has no promotion between the field types of these columns.
	source.execute("ALTER TABLE orders ALTER amount TYPE numeric(14,2)", "UPDATE orders SET amount = 1.5 WHERE id > 50")
	harness.Eventually(t, func() string { return source.differenceTo(target, "orders") })
}

func sharedDatabase(t *testing.T, kind dbtest.Kind) *database {
	db := &database{t: t, kind: kind}
	db.use(dbtest.Database(t, kind))
	return db
}

func (db *database) url() string {
	return fmt.Sprintf("%s://%s@%s/%s", db.kind, db.server.User, db.server.Addr(), db.server.Name)
}

func (db *database) quote(name string) string {
	if db.isPostgres() {
		return `"` + name + `"`
	}
	return "`" + name + "`"
}

// texts returns the result of a query, with NULL as \N.
func (db *database) texts(query string) (all [][]string, err error) {
	rows, err := db.pool.QueryContext(db.t.Context(), query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	must(db.t, err)
	values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	for rows.Next() {
		must(db.t, rows.Scan(targets...))
		row := make([]string, len(values))
		for i, v := range values {
			if row[i] = v.String; !v.Valid {
				row[i] = `\N`
			}
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

// tables returns the tables that have a primary key, without partitions.
func (db *database) tables() []string {
	query := "SELECT table_name FROM information_schema.table_constraints " +
		"WHERE constraint_type = 'PRIMARY KEY' AND table_schema = DATABASE() ORDER BY 1"
	if db.isPostgres() {
		query = "SELECT relname::text FROM pg_class JOIN pg_index ON indrelid = oid " +
			"WHERE indisprimary AND NOT relispartition AND relnamespace = 'public'::regnamespace ORDER BY 1"
	}
	rows, err := db.texts(query)
	must(db.t, err)
	return slices.Concat(rows...)
}

// columns returns the name and the type of each column, and the expression of a generated one.
func (db *database) columns(table string) [][]string {
	rows, err := db.texts(fmt.Sprintf("SELECT column_name, data_type, coalesce(generation_expression, '') "+
		"FROM information_schema.columns WHERE table_schema = '%s' AND table_name = '%s' ORDER BY ordinal_position",
		strings.TrimSuffix(db.qualified(""), "."), table))
	must(db.t, err)
	return rows
}

// contents returns the sorted rows of a table, in a form that is the same on all servers.
func (db *database) contents(table string) ([][]string, error) {
	var list []string
	for _, c := range db.columns(table) {
		form := "%s"
		switch kind := c[1]; {
		case kind == "timestamp with time zone":
			form = "to_char(%s AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US')"
		case kind == "timestamp without time zone":
			form = "to_char(%s, 'YYYY-MM-DD HH24:MI:SS.US')"
		case kind == "timestamp":
			form = "CAST(CONVERT_TZ(%s, @@time_zone, '+00:00') AS DATETIME(6))"
		case kind == "datetime":
			form = "CAST(%s AS DATETIME(6))"
		case kind == "inet":
			form = "abbrev(%s)"
		case kind == "boolean":
			form = "%s::int"
		case db.isPostgres() && !slices.Contains([]string{"bytea", "character", "double precision"}, kind):
			form = "%s::text"
		}
		list = append(list, fmt.Sprintf(form, db.quote(c[0])))
	}
	rows, err := db.texts("SELECT " + strings.Join(list, ", ") + " FROM " + db.quote(table))
	slices.SortFunc(rows, slices.Compare)
	return rows, err
}

// differenceTo describes the first value of the tables that differs in the target, or returns "".
func (db *database) differenceTo(target *database, tables ...string) string {
	for _, table := range tables {
		want, err := db.contents(table)
		must(db.t, err)
		got, err := target.contents(table)
		if err != nil || len(got) != len(want) {
			return fmt.Sprintf("%s has %d rows, want %d (%v)", table, len(got), len(want), err)
		}
		for i := range want {
			if !slices.Equal(got[i], want[i]) {
				return fmt.Sprintf("%s has the row %.60q, want %.60q", table, got[i], want[i])
			}
		}
	}
	return ""
}
