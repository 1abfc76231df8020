package node

import (
	"log/slog"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
)

// TestShrinkRegistry: the processes that a system starts with can still be found.
func TestShrinkRegistry(t *testing.T) {
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	defer system.Shutdown()
	shrinkRegistry(system)
	for _, id := range []string{"deadletter", "eventstream"} {
		if _, ok := system.ProcessRegistry.GetLocal(id); !ok {
			t.Errorf("the process %s is lost", id)
		}
	}
}
