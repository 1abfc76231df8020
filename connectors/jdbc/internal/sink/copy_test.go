package sink_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/registry"
)

func TestCopyFollowsMigrations(t *testing.T) {
	for _, pair := range [][2]string{{"postgresql", "postgresql"}, {"postgresql", "mariadb"}, {"mariadb", "mysql"},
		{"mysql", "postgresql"}, {"mariadb", "sqlite"}} {
		t.Run(pair[0]+" to "+pair[1], func(t *testing.T) {
			r := newCopyRig(t, pair[0], pair[1])
			alter := func(postgres, mysql string) {
				if r.from.pg == nil {
					postgres = mysql
				}
				r.from.do(t, "ALTER TABLE a "+postgres)
			}
			const all = "SELECT * FROM a"
			r.from.do(t, "CREATE TABLE a (a_id int PRIMARY KEY, v varchar(3) NOT NULL, gone int NOT NULL, n int)",
				"INSERT INTO a VALUES (1, 'a', 1, 1), (2, 'b', 2, 2), (3, 'c', 3, 3)")
			r.start()
			r.equal(all)

			r.from.do(t, "DELETE FROM a WHERE a_id = 3", "UPDATE a SET gone = 5", "ALTER TABLE a DROP gone",
				"ALTER TABLE a RENAME COLUMN n TO m", "ALTER TABLE a ADD added int NOT NULL DEFAULT 7")
			alter("ALTER a_id TYPE bigint, ALTER v TYPE varchar(9), ALTER v DROP NOT NULL",
				"MODIFY a_id bigint, MODIFY v varchar(9)")
			r.from.do(t, "INSERT INTO a VALUES (5000000000, 'longer', 4, 4), (6, NULL, 6, 6)",
				"CREATE TABLE b (k varchar(5) PRIMARY KEY)", "INSERT INTO b VALUES ('x')")
			r.equal(all)
			r.equal("SELECT * FROM b")

			r.restartSink()
			r.must(r.put(r.capture.Records[:2]))
			if got, want := r.text(r.into, all), r.text(r.from, all); got != want {
				t.Fatalf("after old records the target has\n%s\nwant\n%s", got, want)
			}
			alter("ALTER m TYPE int USING m * 10", "DROP added, ADD added int DEFAULT 8")
			r.equal(all)
			losses := r.worker.Losses()
			if r.from.pg != nil {
				r.capture.Lost("deletes_missed public.a") // the key's new type may have come with USING
			} else {
				losses = append(losses, r.capture.Context.Losses()...)
			}
			if len(losses) > 0 {
				t.Errorf("false alarms: %v", losses)
			}

			alter("ALTER added TYPE text USING 'n' || added", "MODIFY added text")
			r.obey()
			r.equal(all)
			alter("DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (m)", "DROP PRIMARY KEY, ADD PRIMARY KEY (m)")
			r.obey()
			r.equal(all)
		})
	}
}

func TestCopyReportsRewrittenKeys(t *testing.T) {
	t.Run("postgresql", func(t *testing.T) {
		r := newCopyRig(t, "postgresql", "sqlite")
		r.from.do(t, `CREATE TYPE renamed AS ENUM ('x'); CREATE TYPE grown AS ENUM ('x');
			CREATE TABLE a (k int PRIMARY KEY); CREATE TABLE b (k renamed PRIMARY KEY);
			CREATE TABLE c (k int NOT NULL UNIQUE); ALTER TABLE c REPLICA IDENTITY USING INDEX c_k_key;
			CREATE TABLE d (k grown PRIMARY KEY, v renamed); CREATE TABLE e (k varchar(1) PRIMARY KEY);
			INSERT INTO a VALUES (1); INSERT INTO b VALUES ('x'); INSERT INTO c VALUES (1);
			INSERT INTO d VALUES ('x', 'x'); INSERT INTO e VALUES ('x')`)
		r.start()
		r.equal("SELECT * FROM a, b, c, d, e")
		r.from.do(t, `ALTER TABLE a ALTER k TYPE bigint USING k + 1; ALTER TYPE renamed RENAME VALUE 'x' TO 'y';
			ALTER TABLE c ALTER k TYPE int USING k + 1; ALTER TYPE grown ADD VALUE 'y';
			ALTER TABLE e ALTER k TYPE text`)
		r.equal("SELECT * FROM d")
		r.capture.Lost("deletes_missed public.a", "deletes_missed public.b", "deletes_missed public.c")
	})
	t.Run("mysql", func(t *testing.T) {
		r := newCopyRig(t, "mysql", "sqlite")
		r.from.do(t, "CREATE TABLE a (k varchar(3) PRIMARY KEY)", "INSERT INTO a VALUES ('x ')",
			"CREATE TABLE b (k binary(1) PRIMARY KEY)", "INSERT INTO b VALUES ('x')")
		r.start()
		r.equal("SELECT count(*) FROM a, b")
		r.from.do(t, "ALTER TABLE a MODIFY k char(9)", "ALTER TABLE b MODIFY k binary(2)")
		r.capture.Lost("deletes_missed "+r.from.server.Name+".a", "deletes_missed "+r.from.server.Name+".b")
	})
}

