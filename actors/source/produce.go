package source

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// produceLoop hands batches to the Kafka client, which may block.
func (r *sourceRun) produceLoop() {
	defer r.produceEnded.Store(true)
	for {
		select {
		case <-r.run.Context().Done():
			return
		case <-r.toProduce.Ready():
			m, ok := r.toProduce.Pop()
			if !ok {
				continue
			}
			if r.lease.Closed() || !r.lease.Allowed() {
				return // its offsets are not stored any more: it would come twice
			}
			switch m := m.(type) {
			case boundary:
				r.delivery.bound(m)
			case *pipeline.Batch:
				trail, n, ahead := m.Trail, len(m.Records), aheadOf(m) // the batch may be gone once its last record is produced
				if err := r.delivery.hand(func() error { return r.produce(m) }); err != nil {
					r.failStages(task.EndTrail(trail, n, err))
					return
				}
				r.ahead.Give(ahead)
			}
			r.producing.Add(-1)
		}
	}
}

func (r *sourceRun) produce(b *pipeline.Batch) error {
	f := b.Entry.(*inflight)
	restore := r.parts.Load().Restore
	for i := 0; restore != nil && i < len(b.Records); i++ {
		if b.States[i] != pipeline.Live {
			continue
		}
		if err := restore.Admit(r.run.Context(), &b.Records[i]); err != nil {
			return err
		}
	}
	var leads *pipeline.Leads
	if b.Trail != nil {
		b.Trail.Step("send", topicOf(b), b.Live()) // it ends when Kafka has acknowledged all
	}
	if b.Trail != nil && !r.parts.Load().keepsRecords() {
		if l := b.Trail.Lead(b); l.All != nil || l.Own != nil {
			leads = &l
		}
	}
	slab := newSlab(f, r)
	// From the first Produce on the batch can be settled at any moment, so what this
	// stage needs is taken out of it before. Records that nobody can ask for again are
	// let go now.
	raws := b.Raw
	b.Raw = nil
	defer func() { r.pool.Raws.Put(raws) }()
	live := b.Live()
	if b.Originals == nil && !r.records && !r.parts.Load().Errors.TolerateAll {
		b.Records = nil
		if recs := f.shed(r.pool.Offsets.Take(f.n)); b.Recycle {
			r.pool.Records.Put(recs)
		}
	}
	if live == f.n {
		return r.produceSome(raws, slab, nil, leads)
	}
	// Settle the dropped ones first: when nothing is left the batch may be gone
	// at once.
	states := append([]pipeline.State(nil), b.States...)
	f.settleDropped(states)
	if live == 0 {
		return nil
	}
	return r.produceSome(raws, slab, states, leads)
}

// leaseEvery is how many records of a batch are given to the client for one look at
// the lease. What the client holds when the lease runs out is taken back as far as it
// was not sent.
const leaseEvery = 64

// produceSome produces the live records; states nil means that all are, and leads
// that no trace is led on.
func (r *sourceRun) produceSome(raws []pipeline.Raw, slab *slab, states []pipeline.State, leads *pipeline.Leads) error {
	last, restores := "", r.parts.Load().keepsRecords()
	sender, promise := r.sender.Load(), slab.promise
	var held []*kgo.Record // for the producer's plugins, which take a whole batch
	// Consecutive records with the same list of headers also share the client's list.
	var shared struct {
		raw  []pipeline.RawHeader
		sent []kgo.RecordHeader
	}
	for i := range raws {
		if states != nil && states[i] != pipeline.Live {
			continue
		}
		if i%leaseEvery == 0 && i > 0 && !r.lease.Allowed() { // the client may have had this loop wait
			return nil
		}
		raw := &raws[i]
		if (raw.Topic != last || last == "") && !r.topics[raw.Topic] {
			if err := r.useTopics(raws, states); err != nil {
				return err
			}
		}
		last = raw.Topic
		if err := pipeline.CheckTimestamp(raw.Timestamp); err != nil {
			return err
		}
		rec := &slab.recs[i]
		rec.Topic, rec.Key, rec.Value = raw.Topic, raw.Key, raw.Value
		if raw.Partition != data.NoPartition {
			rec.Partition = raw.Partition
		} else {
			rec.Partition = kafkaprops.AnyPartition
		}
		if raw.Timestamp >= 0 || restores && raw.Timestamp == -1 {
			rec.Timestamp = time.UnixMilli(raw.Timestamp)
		}
		var lead []pipeline.RawHeader
		instead := false
		if leads != nil {
			lead, instead = leads.Of(raw.Headers)
		}
		if n := len(raw.Headers); n > 0 && n == len(shared.raw) && &raw.Headers[0] == &shared.raw[0] && leads == nil {
			rec.Headers = shared.sent
		} else if n+len(lead) > 0 {
			rec.Headers = make([]kgo.RecordHeader, 0, len(raw.Headers)+len(lead))
			for _, h := range raw.Headers {
				if !instead || (h.Key != pipeline.TraceParent && h.Key != pipeline.TraceState) {
					rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
				}
			}
			for _, h := range lead {
				rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
			}
			shared.raw, shared.sent = raw.Headers, rec.Headers
		}
		if sender.Plugins != nil {
			held = append(held, rec)
			continue
		}
		sender.Produce(rec, promise)
	}
	return r.produceThroughPlugins(held, promise)
}

