// Package source is MirrorSourceConnector. The connector only divides the partitions among its tasks.
//
// A task has these parts. Poll owns the partitions that are being read, with one fetch in flight for each leader. It
// hands a partition to the opener at the start and after any error. The opener creates the target, reports gaps, and
// skips records that the target already has. CommitBatch turns acknowledgements into runs of the offset map, which the
// publisher stores. The monitor watches idle partitions, retention, topic properties and ACLs.
package source

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

// The settings of a task, as in Java.
const (
	partitionsSetting = "task.assigned.partitions"
	indexSetting      = "task.index"
)

// Connector finds the partitions to copy. It keeps a deleted one assigned until its task has checked it for a gap.
type Connector struct {
	flow.Connector
	flow   flow.Flow
	topics atomic.Pointer[map[string]int] // the number of partitions of each
}

var _ connectors.ExactlyOnceSupport = (*Connector)(nil)

// NewConnector returns a connector that is not started.
func NewConnector() *Connector {
	c := &Connector{Connector: flow.Connector{Def: flow.SourceDef,
		PartitionKeys: []string{"cluster", "topic", "partition"}}}
	c.topics.Store(&map[string]int{})
	return c
}

// Start implements [connectors.Connector]. It fails during an outage, so that the running tasks stay as they are.
func (c *Connector) Start(ctx context.Context, cc connectors.ConnectorContext, config map[string]string) (err error) {
	if err := c.Connector.Start(ctx, cc, config); err != nil || !c.Settings.Bool("enabled") {
		return err
	}
	if c.flow, err = c.Settings.Open(cc); err != nil {
		return err
	}
	if _, err := c.refresh(ctx, cc); err != nil {
		return err
	}
	if every := c.flow.Interval("refresh.topics"); every > 0 {
		cc.Go(func(ctx context.Context) error { return c.watch(ctx, cc, every) })
	}
	return nil
}

func (c *Connector) watch(ctx context.Context, cc connectors.ConnectorContext, every time.Duration) error {
	for retry.Sleep(ctx, every) {
		switch changed, err := c.refresh(ctx, cc); {
		case changed:
			cc.RequestTaskReconfiguration()
		case connectors.IsRetriable(err):
			advice.Waiting(cc, err.Error(), advice.Of(err))
		case err != nil:
			return err
		}
	}
	return nil
}

func (c *Connector) refresh(ctx context.Context, cc connectors.ConnectorContext) (changed bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.flow.Timeout())
	defer cancel()
	known := *c.topics.Load()
	topics, err := c.flow.Topics(ctx, slices.Collect(maps.Keys(known)))
	if err != nil {
		return false, err
	}
	found := c.flow.KnownLogs(logKeeper(cc).KnownLogs()).Partitions(topics)
	for name, topic := range topics {
		if topic.Err != nil {
			found[name] = max(found[name], known[name])
		}
	}
	c.topics.Store(&found)
	if len(found) > 0 {
		connectors.Waiting(cc, "")
	} else {
		advice.Waiting(cc, "no topic of the source cluster matches the setting topics", advice.Advice{Cause: advice.NoMatch,
			Cures: []advice.Cure{advice.Edit("Correct topics, or allow the connector to describe them.", "topics")}})
	}
	return !maps.Equal(known, found), nil
}

// TaskConfigs implements [connectors.Connector].
func (c *Connector) TaskConfigs(_ context.Context, maxTasks int) ([]map[string]string, error) {
	var all []string
	topics := *c.topics.Load()
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for p := range topics[topic] {
			all = append(all, topic+"-"+strconv.Itoa(p))
		}
	}
	configs := keydef.Copies(c.Settings.Originals(), min(maxTasks, len(all)))
	for task, config := range configs {
		var own []string
		for i := task; i < len(all); i += len(configs) {
			own = append(own, all[i])
		}
		config[partitionsSetting], config[indexSetting] = strings.Join(own, ","), strconv.Itoa(task)
	}
	return configs, nil
}

// Stop implements [connectors.Connector].
func (c *Connector) Stop(context.Context) error {
	c.flow.Close()
	return nil
}

// ExactlyOnceSupport implements [connectors.ExactlyOnceSupport].
func (*Connector) ExactlyOnceSupport(config map[string]string) bool {
	return flow.SourceConsumer(config).Get(isolationProperty) == "read_committed"
}

// CanDefineTransactionBoundaries implements [connectors.ExactlyOnceSupport].
func (*Connector) CanDefineTransactionBoundaries(map[string]string) bool { return false }