func TestCopyOfUnloggedValuesIsHealthy(t *testing.T) {
	r := newCopyRig(t, "postgresql", "postgresql")
	r.sourceConfig["troupe.reselect.generated.columns"], r.sourceConfig["incremental.snapshot.chunk.size"] = "true", "1"
	create := func(name string) {
		r.from.do(t, strings.ReplaceAll(`CREATE TABLE $t (k int PRIMARY KEY, n int, large text NOT NULL,
			g int NOT NULL GENERATED ALWAYS AS (n * 2) STORED); ALTER TABLE $t ALTER large SET STORAGE EXTERNAL;
			INSERT INTO $t SELECT i, i, repeat('x', 3000) FROM generate_series(1, 30) i`, "$t", name))
	}
	create("a")
	r.start()
	r.equal("SELECT * FROM a")
	r.from.do(t, "INSERT INTO a VALUES (0, 0, ''); DELETE FROM a WHERE k = 0",
		"UPDATE a SET k = -1 WHERE k = 1; DELETE FROM a WHERE k = -1", "UPDATE a SET n = 0")
	r.equal("SELECT * FROM a")

	create("b")
	r.capture.Until("the snapshot of b", func() bool { return len(r.capture.Records) > r.written })
	r.from.do(t, "UPDATE b SET n = 0 WHERE k = 30")
	r.capture.Until("the rows of b", func() bool {
		for ; r.written < len(r.capture.Records); r.written++ {
			r.must(r.put(r.capture.Records[r.written:][:1]))
			if losses := r.worker.Losses(); len(losses) > 0 {
				t.Fatalf("false alarms during the snapshot: %v", losses)
			}
		}
		return r.text(r.into, "TABLE b") == r.text(r.from, "TABLE b")
	})
	for _, f := range append(r.capture.Context.Losses(), r.capture.Context.Risks()...) {
		if strings.HasPrefix(f.Subject, "public.") {
			t.Errorf("false alarm: %v", f)
		}
	}
}

func TestCopyWidensTypesThatAvroCannotPromote(t *testing.T) {
	r := newCopyRig(t, "postgresql", "postgresql")
	handler, err := devregistry.New("")
	r.must(err)
	schemas := httptest.NewServer(handler)
	t.Cleanup(schemas.Close)
	roundTrip := func(side, topic string, s *data.Schema, v data.Value) (*data.Schema, data.Value) {
		c, err := avro.New(map[string]string{registry.URLSetting: schemas.URL,
			side + ".subject.name.strategy": registry.TopicRecordNameStrategy}, side == "key")
		r.must(err)
		b, err := c.FromConnect(topic, s, v, nil)
		r.must(err)
		s, v, err = c.ToConnect(topic, b)
		r.must(err)
		return s, v
	}
	r.sourceConfig["key.converter."+registry.KeyStrategySetting] = registry.TopicRecordNameStrategy
	r.sourceConfig["value.converter."+registry.ValueStrategySetting] = registry.TopicRecordNameStrategy
	r.from.do(t, "CREATE TABLE a (k int PRIMARY KEY, v int)", "INSERT INTO a VALUES (1, 1)")
	r.start()
	r.capture.Take(1)
	r.from.do(t, "ALTER TABLE a ALTER k TYPE numeric, ALTER v TYPE numeric; UPDATE a SET k = 1.5, v = 2.5")
	r.capture.Take(2)
	for i := range r.capture.Records {
		c := &r.capture.Records[i]
		c.KeySchema, c.Key = roundTrip("key", c.Topic, c.KeySchema, c.Key)
		c.ValueSchema, c.Value = roundTrip("value", c.Topic, c.ValueSchema, c.Value)
	}
	r.equal("TABLE a")
}

