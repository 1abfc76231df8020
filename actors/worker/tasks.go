package worker

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// taskProps returns the recipe of a task's actor. What it needs of the
// configuration is read anew for each incarnation, so that a value behind a
// config provider can change between two.
func (w *Worker) taskProps(id connectors.TaskID, want WantedTask, throttle *flow.Throttle,
	permit *lease.Permit, reload *reloader) *actor.Props {
	settings := commonconfig.Parse(want.Connector)
	info := &TaskInfo{ID: id, Created: time.Now(), Metrics: &stats.Metrics{}, History: &stats.History{}, Config: want.Connector, TaskClass: want.Config["task.class"],
		Tap: &pipeline.Tap{Text: settings.TapText, Hide: w.Hide}}
	log := w.Log.With("connector", id.Connector, "task", id.Task)
	common := task.Common{ID: id, Log: log, Policy: w.Policy, Listener: w.Listener, Metrics: info.Metrics,
		History: info.History, Tap: info.Tap, Lease: permit, Done: w.Done, Grace: w.Grace,
		CallTimeout: w.CallTimeout, Budget: settings.Buffer(w.Budget),
		NodeBuffer: w.NodeBuffer, SinkBuffers: w.SinkBuffers,
		FlushInterval: w.FlushInterval, FlushTimeout: w.FlushTimeout, StallTimeout: w.StallTimeout,
		FlushIntervalSet: w.Props["offset.flush.interval.ms"] != "",
		StartedBy:        task.NewStartedBy(want.Cause), Throttle: throttle, Spans: w.Spans}
	p, ok := w.Registry.Choose(connectors.ConnectorChoice(want.Connector))
	if ok {
		info.Kind, info.Class, info.Version = p.Kind, p.Class, p.Version
		if info.TaskClass == "" {
			info.TaskClass = p.TaskClass
		}
	}
	w.metrics.Store(id, info)
	if w.TaskCreated != nil {
		w.TaskCreated(id.Connector, info.Metrics)
	}
	w.Totals.TaskStarts.Add(1)
	b := &builder{w: w, id: id, want: want, info: info, plugin: p, reload: reload}
	common.LeaseCause, common.CarriedRestarts = w.LeaseCause, w.placesOf(id.Connector, want.Connector).restartsOf(id.Task)
	common.Losses = w.Findings.Recorder(id, log)
	common.Filter = stats.FilterOf(want.Connector)
	common.Explain, common.Suspect = b.unresolved.explain, b.unresolved.cause
	b.common = common
	if ok && p.Kind == connectors.SinkKind {
		return sink.Props(sink.Spec{Common: common, Build: b.sink, Positions: w.placesOf(id.Connector, want.Connector).sink},
			want.Paused)
	}
	own := settings.OffsetsTopic
	offsets := w.Offsets(id.Connector, want.Epoch, own)
	return source.Props(source.Spec{Common: common, Offsets: offsets, Signals: &info.signals,
		Positions:    w.placesOf(id.Connector, want.Connector).source,
		Transactions: w.transactions(id, want.Epoch, own, offsets), Build: b.source}, want.Paused)
}

// builder makes the parts of a task's incarnations.
type builder struct {
	w      *Worker
	id     connectors.TaskID
	want   WantedTask
	info   *TaskInfo
	plugin *connectors.Plugin // nil: the class is unknown
	common task.Common
	reload *reloader // nil for a replay or a trial

	unresolved unresolved
}

// parts is what source and sink tasks have in common.
type parts struct {
	config     map[string]string     // of the connector, resolved
	settings   commonconfig.Settings // parsed from config
	taskConfig map[string]string
	chain      *pipeline.Chain
	converters *pipeline.Converters
	errors     *pipeline.Errors
	stages     []*connectors.Stage // to close

	producerOpts []kgo.Opt // for the task's producers, after those of their properties
}

