package sink_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

func (r *planRig) members() int {
	groups, err := r.admin.DescribeGroups(r.t.Context(), r.group)
	if err == nil && len(groups[r.group].Members) > 0 {
		return len(groups[r.group].Members)
	}
	serverSide, _ := r.admin.DescribeConsumerGroups(r.t.Context(), r.group) // the group may not exist yet
	return len(serverSide[r.group].Members)
}

// A task that ends while the group waits for a busy member must leave, or the group waits for the task's session next.
func TestTaskLeavesDuringARebalance(t *testing.T) {
	t.Parallel()
	eachMembership(t, func(t *testing.T, r *planRig, instance func(string) string) {
		r.opts = append(r.opts, kgo.SessionTimeout(4*time.Minute), kgo.RebalanceTimeout(4*time.Minute))
		assigned, release := make(chan struct{}, 1), make(chan struct{})
		busy, err := kgo.NewClient(append(r.opts, kgo.SeedBrokers(r.addrs...), kgo.ConsumerGroup(r.group),
			kgo.ConsumeTopics(r.tp.Topic),
			kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
				select {
				case assigned <- struct{}{}:
				default:
				}
				<-release
			}))...)
		if err != nil {
			t.Fatal(err)
		}
		defer busy.Close()
		defer close(release)
		<-assigned
		p := r.start(&planner{final: true}, instance("task"), nil)
		tasktest.Eventually(t, "two members", func() bool { return r.members() == 2 })
		p.stop()
		if n := r.members(); n != 1 {
			t.Errorf("the group has %d members after the task has ended", n)
		}
	})
}
