package sink

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// consumeLoop polls the client and sends batches to the stages. Its goroutine owns its fields.
type consumeLoop struct {
	*shared
	member *member

	partitions map[connectors.TopicPartition]consumedPartition // only those that had a seek
	goneSince  time.Time                                       // when the client first missed a topic that it knew
}

// consumedPartition is the consume loop's state of one partition.
type consumedPartition struct {
	gen    int64 // the last seek that was performed
	sought seek  // that seek, until a record confirms it
}

func newConsumeLoop(s *shared, m *member) *consumeLoop {
	return &consumeLoop{shared: s, member: m, partitions: make(map[connectors.TopicPartition]consumedPartition)}
}

// loop polls the client and sends batches on.
func (r *consumeLoop) loop(parts *Parts) error {
	var pause <-chan struct{}
	ctx, cancel := context.WithCancel(r.run.ReadContext())
	defer func() { cancel() }()
	for {
		if !r.run.AwaitResume() || r.run.Credit().Wait() != nil {
			return nil
		}
		// A poll of a topic in which nothing happens would not see a pause, or another limit.
		closed, change := r.run.Gate().State()
		if closed || !r.run.AwaitThrottle() {
			continue
		}
		if change != pause || ctx.Err() != nil {
			cancel()
			ctx, cancel = context.WithCancel(r.run.ReadContext())
			pause = change
			go endWith(ctx, cancel, change, r.Throttle.Changed())
		}
		// A seek that was asked for before the gate was looked at has woken nobody.
		pctx, done := ctx, context.CancelFunc(func() {})
		if r.assigned.seeking.Load() {
			pctx, done = context.WithTimeout(ctx, seekPoll)
		}
		fs := r.member.client.PollRecords(pctx, r.Throttle.Portion(parts.MaxPoll))
		done()
		if r.run.ReadContext().Err() != nil {
			r.member.client.AllowRebalance()
			return nil
		}
		r.Positions.topics.observe(r.Losses, fs)
		r.assigned.notePolledIDs(fs)
		err := r.fetchErrors(fs)
		if err == nil {
			err = r.forward(parts, fs)
		}
		r.member.client.AllowRebalance()
		if err != nil {
			return err
		}
	}
}

// forward sends on the records of one poll. The group cannot take a partition away meanwhile.
func (r *consumeLoop) forward(parts *Parts, fs kgo.Fetches) error {
	for _, fetch := range fs { // the client may fetch before a refused assignment has ended the run
		for _, t := range fetch.Topics {
			if err := parts.Limit.Check(t.Topic); err != nil && t.Topic != "" {
				return err
			}
		}
	}
	r.dropSkipped(fs)
	r.member.skipCompacted(r.assigned.overtaken(fs))
	var buf [8]polledEnd
	polled := takeMarkers(buf[:0], fs, r.member.readCommitted)
	dropped, err := parts.Plugins.Consume(r.run.ReadContext(), fs)
	if err != nil {
		if r.run.ReadContext().Err() != nil {
			return nil // the task is stopping, and the records will be read again
		}
		return err
	}
	r.pace(fs)
	r.dispatch(fs, dropped)
	for _, p := range polled {
		if state := r.partitions[p.tp]; p.marker && !state.sought.pending() {
			r.Metrics.Lag.SkipMarkers(p.tp, state.gen, p.next, p.end)
			r.assigned.markersPolled(p.tp, p.logStart, p.next)
		}
	}
	r.assigned.readUpTo(polled)
	r.doSeeks()
	return nil
}

// seekPoll is how long a poll waits for records while a partition is to be moved.
const seekPoll = 100 * time.Millisecond

// endWith cancels a context when one of two channels is closed; it ends with the context.
func endWith(ctx context.Context, cancel context.CancelFunc, a, b <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-a:
	case <-b:
	}
	cancel()
}

// dispatch makes a batch of what was polled. dropped are the indexes of records that interceptors removed.
func (r *consumeLoop) dispatch(fs kgo.Fetches, dropped []int) {
	n := fs.NumRecords()
	if n == 0 {
		return
	}
	b := r.pool.Get()
	b.Raw = r.pool.Raws.Take(n)
	e := &sinkEntry{}
	b.Polled = time.Now()
	i := 0
	var traces remotes
	fs.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) == 0 {
			return
		}
		last := p.Records[len(p.Records)-1]
		tp := connectors.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		end := partEnd{tp: tp, first: p.Records[0].Offset, next: last.Offset + 1, epoch: last.LeaderEpoch, gen: r.genOf(tp, p.Records[0].Offset), stamp: p.Records[0].Timestamp.UnixMilli()}
		end.from, end.to, end.logStart = i, i+len(p.Records), p.LogStartOffset
		e.ends = append(e.ends, end)
		r.Metrics.Lag.Fetched(end.lag(), kafkajob.VisibleEnd(&p.FetchPartition, r.member.readCommitted))
		for _, rec := range p.Records {
			raw := &b.Raw[i]
			i++
			raw.Topic, raw.Partition, raw.Offset = rec.Topic, rec.Partition, rec.Offset
			raw.Key, raw.Value = rec.Key, rec.Value
			raw.Timestamp, raw.TimestampType = rec.Timestamp.UnixMilli(), data.TimestampType(rec.Attrs.TimestampType())
			raw.Headers = nil
			if len(rec.Headers) > 0 {
				raw.Headers = make([]pipeline.RawHeader, len(rec.Headers))
				carrier := -1
				for j, h := range rec.Headers {
					raw.Headers[j] = pipeline.RawHeader{Key: h.Key, Value: h.Value}
					if r.run.Spans() != nil && carrier < 0 && r.run.Spans().IsCarrier(raw.Headers[j]) {
						carrier = j
					}
				}
				if carrier >= 0 {
					traces.add(raw.Headers, carrier)
				}
			}
			b.Entered += flow.SinkRecordBytes + flow.RawSize(raw)
		}
	})
	b.Records, b.Recycle = r.pool.Slots(n)[:n], true
	b.Reset(n)
	for _, i := range dropped {
		b.Drop(i, pipeline.Filtered)
		r.Metrics.Counters.Filtered.Add(1)
	}
	b.Entry = e
	r.assigned.tallyPolled(b.Raw, e.ends)
	r.Metrics.Read.Add(int64(n))
	r.Metrics.Active.Store(r.assigned.consumed(e.ends))
	r.Metrics.Batches.Add(1)
	stats.StoreMax(&r.Metrics.BatchMax, int64(n))
	r.run.Credit().Admit(b)
	if r.run.Spans() != nil {
		o := pipeline.Origin{Begun: b.Polled, Topic: b.Raw[0].Topic, Partition: data.NoPartition, Group: r.parts.Load().Group, Client: kafkaclient.ClientID(r.member.client), Remotes: traces.heads}
		if len(e.ends) == 1 {
			o.Partition = e.ends[0].tp.Partition
		}
		if o.Remotes == nil {
			o.Remotes = r.StartedBy.Take()
		}
		b.Trail = r.run.Spans().Begin(o)
	}
	r.run.Stages().Send(b)
}

// pace has the throttle know what was consumed.
func (r *consumeLoop) pace(fs kgo.Fetches) {
	if !r.Throttle.Enabled() {
		return
	}
	n, bytes := 0, int64(0)
	fs.EachRecord(func(rec *kgo.Record) {
		n++
		bytes += int64(len(rec.Key) + len(rec.Value))
	})
	r.Throttle.Record(n, bytes)
}
