package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/column"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
	"github.com/troupeio/troupe/internal/advice"
)

// Table is one version of a captured table. It is immutable.
type Table struct {
	Name    Name
	Def     *ddl.Table
	Columns []*column.Converter
	Core    *cdc.Table
	// RowEnd is the position of the row_end column in the binlog's rows of a system-versioned table, or -1.
	RowEnd int
	// Expires is 0, or the time in seconds from which events need another call of [Catalog.Resolve].
	Expires int64
	// Doubtful names the columns whose values may be misread, because an unlogged statement has changed them and the
	// event may precede or follow it.
	Doubtful []string
}

// Row converts a row's cells. It ignores cells beyond the table's columns.
func (t *Table) Row(a *cdc.Arena, cells []column.Cell) ([]data.Value, error) {
	row := a.Values(len(t.Columns))
	for i, converter := range t.Columns {
		if !t.Core.Needs(i) {
			continue
		}
		v, err := converter.Convert(&cells[i], a)
		if err != nil {
			if v, err = t.Core.ConversionFailed(i, err); err != nil {
				return nil, err
			}
		}
		row[i] = v
	}
	return row, nil
}

var cureZeroDate = advice.Outside("Replace the zero dates in the database, or list the column in column.exclude.list.")

var cureTypedJSON = advice.Outside("If readers depend on JSON_TYPE, store strings in the source too, for example " +
	"with SET column = CAST(column AS CHAR). Then restart the task.")

var cureDeclaredType = advice.Set("Set "+column.TypesSetting+"=stored, which changes the field's schema.",
	column.TypesSetting, "stored")

func (t *Table) reportLoss(column int) {
	switch {
	case t.Core == nil: // the table is being built, and the value is the column's default
	case t.Def.Columns[column].Type == ddl.JSON:
		t.Core.ValueInexact(column, "has dates, times or binary values inside JSON, which become strings with the "+
			"same text", cureTypedJSON)
	case t.Def.Columns[column].Narrowed():
		t.Core.ValueLost(column, "has values that the field of its declared type "+t.Def.Columns[column].TypeName+
			" cannot hold", cureDeclaredType)
	case t.Def.Columns[column].Optional:
		t.Core.ValueLost(column, "has zero dates, which were written as null", cureZeroDate)
	default:
		t.Core.ValueLost(column, "has zero dates, which were written as 1970-01-01", cureZeroDate)
	}
}

func (c *Catalog) build(def *ddl.Table) (*Table, error) {
	t := &Table{Name: def.Name, Def: def, RowEnd: def.RowEnd()}
	d := cdc.Definition{ID: cdc.TableID{Schema: def.Name.Database, Name: def.Name.Table}}
	for i := range def.Columns {
		col := &def.Columns[i]
		if c.storedTypes {
			col = new(col.AsStored())
		}
		converter := column.New(c.options, def.Name, col, func() { t.reportLoss(i) })
		described := c.format.Column(col, i)
		field := cdc.Column{Name: col.Name, Schema: converter.Schema, TypeName: col.TypeName,
			Text: col.Type.HasCharset() && !col.IsBinary() && col.Word() != "JSON"}
		if described.Length != nil {
			field.Length, field.HasLength = int(*described.Length), true
		}
		if described.Scale != nil {
			field.Scale, field.HasScale = int(*described.Scale), true
		}
		if described.Comment != nil {
			field.Comment = *described.Comment
		}
		t.Columns, d.Columns = append(t.Columns, converter), append(d.Columns, field)
	}
	for _, name := range def.Key() {
		i := def.Column(name)
		if i < 0 {
			return nil, unknownTable(def.Name, "its key column "+name+" is unknown")
		}
		d.Key = append(d.Key, i)
	}
	if c.Settings.SendsDefinitions() {
		d.Exact = new(c.exact(def))
	}
	var err error
	if t.Core, err = cdc.NewTable(c.Settings, d, c.Log); err != nil {
		return nil, err
	}
	return t, nil
}

// version is a definition of the model with what is known about its use in the binlog.
type version struct {
	*Table
	// tableID is the last table ID for which the definition was verified. It is valid if verified is set.
	tableID  uint64
	verified bool
	// validUntil is the server's time at which the definition still applied.
	validUntil int64
}

// versionOf returns the version of a definition that is in the model.
func (c *Catalog) versionOf(def *ddl.Table) (*version, error) {
	key := c.server.Fold(def.Name)
	if v := c.tables[key]; v != nil && v.Def == def {
		return v, nil
	}
	t, err := c.build(def)
	if err != nil {
		return nil, err
	}
	c.tables[key] = &version{Table: t}
	return c.tables[key], nil
}

// Known returns a table as the model has it, or nil if its definition is unknown.
func (c *Catalog) Known(n Name) (*Table, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	def := c.model.Table(n)
	if def == nil || def.Unreadable != "" {
		return nil, nil
	}
	v, err := c.versionOf(def)
	if err != nil {
		return nil, err
	}
	return v.Table, nil
}

// Changed returns the tables whose rows a statement of the kind Change may change.
func (c *Catalog) Changed(s *ddl.Statement) []Name {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.model.Changed(s)
}

// InMemory reports whether a table has the engine MEMORY. A table that no longer exists may have had it.
func InMemory(ctx context.Context, q Querier, n Name) (bool, error) {
	engine, err := tableProperty(ctx, q, n, "COALESCE(ENGINE, TABLE_TYPE)")
	return engine == "MEMORY" || engine == "", err
}

