package sink

import (
	"log/slog"
	"testing"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
)

// TestSkippingEndsWithTheSeek checks the state that the consume loop sees as soon as it is woken. If the partition
// were still skipped then, the records after the seek would be dropped.
func TestSkippingEndsWithTheSeek(t *testing.T) {
	spec := Spec{Common: task.Common{Log: slog.New(slog.DiscardHandler), Metrics: &stats.Metrics{}, Budget: 1 << 20}}
	r := newRun(spec, task.NewRun(spec.Common, func(event any) { t.Errorf("the run reported %+v", event) }))
	defer r.run.Cancel()
	tp := connectors.TopicPartition{Topic: "t"}
	r.putter.open[tp] = &openPartition{assignment: r.assigned.add([]connectors.TopicPartition{tp})[0]}
	r.assigned.of(tp).skip = skip{active: true, first: nowhere}

	r.putter.requestSeeks(map[connectors.TopicPartition]int64{tp: 7}, afterSkip)

	if p := r.assigned.of(tp); !p.seek.pending() || p.seek.offset != 7 || p.skip.active {
		t.Errorf("seek %+v and skip %+v, want a pending seek to 7 and no skipping", p.seek, p.skip)
	}
}
