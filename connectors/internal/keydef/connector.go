package keydef

import (
	"context"
	"maps"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// Connector is a [connectors.Connector] that checks its configuration and gives each task a copy. A connector that
// does more embeds it.
type Connector struct {
	Def func() *configdef.Def

	config map[string]string
}

// Start implements [connectors.Connector].
func (c *Connector) Start(_ context.Context, _ connectors.ConnectorContext, config map[string]string) error {
	_, err := c.Configure(config)
	return err
}

// Configure parses a configuration and keeps it for the tasks. An embedding connector's own Start must call it.
func (c *Connector) Configure(config map[string]string) (*configdef.Values, error) {
	c.config = config
	return Parse(c.Def(), config)
}

// TaskConfigs implements [connectors.Connector].
func (c *Connector) TaskConfigs(_ context.Context, maxTasks int) ([]map[string]string, error) {
	return Copies(c.config, maxTasks), nil
}

// Stop implements [connectors.Connector].
func (*Connector) Stop(context.Context) error { return nil }

// Parse parses a configuration. Its error has the class [connectors.Configuration].
func Parse(def *configdef.Def, config map[string]string) (*configdef.Values, error) {
	v, err := def.Parse(config)
	if err != nil {
		return nil, connectors.ConfigError("%w", err)
	}
	return v, nil
}

// Copies returns n independent copies of config.
func Copies(config map[string]string, n int) []map[string]string {
	configs := make([]map[string]string, n)
	for i := range configs {
		configs[i] = maps.Clone(config)
	}
	return configs
}
