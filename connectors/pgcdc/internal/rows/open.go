package rows

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/server"
	"github.com/troupeio/troupe/internal/advice"
)

// tableSQL describes a table as the view sees it, and compares that with the present: queries of the catalog's tables
// use the view, and its functions do not. After TRUNCATE or a rewriting ALTER TABLE, an older view finds no rows.
const tableSQL = `SELECT c.oid, c.relkind = 'p', array_to_string(d.oids, ','),
	concat_ws(' ', c.xmin,
		(SELECT string_agg(a.xmin::text, ',' ORDER BY a.attnum) FROM pg_catalog.pg_attribute a
			WHERE a.attrelid = c.oid),
		(SELECT string_agg(i.xmin::text, ',' ORDER BY i.indexrelid) FROM pg_catalog.pg_index i
			WHERE i.indrelid = c.oid AND i.indisunique),
		(SELECT concat(b.xmin, ',', m.oid) FROM pg_catalog.pg_publication b LEFT JOIN pg_catalog.pg_publication_rel m
			ON m.prpubid = b.oid AND m.prrelid = c.oid WHERE b.pubname = $4),
		(SELECT count(*) FROM pg_catalog.pg_enum)),
	c.oid = to_regclass($3) IS TRUE
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_class p
		WHERE p.oid = ANY (c.oid || d.oids || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)))
		AND p.relkind = 'r' AND p.relfilenode IS DISTINCT FROM pg_relation_filenode(p.oid))
	AND NOT EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0
		AND NOT a.attisdropped AND a.attname::text IS DISTINCT FROM
			(pg_identify_object_as_address('pg_catalog.pg_class'::regclass, c.oid, a.attnum)).object_names[3])
	FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace,
	LATERAL (SELECT ARRAY(WITH RECURSIVE tree(oid) AS (SELECT c.oid WHERE c.relkind = 'r' AND c.relhassubclass
			UNION SELECT h.inhrelid FROM pg_catalog.pg_inherits h JOIN tree ON h.inhparent = tree.oid)
		SELECT oid FROM tree WHERE oid <> c.oid ORDER BY oid)) d(oids)
	WHERE n.nspname = $1 AND c.relname = $2`

// keySQL returns each column's type and collation as a suffix for a literal. A domain over an enum has no comparison
// operators, so the enum stands in for it. A type whose operators have other names, such as hstore, is compared as an
// array of one element.
const keySQL = `SELECT a.attname::text,
	coalesce((SELECT '::' || format_type(b.oid, -1) FROM pg_catalog.pg_type b
		WHERE b.oid = t.typbasetype AND b.typtype = 'e'), w.wrap),
	'::' || format_type(CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.oid END, -1) ||
	coalesce((SELECT ' COLLATE ' || o.collnamespace::regnamespace::text || '.' || quote_ident(o.collname)
		FROM pg_catalog.pg_collation o WHERE o.oid = a.attcollation), '') || w.wrap
	FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = a.atttypid,
	LATERAL (SELECT coalesce(min(' || ''{}''::' || format_type(c.opcintype, -1) || '[]'), '') AS wrap
		FROM pg_catalog.pg_opclass c JOIN pg_catalog.pg_amop m ON m.amopfamily = c.opcfamily AND m.amopstrategy = 5
		JOIN pg_catalog.pg_operator p ON p.oid = m.amopopr AND p.oprname <> '>'
		WHERE c.opcdefault AND c.opcmethod = 403 AND c.opcintype IN (t.oid, t.typbasetype)) w
	WHERE a.attrelid = $1 AND a.attname::text = ANY ($2)`

// definition identifies a version of a table.
type definition struct {
	oid         uint32
	partitioned bool
	descendants string // their OIDs; without partitions
	version     string
}

