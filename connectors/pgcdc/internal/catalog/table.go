package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/column"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/pgoutput"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// Table converts the rows of one version of a table. It is not safe for concurrent use; see [Table.Clone].
type Table struct {
	OID uint32
	// Core is replaced when a row contradicts the catalog, so read it after converting the row.
	Core *cdc.Table
	// Unique has the columns that identify a row: those of the primary key or of a NOT NULL unique index, or nil.
	Unique []int
	// Deferrable reports whether the stream's changes must pass [TakenKeys].
	Deferrable bool

	catalog    *Catalog
	id         cdc.TableID
	present    *presentTable // nil if the table was dropped
	first      bool          // it belongs to the first snapshot
	key        []int
	attributes []attribute
	fields     []field // by column
	appended   int     // the number of generated columns that follow the stream's own
	omitted    []cdc.Omission
	exact      *exactTable // nil unless the connector sends definitions

	sentPlaceholder, sentNull bool
}

// HasRowFilter reports whether the publication has a row filter for the table.
func (t *Table) HasRowFilter() bool { return t.present != nil && t.present.rowFilter }

// field is what the conversion of a value needs.
type field struct {
	convert  column.Func // nil if no record has the column
	required bool
}

// Clone returns a table for another goroutine.
func (t *Table) Clone() *Table {
	c := *t
	return &c
}

func (t *Table) init(ctx context.Context, q Querier) error {
	oids := make([]uint32, len(t.attributes))
	for i, a := range t.attributes {
		oids[i] = a.typeOID
	}
	types, err := queryTypes(ctx, q, oids)
	if err == nil && t.catalog.run.Settings.SendsDefinitions() {
		t.exact, err = t.queryExact(ctx, q, oids)
	}
	if err != nil {
		return err
	}
	var risks []connectors.Finding
	for i := range t.attributes {
		a := &t.attributes[i]
		if a.typ = types[a.typeOID]; a.typ == nil {
			name := t.id.String() + "." + a.name
			risks = append(risks, connectors.Finding{Code: finding.ColumnInexact, Subject: name,
				Message: "The values of " + name + " are written as strings, because its type was dropped later.",
				Cure:    advice.Outside("Let consumers accept strings in this field until the stream has caught up.")})
			a.modifier = -1
			a.typ = &column.Type{Name: "text", Schema: "pg_catalog", Kind: 'b', BuiltIn: true, Varlena: true}
		}
	}
	connectors.SetRisks(t.catalog.run.Task, "types of "+t.id.String(), risks)
	return t.build()
}

// build derives Core and the fields from the attributes.
func (t *Table) build() error {
	columns, fields := make([]cdc.Column, len(t.attributes)), make([]field, len(t.attributes))
	for i, a := range t.attributes {
		converter := column.New(a.typ, a.modifier, &t.catalog.options)
		c := cdc.Column{Name: a.name, TypeName: t.catalog.options.TypeName(a.typ, a.expression), HasLength: true,
			HasScale: true, Text: converter.Text, Zero: converter.Zero, Unavailable: converter.Unavailable,
			Unsupported: converter.Schema == nil && !converter.Unknown, Unlogged: a.unlogged,
			Hidden: a.unlisted || a.unlogged && !t.first && !t.catalog.reselects(a)}
		c.Length, c.Scale = column.Size(a.typ, a.modifier)
		if t.first && a.typ.Name == "numeric" && c.Length == column.UnboundedNumeric { // as in Debezium's snapshot
			c.Length, c.HasScale = 0, false
		}
		if t.catalog.publication != "" && !t.catalog.columns.Allows(t.id.String()+"."+a.name) {
			a.notNull, a.expression = false, "" // as in the keys of Debezium's stream
		}
		if s := converter.Schema; s != nil {
			c.Schema = s.With(s.Optional() || !a.notNull, converter.Default(a.expression))
			fields[i] = field{converter.Convert, !c.Schema.Optional()}
		}
		columns[i] = c
	}
	core, err := t.catalog.run.Table(cdc.Definition{ID: t.id, Columns: columns, Key: t.key, Omitted: t.omitted,
		Exact: t.exact.definition(t.attributes)})
	if err != nil {
		return err
	}
	for i := range fields {
		if !core.Needs(i) {
			fields[i] = field{}
		}
	}
	t.Core, t.fields = core, fields
	return nil
}

// amend changes a column and builds the table again. Clones keep their own version.
func (t *Table) amend(i int, change func(a *attribute)) error {
	t.attributes = slices.Clone(t.attributes)
	change(&t.attributes[i])
	return t.build()
}

func (t *Table) makeOptional(i int) error {
	return t.amend(i, func(a *attribute) { a.notNull = false })
}

// Row converts a row of a snapshot. It has a cell for each column, and ignores those that Core does not need.
func (t *Table) Row(a *cdc.Arena, cells []pgoutput.Cell) ([]data.Value, error) {
	return t.row(a, cells, false)
}

