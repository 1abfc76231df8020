package source

import (
	"context"
	"errors"
	"math"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// OffsetStore reads and writes one connector's source offsets.
type OffsetStore interface {
	connectors.OffsetReader
	// Put stores offsets and returns once they are durable.
	Put(ctx context.Context, offsets []PartitionOffset) error
}

// TopicEnsurer creates topics before their first records are sent, by the
// connector's topic.creation rules.
type TopicEnsurer interface {
	Ensure(ctx context.Context, topics ...string) error
}

// Destination checks the topics of a task that restores records exactly.
type Destination interface {
	// Admit creates the topic of a transformed record if it is missing, and returns an error if the topic cannot hold
	// the record as it is. Only the produce loop calls Admit.
	Admit(ctx context.Context, r *data.Record) error
}

// Parts are the plugins and clients of one run of a source task.
type Parts struct {
	Task       connectors.SourceTask
	TaskClass  string
	Config     map[string]string // resolved, as the plugin gets it
	Chain      *pipeline.Chain
	Converters *pipeline.Converters
	Errors     *pipeline.Errors
	Client     *kgo.Client       // the task's producer; closed by the task
	Line       *kafkaclient.Line // the producer's; nil: it is not cut
	MaxRecord  int               // see [kafkaclient.SenderConfig], as the next one
	MaxBlock   time.Duration
	Delivery   time.Duration
	Plugins    *kafkaclient.ProducerPlugins // nil: none; closed by Release
	Topics     TopicEnsurer                 // nil: left to the broker
	// Restore is set if the records must reach Kafka unchanged: they get no trace headers, and keep the timestamp -1.
	Restore Destination
	// Mirrors reports whether the task copies another cluster's topics. Its records stay unchanged as with Restore, and
	// it waits for a missing right to write.
	Mirrors bool
	// Batches is [kafkaclient.SenderConfig.Batches]. It excludes transforms, transactions and tolerated errors.
	Batches bool
	// Connection returns the producer's [kafkaprops.Connection], for the plugin's own clients; nil: there is none.
	Connection func() map[string]string
	// JarVersion is the version of the connector's class on plugin.path, or "".
	JarVersion string
	// Interval is how long a transaction lasts; 0: until the polled records are written. It needs [Spec.Transactions].
	Interval time.Duration
	// PluginEnds reports whether the plugin ends the transactions. It needs [Spec.Transactions].
	PluginEnds bool
	// Originals reports whether error reports print records, so that the untransformed records must be kept.
	Originals bool
	DLQ       *deadletter.Writer // nil: none
	// Release, if not nil, closes the transforms and converters that run outside of the worker. That also ends pending
	// calls into them.
	Release func(context.Context) error
}

func (p *Parts) keepsRecords() bool { return p.Restore != nil || p.Mirrors }

// Spec is the configuration of a source task, which outlives its runs.
type Spec struct {
	task.Common
	Offsets OffsetStore
	// Positions are shared by the connector's tasks on this node, and outlive them; nil: a task starts at the stored
	// offsets.
	Positions *Positions
	// Transactions are set for a task that writes its records and offsets in transactions. Such a task ignores
	// Positions.
	Transactions *Transactions
	// Signals delivers signals to the task's runs; nil: there are none.
	Signals *Signals
	// Build creates the parts of each run, off the mailbox. An error without a class is a configuration error.
	Build func(ctx context.Context) (*Parts, error)
}

// Props returns the props of a source task's actor.
func Props(spec Spec, paused bool) *actor.Props {
	return task.Props(spec.Common, paused, func(c task.Common, run *task.Run) supervise.Run {
		spec := spec
		spec.Common = c
		return newRun(spec, run)
	})
}

// sourceRun is one run of a source task: poll ► transform ► convert ► produce, and commit.
type sourceRun struct {
	Spec
	run   *task.Run
	lease *task.Lease // of run
	pool  flow.Pool

	parts       atomic.Pointer[Parts]
	committedAt time.Time // see [sourceContext.CommittedAt]; owned by the poll loop
	ledger      *ledger
	delivery    delivery
	ahead       *flow.Credit                // for batches that the client does not have yet
	lent        atomic.Pointer[data.Record] // the slots that the plugin has from Batch

	boundaries *boundaries // nil unless the plugin ends the transactions; set before its Start

	listeners  storedListeners
	signalTurn chan struct{} // held while the plugin handles a signal; nil until Signals has the run

	toProduce *flow.Queue[any]       // batches and boundaries
	toCommit  *flow.Queue[*inflight] // settled batches, for a plugin that hears of them
	committer bool                   // the plugin hears of settled batches; set before the first one
	records   bool                   // it hears of each record of theirs
	pace      chan time.Duration     // of the commits, if it is not offset.flush.interval.ms
	pumpDone  chan struct{}

	producing    atomic.Int64 // batches converted and not handed to the client yet
	produceEnded atomic.Bool
	others       sync.WaitGroup                     // produce, commit, record commits
	sender       atomic.Pointer[kafkaclient.Sender] // there from the moment on when parts is
	up           atomic.Bool                        // its Start returned without an error
	commitMu     sync.Mutex                         // one commit at a time
	cutOnce      sync.Once
	cut          chan struct{} // closed when a stage or the client failed: what is in flight won't arrive
	topics       map[string]bool
	batches      int64                       // that Poll has returned
	continued    bool                        // see [inflight]; of the batch that is dispatched next
	untold       []connectors.RecordMetadata // of the first pieces of a batch; of who announces
	unsent       task.StallTimer             // of look
	clientID     string
}

func newRun(spec Spec, run *task.Run) *sourceRun {
	r := &sourceRun{Spec: spec, run: run, lease: run.Lease(),
		ledger: newLedger(), toProduce: flow.NewQueue[any](), toCommit: flow.NewQueue[*inflight](),
		pace:     make(chan time.Duration, 1),
		pumpDone: make(chan struct{}), cut: make(chan struct{}), topics: make(map[string]bool)}
	r.ledger.filter = spec.Filter
	if k, ok := spec.Offsets.(AccountKeeper); ok {
		r.ledger.stored = k.Account
	}
	r.delivery, r.ahead = atLeastOnce{r}, flow.NewCredit(mostAhead, nil)
	if spec.Transactions != nil {
		// what was acknowledged and not committed is aborted
		r.Positions = nil
		r.delivery, r.ahead = newTransacted(r), flow.NewCredit(math.MaxInt64, nil) // it polls on during a commit
	}
	return r
}

// Begin implements [supervise.Run]: it spawns the stages, each a child of the task.
func (r *sourceRun) Begin(c actor.Context) {
	r.run.Waits().Watch(r.checkWaits)
	r.others.Add(3) // here, so that end never waits for a loop that is yet to be counted
	owned := func(loop func()) func() {
		return func() {
			go func() {
				defer r.others.Done()
				pprof.SetGoroutineLabels(r.run.Context())
				if err := supervise.Guard(func() error { loop(); return nil }); err != nil {
					r.failStages(err)
				}
			}()
		}
	}
	c.SpawnPrefix(task.LoopProps(owned(r.produceLoop), r.run.Cancel), "produce")
	converted := func(m any) {
		r.producing.Add(1)
		r.toProduce.Push(m)
	}
	r.run.Stages().Spawn(c, r.stageFailed, converted,
		task.Stage{Name: "transform", Kind: task.CallTransform, Work: r.transform},
		task.Stage{Name: "convert", Kind: task.CallConverter, Work: r.convert})
	c.SpawnPrefix(task.LoopProps(func() { owned(r.commitLoop)(); owned(r.recordCommitLoop)() }, r.run.Cancel), "commit")
	c.SpawnPrefix(task.LoopProps(func() { go r.pump() }, r.run.StopReading), "poll")
}

// stageFailed is told of the failure of a stage; true when the task fails of it.
func (r *sourceRun) stageFailed(err error) bool {
	if r.run.ReadContext().Err() != nil && errors.Is(err, context.Canceled) {
		// Asked to stop while a record was to be tried again: it is read again.
		r.cutOnce.Do(func() { close(r.cut) })
		return false
	}
	r.cutOnce.Do(func() { close(r.cut) })
	r.run.Stages().Break()
	return true
}

// failStages reports a failure after which records in flight won't be acknowledged.
func (r *sourceRun) failStages(err error) {
	if errors.Is(err, kerr.TopicAuthorizationFailed) && r.parts.Load().Mirrors {
		err = &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Transient,
			Msg: "the target cluster does not allow the copy yet", Cause: err}
	}
	r.cutOnce.Do(func() { close(r.cut) })
	r.run.Fail(err)
}

