package mirror

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

var eagerCompaction = []string{"cleanup.policy", "compact", "segment.ms", "100", "min.cleanable.dirty.ratio", "0"}

func (s side) deleteBefore(offset int64) {
	s.t.Helper()
	results, err := s.admin.DeleteRecords(harness.Context(s.t), s.at(offset))
	must(s.t, err)
	must(s.t, results.Error())
}

func (s side) delete() {
	s.t.Helper()
	_, err := s.admin.DeleteTopic(harness.Context(s.t), s.topic)
	must(s.t, err)
	harness.Eventually(s.t, func() string { return unless(s.end() <= 0, "the broker still has %s", s.topic) })
}

func (s side) waitTail(want []string) {
	s.t.Helper()
	harness.Eventually(s.t, func() string {
		got := texts(s.records())
		return unless(slices.Equal(got[max(0, len(got)-len(want)):], want), "%s ends with other records", s.topic)
	})
}

// copyFirst copies 100 records, and returns them.
func (f *flow) copyFirst() []string {
	f.t.Helper()
	f.source.produce(100)
	f.start()
	f.compare()
	return texts(f.source.records())
}

// during runs event while the connector is stopped, or while it runs.
func (f *flow) during(stopped bool, event func()) {
	if stopped {
		f.troupe(0, "", "stop")
		defer f.troupe(0, "", "resume", "--no-wait")
	}
	event()
}

func TestGaps(t *testing.T) {
	tier.Proof(t)
	from, n := startBroker(t).Addr(), startNode(t)
	for _, stopped := range []bool{false, true} {
		suffix := fmt.Sprintf(" stopped=%t", stopped)
		n.onEachPath(t, "deleted records"+suffix, from, n.kafka, func(f *flow) {
			want := f.copyFirst()
			f.during(stopped, func() {
				// An open transaction holds a running task back.
				open, ctx := f.source.producer(kgo.TransactionalID(f.name)), harness.Context(f.t)
				must(f.t, open.BeginTransaction())
				must(f.t, open.ProduceSync(ctx, f.source.next(50)...).FirstErr())
				f.source.deleteBefore(130)
				must(f.t, open.EndTransaction(ctx, kgo.TryCommit))
			})
			f.source.waitEnd(151)
			f.waitFindings("records_deleted 100-129")
			f.target.waitRecords(append(want, texts(f.source.records())...))
			f.startCheckpoints()
			f.checkGroups(f.placeGroups(110, 140)...)
		})
		n.onEachPath(t, "recreated source"+suffix, from, n.kafka, func(f *flow) {
			want := f.copyFirst()
			f.during(stopped, func() {
				f.source.delete()
				harness.CreateTopic(f.t, from, f.name, 1)
				f.source.produce(150)
			})
			f.waitFindings("topic_recreated")
			f.target.waitRecords(append(want, texts(f.source.records())...))
			f.startCheckpoints()
			f.checkGroups(f.placeGroups(0, 50, 150)...)
		})
		n.onEachPath(t, "recreated target"+suffix, n.kafka, from, func(f *flow) {
			delete(f.config, "refresh.topics.interval.seconds") // so that the producer meets the deletion first
			f.copyFirst()
			f.during(stopped, func() {
				f.target.delete()
				f.source.produce(150)
			})
			f.waitFindings("target_recreated 0-99")
			f.target.waitRecords(texts(f.source.records())[100:])
			f.startCheckpoints()
			f.checkGroups(f.placeGroups(100, 120)...)
		})
	}
	n.onEachPath(t, "reset none", from, n.kafka, func(f *flow) {
		f.config["consumer.auto.offset.reset"] = "none"
		f.copyFirst()
		f.during(true, func() {
			f.source.produce(10)
			f.source.deleteBefore(105)
		})
		f.waitWhy("lost_position", "100 to 104")
		f.start("consumer.auto.offset.reset", "earliest")
		f.waitFindings("records_deleted 100-104")
		f.waitMetric("troupe_mirror_gaps_total", "1")
	})
	n.onEachPath(t, "near retention", from, n.kafka, func(f *flow) {
		f.source.alter("retention.ms", "3600000")
		f.copyFirst()
		f.troupe(0, "", "pause")
		for range 3 { // a fetch in flight may still pass
			old := f.source.next(1)
			old[0].Timestamp = time.Now().Add(-50 * time.Minute)
			f.source.send(old)
		}
		f.waitFindings("position_at_risk")
		f.troupe(0, "", "resume")
		f.compare()
	})
}

