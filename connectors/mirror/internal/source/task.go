package source

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/mirroring"
)

const (
	isolationProperty = "isolation.level"
	resetProperty     = "auto.offset.reset"
)

// phase is the step of a partition in Poll's cycle.
type phase uint8

const (
	closed   phase = iota // waits for the opener
	opening               // the opener owns it
	storing               // waits until its anchor is stored
	readable              // the next fetch includes it
	fetching              // is in a request, or in a response that is not used up
)

// partition is one source partition. Poll owns it, and lends all fields but phase to the opener.
type partition struct {
	connectors.TopicPartition
	remote   string
	key      *data.MapValue
	progress progress
	extent   extent
	stored   atomic.Pointer[flow.Position] // the last position that is known to be durable

	phase      phase
	position   flow.Position
	positioned bool          // position is valid
	sent       flow.Position // the position in the last polled entry
	log        flow.Log      // the source's, as of the last opening
	outOfRange bool          // the broker has refused the position
	err        error         // why it is not being read

	readUntil    time.Time // the next response is due by then, unless reading is interrupted
	missingSince time.Time // when the source first lacked the partition
}

// Task copies some partitions.
type Task struct {
	flow.Task
	tc         connectors.SourceTaskContext
	flow       flow.Flow
	consumer   flow.Properties
	partitions []*partition
	client     *kgo.Client // for fetches
	reader     *reader
	publisher  *publisher
	gaps       atomic.Int64

	life    context.Context //nolint:containedctx // ends with Stop
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	polls    int64                 // guarded by mu
	inFlight map[int64][]*shipment // by poll; guarded by mu
}

var _ interface {
	connectors.BatchCommitter
	mirroring.Copier
} = (*Task)(nil)

// CopiesTopics implements [mirroring.Copier].
func (*Task) CopiesTopics() {}

// Start implements [connectors.SourceTask]. It contacts neither cluster.
func (t *Task) Start(ctx context.Context, tc connectors.SourceTaskContext, config map[string]string) error {
	t.tc, t.consumer, t.inFlight = tc, flow.SourceConsumer(config), make(map[int64][]*shipment)
	t.life, t.stop = context.WithCancel(context.WithoutCancel(ctx))
	settings, err := flow.Parse(flow.SourceDef(), config)
	if err != nil {
		return err
	}
	if t.flow, err = settings.Open(tc); err != nil {
		return err
	}
	if t.client, err = t.consumer.Open(tc); err != nil {
		return err
	}
	if err := t.assign(config[partitionsSetting]); err != nil {
		return err
	}
	if err := t.loadPositions(ctx); err != nil {
		return err
	}
	if t.publisher, err = newPublisher(t); err != nil {
		return err
	}
	t.CheckConverters(tc, "key.converter", "value.converter", "header.converter")
	t.reader = newReader(t)
	connectors.OnOffsetsStored(tc, t.noteStored)
	connectors.RegisterMetrics(tc, t.metrics)
	t.spawn(t.publisher.run)
	t.spawn(newMonitor(t, config[indexSetting] == "0").run)
	return nil
}

// spawn runs f until the task stops.
func (t *Task) spawn(f func(context.Context)) {
	t.running.Add(1)
	t.tc.Go(func(ctx context.Context) error {
		defer t.running.Done()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(t.life, cancel)()
		f(ctx)
		return nil
	})
}

// restart ends the task with an error after which the worker starts it again.
func (t *Task) restart(reason error) {
	t.tc.Go(func(context.Context) error { return connectors.Retriable(reason) })
}