func (b *builder) shared(ctx context.Context) (_ *parts, err error) {
	if b.plugin == nil {
		return nil, b.w.missingPlugin(connectors.ConnectorChoice(b.want.Connector))
	}
	config, ttls, err := b.w.Resolver.Resolve(ctx, b.want.Connector)
	if err != nil {
		return nil, configurationError("resolving the configuration of connector "+b.id.Connector, err)
	}
	b.unresolved.find(b.w, b.want.Connector, config)
	setThrottle(b.common.Throttle, b.want, config)
	taskConfig, ownTTLs, err := b.w.Resolver.Resolve(ctx, b.want.Config)
	if err != nil {
		return nil, configurationError("resolving the configuration of task "+b.id.String(), err)
	}
	b.reload.watch(lookup{b.want.Connector, config, ttls}, lookup{b.want.Config, taskConfig, ownTTLs})
	b.w.Registry.Await(ctx, connectors.Choices(config)...)
	if err := b.w.checkRestrictions(config); err != nil {
		return nil, err
	}
	if err := b.choose(config); err != nil {
		return nil, err
	}
	config, doubled := connectconfig.FixLists(connectconfig.FromRegistry(b.w.Registry), config)
	if len(doubled) > 0 {
		b.common.Log.Warn("lists of this connector have blank or repeated elements, which are left out; a new configuration must not have them", "settings", doubled)
	}
	p := &parts{config: b.w.withVerbatim(config), settings: commonconfig.Parse(config), taskConfig: taskConfig}
	defer func() {
		if err != nil {
			b.giveUp(p)
		}
	}()
	if err := commonconfig.Check(config, commonconfig.RetryTimeout, commonconfig.RetryDelayMax); err != nil {
		return nil, err
	}
	p.errors = b.errorHandling(p.settings.Errors)
	names := &PartNames{Connector: PluginName{b.plugin.Class, b.plugin.Version}, Transforms: map[string]PluginName{}, Predicates: map[string]PluginName{}}
	steps, err := buildSteps(b.w.Registry, config, names, b.common.Log)
	if err != nil {
		return nil, err
	}
	if err := openSteps(ctx, b.stage(p), steps); err != nil {
		return nil, err
	}
	p.chain = &pipeline.Chain{Steps: steps, Errors: p.errors, Sink: b.plugin.Kind == connectors.SinkKind}
	if p.converters, err = b.converters(ctx, p, names); err != nil {
		return nil, err
	}
	b.watchLosses(p)
	b.watchReads(p)
	if err := b.host(ctx, p, p.chain, p.converters, names); err != nil {
		return nil, err
	}
	names.FromJar, names.ClassNote = b.plugin.Location != "", b.classNote(config)
	if !names.FromJar && b.plugin.NewConnector != nil {
		_, names.Captures = b.plugin.NewConnector().(capture.Inspector)
		p.errors.Captures = names.Captures
	}
	b.info.Parts.Store(names)
	b.info.previews.Store(b.w.Previews(config))
	return p, nil
}

// choose takes the plugin that the connector's configuration needs, now that it is known whole.
func (b *builder) choose(config map[string]string) error {
	choice := connectors.ConnectorChoice(config)
	p, ok := b.w.Registry.Choose(choice)
	if !ok || p.Kind != b.plugin.Kind { // of which the task's actor is
		return b.w.missingPlugin(choice)
	}
	// A jar that somebody has installed since, and that is only preferred, waits for the connector
	// to plan its tasks with it.
	choice.Jar = false
	if p.Location == "" || b.plugin.Location != "" || b.w.Registry.NeedsJar(choice) {
		b.plugin = p
	}
	return nil
}

func configurationError(what string, err error) error {
	if kafkaclient.ClassOf(err) == connectors.Transient {
		return connectors.Errorf("%s: %w", what, err)
	}
	return &connectors.Error{JavaClass: connectors.ConfigException, Class: connectors.Configuration, Msg: what, Cause: err}
}

// errorHandling applies the errors.* settings.
func (b *builder) errorHandling(s commonconfig.Errors) *pipeline.Errors {
	e := &pipeline.Errors{Counters: &b.info.Metrics.Counters, Heard: b.info.History.RecordFailed,
		RetryTimeout: s.RetryTimeout, RetryDelayMax: s.RetryDelayMax, TolerateAll: s.TolerateAll,
		Losses: b.common.Losses}
	if s.Log {
		e.Reporters = append(e.Reporters, &pipeline.LogReporter{Log: b.common.Log, Task: b.id, Counters: e.Counters,
			Messages: s.LogMessages})
	}
	return e
}

