package guides

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func query(t *testing.T, db *sql.DB, statement string) (result string) {
	t.Helper()
	must(t, db.QueryRowContext(t.Context(), statement).Scan(&result))
	return result
}

func checkEmpty(t *testing.T, db *sql.DB) {
	t.Helper()
	equal(t, "the remaining slots, publications and tables", query(t, db, `SELECT ARRAY(
		SELECT slot_name FROM pg_replication_slots WHERE database = current_database()
		UNION ALL SELECT pubname FROM pg_publication UNION ALL SELECT relname FROM pg_stat_user_tables)::text`), "{}")
}

// ownedDatabase returns a database whose User has only the rights in the guides, and a superuser's connection.
func ownedDatabase(t *testing.T, attribute string) (dbtest.Server, *sql.DB) {
	s := dbtest.Database(t, dbtest.KindPostgreSQL)
	db := s.Open(t)
	execute := func(format string) {
		_, err := db.Exec(fmt.Sprintf(format, s.Name))
		must(t, err)
	}
	execute("CREATE USER %[1]s " + attribute + "; ALTER DATABASE %[1]s OWNER TO %[1]s")
	t.Cleanup(func() { execute("REASSIGN OWNED BY %[1]s TO CURRENT_USER; DROP USER %[1]s") })
	return dbtest.Server{Name: s.Name, User: s.Name, Port: s.Port,
		URL: fmt.Sprintf("postgres://%[1]s@%[2]s/%[1]s", s.Name, s.Addr())}, db
}

func TestGuideCopyDatabase(t *testing.T) {
	harness.Parallel(t)
	from, source := ownedDatabase(t, "REPLICATION")
	to, target := ownedDatabase(t, "")
	d := startDev(t)
	compare := func(count string) {
		t.Helper()
		const rows = "SELECT string_agg(orders::text, ' ' ORDER BY id) FROM orders"
		equal(t, "the number of rows", query(t, target, "SELECT count(*) FROM orders"), count)
		equal(t, "the rows", query(t, target, rows), query(t, source, rows))
	}
	for range rounds() {
		g := guide.Open(t, "copy-database.md", "TROUPE_URL", d.URL, "SOURCE", from.URL, "TARGET", to.URL)
		g.Run()
		g.Run()
		compare("1000")
		g.Exits(2)
		g.Run("repaired")
		compare("1000")
		g.Run()
		compare("999")
		d.checkHealthy()
		g.Run()
		g.Run()
		d.checkUndone()
		checkEmpty(t, source)
		checkEmpty(t, target)
	}
}

func TestGuideSearchIndex(t *testing.T) {
	tier.Proof(t)
	const index = "store.public.books"
	from, source := ownedDatabase(t, "REPLICATION")
	search, d := searchtest.Shared(t, searchtest.OpenSearch), startDev(t)
	t.Cleanup(func() { search.Do(t, "DELETE", "/"+index, "") })
	compare := func() {
		t.Helper()
		documents := make(map[string]json.RawMessage)
		for id, document := range search.Documents(t, index) {
			documents[id] = document.Source
		}
		got, err := json.Marshal(documents)
		must(t, err)
		want := query(t, source, "SELECT json_object_agg(id, books)::text FROM books")
		if !harness.SameJSON(t, string(got), want) {
			t.Fatalf("the index has %s, want %s", got, want)
		}
	}
	for range rounds() {
		g := guide.Open(t, "search-index.md", "TROUPE_URL", d.URL, "SEARCH", search.URL, "PGHOST", "127.0.0.1",
			"PGPORT", strconv.Itoa(from.Port), "PGDATABASE", from.Name, "PGUSER", from.User, "PGPASSWORD", "s3cr#t: x")
		g.Run()
		g.Run()
		compare()
		g.Run()
		compare()
		g.Await()
		d.checkHealthy()
		g.Run()
		d.checkUndone()
		checkEmpty(t, source)
		status, _ := search.Do(t, "GET", "/"+index, "")
		equal(t, "the status of the deleted index", status, 404)
	}
}

// rounds returns how often a test follows its guide. The proofs check that it works again after its undo.
func rounds() int {
	if tier.Proofs() {
		return 2
	}
	return 1
}
