package cdc

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestVerifyChains verifies through converters and transforms, and between the other kinds of connectors.
func TestVerifyChains(t *testing.T) {
	tier.Proof(t)
	n, from := startNode(t, false), startDatabase(t, dbtest.KindPostgreSQL, "max_replication_slots=20")
	for table, test := range map[string]func(*pair, string){"transformed": verifyTransformed, "avro": verifyAvro,
		"merged": verifyMerged, "collated": verifyCollated, "polled": verifyPolled,
		"opensearch": verifyIndexed, "elasticsearch": verifyIndexed, "refused": verifyRefused} {
		t.Run(table, func(t *testing.T) {
			own, source := *n, *from
			own.Worker, source.t = n.For(t), t
			p := newPair(t, &own, &source, sharedDatabase(t, dbtest.KindMariaDB))
			p.fill(table, 30)
			test(p, table)
			p.troupe(0, "", "delete", p.name+"*")
		})
	}
}

func verifyTransformed(p *pair, table string) {
	p.capture(table, "transforms", "route", "transforms.route.type", "RegexRouter", "transforms.route.regex", ".+",
		"transforms.route.replacement", p.name+".routed", "column.mask.with.3.chars", "public."+table+".note")
	p.write(table, "transforms", "unwrap,filter,time,rename", "transforms.unwrap.add.fields", "op,source.ts_ms,lsn",
		"transforms.filter.type", "io.confluent.connect.transforms.Filter$Value",
		"transforms.filter.filter.condition", "$[?(@.n == 7)]", "transforms.filter.filter.type", "exclude",
		"transforms.filter.missing.or.null.behavior", "include",
		"transforms.time.type", "org.apache.kafka.connect.transforms.InsertField$Value",
		"transforms.time.timestamp.field", "at", "transforms.time.offset.field", "position",
		"transforms.rename.type", "org.apache.kafka.connect.transforms.ReplaceField$Value",
		"transforms.rename.renames", "n:amount")
	target := p.expect().Targets[0]
	if ignored := slices.Sorted(slices.Values(target.Ignored)); target.Counts[verify.Filtered] != 1 ||
		!slices.Equal(ignored, []string{"__lsn", "__op", "__source_ts_ms", "at", "position"}) {
		p.t.Errorf("the result is %+v", target)
	}
	p.from.execute("UPDATE "+table+" SET n = 7 WHERE id = 1", "UPDATE "+table+" SET n = 0 WHERE id = 2")
	p.to.execute("UPDATE " + table + " SET amount = 0, note = 'text' WHERE id = 3")
	p.expect("id=1 extra sink", "id=3 changed sink amount note")
	p.troupe(0, "", "set", p.sink, "troupe.verify.ignore.columns=note", "--no-wait")
	p.expect("id=1 extra sink", "id=3 changed sink amount")
	p.troupe(2, "a transform filters it", "verify", p.sink, "--repair")
	if p.to.number("SELECT amount FROM "+table+" WHERE note = '***' AND id = 3") != 3 {
		p.t.Error("the row is not repaired")
	}
}

// verifyAvro starts without a snapshot, so that no schema, topic or table exists until the repair.
func verifyAvro(p *pair, table string) {
	handler, err := devregistry.New("")
	must(p.t, err)
	var registered atomic.Int64
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/versions") {
			registered.Add(1)
		}
		handler.ServeHTTP(w, r)
	}))
	p.t.Cleanup(registry.Close)
	var avro []string
	for _, side := range []string{"key.converter", "value.converter"} {
		avro = append(avro, side, "io.confluent.connect.avro.AvroConverter", side+".schema.registry.url", registry.URL)
	}
	p.capture(table, append(avro, "snapshot.mode", "no_data")...)
	p.write(table, avro...)
	if p.troupe(2, "30 missing", "verify", p.sink); registered.Load() > 0 || len(p.to.tables()) > 0 {
		p.t.Errorf("verify has registered %d schemas, and created the tables %q", registered.Load(), p.to.tables())
	}
	p.repair(table)
	p.expectLosses(p.sink)
	p.to.execute("UPDATE " + table + " SET n = 0 WHERE id = 1")
	p.expect("id=1 changed sink n")
}

