package jdbc

import (
	"context"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/jdbc/internal/sink"
)

// SinkConnector plans as many equal tasks as there may be.
type SinkConnector struct {
	vendor
	config map[string]string
}

// Start checks the settings.
func (c *SinkConnector) Start(_ context.Context, cc connectors.ConnectorContext, config map[string]string) error {
	s, err := c.sinkConfig(config)
	if err != nil {
		return err
	}
	for _, text := range s.Server.Warnings {
		cc.Log().Warn(text)
	}
	c.config = config
	return nil
}

// TaskConfigs returns the connector's configuration for each task.
func (c *SinkConnector) TaskConfigs(_ context.Context, maxTasks int) ([]map[string]string, error) {
	return keydef.Copies(c.config, maxTasks), nil
}

// Stop does nothing.
func (c *SinkConnector) Stop(context.Context) error { return nil }

// AlterSinkOffsets also sets the offsets that the tasks keep in the database, if they do.
func (c *SinkConnector) AlterSinkOffsets(ctx context.Context, config map[string]string, offsets map[connectors.TopicPartition]*int64) (bool, error) {
	if config[offsetsKey] == "" {
		return true, nil
	}
	s, err := c.sinkConfig(config)
	if err != nil {
		return false, err
	}
	return true, sink.AlterOffsets(ctx, s, offsets)
}

// ResetSinkOffsets forgets the offsets that the tasks keep in the database, if they do.
func (c *SinkConnector) ResetSinkOffsets(ctx context.Context, config map[string]string) error {
	if config[offsetsKey] == "" {
		return nil
	}
	s, err := c.sinkConfig(config)
	if err != nil {
		return err
	}
	return sink.ResetOffsets(ctx, s)
}

// SinkTask writes records to tables.
type SinkTask struct {
	vendor
	*sink.Task
}

// Start reads the settings and starts writing.
func (t *SinkTask) Start(ctx context.Context, tc connectors.SinkTaskContext, config map[string]string) error {
	c, err := t.sinkConfig(config)
	if err != nil {
		return err
	}
	t.Task, err = sink.Start(ctx, tc, c)
	return err
}

// Stop closes the connections, if there are any.
func (t *SinkTask) Stop(ctx context.Context) error {
	if t.Task == nil {
		return nil
	}
	return t.Task.Stop(ctx)
}