func TestNoGaps(t *testing.T) {
	tier.Proof(t)
	from, n := startBroker(t).Addr(), startNode(t)
	n.onEachPath(t, "idle transactional", from, n.kafka, func(f *flow) {
		f.source.transact(kgo.TryCommit, kgo.TryAbort)
		f.start()
		f.compare()
		f.during(true, func() { f.source.deleteBefore(22) })
		f.source.produce(1)
		f.settle()
		f.waitFindings()
	})
	n.onEachPath(t, "compacted", from, n.kafka, func(f *flow) {
		f.source.alter(eagerCompaction...)
		harness.Eventually(f.t, func() string {
			records := f.source.next(30)
			for i, r := range records {
				if r.Timestamp = time.Now(); f.source.end() == 0 && i%3 == 0 {
					r.Key = []byte("overwritten")
				}
			}
			f.source.send(records)
			return unless(f.source.records()[0].Offset > 0, "the source is not compacted")
		})
		f.start()
		f.compare()
		f.startCheckpoints()
		f.checkGroups(f.placeGroups(0, 3, 4, 29)...)
	})
	n.onEachPath(t, "append time", from, n.kafka, func(f *flow) {
		f.source.alter("message.timestamp.type", "LogAppendTime")
		f.copyFirst()
	})
	n.onEachPath(t, "sizes", from, n.kafka, func(f *flow) {
		harness.CreateTopic(f.t, n.kafka, f.target.topic, 1, "max.message.bytes", "40000")
		f.source.send(f.source.next(5000), kgo.ProducerBatchCompression(kgo.NoCompression()))
		large := f.source.next(1)
		large[0].Key, large[0].Value, large[0].Timestamp = nil, make([]byte, 3<<20), time.UnixMilli(-1)
		f.source.send(large, kgo.ProducerBatchMaxBytes(4<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		f.start("config.properties.exclude", "max.message.bytes")
		f.compare()
	})
	n.onEachPath(t, "larger than a request", from, n.kafka, func(f *flow) {
		f.source.alter("max.message.bytes", "9000000")
		records := f.source.next(20)
		for i, size := range []int{3 << 20, 600_000, 600_000, 999_900} {
			records[i+5].Value = make([]byte, size)
			_, _ = rand.Read(records[i+5].Value) // it never fails
		}
		f.source.send(records, kgo.ProducerBatchMaxBytes(8<<20))
		f.start()
		f.compare()
	})
	n.onEachPath(t, "latest", from, n.kafka, func(f *flow) {
		f.source.produce(10)
		f.start("consumer.auto.offset.reset", "latest")
		f.settle()
		f.during(true, func() {
			_, err := f.source.admin.UpdatePartitions(harness.Context(f.t), 2, f.name)
			must(f.t, err)
			harness.Eventually(f.t, func() string { return unless(len(f.status().Partitions) == 2, "one partition") })
			records := f.source.next(2)
			records[1].Partition = 1
			f.source.send(records)
		})
		f.settle()
		f.target.waitRecords(texts(f.source.records())[10:])
	})
	n.onEachPath(t, "rewind", from, n.kafka, func(f *flow) {
		want := f.copyFirst()
		f.during(true, func() { // the other members of the offset stay
			w, path := n.For(f.t), harness.ConnectorPath(f.name)+"/offsets"
			w.Request(200, "PATCH", path, strings.Replace(w.Request(200, "GET", path, nil), `"offset":99`, `"offset":59`, 1))
		})
		f.target.waitRecords(slices.Concat(want, want[60:]))
		f.waitFindings()
	})
}

// TestTruncation has a broker lose the ends of its logs. It is the source of some flows, and the target of others.
func TestTruncation(t *testing.T) {
	tier.Proof(t)
	broker, n := startBroker(t), startNode(t)
	type subject struct {
		*flow
		stopped bool
		busy    bool // records are in flight when the target returns
		segment string
		size    int64
		before  []string
	}
	var subjects []subject
	for _, settings := range paths {
		for _, i := range []int{0, 1, 2, 3, 5} {
			ends := []string{broker.Addr(), n.kafka}
			s := subject{flow: n.newFlow(t, ends[i%2], ends[1-i%2], 1, settings...), stopped: i/2 == 1, busy: i == 5}
			s.copyFirst()
			s.segment = broker.FirstSegment([]string{s.source.topic, s.target.topic}[i%2], 0)
			info, err := os.Stat(s.segment)
			must(t, err)
			s.source.produce(50)
			if s.compare(); s.stopped {
				s.troupe(0, "", "stop")
			}
			s.size, s.before = info.Size(), texts(s.source.records())
			subjects = append(subjects, s)
		}
	}
	must(t, broker.Kill())
	for _, s := range subjects {
		if must(t, os.Truncate(s.segment, s.size)); s.busy {
			s.source.produce(80)
		}
	}
	subjects[0].waitWhy("partitions waits", "at the source cluster")
	must(t, broker.Restart(t.Context()))
	for _, s := range subjects {
		if s.source.addr == broker.Addr() {
			s.source.produce(80) // past the old end, so that only the leader epoch shows the loss
		}
		s.troupe(0, "", "resume", "--no-wait")
	}
	for _, s := range subjects {
		switch {
		case s.source.addr == broker.Addr():
			s.waitFindings("log_truncated 100-149")
			s.target.waitRecords(append(s.before, texts(s.source.records())[100:]...))
		case s.busy: // the new records may also precede the lost ones
			s.waitWhy("target_truncated", "The offsets 100 to ")
			s.target.waitTail(texts(s.source.records())[100:])
		default:
			s.waitFindings("target_truncated 100-149")
			s.target.waitRecords(s.before)
		}
		s.startCheckpoints()
		s.checkGroups(s.placeGroups(120)...)
	}
}
