package sink

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"
)

// comparer is a session that can compare a table with a temporary one.
type comparer interface {
	session
	rows(ctx context.Context, query string, do func(row []sql.NullString)) error
	// createExpected creates an empty temporary table with indexColumn and a list of t's columns. It returns the quoted
	// name, and leaves a transaction open. dropExpected undoes both.
	createExpected(ctx context.Context, t *table, columns string) (string, error)
	dropExpected(ctx context.Context, quoted string) error
	// identical returns the condition that two values of a column are the same, whatever its collation is, or both NULL.
	identical(tc *tableColumn, a, b string) string
	// keyText returns the expression for a value's exact text, or NULL. Bytes become \x and hexadecimal digits.
	keyText(tc *tableColumn, value string) string
	concat(texts []string) string
	// storageIDs implements [rowcheck.Locator.Storage]. It connects if necessary.
	storageIDs(ctx context.Context, d *target) ([]string, error)
}

var _ = []comparer{(*postgres)(nil), (*mySQL)(nil), (*sqLite)(nil)}

// likeTable ends a CREATE TABLE. Unlike LIKE, it copies no index, and MySQL's temporary tables cannot have all kinds.
func likeTable(t *table, columns string) string {
	return " AS SELECT 0 AS " + indexColumn + ", " + columns + " FROM " + t.quoted + " WHERE 1 = 0"
}

func (p *postgres) rows(ctx context.Context, query string, do func(row []sql.NullString)) error {
	result := p.conn.PgConn().ExecParams(ctx, query, nil, nil, nil, nil)
	var row []sql.NullString
	for result.NextRow() {
		row = row[:0]
		for _, value := range result.Values() {
			row = append(row, sql.NullString{String: string(value), Valid: value != nil})
		}
		do(row)
	}
	_, err := result.Close()
	return err
}

// createExpected keeps the table within one transaction, which also works behind a pooler.
func (p *postgres) createExpected(ctx context.Context, t *table, columns string) (string, error) {
	const name = "pg_temp." + expectedTable
	statements := "BEGIN; SET LOCAL extra_float_digits = 3; CREATE TEMPORARY TABLE " + name + likeTable(t, columns)
	first := func(index []string) bool {
		return len(index) > 0 && strings.HasPrefix(columns, p.c.Server.Kind.Quote(index[0]))
	}
	if slices.ContainsFunc(t.unique, first) { // other joins would read the whole table for each chunk
		statements += "; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off"
	}
	return name, p.exec(ctx, statements)
}

func (p *postgres) dropExpected(ctx context.Context, _ string) error { return p.rollback(ctx) }

// identical compares most types as text: json has no operator, and those of box and interval are too lenient.
func (p *postgres) identical(tc *tableColumn, a, b string) string {
	switch p.c.sqlTypeOf(tc).class {
	case integerClass, floatClass, decimalClass, booleanClass, bytesClass, dateClass, timestampClass:
		return a + " IS NOT DISTINCT FROM " + b
	}
	return a + `::text COLLATE "C" IS NOT DISTINCT FROM ` + b + "::text"
}

// keyText uses concat, because a cast to text drops the padding of a CHAR.
func (p *postgres) keyText(_ *tableColumn, value string) string {
	return "CASE WHEN num_nulls(" + value + ") = 0 THEN concat(" + value + ") END"
}

func (p *postgres) concat(texts []string) string { return strings.Join(texts, " || ") }

func (s *mySQL) createExpected(ctx context.Context, t *table, columns string) (string, error) {
	name := t.name
	name.Table = expectedTable
	quoted := name.Quoted(s.c.Server.Kind)
	err := s.exec(ctx, "SET sql_select_limit = 18446744073709551615, sql_big_selects = 1; "+
		"CREATE TEMPORARY TABLE "+quoted+" ("+indexColumn+" INT PRIMARY KEY) ENGINE = InnoDB"+likeTable(t, columns)+
		"; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ") // SERIALIZABLE would lock the target's rows
	if err != nil {
		return "", err
	}
	return quoted, s.begin(ctx)
}

func (s *mySQL) dropExpected(ctx context.Context, quoted string) error {
	return cmp.Or(s.commit(ctx), s.exec(ctx, "DROP TEMPORARY TABLE "+quoted))
}

func (s *mySQL) identical(tc *tableColumn, a, b string) string {
	if tc.collation != "" || s.c.sqlTypeOf(tc).class == jsonClass {
		return "CAST(" + a + " AS BINARY) <=> CAST(" + b + " AS BINARY)"
	}
	return a + " <=> " + b
}

func (s *mySQL) keyText(tc *tableColumn, value string) string {
	switch to := s.c.sqlTypeOf(tc); {
	case to.class == bytesClass, to.class == otherClass && tc.collation == "" && to.name != "uuid" &&
		!strings.HasPrefix(to.name, "inet"):
		return "CONCAT(X'5c78', LOWER(HEX(" + value + ")))"
	case to.class == floatClass:
		value += " * 1e0" // a FLOAT prints with six digits
	case to.class == integerClass:
		value += " + 0" // for BIT and ZEROFILL
	}
	return "CAST(" + value + " AS CHAR)"
}

func (s *mySQL) concat(texts []string) string { return "CONCAT(" + strings.Join(texts, ", ") + ")" }

// createExpected starts a deferred transaction, which does not take the file's write lock.
func (s *sqLite) createExpected(ctx context.Context, t *table, columns string) (string, error) {
	const name = "temp." + expectedTable
	return name, cmp.Or(s.exec(ctx, "CREATE TABLE "+name+likeTable(t, columns)), s.start(ctx, "BEGIN"))
}

func (s *sqLite) dropExpected(ctx context.Context, quoted string) error {
	return cmp.Or(s.commit(ctx), s.exec(ctx, "DROP TABLE "+quoted))
}

func (s *sqLite) identical(_ *tableColumn, a, b string) string {
	return a + " IS " + b + " COLLATE BINARY"
}

func (s *sqLite) keyText(_ *tableColumn, value string) string {
	return "CASE typeof(" + value + `) WHEN 'blob' THEN '\x' || lower(hex(` + value + ")) WHEN 'real' THEN quote(" +
		value + ") ELSE CAST(" + value + " AS TEXT) END"
}

func (s *sqLite) concat(texts []string) string { return strings.Join(texts, " || ") }
