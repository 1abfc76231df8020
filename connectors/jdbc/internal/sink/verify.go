package sink

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// checker implements [rowcheck.Checker]. It inserts records into a temporary table with the sink's own statements, and
// joins that with the target. The server therefore rounds, pads and parses both sides alike.
type checker struct {
	c        Config
	session  comparer // nil in a locator for SQL Server
	tables   tables
	events   *events // nil unless the class is Debezium's
	findings findings
	targets  map[string]*checkedTarget
	inserts  bool // the sink does not upsert
}

type checkedTarget struct {
	*target
	rowcheck.Target
}

// checkGroup is the records of a Check that have one target and one plan. A record's Offset is its index in the Check.
type checkGroup struct {
	d *target
	plan
	records []*data.Record
}

// NewChecker returns a checker or a refusal. It does not connect.
func NewChecker(c Config) (rowcheck.Checker, error) {
	switch {
	case c.Key == "none", c.Key == "kafka":
		return nil, rowcheck.Refuse("the sink has %s=%s, so it does not write rows by their key",
			c.Reword("pk.mode"), c.Key)
	case c.Mode == "update":
		return nil, rowcheck.Refuse("the sink has insert.mode=update, so it does not copy every row")
	}
	k, err := newChecker(c)
	if err != nil {
		return nil, err
	}
	if k.session == nil {
		return nil, rowcheck.Refuse("tables in %s cannot be verified", c.dialect().name)
	}
	return k, nil
}

func newChecker(c Config) (*checker, error) {
	k := &checker{c: c, targets: map[string]*checkedTarget{}, inserts: c.Mode != "upsert"}
	k.c.Mode = "insert"
	s, err := newSession(&k.c)
	if err != nil {
		return nil, err
	}
	k.session, _ = s.(comparer)
	k.tables = newTables(&k.c, s, slog.New(slog.DiscardHandler), &k.findings)
	k.events = newEvents(&k.tables, nil)
	return k, nil
}

func (k *checker) Close() { k.tables.session.close() }

// failed classifies an error, and closes the connection, which drops the temporary table. It returns nil for nil.
func (k *checker) failed(d *target, err error) error {
	if err == nil {
		return nil
	}
	k.session.close()
	switch wrapped := (&statementError{doing: "checking", d: d, err: err}); {
	case rowcheck.Refused(err):
		return err
	case transient(err), outdated(err):
		return connectors.Retriable(wrapped)
	case slices.Contains([]string{"42501", "1044", "1142", "1143"}, database.Code(err)):
		return rowcheck.Refuse("%v; the sink's user needs SELECT on the table, and the right to create temporary tables",
			wrapped)
	default:
		return wrapped
	}
}

// plan returns a record's target and plan, and the row to write. The target is nil if the sink ignores the record. An
// error is a refusal, or concerns only this record.
func (k *checker) plan(ctx context.Context, r *data.Record) (d *target, p plan, row data.Record, err error) {
	if r.ValueSchema != nil && strings.HasSuffix(r.ValueSchema.Name(), ".SchemaChangeValue") {
		return nil, p, row, nil
	}
	if k.events == nil {
		if d, err = k.tables.target(r.Topic); err == nil {
			p, err = k.tables.plan(d, r)
		}
	} else {
		k.events.reset(1)
		d, p, r, err = k.events.plan(ctx, r) // without a task, it skips truncates
	}
	switch {
	case err != nil && !isPoison(err):
		err = rowcheck.Refuse("the sink cannot write these records: %v", k.c.rewordError(err))
	case err != nil || d == nil:
	case p.layout.keys == 0:
		err = unfit("the record has no key")
	default:
		row = *r
	}
	return d, p, row, err
}

