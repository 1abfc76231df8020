// Package tasktest has the plugins, listeners and broker helpers that the tests of source and sink tasks share. Its
// records are decimal numbers in the topic "numbers", and its sinks use the consumer group "connect-c".
package tasktest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TextConverter is a converter of strings: these tests are about tasks.
type TextConverter struct{}

func (TextConverter) FromConnect(_ string, _ *data.Schema, v data.Value, _ []byte) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if v.Kind() != data.KindString {
		return nil, data.Errorf("not a string")
	}
	return v.Bytes(), nil
}

func (TextConverter) ToConnect(_ string, b []byte) (*data.Schema, data.Value, error) {
	if b == nil {
		return data.OptionalStringSchema, data.Null, nil
	}
	if string(b) == "poison" {
		return nil, data.Null, data.Errorf("poison")
	}
	return data.OptionalStringSchema, data.OfText(b), nil
}

func (TextConverter) FromConnectHeader(string, string, *data.Schema, data.Value) ([]byte, error) {
	return nil, nil
}

func (TextConverter) ToConnectHeader(string, string, []byte) (*data.Schema, data.Value, error) {
	return nil, data.Null, nil
}

// Counter is a source of numbers; hook, if set, runs before each poll.
type Counter struct {
	Limit  int64
	Batch  int
	Next   int64
	part   *data.MapValue
	Hook   func(ctx context.Context, next int64) error
	Stops  *atomic.Int64
	tc     connectors.SourceTaskContext
	Starts *atomic.Int64
}

func (c *Counter) Start(ctx context.Context, tc connectors.SourceTaskContext, _ map[string]string) error {
	c.tc = tc
	c.Starts.Add(1)
	c.part = data.NewStringMap("source", data.OfString("counter"))
	off, err := tc.Offsets().Offset(ctx, c.part)
	if err != nil {
		return err
	}
	if off != nil {
		v, _ := off.Get("n")
		c.Next = v.Int()
	}
	return nil
}

func (c *Counter) Poll(ctx context.Context) ([]data.Record, error) {
	if c.Hook != nil {
		if err := c.Hook(ctx, c.Next); err != nil {
			return nil, err
		}
	}
	if c.Next >= c.Limit {
		<-ctx.Done()
		return nil, nil
	}
	recs := c.tc.Batch(c.Batch)
	for range min(int64(c.Batch), c.Limit-c.Next) {
		v := data.OfString(fmt.Sprint(c.Next))
		c.Next++
		recs = append(recs, data.NewSourceRecord(c.part, data.LongOffset("n", c.Next), "numbers", data.StringSchema, v))
	}
	return recs, nil
}

func (c *Counter) Stop(context.Context) error { c.Stops.Add(1); return nil }

// OffsetStore keeps source offsets.
type OffsetStore struct {
	mu sync.Mutex
	M  map[string]*data.MapValue
}

func (m *OffsetStore) Offset(_ context.Context, p *data.MapValue) (*data.MapValue, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.M[data.OfMap(p).String()], nil
}

func (m *OffsetStore) Offsets(ctx context.Context, ps []*data.MapValue) ([]*data.MapValue, error) {
	out := make([]*data.MapValue, len(ps))
	for i, p := range ps {
		out[i], _ = m.Offset(ctx, p)
	}
	return out, nil
}

func (m *OffsetStore) Put(_ context.Context, offs []source.PartitionOffset) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range offs {
		m.M[data.OfMap(o.Partition).String()] = o.Offset.Map()
	}
	return nil
}

func (m *OffsetStore) N() int64 {
	off, _ := m.Offset(context.Background(), data.NewStringMap("source", data.OfString("counter")))
	v, _ := off.Get("n")
	return v.Int()
}

// Broker starts an in-process broker with the topic "numbers" and returns its addresses.
func Broker(t *testing.T) []string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "numbers"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()
}

// System returns an actor system whose actors stop with the test. A task that outlived its test would keep
// dialing its broker's port, which the broker of another test may have by then.
func System(t *testing.T) *actor.ActorSystem {
	t.Helper()
	// The throttle of dead letters keeps a goroutine for one interval, which must not look like a leak.
	sys := actor.NewActorSystem(actor.WithDeadLetterThrottleInterval(time.Millisecond),
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
			return slog.New(slog.DiscardHandler)
		}))
	sys.Root.WithSpawnMiddleware(func(next actor.SpawnFunc) actor.SpawnFunc {
		return func(sys *actor.ActorSystem, id string, p *actor.Props, parent actor.SpawnerContext) (*actor.PID, error) {
			pid, err := next(sys, id, p, parent)
			if err == nil {
				t.Cleanup(func() { sys.Root.Stop(pid) })
			}
			return pid, err
		}
	})
	return sys
}

// Common returns the configuration of task c-0, which reports to st.
func Common(st *States) task.Common {
	return task.Common{ID: connectors.TaskID{Connector: "c", Task: 0}, Log: slog.New(slog.NewTextHandler(io.Discard, nil)), Policy: supervise.DefaultPolicy(),
		Listener: st, Metrics: &stats.Metrics{}, Grace: 20 * time.Second, CallTimeout: time.Minute, Budget: 1 << 20,
		FlushInterval: 50 * time.Millisecond, FlushTimeout: 20 * time.Second}
}

// patience ends a hung test. It is below a consumer's default session timeout of 45 seconds, so a task that
// waits for a session to expire fails its test.
const patience = 40 * time.Second