// withPrefix returns the settings under a prefix, without it.
func withPrefix(config map[string]string, prefix string) map[string]string {
	out := make(map[string]string)
	for k, v := range config {
		if rest, ok := strings.CutPrefix(k, prefix); ok {
			out[rest] = v
		}
	}
	return out
}

// buildSteps makes the transform chain.
func buildSteps(reg *connectors.Registry, config map[string]string, names *PartNames, log *slog.Logger) ([]pipeline.Step, error) {
	settings := commonconfig.Parse(config)
	predicates := make(map[string]connectors.Predicate)
	for _, alias := range settings.Predicates {
		choice := connectors.PartChoice(config, "predicates."+alias+".type", connectors.PredicateKind)
		opts := choice.Config
		p, ok := reg.Choose(choice)
		if !ok {
			return nil, connectors.ConfigError("Invalid value %s for configuration predicates.%s.type: Class %s could not be found.", opts["type"], alias, opts["type"])
		}
		pred, err := p.NewPredicate(opts)
		if err != nil {
			return nil, configurationError("predicates."+alias, err)
		}
		predicates[alias] = pred
		names.Predicates[alias] = PluginName{p.Class, p.Version}
	}
	var steps []pipeline.Step
	for _, alias := range settings.Transforms {
		choice := connectors.PartChoice(config, "transforms."+alias+".type", connectors.TransformationKind)
		opts := choice.Config
		p, ok := reg.Choose(choice)
		if !ok {
			return nil, connectors.ConfigError("Invalid value %s for configuration transforms.%s.type: Class %s could not be found.", opts["type"], alias, opts["type"])
		}
		step := pipeline.Step{Alias: alias, Class: p.Class, Negate: strings.EqualFold(strings.TrimSpace(opts["negate"]), "true")}
		if pred := strings.TrimSpace(opts["predicate"]); pred != "" {
			if step.Predicate, ok = predicates[pred]; !ok {
				return nil, connectors.ConfigError("transforms.%s.predicate names %s, which is not among the predicates of this connector", alias, pred)
			}
		}
		for _, key := range []string{"type", "predicate", "negate", "plugin.version"} {
			delete(opts, key)
		}
		t, err := p.NewTransformation(opts)
		if err != nil {
			return nil, configurationError("transforms."+alias, err)
		}
		if l, ok := t.(connectors.Logging); ok {
			l.SetLog(log.With("transform", alias))
		}
		step.Transform = t
		steps = append(steps, step)
		names.Transforms[alias] = PluginName{p.Class, p.Version}
	}
	return steps, nil
}

// converters makes the three converters: the connector's where it names a class,
// with its options alone, else the worker's with the worker's. They are bound to
// ctx, which ends with the task.
func (b *builder) converters(ctx context.Context, of *parts, names *PartNames) (*pipeline.Converters, error) {
	out, config, stage := &pipeline.Converters{Errors: of.errors}, of.config, b.stage(of)
	choiceOf := func(key string, kind connectors.Kind, class string, opts map[string]string) connectors.Choice {
		if config[key] != "" {
			return connectors.PartChoice(config, key, kind)
		}
		return connectors.Choice{Name: class, Kinds: []connectors.Kind{kind}, Version: config[key+".plugin.version"], Config: opts}
	}
	side := func(key string, isKey bool, s *pipeline.Side, name *PluginName) error {
		class, opts := b.w.converterSettings(config, key)
		p, ok := b.w.Registry.Choose(choiceOf(key, connectors.ConverterKind, class, opts))
		if !ok {
			return connectors.ConfigError("Invalid value %s for configuration %s: Class %s could not be found.", class, key, class)
		}
		c, err := p.NewConverter(opts, isKey)
		if err != nil {
			return converterError(key, p.Class, config[key] == "", err)
		}
		if err := openPart(ctx, stage, c); err != nil {
			return configurationError(key+" is "+p.Class, err)
		}
		if bound, ok := c.(codec.Bound); ok {
			bound.Bind(ctx)
		}
		if j, ok := c.(*json.Converter); ok && b.plugin != nil && b.plugin.LongNumbers {
			j.KeepLongNumbers()
		}
		s.Class, s.Converter, *name = p.Class, c, PluginName{p.Class, p.Version}
		return nil
	}
	if err := side("key.converter", true, &out.Key, &names.Key); err != nil {
		return nil, err
	}
	if err := side("value.converter", false, &out.Value, &names.Value); err != nil {
		return nil, err
	}
	class, opts := b.w.converterSettings(config, "header.converter")
	if class == "" {
		class = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
	}
	p, ok := b.w.Registry.Choose(choiceOf("header.converter", connectors.HeaderConverterKind, class, opts))
	if !ok {
		return nil, connectors.ConfigError("Invalid value %s for configuration header.converter: Class %s could not be found.", class, class)
	}
	h, err := p.NewHeaderConverter(opts)
	if err != nil {
		return nil, converterError("header.converter", p.Class, config["header.converter"] == "", err)
	}
	if err := openPart(ctx, stage, h); err != nil {
		return nil, configurationError("header.converter is "+p.Class, err)
	}
	out.HeaderClass, out.Header, names.Header = p.Class, h, PluginName{p.Class, p.Version}
	return out, nil
}

