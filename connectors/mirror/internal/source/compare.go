package source

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/advice"
)

// overlap is the stretch after an anchor in which both sides have the same records.
type overlap struct {
	runs  offsetmap.Map
	end   offsetmap.Pair
	epoch int32 // of the last source record
	// sourceHasMore reports whether the source has a record between the overlap and the stored position.
	sourceHasMore bool
}

// compare reads both sides from the anchor up to their first difference.
func (c *check) compare(ctx context.Context) (overlap, error) {
	o, f := overlap{end: c.at.Anchor, epoch: -1}, c.task.flow
	if o.end.Up < c.Source.Start || o.end.Down < c.Target.Start ||
		o.end == (offsetmap.Pair{Up: c.at.Next, Down: c.Target.End}) {
		return o, nil
	}
	source, target := f.Source.Read(c.Source, o.end.Up, c.Source.End), f.Target.Read(c.Target, o.end.Down, c.Target.End)
	for {
		original, err := source.Next(ctx)
		if err != nil {
			return o, err
		}
		if o.sourceHasMore = original != nil && original.Offset < c.at.Next; !o.sourceHasMore && o.end.Up < c.at.Next {
			o.add(offsetmap.Pair{Up: c.at.Next, Down: o.end.Down}, 0) // only markers and aborted records lie between
		}
		if original == nil {
			return o, nil
		}
		copied, err := target.Next(ctx)
		if flow.IsDenied(err) {
			connectors.SetRisks(c.task.tc, "recovery", []connectors.Finding{flow.Risk(c.p.remote, "The task may not read "+
				c.p.remote+" at the target, so a crash can leave duplicates.",
				advice.Restart("Grant READ on the target topics, then restart the connector."))})
			return o, nil
		}
		if copied == nil || !o.continuesWith(original, copied) {
			return o, err
		}
		o.add(offsetmap.Pair{Up: original.Offset, Down: copied.Offset}, 1)
		o.epoch = original.LeaderEpoch
	}
}

func (o *overlap) continuesWith(original, copied *kgo.Record) bool {
	const logAppendTime = 1
	restamped := copied.Attrs.TimestampType() == logAppendTime && copied.Offset == o.end.Down
	return (restamped || original.Timestamp.Equal(copied.Timestamp)) && flow.SameContent(original, copied)
}

func (o *overlap) add(at offsetmap.Pair, records int64) {
	run := offsetmap.Run{From: o.end.Up, Pair: at, Len: records}
	o.runs, o.end = o.runs.Add(run), run.End()
}
