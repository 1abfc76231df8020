package copied

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// Plan returns the state of the copies of tables. It changes nothing.
func Plan(ctx context.Context, client *catalog.Client, c *settings.Config, tables []tablecopy.Table,
) (plan tablecopy.Plan, err error) {
	if err := client.Check(ctx); err != nil {
		return plan, err
	}
	parts := make([]tablecopy.Plan, len(tables))
	err = table.Each(ctx, len(tables), func(ctx context.Context, i int) (err error) {
		parts[i], err = planTable(ctx, client, c, &tables[i])
		return err
	})
	for _, p := range parts {
		plan.Tables, plan.DDL = append(plan.Tables, p.Tables...), append(plan.DDL, p.DDL...)
		plan.Problems = append(plan.Problems, p.Problems...)
	}
	return plan, err
}

func planTable(ctx context.Context, client *catalog.Client, c *settings.Config, from *tablecopy.Table,
) (plan tablecopy.Plan, _ error) {
	source := Source{from.Schema, from.Name}
	own := c.Table(source.Target(c))
	if err := settings.CheckName(own.Name); err != nil {
		return plan, fmt.Errorf("the copy of %q: %w", source, err)
	}
	plan.Tables = []tablecopy.TargetTable{{Name: own.Name, Empty: "DROP TABLE " + own.Name + ";"}}
	t, err := client.Load(ctx, own.Name)
	if catalog.IsNotFound(err) {
		schema, _, err := design(own, &from.Definition)
		plan.DDL = []string{describe(own.Name, schema)}
		return plan, err
	} else if err == nil {
		err = cmp.Or(t.Writable(own.Branch), t.CheckStorage())
	}
	if err != nil {
		return plan, fmt.Errorf("the table %s: %w", own.Name, err)
	}
	plan.Tables[0].Exists = true
	if problem := source.Conflict(t); problem != nil {
		plan.Problems = []tablecopy.Problem{*problem}
	} else if head := t.Head(own.Branch); head != nil {
		plan.Tables[0].HasRows = head.Summary["total-records"] != "0"
	}
	return plan, nil
}

// describe returns a new table as SQL, for people. The catalog takes no SQL.
func describe(name string, s *meta.Schema) string {
	columns := make([]string, len(s.Fields))
	for i, f := range s.Fields {
		if columns[i] = "\n  " + f.Name + " " + f.Type.String(); f.Required {
			columns[i] += " NOT NULL"
		}
	}
	return "CREATE TABLE " + name + " (" + strings.Join(columns, ",") + "\n)"
}

// CreateMissing creates the copies that do not exist.
func CreateMissing(ctx context.Context, client *catalog.Client, c *settings.Config, tables []tablecopy.Table) error {
	create := func(ctx context.Context, t *tablecopy.Table) error {
		source := Source{t.Schema, t.Name}
		_, err := client.Load(ctx, source.Target(c))
		if catalog.IsNotFound(err) {
			err = source.Create(ctx, client, c, &t.Definition)
		}
		if err != nil && !catalog.IsConflict(err) { // a running task may have created it
			return fmt.Errorf("the table %s: %w", source.Target(c), err)
		}
		return nil
	}
	if len(tables) == 0 {
		return nil
	}
	// Some catalogs fail concurrent requests to create a namespace.
	if err := create(ctx, &tables[0]); err != nil {
		return err
	}
	return table.Each(ctx, len(tables)-1, func(ctx context.Context, i int) error { return create(ctx, &tables[i+1]) })
}
