package source

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/hosted"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Replay sends dead letters of a source through its transforms and converters, and produces them. The plugin is not
// involved, so the task keeps running. Only one goroutine may use a Replay.
type Replay struct {
	task.Common
	Parts *Parts // without a plugin

	mu      sync.Mutex // the dead letter queue asks for earlier letters
	letters []*deadletter.Letter
	places  []*data.MapValue // the source partition of each, which is the record's as long as it lives
}

// Do replays dead letters. An error explains why some outcomes may be [deadletter.Undone].
func (p *Replay) Do(ctx context.Context, letters []*deadletter.Letter) ([]deadletter.Outcome, error) {
	parts, n := p.Parts, len(letters)
	parts.Errors.TolerateAll, parts.DLQ.Earlier = true, p.earlier
	b := &pipeline.Batch{Records: make([]data.Record, n)}
	places := make([]*data.MapValue, n)
	for i, l := range letters {
		r, err := parts.DLQ.Source.Record(l)
		if err != nil {
			return make([]deadletter.Outcome, n), err
		}
		b.Records[i], places[i] = r, r.SourcePartition
	}
	p.mu.Lock()
	p.letters, p.places = letters, places
	p.mu.Unlock()
	b.Reset(n)
	b.Originals = slices.Clone(b.Records)
	defer b.Release()
	err := supervise.Guard(func() error {
		if err := p.refuseDescribed(ctx, b); err != nil {
			return err
		}
		if err := parts.Chain.Apply(ctx, b); err != nil {
			return err
		}
		return parts.Converters.ToRaw(ctx, b)
	})
	if err == nil {
		err = p.produce(ctx, b)
	}
	out := make([]deadletter.Outcome, n)
	fctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadletter.ReplayFlushTimeout)
	defer cancel()
	if ferr := errors.Join(parts.DLQ.Flush(fctx), p.Losses.AwaitLosses(fctx)); ferr != nil {
		return out, errors.Join(err, ferr)
	}
	became := map[pipeline.State]deadletter.Outcome{pipeline.Skipped: deadletter.Refused,
		pipeline.Filtered: deadletter.Filtered, pipeline.Written: deadletter.Passed}
	for i, s := range b.States {
		out[i] = became[s]
	}
	return out, err
}

// errDescribed is why a dead letter with a Java plugin's own object can't be replayed.
var errDescribed = data.Errorf("the dead letter holds only the class and the text of a Java plugin's own object, " +
	"so it can't be replayed; have the source read the record again")

// refuseDescribed keeps descriptions of objects from being written in place of the objects.
func (p *Replay) refuseDescribed(ctx context.Context, b *pipeline.Batch) error {
	for i := range b.Records {
		r := &b.Originals[i]
		described := hosted.Described(r.Key) || hosted.Described(r.Value)
		for h := range r.Headers.All() {
			described = described || hosted.Described(h.Value)
		}
		if !described {
			continue
		}
		report := pipeline.Report{Stage: pipeline.Transformation, Class: p.Parts.TaskClass, Record: r, Err: errDescribed}
		if _, err := p.Parts.Errors.Handle(ctx, report, nil); err != nil {
			return err
		}
		b.Drop(i, pipeline.Skipped)
	}
	return nil
}

// produce writes the live records to their topics, in their order.
func (p *Replay) produce(ctx context.Context, b *pipeline.Batch) error {
	var recs []*kgo.Record
	var at []int
	for i := range b.Raw {
		if b.States[i] != pipeline.Live {
			continue
		}
		raw := &b.Raw[i]
		if t := p.Parts.Topics; t != nil {
			if err := t.Ensure(ctx, raw.Topic); err != nil {
				return err
			}
		}
		recs, at = append(recs, recordOf(raw)), append(at, i)
	}
	if err := p.Parts.Plugins.Prepare(ctx, p.Parts.Client, recs, nil); err != nil {
		return err
	}
	if p.Lease.State() != lease.Valid {
		return task.ErrLease
	}
	var failed error
	results := make(map[*kgo.Record]error, len(recs))
	for _, res := range p.Parts.Client.ProduceSync(ctx, recs...) {
		results[res.Record] = res.Err
	}
	for k, rec := range recs {
		i, err := at[k], results[rec]
		if err != nil && len(recs) > 1 && supervise.IsPoison(kafkaclient.ProduceError(rec, err)) { // Kafka refuses a batch as a whole
			err = p.Parts.Client.ProduceSync(ctx, rec).FirstErr()
		}
		p.Parts.Plugins.Acknowledge(rec, err)
		if err == nil {
			b.Drop(i, pipeline.Written)
			continue
		}
		err = kafkaclient.ProduceError(rec, err)
		if !supervise.IsPoison(err) {
			failed = err
			continue
		}
		if _, fatal := p.Parts.Errors.Handle(ctx, pipeline.Report{Stage: pipeline.KafkaProduce, Class: p.Parts.TaskClass, Record: b.Original(i), Err: err}, nil); fatal != nil {
			return fatal
		}
		b.Drop(i, pipeline.Skipped)
	}
	return failed
}

func recordOf(raw *pipeline.Raw) *kgo.Record {
	rec := &kgo.Record{Topic: raw.Topic, Key: raw.Key, Value: raw.Value, Partition: kafkaprops.AnyPartition}
	if raw.Partition != data.NoPartition {
		rec.Partition = raw.Partition
	}
	if raw.Timestamp >= 0 {
		rec.Timestamp = time.UnixMilli(raw.Timestamp)
	}
	for _, h := range raw.Headers {
		rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	return rec
}

// earlier is [deadletter.Writer].Earlier.
func (p *Replay) earlier(r *pipeline.Report) *deadletter.Note {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.places, r.Record.SourcePartition); i >= 0 {
		return &p.letters[i].Note
	}
	return nil
}

// Close closes the parts.
func (p *Replay) Close() {
	p.Release(p.Parts.Release)
	p.Parts.DLQ.Close()
	p.Parts.Client.Close()
}
