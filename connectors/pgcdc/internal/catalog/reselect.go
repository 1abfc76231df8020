package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/pgoutput"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// Errors of [Lookup.Run].
var (
	ErrLocked     = errors.New("another session locks the table")
	ErrUnreadable = errors.New("the row cannot be queried")
	errDenied     = fmt.Errorf("%w by this user", ErrUnreadable)
)

// Lookup is a query for the present values of one row.
type Lookup struct {
	Table cdc.TableID
	sql   string // "" if no query can find the row
	args  [][]byte
}

// Selector runs a lookup in a view that sees the stream's transaction, and waits while the table is locked.
type Selector interface {
	Select(ctx context.Context, l Lookup) ([]pgoutput.Cell, error)
	// Stale reports whether the last lookup had to run before the stream's transaction was visible.
	Stale() bool
	// Pending reports whether a snapshot has yet to deliver rows of a table.
	Pending(id cdc.TableID) bool
}

// lookup selects columns of the row that has the values of cells in the key's columns.
func (t *Table) lookup(columns, key []int, cells []pgoutput.Cell) Lookup {
	l, possible := Lookup{Table: t.id}, t.present != nil && len(key) > 0
	name := func(i int) string {
		possible = possible && t.attributes[i].presentName != ""
		return pgx.Identifier{t.attributes[i].presentName}.Sanitize()
	}
	var selected, conditions []string
	for _, i := range columns {
		selected = append(selected, name(i))
	}
	for _, i := range key {
		if cells[i].Kind != 't' {
			possible = possible && cells[i].Kind == 'n'
			conditions = append(conditions, name(i)+" IS NULL")
			continue
		}
		l.args = append(l.args, append([]byte{}, cells[i].Text...)) // nil would be NULL
		conditions = append(conditions, t.attributes[i].typ.Equals(name(i), fmt.Sprint("$", len(l.args))))
	}
	if possible {
		table := pgx.Identifier{t.present.id.Schema, t.present.id.Name}.Sanitize()
		if !t.present.partitioned {
			table = "ONLY " + table
		}
		l.sql = fmt.Sprintf("SELECT %s FROM %s WHERE %s LIMIT 2", strings.Join(selected, ", "), table,
			strings.Join(conditions, " AND "))
	}
	return l
}

// Run returns the selected cells, or nil unless exactly one row has the key.
func (l Lookup) Run(ctx context.Context, conn *pgx.Conn) ([]pgoutput.Cell, error) {
	if l.sql == "" {
		return nil, ErrUnreadable
	}
	var batch pgconn.Batch // one transaction
	batch.ExecParams("SELECT pg_catalog.set_config('lock_timeout', '1s', true)", nil, nil, nil, nil)
	batch.ExecParams(l.sql, l.args, nil, nil, nil)
	results, err := conn.PgConn().ExecBatch(ctx, &batch).ReadAll()
	var code string
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		code = e.Code
	}
	switch {
	case code == "55P03":
		return nil, ErrLocked
	case code == "42501":
		return nil, fmt.Errorf("%w: %w", errDenied, err)
	case strings.HasPrefix(code, "42"), strings.HasPrefix(code, "22"), code == "3F000":
		// Later DDL has changed a name or the key's type. The message can quote the key.
		return nil, fmt.Errorf("%w (SQLSTATE %s)", ErrUnreadable, code)
	case err != nil || len(results) != 2 || len(results[1].Rows) != 1:
		return nil, err
	}
	cells := make([]pgoutput.Cell, len(results[1].Rows[0]))
	for i, text := range results[1].Rows[0] {
		if cells[i] = (pgoutput.Cell{Kind: 't', Text: text}); text == nil {
			cells[i].Kind = 'n'
		}
	}
	return cells, nil
}

// lookupKey returns the columns that identify a row best.
func (t *Table) lookupKey() []int {
	if t.Unique != nil {
		return t.Unique
	}
	return t.Core.Key
}

const whatUnreadable = "lacks its value in changes, because the log omits it and the connector cannot query the row"

