package source

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// parallelOpenings bounds the partitions whose two sides are compared at once.
const parallelOpenings = 4

// opener decides where partitions continue. One call of open runs at a time.
type opener struct {
	task    *Task
	checked bool // the task's producer writes to the target

	mu    sync.Mutex
	syncs *flow.Syncs // read only after a truncation of the target; guarded by mu
}

// open sets the position or the error of each partition.
func (o *opener) open(ctx context.Context, partitions []*partition) {
	views, unready, err := o.prepare(ctx, topicsOf(partitions))
	var all sync.WaitGroup
	turns := make(chan struct{}, parallelOpenings)
	for _, p := range partitions {
		if p.err = err; err != nil {
			continue
		}
		logs := views.Logs(p.TopicPartition)
		if views.Source.Lacks(p.TopicPartition) {
			p.err = o.task.closeDeleted(p, logs.Source.Err)
			continue
		}
		if logs.Source.Err == nil {
			p.missingSince = time.Time{}
		}
		if p.err = logs.Err(); p.err != nil {
			p.err = cmp.Or(unready[p.Topic], p.err)
			continue
		}
		if p.Topic == p.remote && views.Source.ClusterID == views.Target.ClusterID &&
			logs.Source.TopicID == logs.Target.TopicID && !o.task.Delivery.Transformed {
			p.err = refusedTopic(p.Topic, "would be copied onto itself")
			continue
		}
		turns <- struct{}{}
		all.Add(1)
		o.task.spawn(func(ctx context.Context) {
			defer func() { <-turns; all.Done() }()
			p.err = (&check{opener: o, Logs: logs, p: p, partitions: len(views.Source.Topics[p.Topic].Logs)}).run(ctx)
		})
	}
	all.Wait()
}

// prepare describes topics, and creates the missing targets for the next attempt. unready has the reason for each topic
// whose target could not be created.
func (o *opener) prepare(ctx context.Context, topics []string) (v flow.Views, unready map[string]error, err error) {
	f := o.task.flow
	ctx, cancel := context.WithTimeout(ctx, f.Timeout())
	defer cancel()
	if !o.checked {
		if err := f.Target.CheckProducer(ctx, o.task.tc); err != nil {
			return v, nil, err
		}
		o.checked = true
	}
	if v, err = f.Describe(ctx, topics); err != nil {
		return v, nil, err
	}
	unready = make(map[string]error)
	for _, topic := range topics {
		unready[topic] = ensureTarget(ctx, f, topic, len(v.Source.Topics[topic].Logs), v.Target.Topics[f.Remote(topic)])
	}
	return v, unready, nil
}

func (o *opener) storedMap(ctx context.Context, logs flow.Logs) (offsetmap.Map, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.syncs.CatchUp(ctx); connectors.IsRetriable(err) && !flow.IsDenied(err) {
		return nil, err
	}
	m, _ := o.syncs.Map(logs.Source.TopicPartition, logs.IDs())
	return m, nil
}

// check is one attempt to open a partition. It changes the partition only if it succeeds.
type check struct {
	*opener
	flow.Logs
	p          *partition
	partitions int // of the source topic

	at   flow.Position
	runs offsetmap.Map // the records after the anchor that the target already has
	gaps []connectors.Finding
}

func (c *check) run(ctx context.Context) error {
	c.at = c.p.position
	seen := c.p.progress.get()
	if seen.opening > 0 {
		c.at.Anchor = seen.done
	}
	if !c.p.positioned {
		c.chooseStart()
	} else if err := c.checkSource(ctx); err != nil {
		return err
	} else if err := c.checkTarget(ctx, seen.targetEnd); err != nil {
		return err
	}
	if c.at.Next < c.Source.Start {
		c.gap(finding.RecordsDeleted, c.at.Next, c.Source.Start, "were deleted at the source before they were copied",
			"Have the records sent again, and raise the source topic's retention.")
		c.moveTo(c.Source.Start)
	}
	if err := c.task.report(c.gaps...); err != nil {
		return err
	}
	known := c.Source.Known()
	known.Start = startPassed
	c.p.extent.replace(known)
	c.at.IDs, c.at.Anchor, c.at.Anchored = c.IDs(), offsetmap.Pair{Up: c.at.Next, Down: c.Target.End}, true
	c.p.progress.begin(c.Logs, c.runs.Add(offsetmap.At(c.at.Anchor)))
	c.p.position, c.p.positioned, c.p.log, c.p.outOfRange = c.at, true, c.Source, false
	return nil
}

func (c *check) chooseStart() {
	c.at.Next = c.Source.Start
	if known := c.p.extent.get(); c.Source.Replaces(known) {
		c.recreated(known)
	} else if known.ID != "" && known.Start != startPassed { // retention continues while a partition waits for its target
		c.at.Next = min(known.Start, c.Source.Start)
	}
	if c.task.consumer.Get(resetProperty) != "latest" {
		c.at.Partitions = 0
	} else if c.at.Partitions = cmp.Or(c.at.Partitions, int32(c.partitions)); c.p.Partition < c.at.Partitions {
		c.at.Next = c.task.flow.Source.VisibleEnd(c.Source)
	}
}

