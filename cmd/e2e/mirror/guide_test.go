package mirror

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestGuide runs the guide's commands as they are written, with the broker of troupe dev as the target.
func TestGuide(t *testing.T) {
	tier.Proof(t)
	f := &flow{t: t, name: "move", source: newSide(t, startBroker(t).Addr(), "orders"),
		target: newSide(t, harness.EmbeddedBroker(t), "orders")}
	f.node = &node{Worker: harness.StartWorker(t,
		harness.DistributedProps(t, f.target.addr, "offset.flush.interval.ms", "1000"))}
	harness.CreateTopic(t, f.source.addr, "orders", 1)
	f.source.transact(kgo.TryCommit, kgo.TryAbort)
	f.source.produce(100)
	f.source.commit("billing", 72)
	g := guide.Open(t, "move-cluster.md", "TROUPE_URL", f.URL, "OLD_KAFKA", f.source.addr, "NEW_KAFKA", f.target.addr)
	g.Run()
	f.compare()
	g.Await()
	g.Run()
	f.target.waitCommitted("billing", 60)
	g.Run()
	f.Request(404, "GET", "/connectors/move", nil)
}
