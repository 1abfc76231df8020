package page

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// TestSnapshots controls the snapshots of a PostgreSQL connector from the web UI and the command line, through the
// node that does not run its task.
func TestSnapshots(t *testing.T) {
	harness.Parallel(t)
	b, server := browsertest.Start(t), dbtest.StartCapture(t, dbtest.KindPostgreSQL)
	if _, err := server.Open(t).ExecContext(t.Context(), `
		CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders SELECT generate_series(1, 100000);
		CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items SELECT generate_series(1, 10); ANALYZE`); err != nil {
		t.Fatal(err)
	}
	c := &harness.Cluster{T: t, Addr: ownBroker(t), Group: "capture"}
	for range 2 { // only a signal can cause a commit within the test
		c.Add("rest.ui.enable", "true", "rebalance.settle.ms", "3600000", "offset.flush.interval.ms", "3600000").Launch()
	}
	for _, n := range c.Nodes {
		n.WaitReady()
	}
	c.WaitFormed()
	c.Nodes[0].Put("shop", map[string]string{"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
		"topic.prefix": "shop", "database.hostname": "127.0.0.1", "database.port": strconv.Itoa(server.Port),
		"database.user": server.User, "database.dbname": server.Name, "snapshot.mode": "no_data",
		"incremental.snapshot.chunk.size": "10", "throttle.records.per.second": "100"})
	c.Nodes[0].WaitState("shop", "RUNNING RUNNING")
	other := c.Nodes[slices.IndexFunc(c.Nodes, func(n *harness.Node) bool {
		return !strings.Contains(n.Request(200, "GET", "/cluster/tasks", nil), "shop")
	})]
	try := func(code int, want string, args ...string) string {
		p := harness.RunTroupe(t, []string{"TROUPE_URL=" + other.URL}, args...)
		if got := p.WaitExit(harness.Timeout); got != code || !regexp.MustCompile(want).MatchString(p.Log()) {
			return fmt.Sprintf("troupe %q exits with %d, want %d and %s:\n%s", args, got, code, want, p.Log())
		}
		return ""
	}
	run := func(code int, want string, args ...string) {
		t.Helper()
		if problem := try(code, want, args...); problem != "" {
			t.Fatal(problem)
		}
	}
	await := func(want string, args ...string) {
		harness.Eventually(t, func() string { return try(0, want, args...) })
	}

	await(`no snapshot`, "snapshot", "shop")
	run(1, `no captured table matches`, "snapshot", "start", "shop", "public.missing")
	run(0, `public\.items`, "snapshot", "start", "shop", "public.items", "--where", "id > 7")
	await(`incremental +completed .* 1/1 +3 `, "snapshot", "shop")
	run(0, `public\.items`, "snapshot", "start", "shop", "public.items", "--blocking", "--where", "id < 3")
	await(`blocking +completed .* 1/1 +2 `, "snapshot", "shop")
	harness.TopicValues(t, c.Addr, "shop.public.items", 5)

	b.Open(other.URL + "/ui/#/c/shop/")
	b.See(".capture", `Replication slot debezium retains .* of WAL`)
	b.Type("Tables", "public.orders")
	b.Click("Start snapshot")
	b.See(".capture", `incremental snapshot is running: 0 of 1 table, [\d,]+ of about 100,000 rows`)
	offsets := other.Request(200, "GET", "/connectors/shop/offsets", nil)
	if !strings.Contains(offsets, "public.orders") {
		t.Errorf("the request is not in the stored offset: %s", offsets)
	}
	b.Click("Pause snapshot")
	b.See(".capture", `incremental snapshot is paused`)
	inspect(t, b, "")
	if got := other.Metrics("troupe_cdc_snapshot_tables"); len(got) != 1 || !strings.HasSuffix(got[0], "} 1") {
		t.Errorf("the metrics have %q", got)
	}
	run(0, ``, "snapshot", "resume", "shop")
	b.See(".capture", `incremental snapshot is running`)
	b.Confirm("Stop snapshot", true)
	b.See(".capture", `incremental snapshot was stopped`)

	run(0, `STOPPED`, "stop", "shop")
	run(1, `is stopped\. Resume it first`, "snapshot", "pause", "shop")
	await(`Replication slot debezium retains .* of WAL`, "why", "shop")

	b.Click("Delete")
	b.See("dialog", `replication slot debezium stays in the database`)
	b.ClickOn("dialog label", `Also drop the replication slot`)
	b.ClickOn("dialog button", `Delete connector`)
	b.Until(`location.hash == '#/'`)
	b.Refused() // requests about the connector may have followed its deletion
	var slots int
	err := server.Open(t).QueryRowContext(t.Context(), "SELECT count(*) FROM pg_replication_slots").Scan(&slots)
	if err != nil || slots != 0 {
		t.Errorf("the cleanup left %d slots, %v", slots, err)
	}

	checkCopyForm(t, b, c.Follower(), server)
	checkCaptureForm(t, b, c, server)
}
