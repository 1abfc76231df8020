// Package catalog describes captured tables from PostgreSQL's catalog, and converts their rows.
//
// The catalog shows the present, while a Relation message shows a table as it was. So names, types and the default
// identity's key come from the message, and only nullability, defaults and the key's order from the catalog.
package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/column"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/pgoutput"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// ErrNoTable reports that a table does not exist.
var ErrNoTable = errors.New("the table no longer exists")

// Keys returns the settings that affect only PostgreSQL's column types.
func Keys() []configdef.Key {
	return []configdef.Key{
		{Name: "hstore.handling.mode", Type: configdef.String, Default: "json", Importance: configdef.Low,
			Group: "CONNECTOR", Order: 30, Validator: cdc.OneOf([]string{"json", "map"}),
			Doc: "Form of hstore columns: a string of JSON, or a map."},
		{Name: "interval.handling.mode", Type: configdef.String, Default: "numeric", Importance: configdef.Low,
			Group: "CONNECTOR", Order: 31, Validator: cdc.OneOf([]string{"numeric", "string"}),
			Doc: "Form of interval columns: microseconds, with months of 30.4375 days, or an exact ISO 8601 string."},
		{Name: "money.fraction.digits", Type: configdef.Short, Default: 2, Importance: configdef.Low,
			Group: "CONNECTOR", Order: 32, Validator: configdef.Between(0, 1000),
			Doc: "Scale of the fields of money columns."},
		{Name: "include.unknown.datatypes", Type: configdef.Boolean, Default: false, Importance: configdef.Medium,
			Group: "CONNECTOR", Order: 33,
			Doc: "Writes columns of unsupported types as the bytes of their text, instead of omitting them."},
	}
}

// Querier is a connection or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Catalog builds the tables of one connection. Relation and Load are safe for concurrent use.
type Catalog struct {
	run     *cdc.Run
	options column.Options
	columns cdc.Filter

	// The change that the stream is emitting. Owned by the holder of the emitter.
	changed   *Table
	old, next []pgoutput.Cell
}

// New returns a catalog. It does not query the database.
func New(r *cdc.Run) *Catalog {
	s := r.Settings
	return &Catalog{run: r, columns: s.Filter("column.include.list", "column.exclude.list"), options: column.Options{
		Release: s.Release, Decimal: s.Decimal, Binary: s.Binary, Time: s.Time, Placeholder: s.Placeholder,
		HstoreMap:      s.Mode("hstore.handling.mode") == "map",
		IntervalString: s.Mode("interval.handling.mode") == "string",
		Unknown:        s.Values.Bool("include.unknown.datatypes"),
		MoneyDigits:    int32(s.Values.Int("money.fraction.digits")),
	}}
}

// Load returns a table as q sees it, with its generated columns.
func (c *Catalog) Load(ctx context.Context, q Querier, oid uint32) (*Table, error) {
	present, err := queryTable(ctx, q, oid)
	if err != nil {
		return nil, err
	}
	if present == nil {
		return nil, ErrNoTable
	}
	t := &Table{OID: oid, catalog: c, id: present.id, present: present, attributes: present.attributes,
		key: keyOf(present.attributes)}
	if present.hasPrimaryKey {
		t.PrimaryKey = t.key
	}
	return t, t.init(ctx, q)
}

