package inspect

import (
	"context"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
)

// Revisions implements [cluster.Watcher].
func (in *Inspector) Revisions(ctx context.Context, name string) ([]store.Revision, error) {
	if in.o.Revisions == nil {
		return nil, cluster.Errorf(503, "This worker keeps no configuration history: config.history.enable is false")
	}
	in.o.Herder.CatchUp(ctx)
	list, err := in.o.Revisions.Of(ctx, name)
	switch {
	case err != nil:
		return nil, cluster.Errorf(503, "The configuration history is unavailable: %v", in.o.Plugins.HideSecrets(err))
	case len(list) == 0:
		return nil, cluster.Errorf(404, "Connector %s has no configuration history", name)
	}
	return list, nil
}