// converterSettings returns the class and the settings of a converter: the connector's, or else the worker's.
func (w *Worker) converterSettings(config map[string]string, key string) (string, map[string]string) {
	if config[key] == "" {
		config = w.Props
	}
	opts := withPrefix(config, key+".")
	opts["converter.type"] = strings.TrimSuffix(key, ".converter")
	delete(opts, "plugin.version")
	return config[key], opts
}

// converterError names the converter that can't be made, and its settings as they stand in
// the configuration.
func converterError(key, class string, ofWorker bool, err error) error {
	what := key + " is " + class
	if ofWorker {
		what += ", by the worker's properties"
	}
	return &connectors.Error{JavaClass: connectors.ConfigException, Class: connectors.Configuration,
		Msg: what + ": " + connectconfig.FullNames(err.Error(), key+".")}
}

// turn waits until this task may build: all of a node's tasks start together after
// it has regained its good standing, and their clients' first requests are many. Call
// the result when the building is over; one that takes long no longer counts, so that
// what is unreachable for one connector keeps no other waiting.
func (b *builder) turn(ctx context.Context) (func(), error) {
	select {
	case b.w.turns <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var once sync.Once
	over := func() { once.Do(func() { <-b.w.turns }) }
	late := time.AfterFunc(longTurn, over)
	return func() { late.Stop(); over() }, nil
}

// longTurn is well beyond what building takes when all that it needs is there.
const longTurn = time.Second

// source makes the parts of a source task.
func (b *builder) source(ctx context.Context) (_ *source.Parts, err error) {
	over, err := b.turn(ctx)
	if err != nil {
		return nil, err
	}
	defer over()
	p, err := b.shared(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			b.giveUp(p)
		}
	}()
	topics, err := newTopicCreator(b.w, b.id, p.config, b.common.Log)
	if err != nil {
		return nil, err
	}
	plugin := b.plugin.NewSourceTask()
	var pluginEnds bool
	var interval time.Duration
	var producer kafkaclient.SenderConfig
	if b.w.ExactlyOnce != nil {
		if pluginEnds, interval, err = transactionEnds(p.config, b.w.FlushInterval); err != nil {
			return nil, err
		}
		producer, topics, err = b.transactional(ctx, p, plugin, topics)
	} else {
		id := "connector-producer-" + b.id.String()
		props := kafkaprops.ProducerProps(b.w.Props, p.config, id)
		anySize := p.copyingDefaults(plugin, props)
		if producer, err = b.producer(ctx, p, props, id, &b.info.Metrics.Traffic, nil); anySize {
			producer.MaxRecord = copiedRecordBytes
		}
	}
	if err != nil {
		return nil, err
	}
	dlq, err := b.sourceLetters(ctx, p)
	if err != nil {
		producer.Client.Close()
		return nil, err
	}
	out := &source.Parts{DLQ: dlq, Interval: interval, PluginEnds: pluginEnds, Topics: b.protect(topics),
		Task: plugin, TaskClass: b.info.TaskClass, Config: p.taskConfig, Chain: p.chain,
		Converters: p.converters, Errors: p.errors, Client: producer.Client, Line: producer.Line, MaxRecord: producer.MaxRecord, MaxBlock: producer.MaxBlock, Delivery: producer.Delivery, Plugins: producer.Plugins, Originals: p.settings.Errors.Log || dlq != nil, Release: p.close}
	if restorer, ok := out.Task.(contract.Restorer); ok && b.w.verbatim(p.config) {
		out.Restore = b.newRestoreTarget(p.config, restorer, producer.Client)
	}
	b.setDelivery(p, out)
	if b.plugin.Yields != nil { // other built-in tasks do not wait for the search of plugin.path
		out.JarVersion = b.w.Registry.InstalledVersion(ctx, b.plugin.Class)
	}
	out.Connection = func() map[string]string {
		return kafkaprops.Connection(kafkaprops.ProducerProps(b.w.Props, p.config, ""))
	}
	p.chain.Host.Adopt(out.Task)
	return out, nil
}

