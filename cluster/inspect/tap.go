package inspect

import (
	"context"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// Tap implements [cluster.Watcher]. For a forwarded request it returns only the samples of this node's tasks.
func (in *Inspector) Tap(ctx context.Context, name string, unmask bool) (*cluster.Tapped, error) {
	out := &cluster.Tapped{Samples: in.o.Local.Tap(ctx, name, unmask), Silent: []string{}}
	if cluster.Forwarded(ctx) {
		return out, nil
	}
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	if !in.o.Configs.Snapshot().Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	config, _ := in.o.Plugins.Resolver.Known(in.o.Configs.Snapshot().Config(name))
	out.Masked = !unmask && !commonconfig.Parse(config).TapText
	out.Silent = in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		theirs, err := in.o.Peers.Tap(ctx, url, name, unmask)
		return func() { out.Samples = append(out.Samples, theirs.Samples...) }, err
	})
	return out, nil
}
