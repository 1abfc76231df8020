// Package groups translates the offsets of consumer groups, and is MirrorCheckpointConnector.
package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/mirroring"
)

// groupsPerRequest bounds the groups whose offsets one request fetches.
const groupsPerRequest = 500

// List returns the source's consumer groups that the flow selects, sorted.
func List(ctx context.Context, f flow.Flow) ([]string, error) {
	listed, err := f.Source.Adm().ListGroups(ctx)
	return slices.DeleteFunc(listed.Groups(), func(name string) bool {
		return !f.CopiesGroup(name) || cmp.Or(listed[name].ProtocolType, "consumer") != "consumer"
	}), f.Source.Failure("listing groups", err)
}

// fetchOffsets returns the committed offsets of the groups that have no error, and the first error.
func fetchOffsets(ctx context.Context, c *flow.Cluster, groups []string,
) (_ map[string]kadm.OffsetResponses, err error) {
	out := make(map[string]kadm.OffsetResponses, len(groups))
	for chunk := range slices.Chunk(groups, groupsPerRequest) {
		for name, resp := range c.Adm().FetchManyOffsets(ctx, chunk...) {
			if failure := cmp.Or(resp.Err, resp.Fetched.Error()); failure == nil || errors.Is(failure, kerr.GroupIDNotFound) {
				out[name] = resp.Fetched
			} else {
				err = cmp.Or(err, c.Failure("fetching the offsets of the group "+name, failure))
			}
		}
	}
	return out, err
}

// ReadTargets sets the offsets that groups have at the target. It returns the groups for which that succeeded, and the
// first error.
func ReadTargets(ctx context.Context, f flow.Flow, groups []mirroring.Group) (read []mirroring.Group, _ error) {
	committed, err := fetchOffsets(ctx, f.Target, Names(groups))
	for _, g := range groups {
		offsets, ok := committed[g.Name]
		for i := range g.Offsets {
			o := &g.Offsets[i]
			o.Target = -1
			if at, found := offsets.Lookup(o.RemoteTopic, o.Partition); found {
				o.Target = at.At
			}
		}
		if ok {
			read = append(read, g)
		}
	}
	return read, err
}

// Names returns the names of groups.
func Names(groups []mirroring.Group) (names []string) {
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names
}

// Commit commits translated offsets at the target. Kafka refuses that while the group has members.
func Commit(ctx context.Context, f flow.Flow, group string, offsets []mirroring.GroupOffset) error {
	if len(offsets) == 0 {
		return nil
	}
	var wanted kadm.Offsets
	for _, o := range offsets {
		wanted.Add(kadm.Offset{Topic: o.RemoteTopic, Partition: o.Partition, At: o.Translated, LeaderEpoch: -1,
			Metadata: o.Metadata})
	}
	return f.Target.Failure("committing the offsets of the group "+group,
		f.Target.Adm().CommitAllOffsets(ctx, group, wanted))
}

// Translator translates the offsets of groups. It is not safe for concurrent use.
type Translator struct {
	// Copied, if not nil, has the source connector's next offset in each partition. Without it, a partition that has
	// records but no map counts as one that is not copied.
	Copied map[connectors.TopicPartition]int64

	flow  flow.Flow
	syncs *flow.Syncs
	// searches has the results that the current call has used, and earlier those of the previous call.
	searches, earlier map[searchKey]translation
}

// NewTranslator returns a translator that reads the offset-syncs topic at its first call.
func NewTranslator(f flow.Flow) *Translator { return &Translator{flow: f, syncs: f.NewSyncs()} }

// position is a group's offset in a source partition.
type position struct {
	group string
	kadm.Offset
}

// Translate returns those of the named groups that have offsets in the flow's topics, sorted. With an error it still
// returns the offsets that it could translate.
func (t *Translator) Translate(ctx context.Context, names []string) ([]mirroring.Group, error) {
	committed, failure := fetchOffsets(ctx, t.flow.Source, names)
	positions, topics, err := t.byPartition(committed)
	if err != nil || len(positions) == 0 {
		return nil, cmp.Or(err, failure)
	}
	if err := t.syncs.CatchUp(ctx); err != nil {
		return nil, err
	}
	views, err := t.flow.Describe(ctx, topics) // after the map, so that a shorter target means a truncation
	if err != nil {
		return nil, err
	}
	t.earlier, t.searches = t.searches, make(map[searchKey]translation)
	offsets := make(map[string][]mirroring.GroupOffset)
	for tp, list := range positions {
		failure = cmp.Or(failure, t.translatePartition(ctx, views.Logs(tp), list, offsets))
	}
	return Sorted(offsets), failure
}

