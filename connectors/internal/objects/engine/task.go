package engine

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/spool"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// commitWait limits how long PreCommit waits for uploads. A revocation and a stop allow five seconds by default.
	commitWait = 3 * time.Second
	// slowCommits is the default interval of commits that cut.
	slowCommits = time.Minute
	// largeRow is the capacity above which a buffer for one row is not kept.
	largeRow = 1 << 20
)

// task is the sink task. The worker's goroutine owns its fields; it shares only uploader, spool, waits and metrics.
type task struct {
	configure func(connectors.SinkTaskContext, map[string]string) (Options, error)
	now       func() time.Time
	spillFile func(dir string) (spool.File, error)

	tc        connectors.SinkTaskContext
	log       *slog.Logger
	reporter  connectors.ErrantRecordReporter // may be nil
	replaying bool
	options   Options
	losses    *finding.Stage

	uploader *uploader // nil until Start has succeeded
	spool    *spool.Spool
	waits    *waits
	metrics  *metrics

	partitions map[connectors.TopicPartition]*partition
	rebuilding []*partition // may include partitions whose rebuild has ended
	// origins has the original partition of each topic and partition in object names.
	origins map[connectors.TopicPartition]connectors.TopicPartition

	clock, period int64 // the wall clock of the current call, and its result of Options.ClockPeriod
	nextDeadline  int64 // no open rotation has an earlier deadline
	nextSurvey    int64
	quiet         quietReport
	diskFull      bool // set while the task exceeds its memory and cannot spill
	rows          Rows

	// failure is the error of a batch that was taken in part. No cut may follow it: the rotation can end behind a
	// bad record that was not tolerated.
	failure error
}

// NewTask returns a sink task. Its Start calls configure, and returns an error of configure unchanged.
func NewTask(
	configure func(tc connectors.SinkTaskContext, config map[string]string) (Options, error),
) connectors.SinkTask {
	return &task{configure: configure, now: time.Now, spillFile: spool.Unlinked}
}

// Start implements [connectors.SinkTask].
func (t *task) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) (err error) {
	if t.options, err = t.configure(tc, config); err != nil {
		return err
	}
	t.options.writer = writerOf(config)
	t.tc, t.log, t.reporter, t.replaying = tc, tc.Log(), tc.ErrantRecords(), connectors.Replaying(tc)
	t.partitions = make(map[connectors.TopicPartition]*partition)
	t.origins = make(map[connectors.TopicPartition]connectors.TopicPartition)
	t.losses = finding.NewSinkStage(tc, finding.KeepNulls(keydef.NullSetting, "false"))
	t.nextDeadline = math.MaxInt64
	t.spool = spool.New(func() (spool.File, error) { return t.spillFile(connectors.SpillDir(tc)) })
	t.waits = &waits{tc: tc}
	t.metrics = &metrics{prefix: t.options.MetricPrefix, spool: t.spool, now: t.now,
		rotations: make(map[Reason]int64)}
	t.uploader = newUploader(tc, &t.options, t.spool, t.waits, t.metrics)
	connectors.RegisterMetrics(tc, t.metrics.collect)
	return nil
}

// Open implements [connectors.Opener].
func (t *task) Open(ctx context.Context, parts []connectors.TopicPartition) error {
	if err := t.Close(ctx, parts); err != nil { // the worker can assign a partition again without closing it
		return err
	}
	topics := make(map[string]*topicCache)
	for _, tp := range parts {
		topics[tp.Topic] = cmp.Or(topics[tp.Topic], new(topicCache))
		t.addPartition(tp, topics[tp.Topic])
	}
	return nil
}

func (t *task) addPartition(tp connectors.TopicPartition, topic *topicCache) {
	t.partitions[tp] = &partition{task: t, tp: tp, queue: t.uploader.open(tp, topic), begin: -1}
}

func (t *task) partition(tp connectors.TopicPartition) *partition {
	if t.partitions[tp] == nil {
		t.addPartition(tp, new(topicCache))
	}
	return t.partitions[tp]
}

var _ contract.GroupResumer = (*task)(nil)

// ResumesFromGroup implements [contract.GroupResumer].
func (*task) ResumesFromGroup() {}

// Put implements [connectors.SinkTask]. It takes all records of a batch or, with a retriable error, none.
func (t *task) Put(ctx context.Context, records []data.Record) error {
	if err := cmp.Or(t.failure, t.uploader.failed()); err != nil {
		return err
	}
	t.tick()
	if len(records) > 0 {
		if err := t.awaitCapacity(ctx); err != nil {
			return err
		}
		if err := t.describeTopics(ctx, records); err != nil {
			return err
		}
		t.reportNulls(records)
		if t.failure = t.append(ctx, records); t.failure != nil {
			return t.failure
		}
	}
	if err := t.balance(); err != nil {
		return err
	}
	if t.nextDeadline != math.MaxInt64 {
		// The limit keeps a step of the wall clock from delaying the cut.
		t.tc.Timeout(time.Duration(min(max(t.nextDeadline-t.clock, 1), surveyEvery)) * time.Millisecond)
	}
	return nil
}