// pump builds the parts and runs the plugin: Start, then Poll until the end.
func (r *sourceRun) pump() {
	pprof.SetGoroutineLabels(r.run.Context()) // the inherited labels may name another task
	defer close(r.pumpDone)
	if err := supervise.Guard(r.runPlugin); err != nil {
		r.run.Fail(err)
	}
}

func (r *sourceRun) runPlugin() error {
	var parts *Parts
	up, err := r.run.Plugin().Start(task.Startup{
		Build: func(ctx context.Context) (err error) {
			parts, err = r.Build(ctx)
			return err
		},
		Discard: func() { r.discard(parts) },
		Prepare: func(ctx context.Context) (task.Stopper, error) { return parts.Task, r.prepare(ctx, parts) },
		Start: func(ctx context.Context) error {
			return parts.Task.Start(ctx, sourceContext{r.run.Plugin().Context(), r}, parts.Config)
		},
	})
	if !up {
		return err
	}
	r.up.Store(true)
	if r.Signals != nil {
		r.signalTurn = make(chan struct{}, 1)
		r.Signals.run.Store(r)
	}
	r.run.Up()
	return r.pollLoop()
}

// discard closes parts that were never used. parts may be nil.
func (r *sourceRun) discard(parts *Parts) {
	if parts == nil {
		return
	}
	if parts.Client != nil {
		parts.Client.Close()
	}
	parts.DLQ.Close()
	r.Release(parts.Release)
}