func (c *conn) Open(ctx context.Context, id cdc.TableID, selection snapshot.Selection) (snapshot.Scan, error) {
	// Unlike LOCK TABLE, a query also gets the lock with privileges on only some columns.
	if err := c.exec(ctx, "ROLLBACK TO "+savepoint+"; SELECT FROM "+tableName(id)+" LIMIT 0"); err != nil {
		if code := codeOf(err); code == "42P01" || code == "3F000" {
			return nil, snapshot.Altered()
		}
		return nil, c.wrap(err, id)
	}
	var (
		d         definition
		unchanged bool
	)
	err := c.pg.QueryRow(ctx, tableSQL, id.Schema, id.Name, tableName(id), c.db.server.Publication).
		Scan(&d.oid, &d.partitioned, &d.descendants, &d.version, &unchanged)
	if errors.Is(err, pgx.ErrNoRows) || (err == nil && !unchanged) {
		return nil, snapshot.Altered()
	}
	if err != nil {
		return nil, c.wrap(err, id)
	}
	if c.last != nil && c.last.definition == d && c.last.selection == selection {
		return c.last, nil
	}
	s := &scan{conn: c, id: id, definition: d, selection: selection}
	if s.table, err = c.db.catalog.Load(ctx, c.pg, d.oid, c.first || selection.First); err != nil {
		return nil, c.wrap(err, id)
	}
	if selection.Statement != "" {
		err = s.useStatement(ctx)
	} else if err = s.useScope(ctx); err == nil {
		if err = s.useOrder(ctx); err == nil {
			err = s.useCondition(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	c.last = s
	return s, nil
}

// describe has the server parse the user's SQL. That fails unless it is one complete statement, so the text cannot
// reach beyond the parentheses in which it is used.
func (s *scan) describe(ctx context.Context, statement string) (*pgconn.StatementDescription, error) {
	d, err := s.conn.pg.PgConn().Prepare(ctx, "", statement, nil)
	if code := codeOf(err); strings.HasPrefix(code, "42") && code != "42501" || strings.HasPrefix(code, "22") {
		return nil, connectors.ConfigError("the server rejects the select statement or filter: %w", err)
	}
	return d, s.conn.wrap(err, s.id)
}

func (s *scan) useStatement(ctx context.Context) error {
	statement := strings.TrimRight(s.selection.Statement, "; \t\r\n")
	d, err := s.describe(ctx, statement)
	if err != nil {
		return err
	}
	names := make([]string, len(d.Fields))
	for i, f := range d.Fields {
		names[i] = f.Name
	}
	s.from, s.list = "("+statement+"\n) AS troupe", "*"
	s.selected, err = snapshot.MatchColumns(s.table.Core, names)
	return err
}

func (s *scan) useCondition(ctx context.Context) error {
	if s.selection.Condition == "" {
		return nil
	}
	_, err := s.describe(ctx, "SELECT FROM "+s.from+" WHERE "+s.selection.Condition)
	return err
}

// useOrder chooses the order and the columns to select.
func (s *scan) useOrder(ctx context.Context) error {
	core := s.table.Core
	s.order = snapshot.Order{Columns: s.table.Unique, Primary: s.table.Unique}
	if name := s.selection.KeyColumn; name != "" {
		i := slices.IndexFunc(core.Columns, func(c cdc.Column) bool { return c.Name == name })
		if i < 0 {
			return connectors.ConfigError("the surrogate key %q is not a column of the table", name)
		}
		s.order.Columns = []int{i}
	}
	var list []string
	for i, column := range core.Columns {
		if core.Needs(i) || slices.Contains(s.order.Columns, i) {
			s.selected, list = append(s.selected, i), append(list, quote(column.Name))
		}
	}
	if s.list = strings.Join(list, ", "); len(s.order.Columns) == 0 {
		return nil
	}
	names := make([]string, len(s.order.Columns))
	for i, column := range s.order.Columns {
		names[i] = core.Columns[column].Name
	}
	s.keys = make([]keyColumn, len(names))
	var k keyColumn
	rows, _ := s.conn.pg.Query(ctx, keySQL, s.definition.oid, names)
	_, err := pgx.ForEachRow(rows, []any{&k.name, &k.cast, &k.suffix}, func() error {
		s.keys[slices.Index(names, k.name)] = k
		return nil
	})
	s.order.Signature = fmt.Sprint(s.definition.oid, s.keys)
	return s.conn.wrap(err, s.id)
}

func codeOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// wrap classifies an error of a statement that reads a table. It returns nil for nil.
func (c *conn) wrap(err error, id cdc.TableID) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	user := quote(c.db.run.Settings.Values.String("database.user"))
	switch {
	case ok && e.Code == "42501" && e.Routine == "check_enable_rls":
		return server.Fatal("Row-level security would hide rows of the table from the connector", advice.Permission,
			advice.Restart(fmt.Sprintf("Run ALTER ROLE %s BYPASSRLS, or leave the table out of "+
				"snapshot.include.collection.list, and restart the task.", user)))
	case ok && e.Code == "42501":
		return server.Fatal("The connector may not read the table: "+e.Message, advice.Permission,
			advice.Restart(fmt.Sprintf("Run GRANT USAGE ON SCHEMA %s TO %s and GRANT SELECT ON %s TO %[2]s, and "+
				"restart the task.", quote(id.Schema), user, tableName(id))))
	case ok && (e.Code == "22021" || e.Code == "22P05"):
		return server.Fatal("The table has text that the server cannot convert to UTF-8: "+e.Message, advice.BadRecord,
			advice.Restart("Correct the text, or add its column to column.exclude.list, and restart the task."))
	case ok && e.Code == "55P03":
		return advice.With(connectors.Retriable(fmt.Errorf("another session locks the table: %w", err)), advice.Slow,
			advice.Outside("End the transaction that holds the lock; pg_locks shows it."))
	}
	return c.db.server.Wrap(err, "reading the table")
}