// Relation returns the table that a Relation message describes.
func (c *Catalog) Relation(ctx context.Context, q Querier, r pgoutput.Relation) (*Table, error) {
	present, err := queryTable(ctx, q, r.OID)
	if err != nil {
		return nil, err
	}
	t := &Table{OID: r.OID, catalog: c, id: cdc.TableID{Schema: r.Schema, Name: r.Name}, present: present,
		streamed: true}
	var known []attribute
	if present != nil {
		known = present.attributes
	}
	t.attributes = reconcile(r, known)
	t.key = keyOf(t.attributes)
	identity := identityOf(r, t.attributes)
	complete := len(t.key) == len(keyOf(known))
	reason := "it has neither a primary key nor a unique index"
	generated := present.generatedKey(r)
	switch {
	case generated != "":
		t.key = nil
	case r.Identity == 'd' && identity != nil:
		t.key, t.PrimaryKey = identity, identity
	case !complete || present == nil: // a part of a key does not identify a row
		t.key = identity
		reason = "its key is unknown: it was changed or dropped later, or its key columns are not published"
	case present.hasPrimaryKey:
		t.PrimaryKey = t.key
	}
	check := "key of " + t.id.String()
	if err := t.init(ctx, q); err != nil || len(t.Core.Key) > 0 {
		connectors.SetRisks(c.run.Task, check, nil)
		return t, err
	}
	if generated != "" {
		cure := advice.Edit("Set message.key.columns to columns that identify a row and are not generated, or "+
			"exclude the table.", "message.key.columns", "table.exclude.list")
		return nil, advice.Hinted(connectors.ConfigError("the server does not stream the generated key column %s, so "+
			"different rows would share a key. %s", generated, cure.Text), ". "+cure.Text, advice.Configuration, cure)
	}
	connectors.SetRisks(c.run.Task, check, []connectors.Finding{{Code: finding.UnsafeKey, Subject: t.id.String(),
		Message: "The records of " + t.id.String() + " have no key, because " + reason + ".",
		Cure:    advice.Edit("Add a primary key, or name a key in message.key.columns.", "message.key.columns")}})
	return t, nil
}

// generatedKey returns a generated column of the primary key or the identity's index that r lacks, or "". t may be nil.
func (t *presentTable) generatedKey(r pgoutput.Relation) string {
	if t == nil || !t.hasPrimaryKey && !t.keyIsIdentity {
		return ""
	}
	for _, a := range t.attributes {
		if a.keyOrder > 0 && a.generated && !hasColumn(r, a.name) {
			return a.name
		}
	}
	return ""
}

func hasColumn(r pgoutput.Relation, name string) bool {
	return slices.ContainsFunc(r.Columns, func(c pgoutput.RelationColumn) bool { return c.Name == name })
}

// reconcile returns the columns of a Relation message with what the catalog knows about them.
func reconcile(r pgoutput.Relation, known []attribute) []attribute {
	streamed := slices.DeleteFunc(slices.Clone(known), func(a attribute) bool { return a.generated })
	out := make([]attribute, len(r.Columns))
	for i, c := range r.Columns {
		a := &out[i]
		if j := slices.IndexFunc(known, func(a attribute) bool { return a.name == c.Name }); j >= 0 {
			*a = known[j]
		} else if len(streamed) == len(out) && streamed[i].typeOID == c.Type && !hasColumn(r, streamed[i].name) {
			*a = streamed[i] // renamed later
		}
		a.name, a.typeOID, a.modifier, a.identity = c.Name, c.Type, c.Modifier, c.Identity
		a.notNull = a.notNull || c.Identity && r.Identity != 'f' // the columns of an identity index are NOT NULL
	}
	return out
}

// keyOf returns the columns of the catalog's key, in its order.
func keyOf(attributes []attribute) []int {
	return sortedColumns(attributes, func(a *attribute) bool { return a.keyOrder > 0 })
}

// identityOf returns the columns of the index that is the replica identity, or nil.
func identityOf(r pgoutput.Relation, attributes []attribute) []int {
	return sortedColumns(attributes, func(a *attribute) bool { return a.identity && r.Identity != 'f' })
}

// sortedColumns returns the selected columns. They have the order of the catalog's key if they all belong to it.
func sortedColumns(attributes []attribute, selected func(*attribute) bool) (columns []int) {
	inKey := true
	for i := range attributes {
		if selected(&attributes[i]) {
			columns, inKey = append(columns, i), inKey && attributes[i].keyOrder > 0
		}
	}
	if inKey {
		slices.SortFunc(columns, func(a, b int) int { return attributes[a].keyOrder - attributes[b].keyOrder })
	}
	return columns
}
