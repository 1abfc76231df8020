package verify

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/hosted"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// Stages are a connector's transforms and converters. They must tolerate all errors, and report none.
type Stages struct {
	Chain      *pipeline.Chain
	Converters *pipeline.Converters
}

func (s Stages) transforms() bool { return len(s.Chain.Steps) > 0 }

// route returns the name that the native transforms give a topic regardless of a record's content.
func (s Stages) route(ctx context.Context, topic string) string {
	for _, step := range s.Chain.Steps {
		if !isNative(step.Transform) || !isNative(step.Predicate) {
			continue
		}
		b := newBatch([]data.Record{{Topic: topic, Timestamp: time.Now().UnixMilli()}})
		one := pipeline.Chain{Steps: []pipeline.Step{step}, Errors: s.Chain.Errors}
		if one.Apply(ctx, b) == nil && b.Live() > 0 {
			topic = b.Records[0].Topic
		}
	}
	return topic
}

func isNative(part any) bool {
	_, isHosted := part.(hosted.Member)
	_, isRemote := part.(connectors.Remote)
	return !isHosted && !isRemote
}

func newBatch(records []data.Record) *pipeline.Batch {
	b := &pipeline.Batch{Records: records}
	b.Reset(len(records))
	return b
}

func rawBatch(raws []pipeline.Raw) *pipeline.Batch {
	b := newBatch(make([]data.Record, len(raws)))
	b.Raw = raws
	return b
}

// form selects one of the two records of a source row.
type form int32

const (
	asSnapshot form = iota
	asUpdate
)

// formSkew separates the Kafka timestamps of the two forms in every unit from years to milliseconds.
const formSkew = 400*24*time.Hour + time.Hour + time.Minute + time.Second + time.Millisecond

func (f form) of(rows []rowcheck.SourceRow) []data.Record {
	records := make([]data.Record, len(rows))
	for i := range rows {
		if records[i] = rows[i].Snapshot; f == asUpdate {
			records[i] = rows[i].AsUpdate
		}
	}
	return records
}

// stamp gives a record the coordinates that Kafka would add. They all differ between the forms.
func (f form) stamp(raw *pipeline.Raw, now time.Time) {
	if raw.Timestamp < 0 {
		raw.Timestamp = now.Add(-formSkew * time.Duration(f)).UnixMilli()
	}
	if raw.Partition < 0 {
		raw.Partition = int32(f)
	}
	raw.Offset, raw.TimestampType = int64(f), data.CreateTime
}

// deliver returns a source's records as the sink's task would receive them. It overwrites records.
func (s *Sink) deliver(ctx context.Context, from *Source, records []data.Record, f form) (*pipeline.Batch, error) {
	sent := newBatch(records)
	defer sent.Release()
	if err := from.Stages.Chain.Apply(ctx, sent); err != nil {
		return nil, err
	}
	if err := from.Stages.Converters.ToRaw(ctx, sent); err != nil {
		return nil, err
	}
	b, now := rawBatch(sent.Raw), time.Now()
	for i, state := range sent.States {
		switch {
		case state != pipeline.Live:
			b.Drop(i, state)
		case !s.Reads(b.Raw[i].Topic):
			b.Drop(i, pipeline.Filtered)
		default:
			f.stamp(&b.Raw[i], now)
		}
	}
	return b, s.Stages.decode(ctx, b)
}

func (s Stages) decode(ctx context.Context, b *pipeline.Batch) error {
	defer b.Release()
	if err := s.Converters.FromRaw(ctx, b); err != nil {
		return err
	}
	return s.Chain.Apply(ctx, b)
}

// outcome is the comparison of one record. A filtered record is [rowcheck.Skipped].
type outcome struct {
	rowcheck.Check
	topic    string
	kafkaKey []byte
	filtered bool
}

// result classifies the source row that the record stands for.
func (o *outcome) result() Result {
	switch o.Result {
	case rowcheck.Equal:
		return Equal
	case rowcheck.Missing:
		return Missing
	case rowcheck.Changed:
		return Changed
	case rowcheck.Unfit:
		return Unfit
	}
	return Filtered
}

// check returns one outcome for each record of a decoded batch, whose records it overwrites.
func (s *Sink) check(ctx context.Context, b *pipeline.Batch, ignore []string) (out []outcome, err error) {
	live := b.Records[:0]
	for i, state := range b.States {
		if state == pipeline.Live {
			live = append(live, b.Records[i])
		}
	}
	var checks []rowcheck.Check
	if len(live) > 0 {
		err = persist(ctx, func() (err error) { checks, err = s.Checker.Check(ctx, live, ignore); return err })
	}
	if err != nil {
		return nil, err
	}
	out = make([]outcome, len(b.States))
	for i, state := range b.States {
		switch out[i].topic, out[i].kafkaKey = b.Raw[i].Topic, b.Raw[i].Key; state {
		case pipeline.Live:
			out[i].Check, checks = checks[0], checks[1:]
		case pipeline.Skipped:
			out[i].Result, out[i].Reason = rowcheck.Unfit, "a transform or converter rejects the row"
		default:
			out[i].Result, out[i].filtered = rowcheck.Skipped, true
		}
	}
	return out, nil
}

// checkRaw checks records that were read from Kafka.
func (s *Sink) checkRaw(ctx context.Context, raws []pipeline.Raw, ignore []string) ([]outcome, error) {
	b := rawBatch(slices.Clone(raws))
	if err := s.Stages.decode(ctx, b); err != nil {
		return nil, err
	}
	return s.check(ctx, b, ignore)
}

// checkSent checks records of a source's table.
func (s *Sink) checkSent(ctx context.Context, t *table, records []data.Record, f form) ([]outcome, error) {
	if len(records) == 0 {
		return nil, nil
	}
	b, err := s.deliver(ctx, t.source, records, f)
	if err != nil {
		return nil, err
	}
	return s.check(ctx, b, t.ignore)
}

// compare checks source rows. A row is equal if one of its forms is.
func (s *Sink) compare(ctx context.Context, t *table, rows []rowcheck.SourceRow) ([]outcome, error) {
	out, err := s.checkSent(ctx, t, asSnapshot.of(rows), asSnapshot)
	if err != nil {
		return nil, err
	}
	var changed []*outcome
	var others []data.Record
	for i := range out {
		if out[i].Result != rowcheck.Changed {
			continue
		}
		changed, others = append(changed, &out[i]), append(others, rows[i].AsUpdate)
		if first := rows[i].First; first != nil {
			changed, others = append(changed, &out[i]), append(others, *first)
		}
	}
	again, err := s.checkSent(ctx, t, others, asUpdate)
	for i, o := range again {
		if o.Result == rowcheck.Equal || o.Result == rowcheck.Changed && len(o.Columns) < len(changed[i].Columns) {
			*changed[i] = o
		}
	}
	return out, err
}

// checkDeletions returns the effect of deleting each key in the source: the removal if there is one, and otherwise
// any outcome that names a target.
func (s *Sink) checkDeletions(ctx context.Context, t *table, keys []rowcheck.Key) (map[rowcheck.Key]outcome, error) {
	var records []data.Record
	var owners []rowcheck.Key
	for _, key := range keys {
		for _, record := range t.source.Reader.Deletion(t.Name, key) {
			records, owners = append(records, record), append(owners, key)
		}
	}
	all, err := s.checkSent(ctx, t, records, asSnapshot)
	out := map[rowcheck.Key]outcome{}
	for i, o := range all {
		if o.Target != "" && out[owners[i]].Result != rowcheck.Removal {
			out[owners[i]] = o
		}
	}
	return out, err
}
