package pgcdc

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// invalid checks that validation has errors on exactly the given settings, each with the given text.
func (r *rig) invalid(config, want map[string]string) {
	r.Helper()
	got, err := Plugins()[0].NewConnector().(connectors.Validator).Validate(r.Context(), config)
	if err != nil || !maps.EqualFunc(got, want, func(messages []string, text string) bool {
		return strings.Contains(strings.Join(messages, "\n"), text)
	}) {
		r.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// warns checks that the inspection has exactly one risk for each text.
func (r *rig) warns(config map[string]string, texts ...string) {
	r.Helper()
	found, err := Plugins()[0].NewConnector().(capture.Inspector).Inspect(r.Context(), config)
	if err != nil || !slices.EqualFunc(found.Risks, texts, func(f connectors.Finding, text string) bool {
		return strings.Contains(finding.Line(f), text)
	}) {
		r.Errorf("got %+v, %v; want %q", found.Risks, err, texts)
	}
}

func TestServerSettings(t *testing.T) {
	t.Parallel()
	r := rigOn(t, dbtest.Start(t, dbtest.KindPostgreSQL, "wal_level=replica", "max_replication_slots=1"))
	r.exec("SELECT pg_create_physical_replication_slot('standby')", "INSERT INTO a VALUES (1)")
	r.invalid(r.config, map[string]string{"database.hostname": "wal_level=replica", "slot.name": "no free"})
	r.invalid(r.with("slot.name", "standby"),
		map[string]string{"database.hostname": "wal_level", "slot.name": "physical"})
	r.start().fails("wal_level = logical")
	r.invalid(r.with("snapshot.mode", "initial_only"), nil)
	r.start("snapshot.mode", "initial_only").expect("r1")
}

func TestPermissions(t *testing.T) {
	r := newRig(t)
	r.exec("CREATE ROLE $slot LOGIN", "INSERT INTO a VALUES (1)")
	t.Cleanup(func() { r.exec("DROP OWNED BY $slot", "DROP ROLE $slot") })
	r.config = r.with("database.user", r.slot, "snapshot.mode", "initial")
	const mode = "publication.autocreate.mode"
	r.invalid(r.config, map[string]string{"database.user": "REPLICATION", mode: "FOR ALL TABLES"})
	r.start().fails(`ALTER ROLE "` + r.slot + `" REPLICATION`)
	r.exec("ALTER ROLE $slot REPLICATION")
	r.invalid(r.with(mode, "disabled"), map[string]string{"database.user": "cannot read public.a", mode: "not exist"})
	r.start().fails("FOR ALL TABLES")
	r.exec("GRANT SELECT ON a TO $slot", "CREATE PUBLICATION dbz_publication FOR TABLE a")
	r.invalid(r.with(mode, "filtered"), nil)
	task := r.start(mode, "filtered").expect("r1")
	r.exec("INSERT INTO a VALUES (2)")
	task.expect("c2")
}

func TestSlotOfAnotherPlugin(t *testing.T) {
	r := newRig(t)
	r.exec("SELECT pg_create_logical_replication_slot('$slot', 'test_decoding')")
	r.invalid(r.config, map[string]string{"slot.name": "uses the plugin test_decoding"})
	r.start().fails("reads only pgoutput")
}

func TestPublicationWarnings(t *testing.T) {
	r := newRig(t)
	r.exec("CREATE TABLE keyless (v text)", "CREATE UNLOGGED TABLE u (id int PRIMARY KEY)",
		"CREATE TABLE p (id int PRIMARY KEY) PARTITION BY HASH (id)",
		"CREATE TABLE p1 PARTITION OF p FOR VALUES WITH (MODULUS 1, REMAINDER 0)")
	const list, mode, root = "table.include.list", "publication.autocreate.mode", "publish.via.partition.root"
	r.warns(r.config, "public.u are not captured", "UPDATE and DELETE on public.keyless")
	r.warns(r.with(list, "public.k.*", "replica.identity.autoset.values", "public.keyless:FULL"))
	r.config[mode] = "filtered"
	r.warns(r.with(list, "a"), "No table")
	r.warns(r.with(list, "public.a,PUBLIC.A,public.renamed"), "No captured table matches public.renamed in")
	r.warns(r.with(list, "public.p"), "set publish.via.partition.root=true")
	r.warns(r.with(list, "public.p", root, "true"))
	r.warns(r.with(list, "public.p1"))
	if r.query("SELECT count(*) FROM pg_publication") != "0" {
		t.Error("the inspection left a publication")
	}

	r.exec("CREATE PUBLICATION dbz_publication FOR TABLE p WITH (publish = 'insert', publish_via_partition_root)")
	r.config[mode] = "disabled"
	r.warns(r.with(list, "public.(a|p1)", "skipped.operations", "t,d"),
		"public.p1 are not captured", "public.a are not captured", "does not publish update,")
	task := r.start(list, "public.a").streaming()
	if task.Context.Logged("lacks these tables") != 1 || len(task.Context.Risks()) != 2 {
		t.Errorf("the task reports %+v", task.Context.Risks())
	}
}

func TestWaitsWhileNoChangeCanCome(t *testing.T) {
	for _, mode := range []string{"all_tables", "filtered"} {
		t.Run(mode, func(t *testing.T) {
			r := newRig(t)
			r.config["publication.autocreate.mode"] = mode
			r.warns(r.with("table.include.list", "a"), "Set table.include.list=public.a,")
			task := r.start("table.include.list", "public.b")
			task.Waits("No table matches")
			r.exec("CREATE TABLE b (id int PRIMARY KEY)")
			task.streaming().Until("the end of the wait", func() bool { return task.Context.Waits() == "" })
			r.exec("INSERT INTO b VALUES (1)")
			task.expect("c1").Lost()
		})
	}
	t.Run("messages", func(t *testing.T) {
		r := newRig(t)
		task := r.start("table.include.list", "public.b")
		task.streaming().Waits("No table matches")
		r.exec("SELECT pg_logical_emit_message(true, 'outbox', 'x')")
		task.Until("the end of the wait", func() bool { return task.Context.Waits() == "" })
	})
	t.Run("swapped", func(t *testing.T) {
		r := newRig(t)
		r.exec("CREATE PUBLICATION dbz_publication FOR TABLE a", "ALTER TABLE a RENAME TO old",
			"CREATE TABLE a (id int PRIMARY KEY)")
		task := r.start("table.include.list", "public.a")
		task.streaming().Waits("Changes of public.a are not captured")
		r.exec("ALTER PUBLICATION dbz_publication ADD TABLE a")
		task.Until("the end of the wait", func() bool { return task.Context.Waits() == "" })
	})
}

func TestTruncateIsALossOnlyByDefault(t *testing.T) {
	r := newRig(t)
	r.exec("CREATE TABLE other (id int PRIMARY KEY)")
	r.config["table.include.list"] = "public.a"
	task := r.start().streaming()
	r.exec("TRUNCATE other, a", "INSERT INTO a VALUES (1)")
	task.expect("c1").Lost("deletes_missed public.a")
	task.stop()
	task = r.start("skipped.operations", "t").streaming()
	r.exec("TRUNCATE a", "INSERT INTO a VALUES (2)")
	task.expect("c2").Lost()
}

func TestOmittedColumnIsALoss(t *testing.T) {
	r := newRig(t)
	r.exec("ALTER TABLE a ADD words tsquery")
	task := r.start("snapshot.mode", "initial").streaming()
	task.Lost()
	r.exec("INSERT INTO a VALUES (1, '', 'x')")
	task.expect("c1").Lost("column_value_lost public.a.words")
}

func TestPublicationAndIdentitiesAreSetUp(t *testing.T) {
	r := newRig(t)
	r.exec(`CREATE TABLE "b""; --" (id int PRIMARY KEY, u int NOT NULL)`, `CREATE UNIQUE INDEX b_u ON "b""; --" (u)`,
		`CREATE TABLE c (id int PRIMARY KEY)`, `CREATE PUBLICATION "it's" FOR TABLE a WHERE (id > 1), c`)
	task := r.start("publication.name", "It's", "publication.autocreate.mode", "filtered",
		"table.exclude.list", "public.c", "replica.identity.autoset.values", "public.b.*:INDEX b_u, .*:full")
	task.streaming()
	got := r.query(`SELECT string_agg(relname || ' ' || relreplident::text, ', ' ORDER BY relname)
		FROM pg_publication_rel JOIN pg_class ON pg_class.oid = prrelid`)
	if got != `a f, b"; -- i` || r.query("SELECT relreplident FROM pg_class WHERE relname = 'c'") != "d" {
		t.Errorf("the publication has %s", got)
	}
	r.exec("INSERT INTO a VALUES (1), (2)", `INSERT INTO "b""; --" VALUES (3, 3)`)
	task.expect("c2 c3")
}

func TestPublicationDroppedWhileStopped(t *testing.T) {
	r := newRig(t)
	r.start().streaming().stop()
	r.exec("DROP PUBLICATION dbz_publication", "INSERT INTO a VALUES (1)")
	r.start().fails("when the publication dbz_publication did not exist", "reset its offsets")
	r.offset = nil
	task := r.start("snapshot.mode", "initial").expect("r1")
	r.exec("INSERT INTO a VALUES (2)")
	task.expect("c2")
}

func TestStreamParameters(t *testing.T) {
	r := newRig(t)
	r.start("slot.stream.params", "unknown=1").fails("unknown")
	task := r.start("slot.stream.params", "messages=false").streaming()
	r.exec("SELECT pg_logical_emit_message(true, 'p', 'x')", "INSERT INTO a VALUES (1)")
	task.expect("c1")
}

func TestSettings(t *testing.T) {
	plugin := Plugins()[0]
	r := &rig{config: map[string]string{"topic.prefix": "t", "database.hostname": "127.0.0.1", "database.user": "u",
		"database.dbname": "d"}}
	for name, value := range map[string]string{
		"database.dbname": "", "slot.name": strings.Repeat("a", 64), "slot.stream.params": "binary=true",
		"replica.identity.autoset.values": "public.a", "xmin.fetch.interval.ms": "-1", "publication.name": "",
	} {
		if _, err := plugin.Def().Parse(r.with(name, value)); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
	for name, value := range map[string]string{"plugin.name": "decoderbufs", "snapshot.locking.mode": "custom",
		"database.sslfactory": "com.example.Factory", "driver.socketFactory": "com.example.Factory"} {
		if config := r.with(name, value); plugin.Def().NotBuilt(config) == nil && plugin.Lacks(config) == nil {
			t.Errorf("%s=%s does not need the jar", name, value)
		}
	}
	if err := plugin.Lacks(r.with("driver.connectTimeout", "3", "database.server.name", "old")); err != nil {
		t.Error(err)
	}
}
