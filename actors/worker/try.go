package worker

import (
	"context"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Try creates and configures the transforms, predicates, converters and client plugins of a connector as its task
// would, and closes them again. It creates no task and no Kafka client, and handles no record.
func Try(ctx context.Context, c Config, name string, config map[string]string) error {
	b := trialBuilder(c, name, config)
	p, err := b.shared(ctx)
	if err != nil {
		return err
	}
	defer b.giveUp(p)
	for kind, props := range ClientProps(c.Props, p.config, b.plugin.Kind) {
		settings := kafkaprops.Settings{Plugins: kafkaprops.PluginsOf(kind, props)}
		if kind == kafkaprops.Consumer {
			_, err = b.consumerPlugins(ctx, p, props, settings)
		} else {
			_, err = b.producerPlugins(ctx, p, props, settings)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trialBuilder returns a builder whose parts belong to no task.
func trialBuilder(c Config, name string, config map[string]string) *builder {
	id := connectors.TaskID{Connector: name}
	info := &TaskInfo{ID: id, Metrics: &stats.Metrics{}, History: &stats.History{}}
	b := &builder{w: &Worker{Config: c, send: func(any) {}}, id: id, want: WantedTask{Connector: config}, info: info,
		common: task.Common{ID: id, Log: c.Log, Grace: c.Grace, Throttle: flow.NewThrottle()}}
	b.plugin, _ = c.Registry.Choose(connectors.ConnectorChoice(config)) // shared reports a missing one
	return b
}

// ClientProps returns the properties of the producer and the consumer that a connector's tasks have.
func ClientProps(worker, config map[string]string, kind connectors.Kind) map[kafkaprops.Kind]map[string]string {
	const clientID = "doctor"
	out := make(map[kafkaprops.Kind]map[string]string)
	if kind == connectors.SourceKind || commonconfig.Parse(config).DeadLetters.Topic != "" {
		out[kafkaprops.Producer] = kafkaprops.ProducerProps(worker, config, clientID)
	}
	if kind == connectors.SinkKind {
		out[kafkaprops.Consumer] = kafkaprops.ConsumerProps(worker, config, config["name"], clientID)
	}
	return out
}
