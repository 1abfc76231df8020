package sink

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// The temporary table, and its column for a record's index.
const (
	expectedTable = "troupe_verify_rows"
	indexColumn   = "troupe_verify_row"
)

// comparison compares the records of a [checkGroup] with a table that exists.
type comparison struct {
	*checker
	table *table
	keys  []*column
	out   []rowcheck.Check // by a record's Offset
}

// check compares the key and the given columns.
func (c *comparison) check(ctx context.Context, records []*data.Record, columns []*column) error {
	var present, absent []*column
	for _, col := range columns {
		if c.table.column(col.name) != nil {
			present = append(present, col)
		} else {
			absent = append(absent, col)
		}
	}
	if err := c.compare(ctx, records, present); err != nil {
		return err
	}
	var rejected []*data.Record
	for _, r := range records {
		result := &c.out[r.Offset]
		if result.Result == rowcheck.Unfit {
			rejected = append(rejected, r)
			continue
		}
		for _, col := range absent { // the sink adds a column only with the next record, so it counts as NULL
			if result.Exists && !col.of(r).IsNull() {
				result.Result, result.Columns = rowcheck.Changed, append(result.Columns, col.name)
			}
		}
	}
	if len(rejected) == 0 || len(present) == 0 {
		return nil
	}
	return c.compare(ctx, rejected, nil) // without an id, an outdated copy of the row would count as extra
}

func (c *comparison) reject(records []*data.Record, reason string) {
	for _, r := range records {
		c.out[r.Offset].Result, c.out[r.Offset].Reason = rowcheck.Unfit, reason
	}
}

// compare loads the records into a temporary table, and joins it with the target.
func (c *comparison) compare(ctx context.Context, records []*data.Record, columns []*column) error {
	all := slices.Concat(c.keys, columns)
	l, err := c.tables.adapt(c.table, &layout{columns: all, ordered: all, keys: len(c.keys)})
	if err != nil {
		c.reject(records, err.Error())
		return nil //nolint:nilerr // it is the records' result
	}
	expected := &table{name: c.table.name}
	var names []string
	for _, col := range l.columns {
		tc := *c.table.column(col.name)
		tc.taken, tc.generated, col.generated = false, false, false
		expected.columns, names = append(expected.columns, tc), append(names, c.c.Server.Kind.Quote(tc.name))
	}
	if expected.quoted, err = c.session.createExpected(ctx, c.table, strings.Join(names, ", ")); err != nil {
		return err
	}
	query := c.query(expected)
	expected.columns = append(expected.columns, tableColumn{name: indexColumn})
	l.columns = append(l.columns, c.c.column(indexColumn, data.Int64Schema, kafkaOffset, 0))
	if insert, err := c.session.compile(expected, l, false); err != nil {
		c.reject(records, err.Error())
	} else if err := c.load(ctx, insert, records); err != nil {
		return err
	}
	if err := c.session.rows(ctx, query, func(row []sql.NullString) { c.note(l, row) }); err != nil {
		return err
	}
	if slices.ContainsFunc(records, func(r *data.Record) bool {
		return c.out[r.Offset].ID == "" && c.out[r.Offset].Result != rowcheck.Unfit
	}) {
		return errors.New("the server returned only a part of the comparison")
	}
	return c.session.dropExpected(ctx, expected.quoted)
}

// load inserts records. It finds those that the server rejects by halving.
func (c *comparison) load(ctx context.Context, insert statement, records []*data.Record) error {
	point := c.c.dialect().savepoint
	if err := c.session.exec(ctx, point.save); err != nil {
		return err
	}
	_, cause := countRows(ctx, c.session, insert, records)
	if cause == nil {
		return c.session.exec(ctx, point.release)
	}
	if !refused(cause) {
		return cause
	}
	if err := cmp.Or(c.session.exec(ctx, point.restore), c.session.exec(ctx, point.release)); err != nil {
		return err
	}
	if half := len(records) / 2; half > 0 {
		if err := c.load(ctx, insert, records[:half]); err != nil {
			return err
		}
		return c.load(ctx, insert, records[half:])
	}
	if e, ok := errors.AsType[*valueError](cause); ok && e.column != "" {
		c.reject(records, "a value does not fit the column "+e.column)
	} else {
		c.reject(records, "a value does not fit its column") // the server's message may quote it
	}
	return nil
}

// query selects each record's index, the numbers of the differing columns or NULL without a row, and the row's key.
func (c *comparison) query(expected *table) string {
	var differences, texts, matches []string
	for i := range expected.columns {
		tc := &expected.columns[i]
		name := c.c.Server.Kind.Quote(tc.name)
		stored, wanted := "t."+name, "e."+name
		differences = append(differences,
			fmt.Sprintf("CASE WHEN %s THEN '' ELSE '%d ' END", c.session.identical(tc, stored, wanted), i))
		if i < len(c.keys) {
			texts = append(texts, "COALESCE("+c.session.keyText(tc, stored)+", "+c.session.keyText(tc, wanted)+")")
			matches = append(matches, stored+tc.enum+" "+cmp.Or(tc.equals, "=")+" "+wanted+tc.enum)
		}
	}
	return fmt.Sprintf("SELECT e.%s, CASE WHEN %s THEN %s END, %s FROM %s e LEFT JOIN %s t ON %s", indexColumn,
		matches[0], c.session.concat(differences), strings.Join(texts, ", "), expected.quoted, c.table.quoted,
		strings.Join(matches, " AND "))
}

// note takes a row of the query.
func (c *comparison) note(l *layout, row []sql.NullString) {
	index, _ := strconv.Atoi(row[0].String) // the checker wrote it
	result := &c.out[index]
	repeated := result.Exists
	result.ID, result.Exists = rowID(row[2:]), row[1].Valid
	switch {
	case result.Result == rowcheck.Unfit:
	case repeated: // the table has several rows with the key
		result.Result, result.Columns = rowcheck.Changed, columnNames(c.keys)
	case !result.Exists:
		result.Result = rowcheck.Missing
	default:
		for number := range strings.FieldsSeq(row[1].String) {
			i, _ := strconv.Atoi(number) // from the query's text
			result.Result, result.Columns = rowcheck.Changed, append(result.Columns, l.columns[i].name)
		}
	}
}