// prepare connects the parts to the run and fences earlier producers of the task.
func (r *sourceRun) prepare(ctx context.Context, parts *Parts) error {
	r.sender.Store(kafkaclient.NewSender(r.run.Context(), kafkaclient.SenderConfig{Client: parts.Client, Line: parts.Line,
		Log: r.Log, MaxRecord: parts.MaxRecord, MaxBlock: parts.MaxBlock, Delivery: parts.Delivery, Plugins: parts.Plugins,
		Whole: r.Transactions != nil, Batches: parts.Batches,
		Fail: func(err error) { r.failStages(kafkaclient.SendError(err)) }}))
	parts.Errors.Waiting = r.run.Waits().SetRecordRetry
	parts.DLQ.OnLoss(r.run.Fail)
	r.clientID = kafkaclient.ClientID(parts.Client)
	if parts.Mirrors && !parts.Batches {
		r.run.Credit().SetHeld(decodingBytes)
	}
	r.parts.Store(parts)
	r.lease.AddLine(parts.Line)
	if parts.DLQ != nil {
		r.lease.AddLine(parts.DLQ.Line)
	}
	_, r.records = parts.Task.(connectors.RecordCommitter)
	_, batches := parts.Task.(connectors.BatchCommitter)
	r.committer = r.records || batches
	if parts.PluginEnds {
		r.boundaries = &boundaries{}
	}
	if err := r.canFinish(parts); err != nil {
		return err
	}
	// Also when paused: a transaction that is left open keeps all sources from reading their offsets.
	return r.delivery.open(ctx, parts)
}

// topicOf is what a batch's spans name: the topic of its first record.
func topicOf(b *pipeline.Batch) string {
	for i := range b.Records {
		if b.States[i] != pipeline.OffsetOnly {
			return b.Records[i].Topic
		}
	}
	return ""
}

// hasOnlyOffsets reports whether a dispatched batch has had no record from the start.
func hasOnlyOffsets(b *pipeline.Batch) bool {
	f := b.Entry.(*inflight)
	return f.offsetsOnly == f.n
}

func (r *sourceRun) transform(b *pipeline.Batch) error {
	if hasOnlyOffsets(b) {
		return nil
	}
	if r.parts.Load().Batches {
		tapBatch(r.Tap, b, r.ID.Task)
		return nil
	}
	r.Tap.Begin(b, r.ID.Task, false)
	return task.Transform(r.run.ReadContext(), r.parts.Load().Chain, b, topicOf(b))
}

func (r *sourceRun) convert(b *pipeline.Batch) error {
	if hasOnlyOffsets(b) {
		return nil
	}
	b.Raw = r.pool.Raws.Take(len(b.Records))
	err := task.Span(b, "convert", topicOf(b), func() error {
		return r.parts.Load().Converters.ToRaw(r.run.ReadContext(), b)
	})
	if err == nil {
		r.run.Credit().Recharge(b, flow.ProducedSize(b))
		b.Show(pipeline.ConvertStage, true)
		b.EndSample()
	}
	return err
}