// reportNulls reports the nulls that the formats replace in the records.
func (t *task) reportNulls(records []data.Record) {
	if t.options.KeepsNulls {
		return
	}
	for i := range records {
		r := &records[i]
		if t.options.WritesKeys {
			t.losses.Scan(r.KeySchema, r.Key)
		}
		if t.options.WritesValues {
			t.losses.Scan(r.ValueSchema, r.Value)
		}
	}
	t.losses.Report()
}

func (t *task) append(ctx context.Context, records []data.Record) error {
	var p *partition
	for i := range records {
		r := &records[i]
		if p == nil || p.tp.Partition != r.OriginalPartition || p.tp.Topic != r.OriginalTopic {
			p = t.partition(connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition})
		}
		if err := p.put(ctx, r); err != nil {
			return err
		}
	}
	for i, row := range t.rows {
		if cap(row) > largeRow {
			t.rows[i] = nil
		}
	}
	return nil
}

// claimTopic fails the task if the names of two partitions' objects would be equal.
func (t *task) claimTopic(r *data.Record, origin connectors.TopicPartition) error {
	if t.options.Overwrite {
		return nil
	}
	named := connectors.TopicPartition{Topic: r.Topic, Partition: origin.Partition}
	other, ok := t.origins[named]
	if !ok {
		named.Topic = strings.Clone(named.Topic)
		t.origins[named] = origin
	}
	if !ok || other == origin {
		return nil
	}
	return Fatal(advice.With(connectors.ConfigError("records of the topics %q and %q both have the topic %q after "+
		"the transforms, so their objects of partition %d would overwrite each other",
		other.Topic, origin.Topic, r.Topic, origin.Partition),
		advice.Configuration,
		advice.Edit("Give each topic its own name, or its own connector and prefix.", "transforms")))
}

// CommitInterval implements [connectors.SlowCommitter].
func (t *task) CommitInterval() time.Duration {
	if _, set := connectors.CommitInterval(t.tc); set || !t.options.CutAtCommit {
		return 0 // the worker's own interval
	}
	return slowCommits
}

// PreCommit implements [connectors.PreCommitter]. It returns no error, because the worker would then rewind.
func (t *task) PreCommit(
	ctx context.Context, offsets map[connectors.TopicPartition]int64,
) (map[connectors.TopicPartition]int64, error) {
	cuts := (t.options.CutAtCommit || t.replaying) && t.failure == nil
	var awaited []*queue
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), comparePartitions) {
		p, position := t.partitions[tp], offsets[tp]
		if p == nil {
			continue
		}
		if p.begin < 0 { // every record so far was filtered
			p.start(position)
			p.begin = 0
		}
		p.next = max(p.next, position)
		p.reach(position)
		if cuts && p.rebuild == nil {
			p.cut(byCommit)
		}
		closing := connectors.Closing(t.tc, tp)
		if (cuts || closing) && !p.closing { // the worker can ask again, and its time limit covers both calls
			awaited = append(awaited, p.queue)
		}
		p.closing = closing
	}
	t.uploader.flush(ctx, awaited, commitWait)
	safe := make(map[connectors.TopicPartition]int64, len(offsets))
	for tp, position := range offsets {
		p := t.partitions[tp]
		if p == nil {
			continue
		}
		if !p.remembers() {
			t.uploader.skip(p.queue, position)
		}
		// After a failed Put the position can lie inside an uploaded object. Committing it would remove the plan.
		offset, ok := t.uploader.safe(p.queue)
		if offset = p.committable(offset); ok && offset > p.begin && offset <= position {
			safe[tp] = offset
		}
	}
	return safe, nil
}

// Close implements [connectors.Closer]. It drops everything that is not uploaded; the next owner reads it again.
func (t *task) Close(ctx context.Context, parts []connectors.TopicPartition) error {
	var queues []*queue
	for _, tp := range parts {
		if p := t.partitions[tp]; p != nil {
			p.discard()
			queues = append(queues, p.queue)
			delete(t.partitions, tp)
			p.rebuild = nil
		}
	}
	if len(queues) == 0 {
		return nil
	}
	t.nextSurvey, t.quiet.next = 0, 0
	if err := t.uploader.close(ctx, queues); err != nil {
		return fmt.Errorf("waiting for the commit of a plan: %w", err)
	}
	t.metrics.reserve(t.tc)
	return nil
}

// Stop implements [connectors.SinkTask].
func (t *task) Stop(ctx context.Context) error {
	if t.uploader == nil {
		return nil
	}
	defer t.options.Store.Close()
	if err := t.uploader.stop(ctx); err != nil {
		return fmt.Errorf("waiting for cancelled uploads: %w", err)
	}
	for _, p := range t.partitions {
		p.discard()
	}
	connectors.ReserveMemory(t.tc, 0)
	return t.spool.Close()
}

func comparePartitions(a, b connectors.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}
