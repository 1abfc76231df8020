package sink

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/hosted"
)

// sinkContext is what the plugin is given.
type sinkContext struct {
	*task.PluginContext
	r *putLoop
}

var (
	_ contract.WorkerSinkTask = sinkContext{}
	_ contract.LogKeeper      = sinkContext{}
)

func (r *putLoop) pluginContext() sinkContext { return sinkContext{r.run.Plugin().Context(), r} }

// Offset implements [connectors.SinkTaskContext].
func (c sinkContext) Offset(offsets map[connectors.TopicPartition]int64) {
	if c.r.rewinds == nil {
		c.r.rewinds = make(map[connectors.TopicPartition]int64)
	}
	maps.Copy(c.r.rewinds, offsets)
}

// KafkaConnection implements [contract.Connected].
func (c sinkContext) KafkaConnection() map[string]string { return c.r.parts.Load().Connection }

// Timeout implements [connectors.SinkTaskContext].
func (c sinkContext) Timeout(d time.Duration) { c.r.timeout, c.r.wake = d, d }

// Assignment implements [connectors.SinkTaskContext].
func (c sinkContext) Assignment() []connectors.TopicPartition {
	return slices.Collect(maps.Keys(c.r.open))
}

func (c sinkContext) check(parts []connectors.TopicPartition) error {
	for _, tp := range parts {
		if c.r.open[tp] == nil {
			return &connectors.Error{JavaClass: "org.apache.kafka.connect.errors.IllegalWorkerStateException",
				Msg: "SinkTasks may not pause partitions that are not currently assigned to them."}
		}
	}
	return nil
}

func byTopic(parts []connectors.TopicPartition) map[string][]int32 {
	m := make(map[string][]int32)
	for _, tp := range parts {
		m[tp.Topic] = append(m[tp.Topic], tp.Partition)
	}
	return m
}

// Pause implements [connectors.SinkTaskContext].
func (c sinkContext) Pause(parts ...connectors.TopicPartition) error {
	if err := c.check(parts); err != nil {
		return err
	}
	if c.r.member.client != nil {
		c.r.member.client.PauseFetchPartitions(byTopic(parts))
	}
	return nil
}

// Resume implements [connectors.SinkTaskContext].
func (c sinkContext) Resume(parts ...connectors.TopicPartition) error {
	if err := c.check(parts); err != nil {
		return err
	}
	if c.r.member.client != nil {
		c.r.member.client.ResumeFetchPartitions(byTopic(parts))
	}
	return nil
}

// RequestCommit implements [connectors.SinkTaskContext].
func (c sinkContext) RequestCommit() { c.r.wantsNow = true }

// Wake serves [connectors.Wake].
func (c sinkContext) Wake() { c.r.wakeSoon() }

// Closing serves [connectors.Closing].
func (c sinkContext) Closing(tp connectors.TopicPartition) bool {
	s := c.r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.open[tp]
	return p == nil || p.closing
}

// CommitInterval serves [connectors.CommitInterval].
func (c sinkContext) CommitInterval() (time.Duration, bool) {
	return c.r.FlushInterval, c.r.FlushIntervalSet
}

// ReserveMemory serves [connectors.ReserveMemory].
func (c sinkContext) ReserveMemory(total int64) int64 { return c.r.memory.Set(total) }

// SpillDir serves [connectors.SpillDir].
func (c sinkContext) SpillDir() string { return c.r.SinkBuffers.SpillDir() }

// EndOffsets serves [connectors.EndOffsets].
func (c sinkContext) EndOffsets(ctx context.Context,
	parts []connectors.TopicPartition) (map[connectors.TopicPartition]int64, error) {
	if len(parts) == 0 {
		return nil, nil // kadm would list all topics
	}
	ctx, cancel := context.WithTimeout(ctx, c.r.FlushTimeout)
	defer cancel()
	if err := c.r.member.awaitClient(ctx); err != nil {
		return nil, err
	}
	topics := slices.Collect(maps.Keys(byTopic(parts)))
	listed, err := kadm.NewClient(c.r.member.client).ListEndOffsets(ctx, topics...)
	ends := make(map[connectors.TopicPartition]int64, len(parts))
	for _, tp := range parts {
		end, ok := listed.Lookup(tp.Topic, tp.Partition)
		if !ok || end.Err != nil {
			cause := cmp.Or[error](end.Err, err, kerr.UnknownTopicOrPartition)
			return nil, connectors.Retriable(connectors.Errorf("listing the end offset of %s: %w", tp, cause))
		}
		ends[tp] = end.Offset
	}
	return ends, nil
}

// Committed implements [connectors.Committed].
func (c sinkContext) Committed() map[connectors.TopicPartition]int64 {
	if c.r.member.client == nil {
		return make(map[connectors.TopicPartition]int64)
	}
	offsets := c.r.member.groupOffsets()
	maps.DeleteFunc(offsets, func(_ connectors.TopicPartition, offset int64) bool { return offset <= 0 })
	return offsets
}

// GroupMember implements [connectors.ConsumerGroup].
func (c sinkContext) GroupMember() connectors.GroupMember {
	parts := c.r.parts.Load()
	m := connectors.GroupMember{Group: parts.Group, Instance: parts.Instance, Generation: -1}
	if c.r.member.client != nil {
		m.Member, m.Generation = c.r.member.client.GroupMetadata()
	}
	return m
}

