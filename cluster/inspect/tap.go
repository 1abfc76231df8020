package inspect

import (
	"context"

	"github.com/troupeio/troupe/cluster"
)

// Tap implements [cluster.Watcher]. For a forwarded request it returns only the samples of this node's tasks.
func (in *Inspector) Tap(ctx context.Context, name string) (*cluster.Tapped, error) {
	out := &cluster.Tapped{Samples: in.o.Local.Tap(ctx, name), Silent: []string{}}
	if cluster.Forwarded(ctx) {
		return out, nil
	}
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	if !in.o.Configs.Snapshot().Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	out.Silent = in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		theirs, err := in.o.Peers.Tap(ctx, url, name)
		return func() { out.Samples = append(out.Samples, theirs.Samples...) }, err
	})
	return out, nil
}
