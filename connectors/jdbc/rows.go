package jdbc

import (
	"github.com/troupeio/troupe/connectors/jdbc/internal/sink"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var _ contract.RowSink = (*SinkConnector)(nil)

// RowChecker serves troupe verify.
func (c *SinkConnector) RowChecker(config map[string]string) (rowcheck.Checker, error) {
	s, err := c.sinkConfig(config)
	if err != nil {
		return nil, err
	}
	return sink.NewChecker(s)
}