var cureUnreadable = advice.Outside("Give the table a primary key, and grant database.user SELECT on it.")

// Complete supplies the values that the new row of an insert or update lacks, unless a placeholder can stand for them.
// It also gives both rows a cell for each generated column that is reselected.
func (t *Table) Complete(ctx context.Context, s Selector, op cdc.Op, m *pgoutput.Message) error {
	for range t.appended {
		m.Old, m.New = append(m.Old, pgoutput.Cell{Kind: 'n'}), append(m.New, pgoutput.Cell{Kind: 'u'})
	}
	if op == cdc.Delete || !slices.ContainsFunc(m.New, func(c pgoutput.Cell) bool { return c.Kind == 'u' }) ||
		!t.fits(op, m) {
		return nil
	}
	// The target of a copy has no value to keep in a row that its snapshot has not reached.
	eager := t.Core.Exact != nil && !t.Core.Exact.Outdated && s.Pending(t.id)
	missing, optional := t.missing(op, m, eager)
	required := len(missing)
	if missing = append(missing, optional...); missing == nil {
		return nil
	}
	cells, err := s.Select(ctx, t.lookup(missing, t.lookupKey(), m.New))
	if err != nil && !errors.Is(err, ErrUnreadable) {
		return err
	}
	for n, i := range missing {
		switch {
		case cells != nil:
			m.New[i] = cells[n]
			m.Size += len(cells[n].Text)
		case n >= required:
		case err != nil && t.needsValue(i):
			if m.New[i].Kind = 'n'; !t.Core.Exact.Outdated { // otherwise a snapshot of the table follows
				t.Core.ValueLost(i, whatUnreadable, cureUnreadable)
			}
		case err != nil:
			t.Core.ValueLost(i, whatUnreadable, cureUnreadable)
		case t.removalFollows(s):
			t.supersede(i, &m.New[i])
		case t.attributes[i].unlogged:
			t.Core.ValueLost(i, "is generated, and is null in changes whose row a query no longer found",
				cureHidden)
		case !t.Core.LacksPlaceholder(i): // the emitter reports the other columns
			t.Core.ValueLost(i, "has a placeholder under a new key whose row a query no longer found", cureHidden)
		}
	}
	return nil
}

// needsValue reports whether a column belongs to a copy whose sink replaces whole rows, and so refuses a placeholder.
func (t *Table) needsValue(column int) bool { return t.Core.Exact != nil && t.Core.Reselects(column) }

var cureHidden = advice.Outside("Check that no row-level security hides rows from database.user, and that deletes " +
	"are published and not skipped.")

// removalFollows reports whether a lookup without a result proves that a later record removes the row.
func (t *Table) removalFollows(s Selector) bool {
	return t.present.streamsRemovals && t.Unique != nil && !t.catalog.run.Settings.Skips(cdc.Delete) && !s.Stale()
}

// supersede handles a missing value of a row that a later record removes. A copy by key then loses nothing.
func (t *Table) supersede(column int, cell *pgoutput.Cell) {
	run, name := t.catalog.run, t.id.String()
	switch {
	case slices.Contains(t.Core.Key, column):
		t.Core.ValueLost(column, "lacks its value in the keys of changes whose row a query no longer found",
			advice.Edit("Use the columns of the replica identity as the key.", "message.key.columns"))
		return
	case t.attributes[column].unlogged, t.needsValue(column):
	case !t.Core.LacksPlaceholder(column), run.Settings.Mode("event.converting.failure.handling.mode") == "fail":
		return
	}
	if cell.Kind = 'n'; t.sentNull || t.Core.Exact != nil {
		return
	}
	t.sentNull = true
	connectors.SetRisks(run.Task, t.supersededCheck(), []connectors.Finding{{
		Code: finding.ColumnInexact, Subject: name + "." + t.attributes[column].name,
		Message: "Changes of " + name + " that precede their row's delete have null for generated or unchanged " +
			"large values, which affects consumers that keep history or reject null.",
		Cure: advice.Outside("For large values, set the table's REPLICA IDENTITY to FULL. Omit generated columns " +
			"with column.exclude.list, or dismiss this finding.")}})
}

