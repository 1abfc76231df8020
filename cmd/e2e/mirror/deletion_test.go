package mirror

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// waitMetric waits until a metric of the first task has a value.
func (f *flow) waitMetric(name, value string) {
	f.t.Helper()
	metric := name + `{connector="` + f.name + `",task="0"} ` + value
	harness.Eventually(f.t, func() string { return unless(len(f.For(f.t).Metrics(metric)) == 1, "no %s", metric) })
}

// pauseBehind copies 100 records, and leaves a paused task that has seen 50 more.
func (f *flow) pauseBehind() (copied []string) {
	copied = f.copyFirst()
	open, ctx := f.source.producer(kgo.TransactionalID(f.name)), harness.Context(f.t)
	f.troupe(0, "", "pause")
	must(f.t, open.BeginTransaction()) // it outlasts a poll in flight
	must(f.t, open.ProduceSync(ctx, f.source.next(49)...).FirstErr())
	must(f.t, open.EndTransaction(ctx, kgo.TryCommit))
	f.waitMetric("troupe_mirror_lag_records", "50")
	return copied
}

// waitDropped waits until the connector has checked and dropped its only topic.
func (f *flow) waitDropped() { f.waitWhy("no topic of the source cluster matches") }

func TestDeletedSource(t *testing.T) {
	tier.Proof(t)
	n := startNode(t)
	from := startBroker(t).Addr()
	run := func(name string, partitions int32, test func(f *flow)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(n.newFlow(t, from, n.kafka, partitions))
		})
	}
	t.Run("on another worker", func(t *testing.T) {
		f := n.newFlow(t, from, n.kafka, 1)
		copied := f.pauseBehind()
		f.troupe(0, "", "stop")
		f.source.delete()
		f.troupe(0, "deleted at the source", "mirror", "status")
		n.crash()
		f.troupe(0, "", "resume", "--no-wait")
		f.waitFindings("topic_deleted 100-149")
		f.waitDropped()
		f.target.waitRecords(copied)
		f.For(t).Manage(0, "", "dismiss", f.name, "topic_deleted")
		f.during(true, func() {})
		f.waitDropped()
		f.waitFindings()
	})
	run("copied", 2, func(f *flow) {
		f.copyFirst()
		f.source.delete()
		f.waitDropped()
		f.waitFindings()
	})
	run("recreated", 1, func(f *flow) {
		f.pauseBehind()
		f.during(true, func() {
			f.source.delete()
			harness.CreateTopic(f.t, from, f.name, 1)
			f.source.produce(200)
		})
		f.waitFindings("topic_recreated 100-149")
	})
	run("recreated with fewer partitions", 2, func(f *flow) {
		f.copyFirst()
		f.during(true, func() {
			f.source.delete()
			harness.CreateTopic(f.t, from, f.name, 1)
		})
		f.waitWhy("topic_recreated", "topic_deleted", f.name+"-1 had records from offset 0 on")
		f.settle()
	})
	run("never copied", 1, func(f *flow) {
		f.source.produce(10)
		f.start("replication.factor", "2")
		f.waitMetric("troupe_mirror_lag_records", "10")
		f.source.delete()
		f.waitFindings("topic_deleted 0-9")
	})
	run("expired before the first copy", 1, func(f *flow) {
		f.source.produce(10)
		f.start("replication.factor", "2")
		f.waitMetric("troupe_mirror_lag_records", "10")
		f.source.deleteBefore(4)
		f.start()
		f.waitFindings("records_deleted 0-3")
		f.target.waitRecords(texts(f.source.records()))
	})
	run("reset none", 1, func(f *flow) {
		f.config["consumer.auto.offset.reset"] = "none"
		f.copyFirst()
		f.during(true, f.source.delete)
		f.waitWhy("lost_position", "from offset 100 on")
		f.during(true, func() { f.troupe(0, "", "offsets", "reset", "--yes") })
		f.waitDropped()
		f.waitFindings()
	})
}