func TestCopyHasPostgresTypes(t *testing.T) {
	r := newCopyRig(t, "postgresql", "postgresql")
	const columns = `(k text COLLATE "C" PRIMARY KEY, "A b" s."Mood", e s."Mood"[], d price, p pair, r span, h hstore,
		n numeric(7,2) NOT NULL, i interval day to second(2), z timestamptz(3), b varbit(9), c char(2)[], q "char")`
	const row = ` VALUES ('k', 'it''s', '{ok}', 1.5, '(1,ok)', '[1,2)', 'a=>b', 1, '1 day', now(), '101', '{a}', 'q')`
	r.from.do(t, `CREATE SCHEMA s; CREATE TYPE s."Mood" AS ENUM ('it''s', 'ok'); CREATE EXTENSION hstore;
		CREATE DOMAIN price AS numeric(5,1); CREATE TYPE pair AS (a price, b s."Mood");
		CREATE TYPE span AS RANGE (SUBTYPE = float8); CREATE TABLE a `+columns, "INSERT INTO a"+row)
	r.start()
	r.equal("SELECT * FROM a")
	r.from.do(t, `ALTER TYPE s."Mood" ADD VALUE 'new' BEFORE 'ok'`, `UPDATE a SET "A b" = 'new'`,
		"CREATE TABLE b "+columns, "INSERT INTO b"+row)
	r.equal("SELECT * FROM a, b")
	r.equal(`SELECT attname, attnum, format_type(atttypid, atttypmod), attnotnull, attcollation,
		enum_range(NULL::s."Mood") FROM pg_attribute WHERE attrelid IN ('a'::regclass, 'b'::regclass)`)
	r.from.do(t, "ALTER TABLE a ALTER k TYPE text USING upper(k)", "DROP TABLE b")
	r.capture.Lost("deletes_missed public.a", "deletes_missed public.b")
}

func TestCopyHasMySQLTypes(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			r := newCopyRig(t, kind, kind)
			const columns = `(k varchar(9) PRIMARY KEY, e enum('it''s','a\\b',''), s set('x','y'), u int(5) zerofill,
				b boolean, d decimal(7,2) unsigned NOT NULL, l tinytext COLLATE latin1_bin, x binary(2), m mediumblob,
				z timestamp(3) NULL, y year, i bit(3), f float(5,2), g point, j json) COLLATE utf8mb4_unicode_ci`
			const row = ` VALUES ('k', 2, 'x,y', 1, 2, 1.5, 'l', 'x', 'm', now(), 2020, 5, 1.25, point(1, 2), '[1]')`
			r.from.do(t, "CREATE TABLE a "+columns, "INSERT INTO a"+row)
			r.start()
			r.equal("SELECT * FROM a")
			r.from.do(t, "CREATE TABLE keyless (a int)", "INSERT INTO keyless VALUES (1)", "DELETE FROM keyless",
				"TRUNCATE keyless", "CREATE TABLE b "+columns, "INSERT INTO b"+row, "TRUNCATE b", "INSERT INTO b"+row,
				`ALTER TABLE a MODIFY e enum('new','it''s','a\\b','')`, "UPDATE a SET e = 'new'")
			r.equal("SELECT * FROM a, b")
			r.equal(`SELECT column_name, column_type, is_nullable, collation_name, column_key
				FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name IN ('a', 'b')`)
			if losses := r.worker.Losses(); len(losses) != 1 || losses[0].Subject != "keyless" {
				t.Errorf("got the losses %v", losses)
			}
		})
	}
}

func TestCopyChecks(t *testing.T) {
	for _, kind := range []string{"postgresql", "mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			r := newCopyRig(t, "postgresql", kind)
			r.from.do(t, "CREATE TABLE a (id int PRIMARY KEY, v date)", "CREATE TABLE b (k text PRIMARY KEY)",
				"INSERT INTO b VALUES ('a'), ('A'), ('a ')", "CREATE TABLE c (v int)")
			r.into.do(t, "CREATE TABLE a (id int PRIMARY KEY, v int)", "INSERT INTO a VALUES (1, 1)")
			tables := r.tables()
			if len(tables) != 3 || tables[0].Problem != nil || tables[2].Problem == nil {
				t.Fatalf("got the tables %+v", tables)
			}
			user := "u_" + r.into.server.Name
			if r.into.pg != nil {
				r.into.do(t, "CREATE USER "+user+" PASSWORD 'p'")
			} else {
				r.into.do(t, "CREATE USER "+user+" IDENTIFIED BY 'p'", "GRANT SELECT ON * TO "+user)
			}
			r.sinkConfig["connection.username"], r.sinkConfig["connection.password"] = user, "p"
			plan, err := r.target.CheckTarget(t.Context(), r.sinkConfig, tables[:2])
			r.must(err)
			for _, p := range plan.Problems {
				r.into.do(t, strings.Split(p.Fix, "; ")...)
			}
			plan, err = r.target.CheckTarget(t.Context(), r.sinkConfig, tables[:2])
			if err != nil || plan.Problems != nil || !plan.Tables[0].HasRows || plan.Tables[1].Exists {
				t.Fatalf("after the fixes: %+v, %v", plan, err)
			}
			r.from.do(t, "DROP TABLE c", "INSERT INTO a VALUES (1, '2020-01-02')")
			r.start()
			r.equal("SELECT * FROM a, b")
		})
	}
}
