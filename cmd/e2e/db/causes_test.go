package db

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestCausesOfDatabases breaks the login, the secret and the table of running connectors. The first line of each
// trace begins with the cause.
func TestCausesOfDatabases(t *testing.T) {
	harness.Parallel(t)
	server, addr, dir := dbtest.Database(t, dbtest.KindPostgreSQL), harness.EmbeddedBroker(t), t.TempDir()
	db, user, secrets := server.Open(t), server.Name+"_user", filepath.Join(dir, "secrets")
	execute := func(statement string) {
		t.Helper()
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	keep := func(text string) {
		t.Helper()
		if err := os.WriteFile(secrets, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	execute("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1); CREATE TABLE copy (id int)")
	execute("CREATE ROLE " + user + " LOGIN; GRANT SELECT ON orders TO " + user)
	t.Cleanup(func() { execute("DROP OWNED BY " + user + "; DROP ROLE " + user) })
	keep("user=" + user)
	w := harness.Launch(t, "standalone", harness.With(
		kafkatest.ConnectWorkerProperties(addr, "", dir, tcptest.FreePort(t), true), "config.providers", "file",
		"config.providers.file.class", "org.apache.kafka.common.config.provider.FileConfigProvider"))
	w.WaitReady()
	prefix := harness.Unique("causes")
	common := map[string]string{"connection.url": server.URL, "value.converter": harness.JSONConverter}
	source := harness.With(common, "name", "in", "connector.class", "JdbcSource", "connection.user",
		"${file:"+secrets+":user}", "mode", "incrementing", "incrementing.column.name", "id", "topic.prefix", prefix,
		"table.whitelist", "orders", "poll.interval.ms", "50", "connection.attempts", "1000", "connection.backoff.ms",
		"100")
	w.Put("in", source)
	w.Put("out", harness.With(common, "name", "out", "connector.class", "JdbcSink", "connection.user", server.User,
		"topics", prefix+"orders", "table.name.format", "copy", "max.retries", "0"))
	copied := func(want int) {
		t.Helper()
		harness.Eventually(t, func() string {
			var n int
			if err := db.QueryRow("SELECT count(*) FROM copy").Scan(&n); err != nil || n != want {
				return "the rows are not copied: " + w.Status("in").Traces() + w.Status("out").Traces()
			}
			return ""
		})
	}
	traced := func(text string) {
		t.Helper()
		harness.Eventually(t, func() string {
			if traces := w.Status("in").Traces(); !strings.Contains(traces, text) {
				return "the source's traces are " + traces
			}
			return ""
		})
	}
	copied(1)

	execute("ALTER ROLE " + user + " NOLOGIN")
	execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '" + user + "'")
	traced(fmt.Sprintf("Waiting: PostgreSQL at 127.0.0.1:%d refuses the login: role ", server.Port))
	execute("ALTER ROLE " + user + " LOGIN; INSERT INTO orders VALUES (2)")
	copied(2)

	execute("ALTER TABLE copy RENAME TO renamed; INSERT INTO orders VALUES (3)")
	w.WaitTrace("out", "RUNNING FAILED", "does not exist", "\nCreate the table or restore its name",
		"table.name.format")
	execute("ALTER TABLE renamed RENAME TO copy")
	w.Request(204, "POST", "/connectors/out/tasks/0/restart", nil)
	copied(3)

	keep("login=" + user)
	reference := "connection.user has the unresolved reference ${file:" + secrets + ":user}, because "
	var check cluster.ConfigCheck
	if err := json.Unmarshal([]byte(w.Request(200, "POST", "/config/check", source)), &check); err != nil ||
		len(check.Errors) == 0 || !strings.HasPrefix(check.Errors[0].Message, reference) {
		t.Errorf("the check is %+v, %v", check, err)
	}
	if refusal := w.Request(400, "PUT", "/connectors/in/config", source); !strings.Contains(refusal,
		`error(s):\n`+reference) {
		t.Errorf("the refusal is %s", refusal)
	}
	w.Request(204, "POST", "/connectors/in/tasks/0/restart", nil)
	traced("Waiting: " + reference)
	w.Request(202, "POST", "/connectors/in/restart?includeTasks=true", nil)
	traced("Exception: " + reference)
	w.Shutdown()
}
