package sink_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// recreate replaces the topic by one with three records.
func (r *planRig) recreate(meanwhile func()) {
	if _, err := r.admin.DeleteTopic(r.t.Context(), r.tp.Topic); err != nil {
		r.t.Fatal(err)
	}
	meanwhile()
	tasktest.Eventually(r.t, "the new topic", func() bool {
		_, err := r.admin.CreateTopic(r.t.Context(), 1, 1, nil, r.tp.Topic)
		return err == nil
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(r.addrs...), kgo.DefaultProduceTopic(r.tp.Topic))
	if err != nil {
		r.t.Fatal(err)
	}
	defer cl.Close()
	records := []*kgo.Record{kgo.StringRecord("0"), kgo.StringRecord("1"), kgo.StringRecord("2")}
	if err := cl.ProduceSync(r.t.Context(), records...).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
}

func (p *planner) wantRecreated() {
	p.rig.t.Helper()
	p.awaitPosition(3)
	for range 2 {
		err := p.commit(0, "b")
		if connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), "created again") {
			p.rig.t.Fatalf("the plan's result is %v", err)
		}
	}
}

// A sink with plans names its output after offsets, so it must not continue with a topic whose offsets begin again.
func TestRecreatedTopicRefusesPlans(t *testing.T) {
	t.Parallel()
	begin := func(t *testing.T, opts ...kgo.Opt) (r *planRig, first *planner, start func(number int) *planner) {
		t.Parallel()
		r = planRigOn(t, []string{kafkatest.Shared(t).Addr()})
		r.opts = opts
		positions := &sink.Positions{}
		start = func(number int) *planner {
			return r.start(&planner{}, "", func(s *sink.Spec, _ *sink.Parts) {
				s.ID.Task, s.Positions = number, positions
			})
		}
		first = start(0)
		first.awaitPosition(20)
		first.mustCommit(5, "a")
		return r, first, start
	}
	t.Run("while the task runs", func(t *testing.T) {
		r, p, _ := begin(t, kgo.KeepRetryableFetchErrors()) // else the client hides the deletion for 20 s
		r.recreate(func() {})
		p.wantRecreated()
	})
	t.Run("before the client notices it", func(t *testing.T) {
		r, p, _ := begin(t, kgo.MetadataMinAge(time.Minute))
		r.recreate(func() {})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		failed := connectors.CommitPlans(ctx, p.context(), map[connectors.TopicPartition]connectors.Plan{r.tp: {Offset: 9}})
		p.safe.Store(20)
		p.awaitCommits()
		p.stop()
		offsets, err := r.admin.FetchOffsets(t.Context(), r.group)
		if o, ok := offsets.Lookup(r.tp.Topic, 0); err != nil || failed[r.tp] == nil || ok && o.At >= 9 {
			t.Errorf("the new topic has the deleted topic's offset %d (%v, %v)", o.At, failed, err)
		}
	})
	t.Run("with a pattern", func(t *testing.T) {
		r, p, _ := begin(t, kgo.ConsumeRegex(), kgo.MetadataMinAge(100*time.Millisecond),
			kgo.MetadataMaxAge(200*time.Millisecond), kgo.ConsiderMissingTopicDeletedAfter(time.Millisecond))
		r.recreate(func() { tasktest.Eventually(t, "the revocation", func() bool { return p.closes.Load() > 0 }) })
		p.wantRecreated()
	})
	t.Run("until a task is restarted", func(t *testing.T) {
		r, p, start := begin(t)
		r.recreate(p.stop)
		for number := range 2 {
			p = start(number)
			p.wantRecreated()
			p.stop()
		}
		p = start(0)
		p.awaitPosition(3)
		p.mustCommit(0, "b")
	})
}
