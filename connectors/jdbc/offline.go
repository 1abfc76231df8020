package jdbc

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

var (
	_, _ contract.OfflineValidator = (*SourceConnector)(nil), (*SinkConnector)(nil)
	_, _ contract.Warner           = (*SourceConnector)(nil), (*SinkConnector)(nil)
	_    connectors.RiskAssessor   = (*SourceConnector)(nil)
)

// ValidateOffline is [SourceConnector.Validate] without the checks that need the database.
func (c *SourceConnector) ValidateOffline(config map[string]string) map[string][]string {
	out := findings{}
	s, err := readable(c.sourceDef(), config)
	if err != nil {
		return out // the definition reports this itself
	}
	for _, e := range c.sourceProblems(s) {
		out.add(e.Name, "%s", e.Message)
	}
	if s.String(urlKey) != "" {
		if _, err := c.vendor.server(s, false); err != nil {
			out.note(err, urlKey)
		}
	}
	return out
}

// ValidateOffline is [SinkConnector.Validate] without the checks that need the database.
func (c *SinkConnector) ValidateOffline(config map[string]string) map[string][]string {
	out := findings{}
	c.checkSettings(config, out)
	return out
}

// Warnings returns what the connector logs about a valid configuration when it starts. Each warning begins with the
// name of its setting. It does not connect to the database.
func (c *SourceConnector) Warnings(config map[string]string) []string {
	s, err := parse(c.sourceDef(), config)
	if err != nil {
		return nil
	}
	server, err := c.vendor.server(s, false)
	if err != nil {
		return nil
	}
	return append(hints(s, server), server.Warnings...)
}

// Risks implements [connectors.RiskAssessor].
func (c *SourceConnector) Risks(config map[string]string) []connectors.Finding {
	s, err := parse(c.sourceDef(), config)
	if err != nil {
		return nil
	}
	server, err := c.vendor.server(s, false)
	if err != nil {
		return nil
	}
	return c.lateRows(s, server)
}

// Warnings is [SourceConnector.Warnings] for the sink.
func (c *SinkConnector) Warnings(config map[string]string) []string {
	s, err := c.sinkConfig(config)
	if err != nil {
		return nil
	}
	return s.Server.Warnings
}
