package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/retry"
)

const indexSetting = "task.index"

type connector struct {
	flow.Connector
	groups []string
}

// NewConnector returns a connector that is not started.
func NewConnector() connectors.Connector {
	return &connector{Connector: flow.Connector{Def: flow.CheckpointDef,
		PartitionKeys: []string{"group", "topic", "partition"}}}
}

// Start implements [connectors.Connector].
func (c *connector) Start(ctx context.Context, cc connectors.ConnectorContext, config map[string]string) error {
	if err := c.Connector.Start(ctx, cc, config); err != nil || !c.Settings.Bool("enabled") {
		return err
	}
	f, err := c.Settings.Open(cc)
	if err != nil {
		return err
	}
	defer f.Close()
	c.groups, err = List(ctx, f)
	c.groups = slices.DeleteFunc(c.groups, func(group string) bool { return !f.Limit.Allows(group) })
	return err
}

// TaskConfigs implements [connectors.Connector]. The one task lists the groups itself. Only a Java task that takes
// over needs task.assigned.groups.
func (c *connector) TaskConfigs(context.Context, int) ([]map[string]string, error) {
	if !c.Settings.Bool("enabled") || c.Settings.Interval("emit.checkpoints") == 0 {
		return nil, nil
	}
	config := c.Settings.Originals()
	config["task.assigned.groups"], config[indexSetting] = strings.Join(c.groups, ","), "0"
	return []map[string]string{config}, nil
}

// timer is the schedule of one activity.
type timer struct {
	every time.Duration // 0 if it is disabled
	next  time.Time
}

// fires reports whether the activity is due, and then schedules its next time.
func (t *timer) fires(now time.Time) bool {
	if t.every == 0 || now.Before(t.next) {
		return false
	}
	t.next = now.Add(t.every)
	return true
}

// Task writes checkpoints, and commits them at the target.
type Task struct {
	flow.Task
	tc         connectors.SourceTaskContext
	flow       flow.Flow
	translator *Translator
	// surplus is set for all but the first of the tasks that Java's connector has planned.
	surplus bool

	refresh, emit, sync timer
	names               []string
	emitted             Checkpoints // nil before the first poll
	synced              Checkpoints // the offsets that the task or its predecessor has committed
}

// Start implements [connectors.SourceTask].
func (t *Task) Start(_ context.Context, tc connectors.SourceTaskContext, config map[string]string) error {
	s, err := flow.Parse(flow.CheckpointDef(), config)
	if err != nil {
		return err
	}
	if t.flow, err = s.Open(tc); err != nil {
		return err
	}
	t.tc, t.translator, t.surplus = tc, NewTranslator(t.flow), cmp.Or(config[indexSetting], "0") != "0"
	t.refresh.every, t.emit.every = s.Interval("refresh.groups"), s.Interval("emit.checkpoints")
	t.sync.every = s.Interval("sync.group.offsets")
	t.CheckConverters(tc, "key.converter", "value.converter")
	return nil
}

// Poll implements [connectors.SourceTask]. A group or a partition that fails is a wait, and the others continue.
func (t *Task) Poll(ctx context.Context) (records []data.Record, _ error) {
	now := time.Now()
	if t.emitted == nil && !t.surplus {
		return nil, t.load(ctx)
	}
	emits, syncs := t.emit.fires(now), t.sync.fires(now)
	if t.surplus || !emits && !syncs {
		retry.Sleep(ctx, 200*time.Millisecond)
		return nil, ctx.Err()
	}
	round, cancel := context.WithTimeout(ctx, t.flow.Timeout())
	defer cancel()
	groups, err := t.translate(round, now)
	if syncs {
		err = cmp.Or(err, t.commit(round, groups))
	}
	switch {
	case err == nil:
		connectors.Waiting(t.tc, "")
	case ctx.Err() != nil || !connectors.IsRetriable(err):
		return nil, err
	default:
		advice.Waiting(t.tc, err.Error(), advice.Of(err))
	}
	return t.changes(groups), nil // also after a commit, so that a checkpoint explains each committed offset
}

func (t *Task) load(ctx context.Context) (err error) {
	f := t.flow
	if err := f.Target.CheckProducer(ctx, t.tc); err != nil {
		return err
	}
	if err := f.Target.EnsureInternal(ctx, f.CheckpointsTopic(), "checkpoints.topic.replication.factor"); err != nil {
		return err
	}
	if t.names, err = List(ctx, f); err != nil {
		return err
	}
	// Without the old checkpoints the task repeats them, and misses a rewind from before its start.
	if t.synced, err = ReadCheckpoints(ctx, f); err != nil && !flow.IsDenied(err) {
		return err
	}
	t.emitted = maps.Clone(t.synced)
	return nil
}

func (t *Task) translate(ctx context.Context, now time.Time) ([]mirroring.Group, error) {
	if t.refresh.fires(now) {
		names, err := List(ctx, t.flow)
		if err != nil {
			return nil, err
		}
		t.names = names
	}
	return t.translator.Translate(ctx, t.names)
}

func (t *Task) changes(groups []mirroring.Group) (records []data.Record) {
	for _, g := range groups {
		for _, o := range g.Offsets {
			last, ok := t.emitted[KeyOf(g.Name, o)]
			if !ok || last.Source != o.Source || last.Translated != o.Translated || last.Metadata != o.Metadata {
				t.emitted[KeyOf(g.Name, o)] = o
				records = append(records, checkpointRecord(t.flow.CheckpointsTopic(), g.Name, o))
			}
		}
	}
	return records
}

func (t *Task) commit(ctx context.Context, groups []mirroring.Group) error {
	groups, failure := ReadTargets(ctx, t.flow, groups)
	for _, g := range groups {
		due := slices.DeleteFunc(slices.Clone(g.Offsets), func(o mirroring.GroupOffset) bool { return !t.moves(g.Name, o) })
		switch err := Commit(ctx, t.flow, g.Name, due); {
		case err == nil:
			for _, o := range due {
				t.synced[KeyOf(g.Name, o)] = o
			}
		case !hasMembers(err):
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}

// moves reports whether to commit an offset. A group moves back only if it has not consumed at the target, and not
// merely because a translation has become less accurate.
func (t *Task) moves(group string, o mirroring.GroupOffset) bool {
	rewound := o.Source < t.synced[KeyOf(group, o)].Source || o.Accuracy != mirroring.Approximate
	return o.Translated > o.Target || o.Translated < o.Target && rewound && t.synced.Explains(group, o)
}

func hasMembers(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress) ||
		errors.Is(err, kerr.IllegalGeneration)
}

// Stop implements [connectors.SourceTask].
func (t *Task) Stop(context.Context) error {
	t.flow.Close()
	return nil
}
