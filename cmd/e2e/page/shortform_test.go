package page

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// checkCaptureForm finds the PostgreSQL plugin, and captures a table with the short form alone.
func checkCaptureForm(t *testing.T, b *browsertest.Browser, c *harness.Cluster, server *dbtest.Server) {
	if _, err := server.Open(t).ExecContext(t.Context(), `
		CREATE TABLE "my notes" (id int PRIMARY KEY, note text DEFAULT 'none', amount numeric(5, 2));
		INSERT INTO "my notes" VALUES (1, NULL, 'NaN')`); err != nil {
		t.Fatal(err)
	}
	url := c.Follower().URL
	b.Open(url + "/ui/#/new")
	for _, search := range [][2]string{{"cdc", "MySql"}, {"bucket", "S3Sink"}, {"webhook", "HttpSink"},
		{"postgres change data", "Postgres"}} {
		b.Type("Find a plugin", search[0])
		b.See("main", `^(?!.*CsvSink).*`+search[1])
	}
	b.Click("Postgres")
	b.See(".form .panel", `^Settings\s+name\s*required.*database.hostname\s*required.*slot.name\s*required`)
	b.See(".changes", `troupe\.snapshot\.new\.tables`)
	b.Click("Advanced")
	b.See(".form", `^(?!.*(It has no effect\.|database.include.list|_ADVANCED)).*heartbeat.interval.ms`)
	b.Click("Advanced")
	b.Click("Choose tables")
	b.See(".picker", "database.hostname")
	b.Refused()
	for name, value := range map[string]string{"database.hostname": "127.0.0.1", "database.user": server.User,
		"database.port": strconv.Itoa(server.Port), "database.dbname": server.Name} {
		b.Type(name, value)
	}
	b.Click("Choose tables")
	b.See(".choices", `^public.items\s+public.my notes\s+public.orders$`)
	b.ClickOn(".choices label", "my notes")
	for _, name := range []string{"name", "topic.prefix", "slot.name", "publication.name"} {
		b.Type(name, "notes")
	}
	inspect(t, b, "")
	b.Click("Create")
	b.See("output", "Created")
	if got := harness.TopicValues(t, c.Addr, "notes.public.my_notes", 1)[0]; !strings.Contains(got, "NaN") ||
		strings.Contains(got, "none") {
		t.Errorf("the row arrived as %s", got)
	}
}

// checkTemplates prints the template of every connector class.
func checkTemplates(t *testing.T, url string) {
	for class := range strings.FieldsSeq(command(t, url, 0, "Sink", "plugins", "-o", "name")) {
		text := command(t, url, 0, `# Required\. `, "new", class)
		if strings.Count(text, "\n") > 80 || strings.Contains(text, "no effect") || strings.Contains(text, "[hidden]") {
			t.Errorf("the template of %s is\n%s", class, text)
		}
	}
	all := command(t, url, 0, `(?ms)^slot.name: "".*^troupe.snapshot.new.tables: "true".*^# heartbeat.interval.ms`,
		"new", "PostgresConnector", "--all")
	if inert := regexp.MustCompile(`notification.http.url|database.include.list`).FindString(all); inert != "" {
		t.Errorf("the full template has %s", inert)
	}
}
