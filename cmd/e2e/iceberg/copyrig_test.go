package iceberg

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

// copyRig copies a database to the namespace lake.
type copyRig struct {
	*rig
	db     *sql.DB
	source string // the database's URL
}

func newCopyRig(t *testing.T, kind dbtest.Kind) *copyRig {
	r, s := newRig(t), dbtest.StartCapture(t, kind)
	r.connectors = []string{r.name + "-source", r.name + "-sink"}
	r.props["offset.flush.interval.ms"] = "1000"
	r.start()
	return &copyRig{r, s.Open(t), fmt.Sprintf("%s://%s:%s@%s/%s", kind, s.User, s.Password, s.Addr(), s.Name)}
}

// catalogURL returns the URL of a catalog with the properties of its storage.
func catalogURL(c *icebergtest.Catalog) string {
	query := url.Values{}
	for name, value := range c.Settings() {
		if name = strings.TrimPrefix(name, "iceberg.catalog."); strings.Contains(name, ".") {
			query.Set(name, value)
		}
	}
	return c.URL + "?" + query.Encode()
}

// copy runs troupe copy, which must print a text.
func (r *copyRig) copy(code int, text string, args ...string) {
	r.t.Helper()
	target := "iceberg+" + catalogURL(r.catalog) + "&namespace=lake"
	out := r.Manage(code, text, append([]string{"copy", r.source, target,
		"--name", r.name, "--sink-set", interval + "=1000"}, args...)...)
	if strings.Contains(out+r.Log(), s3test.SecretKey) {
		r.t.Errorf("the output or the log has the secret key: %s", out)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *copyRig) execute(statements ...string) {
	r.t.Helper()
	for _, statement := range statements {
		if _, err := r.db.ExecContext(r.t.Context(), statement); err != nil {
			r.t.Fatalf("%s: %v", statement, err)
		}
	}
}

func parseRows(t *testing.T, text string) (rows []row) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	must(t, d.Decode(&rows))
	return rows
}

// rowExpressions has PostgreSQL list the expressions that give a table's columns the form of a row.
const rowExpressions = `SELECT string_agg(format(CASE
	WHEN typname IN ('bool', 'int2', 'int4', 'int8', 'float8') THEN '%1$I'
	WHEN typname = 'float4' THEN '%1$I::float8'
	WHEN typname = 'date' THEN '%1$I - date ''epoch'''
	WHEN typname IN ('time', 'timestamp', 'timestamptz') THEN '(extract(epoch FROM %1$I) * 1000000)::bigint'
	WHEN typname = 'bytea' THEN 'encode(%1$I, ''hex'')'
	ELSE '%1$I::text' END || ' AS %1$I', attname), ', ')
FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid WHERE attrelid = $1::text::regclass AND attnum > 0`

// rows reads a table of PostgreSQL.
func (r *copyRig) rows(table string) []row {
	r.t.Helper()
	var text string
	must(r.t, r.db.QueryRowContext(r.t.Context(), rowExpressions, table).Scan(&text))
	must(r.t, r.db.QueryRowContext(r.t.Context(),
		"SELECT coalesce(json_agg(r), '[]')::text FROM (SELECT "+text+" FROM "+table+") r").Scan(&text))
	return parseRows(r.t, text)
}

// awaitEqual waits until the Java reader finds the rows of PostgreSQL's tables.
func (r *copyRig) awaitEqual(tables ...string) {
	r.t.Helper()
	for _, table := range tables {
		r.awaitRows("lake."+table, r.rows(table))
	}
}

// finish stops the worker once it has caught up, and then compares the tables with both readers.
func (r *copyRig) finish(tables ...string) {
	r.t.Helper()
	r.awaitEqual(tables...)
	r.hasNoLoss()
	r.awaitEqual(tables...)
	r.Shutdown()
	for _, table := range tables {
		r.hasRows("lake."+table, r.rows(table))
	}
}