func (p *pair) addSibling(table string) {
	p.fill(table+"2", 30)
	p.from.execute("UPDATE " + table + "2 SET id = id + 100")
	p.capture(table + "2?")
}

func verifyMerged(p *pair, table string) {
	p.addSibling(table)
	p.write(table)
	p.troupe(0, "60 rows compared", "verify", p.sink, "--table", table+"2")
	p.from.execute("INSERT INTO " + table + "2 VALUES (1, 1, 'text')")
	p.expect("id=1 collision ", "id=1 collision ")
}

func verifyCollated(p *pair, table string) {
	p.from.execute("ALTER TABLE "+table+" ALTER id TYPE text USING chr(97 + id % 5) || id",
		"INSERT INTO "+table+" VALUES ('Z', 0, ''), ('_', 0, ''), ('é', 0, '')")
	p.to.execute("CREATE TABLE " + table + " (id VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n INT, note TEXT)")
	p.capture(table)
	p.write(table)
	p.expect()
	p.from.execute("INSERT INTO " + table + " VALUES ('z', 1, '')")
	p.troupe(2, "2 collision.", "verify", p.sink)
}

// verifyPolled lets scheduled runs find the update that an incrementing JDBC source misses.
func verifyPolled(p *pair, table string) {
	p.node.Put(p.source, withSchemas("connector.class", "io.confluent.connect.jdbc.JdbcSourceConnector",
		"connection.url", p.from.server.URL, "connection.user", "cdc", "table.whitelist", table, "mode", "incrementing",
		"incrementing.column.name", "id", "topic.prefix", p.name+".", "poll.interval.ms", "200"))
	p.write(table, "transforms", "", "pk.mode", "record_value", "pk.fields", "id", "delete.enabled", "false",
		"troupe.verify.interval.ms", "1000")
	p.awaitMetric(verify.Equal, 30)
	p.from.execute("UPDATE " + table + " SET n = 0 WHERE id = 1")
	p.awaitMetric(verify.Changed, 1)
	p.expect("id=1 changed source n")
	p.expectLosses(p.sink, finding.CopyDiffers)
	p.repair(table)
	p.from.execute("DELETE FROM " + table + " WHERE id = 2")
	p.troupe(0, "1 kept", "verify", p.sink)
}

