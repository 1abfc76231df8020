package jdbc

import (
	"context"

	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/jdbc/internal/sink"
	"github.com/troupeio/troupe/connectors/jdbc/internal/source"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var (
	_ contract.RowSource    = (*SourceConnector)(nil)
	_ contract.VerifiedTask = (*SourceTask)(nil)
	_ contract.RowSink      = (*SinkConnector)(nil)
)

// RowReader serves troupe verify.
func (c *SourceConnector) RowReader(_ rowcheck.Environment, config map[string]string) (rowcheck.Reader, error) {
	s, err := parse(c.sourceDef(), config)
	if err != nil {
		return nil, err
	}
	settings, err := c.sourceConfig(config)
	if err != nil {
		return nil, err
	}
	chosen, err := c.selection(s, settings.Server)
	if err != nil {
		return nil, err
	}
	return source.NewRowReader(settings, func(ctx context.Context) ([]database.Name, error) {
		all, err := settings.Server.Tables(ctx, tableFilter(s))
		return chosen.choose(all), err
	})
}

// RowChecker serves troupe verify.
func (c *SinkConnector) RowChecker(config map[string]string) (rowcheck.Checker, error) {
	s, err := c.sinkConfig(config)
	if err != nil {
		return nil, err
	}
	return sink.NewChecker(s)
}

// RowLocator serves troupe verify.
func (c *SinkConnector) RowLocator(config map[string]string) (rowcheck.Locator, error) {
	s, err := c.sinkConfig(config)
	if err != nil {
		return nil, err
	}
	return sink.NewLocator(s)
}