// moveTo continues at an offset that does not follow the last copied record.
func (c *check) moveTo(next int64) { c.at.Next, c.at.Epoch, c.at.Anchored = next, -1, false }

// recreated notes that the source topic has replaced a known one.
func (c *check) recreated(old finding.Log) {
	c.gaps = append(c.gaps, c.p.lostTail(finding.TopicRecreated, old,
		"was deleted and created again, and its new records follow the old ones at the target", copyAgain))
}

func (c *check) checkSource(ctx context.Context) error {
	beyondEnd := c.at.Next > c.Source.End
	hasID := c.at.IDs.Source != [16]byte{}
	if flow.IsReplaced(c.at.IDs.Source, c.Source.TopicID) || !hasID && beyondEnd && (c.p.outOfRange || !c.at.Anchored) {
		old := c.p.extent.get()
		if !c.Source.Replaces(old) { // its end may be the new topic's
			old = finding.Log{}
		}
		c.recreated(old)
		c.moveTo(0)
		return nil
	}
	end := int64(-1)
	if c.at.Epoch != c.Source.Epoch {
		var err error
		if end, err = c.task.flow.Source.EpochEnd(ctx, c.Source, c.at.Epoch); err != nil {
			return err
		}
	}
	if end < 0 && beyondEnd && c.p.outOfRange { // a new leader's high watermark alone is no evidence
		end = c.Source.End
	}
	if end >= 0 && end < c.at.Next {
		c.gap(finding.LogTruncated, end, c.at.Next, "were lost by the source after they were copied, so only the "+
			"target has them", "Check the source's unclean.leader.election.enable and min.insync.replicas.")
		c.moveTo(end)
	}
	return nil
}

const copyAgain = "For an exact copy, stop the connector, delete the target topic, remove that topic's source " +
	"offsets and resume."

// checkTarget compares the target with the anchor. fellTo is the offset at which it has overwritten a copy, or -1.
func (c *check) checkTarget(ctx context.Context, fellTo int64) error {
	if flow.IsReplaced(c.at.IDs.Target, c.Target.TopicID) {
		if c.at.Next > 0 {
			c.gap(finding.TargetRecreated, min(c.Source.Start, c.at.Next-1), c.at.Next, "are missing at the target, "+
				"because "+c.p.remote+" was deleted and created again", copyAgain)
		}
		return nil
	}
	if !c.at.Anchored {
		return nil
	}
	truncated := fellTo >= 0 || c.Target.End < c.at.Anchor.Down
	if truncated {
		if err := c.rewindAnchor(ctx, fellTo); err != nil {
			return err
		}
	}
	equal, err := c.compare(ctx)
	if err != nil {
		return err
	}
	switch c.runs = equal.runs; {
	case equal.end.Up >= c.at.Next:
		if equal.end.Up > c.at.Next {
			c.at.Next, c.at.Epoch = equal.end.Up, equal.epoch
		}
	case truncated || equal.sourceHasMore && equal.end.Down == c.Target.End && c.task.Delivery.Unchanged():
		c.gap(finding.TargetTruncated, equal.end.Up, c.at.Next, "were lost by the target, and are copied again",
			"Check the target's unclean.leader.election.enable and min.insync.replicas, and its consumers' offsets.")
		c.moveTo(equal.end.Up)
	}
	return nil
}

// rewindAnchor moves the anchor to the last pair that a truncated target still has.
func (c *check) rewindAnchor(ctx context.Context, end int64) error {
	if end < 0 {
		target := c.task.flow.Target
		written, err := target.EpochEnd(ctx, c.Target, c.Target.Epoch)
		if err != nil || written >= c.at.Anchor.Down { // with acks=1 the high watermark follows later
			return cmp.Or(err, target.Failure("waiting for the replicas of "+c.Target.String(), kerr.OffsetNotAvailable))
		}
		end = c.Target.End
	}
	m, err := c.storedMap(ctx, c.Logs)
	c.at.Anchor = offsetmap.Pair{Up: min(c.Source.Start, c.at.Next), Down: c.Target.Start}
	if m = m.Within(end); len(m) > 0 {
		c.at.Anchor = m[len(m)-1].End()
	}
	return err
}

// gap notes an event that concerns the source offsets from first up to, but not including, end.
func (c *check) gap(code string, first, end int64, event, cure string) {
	c.gaps = append(c.gaps, connectors.Finding{Code: code, Subject: c.p.String(), Count: end - first,
		Offsets: &connectors.OffsetRange{First: first, Last: end - 1}, Cure: advice.Outside(cure),
		Message: fmt.Sprintf("The offsets %d to %d of %s %s.", first, end-1, c.p, event)})
}

// report raises findings, or returns an error if the copy must stop at a gap.
func (t *Task) report(gaps ...connectors.Finding) error {
	if setting := t.consumer.Setting(resetProperty); len(gaps) > 0 && t.consumer.Get(resetProperty) == "none" {
		return advice.With(connectors.ConfigError("%s is none, so the copy stops at a gap: %s", setting, gaps[0].Message),
			advice.LostPosition, advice.Edit("To accept the gap and continue, set "+setting+" to earliest.", setting))
	}
	for _, gap := range gaps {
		connectors.ReportLoss(t.tc, gap)
		t.gaps.Add(1)
	}
	return nil
}
