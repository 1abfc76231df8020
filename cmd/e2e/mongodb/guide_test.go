package mongodb

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/golden"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestGuide runs the guide's commands as they are written.
func TestGuide(t *testing.T) {
	tier.Proof(t)
	db := mongotest.Open(t, dbtest.Start(t, dbtest.KindMongoDB).URL, "shop")
	page, err := os.ReadFile(filepath.Join(golden.ModuleRoot(), "docs", "guides", "mongodb.md"))
	db.Must(page, err)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	r := &rig{t: t, db: db.In("archive"), props: harness.DistributedProps(t, harness.EmbeddedBroker(t))}
	r.start()
	next := func(want string) {
		t.Helper()
		shell := exec.CommandContext(harness.Context(t), "bash", "-ec", `troupe() { "$PROGRAM" "$@"; }; `+blocks[0][1])
		shell.Env = append(os.Environ(), "PROGRAM="+harness.Program(t), "TROUPE_URL="+r.URL, "MONGO_SOURCE="+db.URI,
			"MONGO_TARGET="+db.URI)
		out, err := shell.CombinedOutput()
		if t.Logf("%s", out); err != nil || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want the output %q", blocks[0][1], err, want)
		}
		blocks = blocks[1:]
	}
	db.Insert("orders", "1", "2")
	next("mongo-orders")
	next("mongo-archive")
	r.count("orders", 2)
	db.Insert("orders", "3")
	r.count("orders", 3)
	next("completed")
	r.db.Run(`{"drop": "orders"}`)
	next("snapshot")
	r.count("orders", 3)
	if next("deleted"); len(blocks) > 0 {
		t.Errorf("the guide has %d more blocks", len(blocks))
	}
}
