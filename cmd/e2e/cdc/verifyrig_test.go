package cdc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/finding"
)

const confluentSink = "io.confluent.connect.jdbc.JdbcSinkConnector"

// pair is a source and a sink whose copy is verified.
type pair struct {
	t                  *testing.T
	node               *node
	from, to           *database
	name, source, sink string // the prefix of the topics, and the connectors
}

func newPair(t *testing.T, n *node, from, to *database) *pair {
	name := strings.ReplaceAll(harness.Unique("v"), "-", "_")
	return &pair{t, n, from, to, name, name + cluster.CopySourceSuffix, name + cluster.CopySinkSuffix}
}

// fill creates a table in the source, with the ids from 0 to rows-1.
func (p *pair) fill(table string, rows int) {
	p.from.execute("CREATE TABLE "+table+" (id INT PRIMARY KEY, n INT, note TEXT)",
		"INSERT INTO "+table+" SELECT i, i, 'text' FROM "+p.from.series(rows))
}

// copy runs troupe copy with a final verify.
func (p *pair) copy(args ...string) {
	p.t.Helper()
	p.troupe(0, "The copy is equal", append([]string{"copy", p.from.url(), p.to.url(), "--name", p.name, "--verify"},
		args...)...)
}

func withSchemas(settings ...string) map[string]string {
	return harness.With(map[string]string{"key.converter": harness.JSONConverter,
		"value.converter": harness.JSONConverter}, settings...)
}

// capture creates a source for the tables of a PostgreSQL that match a pattern.
func (p *pair) capture(tables string, settings ...string) {
	p.node.Put(p.source, harness.With(withSchemas("connector.class", classes[p.from.kind], "topic.prefix", p.name,
		"database.hostname", "127.0.0.1", "database.port", strconv.Itoa(p.from.server.Port), "database.user", "cdc",
		"database.dbname", p.from.server.Name, "slot.name", p.name, "table.include.list", "public."+tables),
		settings...))
}

// write creates Confluent's sink for a table.
func (p *pair) write(table string, settings ...string) {
	p.node.Put(p.sink, harness.With(withSchemas("connector.class", confluentSink, "topics.regex", p.name+`\..+`,
		"connection.url", p.to.server.URL, "connection.user", p.to.server.User, "table.name.format", table,
		"auto.create", "true", "insert.mode", "upsert", "pk.mode", "record_key", "delete.enabled", "true",
		"transforms", "unwrap", "transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState",
		"transforms.unwrap.delete.tombstone.handling.mode", "tombstone"), settings...))
}

// troupe runs a command, which must exit with code and print text.
func (p *pair) troupe(code int, text string, args ...string) {
	p.t.Helper()
	command := harness.RunTroupe(p.t, []string{"TROUPE_URL=" + p.node.URL}, args...)
	if got := command.WaitExit(2 * harness.Timeout); got != code || !strings.Contains(command.Log(), text) {
		p.t.Fatalf("%q exits with %d, want %d and %q:\n%s", args, got, code, text, command.Log())
	}
}

func (p *pair) path() string { return harness.ConnectorPath(p.sink) + "/verify" }

func (p *pair) last() (run cluster.Verification) {
	p.t.Helper()
	must(p.t, json.Unmarshal([]byte(p.node.Request(200, "GET", p.path()+"?rows=true", nil)), &run))
	return run
}

// expect verifies the copy, which must have exactly these differences: key, result, stage and columns.
func (p *pair) expect(want ...string) cluster.Verification {
	p.t.Helper()
	p.troupe(min(len(want), 1)*2, "", "verify", p.sink)
	run := p.last()
	var got []string
	for _, row := range run.Rows {
		if row.Result != verify.Busy {
			words := append([]string{row.Key, string(row.Result), row.Stage}, row.Columns...)
			got = append(got, strings.Join(words, " "))
		}
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		p.t.Fatalf("verify reports %q, want %q", got, want)
	}
	return run
}

// repair repairs the copy. Without a wait, the tables must then be equal by plain SQL.
func (p *pair) repair(tables ...string) {
	p.t.Helper()
	p.troupe(0, "repaired", "verify", p.sink, "--repair")
	if difference := p.from.differenceTo(p.to, tables...); difference != "" {
		p.t.Fatal(difference)
	}
}

// expectLosses checks the codes of a connector's losses.
func (p *pair) expectLosses(connector string, want ...string) {
	p.t.Helper()
	var all cluster.Findings
	body := p.node.Request(200, "GET", harness.ConnectorPath(connector)+"/findings", nil)
	must(p.t, json.Unmarshal([]byte(body), &all))
	var got []string
	for _, f := range all.Findings {
		if f.Kind == finding.Loss {
			got = append(got, f.Code)
		}
	}
	if slices.Sort(got); !slices.Equal(slices.Compact(got), want) {
		p.t.Fatalf("%s has the losses %q, want %q: %s", connector, got, want, body)
	}
}

// awaitMetric waits until a line of troupe_verify_rows for the sink has a result and a value.
func (p *pair) awaitMetric(result verify.Result, value int) {
	p.t.Helper()
	harness.Eventually(p.t, func() string {
		lines := p.node.Metrics(fmt.Sprintf("troupe_verify_rows{connector=%q,result=%q", p.sink, result))
		found := strings.Contains(strings.Join(lines, "\n")+"\n", fmt.Sprintln("}", value))
		return unless(found, fmt.Sprint("the metrics are ", lines))
	})
}
