// Package heartbeat is MirrorHeartbeatConnector.
package heartbeat

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	activity             = "emit.heartbeats"
	sourceKey, targetKey = "sourceClusterAlias", "targetClusterAlias"
)

type connector struct{ flow.Connector }

// NewConnector returns a connector that is not started.
func NewConnector() connectors.Connector {
	return &connector{flow.Connector{Def: flow.HeartbeatDef, PartitionKeys: []string{sourceKey, targetKey}}}
}

// TaskConfigs implements [connectors.Connector]. A disabled flow has a task too: its heartbeats reach the source of
// the reverse flow.
func (c *connector) TaskConfigs(context.Context, int) ([]map[string]string, error) {
	if c.Settings.Interval(activity) == 0 {
		return nil, nil
	}
	return keydef.Copies(c.Settings.Originals(), 1), nil
}

// Task writes a heartbeat at each interval.
type Task struct {
	flow.Task
	settings  *flow.Settings
	target    *flow.Cluster // nil once the topic exists
	partition *data.MapValue
	due       time.Time
}

// Start implements [connectors.SourceTask].
func (t *Task) Start(_ context.Context, tc connectors.SourceTaskContext, config map[string]string) (err error) {
	if t.settings, err = flow.Parse(flow.HeartbeatDef(), config); err != nil {
		return err
	}
	t.partition = data.NewStringMap(sourceKey, data.OfString(t.settings.SourceAlias),
		targetKey, data.OfString(t.settings.TargetAlias))
	t.CheckConverters(tc, "key.converter", "value.converter")
	t.target, err = t.settings.Connect(tc, flow.Target)
	return err
}

// Poll implements [connectors.SourceTask].
func (t *Task) Poll(ctx context.Context) ([]data.Record, error) {
	if err := t.createTopic(ctx); err != nil {
		return nil, err
	}
	if !retry.Sleep(ctx, time.Until(t.due)) {
		return nil, ctx.Err()
	}
	now := time.Now()
	t.due = now.Add(t.settings.Interval(activity))
	key := kbin.AppendString(kbin.AppendString(nil, t.settings.SourceAlias), t.settings.TargetAlias)
	value := kbin.AppendInt64(kbin.AppendInt16(nil, 0), now.UnixMilli())
	return []data.Record{flow.InternalRecord(t.partition, flow.Heartbeats, key, value, now)}, nil
}

// createTopic does not compare the cluster IDs: heartbeats are often sent to the source by a producer override.
func (t *Task) createTopic(ctx context.Context) error {
	if t.target == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.settings.Timeout())
	defer cancel()
	err := t.target.EnsureInternal(ctx, flow.Heartbeats, "heartbeats.topic.replication.factor")
	if err == nil {
		t.target.Close()
		t.target = nil
	}
	return err
}

// Stop implements [connectors.SourceTask].
func (t *Task) Stop(context.Context) error {
	t.target.Close()
	return nil
}