// verifyIndexed writes to the server that the table is named after. Only the snapshot has the generated column.
func verifyIndexed(p *pair, table string) {
	search := searchtest.Shared(p.t, searchtest.Kind(table))
	p.from.execute("ALTER TABLE " + table + " ADD twice int GENERATED ALWAYS AS (2 * n) STORED")
	index := search.Name(p.t)
	search.Do(p.t, "PUT", "/"+index, "") // a search fails while an index is being created
	plain := []string{"key.converter.schemas.enable", "false", "value.converter.schemas.enable", "false"}
	p.capture(table, append(plain, "transforms", "unwrap,key,route",
		"transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState",
		"transforms.unwrap.delete.tombstone.handling.mode", "tombstone",
		"transforms.key.type", "org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.key.field", "id",
		"transforms.route.type", "RegexRouter", "transforms.route.regex", ".+",
		"transforms.route.replacement", index)...)
	sink := withSchemas(append(plain, "topics", index, "connection.url", search.URL, "schema.ignore", "true",
		"connector.class", "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		"behavior.on.null.values", "delete")...)
	p.node.Put(p.sink, sink)
	harness.Eventually(p.t, func() string { return unless(len(search.Documents(p.t, index)) == 30, "no documents") })
	p.from.execute("UPDATE " + table + " SET n = -n WHERE id < 3")
	p.expect()
	want := search.Documents(p.t, index)
	search.Do(p.t, "POST", "/"+index+"/_update/1", `{"doc": {"n": 0}}`)
	search.Do(p.t, "DELETE", "/"+index+"/_doc/2", "")
	search.Do(p.t, "PUT", "/"+index+"/_doc/99?refresh=true", `{}`)
	search.Do(p.t, "POST", "/"+index+"/_update/3", `{"doc": {"twice": 0}}`)
	p.expect("id=1 changed sink n", "id=2 missing sink", "id=3 changed sink twice", "id=99 extra sink")
	p.repair()
	got := search.Documents(p.t, index)
	if len(got) != len(want) || string(got["1"].Source)+string(got["2"].Source) !=
		string(want["1"].Source)+string(want["2"].Source) {
		p.t.Errorf("the index has %v", got)
	}

	alias := index + "-alias"
	search.Do(p.t, "PUT", "/"+index+"/_alias/"+alias, "")
	client := harness.KafkaClient(p.t, p.node.kafka, kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(50))
	must(p.t, client.ProduceSync(p.t.Context(), &kgo.Record{Topic: alias, Key: []byte("77"), Value: []byte("{}")}).
		FirstErr())
	p.node.Put(p.sink+"2", harness.With(sink, "topics", alias))
	harness.Eventually(p.t, func() string { return unless(len(search.Documents(p.t, index)) == 31, "no new document") })
	p.troupe(0, "another sink also writes", "verify", p.sink, "--repair")
}

func verifyRefused(p *pair, table string) {
	p.write(table)
	p.troupe(1, "no source connector", "verify", p.sink)
	p.from.execute("CREATE TABLE " + table + "2 (line text)")
	p.capture(table + "2?")
	p.troupe(1, table+"2 cannot be verified", "verify", p.sink)
	p.troupe(0, "is equal", "verify", p.sink, "--table", table)
	p.write("${topic}", "transforms", "unwrap,day", "transforms.day.type", "TimestampRouter",
		"transforms.day.topic.format", "day${timestamp}")
	p.troupe(1, "its target depends on a record's time", "verify", p.sink)
	p.write(table, "pk.mode", "kafka", "delete.enabled", "false")
	p.troupe(1, "pk.mode", "verify", p.sink)
}

// TestVerifyJarTransforms has a Java transform in both connectors, and a topic that does not exist.
func TestVerifyJarTransforms(t *testing.T) {
	tier.Proof(t)
	n := startNodeWith(t, harness.PluginProps(t, kafkatest.Shared(t).Addr(), harness.NumbersPlugin(t)), false)
	p := newPair(t, n, startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, dbtest.KindMySQL))
	p.fill("items", 30)
	chain := []string{"transforms", "unwrap,java", "transforms.java.type", "troupe.test.Suffix",
		"transforms.java.field", "note", "transforms.java.add", "!",
		"transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState",
		"transforms.unwrap.delete.tombstone.handling.mode", "tombstone"}
	p.capture("items", chain...)
	p.write("items", append(chain, "transforms", "java", "consumer.override.allow.auto.create.topics", "false",
		"topics.regex", "", "topics", p.name+".public.items,"+p.name+".absent")...)
	p.expect()
	p.to.execute("UPDATE items SET note = 'text!' WHERE id = 1", "UPDATE items SET id = 99 WHERE id = 2")
	p.expect("id=1 changed sink note", "id=2 missing sink", "id=99 extra sink")
	if p.repair(); p.to.number("SELECT count(*) FROM items WHERE note = 'text!!'") != 30 {
		t.Error("the table is not repaired")
	}
}

// TestVerifyInCluster has the source and the sink on different nodes, and calls the source's node with several roles.
func TestVerifyInCluster(t *testing.T) {
	tier.Proof(t)
	const key, password = "987654321", "correct-horse"
	users, audit := filepath.Join(t.TempDir(), "users.yaml"), filepath.Join(t.TempDir(), "audit")
	add := exec.Command(harness.Program(t), "users", "add", "admin", "--role", "admin", "--file", users)
	add.Stdin = strings.NewReader(password + "\n")
	must(t, add.Run())
	tokens := map[string]string{}
	for user, role := range map[string]string{"viewer": "viewer", "operator": "operator",
		"half": "editor:*-sink"} {
		out, err := exec.Command(harness.Program(t), "users", "token", user, "--role", role, "--file", users).Output()
		must(t, err)
		tokens[user] = strings.TrimSpace(string(out))
	}
	c := harness.NewCluster(t, 0)
	for _, side := range []string{"source", "sink"} {
		c.Add("node.labels", "side="+side, "rest.users.file", users, "audit.log.file", audit+side).Launch()
	}
	base := c.Nodes[0].For(t)
	for _, n := range c.Nodes {
		n.URL = strings.Replace(n.URL, "://", "://admin:"+password+"@", 1)
		n.WaitReady()
	}
	c.WaitFormed()
	ask := func(status int, user, method, path string, body any) string {
		t.Helper()
		got, text, err := base.Send(harness.Timeout, http.Header{"Authorization": {"Bearer " + tokens[user]}}, method,
			path, body)
		if got != status {
			t.Fatalf("%s %s as %s: %d, want %d: %s %v", method, path, user, got, status, text, err)
		}
		return text
	}
	p := newPair(t, &node{Worker: c.Nodes[0].Worker}, startDatabase(t, dbtest.KindPostgreSQL),
		startDatabase(t, dbtest.KindMariaDB))
	p.fill("items", 30)
	p.from.execute("INSERT INTO items VALUES (" + key + ", 0, '')")
	p.capture("items", "placement.require", "side=source")
	p.write("items", "placement.require", "side=sink")
	p.expect()
	p.to.execute("DELETE FROM items WHERE id = " + key)
	const binlog = "SELECT CRC32(@@gtid_binlog_pos)"
	before := p.to.number(binlog)
	if p.expect("id=" + key + " missing sink"); p.to.number(binlog) != before {
		t.Error("verify has written to the target")
	}

	ask(403, "half", "POST", p.path(), "{}")
	ask(403, "operator", "POST", p.path(), verify.Request{Repair: true})
	public := ask(403, "half", "GET", p.path()+"?rows=true", nil) +
		ask(403, "viewer", "GET", p.path()+"?rows=true", nil)
	for _, path := range []string{p.path(), harness.ConnectorPath(p.sink) + "/explain", "/metrics"} {
		public += ask(200, "viewer", "GET", path, nil)
	}
	if text := ask(200, "operator", "GET", p.path()+"?rows=true", nil); !strings.Contains(text, key) {
		t.Errorf("an operator gets no key: %s", text)
	}
	p.repair("items")
	harness.Eventually(t, func() string {
		text, _ := os.ReadFile(audit + "source")
		public += string(text)
		return unless(regexp.MustCompile(`"operator".*"keys"(?s:.*)"admin".*"repair":true`).Match(text), string(text))
	})
	if strings.Contains(public+c.Nodes[0].Log()+c.Nodes[1].Log(), key) || !strings.Contains(public, `"missing":1`) {
		t.Errorf("a log or a viewer has the key, or the viewer lacks the counts: %s", public)
	}

	p.troupe(0, "", "set", p.sink, "placement.require=side=source")
	c.Nodes[1].Shutdown()
	p.troupe(0, "The copy is equal", "verify", p.sink, "--last")
}

// TestVerifyBesideReleasedNode moves each connector of a verified copy to a leader that runs the released build.
func TestVerifyBesideReleasedNode(t *testing.T) {
	tier.Proof(t)
	c := harness.NewCluster(t, 0)
	c.Add("node.labels", "build=old").Build = harness.ProgramOf(t, harness.Released)
	c.Add("node.labels", "build=new")
	for _, n := range c.Nodes {
		n.Launch()
		n.WaitReady()
	}
	c.WaitFormed()
	p := newPair(t, &node{Worker: c.Nodes[1].Worker}, startDatabase(t, dbtest.KindPostgreSQL),
		sharedDatabase(t, dbtest.KindMariaDB))
	p.fill("items", 30)
	p.capture("items", "placement.require", "build=new")
	p.write("items", "placement.require", "build=new")
	p.expect()
	p.to.execute("DELETE FROM items WHERE id = 1") // another snapshot would restore it
	for i, name := range []string{p.source, p.sink} {
		p.troupe(0, "", "set", name, "placement.require=build=old")
		p.from.execute(fmt.Sprintf("INSERT INTO items VALUES (%d, 0, '')", 100+i))
		p.to.await(fmt.Sprint("SELECT count(*) FROM items WHERE id = ", 100+i))
		p.troupe(1, "version of Troupe", "verify", p.sink)
		p.troupe(0, "", "set", name, "placement.require=build=new")
		p.expect("id=1 missing sink")
	}
	p.repair("items")
}
