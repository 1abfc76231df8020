package sink_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// planRig is a topic with one partition, and the group that reads it.
type planRig struct {
	t     *testing.T
	fake  *kfake.Cluster // nil with a real broker
	addrs []string
	tp    connectors.TopicPartition
	group string
	admin *kadm.Client
	opts  []kgo.Opt // of the tasks
}

func newPlanRig(t *testing.T, opts ...kfake.Opt) *planRig {
	t.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	r := planRigOn(t, c.ListenAddrs())
	r.fake = c
	return r
}

// planRigOn creates a topic with the numbers from 0 to 19.
func planRigOn(t *testing.T, addrs []string) *planRig {
	t.Helper()
	name := fmt.Sprint("plans-", time.Now().UnixNano(), "-", planRigs.Add(1))
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	r := &planRig{t: t, addrs: addrs, tp: connectors.TopicPartition{Topic: name}, group: name, admin: kadm.NewClient(cl)}
	if _, err := r.admin.CreateTopic(t.Context(), 1, 1, nil, name); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for _, n := range tasktest.NumbersFrom(0, 20) {
		records = append(records, kgo.StringRecord(n))
	}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return r
}

var planRigs atomic.Int64

func (r *planRig) committed() kadm.Offset {
	offsets, _ := r.admin.FetchOffsets(r.t.Context(), r.group)
	if o, ok := offsets.Lookup(r.tp.Topic, 0); ok {
		return o.Offset
	}
	return kadm.Offset{At: -1}
}

// planner is a sink task that the test drives. It commits the offset safe, unless that is negative.
type planner struct {
	rig    *planRig
	onPut  func(p *planner, records []data.Record)
	stop   func()
	final  bool // the task ends for good when it stops
	states *tasktest.States

	tc                       atomic.Pointer[connectors.SinkTaskContext]
	safe                     atomic.Int64
	puts, preCommits, closes atomic.Int64
	closingCommits           atomic.Int64
}

func (p *planner) context() connectors.SinkTaskContext {
	if tc := p.tc.Load(); tc != nil {
		return *tc
	}
	return nil
}

func (p *planner) Start(_ context.Context, tc connectors.SinkTaskContext, _ map[string]string) error {
	p.tc.Store(&tc)
	return nil
}

func (p *planner) Put(_ context.Context, records []data.Record) error {
	if p.puts.Add(1); p.onPut != nil {
		p.onPut(p, records)
	}
	return nil
}

func (p *planner) PreCommit(context.Context,
	map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	if p.preCommits.Add(1); connectors.Closing(p.context(), p.rig.tp) {
		p.closingCommits.Add(1)
	}
	if safe := p.safe.Load(); safe >= 0 {
		return map[connectors.TopicPartition]int64{p.rig.tp: safe}, nil
	}
	return nil, nil
}

func (p *planner) Close(context.Context, []connectors.TopicPartition) error {
	p.closes.Add(1)
	return nil
}

func (p *planner) Stop(context.Context) error { return nil }

func (p *planner) commit(offset int64, text string) error {
	plans := map[connectors.TopicPartition]connectors.Plan{p.rig.tp: {Offset: offset, Data: []byte(text)}}
	return connectors.CommitPlans(context.Background(), p.context(), plans)[p.rig.tp]
}

func (p *planner) mustCommit(offset int64, text string) {
	p.rig.t.Helper()
	if err := p.commit(offset, text); err != nil {
		p.rig.t.Fatal(err)
	}
}

func (p *planner) awaitPosition(offset int64) {
	p.rig.t.Helper()
	tasktest.Eventually(p.rig.t, fmt.Sprint("the position ", offset), func() bool {
		return connectors.Position(p.context(), p.rig.tp) == offset
	})
}

// awaitCommits waits until the worker has had the chance to commit.
func (p *planner) awaitCommits() {
	p.rig.t.Helper()
	before := p.preCommits.Load()
	tasktest.Eventually(p.rig.t, "three commits", func() bool { return p.preCommits.Load() >= before+3 })
}

func (p *planner) wantStored(offset int64, text string) {
	p.rig.t.Helper()
	plan, ok := connectors.StoredPlan(p.context(), p.rig.tp)
	if ok != (text != "") || ok && (plan.Offset != offset || string(plan.Data) != text) {
		p.rig.t.Fatalf("the task began with the plan %.20q at %d, want %.20q at %d", plan.Data, plan.Offset, text, offset)
	}
}

// start runs a task. instance is its static member id, or empty. edit, if not nil, changes its spec and parts.
func (r *planRig) start(p *planner, instance string, edit func(*sink.Spec, *sink.Parts)) *planner {
	states, sys := &tasktest.States{}, tasktest.System(r.t)
	p.rig, p.states = r, states
	p.safe.Store(-1)
	spec := sink.Spec{Common: tasktest.Common(states)}
	spec.FlushInterval = 10 * time.Millisecond
	failures := &pipeline.Errors{Counters: &spec.Metrics.Counters}
	opts := append([]kgo.Opt{kgo.SeedBrokers(r.addrs...), kgo.ConsumerGroup(r.group), kgo.ConsumeTopics(r.tp.Topic),
		kgo.FetchMaxWait(100 * time.Millisecond), kgo.HeartbeatInterval(50 * time.Millisecond)}, r.opts...)
	if instance != "" {
		opts = append(opts, kgo.InstanceID(instance))
	}
	parts := &sink.Parts{Task: p, Chain: &pipeline.Chain{Errors: failures, Sink: true}, Errors: failures,
		Converters: tasktest.Converters(failures), MaxPoll: 500, Group: r.group, Instance: instance,
		NewClient: func(extra ...kgo.Opt) (*kgo.Client, error) { return kgo.NewClient(append(extra, opts...)...) }}
	spec.Build = func(context.Context) (*sink.Parts, error) { return parts, nil }
	if edit != nil {
		edit(&spec, parts)
	}
	pid := sys.Root.Spawn(sink.Props(spec, false))
	p.stop = sync.OnceFunc(func() {
		sys.Root.Send(pid, task.Stop{Final: p.final})
		tasktest.Eventually(r.t, "the stop", func() bool { return states.Last() == "UNASSIGNED" })
	})
	r.t.Cleanup(p.stop)
	return p
}

// eachMembership runs a test with each kind of group member, on the fake broker and on Apache Kafka.
func eachMembership(t *testing.T, test func(t *testing.T, r *planRig, instance func(string) string)) {
	for _, broker := range []string{"kfake", "kafka"} {
		for _, kind := range []string{"dynamic", "static", "consumer-protocol", "static-consumer-protocol"} {
			t.Run(broker+"/"+kind, func(t *testing.T) {
				t.Parallel()
				var r *planRig
				if broker == "kafka" {
					r = planRigOn(t, []string{kafkatest.Shared(t).Addr()})
				} else {
					r = newPlanRig(t, kfake.BrokerConfigs(map[string]string{"group.consumer.heartbeat.interval.ms": "50"}))
				}
				if strings.HasSuffix(kind, "protocol") {
					r.opts = []kgo.Opt{kgo.ServerSideBalancer()}
				}
				test(t, r, func(id string) string {
					if strings.HasPrefix(kind, "static") {
						return id
					}
					return ""
				})
			})
		}
	}
}
