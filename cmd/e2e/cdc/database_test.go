package cdc

import (
	"database/sql"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

var classes = map[dbtest.Kind]string{
	dbtest.KindPostgreSQL: "io.debezium.connector.postgresql.PostgresConnector",
	dbtest.KindMySQL:      "io.debezium.connector.mysql.MySqlConnector",
	dbtest.KindMariaDB:    "io.debezium.connector.mariadb.MariaDbConnector",
}

// database is a server of the test's own.
type database struct {
	t      *testing.T
	kind   dbtest.Kind
	server *dbtest.Server
	pool   *sql.DB
}

func startDatabase(t *testing.T, kind dbtest.Kind, options ...string) *database {
	t.Helper()
	if kind != dbtest.KindPostgreSQL {
		// A commit must survive a kill of the server.
		options = append(options, "--innodb-flush-log-at-trx-commit=2")
	}
	return openDatabase(t, kind, dbtest.StartCapture(t, kind, options...))
}

// openDatabase creates the connector's user, with the documented permissions.
func openDatabase(t *testing.T, kind dbtest.Kind, server *dbtest.Server) *database {
	t.Helper()
	db := &database{t: t, kind: kind}
	db.use(server)
	if db.isPostgres() {
		db.execute("CREATE ROLE cdc LOGIN REPLICATION", "GRANT pg_read_all_data TO cdc",
			"CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	} else {
		db.execute("CREATE USER cdc IDENTIFIED BY 'secret'",
			"GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc")
	}
	db.execute("CREATE TABLE digits (d INT PRIMARY KEY)",
		"INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)")
	return db
}

func (db *database) use(server *dbtest.Server) {
	db.server, db.pool = server, server.Open(db.t)
	db.pool.SetMaxIdleConns(0) // an idle connection does not survive a restart
}

func (db *database) isPostgres() bool { return db.kind == dbtest.KindPostgreSQL }

// qualified returns a table's name as filters and topics have it.
func (db *database) qualified(table string) string {
	if db.isPostgres() {
		return "public." + table
	}
	return db.server.Name + "." + table
}

// series returns a derived table whose column i holds the numbers from 0 to n-1.
func (db *database) series(n int) string {
	if db.isPostgres() {
		return fmt.Sprintf("generate_series(0::bigint, %d) AS series (i)", n-1)
	}
	var terms, tables []string
	for weight := 1; weight < max(n, 2); weight *= 10 {
		terms = append(terms, fmt.Sprintf("%d * d%[1]d.d", weight))
		tables = append(tables, fmt.Sprintf("digits d%d", weight))
	}
	sum := strings.Join(terms, " + ")
	return fmt.Sprintf("(SELECT %s AS i FROM %s WHERE %[1]s < %[3]d) AS series", sum, strings.Join(tables, ", "), n)
}

func (db *database) execute(statements ...string) {
	db.t.Helper()
	for _, statement := range statements {
		if _, err := db.pool.ExecContext(db.t.Context(), statement); err != nil {
			db.t.Fatalf("%s: %v", statement, err)
		}
	}
}

func (db *database) number(query string) (n int64) {
	db.t.Helper()
	if err := db.pool.QueryRowContext(db.t.Context(), query).Scan(&n); err != nil {
		db.t.Fatalf("%s: %v", query, err)
	}
	return n
}

// await waits until a query counts at least one row.
func (db *database) await(query string) {
	db.t.Helper()
	harness.Eventually(db.t, func() string {
		if db.number(query) == 0 {
			return "no row for " + query
		}
		return ""
	})
}

// binlogs returns the names of the binlog files, the oldest first.
func (db *database) binlogs() (files []string) {
	db.t.Helper()
	rows, err := db.pool.QueryContext(db.t.Context(), "SHOW BINARY LOGS")
	must(db.t, err)
	defer rows.Close()
	for rows.Next() {
		var name, other string
		targets := []any{&name, &other, &other}
		if db.kind == dbtest.KindMariaDB {
			targets = targets[:2]
		}
		must(db.t, rows.Scan(targets...))
		files = append(files, name)
	}
	must(db.t, rows.Err())
	return files
}

// purge removes all binlog files but the current one. The server keeps a file while a dump thread reads it.
func (db *database) purge() {
	db.t.Helper()
	harness.Eventually(db.t, func() string {
		files := db.binlogs()
		if len(files) == 1 {
			return ""
		}
		db.execute(fmt.Sprintf("PURGE BINARY LOGS TO '%s'", files[len(files)-1]))
		return fmt.Sprint("the server keeps ", files)
	})
}

// link is a proxy between the connector and the database.
type link struct {
	*tcptest.Proxy
	limited atomic.Bool
	budget  atomic.Int64 // the bytes that still pass while it is limited
}

func newLink(t *testing.T, to *dbtest.Server) *link {
	l := &link{Proxy: tcptest.NewProxy(t, to.Addr())}
	l.Through = func(w io.Writer) io.Writer { return limitedWriter{l, w} }
	l.Open()
	return l
}

// breakAfter makes the link drop all data after this many more bytes.
func (l *link) breakAfter(bytes int64) {
	l.budget.Store(bytes)
	l.limited.Store(true)
}

// reconnect closes all connections, and forwards new ones to this server.
func (l *link) reconnect(to *dbtest.Server) {
	l.Cut()
	l.limited.Store(false)
	l.To = to.Addr()
	l.Open()
}

type limitedWriter struct {
	link *link
	to   io.Writer
}

func (w limitedWriter) Write(p []byte) (int, error) {
	pass := int64(len(p))
	if w.link.limited.Load() {
		pass = max(0, min(pass, pass+w.link.budget.Add(-pass)))
	}
	_, err := w.to.Write(p[:pass])
	return len(p), err
}
