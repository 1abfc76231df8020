package node

import (
	"context"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/worker"
)

// OpenQueue implements [inspect.Local].
func (h local) OpenQueue(ctx context.Context, name string, config map[string]string) (*deadletter.Queue, error) {
	return h.work.OpenQueue(ctx, name, config)
}

// Replay implements [inspect.Local].
func (h local) Replay(ctx context.Context, want worker.Replay) (worker.Replayed, error) {
	return h.work.Replay(ctx, want)
}
