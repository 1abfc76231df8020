package migration

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/groups"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// quietPeriod is how long the source's ends must stand still.
	quietPeriod = 10 * time.Second
	// reachTimeout is how long the source may take to respond before it counts as unreachable.
	reachTimeout = 15 * time.Second
)

// cutover is one attempt.
type cutover struct {
	*survey
	request mirroring.CutoverRequest
	result  mirroring.Cutover
}

// Cutover implements [mirroring.Operator].
func (Operator) Cutover(ctx context.Context, input mirroring.Flow, r mirroring.CutoverRequest,
) (*mirroring.Cutover, error) {
	s, err := open(input)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	c := &cutover{s, r, mirroring.Cutover{Problems: []string{}, Waiting: []string{}, Groups: []mirroring.Group{},
		Stop: []string{}}}
	probe, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	switch _, err = s.Source.List(probe, nil); {
	case err == nil:
		err = c.plan(ctx)
	case advice.Of(err).Cause != advice.Unreachable && advice.Of(err).Cause != advice.TLS:
	case r.Force:
		err = c.planFromCheckpoints(ctx)
	default:
		c.problem("The source is unreachable (%v). A forced cutover uses the last checkpoints.", err)
		err = nil
	}
	if err == nil && !r.DryRun && len(c.result.Problems)+len(c.result.Waiting) == 0 {
		err = c.commit(ctx)
	}
	return &c.result, err
}

func (c *cutover) problem(format string, args ...any) {
	c.result.Problems = append(c.result.Problems, fmt.Sprintf(format, args...))
}

func (c *cutover) wait(format string, args ...any) {
	c.result.Waiting = append(c.result.Waiting, fmt.Sprintf(format, args...))
}

func (c *cutover) plan(ctx context.Context) error {
	whole := len(c.request.Groups) == 0
	ends := make(map[connectors.TopicPartition]int64)
	if whole {
		before, err := c.partitions(ctx)
		if err != nil {
			return err
		}
		for _, p := range before {
			ends[sourceOf(p)] = p.End
		}
		retry.Sleep(ctx, quietPeriod)
	}
	status, err := c.status(ctx, c.request.Groups)
	if err != nil {
		return err
	}
	c.result.Groups = status.Groups
	for _, p := range status.Partitions {
		switch tp := sourceOf(p); {
		case c.IsHeartbeats(p.Topic):
		case p.Error != "":
			c.wait("%s is not being copied: %s.", tp, p.Error)
		case whole && p.End != ends[tp]:
			c.problem("%s still gets records at the source. Stop its producers.", tp)
		case whole && p.Lag > 0:
			c.wait("%s has %s to copy.", tp, errtext.Counted(p.Lag, "offset", "offsets"))
		}
	}
	if !c.request.Force {
		for _, gap := range status.Gaps {
			c.problem("%s Dismiss that finding, or force the cutover.", gap)
		}
	}
	c.checkGroups()
	return nil
}

func (c *cutover) planFromCheckpoints(ctx context.Context) error {
	checkpoints, err := groups.ReadCheckpoints(ctx, c.Flow)
	if err != nil {
		return err
	}
	target, err := c.Target.ListAll(ctx)
	if err != nil {
		return err
	}
	offsets := make(map[string][]mirroring.GroupOffset)
	for key, o := range checkpoints {
		selected := slices.Contains(c.request.Groups, key.Group) || len(c.request.Groups) == 0 && c.CopiesGroup(key.Group)
		if selected && c.Original(o.RemoteTopic) != "" && int(o.Partition) < len(target.Topics[o.RemoteTopic].Logs) {
			if err := cmp.Or(c.Limit.CheckGroup(key.Group), c.Limit.Check(o.RemoteTopic)); err != nil {
				return err
			}
			offsets[key.Group] = append(offsets[key.Group], o)
		}
	}
	if c.result.Groups = append(c.result.Groups, groups.Sorted(offsets)...); len(offsets) == 0 {
		c.problem("The source is unreachable, and %s has no checkpoint for the groups.", c.CheckpointsTopic())
	}
	err = c.describeTargets(ctx, c.result.Groups)
	c.checkGroups()
	return err
}

func (c *cutover) checkGroups() {
	for _, name := range c.request.Groups {
		if !slices.Contains(groups.Names(c.result.Groups), name) {
			c.problem("The group %s has no offset in the flow's topics.", name)
		}
	}
	for _, g := range c.result.Groups {
		if g.Moved {
			continue
		}
		if g.SourceMembers+g.TargetMembers > 0 {
			c.problem("The group %s has %s at the source and %d at the target. Stop its consumers.", g.Name,
				errtext.Count(g.SourceMembers, "member"), g.TargetMembers)
		}
		for _, o := range g.Offsets {
			c.checkAccuracy(o.Accuracy, fmt.Sprintf("the group %s in %s-%d", g.Name, o.RemoteTopic, o.Partition))
		}
	}
}

func (c *cutover) checkAccuracy(accuracy mirroring.Accuracy, place string) {
	switch {
	case accuracy == mirroring.Behind:
		c.wait("The copy has not reached %s.", place)
	case c.request.Force:
	case accuracy == mirroring.Approximate:
		c.problem("The offset of %s is approximate. After a forced cutover it may read records again.", place)
	case accuracy == mirroring.Expired:
		c.problem("The target has deleted unread records of %s. Let the group read them at the source.", place)
	}
}

// commit commits the offsets, and reads them back.
func (c *cutover) commit(ctx context.Context) error {
	due := slices.DeleteFunc(slices.Clone(c.result.Groups), func(g mirroring.Group) bool { return g.Moved })
	for _, g := range due {
		if err := groups.Commit(ctx, c.Flow, g.Name, g.Offsets); err != nil {
			return err
		}
	}
	if _, err := groups.ReadTargets(ctx, c.Flow, due); err != nil {
		return err
	}
	for _, g := range due {
		for _, o := range g.Offsets {
			if o.Target != o.Translated {
				return fmt.Errorf("the group %s has the offset %d in %s-%d after %d was committed; repeat the cutover",
					g.Name, o.Target, o.RemoteTopic, o.Partition, o.Translated)
			}
		}
	}
	c.result.Committed = true
	return nil
}
