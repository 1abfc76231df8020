package inspect

import (
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/connectors"
)

// Discard implements [cluster.Watcher]. It runs where a replay would, on the node of the connector's first task, so
// that the two exclude each other. A connector without tasks cannot replay, so any node discards for it.
func (in *Inspector) Discard(ctx context.Context, name string, req cluster.DiscardRequest) (
	out cluster.DiscardResult, err error) {
	switch {
	case req.All == (len(req.Letters) > 0):
		return out, cluster.Errorf(400, "Either letters, a list of ids, or all=true is expected")
	case req.All && req.End == "":
		return out, cluster.Errorf(400, "all=true needs end, from a listing of the records, so that later ones are kept")
	}
	in.o.Herder.CatchUp(ctx)
	config, err := in.queueOf(ctx, name)
	if err != nil {
		return out, err
	}
	discard := func() (err error) {
		out, err = in.discard(ctx, name, config, req)
		if _, refused := errors.AsType[*cluster.Error](err); err == nil || refused {
			return err
		}
		return cluster.Errorf(500, "Failed to discard the dead letters of connector %s: %v", name,
			in.o.Plugins.HideSecrets(err))
	}
	tasks := in.o.Configs.Snapshot().Tasks(name)
	if len(tasks) == 0 {
		err = discard()
		return out, err
	}
	err = in.o.Herder.RunOnOwner(ctx, cluster.Unit(tasks[0]), discard)
	if owner, ok := errors.AsType[*cluster.Elsewhere](err); ok && !in.o.Cluster.CanDiscard(owner.Member) {
		return out, cluster.Errorf(409, "Task %s runs on the node at %s, whose version of Troupe cannot discard "+
			"dead letters. Upgrade or drain that node, or stop the connector", tasks[0], owner.URL)
	}
	if local, ok := errors.AsType[*herder.LocalError](err); ok {
		err = local.Err
	}
	return out, err
}

// discard reads the chosen records from the queue, and then stores their marks.
func (in *Inspector) discard(ctx context.Context, name string, config map[string]string, req cluster.DiscardRequest) (
	out cluster.DiscardResult, err error) {
	want := worker.Replay{ID: connectors.TaskID{Connector: name}, Until: time.Now().Add(replayTime)}
	if !req.All {
		want.IDs = req.Letters
	}
	if want.Left, err = parseLeft(req.Next); err != nil {
		return out, err
	}
	marks, release, err := in.lockLetters(ctx, name)
	if err != nil {
		return out, err
	}
	defer release()
	q, err := in.o.Local.OpenQueue(ctx, name, config)
	if err != nil {
		return out, err
	}
	defer q.Close()
	ends, err := parseEnd(q, req.End)
	if err != nil {
		return out, err
	}
	want.Pending = func(queue string, partition int32, from, to int64) [][2]int64 {
		return marks.settled[queuePart{queue, partition}].gaps(from, min(to, ends[partition]))
	}
	chosen := letterSet{}
	left, err := worker.ScanLetters(ctx, q, want, func(l *deadletter.Letter) {
		if l.Offset >= ends[l.Partition] || marks.settled.has(l) {
			return
		}
		p := queuePart{l.Queue, l.Partition}
		if ownLetter(l, name) {
			out.Discarded++
			marks.counts[discarder{p, in.o.Node}]++
		} else if !req.All {
			return
		}
		chosen.add(p, span{l.Offset, l.Offset})
	})
	if err != nil {
		return out, choiceError(err, name, req.Next, "discarded")
	}
	if out.Next = formatLeft(left); out.Discarded == 0 {
		return out, nil
	}
	var entries []connectors.PartitionOffset
	for p, offsets := range chosen {
		marks.settled.add(p, offsets...)
		marks.discarded.add(p, offsets...)
		entries = append(entries, marks.discardOffset(discarder{p, in.o.Node}))
	}
	// In this order, a write that stops halfway leaves no discarded record that an older release would replay.
	entries = append(settledOffsets(marks.settled, maps.Keys(chosen)), entries...)
	return out, in.o.Offsets.Put(ctx, cluster.LetterOwner(name), entries)
}

// Discarded implements [cluster.Watcher].
func (in *Inspector) Discarded(ctx context.Context, name string) (int64, error) {
	marks, err := in.letterMarks(ctx, name)
	return marks.discards(), err
}

// formatEnd returns [cluster.Letters.End]: the queue's ID and its end offsets, as in "dead/TOPIC-ID@0:57,1:3".
func formatEnd(q *deadletter.Queue) string { return q.ID + "@" + formatBefore(q.Ends) }

// parseEnd returns the offsets in a result of formatEnd. An empty string stands for the present end of q.
func parseEnd(q *deadletter.Queue, end string) (map[int32]int64, error) {
	if end == "" {
		return q.Ends, nil
	}
	queue, offsets, ok := strings.Cut(end, "@")
	if ok && offsets == "" { // the topic did not exist
		return map[int32]int64{}, nil
	}
	ends, err := parseBefore(offsets)
	switch {
	case err != nil:
		return nil, cluster.Errorf(400, "end is %q; the end of a listing of the records is expected", end)
	case queue != q.ID:
		return nil, cluster.Errorf(409, "end is %q, which is from another topic than the present dead letter queue "+
			"%s. List the records again", end, q.Topic)
	}
	return ends, nil
}