func (k *checker) Check(ctx context.Context, records []data.Record, ignore []string) ([]rowcheck.Check, error) {
	out, rows := make([]rowcheck.Check, len(records)), make([]data.Record, len(records))
	var groups []*checkGroup
	var previous *target
	var name string
	for i := range records {
		d, p, row, err := k.plan(ctx, &records[i])
		if d != nil {
			if d != previous {
				previous, name = d, d.name.String()
			}
			out[i].Target = name
		}
		switch {
		case rowcheck.Refused(err):
			return nil, err
		case err != nil:
			out[i].Result, out[i].Reason = rowcheck.Unfit, "the record lacks the key or the fields that the sink needs"
		case d == nil:
			out[i].Result = rowcheck.Skipped
		default:
			n := slices.IndexFunc(groups, func(g *checkGroup) bool { return g.d == d && g.plan == p })
			if n < 0 {
				n, groups = len(groups), append(groups, &checkGroup{d: d, plan: p})
			}
			row.Offset = int64(i)
			rows[i], groups[n].records = row, append(groups[n].records, &rows[i])
		}
	}
	k.tables.forgetTables()
	for _, g := range groups {
		if err := k.checkGroup(ctx, g, ignore, out); err != nil {
			return nil, k.failed(g.d, err)
		}
	}
	return out, nil
}

// look connects, and reads the target's columns unless they are known.
func (k *checker) look(ctx context.Context, d *target) error {
	if err := k.session.connect(ctx); err != nil || d.table != nil {
		return err
	}
	return k.tables.look(ctx, d)
}

func (k *checker) checkGroup(ctx context.Context, g *checkGroup, ignore []string, out []rowcheck.Check) error {
	if err := k.look(ctx, g.d); err != nil {
		return err
	}
	if err := k.nameCopiedKey(ctx, g); err != nil {
		return err
	}
	t, keys, err := k.keyOf(g)
	if err != nil {
		return err
	}
	c := comparison{checker: k, table: g.d.table, keys: keys, out: out}
	if c.table == nil {
		for _, r := range g.records {
			out[r.Offset].Result, out[r.Offset].ID = rowcheck.Missing, recordID(keys, r)
		}
	} else {
		err = c.check(ctx, g.records, slices.DeleteFunc(slices.Clone(g.layout.columns), func(col *column) bool {
			return col.key || g.omit.has(col) || containsNames(ignore, []string{col.name})
		}))
	}
	if g.remove {
		for _, r := range g.records {
			out[r.Offset].Result, out[r.Offset].Columns = rowcheck.Removal, nil
		}
	}
	for _, f := range k.findings.changed {
		if column := strings.TrimPrefix(f.Subject, t.name.String()+"."); !slices.Contains(t.Rounded, column) {
			t.Rounded = append(t.Rounded, column)
		}
	}
	k.findings.changed = nil
	return err
}

// nameCopiedKey gives the fields of a copy's delete the names of their columns.
func (k *checker) nameCopiedKey(ctx context.Context, g *checkGroup) error {
	if !k.c.Copy || !g.remove || g.d.table == nil || len(g.d.table.missing(g.layout)) == 0 {
		return nil
	}
	rows, err := k.session.texts(ctx, "SELECT state FROM "+tablecopy.StateTable+" WHERE id = "+stateID(g.d))
	var s copyState
	if len(rows) > 0 && err == nil {
		err = json.Unmarshal([]byte(rows[0]), &s)
	}
	k.tables.nameKey(g.d, g.layout, s)
	return err
}

// keyOf returns a group's key columns in the order that all ids of its target have.
func (k *checker) keyOf(g *checkGroup) (*checkedTarget, []*column, error) {
	keys, name := slices.Clone(g.layout.columns[:g.layout.keys]), g.d.name.String()
	names, t := columnNames(keys), k.targets[name]
	if t == nil {
		t = &checkedTarget{g.d, rowcheck.Target{InsertOnly: k.inserts}}
		k.targets[name] = t
	}
	if t.KeyColumns == nil || g.d.table == nil && !g.remove {
		t.KeyColumns = names
	}
	if g.d.table != nil && (len(names) != len(t.KeyColumns) || !containsNames(names, t.KeyColumns)) {
		return nil, nil, rowcheck.Refuse("the records of the table %s have two different keys, %s and %s", name,
			list(t.KeyColumns), list(names))
	}
	slices.SortStableFunc(keys, func(a, b *column) int {
		return slices.Index(t.KeyColumns, a.name) - slices.Index(t.KeyColumns, b.name)
	})
	return t, keys, nil
}