// Eventually is [tier.Eventually] with the bounds that apply to a task: patience, and 15 s in make proofs.
func Eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	begun := time.Now()
	tier.EventuallyIn(t, patience, what, ok)
	tier.Within(t, what, time.Since(begun), 15*time.Second)
}

func Converters(e *pipeline.Errors) *pipeline.Converters {
	return &pipeline.Converters{Key: pipeline.Side{Class: "text", Converter: TextConverter{}},
		Value: pipeline.Side{Class: "text", Converter: TextConverter{}}, Header: TextConverter{}, Errors: e}
}

// DropSevens drops every number that ends in 7.
type DropSevens struct{}

func (DropSevens) Apply(r *data.Record) (bool, error) {
	s := r.Value.Str()
	return s[len(s)-1] != '7', nil
}

// SourceSpec returns a source task of a [Counter] and the transform [DropSevens].
func SourceSpec(addrs []string, st *States, store *OffsetStore, mk func() *Counter) source.Spec {
	c := Common(st)
	return source.Spec{Common: c, Offsets: store, Build: func(context.Context) (*source.Parts, error) {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
		if err != nil {
			return nil, err
		}
		e := &pipeline.Errors{Counters: &c.Metrics.Counters}
		return &source.Parts{Task: mk(), TaskClass: "counter",
			Chain:      &pipeline.Chain{Steps: []pipeline.Step{{Class: "drop", Transform: DropSevens{}}}, Errors: e},
			Converters: Converters(e), Errors: e, Client: cl}, nil
	}}
}

// Records reads at least want values from the start of the topic.
func Records(t *testing.T, addrs []string, want int) []string {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.ConsumeTopics("numbers"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out []string
	for len(out) < want {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d records, want %d", len(out), want)
		}
		fs.EachRecord(func(r *kgo.Record) { out = append(out, string(r.Value)) })
	}
	return out
}

// StoredCount returns the stored offset of a [Counter], or 0.
func StoredCount(m *OffsetStore) int64 {
	off, _ := m.Offset(context.Background(), data.NewStringMap("source", data.OfString("counter")))
	if off == nil {
		return 0
	}
	v, _ := off.Get("n")
	return v.Int()
}

// Collector is a sink.
type Collector struct {
	Mu    *sync.Mutex
	Got   *[]string
	Hook  func(n int) error
	calls int
}

func (c *Collector) Start(context.Context, connectors.SinkTaskContext, map[string]string) error {
	return nil
}

func (c *Collector) Put(_ context.Context, recs []data.Record) error {
	if len(recs) == 0 {
		return nil
	}
	c.calls++
	if c.Hook != nil {
		if err := c.Hook(c.calls); err != nil {
			return err
		}
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for i := range recs {
		*c.Got = append(*c.Got, recs[i].Value.Str())
	}
	return nil
}
func (c *Collector) Stop(context.Context) error { return nil }

// SinkSpec returns a sink task that consumes the topic as a static member.
func SinkSpec(addrs []string, st *States, tolerate bool, mk func() connectors.SinkTask) sink.Spec {
	c := Common(st)
	return sink.Spec{Common: c, Build: func(context.Context) (*sink.Parts, error) {
		e := &pipeline.Errors{Counters: &c.Metrics.Counters, TolerateAll: tolerate}
		return &sink.Parts{Task: mk(), TaskClass: "collect", Chain: &pipeline.Chain{Errors: e, Sink: true},
			Converters: Converters(e), Errors: e,
			MaxPoll: 500, Group: "connect-c", Instance: "w-c-0", NewClient: func(extra ...kgo.Opt) (*kgo.Client, error) {
				return kgo.NewClient(append(extra, kgo.SeedBrokers(addrs...), kgo.ConsumerGroup("connect-c"), kgo.InstanceID("w-c-0"), kgo.ConsumeTopics("numbers"),
					kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.HeartbeatInterval(100*time.Millisecond))...)
			}}, nil
	}}
}

// Produce writes the numbers from from to to, exclusive, and then extra.
func Produce(t *testing.T, addrs []string, from, to int, extra ...string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic("numbers"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var recs []*kgo.Record
	for i := from; i < to; i++ {
		recs = append(recs, kgo.StringRecord(fmt.Sprint(i)))
	}
	for _, x := range extra {
		recs = append(recs, kgo.StringRecord(x))
	}
	if err := cl.ProduceSync(t.Context(), recs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// Committed returns the group's offset in partition 0, or -1.
func Committed(t *testing.T, addrs []string) int64 {
	t.Helper()
	return LastCommit(t, addrs).At
}

func LastCommit(t *testing.T, addrs []string) kadm.Offset {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	offs, err := kadm.NewClient(cl).FetchOffsets(t.Context(), "connect-c")
	if errors.Is(err, kerr.GroupIDNotFound) {
		return kadm.Offset{At: -1}
	}
	if err != nil {
		t.Fatal(err)
	}
	o, ok := offs.Lookup("numbers", 0)
	if !ok {
		return kadm.Offset{At: -1}
	}
	return o.Offset
}

var Numbers0 = connectors.TopicPartition{Topic: "numbers", Partition: 0}

func NumbersFrom(from, to int) []string {
	var out []string
	for i := from; i < to; i++ {
		out = append(out, fmt.Sprint(i))
	}
	return out
}
