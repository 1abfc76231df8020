package sink

import (
	"context"
	"math"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/seldom"
)

// maxPlans bounds the cached plans, because a transform can create any number of topic names.
const maxPlans = 1024

type task struct {
	context connectors.SinkTaskContext
	config  map[string]string
	server  *server.Settings
	client  *server.Client // nil until the hosts are resolved
	losses  *finding.Stage
	plans   map[string]*plan
	origins map[connectors.TopicPartition]uint64
	indexes indexCheck

	// The worker puts a batch again after an outage. The task then continues with the writes that are left.
	batch   []coordinates
	pending []*group
}

type coordinates struct {
	connectors.TopicPartition
	offset int64
}

func coordinatesOf(r *data.Record) coordinates {
	return coordinates{connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition},
		r.OriginalOffset}
}

// Start implements [connectors.SinkTask].
func (t *task) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) error {
	v, err := keydef.Parse(def(), config)
	if err != nil {
		return err
	}
	*t = task{context: tc, config: config, server: server.SettingsOf(v), plans: map[string]*plan{},
		origins: map[connectors.TopicPartition]uint64{},
		losses:  finding.NewSinkStage(tc, finding.KeepNulls(keydef.NullSetting, "false"))}
	// The server is slower than Kafka and gets one batch at a time, so the smallest read-ahead is enough.
	if worker, ok := tc.(contract.Background); ok {
		worker.Buffering(math.MaxInt64)
	}
	if t.client, err = t.server.Connect(); connectors.IsRetriable(err) {
		return nil
	}
	return err
}

// Close implements [connectors.Closer].
func (t *task) Close(context.Context, []connectors.TopicPartition) error {
	clear(t.origins)
	t.batch, t.pending = nil, nil
	return nil
}

// Stop implements [connectors.SinkTask].
func (t *task) Stop(context.Context) error {
	t.client.Close()
	return nil
}

// Passive implements [connectors.Passive].
func (t *task) Passive() bool { return true }

// Put implements [connectors.SinkTask].
func (t *task) Put(ctx context.Context, records []data.Record) error {
	defer t.losses.Report()
	err := t.put(ctx, records)
	if connectors.IsRetriable(err) {
		advice.Waiting(t.context, seldom.Reason(err.Error()), advice.Of(err))
		return err
	}
	t.batch, t.pending = t.batch[:0], nil
	if connectors.Waiting(t.context, ""); err == nil {
		t.indexes.run(ctx, t.client, t.context)
	}
	return err
}

func (t *task) put(ctx context.Context, records []data.Record) (err error) {
	if t.client == nil {
		if t.client, err = t.server.Connect(); err != nil {
			return err
		}
	}
	if !slices.EqualFunc(t.batch, records, func(c coordinates, r data.Record) bool { return c == coordinatesOf(&r) }) {
		if err := t.prepare(ctx, records); err != nil {
			return err
		}
	}
	for _, g := range t.pending {
		reject := func(record int, cause error) error { return t.reject(ctx, &records[record], cause) }
		if err := g.send(ctx, t.client, reject); err != nil {
			return err
		}
		if err := t.checkPaths(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// prepare groups the writes of a batch by collection.
func (t *task) prepare(ctx context.Context, records []data.Record) (err error) {
	t.batch, t.pending = t.batch[:0], nil
	groups := map[server.Namespace]*group{}
	var it item
	for i := range records {
		r := &records[i]
		if it, err = t.newItem(ctx, r, it.writes[:0]); err != nil {
			return err
		}
		if target := it.plan.apply(&it); it.err == nil {
			g := groups[target]
			if g == nil || g.plan != it.plan && !g.sendsLike(it.plan) {
				g = &group{target: target, topic: r.Topic, plan: it.plan}
				groups[target], t.pending = g, append(t.pending, g)
			}
			if len(g.writes) == 0 && len(it.writes) > 0 {
				t.indexes.note(r.Topic, target, it.writes[0].filter)
			}
			g.add(i, it.writes)
			t.countLosses(&it)
		} else if err := t.reject(ctx, r, it.err); err != nil {
			return err
		}
		t.batch = append(t.batch, coordinatesOf(r))
	}
	return nil
}

func (t *task) planOf(topic string) (*plan, error) {
	if p := t.plans[topic]; p != nil {
		return p, nil
	}
	p, err := newPlan(t.config, topic)
	if err != nil {
		return nil, connectors.ConfigError("the settings of the topic %s: %w", topic, err)
	}
	if len(t.plans) == maxPlans {
		clear(t.plans)
	}
	t.plans[topic] = p
	return p, nil
}

func (t *task) newItem(ctx context.Context, r *data.Record, buffer []write) (_ item, err error) {
	tp := coordinatesOf(r).TopicPartition
	origin, known := t.origins[tp]
	if !known {
		var topics map[string]contract.Topic
		if d, ok := t.context.(contract.TopicDescriber); ok {
			if topics, err = d.DescribeTopics(ctx, []connectors.TopicPartition{tp}); err != nil {
				return item{}, err
			}
		}
		origin = originOf(t.config["name"], tp.Topic, topics[tp.Topic].ID, tp.Partition)
		t.origins[tp] = origin
	}
	p, err := t.planOf(r.Topic)
	return item{plan: p, record: r, origin: origin, writes: buffer}, err
}
