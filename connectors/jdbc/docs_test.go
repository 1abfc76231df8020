package jdbc

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// permissionRow is a row of the page's table: what to do, and what PostgreSQL, and MySQL and
// MariaDB want to have granted for it.
var permissionRow = regexp.MustCompile("(?m)^\\| ((?:Source|.*`).*?) \\| (.*?) \\| (.*?) \\|$")

// TestDocsPermissions holds the page's table of permissions to the servers: each row has what
// is needed, and nothing more.
func TestDocsPermissions(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/databases.md")
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(page), "\n## Permissions\n")
	part, _, _ = strings.Cut(part, "\n## ")
	rows := permissionRow.FindAllStringSubmatch(part, -1)
	if len(rows) != 7 {
		t.Fatalf("%d rows in the page, want 7", len(rows))
	}
	postgres, mariaDB := dbtest.Database(t, dbtest.KindPostgreSQL), dbtest.Database(t, dbtest.KindMariaDB)
	limitedUser(t, postgres, "DROP OWNED BY "+postgres.Name)
	limitedUser(t, mariaDB)
	for i, s := range []guarded{ofPostgres{postgres}, ofMariaDB{mariaDB}} {
		for _, row := range rows {
			t.Run(s.server().URL[:16]+row[1], func(t *testing.T) {
				needed := privileges(row[i+2])
				if err := tryWith(t, s, row[1], needed); err != nil {
					t.Errorf("%s is not enough: %v", needed, err)
				}
				for j, one := range needed {
					if tryWith(t, s, row[1], slices.Delete(slices.Clone(needed), j, j+1)) == nil {
						t.Errorf("it also works without %s", one)
					}
				}
			})
		}
	}
}

// limitedUser creates a user who has the database's name and no privileges. When the test ends, it runs
// the given statements and drops the user.
func limitedUser(t *testing.T, s *dbtest.Server, beforeDrop ...string) {
	db := s.Open(t)
	do(t, db, "CREATE USER "+s.Name)
	t.Cleanup(func() {
		for _, statement := range append(beforeDrop, "DROP USER "+s.Name) {
			if _, err := db.Exec(statement); err != nil {
				t.Errorf("%s: %v", statement, err)
			}
		}
	})
}

// privileges reads a cell. The owner of a table is one who may do everything to it.
func privileges(cell string) []string {
	if strings.Contains(cell, "must own the table") {
		return []string{"OWNER"}
	}
	_, list, _ := strings.Cut(cell, "`")
	list, _, _ = strings.Cut(list, "`")
	return strings.Split(list, ", ")
}

// guarded is a server with a table p and a limitedUser, who may do what was granted.
type guarded interface {
	server() *dbtest.Server
	reset(table bool) []string
	grant(privilege string) string
}

type (
	ofPostgres struct{ s *dbtest.Server }
	ofMariaDB  struct{ s *dbtest.Server }
)

const tableP = "CREATE TABLE p (id INT NOT NULL PRIMARY KEY, n INT)"

func (p ofPostgres) server() *dbtest.Server { return p.s }
func (p ofPostgres) reset(table bool) []string {
	out := []string{"DROP OWNED BY " + p.s.Name,
		"CREATE SCHEMA IF NOT EXISTS public", "GRANT USAGE ON SCHEMA public TO PUBLIC", "DROP TABLE IF EXISTS p"}
	if table {
		out = append(out, tableP, "INSERT INTO p VALUES (1, 1)")
	}
	return out
}

func (p ofPostgres) grant(privilege string) string {
	switch privilege {
	case "CREATE":
		return "GRANT CREATE ON SCHEMA public TO " + p.s.Name
	case "OWNER":
		return "ALTER TABLE p OWNER TO " + p.s.Name
	}
	return "GRANT " + privilege + " ON p TO " + p.s.Name
}

func (m ofMariaDB) server() *dbtest.Server { return m.s }
func (m ofMariaDB) reset(table bool) []string {
	out := []string{"CREATE OR REPLACE USER " + m.s.Name, "DROP TABLE IF EXISTS p"}
	if table {
		out = append(out, tableP, "INSERT INTO p VALUES (1, 1)")
	}
	return out
}
func (m ofMariaDB) grant(privilege string) string {
	return "GRANT " + privilege + " ON " + m.s.Name + ".* TO " + m.s.Name
}

// tryWith does what a row of the page says, with these privileges.
func tryWith(t *testing.T, s guarded, what string, granted []string) error {
	t.Helper()
	config := map[string]string{urlKey: s.server().URL, userKey: s.server().Name, retriesKey: "0", backoffKey: "0",
		keyModeKey: "record_key"}
	if _, setting, ok := strings.Cut(what, "`"); ok {
		setting, _, _ = strings.Cut(setting, "`")
		name, value, _ := strings.Cut(setting, "=")
		config[name] = value
	}
	creates, evolves := config[createKey] != "", config[evolveKey] != ""
	statements := s.reset(!creates)
	for _, p := range granted {
		statements = append(statements, s.grant(p))
	}
	if _, postgres := s.(ofPostgres); (creates || evolves) && !postgres {
		statements = append(statements, s.grant("SELECT, INSERT"))
	}
	run(t, s.server().URL+"?user="+s.server().User, statements...)
	tc := faketask.New()
	defer tc.Close()
	if what == "Source" {
		return readP(t, tc, config)
	}
	task := &SinkTask{vendor: confluent}
	if err := task.Start(t.Context(), tc.Sink(), config); err != nil {
		return err
	}
	defer func() { _ = task.Stop(context.Background()) }() // the test has what it wants
	return task.Put(t.Context(), []data.Record{recordOfP(config[deleteKey] != "", config[insertModeKey], evolves)})
}

func readP(t *testing.T, tc *faketask.Context, config map[string]string) error {
	config[modeKey], config[incrementingKey], config[tablesKey] = incrementing, "id", "p"
	task := &SourceTask{vendor: confluent}
	if err := task.Start(t.Context(), tc, config); err != nil {
		return err
	}
	defer func() { _ = task.Stop(context.Background()) }() // the test has what it wants
	_, err := task.Poll(t.Context())
	return err
}

// recordOfP is for the row 1, or for a new one where rows are only added.
func recordOfP(gone bool, mode string, wider bool) data.Record {
	id := int32(2)
	if gone || mode == "upsert" || mode == "update" {
		id = 1
	}
	key := data.NewStructSchema().Field("id", data.Int32Schema).MustBuild()
	r := data.Record{Topic: "p", Sink: true, OriginalTopic: "p", Timestamp: data.NoTimestamp,
		KeySchema: key, Key: data.OfStruct(data.NewStruct(key, []data.Value{data.OfInt32(id)}))}
	if gone {
		return r
	}
	b := data.NewStructSchema().Field("n", data.OptionalInt32Schema)
	values := []data.Value{data.OfInt32(7)}
	if wider {
		b, values = b.Field("more", data.OptionalInt32Schema), append(values, data.OfInt32(8))
	}
	r.ValueSchema = b.MustBuild()
	r.Value = data.OfStruct(data.NewStruct(r.ValueSchema, values))
	return r
}
