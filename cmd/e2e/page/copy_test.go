package page

import (
	"path/filepath"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// checkCopyForm copies one table of a server to SQLite. The node is not the leader, so it forwards the start.
func checkCopyForm(t *testing.T, b *browsertest.Browser, n *harness.Node, server *dbtest.Server) {
	b.Open(n.URL + "/ui/#/")
	b.Click("Copy a database")
	b.Type("Source URL", "postgres://"+server.User+"@"+server.Addr()+"/"+server.Name)
	b.Type("Target URL", "sqlite:"+filepath.Join(t.TempDir(), "reports.db"))
	b.Type("Name", "reports")
	b.Click("Check")
	b.See("output", `Both servers pass`)
	b.ClickOn(".table-picker label", `public\.orders`)
	inspect(t, b, "")
	b.Click("Start copy")
	b.See(".pipeline", `reports-source[\s\S]*reports-sink`)
	b.See("tbody", `^\s*public\.items\s*(Writing|Following)[\s\d]*$`)
	inspect(t, b, "")
	b.Open(n.URL + "/ui/#/")
	b.See(".copies", `reports[\s\S]*→.*reports\.db`)
	inspect(t, b, "")
}