// producer makes the producer of a source task or of a dead letter queue. traffic may be nil, and
// so may more, which makes one more option of the settings.
func (b *builder) producer(ctx context.Context, p *parts, props map[string]string, clientID string, traffic *kafkaprops.Traffic, more func(kafkaprops.Settings) kgo.Opt) (kafkaclient.SenderConfig, error) {
	line := &kafkaclient.Line{}
	res, err := kafkaprops.Options(kafkaprops.Producer, props, b.env(kafkaprops.Env{ClientID: clientID, Line: line, Traffic: traffic}, kafkaprops.Producer, props))
	if err != nil {
		return kafkaclient.SenderConfig{}, configurationError("configuring the producer", err)
	}
	res.Report.Log(context.Background(), b.common.Log)
	plugins, err := b.producerPlugins(ctx, p, props, res.Settings)
	if err != nil {
		return kafkaclient.SenderConfig{}, err
	}
	if more != nil {
		res.Opts = append(res.Opts, more(res.Settings))
	}
	client, err := kgo.NewClient(append(res.Opts, p.producerOpts...)...)
	if err != nil {
		return kafkaclient.SenderConfig{}, configurationError("making the producer", err)
	}
	if err := logIn(ctx, client, props, "producer"); err != nil {
		client.Close()
		return kafkaclient.SenderConfig{}, err
	}
	return kafkaclient.SenderConfig{Client: client, Line: line, Log: b.common.Log, MaxRecord: res.Settings.MaxRequestSize, MaxBlock: res.Settings.BoundedBlock(), Delivery: res.Settings.DeliveryTimeout, Plugins: plugins}, nil
}

// env has the client's troubles logged: those with the worker's brokers once for all tasks.
func (b *builder) env(e kafkaprops.Env, kind kafkaprops.Kind, props map[string]string) kafkaprops.Env {
	e.Logger, e.Lacks = b.common.Log, kafkaprops.Lacks(kind, b.w.Props, props)
	if props["bootstrap.servers"] == kafkaprops.InternalProps(kafkaprops.Admin, b.w.Props, "")["bootstrap.servers"] {
		e.Shared = b.w.Log
	}
	return e
}

