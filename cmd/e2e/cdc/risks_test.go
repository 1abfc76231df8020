package cdc

import (
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// TestRiskInEveryTool checks that validation, the diagnosis and the doctor report a table whose changes the log lacks.
func TestRiskInEveryTool(t *testing.T) {
	harness.Parallel(t)
	db, n := startDatabase(t, dbtest.KindPostgreSQL), startNode(t, false)
	p := newPipeline(db, n, 1)
	table := db.qualified(p.tables[1])
	check := func() string {
		return n.Request(200, "POST", "/config/check", harness.With(p.config, "name", p.name))
	}
	if got := check(); strings.Contains(got, `"finding"`) {
		t.Errorf("validation reports a risk of ordinary tables: %s", got)
	}
	db.execute("ALTER TABLE " + table + " SET UNLOGGED")
	if got := check(); !strings.Contains(got, `"finding"`) || !strings.Contains(got, table) {
		t.Errorf("validation does not report the risk: %s", got)
	}
	p.put()
	harness.Eventually(t, func() string {
		got := n.Request(200, "GET", harness.ConnectorPath(p.name)+"/explain", nil)
		if !strings.Contains(got, `"kind":"risk","code":"changes_not_captured"`) ||
			!strings.Contains(got, `"health":"RUNNING"`) {
			return got
		}
		return ""
	})
	doctor := harness.RunTroupe(t, nil, "doctor", "takeover", harness.WriteProps(t, n.props))
	doctor.WaitExit(harness.Timeout)
	if out := doctor.Log(); !strings.Contains(strings.ToLower(out), "unlogged") {
		t.Errorf("the doctor does not report the risk:\n%s", out)
	}
}
