package source

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// keyColumn is a column of a primary key. Its values travel as the server's text, so that they return unchanged.
type keyColumn struct {
	name string
	// Formats of the expressions that turn the column into text, and a parameter with that text into a value.
	toText, fromText string
}

func (p *postgres) primaryKey(ctx context.Context, name database.Name) (key []keyColumn, _ error) {
	found, err := p.ask(ctx, `SELECT a.attname FROM pg_constraint c, unnest(c.conkey) WITH ORDINALITY k(number, place),
		pg_attribute a WHERE c.conrelid = to_regclass($1) AND c.contype = 'p' AND a.attrelid = c.conrelid
		AND a.attnum = k.number ORDER BY k.place`, p.c.quoted(name))
	for _, f := range found {
		key = append(key, keyColumn{f[0], "%s::text", "%s"})
	}
	return key, err
}

func (l *sqlLink) primaryKey(ctx context.Context, name database.Name) (key []keyColumn, _ error) {
	query, describe := "SELECT c.name, c.type FROM (SELECT column_name name, column_type type"+inTable+") c JOIN "+
		"(SELECT column_name name, seq_in_index place"+strings.Replace(inTable, ".columns", ".statistics", 1)+
		" AND index_name = 'PRIMARY') k USING (name) ORDER BY place", mysqlKeyColumn
	args := []any{name.Catalog, name.Table, name.Catalog, name.Table}
	if l.c.Server.Kind == database.SQLite {
		query, args = "SELECT name, type FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk", []any{name.Table}
		describe = sqliteKeyColumn
	}
	found, err := l.conn.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer found.Close() //nolint:errcheck // Err reports any failure
	for found.Next() {
		var column, typ string
		if err := found.Scan(&column, &typ); err != nil {
			return nil, err
		}
		k := describe(column, typ)
		if k.toText == "" {
			return nil, rowcheck.Refuse("the key column %s of %s has a type that cannot be read in ranges", column, name)
		}
		key = append(key, k)
	}
	return key, found.Err()
}

// mysqlKeyColumn casts numbers, because the server compares a number and a string as floats.
func mysqlKeyColumn(name, typ string) keyColumn {
	k := keyColumn{name, "CAST(%s AS CHAR)", "%s"}
	switch typ[:strings.IndexAny(typ+" ", "( ")] {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "year":
		if k.fromText = "CAST(%s AS SIGNED)"; strings.Contains(typ, "unsigned") {
			k.fromText = "CAST(%s AS UNSIGNED)"
		}
	case "decimal":
		k.fromText = "CAST(%s AS " + strings.Fields(typ)[0] + ")"
	case "binary", "varbinary":
		k.toText, k.fromText = "HEX(%s)", "UNHEX(%s)"
	case "char", "varchar", "date", "time", "datetime", "timestamp", "uuid", "inet4", "inet6":
	default:
		return keyColumn{}
	}
	return k
}

// sqliteKeyColumn uses literals, because any column can hold values of any type.
func sqliteKeyColumn(name, _ string) keyColumn { return keyColumn{name, "quote(%s)", "%s"} }

// sqliteValue parses a literal.
func sqliteValue(text string) (any, error) {
	if digits, ok := strings.CutPrefix(text, "X'"); ok {
		return hex.DecodeString(strings.TrimSuffix(digits, "'"))
	}
	if quoted, ok := strings.CutPrefix(text, "'"); ok {
		return strings.ReplaceAll(strings.TrimSuffix(quoted, "'"), "''", "'"), nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	return strconv.ParseFloat(text, 64)
}

func (r *postgresRows) trailing(n int) (texts []string) {
	values := r.result.Values()
	for _, v := range values[len(values)-n:] {
		texts = append(texts, string(v))
	}
	return texts
}

func (r *sqlRows) trailing(n int) (texts []string) {
	for _, v := range r.row[len(r.row)-n:] {
		texts = append(texts, fmt.Sprintf("%s", v))
	}
	return texts
}

func joinKey(texts []string) (key rowcheck.Key) {
	for _, text := range texts {
		key += rowcheck.Key(url.QueryEscape(text)) + ","
	}
	return key
}

func splitKey(key rowcheck.Key) []string {
	texts := strings.Split(strings.TrimSuffix(string(key), ","), ",")
	for i := range texts {
		texts[i], _ = url.QueryUnescape(texts[i]) // joinKey has written it
	}
	return texts
}

// keyQuery builds a query of a table by its primary key.
type keyQuery struct {
	*reader
	args []any
	err  error
}

// columns returns the key's columns, which have the table's name so that no alias can hide them.
func (q *keyQuery) columns() (names []string) {
	for _, k := range q.primary {
		names = append(names, q.table+"."+q.c.Server.Kind.Quote(k.name))
	}
	return names
}

// bind adds the first n values of a key as arguments, and returns their expressions.
func (q *keyQuery) bind(key rowcheck.Key, n int) []string {
	texts, values := splitKey(key), make([]string, n)
	for i := range min(n, len(texts)) {
		arg, err := any(texts[i]), error(nil)
		if q.c.Server.Kind == database.SQLite {
			arg, err = sqliteValue(texts[i])
		}
		if err != nil || len(texts) != len(q.primary) {
			q.err = rowcheck.Refuse("a key of %s is NULL, or does not fit its primary key", q.what)
		}
		q.args = append(q.args, arg)
		values[i] = fmt.Sprintf(q.primary[i].fromText, parameter(q.c.Server.Kind, len(q.args)))
	}
	return values
}

// prefix returns the condition that the first n-1 columns equal the key's, and the nth compares as the operator says.
func (q *keyQuery) prefix(key rowcheck.Key, n int, operator string) string {
	terms, columns := q.bind(key, n), q.columns()
	for i := range terms[:n-1] {
		terms[i] = columns[i] + " = " + terms[i]
	}
	terms[n-1] = columns[n-1] + operator + terms[n-1]
	return strings.Join(terms, " AND ")
}

// after returns the conditions of which a row after the key meets one.
func (q *keyQuery) after(key rowcheck.Key) (alternatives []string) {
	switch {
	case key == "":
		return []string{"1 = 1"}
	case q.c.Server.Kind != database.MySQL: // which uses no index for a comparison of rows
		values := q.bind(key, len(q.primary))
		return []string{"(" + strings.Join(q.columns(), ", ") + ") > (" + strings.Join(values, ", ") + ")"}
	}
	for n := range q.primary {
		alternatives = append(alternatives, q.prefix(key, n+1, " > "))
	}
	return alternatives
}

// text returns the query for the rows that meet any condition. The key's texts follow the table's columns.
func (q *keyQuery) text(alternatives []string, limit int) string {
	texts := q.columns()
	for i, k := range q.primary {
		texts[i] = fmt.Sprintf(k.toText, texts[i])
	}
	return fmt.Sprintf("SELECT *, %s FROM %s WHERE %s ORDER BY %s LIMIT %d", strings.Join(texts, ", "), q.table,
		strings.Join(alternatives, " OR "), strings.Join(q.columns(), ", "), limit)
}
