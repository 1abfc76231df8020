package sink

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// lagRequestTime bounds each step of a refresh, which delays the task's other periodic checks.
const lagRequestTime = 2 * time.Second

// FirstRecordsFunc is [kafkajob.RangeReader.FirstRecords] with a client other than the task's consumer.
type FirstRecordsFunc func(context.Context, []kafkajob.Range) map[connectors.TopicPartition]kafkajob.FirstRecord

// checkEnds asks Kafka for the parts of the lag that the task's own fetches do not show.
func (r *monitor) checkEnds(parts *Parts) {
	lag := &r.Metrics.Lag
	paused, _ := r.run.Gate().State()
	busy := !r.run.Progress().Idle() || r.member.client.BufferedFetchRecords() > 0
	polling := !paused && !busy && len(r.member.client.PauseFetchPartitions(nil)) == 0 && parts.Contact.Trouble(0) == ""
	due := lag.DueForListing(polling, busy && !paused || lag.Wanted())
	if len(due) == 0 {
		return
	}
	r.member.listEnds(r.run.ReadContext(), due)
	if parts.FirstRecords == nil || !lag.Wanted() {
		return
	}
	backlogs := lag.Unread(due)
	if len(backlogs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), lagRequestTime)
	defer cancel()
	found := parts.FirstRecords(ctx, backlogs)
	for _, backlog := range backlogs {
		if first, ok := found[backlog.TopicPartition]; ok {
			lag.Found(backlog, first)
		}
	}
}

// listEnds updates the ends of partitions. It ignores errors: the other brokers' results still count, and an end
// that cannot be listed expires.
func (r *member) listEnds(ctx context.Context, parts []connectors.TopicPartition) {
	client, lag := r.client, &r.Metrics.Lag
	ctx, cancel := context.WithTimeout(ctx, lagRequestTime)
	defer cancel()
	topics := slices.Collect(maps.Keys(byTopic(parts)))
	adm := kadm.NewClient(client)
	ends, _ := kafkaclient.EndOffsets(ctx, adm, kafkajob.ReadsCommitted(client), topics...)
	commits := r.groupOffsets()
	var resets kadm.ListedOffsets
	if lag.HasNoPosition() {
		reset, _ := client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
		switch at := reset.EpochOffset().Offset; {
		case at == -1: // auto.offset.reset=latest
			resets = ends
		case at < 0:
			resets, _ = adm.ListStartOffsets(ctx, topics...)
		default: // by_duration
			resets, _ = adm.ListOffsetsAfterMilli(ctx, at, topics...)
		}
	}
	for _, tp := range parts {
		end, ok := ends.Lookup(tp.Topic, tp.Partition)
		if !ok || end.Err != nil {
			continue
		}
		committed, reset := int64(-1), int64(-1)
		if at, ok := commits[tp]; ok {
			committed = at
		}
		if at, ok := resets.Lookup(tp.Topic, tp.Partition); ok && at.Err == nil {
			reset = at.Offset
		}
		lag.Listed(tp, end.Offset, committed, reset)
	}
}

// polledEnd is how far one poll got in a partition, including transaction markers.
type polledEnd struct {
	tp        connectors.TopicPartition
	next, end int64 // after the last polled offset; the end of the partition
	logStart  int64
	marker    bool // the last polled offset is a marker
}

// takeMarkers removes transaction markers from a poll. It appends to out how far the poll got in each partition.
func takeMarkers(out []polledEnd, fs kgo.Fetches, readCommitted bool) []polledEnd {
	for i := range fs {
		for j := range fs[i].Topics {
			t := &fs[i].Topics[j]
			for k := range t.Partitions {
				p := &t.Partitions[k]
				if len(p.Records) == 0 {
					continue
				}
				last := p.Records[len(p.Records)-1]
				out = append(out, polledEnd{tp: connectors.TopicPartition{Topic: t.Topic, Partition: p.Partition},
					next: last.Offset + 1, end: kafkajob.VisibleEnd(p, readCommitted), marker: last.Attrs.IsControl(),
					logStart: p.LogStartOffset})
				p.Records = slices.DeleteFunc(p.Records, func(rec *kgo.Record) bool { return rec.Attrs.IsControl() })
			}
		}
	}
	return out
}
