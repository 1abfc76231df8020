package mongodb

import (
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestGuide runs the guide's commands as they are written.
func TestGuide(t *testing.T) {
	tier.Proof(t)
	db := mongotest.Open(t, dbtest.Start(t, dbtest.KindMongoDB).URL, "shop")
	r := &rig{t: t, db: db.In("archive"), props: harness.DistributedProps(t, harness.EmbeddedBroker(t))}
	r.start()
	g := guide.Open(t, "mongodb.md", "TROUPE_URL", r.URL, "MONGO_SOURCE", db.URI, "MONGO_TARGET", db.URI)
	db.Insert("orders", "1", "2")
	g.Run("mongo-orders")
	g.Run("mongo-archive")
	r.count("orders", 2)
	db.Insert("orders", "3")
	r.count("orders", 3)
	g.Run("completed")
	r.db.Run(`{"drop": "orders"}`)
	g.Run("snapshot")
	r.count("orders", 3)
	g.Run("deleted")
	r.Request(404, "GET", "/connectors/mongo-orders", nil)
	r.Request(404, "GET", "/connectors/mongo-archive", nil)
}
