package inspect

import (
	"context"

	"github.com/troupeio/troupe/cluster"
)

// Events implements [cluster.Watcher].
func (in *Inspector) Events(ctx context.Context, name string) ([]cluster.Event, error) {
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	out := in.o.History.Of(name)
	if out == nil && !in.o.Configs.Snapshot().Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	return out, nil
}

// Follow implements [cluster.Watcher].
func (in *Inspector) Follow(ctx context.Context) (<-chan *cluster.Event, func(), error) {
	events, stop := in.o.History.Follow()
	return events, stop, nil
}
