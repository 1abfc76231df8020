// Package migration reports the state of a flow, and moves its consumer groups to the target. It reads both clusters
// and the stored offsets, so it needs no running task.
package migration

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/groups"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/mirroring"
)

// Operator implements [mirroring.Operator].
type Operator struct{}

// KeepsName implements [mirroring.Operator]. Transforms may rename a topic, or filter out the copies.
func (Operator) KeepsName(config map[string]string) func(string) bool {
	s, err := flow.Parse(flow.SourceDef(), config)
	copies := err == nil && s.Bool("enabled") && strings.TrimSpace(config["transforms"]) == ""
	return func(topic string) bool { return copies && s.Remote(topic) == topic && s.CopiesTopic(topic) }
}

// Status implements [mirroring.Operator].
func (Operator) Status(ctx context.Context, input mirroring.Flow) (*mirroring.Status, error) {
	s, err := open(input)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	status, err := s.status(ctx, nil)
	if err == nil {
		s.compareACLs(ctx, status)
	}
	return status, err
}

// survey serves one request.
type survey struct {
	flow.Flow
	input      mirroring.Flow
	translator *groups.Translator
}

// logContext gives the clients their logger. They start no goroutine through it.
type logContext struct {
	connectors.Context
	log *slog.Logger
}

func (c logContext) Log() *slog.Logger { return c.log }

func open(input mirroring.Flow) (*survey, error) {
	settings, err := flow.Parse(flow.SourceDef(), input.Config)
	if err != nil {
		return nil, err
	}
	f, err := settings.Open(logContext{log: input.Log})
	if err != nil {
		return nil, err
	}
	return &survey{f, input, groups.NewTranslator(f)}, nil
}

// status describes the named groups, or all of the flow's.
func (s *survey) status(ctx context.Context, names []string) (_ *mirroring.Status, err error) {
	status := &mirroring.Status{Source: s.SourceAlias, Target: s.TargetAlias, Gaps: []string{},
		ACLsNotCopied: []string{}, ACLsOnlyAtTarget: []string{}}
	if status.Partitions, err = s.partitions(ctx); err != nil {
		return nil, err
	}
	gaps := make(map[string]int)
	for _, loss := range s.input.Losses() { // after the offsets, which are stored after the losses before them
		status.Gaps = append(status.Gaps, loss.Message)
		gaps[loss.Subject]++
	}
	s.translator.Copied = make(map[connectors.TopicPartition]int64)
	for i, p := range status.Partitions {
		status.Partitions[i].Gaps, s.translator.Copied[sourceOf(p)] = gaps[sourceOf(p).String()], p.End-p.Lag
	}
	if len(names) == 0 {
		if names, err = groups.List(ctx, s.Flow); err != nil {
			return nil, err
		}
	}
	translated, err := s.translator.Translate(ctx, names)
	if err != nil {
		return nil, err
	}
	status.Groups = append([]mirroring.Group{}, translated...)
	members, err := countMembers(ctx, s.Source, groups.Names(translated))
	for i, g := range status.Groups {
		status.Groups[i].SourceMembers = members[g.Name]
	}
	return status, cmp.Or(err, s.describeTargets(ctx, status.Groups))
}

func sourceOf(p mirroring.Partition) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

func (s *survey) partitions(ctx context.Context) ([]mirroring.Partition, error) {
	offsets, err := s.input.Offsets(ctx)
	if err != nil {
		return nil, err
	}
	positions := s.Positions(offsets)
	var known []string
	for tp := range positions {
		known = append(known, tp.Topic)
	}
	topics, err := s.Topics(ctx, known)
	if err != nil {
		return nil, err
	}
	counts := s.KnownLogs(s.input.KnownLogs()).Partitions(topics)
	names := slices.Sorted(maps.Keys(counts))
	views, err := s.Describe(ctx, names)
	if err != nil {
		return nil, err
	}
	out := []mirroring.Partition{}
	var backlogs []kafkajob.Range
	for _, name := range names {
		for number := range int32(max(1, counts[name])) {
			tp := connectors.TopicPartition{Topic: name, Partition: number}
			logs := views.Logs(tp)
			p := describePartition(logs, positions)
			if views.Source.Lacks(tp) {
				p.Error = "it was deleted at the source, and the connector must run to check it for uncopied records"
			}
			if out = append(out, p); p.Lag > 0 && p.Position < s.Source.VisibleEnd(logs.Source) {
				backlogs = append(backlogs, kafkajob.Range{TopicPartition: tp, From: p.Position,
					To: s.Source.VisibleEnd(logs.Source)})
			}
		}
	}
	s.measureLag(ctx, out, backlogs)
	return out, nil
}

