package iceberg

import (
	"context"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/copied"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/takeover"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// The methods that serve troupe copy, troupe verify and troupe doctor.
var (
	_ tablecopy.Target   = (*connector)(nil)
	_ contract.RowSink   = (*connector)(nil)
	_ contract.Successor = (*connector)(nil)
)

func withCatalog(config map[string]string, use func(*catalog.Client, *settings.Config) error) error {
	c, err := settings.Parse(config)
	if err != nil {
		return err
	}
	client, err := catalog.New(c.Catalog)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client, c)
}

// CheckTarget implements [tablecopy.Target].
func (*connector) CheckTarget(ctx context.Context, config map[string]string, tables []tablecopy.Table,
) (plan tablecopy.Plan, err error) {
	err = withCatalog(config, func(client *catalog.Client, c *settings.Config) (err error) {
		plan, err = copied.Plan(ctx, client, c, tables)
		return err
	})
	return plan, err
}

// CreateTables implements [tablecopy.Target].
func (*connector) CreateTables(ctx context.Context, config map[string]string, tables []tablecopy.Table) error {
	return withCatalog(config, func(client *catalog.Client, c *settings.Config) error {
		return copied.CreateMissing(ctx, client, c, tables)
	})
}

// RowChecker implements [contract.RowSink].
func (*connector) RowChecker(map[string]string) (rowcheck.Checker, error) {
	return nil, unverifiable()
}

// RowLocator implements [contract.RowSink].
func (*connector) RowLocator(map[string]string) (rowcheck.Locator, error) {
	return nil, unverifiable()
}

func unverifiable() error {
	return rowcheck.Refuse("troupe verify cannot read Iceberg tables, because a catalog offers no lookup " +
		"of rows by key; compare them with a query engine")
}

// CheckTakeover implements [contract.Successor].
func (*connector) CheckTakeover(ctx context.Context, config, connection map[string]string) error {
	return withCatalog(config, func(client *catalog.Client, c *settings.Config) error {
		return takeover.Check(ctx, c, client, connection)
	})
}
