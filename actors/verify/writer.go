package verify

import (
	"context"
	"maps"
	"slices"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// Sharing is how certain it is that another sink writes to a target. The zero value means that none does.
type Sharing int

// The degrees of [Sharing].
const (
	MaybeShared Sharing = iota + 1 // extra rows are reported, but never deleted
	Shared                         // extra rows are not searched
)

// Writer has the parts of a sink that show where it writes.
type Writer struct {
	rowcheck.Locator
	Stages Stages
	Log    Log
}

// Targets returns the targets that the names and the latest records of the sink's topics lead to.
func (w Writer) Targets(ctx context.Context) ([]string, error) {
	ends, err := w.Log.Ends(ctx)
	if err != nil {
		return nil, err
	}
	targets, err := w.sample(ctx, ends, ends.topics())
	for tp := range ends { // a transform may filter all of the latest records
		targets[w.TopicTarget(w.Stages.route(ctx, tp.Topic))] = true
	}
	delete(targets, "")
	return slices.Sorted(maps.Keys(targets)), err
}

// sample returns the targets of the latest records of some topics. If retention has emptied a topic, its name decides.
func (w Writer) sample(ctx context.Context, ends Offsets, topics map[string]bool) (map[string]bool, error) {
	from, empty, targets := maps.Clone(ends), maps.Clone(topics), map[string]bool{}
	for tp, end := range ends {
		if topics[tp.Topic] {
			from[tp] = max(0, end-sampleRows)
		}
	}
	err := w.Log.Read(ctx, from, ends, func(raws []pipeline.Raw) error {
		b := rawBatch(slices.Clone(raws))
		if err := w.Stages.decode(ctx, b); err != nil {
			return err
		}
		for i, state := range b.States {
			if delete(empty, raws[i].Topic); state == pipeline.Live {
				targets[w.TargetOf(ctx, b.Records[i])] = true
			}
		}
		return nil
	})
	for topic := range empty {
		targets[w.TopicTarget(w.Stages.route(ctx, topic))] = true
	}
	return targets, err
}