// Sorted returns groups in the order of their names, topics and partitions.
func Sorted(offsets map[string][]mirroring.GroupOffset) (groups []mirroring.Group) {
	for _, name := range slices.Sorted(maps.Keys(offsets)) {
		slices.SortFunc(offsets[name], func(a, b mirroring.GroupOffset) int {
			return cmp.Or(cmp.Compare(a.RemoteTopic, b.RemoteTopic), cmp.Compare(a.Partition, b.Partition))
		})
		groups = append(groups, mirroring.Group{Name: name, Offsets: offsets[name]})
	}
	return groups
}

func (t *Translator) byPartition(committed map[string]kadm.OffsetResponses,
) (positions map[connectors.TopicPartition][]position, topics []string, _ error) {
	positions = make(map[connectors.TopicPartition][]position)
	for group, offsets := range committed {
		for topic, partitions := range offsets {
			if !t.flow.CopiesTopic(topic) {
				continue
			}
			if err := cmp.Or(t.flow.CheckLimit(topic), t.flow.Limit.CheckGroup(group)); err != nil {
				return nil, nil, fmt.Errorf("applying the settings topics and groups: %w", err)
			}
			topics = append(topics, topic)
			for number, o := range partitions {
				if tp := (connectors.TopicPartition{Topic: topic, Partition: number}); o.At >= 0 {
					positions[tp] = append(positions[tp], position{group, o.Offset})
				}
			}
		}
	}
	return positions, topics, nil
}

func (t *Translator) translatePartition(ctx context.Context, logs flow.Logs, positions []position,
	out map[string][]mirroring.GroupOffset) error {
	if flow.IsMissing(logs.Source.Err) || flow.IsMissing(logs.Target.Err) && t.Copied == nil {
		return nil
	} else if err := logs.Err(); err != nil && !flow.IsMissing(err) {
		return err
	}
	m := &mapping{flow: t.flow, Logs: logs}
	m.runs, m.paged = t.syncs.Map(logs.Source.TopicPartition, logs.IDs())
	m.runs = m.runs.Within(logs.Target.End)
	isEmpty := logs.Source.Start == logs.Source.End && logs.Target.Start == logs.Target.End
	if len(m.runs) == 0 && t.Copied == nil && !isEmpty {
		return nil
	}
	for _, p := range positions {
		result, err := t.translate(ctx, m, p.At)
		if err != nil {
			return err
		}
		out[p.group] = append(out[p.group], mirroring.GroupOffset{RemoteTopic: logs.Target.Topic, Partition: p.Partition,
			Source: p.At, Translated: result.down, Accuracy: result.accuracy, Target: -1, Metadata: p.Metadata})
	}
	return nil
}

func (t *Translator) translate(ctx context.Context, m *mapping, up int64) (translation, error) {
	place, behind := m.find(up), m.paged
	if t.Copied != nil {
		behind = t.Copied[m.Source.TopicPartition] < min(up, m.Source.End)
	}
	switch {
	case m.Target.Err != nil, place.PastEnd() && behind:
		return translation{place.Down, mirroring.Behind}, nil
	case m.hasExpired(up):
		return translation{place.Down, mirroring.Expired}, nil
	case place.Exact:
		return translation{place.Down, mirroring.Exact}, nil
	}
	key := searchKey{m.Source.TopicPartition, m.IDs(), up, place}
	key.place.Limit = min(place.Limit, m.Target.End)
	result := cmp.Or(t.searches[key], t.earlier[key])
	if result.accuracy == "" {
		var err error
		if result, err = m.search(ctx, up, place); flow.IsDenied(err) {
			return translation{place.Down, mirroring.Approximate}, nil
		} else if err != nil {
			return result, err
		}
	}
	t.searches[key] = result
	return result, nil
}