func (t *Task) assign(list string) error {
	keeper := logKeeper(t.tc)
	known := keeper.KnownLogs()
	for _, name := range commonconfig.List(list) {
		tp, ok := flow.ParsePartition(name)
		if !ok {
			return connectors.ConfigError("%s has the invalid partition %q", partitionsSetting, name)
		}
		p := &partition{TopicPartition: tp, remote: t.flow.Remote(tp.Topic), key: t.flow.SourcePartition(tp)}
		if err := t.flow.CheckLimit(tp.Topic); err != nil {
			return err
		}
		if slices.Contains(t.Delivery.Protected, tp.Topic) || slices.Contains(t.Delivery.Protected, p.remote) {
			return refusedTopic(tp.Topic, "or its copy has the name of one of the worker's internal topics")
		}
		p.progress.state.targetEnd = -1
		p.extent = extent{keeper: keeper, name: t.flow.LogName(tp), log: known[t.flow.LogName(tp)]}
		t.partitions = append(t.partitions, p)
	}
	return nil
}

func refusedTopic(topic, reason string) error {
	return advice.With(connectors.ConfigError("the topic %s %s", topic, reason), advice.Configuration,
		advice.Edit("Exclude the topic, or correct the clusters and the replication policy.", "topics.exclude"))
}

// loadPositions reads the stored offsets. A partition without one takes Position.Partitions from partition 0, which
// shows whether it was added to a known topic.
func (t *Task) loadPositions(ctx context.Context) error {
	var keys []*data.MapValue
	for _, p := range t.partitions {
		keys = append(keys, p.key, t.flow.SourcePartition(connectors.TopicPartition{Topic: p.Topic}))
	}
	offsets, err := t.tc.Offsets().Offsets(ctx, keys)
	if err != nil {
		return err
	}
	for i, p := range t.partitions {
		if p.position, p.positioned = flow.ParsePosition(offsets[2*i]); !p.positioned {
			p.position = flow.Position{Epoch: -1}
			if first, known := flow.ParsePosition(offsets[2*i+1]); known {
				p.position.Partitions = max(first.Partitions, 1)
			}
		}
		p.sent = p.position
		p.stored.Store(new(p.position))
	}
	return nil
}

func (t *Task) noteStored(offsets []connectors.PartitionOffset) {
	positions := t.flow.Positions(offsets)
	for _, p := range t.partitions {
		if position, ok := positions[p.TopicPartition]; ok {
			p.stored.Store(&position)
		}
	}
}

// Poll implements [connectors.SourceTask].
func (t *Task) Poll(ctx context.Context) ([]data.Record, error) {
	out := &output{task: t}
	if err := t.reader.read(ctx, out); err != nil || len(out.records) == 0 {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inFlight[t.polls] = out.shipments
	t.polls++
	return out.records, nil
}

// CommitBatch implements [connectors.BatchCommitter].
func (t *Task) CommitBatch(_ context.Context, poll int64, at []connectors.RecordMetadata) error {
	t.mu.Lock()
	shipments := t.inFlight[poll]
	delete(t.inFlight, poll)
	t.mu.Unlock()
	for _, s := range shipments {
		s.locate(at, t.Delivery.Acknowledged)
		s.partition.progress.settle(s)
	}
	return nil
}

// Stop implements [connectors.SourceTask].
func (t *Task) Stop(ctx context.Context) error {
	t.stop()
	t.running.Wait()
	for _, p := range t.partitions {
		p.extent.storeBacklog(p.progress.get().done.Up)
	}
	if t.publisher != nil {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		t.publisher.close(ctx)
	}
	if t.client != nil {
		t.client.Close()
	}
	t.flow.Close()
	return nil
}

func (t *Task) metrics() []connectors.Metric {
	var lag int64
	for _, p := range t.partitions {
		s := p.progress.get()
		lag += max(0, s.sourceEnd-s.done.Up)
	}
	return []connectors.Metric{
		{Name: "troupe_mirror_gaps_total", Counter: true, Value: float64(t.gaps.Load()),
			Help: "Deletions, truncations and recreated topics that have interrupted the copy."},
		{Name: "troupe_mirror_lag_records", Value: float64(lag), Help: "Source offsets that are not copied yet."},
	}
}

func topicsOf(partitions []*partition) (topics []string) {
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
