// Package dbcopy plans the copy of a database: a change data capture and a sink that keep the target's tables
// equal to the source's. It stores nothing but the two connectors. A pair is a copy if NAME-sink has troupe.copy.tables
// and subscribes to the topic prefix of NAME-source.
package dbcopy

import (
	"context"
	"maps"
	"net/http"
	"strings"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// Topics looks up the topics of a sink; see [worker.Worker].
type Topics interface {
	Ends(ctx context.Context, name string, config map[string]string) (worker.Ends, error)
	Behind(ctx context.Context, name string, config map[string]string,
		committed map[connectors.TopicPartition]int64) ([]worker.Behind, error)
}

// Copier implements [cluster.Copier]. It has no state, so any goroutine may use it.
type Copier struct {
	Herder  *herder.Herder
	Configs store.Configs
	Plugins *plugins.Catalog
	Topics  Topics
}

// Plan implements [cluster.Copier].
func (c *Copier) Plan(ctx context.Context, r cluster.CopyRequest, permit cluster.Permit) (*cluster.CopyPlan, error) {
	p := newPlanning(c, r, permit)
	return p.result(ctx, p.check(ctx))
}

// Start implements [cluster.Copier]. On a node that is not the leader, storing a connector forwards the whole request.
func (c *Copier) Start(ctx context.Context, r cluster.CopyRequest, permit cluster.Permit) (*cluster.CopyPlan, error) {
	p := newPlanning(c, r, permit)
	err := p.check(ctx)
	if err == nil && len(p.plan.Problems) == 0 {
		p.createTables(ctx)
	}
	plan, err := p.result(ctx, err)
	if err != nil {
		return nil, err
	}
	if len(plan.Problems) > 0 {
		lines := []string{"The copy cannot start."}
		for _, problem := range plan.Problems {
			lines = append(lines, "Problem with the "+problem.Side+": "+problem.Message)
		}
		return nil, invalid("%s", strings.Join(lines, "\n"))
	}
	// The source comes last, so that an interrupted start leaves no slot that retains WAL.
	for _, config := range []config{p.sink, p.source} {
		if name := config["name"]; !maps.Equal(p.stored.Config(name), config) {
			if _, _, err := c.Herder.PutConnector(ctx, name, config, nil, p.stored.Contains(name)); err != nil {
				return nil, err
			}
		}
	}
	return plan, nil
}

func invalid(format string, args ...any) error {
	return cluster.Errorf(http.StatusBadRequest, format, args...)
}

func isPair(source, sink config) bool {
	return sink[tablecopy.TargetSetting] == "true" && sink["topics.regex"] == topicsOf(source[prefixSetting])
}

// Progress implements [cluster.Copier].
func (c *Copier) Progress(ctx context.Context, name string) (*cluster.CopyProgress, error) {
	c.Herder.CatchUpIfUnknown(ctx, name+cluster.CopySourceSuffix)
	stored := c.Configs.Snapshot()
	source, sink := stored.Config(name+cluster.CopySourceSuffix), stored.Config(name+cluster.CopySinkSuffix)
	if !isPair(source, sink) {
		return nil, cluster.Errorf(http.StatusNotFound, "Copy %s not found", name)
	}
	progress, err := c.progress(ctx, source, sink)
	return progress, c.Plugins.HideSecrets(err)
}

// progress reads the source's offset before the ends of the topics, so that these include the records of the offset.
func (c *Copier) progress(ctx context.Context, source, sink config) (*cluster.CopyProgress, error) {
	tracker, source, err := plugins.BuiltIn[tablecopy.Tracker](ctx, c.Plugins, source)
	if err != nil {
		return nil, err
	}
	offsets, err := c.Herder.SourceOffsets(source["name"], source).All(ctx, source["name"])
	if err != nil {
		return nil, err
	}
	tables, err := tracker.Track(source, offsets)
	if err != nil {
		return nil, err
	}
	sent, written, err := c.positions(ctx, sink)
	if err != nil {
		return nil, err
	}
	out := &cluster.CopyProgress{Tables: make([]cluster.TableProgress, len(tables))}
	for i, t := range tables {
		out.Tables[i] = cluster.TableProgress{Name: t.Name, Read: t.Read,
			Sent: sent[t.Topic], Written: written[t.Topic]}
	}
	return out, nil
}

// positions returns the end offsets of a sink's topics, and its committed offsets.
func (c *Copier) positions(ctx context.Context, sink config) (sent, written map[string]int64, err error) {
	if sink, err = c.Plugins.Resolve(ctx, sink); err != nil {
		return nil, nil, err
	}
	name, committed := sink["name"], map[connectors.TopicPartition]int64{}
	offsets, err := c.Herder.SinkOffsets(ctx, name, sink)
	if err != nil {
		return nil, nil, err
	}
	for _, o := range offsets {
		committed[o.Partition] = o.Offset
	}
	if c.Plugins.ExactlyOnce { // a sink need not commit past markers and aborted records
		lags, err := c.Topics.Behind(ctx, name, sink, committed)
		if err != nil {
			return nil, nil, err
		}
		for _, lag := range lags {
			if lag.Records != nil && *lag.Records == 0 {
				committed[lag.TopicPartition] = lag.End
			}
		}
	}
	// A transaction's marker can reach the offsets topic before it reaches a table's topic.
	uncommitted := maps.Clone(sink)
	uncommitted["consumer.override.isolation.level"] = "read_uncommitted"
	ends, err := c.Topics.Ends(ctx, name, uncommitted)
	sent, written = map[string]int64{}, map[string]int64{}
	for tp, end := range ends.Offsets {
		sent[tp.Topic] += end
		written[tp.Topic] += committed[tp]
	}
	return sent, written, err
}
