package worker

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// VerifyParts builds the connectors' parts for one run of troupe verify. They write no dead letters, findings or log
// lines. Their context must come from drafts.With, so that they register no schemas, and must outlast the run.
type VerifyParts struct {
	Config  Config
	closers []func()
}

// Close closes everything that was built.
func (v *VerifyParts) Close() {
	for _, f := range slices.Backward(v.closers) {
		f()
	}
}

// Source builds a source's reader and stages. The caller adds the access to its tasks.
func (v *VerifyParts) Source(ctx context.Context, name string, config map[string]string) (*verify.Source, error) {
	connector, b, p, err := buildForVerify[contract.RowSource](ctx, v, name, config,
		"a change data capture or JDBC source for tables")
	if err != nil {
		return nil, err
	}
	env := rowcheck.Environment{Kafka: kafkaprops.Connection(kafkaprops.ProducerProps(b.w.Props, p.config, ""))}
	if b.plugin.Yields != nil {
		env.Jar = v.Config.Registry.InstalledVersion(ctx, b.plugin.Class)
	}
	reader, err := connector.RowReader(env, p.config)
	if err != nil {
		return nil, err
	}
	v.closers = append(v.closers, reader.Close)
	return &verify.Source{Name: name, Reader: reader,
		Stages: verify.Stages{Chain: p.chain, Converters: p.converters}}, nil
}

// Sink builds a sink's checker, stages and Kafka client.
func (v *VerifyParts) Sink(ctx context.Context, name string, config map[string]string) (*verify.Sink, error) {
	connector, b, p, err := buildForVerify[contract.RowSink](ctx, v, name, config, "a JDBC or search sink")
	if err != nil {
		return nil, err
	}
	checker, err := connector.RowChecker(p.config)
	if err != nil {
		return nil, err
	}
	v.closers = append(v.closers, checker.Close)
	log, err := v.log(name, b, p)
	return &verify.Sink{Checker: checker, Log: log, Ignore: p.settings.VerifyIgnore, Reads: Subscription(p.config),
		Stages: verify.Stages{Chain: p.chain, Converters: p.converters}}, err
}

// Writer builds the parts that show where a sink writes. The built-in class stands in for a jar of the same name.
func (v *VerifyParts) Writer(ctx context.Context, name string, config map[string]string) (w verify.Writer, _ error) {
	config = maps.Clone(config)
	config[connectors.PreferSetting] = "native"
	connector, b, p, err := buildForVerify[contract.RowSink](ctx, v, name, config, "a JDBC or search sink")
	if err != nil {
		return w, err
	}
	if w.Locator, err = connector.RowLocator(p.config); err != nil {
		return w, err
	}
	v.closers = append(v.closers, w.Close)
	w.Stages = verify.Stages{Chain: p.chain, Converters: p.converters}
	w.Log, err = v.log(name, b, p)
	return w, err
}

// log builds a sink's view of Kafka.
func (v *VerifyParts) log(name string, b *builder, p *parts) (verify.Log, error) {
	passive := maps.Clone(p.config)
	passive["consumer.override.allow.auto.create.topics"] = "false"
	client, err := b.w.lagClient(name, passive)
	if err != nil {
		return nil, err
	}
	v.closers = append(v.closers, client.Close)
	reads := Subscription(p.config)
	log := &verify.KafkaLog{Client: client, Group: kafkaprops.ConsumerProps(b.w.Props, p.config, name, "")["group.id"]}
	log.Topics = func(ctx context.Context, admin *kadm.Client) (topics []string, err error) {
		if topics = slices.Clone(p.settings.Topics); len(topics) == 0 {
			topics, err = matching(ctx, admin, p.settings.TopicsRegex)
		}
		return slices.DeleteFunc(topics, func(topic string) bool { return !reads(topic) }), err
	}
	return log, nil
}

// Subscription returns a test for the topics that a sink reads and may read. It caches its results, and is not safe
// for concurrent use.
func Subscription(config map[string]string) func(topic string) bool {
	known, limit := map[string]bool{}, topiclimit.Of(config)
	return func(topic string) bool {
		reads, ok := known[topic]
		if !ok {
			reads = Reads(config, topic) && limit.Allows(topic)
			known[topic] = reads
		}
		return reads
	}
}

// buildForVerify builds the transforms and converters of a built-in connector that implements T, which kind describes.
func buildForVerify[T any](ctx context.Context, v *VerifyParts, name string, config map[string]string,
	kind string) (connector T, b *builder, p *parts, err error) {
	quiet := v.Config
	quiet.Log = slog.New(slog.DiscardHandler) // transforms can log records
	quiet.Registry.Await(ctx, connectors.Choices(config)...)
	quiet.Props, config = withoutRegistration(quiet.Registry, quiet.Props), withoutRegistration(quiet.Registry, config)
	if b = trialBuilder(quiet, name, config); b.plugin == nil {
		return connector, nil, nil, rowcheck.Refuse("this node lacks its class")
	}
	if b.plugin.Location != "" {
		return connector, nil, nil, rowcheck.Refuse("it runs from a jar")
	}
	connector, ok := b.plugin.NewConnector().(T)
	if !ok {
		return connector, nil, nil, rowcheck.Refuse("%s is not %s", b.plugin.Class, kind)
	}
	if p, err = b.shared(ctx); err != nil {
		return connector, nil, nil, err
	}
	v.closers = append(v.closers, func() { b.giveUp(p) })
	*p.errors = pipeline.Errors{TolerateAll: true, Counters: p.errors.Counters}
	return connector, b, p, nil
}

// withoutRegistration keeps the converters that run from jars from registering schemas.
func withoutRegistration(plugins *connectors.Registry, config map[string]string) map[string]string {
	out := maps.Clone(config)
	for _, key := range []string{"key.converter", "value.converter"} {
		p, ok := plugins.Choose(connectors.PartChoice(config, key, connectors.ConverterKind))
		if config[key] != "" && (!ok || p.Location != "") {
			out[key+".auto.register.schemas"], out[key+".apicurio.registry.auto-register"] = "false", "false"
		}
	}
	return out
}