func (t *Table) supersededCheck() string { return "superseded values of " + t.id.String() }

// fits reports whether the rows of a change have a cell for each column. [Table.Change] rejects other rows.
func (t *Table) fits(op cdc.Op, m *pgoutput.Message) bool {
	return (m.OldKind == 0 || len(m.Old) == len(t.fields)) && (op == cdc.Delete || len(m.New) == len(t.fields))
}

// missing copies unchanged values from the old row, and returns the columns that still need a query. With eager it
// also returns the columns for which a placeholder can stand.
func (t *Table) missing(op cdc.Op, m *pgoutput.Message, eager bool) (columns, optional []int) {
	// A consumer has no earlier value to keep under a new key. A row filter can turn an update into an insert.
	newKey := op == cdc.Create
	if m.OldKind != 0 {
		for i, old := range m.Old {
			if m.New[i].Kind == 'u' && old.Kind == 't' {
				m.New[i] = old
			}
		}
		newKey = !t.sameKey(m.Old, m.New)
	}
	if t.catalog.run.Settings.Skips(op) {
		return nil, nil
	}
	for i, cell := range m.New {
		if cell.Kind != 'u' || !t.Core.Needs(i) {
			continue
		}
		if newKey || t.attributes[i].unlogged || t.Core.LacksPlaceholder(i) || slices.Contains(t.Core.Key, i) ||
			t.needsValue(i) {
			columns = append(columns, i)
		} else if eager {
			optional = append(optional, i)
		} else {
			t.reportPlaceholder(i)
		}
	}
	return columns, optional
}

func (t *Table) sameKey(a, b []pgoutput.Cell) bool {
	return !slices.ContainsFunc(t.Core.Key, func(i int) bool {
		return a[i].Kind != b[i].Kind || a[i].Kind == 't' && !bytes.Equal(a[i].Text, b[i].Text)
	})
}

// Reselect reads the present values of some columns into the new row of the change that is being emitted. It reports
// false if the table no longer has exactly one row with that key.
func (c *Catalog) Reselect(ctx context.Context, s Selector, row []data.Value, columns []int) (bool, error) {
	t := c.changed
	cells, err := s.Select(ctx, t.lookup(columns, t.lookupKey(), c.next))
	if errors.Is(err, ErrUnreadable) && !errors.Is(err, errDenied) {
		for _, i := range columns {
			if c.next[i].Kind == 'u' {
				t.Core.ValueLost(i, whatUnreadable, cureUnreadable)
			}
		}
		return false, nil
	}
	if cells == nil {
		return false, err
	}
	var a cdc.Arena
	for n, i := range columns {
		v := data.Null
		if cells[n].Kind == 't' {
			if v, err = t.fields[i].convert(&a, cells[n].Text); err != nil {
				v, err = t.Core.ConversionFailed(i, err)
			}
		}
		if err != nil {
			return false, err
		}
		if !v.IsNull() || !t.fields[i].required {
			row[i] = v
		}
	}
	return true, nil
}

func (t *Table) placeholderCheck() string { return "placeholders of " + t.id.String() }

// reportPlaceholder raises a risk at the first placeholder that no post processor replaces. The sink of a copy keeps
// the column's value, and reports a row that has none.
func (t *Table) reportPlaceholder(column int) {
	if t.sentPlaceholder || t.Core.Reselects(column) || t.Core.Exact != nil {
		return
	}
	t.sentPlaceholder = true
	connectors.SetRisks(t.catalog.run.Task, t.placeholderCheck(), []connectors.Finding{{
		Code: finding.ColumnInexact, Subject: t.id.String(),
		Message: "Updates of " + t.id.String() + " have unavailable.value.placeholder in place of unchanged large " +
			"values, so a consumer that stores whole rows loses these values.",
		Cure: advice.Outside("Run ALTER TABLE " + pgx.Identifier{t.id.Schema, t.id.Name}.Sanitize() + " REPLICA " +
			"IDENTITY FULL, or add ReselectColumnsPostProcessor to post.processors.")}})
}