// KeyRow converts a row in which only the key's columns have values.
func (t *Table) KeyRow(cells []pgoutput.Cell) ([]data.Value, error) {
	return t.row(new(cdc.Arena), cells, true)
}

// row converts a tuple. With keyOnly, only the identity's columns have values.
func (t *Table) row(a *cdc.Arena, cells []pgoutput.Cell, keyOnly bool) ([]data.Value, error) {
	if len(cells) != len(t.fields) {
		return nil, data.Errorf("a row of %s has %d columns instead of %d", t.id, len(cells), len(t.fields))
	}
	row := a.Values(len(cells))
	for i := range cells {
		f, cell := &t.fields[i], &cells[i]
		var err error
		switch {
		case f.convert == nil:
		case cell.Kind == 't':
			if row[i], err = f.convert(a, cell.Text); err != nil {
				row[i], err = t.failed(a, i, cell.Text, err)
			}
		case cell.Kind == 'u':
			row[i], err = t.unavailable(i)
		case f.required && !keyOnly: // the column became NOT NULL later
			err = t.makeOptional(i)
		}
		if err != nil {
			return nil, err
		}
	}
	return row, nil
}

// failed handles the error of a conversion.
func (t *Table) failed(a *cdc.Arena, i int, text []byte, err error) (data.Value, error) {
	for {
		var unknown *column.NewLabelError
		if !errors.As(err, &unknown) {
			return t.Core.ConversionFailed(i, err)
		}
		if err := t.amend(i, func(a *attribute) { a.typ = a.typ.WithLabel(unknown.Label) }); err != nil {
			return data.Null, err
		}
		var v data.Value
		if v, err = t.fields[i].convert(a, text); err == nil {
			return v, nil
		}
	}
}

// unavailable returns the value for an unchanged TOAST value.
func (t *Table) unavailable(i int) (data.Value, error) {
	c := &t.Core.Columns[i]
	if c.Unlogged {
		return data.Null, nil // Complete has reported the loss
	}
	if c.Unavailable.IsNull() {
		return data.Null, data.Errorf("a row of %s omits the column %s, which cannot be TOASTed", t.id, c.Name)
	}
	if t.fields[i].required && t.Core.LacksPlaceholder(i) { // the emitter will write null
		if err := t.makeOptional(i); err != nil {
			return data.Null, err
		}
	}
	return t.Core.Columns[i].Unavailable, nil
}

// Change sets the table and the rows of a change from its tuples. oldKind is 0 without an old tuple, 'K' for one with
// only the identity's columns, and 'O' for a whole one. The cells must remain valid until the change is emitted.
// Call [Table.Complete] first.
func (t *Table) Change(a *cdc.Arena, c *cdc.Change, oldKind byte, old, next []pgoutput.Cell) (err error) {
	c.Before, c.After, c.KeyUnknown = nil, nil, false
	if oldKind == 0 {
		old = nil
	}
	if c.Op == cdc.Delete {
		next = nil
	}
	t.catalog.changed, t.catalog.old, t.catalog.next = t, old, next
	keyOnly := t.keyOnly(oldKind)
	if oldKind != 0 {
		if c.Before, err = t.row(a, old, keyOnly); err != nil {
			return err
		}
	}
	if c.Op != cdc.Delete {
		if c.After, err = t.row(a, next, false); err != nil {
			return err
		}
	}
	c.Table = t.Core
	if keyOnly {
		return t.checkOldKey(c, old)
	}
	return nil
}

// keyOnly reports whether an old tuple may have only the identity's columns.
func (t *Table) keyOnly(oldKind byte) bool {
	return oldKind == 'K' || oldKind != 0 && t.present != nil && t.present.partialOldRows
}

// checkOldKey handles an old row that lacks a column of the record's key. It checks the cells, because a partition
// can have another identity than the Relation message of its partitioned table shows.
func (t *Table) checkOldKey(c *cdc.Change, old []pgoutput.Cell) error {
	for _, i := range t.Core.Key {
		switch {
		case old[i].Kind != 'n':
		case c.Op == cdc.Update:
			c.Before, c.KeyUnknown = nil, true
		case t.attributes[i].notNull && !t.catalog.run.Settings.Skips(cdc.Delete):
			const hint = "; set message.key.columns to the identity's columns"
			return advice.Hinted(data.Errorf("a delete from %s lacks the key column %s, which is not part of its "+
				"replica identity, or of its partition's"+hint, t.id, t.attributes[i].name), hint,
				advice.Configuration, advice.Edit("Use the columns of the replica identity as the key. To keep the "+
					"present key for later deletes, set the table's REPLICA IDENTITY to FULL.", "message.key.columns"),
				advice.Edit("FULL does not repair a delete that is already logged. If consumers need no deletes, as "+
					"with an outbox, add d to skipped.operations.", "skipped.operations"))
		}
	}
	return nil
}

// Cell returns a column of the change that is being emitted, as the server sent it. With old it prefers the old tuple.
func (c *Catalog) Cell(old bool, column int) pgoutput.Cell {
	if old && c.old != nil || c.next == nil {
		return c.old[column]
	}
	return c.next[column]
}