// PartitionsHistory reports whether a table is partitioned by SYSTEM_TIME. The partitions that can be dropped from
// such a table have no current rows.
func PartitionsHistory(ctx context.Context, q Querier, n Name) (bool, error) {
	rows, err := queryRows(ctx, q, 1, "SELECT 1 FROM information_schema.PARTITIONS WHERE TABLE_SCHEMA = ? "+
		"AND TABLE_NAME = ? AND PARTITION_METHOD = 'SYSTEM_TIME' LIMIT 1", n.Database, n.Table)
	return len(rows) > 0, err
}

// FirstView returns the first of the names that is a view, or nil. The model has no views, so the server is queried
// for each name that is not a known table.
func (c *Catalog) FirstView(ctx context.Context, q Querier, names []Name) (*Name, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range names {
		if c.model.Table(n) != nil {
			continue
		}
		if kind, err := tableProperty(ctx, q, n, "TABLE_TYPE"); err != nil {
			return nil, err
		} else if kind == "VIEW" {
			return &n, nil
		}
	}
	return nil, nil
}

// Current returns a table as the server has it now, or nil if it does not exist. Where the model agrees with the
// server, the fields are the stream's.
func (c *Catalog) Current(ctx context.Context, q Querier, n Name) (*Table, error) {
	present, err := c.show(ctx, q, n)
	switch {
	case database.NoTable(err):
		return nil, nil
	case err != nil:
		return nil, err
	case present.Unreadable != "":
		return nil, unsupportedTable(present.Table)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	def := c.model.Table(n)
	if def == nil || def.Unreadable != "" || !sameLayout(def, present.Table) ||
		!slices.Equal(def.Key(), present.Key()) {
		return c.build(respelled(present.Table, def))
	}
	v, err := c.versionOf(def)
	if err != nil {
		return nil, err
	}
	return v.Table, nil
}

// sameLayout reports whether the rows of a definition in the model mean the same under the server's definition.
func sameLayout(known, present *ddl.Table) bool {
	return known.RowEnd() == present.RowEnd() &&
		slices.EqualFunc(known.Columns, present.Columns, func(k, p ddl.Column) bool {
			return k.Name == p.Name && (k.Optional || !p.Optional) && sameType(&k, &p)
		})
}

func sameType(known, present *ddl.Column) bool {
	if known.Type != present.Type || !sameCharset(known.Charset, present.Charset) {
		return false
	}
	switch known.Type {
	case ddl.Char, ddl.VarChar, ddl.Bit, ddl.Time, ddl.DateTime, ddl.Timestamp:
		return known.Size() == present.Size()
	case ddl.Decimal:
		return known.Length == present.Length && known.Scale == present.Scale
	case ddl.Enum, ddl.Set:
		return sameLabels(known.Labels, present.Labels)
	}
	return known.Type.IntegerBits() == 0 || known.Unsigned == present.Unsigned
}

func sameLabels(known, present []string) bool {
	return slices.EqualFunc(known, present, func(k, p string) bool { return k == p || printed(k) == p })
}

// sameCharset reports whether text decodes alike in both character sets.
func sameCharset(a, b string) bool { return a == b || ddl.IsUTF8(a) && ddl.IsUTF8(b) }

// printed returns a label as SHOW CREATE TABLE prints it, in utf8mb3.
func printed(label string) string {
	return strings.Map(func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}, label)
}

// respelled returns the server's definition with the spelling of the types in an earlier one, which may be nil.
// The spelling decides some fields: BOOLEAN is a boolean, but the server prints it as TINYINT(1).
func respelled(present, earlier *ddl.Table) *ddl.Table {
	if earlier == nil {
		return present
	}
	t := present.Clone()
	for i := range t.Columns {
		c := &t.Columns[i]
		if k := earlier.Column(c.Name); k >= 0 && sameType(&earlier.Columns[k], c) {
			e := &earlier.Columns[k]
			c.TypeName, c.Length, c.Scale, c.Labels = e.TypeName, e.Length, e.Scale, e.Labels
		}
	}
	return t
}

// ErrUnknownTable is in the chain of the error for a table whose columns cannot be determined.
var ErrUnknownTable = errors.New("the columns cannot be determined")

func tableError(n Name, reason string) error {
	return connectors.ConfigError("%w", fmt.Errorf("table %s: %w: %s", n, ErrUnknownTable, reason))
}

var cureExclude = advice.Edit("Exclude the table.", "table.exclude.list")

// deniedTable returns the error for a table whose definition the user may not read.
func deniedTable(n Name, cause error) error {
	cure := "Run GRANT SELECT ON " + n.Quoted() + " for database.user, and restart the connector."
	return advice.Hinted(tableError(n, cause.Error()+". "+cure), ". "+cure, advice.Permission, advice.Restart(cure),
		cureExclude)
}

// unsupportedTable returns the error for a present definition that the parser cannot read.
func unsupportedTable(t *ddl.Table) error {
	return advice.With(tableError(t.Name, t.Unreadable), advice.SchemaMismatch,
		advice.Restart("Change the part of the definition that the error names, and restart the connector."), cureExclude)
}

// unknownTable returns the error for a table whose definition at the stream's position is lost.
func unknownTable(n Name, reason string) error {
	return advice.With(tableError(n, reason), advice.SchemaMismatch,
		advice.Restart("Restore the schema history if it was lost, and restart the connector. Otherwise stop the "+
			"connector and delete its offsets to take a new snapshot. With binlog_row_metadata=FULL on the server, "+
			"later changes need no history."),
		advice.Edit("Exclude the table, or skip its unreadable rows. Their changes are then lost.",
			"table.exclude.list", "inconsistent.schema.handling.mode"))
}