func (k *checker) Shape(ctx context.Context, record data.Record) (rowcheck.Shape, error) {
	d, p, row, err := k.plan(ctx, &record)
	if rowcheck.Refused(err) {
		return rowcheck.Shape{}, err
	}
	var shape rowcheck.Shape
	if l := p.layout; err == nil && d != nil && !p.remove {
		shape = rowcheck.Shape{Target: d.name.String(), Key: string(recordID(l.columns[:l.keys], &row)),
			Columns: make(map[string]data.Value, len(l.columns))}
		for _, col := range l.columns[l.keys:] {
			shape.Columns[col.name] = col.of(&row)
		}
	}
	return shape, nil
}

func (k *checker) Target(name string) rowcheck.Target {
	if t := k.targets[name]; t != nil {
		return t.Target
	}
	return rowcheck.Target{}
}

func (k *checker) Rows(ctx context.Context, target string, each func(rowcheck.RowID) error) error {
	t := k.targets[target]
	if t == nil {
		return nil // no record had a key, not even a deletion, so no row can be extra
	}
	k.tables.forgetTables()
	if err := k.look(ctx, t.target); err != nil || t.table == nil {
		return k.failed(t.target, err)
	}
	texts := make([]string, len(t.KeyColumns))
	for i, name := range t.KeyColumns {
		tc := t.table.column(name)
		if tc == nil {
			return rowcheck.Refuse("the table %s lacks the key column %s", target, name)
		}
		texts[i] = k.session.keyText(tc, k.c.Server.Kind.Quote(tc.name))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stopped error
	err := k.session.rows(ctx, "SELECT "+strings.Join(texts, ", ")+" FROM "+t.quoted, func(row []sql.NullString) {
		if stopped == nil {
			if stopped = each(rowID(row)); stopped != nil {
				cancel()
			}
		}
	})
	if stopped != nil {
		k.session.close()
		return stopped
	}
	return k.failed(t.target, err)
}

var (
	idEscapes   = strings.NewReplacer("%", "%25", ",", "%2C")
	idUnescapes = strings.NewReplacer("%25", "%", "%2C", ",")
)

// rowID joins the texts of a key's columns.
func rowID(key []sql.NullString) rowcheck.RowID {
	id := ""
	for i, value := range key {
		if i > 0 {
			id += ","
		}
		switch {
		case !value.Valid:
			id += "%NULL"
		case value.String == "" && len(key) == 1:
			id = emptyID
		default:
			id += idEscapes.Replace(value.String)
		}
	}
	return rowcheck.RowID(id)
}

// emptyID stands for a key that is the empty string, because an empty id means that there is none.
const emptyID = "%EMPTY"

// recordID returns an id without the server's help.
func recordID(keys []*column, r *data.Record) rowcheck.RowID {
	texts := make([]sql.NullString, len(keys))
	for i, col := range keys {
		v := col.of(r)
		if texts[i].Valid = !v.IsNull(); v.Kind() == data.KindBytes {
			texts[i].String = `\x` + hex.EncodeToString(v.Bytes())
		} else if v.Kind() == data.KindDate {
			texts[i].String = strconv.FormatInt(v.Int(), 10)
		} else {
			texts[i].String = v.String()
		}
	}
	return rowID(texts)
}

func (k *checker) Values(_ string, id rowcheck.RowID) []string {
	values := strings.Split(strings.TrimPrefix(string(id), emptyID), ",")
	for i := range values {
		values[i] = idUnescapes.Replace(values[i])
	}
	return values
}