// GroupOffsets implements [connectors.ConsumerGroup].
func (c sinkContext) GroupOffsets(ctx context.Context,
	parts []connectors.TopicPartition) (_ map[connectors.TopicPartition]int64, err error) {
	reads := c.r.run.Plugin().OffsetReads()
	reads.Begin()
	defer func() { reads.End(err) }()
	out := make(map[connectors.TopicPartition]int64)
	if c.r.member.client == nil {
		return out, nil
	}
	// What a transaction is about to commit is waited for.
	have, err := kadm.NewClient(c.r.member.client).FetchOffsets(kadm.RequireStable(ctx), c.r.parts.Load().Group)
	if err != nil {
		return nil, err
	}
	for _, tp := range parts {
		o, ok := have.Lookup(tp.Topic, tp.Partition)
		if ok && o.Err != nil {
			return nil, connectors.Errorf("reading the committed offset of %s: %w", tp, o.Err)
		}
		if ok && o.At >= 0 {
			out[tp] = o.At
		}
	}
	return out, nil
}

// ErrantRecords implements [connectors.SinkTaskContext].
func (c sinkContext) ErrantRecords() connectors.ErrantRecordReporter {
	if c.r.parts.Load().Errant == nil {
		return nil
	}
	return errantReporter{c.r}
}

// errantReporter implements KIP-610. It may be called from any goroutine.
type errantReporter struct{ r *putLoop }

// errantState is the state that the put loop shares with the reporters of errant records.
type errantState struct {
	convert sync.Mutex // serializes the use of Parts.Errant

	// reported counts the reports since the current or last Put began.
	reported atomic.Int64

	mu    sync.Mutex
	batch *pipeline.Batch // being put
	found int             // the index in a batch at which the last search ended
	fatal error           // of the first report that is not tolerated; it fails the task
}

// Report implements [connectors.ErrantRecordReporter].
func (e errantReporter) Report(ctx context.Context, rec *data.Record, cause error) error {
	if !e.r.lease.Alive() {
		return task.ErrLease
	}
	raw, trail, err := e.raw(ctx, rec)
	if err != nil {
		return connectors.Errorf("reporting record %s-%d@%d: %w", rec.OriginalTopic, rec.OriginalPartition, rec.OriginalOffset, err)
	}
	return e.report(ctx, pipeline.Report{Raw: raw, Converted: rec, Err: cause, Trail: trail})
}

// report passes a report to the task's error handling, and returns the error with which the task must fail.
func (e errantReporter) report(ctx context.Context, r pipeline.Report) error {
	parts, raw := e.r.parts.Load(), r.Raw
	r.Stage, r.Class = pipeline.TaskPut, parts.TaskClass
	_, fatal := parts.Errors.Handle(ctx, r, nil)
	e.r.errant.reported.Add(1)
	e.r.errant.mu.Lock()
	if e.r.errant.fatal == nil {
		e.r.errant.fatal = fatal
	}
	e.r.errant.mu.Unlock()
	s := e.r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.of(connectors.TopicPartition{Topic: raw.Topic, Partition: raw.Partition}).tally; k != nil && fatal == nil {
		k.refuse(raw.Offset)
	}
	return fatal
}

// raw finds the bytes that were consumed for a record; a record that is in no
// batch any more is written anew through the task's converters.
func (e errantReporter) raw(ctx context.Context, rec *data.Record) (*pipeline.Raw, pipeline.Trail, error) {
	if raw, trail := e.consumed(rec); raw != nil {
		return raw, trail, nil
	}
	if rec.Ticket == hosted.Consumed {
		return consumedBytes(rec), nil, nil
	}
	one := &pipeline.Batch{Records: []data.Record{*rec}}
	one.Reset(1)
	e.r.errant.convert.Lock()
	defer e.r.errant.convert.Unlock()
	defer one.Release()
	if err := e.r.parts.Load().Errant.ToRaw(ctx, one); err != nil {
		return nil, nil, err
	}
	raw := one.Raw[0]
	raw.Topic, raw.Partition, raw.Offset, raw.TimestampType = rec.OriginalTopic, rec.OriginalPartition, rec.OriginalOffset, rec.TimestampType
	return &raw, nil, nil
}

// consumedBytes unpacks a record whose bytes a plugin host has kept.
func consumedBytes(r *data.Record) *pipeline.Raw {
	raw := &pipeline.Raw{Key: r.Key.Bytes(), Value: r.Value.Bytes(), Topic: r.OriginalTopic,
		Partition: r.OriginalPartition, Offset: r.OriginalOffset, Timestamp: r.Timestamp, TimestampType: r.TimestampType}
	for h := range r.Headers.All() {
		raw.Headers = append(raw.Headers, pipeline.RawHeader{Key: h.Key, Value: h.Value.Bytes()})
	}
	return raw
}

// consumed returns a copy of a record's bytes and the batch's trail, while that is being put.
func (e errantReporter) consumed(rec *data.Record) (*pipeline.Raw, pipeline.Trail) {
	s := &e.r.errant
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.batch == nil {
		return nil, nil
	}
	for n := range s.batch.Raw {
		i := (s.found + n) % len(s.batch.Raw) // records are mostly requested in order
		if b := &s.batch.Raw[i]; b.Offset == rec.OriginalOffset && b.Partition == rec.OriginalPartition && b.Topic == rec.OriginalTopic {
			s.found = i
			raw := *b
			return &raw, s.batch.Trail
		}
	}
	return nil, nil
}
