package inspect

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
)

// answerTime is how long other nodes may take to report.
const answerTime = 2 * time.Second

// OwnReports implements [cluster.Watcher].
func (in *Inspector) OwnReports(ctx context.Context, connector string) ([]cluster.TaskReport, error) {
	out := in.o.Local.Reports(connector)
	for i := range out {
		out[i].Node, out[i].Worker = in.o.Node, in.o.WorkerID
	}
	return out, nil
}

// Reports implements [cluster.Watcher].
func (in *Inspector) Reports(ctx context.Context,
	connector string) (out []cluster.TaskReport, silent []string, err error) {
	if out, err = in.OwnReports(ctx, connector); err != nil {
		return nil, nil, err
	}
	silent = in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		theirs, err := in.o.Peers.Reports(ctx, url, connector)
		return func() { out = append(out, theirs...) }, err
	})
	slices.SortFunc(out, func(a, b cluster.TaskReport) int {
		return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Task, b.Task))
	})
	return out, silent, nil
}

// askOthers asks all other nodes at once, and returns those that don't answer in time. It calls
// keep for each answer, one at a time.
func (in *Inspector) askOthers(ctx context.Context,
	ask func(ctx context.Context, url string) (keep func(), err error)) []string {
	silent := []string{}
	if in.o.Cluster == nil {
		return silent
	}
	request := ctx
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, p := range in.o.Cluster.OtherNodes() {
		wg.Go(func() {
			keep, err := ask(ctx, p.URL)
			if request.Err() == nil {
				in.ownLinks.note(in.o.Node, p, err)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				in.o.Log.Debug("another node does not tell of its tasks", "node", p.ID, "err", err)
				silent = append(silent, p.ID)
				return
			}
			keep()
		})
	}
	wg.Wait()
	slices.Sort(silent)
	return silent
}

// instantOf reads a time: that of earliest is the first there is, that of latest zero.
func instantOf(at string) (time.Time, error) {
	switch at {
	case "", "latest":
		return time.Time{}, nil
	case "earliest":
		return time.UnixMilli(0), nil
	}
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return t, cluster.Errorf(400, "at is %q; earliest, latest or a time such as 2026-12-18T03:00:00Z is expected", at)
	}
	return t, nil
}

// configOf returns the configuration of a connector, resolved.
func (in *Inspector) configOf(ctx context.Context, name string) (map[string]string, error) {
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	s := in.o.Configs.Snapshot()
	if !s.Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	config, _, err := in.o.Plugins.Resolver.Resolve(ctx, s.Config(name))
	if err != nil {
		return nil, err
	}
	return config, nil
}

// Lag implements [cluster.Watcher].
func (in *Inspector) Lag(ctx context.Context, name, at string) (out cluster.ConnectorLag, err error) {
	config, err := in.configOf(ctx, name)
	if err != nil {
		return out, err
	}
	when, err := instantOf(at)
	if err != nil {
		return out, err
	}
	out.Type = in.o.Plugins.Kind(config)
	switch connectors.Kind(out.Type) {
	case connectors.SourceKind:
		reports, _, err := in.Reports(ctx, name)
		if err != nil {
			return out, err
		}
		for _, r := range reports {
			if r.NewestSeconds != nil && (out.Newest == nil || *r.NewestSeconds < *out.Newest) {
				out.Newest = r.NewestSeconds
			}
		}
	case connectors.SinkKind:
		offs, err := in.o.Herder.SinkOffsets(ctx, name, config)
		if err != nil {
			return out, err
		}
		committed := make(map[connectors.TopicPartition]int64, len(offs))
		for _, o := range offs {
			committed[o.Partition] = o.Offset
		}
		if out.Partitions, err = in.o.Local.Behind(ctx, name, config, committed); err != nil {
			return out, cluster.Errorf(500, "Failed to find out where the topics of connector %s end: %v", name,
				in.o.Plugins.HideSecrets(err))
		}
		if at != "" {
			if err := in.o.Local.At(ctx, name, config, out.Partitions, when); err != nil {
				return out, cluster.Errorf(500, "Failed to find out where the topics of connector %s were then: %v",
					name, in.o.Plugins.HideSecrets(err))
			}
		}
	}
	return out, nil
}
