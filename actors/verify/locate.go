package verify

import (
	"context"
	"maps"
	"slices"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// topicKey is the text of a decoded Kafka key. The bytes would change with the key's schema.
type topicKey struct{ topic, key string }

// search finds the last records of one target's rows.
type search struct {
	sink   *Sink
	ignore []string
	byKey  map[topicKey][]*row
	byID   map[targetKey]*row // the rows without a known Kafka key, for which every record must be checked
}

// locate sets the stage that lost each of a target's rows, from the row's last record in Kafka.
func (r *run) locate(ctx context.Context, g *target, rows []*row) error {
	r.doing("searching the topics of " + g.Name)
	s := &search{r.Sink, g.result(StateRunning).Ignored, map[topicKey][]*row{}, map[targetKey]*row{}}
	if err := s.index(ctx, rows); err != nil {
		return err
	}
	ends := maps.Clone(r.settled)
	maps.DeleteFunc(ends, func(tp connectors.TopicPartition, _ int64) bool {
		return !slices.Contains(g.Topics, tp.Topic)
	})
	err := r.Sink.Log.Read(ctx, nil, ends, func(raws []pipeline.Raw) error { return s.take(ctx, raws) })
	if err != nil {
		return err
	}
	starts, err := r.Sink.Log.Starts(ctx)
	complete := err == nil
	for tp := range ends {
		complete = complete && starts[tp] == 0
	}
	for _, w := range rows {
		switch {
		case w.Stage != "":
		case !complete:
			w.Stage = StageUnknown
		case w.Result == Extra: // it did not come through Kafka
			w.Stage = StageSink
		default:
			w.Stage = StageSource
		}
	}
	return err
}

func (s *search) index(ctx context.Context, rows []*row) error {
	raws := make([]pipeline.Raw, len(rows))
	for i, w := range rows {
		raws[i] = pipeline.Raw{Topic: w.topic, Key: w.kafkaKey}
	}
	keys, err := s.decodeKeys(ctx, raws)
	for i, w := range rows {
		if keys[i] != (topicKey{}) {
			s.byKey[keys[i]] = append(s.byKey[keys[i]], w)
		} else if w.id != "" {
			s.byID[w.place()] = w
		}
	}
	return err
}

// decodeKeys returns the key of each record, or the zero value if it is null or unreadable.
func (s *search) decodeKeys(ctx context.Context, raws []pipeline.Raw) ([]topicKey, error) {
	b, keys := rawBatch(slices.Clone(raws)), make([]topicKey, len(raws))
	defer b.Release()
	for i := range b.Raw {
		b.Raw[i].Value = nil
	}
	err := s.sink.Stages.Converters.FromRaw(ctx, b)
	for i, state := range b.States {
		if key := b.Records[i].Key; state == pipeline.Live && !key.IsNull() {
			keys[i] = topicKey{raws[i].Topic, key.String()}
		}
	}
	return keys, err
}

// take checks the records that may belong to the rows.
func (s *search) take(ctx context.Context, raws []pipeline.Raw) error {
	keys, err := s.decodeKeys(ctx, raws)
	var wanted []pipeline.Raw
	var owners [][]*row
	for i, key := range keys {
		if rows := s.byKey[key]; rows != nil || len(s.byID) > 0 {
			wanted, owners = append(wanted, raws[i]), append(owners, rows)
		}
	}
	if err != nil || len(wanted) == 0 {
		return err
	}
	outcomes, err := s.sink.checkRaw(ctx, wanted, s.ignore)
	for i := range outcomes {
		o := &outcomes[i]
		if w := s.byID[targetKey{o.Target, o.ID}]; w != nil {
			w.noteRecord(&wanted[i], o)
		}
		for _, w := range owners[i] {
			if o.ID == w.id || o.ID == "" || w.id == "" { // rows can share a Kafka key
				w.noteRecord(&wanted[i], o)
			}
		}
	}
	return err
}

// noteRecord takes a record as the row's last so far.
func (w *row) noteRecord(raw *pipeline.Raw, o *outcome) {
	if o.Result == rowcheck.Skipped && raw.Value == nil { // the delete event before this tombstone decides
		return
	}
	w.Stage, w.Record = StageSink, Position{raw.Topic, raw.Partition, raw.Offset}
	if o.Result == rowcheck.Equal || o.Result == rowcheck.Removal && !o.Exists {
		w.Stage = StageSource
	}
}
