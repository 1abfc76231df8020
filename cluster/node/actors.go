package node

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"
)

// shrinkRegistry has a new actor system keep its actors in one map of 32 shards. Its own 1,024
// such maps take 2.3 MB, and are most of the objects that a collection of a small heap visits.
func shrinkRegistry(system *actor.ActorSystem) {
	pids := system.ProcessRegistry.LocalPIDs
	one := slices.Clone(pids.LocalPIDs[:1])
	for _, m := range pids.LocalPIDs[1:] {
		m.IterCb(one[0].Set)
	}
	pids.LocalPIDs = one
}