func describePartition(logs flow.Logs, positions map[connectors.TopicPartition]flow.Position) mirroring.Partition {
	source := logs.Source
	p := mirroring.Partition{Topic: source.Topic, Partition: source.Partition, RemoteTopic: logs.Target.Topic,
		Position: source.Start, End: source.End}
	at, started := positions[source.TopicPartition]
	if started {
		p.Position = at.Next
	}
	if err := logs.Err(); err != nil {
		p.Error = err.Error()
	} else if p.Position < source.Start || p.Position > source.End ||
		at.Anchored && (at.IDs != logs.IDs() || at.Anchor.Down > logs.Target.End) {
		p.Error = "the stored position no longer fits the topics, and the task has not reported that gap yet"
	}
	p.Lag = max(0, p.End-p.Position)
	return p
}

// measureLag counts each lag from its first visible record.
func (s *survey) measureLag(ctx context.Context, partitions []mirroring.Partition, backlogs []kafkajob.Range) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	oldest := s.Source.FirstRecords(ctx, backlogs)
	for i := range partitions {
		p := &partitions[i]
		if first, ok := oldest[sourceOf(*p)]; ok {
			if p.Lag = p.End - first.Offset; !first.Timestamp.IsZero() {
				p.LagSeconds = max(0, time.Since(first.Timestamp).Round(time.Millisecond).Seconds())
			}
		}
	}
}

// describeTargets sets the groups' offsets and members at the target, and finds those that have moved.
func (s *survey) describeTargets(ctx context.Context, list []mirroring.Group) error {
	if _, err := groups.ReadTargets(ctx, s.Flow, list); err != nil {
		return err
	}
	members, err := countMembers(ctx, s.Target, groups.Names(list))
	if err != nil {
		return err
	}
	var checkpoints groups.Checkpoints
	for i := range list {
		g := &list[i]
		g.TargetMembers = members[g.Name]
		consumed, complete := g.TargetMembers > 0, g.SourceMembers == 0
		for _, o := range g.Offsets {
			if o.Target > o.Translated && checkpoints == nil {
				if checkpoints, err = groups.ReadCheckpoints(ctx, s.Flow); connectors.IsRetriable(err) && !flow.IsDenied(err) {
					return err
				}
			}
			consumed = consumed || o.Target > o.Translated && !checkpoints.Explains(g.Name, o)
			complete = complete && o.Target >= o.Translated && o.Accuracy != mirroring.Behind
		}
		g.Moved = consumed && complete
	}
	return nil
}

// countMembers covers both group protocols. The classic request does not know a group of the newer one.
func countMembers(ctx context.Context, c *flow.Cluster, names []string) (map[string]int, error) {
	listed, err := c.Adm().ListGroups(ctx)
	active := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		g, ok := listed[name]
		return !ok || g.State == "Empty" || g.State == "Dead"
	})
	if err != nil || len(active) == 0 {
		return nil, c.Failure("listing groups", err)
	}
	classic, err := c.Adm().DescribeGroups(ctx, active...)
	newer, _ := c.Adm().DescribeConsumerGroups(ctx, active...) // brokers before Kafka 4 lack the request
	counts := make(map[string]int)
	for _, name := range active {
		if counts[name] = len(classic[name].Members) + len(newer[name].Members); listed[name].State != "" {
			counts[name] = max(counts[name], 1)
		}
	}
	return counts, c.Failure("describing groups", err)
}

// compareACLs lists none for a cluster that withholds them. The task reports that as a risk.
func (s *survey) compareACLs(ctx context.Context, status *mirroring.Status) {
	source, _ := s.Source.ACLs(ctx)
	if source == nil {
		return
	}
	target, _ := s.Target.ACLs(ctx)
	names := map[kmsg.ACLResourceType][]string{kmsg.ACLResourceTypeGroup: groups.Names(status.Groups)}
	for _, p := range status.Partitions {
		if p.Partition == 0 {
			names[kmsg.ACLResourceTypeTopic] = append(names[kmsg.ACLResourceTypeTopic], p.Topic)
		}
	}
	for a := range source {
		applies := func(name string) bool {
			return a.Name == name || a.Name == "*" ||
				a.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(name, a.Name)
		}
		if remote, copied := s.RemoteACL(a); copied {
			delete(target, remote)
		} else if slices.ContainsFunc(names[a.Resource], applies) {
			status.ACLsNotCopied = append(status.ACLsNotCopied, a.String())
		}
	}
	for a := range target {
		if a.IsLiteralTopic() && slices.Contains(names[a.Resource], s.Original(a.Name)) {
			status.ACLsOnlyAtTarget = append(status.ACLsOnlyAtTarget, a.String())
		}
	}
	slices.Sort(status.ACLsNotCopied)
	slices.Sort(status.ACLsOnlyAtTarget)
}
