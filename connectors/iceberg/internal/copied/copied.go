// Package copied creates and migrates the Iceberg tables of a database copy from the source's table definitions.
//
// A table follows the definition of each record, also an old one that the source repeats after a crash. That needs no
// stored history, because the source sends all rows again after each migration. The required columns are the key.
package copied

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// sourceProperty is the table property that names the source's table. A copy changes no table without it.
const sourceProperty = "troupe.copy.source"

// Source names a table of the source. MySQL's schema is the database.
type Source struct{ Schema, Name string }

func (s Source) String() string { return s.Schema + "." + s.Name }

// Target returns the name of the table's copy.
func (s Source) Target(c *settings.Config) string {
	plain := strings.NewReplacer(".", "_", "/", "_").Replace
	return strings.NewReplacer("${source.schema}", plain(s.Schema), "${source.table}", plain(s.Name)).
		Replace(c.TableFormat)
}

// Conflict returns the reason why a table must not get the source's rows, or nil.
func (s Source) Conflict(t *catalog.Table) *tablecopy.Problem {
	if t.Properties[sourceProperty] == s.String() {
		return nil
	}
	return &tablecopy.Problem{Message: fmt.Sprintf("The table %s is not a copy of %s.", t.Name, s),
		Fix: "Rename or drop it, or copy to another namespace."}
}

// Create creates the table's copy.
func (s Source) Create(ctx context.Context, client *catalog.Client, c *settings.Config, d *tablecopy.Definition) error {
	schema, spec, err := design(c.Table(s.Target(c)), d)
	if err != nil {
		return err
	}
	properties := catalog.Merge(c.Create, map[string]string{sourceProperty: s.String()})
	return client.Create(ctx, s.Target(c), schema, spec, properties)
}

// design returns the schema and the partitioning of a new table.
func design(t settings.Table, d *tablecopy.Definition) (*meta.Schema, meta.Spec, error) {
	schema := Migrate(meta.Schema{}, 0, d).Schema
	spec, err := meta.NewSpec(&schema, t.PartitionBy)
	if err != nil {
		err = connectors.ConfigError("the partition-by of %s is invalid: %v", t.Name, err)
	}
	return &schema, spec, err
}

// Migration is a schema that was adapted to a definition.
type Migration struct {
	Schema       meta.Schema // has one column for each of the definition's, in the same order
	LastColumnID int
	Changed      bool
	// Rekeyed reports whether the existing rows lack the new key.
	Rekeyed bool
}

// Migrate adds, widens and drops columns. It replaces a column whose type Iceberg cannot promote.
func Migrate(base meta.Schema, lastColumnID int, d *tablecopy.Definition) Migration {
	m := Migration{Schema: meta.Schema{ID: base.ID}, LastColumnID: lastColumnID}
	unused := make(map[string]meta.Field, len(base.Fields))
	for _, f := range base.Fields {
		unused[f.Name] = f
	}
	for i, c := range d.Columns {
		want, isKey, f := typeOf(d, c), slices.Contains(d.Key, i), unused[c.Name]
		switch {
		case promotes(want, f.Type):
			delete(unused, c.Name)
		case promotes(f.Type, want):
			delete(unused, c.Name)
			f.Type, m.Changed = want, true
		default:
			m.LastColumnID++
			f, m.Changed = meta.Field{ID: m.LastColumnID, Name: c.Name, Type: want}, true
		}
		m.Rekeyed, f.Required = m.Rekeyed || f.Required != isKey, isKey
		m.Schema.Fields = append(m.Schema.Fields, f)
	}
	for _, f := range unused {
		m.Rekeyed = m.Rekeyed || f.Required
	}
	m.Changed = m.Changed || m.Rekeyed || len(unused) > 0
	return m
}
