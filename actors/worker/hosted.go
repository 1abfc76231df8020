package worker

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/hosted"
)

// host opens the stages that run in a plugin host, all in the same one, and has the pipeline follow their route. It
// does nothing for a task that is entirely native. chain is nil for converters that write reported records.
func (b *builder) host(
	ctx context.Context, p *parts, chain *pipeline.Chain, c *pipeline.Converters, names *PartNames,
) error {
	task, inHost := b.hostedTask()
	route := &hosted.Route{Sink: chain != nil && chain.Sink, SinkClass: b.plugin.Class}
	route.HostedSink = route.Sink && inHost
	if route.Stages = b.converterStages(p.config, c, route.Sink); route.Sink {
		route.Stages = append(route.Stages, stepStages(p.config, chain.Steps, names)...)
	} else if chain != nil {
		route.Stages = append(stepStages(p.config, chain.Steps, names), route.Stages...)
	}
	first := task
	if i := slices.IndexFunc(route.Stages, func(s hosted.Stage) bool { return s.Hosted() }); first == nil && i >= 0 {
		first = route.Stages[i].Part.(hosted.Member)
	}
	if first == nil {
		return nil
	}
	stage := b.stage(p)
	line := first.NewLine(stage)
	if _, err := stage.Share(line, func() (connectors.Stopper, error) { return line, nil }); err != nil {
		return err
	}
	added := make(map[hosted.Member]bool) // transforms can have the same predicate
	for _, s := range route.Stages {
		if m, ok := s.Part.(hosted.Member); ok && !added[m] {
			added[m] = true
			if err := line.Add(ctx, m, s.Alias); err != nil {
				return configurationError(settingOf(s), b.withAlternative(err, p.config, s))
			}
		}
	}
	pipeline.Host(line, route, chain, c)
	return line.SetRoute(ctx, route)
}

// withAlternative adds to the error of a hosted transform that a native class could run in its place.
func (b *builder) withAlternative(err error, config map[string]string, s hosted.Stage) error {
	if s.Kind != hosted.Transform {
		return err
	}
	choice := connectors.PartChoice(config, settingOf(s)+".type", connectors.TransformationKind)
	if text := b.w.Registry.Explain(choice); text != "" {
		return fmt.Errorf("%w. %s", err, text)
	}
	return err
}

// hostedTask returns a task of the connector, which is never started, if its tasks run in a plugin host.
func (b *builder) hostedTask() (m hosted.Member, ok bool) {
	switch {
	case b.plugin.Location == "":
	case b.plugin.Kind == connectors.SinkKind:
		m, ok = b.plugin.NewSinkTask().(hosted.Member)
	default:
		m, ok = b.plugin.NewSourceTask().(hosted.Member)
	}
	return m, ok
}

var converterKeys = map[hosted.Kind]string{
	hosted.Key: "key.converter", hosted.Value: "value.converter", hosted.Header: "header.converter",
}

// settingOf names a stage as the connector's configuration does.
func settingOf(s hosted.Stage) string {
	switch s.Kind {
	case hosted.Transform:
		return "transforms." + s.Alias
	case hosted.Predicate:
		return "predicates." + s.Alias
	}
	return converterKeys[s.Kind] + " is " + s.Class
}

func stepStages(config map[string]string, steps []pipeline.Step, names *PartNames) (out []hosted.Stage) {
	for _, s := range steps {
		if s.Predicate != nil {
			alias := strings.TrimSpace(config["transforms."+s.Alias+".predicate"])
			out = append(out, hosted.Stage{Kind: hosted.Predicate, Class: names.Predicates[alias].Class, Alias: alias,
				Part: s.Predicate, Negate: s.Negate, Settings: withPrefix(config, "predicates."+alias+".")})
		}
		out = append(out, hosted.Stage{Kind: hosted.Transform, Class: s.Class, Alias: s.Alias, Part: s.Transform,
			Settings: withPrefix(config, "transforms."+s.Alias+".")})
	}
	return out
}

// converterStages keeps Kafka Connect's order where it matters: hosted key and value converters see and change the
// headers as bytes, the key's first. Native ones don't, so they go to the far end and split no run of hosted stages.
func (b *builder) converterStages(config map[string]string, c *pipeline.Converters, sink bool) []hosted.Stage {
	stage := func(kind hosted.Kind, class string, part any) hosted.Stage {
		_, settings := b.w.converterSettings(config, converterKeys[kind])
		return hosted.Stage{Kind: kind, Class: class, Part: part, Settings: settings}
	}
	key, value := stage(hosted.Key, c.Key.Class, c.Key.Converter), stage(hosted.Value, c.Value.Class, c.Value.Converter)
	header := stage(hosted.Header, c.HeaderClass, c.Header)
	// The host can run Kafka's classes too, for a plugin's own objects.
	ofKafka := func(s hosted.Stage) bool { return strings.HasPrefix(s.Class, "org.apache.kafka.") }
	switch {
	case sink && key.Hosted() && !value.Hosted():
		return []hosted.Stage{value, key, header}
	case sink:
		return []hosted.Stage{key, value, header}
	case !key.Hosted() && (value.Hosted() || ofKafka(value) && !ofKafka(key)):
		return []hosted.Stage{header, value, key}
	}
	return []hosted.Stage{header, key, value}
}
