package worker

import (
	"cmp"
	"context"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// replays is a [sink.Replay] or [source.Replay].
type replays interface {
	Do(ctx context.Context, letters []*deadletter.Letter) ([]deadletter.Outcome, error)
	Close()
}

// newReplay makes the parts of a task that replays letters.
func (w *Worker) newReplay(ctx context.Context, want Replay) (replays, error) {
	p, ok := w.Registry.Choose(connectors.ConnectorChoice(want.Config.Connector))
	if !ok {
		return nil, w.missingPlugin(connectors.ConnectorChoice(want.Config.Connector))
	}
	info := &TaskInfo{ID: want.ID, Kind: p.Kind, Metrics: &stats.Metrics{}, History: &stats.History{}, Config: want.Config.Connector, TaskClass: cmp.Or(want.Config.Config["task.class"], p.TaskClass)}
	common := task.Common{ID: want.ID, Log: w.Log.With("connector", want.ID.Connector, "task", want.ID.Task),
		Metrics: info.Metrics, Lease: w.Lease.Permit(want.ID, want.Config.Member, want.Config.Epoch),
		Grace: w.Grace, CallTimeout: w.CallTimeout, Budget: w.Budget,
		Throttle: flow.NewThrottle()} // of its own: nothing is read by it
	common.Losses = w.Findings.Recorder(want.ID, common.Log)
	b := &builder{w: w, id: want.ID, want: want.Config, info: info, plugin: p, common: common}
	if p.Kind == connectors.SourceKind {
		parts, err := b.sourceReplay(ctx)
		if err != nil {
			return nil, err
		}
		return &source.Replay{Common: common, Parts: parts}, nil
	}
	producer := kafkaprops.ProducerProps(w.Props, want.Config.Connector, "")
	if classes := kafkaprops.PluginsOf(kafkaprops.Producer, producer).Interceptors; len(classes) > 0 {
		return nil, connectors.ConfigError("the dead letters were written through the interceptor %s, so they may differ "+
			"from the records that failed. If they do not, set producer.override.interceptor.classes to an empty value "+
			"and replay again", classes[0])
	}
	parts, err := b.sink(ctx)
	if err != nil {
		return nil, err
	}
	return &sink.Replay{Common: common, Parts: parts, New: func() connectors.SinkTask {
		t := b.plugin.NewSinkTask()
		parts.Chain.Host.Adopt(t)
		return t
	}}, nil
}

// sourceReplay makes the parts that replay letters of a source: all but its plugin.
func (b *builder) sourceReplay(ctx context.Context) (_ *source.Parts, err error) {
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
	dlq, err := b.sourceLetters(ctx, p)
	if err != nil {
		return nil, err
	}
	if dlq == nil { // a letter that fails again would have no place
		return nil, connectors.ConfigError("the dead letter queue %s can't be written to; the log of the connector's tasks says why", p.settings.DeadLetters.Topic)
	}
	id := "connector-replay-producer-" + b.id.String()
	producer, err := b.producer(ctx, p, kafkaprops.ProducerProps(b.w.Props, p.config, id), id, nil, nil)
	if err != nil {
		dlq.Close()
		return nil, err
	}
	return &source.Parts{TaskClass: b.info.TaskClass, Chain: p.chain, Converters: p.converters, Errors: p.errors,
		Client: producer.Client, Plugins: producer.Plugins, Topics: b.protect(topics), DLQ: dlq, Release: p.close}, nil
}

// sourceLetters makes the dead letter queue of a source, if it has one.
func (b *builder) sourceLetters(ctx context.Context, p *parts) (*deadletter.Writer, error) {
	queue := p.settings.DeadLetters
	if queue.Topic == "" {
		return nil, nil
	}
	if !queue.ReplicasSet { // Kafka Connect has no queue here that could fail for want of brokers
		queue.Replicas = -1
	}
	dlq, err := b.deadLetters(ctx, p, queue)
	if err != nil && ctx.Err() == nil && kafkaclient.ClassOf(err) != connectors.Transient {
		// Kafka Connect ignores the setting, so there are connectors that have it and run.
		b.common.Log.Warn("records that this source leaves out are not kept: the dead letter queue can't be used", "topic", queue.Topic, "err", err)
		p.errors.UnusableQueue = queue.Topic
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if dlq.Source, err = deadletter.NewSourceCodec(b.id); err != nil {
		dlq.Close()
		return nil, err
	}
	dlq.Source.CanReadTyped = b.w.CanReadTypedLetters
	dlq.Attach(p.errors)
	return dlq, nil
}