// produceThroughPlugins runs the producer's interceptors and partitioner on records, and produces the results.
func (r *sourceRun) produceThroughPlugins(recs []*kgo.Record, promise func(*kgo.Record, error)) error {
	if len(recs) == 0 {
		return nil
	}
	sender := r.sender.Load()
	if err := sender.Prepare(recs...); err != nil {
		return err
	}
	for i, rec := range recs {
		if i%leaseEvery == 0 && !r.lease.Allowed() {
			return nil
		}
		sender.Produce(rec, promise)
	}
	return nil
}

// useTopics prepares the topics of the live records that the run has not written to yet. They are created together,
// because the brokers need about as long for many as for one.
func (r *sourceRun) useTopics(raws []pipeline.Raw, states []pipeline.State) error {
	var added []string
	for i := range raws {
		switch topic := raws[i].Topic; {
		case states != nil && states[i] != pipeline.Live, r.topics[topic], slices.Contains(added, topic):
		case topic == "":
			return connectors.Errorf("a record without a topic cannot be sent")
		case r.Transactions != nil && topic == r.Transactions.OffsetsTopic:
			return connectors.Errorf(
				"Source tasks may not produce to their own offsets topics when exactly-once support is enabled")
		default:
			added = append(added, topic)
		}
	}
	if t := r.parts.Load().Topics; t != nil {
		if err := t.Ensure(r.run.Context(), added...); err != nil {
			return err
		}
	}
	for _, topic := range added {
		if len(r.topics) == 0 { // for later topics the client waits, and sends to the others meanwhile
			kafkaclient.AwaitCreation(r.run.ReadContext(), r.parts.Load().Client, topic)
		}
		r.topics[topic] = true
		r.Listener.TopicUsed(r.ID, topic)
	}
	return nil
}

// tolerated skips a record that Kafka has refused, if errors.tolerance allows it and the fault is
// the record's own: what no record would pass, such as a missing permission, ends the task.
func (r *sourceRun) tolerated(f *inflight, i int, err error) bool {
	parts := r.parts.Load()
	if !parts.Errors.TolerateAll || supervise.ClassOf(err) != connectors.Poison {
		return false
	}
	rep := pipeline.Report{Stage: pipeline.KafkaProduce, Class: parts.TaskClass, Record: f.batch.Original(i), Err: err, Trail: f.batch.Trail}
	if _, fatal := parts.Errors.Handle(r.run.Context(), rep, nil); fatal != nil {
		return false
	}
	f.skip(i)
	return true
}

// retire ends a settled batch: its offsets count, its credit goes back, its slots
// are used again.
func (r *sourceRun) retire(f *inflight) {
	b := f.batch
	f.close()
	if n := r.ledger.missing.Swap(0); n != 0 {
		r.ReportUnaccounted("task "+r.ID.String(), n)
	}
	r.pool.Offsets.Put(f.offsets)
	if f.slab != nil && !f.slab.failed {
		r.pool.Slabs.Put(f.slab.recs)
		b.ReleaseValues()
	}
	r.Metrics.Written.Add(int64(f.n) + f.surplus.sum() - f.dropped.Load())
	r.Metrics.Active.Store(r.ledger.Active())
	r.run.Credit().Finish(b, f.n+int(f.surplus.sum())-f.offsetsOnly, &r.pool)
}
