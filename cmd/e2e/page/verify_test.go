package page

import (
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// TestVerifyTab finds and repairs a row that was edited in the copy.
func TestVerifyTab(t *testing.T) {
	harness.Parallel(t)
	b, server := browsertest.Start(t), dbtest.StartCapture(t, dbtest.KindPostgreSQL)
	target := dbtest.Database(t, dbtest.KindPostgreSQL)
	execute := func(s *dbtest.Server, statement string) int64 {
		result, err := s.Open(t).ExecContext(t.Context(), statement)
		kafkatest.Check(t, err)
		rows, err := result.RowsAffected()
		kafkatest.Check(t, err)
		return rows
	}
	url := func(s *dbtest.Server) string { return "postgres://" + s.User + "@" + s.Addr() + "/" + s.Name }
	execute(server, `CREATE TABLE items (id text PRIMARY KEY, n int); INSERT INTO items VALUES ('<b>', 1), ('a', 2)`)
	w := harness.StartWorker(t, harness.DistributedProps(t, ownBroker(t), "rest.ui.enable", "true",
		"offset.flush.interval.ms", "100"))
	command := harness.RunTroupe(t, []string{"TROUPE_URL=" + w.URL}, "copy", url(server), url(target), "--name", "shop")
	if command.WaitExit(harness.Timeout) != 0 {
		t.Fatal(command.Log())
	}
	execute(target, "UPDATE items SET n = 0 WHERE n = 1")

	b.Open(w.URL + "/ui/#/")
	b.Click("shop-sink")
	b.Click("Verify")
	b.See(".verification", `has not been verified`)
	b.Click("Verify now")
	b.See(".verification", `DIFFERENT\s+2 rows compared[\s\S]*1 changed`)
	b.See(".verified-rows", `id=<b>\s*changed\s*sink\s*Differs in n`)
	inspect(t, b, "")
	b.Size(390, 800)
	b.Click("Repair")
	b.ClickOn("dialog button", `Send the rows`)
	b.See(".verification", `EQUAL\s+2 rows compared[\s\S]*1 repaired`)
	if execute(target, "SELECT FROM items WHERE id = '<b>' AND n = 1") != 1 {
		t.Error("the row is not repaired")
	}
}
