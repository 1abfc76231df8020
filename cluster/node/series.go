package node

import (
	"context"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/cluster/inspect"
)

// startSeries samples the tasks of a core and copies the samples of other nodes, until the core closes.
func (n *Node) startSeries(c *Core, inspector *inspect.Inspector) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.sampler.Run(ctx, sampledCore{c, inspector}) })
	if k := c.member; k != nil {
		running.Go(func() {
			n.series.Replicate(ctx, k.peers, k.who.id, func() map[string]string {
				urls := make(map[string]string)
				for _, other := range k.co.OtherNodes() {
					urls[other.ID] = other.URL
				}
				return urls
			})
		})
	}
	c.closers = append(c.closers, func() { cancel(); running.Wait() })
}

// sampledCore implements [series.Node].
type sampledCore struct {
	core      *Core
	inspector *inspect.Inspector
}

func (s sampledCore) FailedLag(ctx context.Context, connector string) *int64 {
	return s.inspector.SampleFailedLag(ctx, connector)
}

func (s sampledCore) Running() map[*stats.Metrics]bool {
	out := make(map[*stats.Metrics]bool)
	for _, t := range s.core.Tasks() {
		out[t.Metrics] = true
	}
	return out
}

func (s sampledCore) Wanted(connector string) (int, time.Time) {
	configs := s.core.Configs()
	return configs.TaskCount(connector), configs.TasksTime(connector)
}
