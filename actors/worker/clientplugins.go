package worker

import (
	"context"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/clientplugin"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// producerPlugins opens the interceptors and the partitioner of a producer, which close with p. It returns nil if
// none has to run.
func (b *builder) producerPlugins(ctx context.Context, p *parts, props map[string]string,
	settings kafkaprops.Settings) (out *kafkaclient.ProducerPlugins, err error) {
	err = b.openPlugins(ctx, p, kafkaprops.Producer, props, settings.Plugins,
		func(plugins clientplugin.Plugins) connectors.Stopper {
			out = kafkaclient.NewProducerPlugins(plugins, settings.Plugins, settings.BoundedBlock())
			out.CheckTopic = b.guard().check
			return out
		})
	return out, err
}

// consumerPlugins opens the interceptors of a consumer, which close with p. It returns nil if none has to run.
func (b *builder) consumerPlugins(ctx context.Context, p *parts, props map[string]string,
	settings kafkaprops.Settings) (out *kafkaclient.ConsumerPlugins, err error) {
	err = b.openPlugins(ctx, p, kafkaprops.Consumer, props, settings.Plugins,
		func(plugins clientplugin.Plugins) connectors.Stopper {
			out = kafkaclient.NewConsumerPlugins(plugins)
			return plugins
		})
	return out, err
}

// openPlugins opens the plugins that a client's properties name, if any. own returns what p has to stop.
func (b *builder) openPlugins(ctx context.Context, p *parts, kind kafkaprops.Kind, props map[string]string,
	classes kafkaprops.PluginClasses, own func(clientplugin.Plugins) connectors.Stopper) error {
	for _, class := range classes.Skipped {
		if _, warned := b.w.skipped.LoadOrStore(class, true); !warned {
			b.w.Log.Warn("an interceptor is skipped: "+kafkaprops.SkippedText, "class", class)
		}
	}
	running := classes.Running()
	if len(running) == 0 {
		return nil
	}
	what := "creating the producer's interceptor.classes and partitioner.class"
	if kind == kafkaprops.Consumer {
		what = "creating the consumer's interceptor.classes"
	}
	if b.w.ClientPlugins == nil {
		return configurationError(what, clientplugin.NotFound(running[0]))
	}
	stage := &connectors.Stage{}
	p.stages = append(p.stages, stage)
	_, err := stage.Share(kind, func() (connectors.Stopper, error) {
		plugins, err := b.w.ClientPlugins.Open(ctx, clientplugin.Spec{Consumer: kind == kafkaprops.Consumer,
			Interceptors: classes.Interceptors, Partitioner: classes.Partitioner, Props: props,
			Task: b.id.String(), Connector: p.config, Location: b.plugin.Location, Log: b.common.Log})
		if err != nil {
			return nil, configurationError(what, err)
		}
		return own(plugins), nil
	})
	return err
}
