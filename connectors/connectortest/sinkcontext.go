package connectortest

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// sinkState is the part of a [Context] that only a sink task uses.
type sinkState struct {
	assigned       []connectors.TopicPartition
	wantsCommit    bool
	errant         []data.Record
	woken          chan struct{}                                 // constant
	group          *Group                                        // nil until it assigns a partition
	plans          map[connectors.TopicPartition]connectors.Plan // as they were when the partitions were assigned
	positions      map[connectors.TopicPartition]int64
	rewinds        map[connectors.TopicPartition]int64
	closing        map[connectors.TopicPartition]bool
	topics         map[string]contract.Topic
	reserved, peak int64
}

func newSinkState() sinkState {
	return sinkState{woken: make(chan struct{}, 1), plans: make(map[connectors.TopicPartition]connectors.Plan),
		positions: make(map[connectors.TopicPartition]int64), closing: make(map[connectors.TopicPartition]bool),
		topics: make(map[string]contract.Topic), rewinds: make(map[connectors.TopicPartition]int64)}
}

// Sink returns the context for a sink task. It accepts and ignores rewinds, pauses and timeouts, except that a [Suite]
// applies the rewinds of Close.
func (c *Context) Sink() connectors.SinkTaskContext { return sinkContext{c} }

// Errant returns the records that a sink task has reported.
func (c *Context) Errant() (records []data.Record) {
	c.locked(func() { records = slices.Clone(c.sink.errant) })
	return records
}

// SetPosition sets the result of [connectors.Position]. Call it after each Put.
func (c *Context) SetPosition(tp connectors.TopicPartition, offset int64) {
	c.locked(func() { c.sink.positions[tp] = offset })
}

// SetTopic sets the id and the number of partitions that a built-in sink finds for a topic. The defaults are zero.
func (c *Context) SetTopic(name, id string, partitions int32) {
	c.locked(func() { c.sink.topics[name] = contract.Topic{ID: id, Partitions: partitions} })
}

// SetClosing makes [connectors.Closing] true for partitions, until a [Group] assigns them again.
func (c *Context) SetClosing(parts ...connectors.TopicPartition) {
	c.locked(func() {
		for _, tp := range parts {
			c.sink.closing[tp] = true
		}
	})
}

// Woken returns a channel that receives a value after a sink task has called [connectors.Wake].
func (c *Context) Woken() <-chan struct{} { return c.sink.woken }

// Reserved returns the last and the largest total that a sink task has passed to [connectors.ReserveMemory].
func (c *Context) Reserved() (now, peak int64) {
	c.locked(func() { now, peak = c.sink.reserved, c.sink.peak })
	return now, peak
}

// takeCommitRequest reports whether a sink task has requested a commit since the last call.
func (c *Context) takeCommitRequest() (requested bool) {
	c.locked(func() { requested, c.sink.wantsCommit = c.sink.wantsCommit, false })
	return requested
}

// takeRewinds returns the rewinds that a sink task has requested since the last call.
func (c *Context) takeRewinds() (to map[connectors.TopicPartition]int64) {
	c.locked(func() { to, c.sink.rewinds = c.sink.rewinds, make(map[connectors.TopicPartition]int64) })
	return to
}

type sinkContext struct{ *Context }

func (s sinkContext) Offset(to map[connectors.TopicPartition]int64) {
	s.locked(func() { maps.Copy(s.sink.rewinds, to) })
}

func (sinkContext) Timeout(time.Duration)                     {}
func (sinkContext) Pause(...connectors.TopicPartition) error  { return nil }
func (sinkContext) Resume(...connectors.TopicPartition) error { return nil }

func (s sinkContext) Wake() {
	select {
	case s.sink.woken <- struct{}{}:
	default:
	}
}

func (s sinkContext) ReserveMemory(total int64) int64 {
	s.locked(func() { s.sink.reserved, s.sink.peak = total, max(s.sink.peak, total) })
	if s.MemoryLimit == 0 {
		return 0
	}
	return max(total-s.MemoryLimit, 0)
}

func (s sinkContext) SpillDir() string { return cmp.Or(s.SpillPath, os.TempDir()) }
func (s sinkContext) Replaying() bool  { return s.Replay != "" }
func (s sinkContext) ReplayID() string { return s.Replay }

func (s sinkContext) CommitInterval() (time.Duration, bool) {
	return cmp.Or(s.FlushInterval, time.Second), s.FlushInterval != 0
}

func (s sinkContext) Closing(tp connectors.TopicPartition) (closing bool) {
	s.locked(func() { closing = s.sink.closing[tp] })
	return closing
}

func (s sinkContext) Position(tp connectors.TopicPartition) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if offset, ok := s.sink.positions[tp]; ok {
		return offset
	}
	return -1
}

func (s sinkContext) EndOffsets(_ context.Context,
	parts []connectors.TopicPartition) (map[connectors.TopicPartition]int64, error) {
	ends := maps.Clone(s.Ends)
	maps.DeleteFunc(ends, func(tp connectors.TopicPartition, _ int64) bool { return !slices.Contains(parts, tp) })
	return ends, nil
}

func (s sinkContext) DescribeTopics(_ context.Context,
	parts []connectors.TopicPartition) (map[string]contract.Topic, error) {
	topics := make(map[string]contract.Topic)
	s.locked(func() {
		for _, tp := range parts {
			topics[tp.Topic] = s.sink.topics[tp.Topic]
		}
	})
	return topics, nil
}

func (s sinkContext) StoredPlan(tp connectors.TopicPartition) (plan connectors.Plan, ok bool) {
	s.locked(func() { plan = s.sink.plans[tp] })
	if len(plan.Data) == 0 {
		return connectors.Plan{}, false
	}
	return clonePlan(plan), true
}

func (s sinkContext) CommitPlans(_ context.Context,
	plans map[connectors.TopicPartition]connectors.Plan) map[connectors.TopicPartition]error {
	var group *Group
	if s.locked(func() { group = s.sink.group }); group == nil || s.Replaying() {
		return nil
	}
	return group.commitPlans(s.Context, plans)
}

func (s sinkContext) RequestCommit() { s.locked(func() { s.sink.wantsCommit = true }) }

func (s sinkContext) Committed() map[connectors.TopicPartition]int64 { return s.GroupOffsets }

func (s sinkContext) Assignment() (parts []connectors.TopicPartition) {
	s.locked(func() { parts = slices.Clone(s.sink.assigned) })
	return parts
}

func (s sinkContext) ErrantRecords() connectors.ErrantRecordReporter {
	if !s.Reporting {
		return nil
	}
	return reporter{s.Context}
}

type reporter struct{ c *Context }

func (r reporter) Report(_ context.Context, record *data.Record, _ error) error {
	r.c.locked(func() { r.c.sink.errant = append(r.c.sink.errant, *record) })
	return nil
}
