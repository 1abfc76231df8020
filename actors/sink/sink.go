package sink

import (
	"context"
	"errors"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// Parts are the plugins and clients of one run of a sink task.
type Parts struct {
	// Limit fails the task when the group assigns it a topic outside the limit.
	Limit topiclimit.Limit
	// Connection has the consumer's properties that select the cluster and log in.
	Connection map[string]string

	Task       connectors.SinkTask
	TaskClass  string
	Config     map[string]string
	Chain      *pipeline.Chain
	Converters *pipeline.Converters
	Errors     *pipeline.Errors
	// NewClient creates the task's consumer with its topics, group and settings. extra has the rebalance callbacks.
	NewClient    func(extra ...kgo.Opt) (*kgo.Client, error)
	FirstRecords FirstRecordsFunc // nil: the age of records that the task has not fetched is unknown
	// Watch, if not nil, runs concurrently with the consume loop until ctx ends.
	Watch   func(ctx context.Context, client *kgo.Client) error
	MaxPoll int  // max.poll.records
	NoReset bool // auto.offset.reset=none
	// MaxPollInterval is max.poll.interval.ms: how long a batch may take in one stage before the task gives up its
	// partitions; 0: no limit.
	MaxPollInterval time.Duration
	Group           string             // for leaving it at the end
	Instance        string             // static member id; "" for none
	DLQ             *deadletter.Writer // nil: none
	// Errant is not nil when the plugin may report records (KIP-610).
	Errant *pipeline.Converters
	// Topics are the configured topics; empty for a pattern.
	Topics  []string
	Pattern string                       // topics.regex
	Contact *kafkaprops.Contact          // of the client; nil: nothing is known of its brokers
	Plugins *kafkaclient.ConsumerPlugins // nil: none; closed by Release
	// OnlyChosenOffsets keeps the worker from committing the offset at which the task starts. A backup takes a
	// committed offset for the end of an object.
	OnlyChosenOffsets bool
	// Release closes the transforms and converters that run outside of the worker; nil: there are none.
	Release func(context.Context) error
}

// Spec is the configuration of a sink task, which outlives its runs.
type Spec struct {
	task.Common
	Build func(ctx context.Context) (*Parts, error)
	// Positions are shared by the connector's tasks on this node, and outlive them; nil: each run has its own.
	Positions *Positions
}

// Props returns the props of a sink task's actor.
func Props(spec Spec, paused bool) *actor.Props {
	return task.Props(spec.Common, paused, func(c task.Common, run *task.Run) supervise.Run {
		spec := spec
		spec.Common = c
		return newRun(spec, run)
	})
}

// shared is the data that all parts of one run use. Its fields are constant or safe for concurrent use.
type shared struct {
	Spec
	run      *task.Run
	lease    *task.Lease           // of run
	parts    atomic.Pointer[Parts] // nil until they are built
	pool     flow.Pool
	assigned *assignments
}

// sinkRun is one run of a sink task: consume ► convert ► transform ► put and commit. It starts and ends the loops.
//
// The put loop makes all calls to open, put, flush and close. The consumer's callbacks reach it as barriers that
// follow the batches through the stages.
type sinkRun struct {
	*shared
	member   *member
	consumer *consumeLoop
	putter   *putLoop

	consumeDone chan struct{}
	topics      map[string]bool // reported to the listener; owned by the convert stage
}

func newRun(spec Spec, run *task.Run) *sinkRun {
	if spec.Positions == nil {
		spec.Positions = &Positions{}
	}
	s := &shared{Spec: spec, run: run, lease: run.Lease()}
	s.assigned = newAssignments(&s.Common)
	s.NodeBuffer.AddConsumers(1)
	m := newMember(s)
	return &sinkRun{shared: s, member: m, consumer: newConsumeLoop(s, m), putter: newPutLoop(s, m),
		consumeDone: make(chan struct{}), topics: make(map[string]bool)}
}

// Begin implements [supervise.Run].
func (r *sinkRun) Begin(c actor.Context) {
	r.run.Waits().Watch((&monitor{shared: r.shared, member: r.member}).checkWaits)
	c.SpawnPrefix(task.LoopProps(func() { go r.putter.loop() }, r.run.Cancel), "put")
	transformed := func(m any) {
		switch m := m.(type) {
		case *barrier:
			r.putter.toPut.Push(putMsg{barrier: m})
		case *pipeline.Batch:
			r.putter.toPut.Push(putMsg{batch: m})
		}
	}
	r.run.Stages().Spawn(c, r.stageFailed, transformed,
		task.Stage{Name: "convert", Kind: task.CallConverter, Work: r.convert},
		task.Stage{Name: "transform", Kind: task.CallTransform, Work: r.transform})
	c.SpawnPrefix(task.LoopProps(func() { go r.consume() }, r.run.StopReading), "consume")
}

// stageFailed is told of the failure of a stage; true when the task fails of it.
func (r *sinkRun) stageFailed(err error) bool {
	// Asked to stop while a record was to be tried again: it and what follows it are
	// read again.
	stopped := r.run.ReadContext().Err() != nil && errors.Is(err, context.Canceled)
	r.putter.hurry.Store(true)
	r.run.Stages().Break()
	return !stopped
}

// consume builds the parts, starts the plugin and reads from Kafka.
func (r *sinkRun) consume() {
	pprof.SetGoroutineLabels(r.run.Context()) // the stages inherit them from here
	defer close(r.consumeDone)
	if err := supervise.Guard(r.runConsumer); err != nil {
		r.run.Fail(err)
	}
}

func (r *sinkRun) runConsumer() error {
	var parts *Parts
	up, err := r.run.Plugin().Start(task.Startup{
		Build: func(ctx context.Context) (err error) {
			parts, err = r.Build(ctx)
			return err
		},
		Discard: func() { r.discard(parts) },
		Prepare: func(context.Context) (task.Stopper, error) {
			r.prepare(parts)
			return parts.Task, nil
		},
		Start: func(ctx context.Context) error { return parts.Task.Start(ctx, r.putter.pluginContext(), parts.Config) },
	})
	if !up {
		return err
	}
	if err := r.member.join(parts); err != nil {
		return err
	}
	r.run.Up()
	if parts.Watch != nil {
		var watch sync.WaitGroup
		watch.Go(func() {
			if err := supervise.Guard(func() error { return parts.Watch(r.run.ReadContext(), r.member.client) }); err != nil &&
				r.run.ReadContext().Err() == nil {
				r.run.Fail(err)
			}
		})
		defer func() { r.run.StopReading(); watch.Wait() }()
	}
	return r.consumer.loop(parts)
}

// discard closes parts that were never used. parts may be nil.
func (r *sinkRun) discard(parts *Parts) {
	if parts != nil {
		parts.close(false)
		r.Release(parts.Release)
	}
}

// prepare connects the parts to the run.
func (r *sinkRun) prepare(parts *Parts) {
	parts.Errors.Waiting = r.run.Waits().SetRecordRetry
	r.parts.Store(parts)
	if parts.DLQ != nil {
		r.lease.AddLine(parts.DLQ.Line)
		parts.DLQ.OnLoss(r.run.Fail)
	}
}

func (r *sinkRun) convert(b *pipeline.Batch) error {
	for _, e := range b.Entry.(*sinkEntry).ends {
		if !r.topics[e.tp.Topic] {
			r.topics[e.tp.Topic] = true
			r.Listener.TopicUsed(r.ID, e.tp.Topic)
		}
	}
	r.Tap.Begin(b, r.ID.Task, true)
	return task.Span(b, "convert", b.Raw[0].Topic, func() error {
		return r.member.inTime("the converter", func() error {
			return r.parts.Load().Converters.FromRaw(r.run.ReadContext(), b)
		})
	})
}

func (r *sinkRun) transform(b *pipeline.Batch) error {
	b.Show(pipeline.ConvertStage, false)
	defer b.EndSample()
	err := r.member.inTime("the transform chain", func() error {
		return task.Transform(r.run.ReadContext(), r.parts.Load().Chain, b, b.Raw[0].Topic)
	})
	if err == nil {
		r.run.Credit().Recharge(b, flow.SampledSize(b))
	}
	return err
}