// sink makes the parts of a sink task.
func (b *builder) sink(ctx context.Context) (_ *sink.Parts, err error) {
	over, err := b.turn(ctx)
	if err != nil {
		return nil, err
	}
	defer over()
	p, err := b.shared(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			b.giveUp(p)
		}
	}()
	if err := b.checkSubscription(p.settings); err != nil {
		return nil, err
	}
	clientID := "connector-consumer-" + b.id.String()
	props := kafkaprops.ConsumerProps(b.w.Props, p.config, b.id.Connector, clientID)
	consumerDefaults(props, p.settings.TasksMax)
	if p.settings.TopicsRegex != "" && props["metadata.max.age.ms"] == "" {
		props["metadata.max.age.ms"] = patternMetadataAge
	}
	// A successor takes over at once through the static id.
	if b.w.StaticMembers && props["group.instance.id"] == "" && !serverSide(props) {
		props["group.instance.id"] = b.w.Group + "-" + b.id.String()
	}
	env := kafkaprops.Env{ClientID: clientID, FetchBytes: b.common.Budget, Traffic: &b.info.Metrics.Traffic}
	if room := b.common.NodeBuffer; room != nil {
		env.FetchAhead = room.Ahead
	}
	res, err := kafkaprops.Options(kafkaprops.Consumer, props, b.env(env, kafkaprops.Consumer, props))
	if err != nil {
		return nil, configurationError("configuring the consumer", err)
	}
	res.Report.Log(ctx, b.common.Log)
	what, watch, err := b.subscription(p.settings, res.Settings.ExcludeInternalTopics)
	if err != nil {
		return nil, err
	}
	out := &sink.Parts{Task: b.plugin.NewSinkTask(), TaskClass: b.info.TaskClass, Config: p.taskConfig, Chain: p.chain,
		Converters: p.converters, Release: p.close, Pattern: p.settings.TopicsRegex,
		Errors: p.errors, Topics: p.settings.Topics, Contact: res.Contact, Watch: watch, MaxPoll: res.Settings.MaxPollRecords,
		MaxPollInterval: res.Settings.MaxPollInterval, NoReset: res.Settings.NoReset, Group: res.Settings.GroupID, Instance: res.Settings.GroupInstanceID}
	if out.Plugins, err = b.consumerPlugins(ctx, p, props, res.Settings); err != nil {
		return nil, err
	}
	p.chain.Host.Adopt(out.Task)
	out.Limit = b.guard().limit
	out.Connection = kafkaprops.Connection(props)
	out.OnlyChosenOffsets = b.w.verbatim(p.config)
	out.FirstRecords = b.w.firstRecords(b.id.Connector, p.config)
	out.NewClient = func(extra ...kgo.Opt) (*kgo.Client, error) {
		client, err := kgo.NewClient(slices.Concat(res.Opts, what, extra)...)
		if err != nil {
			return nil, configurationError("making the consumer", err)
		}
		if err := logIn(ctx, client, props, "consumer"); err != nil {
			client.Close()
			return nil, err
		}
		return client, nil
	}
	if p.settings.DeadLetters.Topic != "" {
		if out.DLQ, err = b.deadLetters(ctx, p, p.settings.DeadLetters); err != nil {
			return nil, err
		}
		out.DLQ.Attach(p.errors)
	}
	if out.DLQ != nil || p.settings.Errors.Log {
		names := &PartNames{Transforms: map[string]PluginName{}, Predicates: map[string]PluginName{}}
		if out.Errant, err = b.converters(ctx, p, names); err == nil {
			err = b.host(ctx, p, nil, out.Errant, names)
		}
		if err != nil {
			if out.DLQ != nil {
				out.DLQ.Close()
			}
			return nil, err
		}
	}
	return out, nil
}

func (b *builder) deadLetters(ctx context.Context, p *parts, s commonconfig.DeadLetters) (*deadletter.Writer, error) {
	err := commonconfig.Check(p.config, commonconfig.DeadLetterReplicas, commonconfig.DeadLetterTimestamp)
	if err != nil {
		return nil, err
	}
	topic, rf := s.Topic, s.Replicas
	if err := b.w.createTopic(ctx, p.config, "connector-dlq-adminclient-", topic, 1, rf, nil); err != nil {
		return nil, deadLetterTopicError(err, topic, rf)
	}
	id := "connector-dlq-producer-" + b.id.String()
	props := kafkaprops.ProducerProps(b.w.Props, p.config, id)
	if b.plugin.Kind == connectors.SourceKind {
		// A source's dead letters keep the unconverted record. The plugins see it when it is replayed.
		delete(props, "interceptor.classes")
		delete(props, "partitioner.class")
	}
	producer, err := b.producer(ctx, p, props, id, nil, nil)
	if err != nil {
		return nil, err
	}
	return &deadletter.Writer{Hide: b.w.Hide, Client: producer.Client, Line: producer.Line, MaxRecord: producer.MaxRecord,
		MaxBlock: producer.MaxBlock, Delivery: producer.Delivery, Plugins: producer.Plugins, Topic: topic,
		Context: s.ContextHeaders,
		Task:    b.id, Log: b.common.Log, Counters: &b.info.Metrics.Counters, KeepTimestamps: s.KeepTimestamps}, nil
}
