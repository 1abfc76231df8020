package jdbc

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/internal/unavailable"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/valuejson"
)

// rowsRig is a database in which a source reads the table a, and a sink writes the table b.
type rowsRig struct {
	*testing.T
	kind   dbtest.Kind // "" for SQLite
	server *dbtest.Server
	url    string
}

func onEachDatabase(t *testing.T, test func(r rowsRig)) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) { test(rowsRig{T: t, url: emptySQLite(t)}) })
	for _, kind := range []dbtest.Kind{dbtest.KindPostgreSQL, dbtest.KindMariaDB, dbtest.KindMySQL} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			s := dbtest.Database(t, kind)
			test(rowsRig{t, kind, s, s.URL + "?user=" + s.User + "&password=" + s.Password})
		})
	}
}

func (r rowsRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r rowsRig) config(pairs string) map[string]string {
	config := map[string]string{urlKey: r.url}
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		config[name] = value
	}
	return config
}

// scan reads the table a in small chunks, and returns its name and its rows.
func (r rowsRig) scan() (table string, rows []rowcheck.SourceRow) {
	r.Helper()
	config := r.config("mode=bulk table.whitelist=a")
	if r.kind == dbtest.KindMariaDB || r.kind == dbtest.KindMySQL {
		config[catalogKey] = r.server.Name
	}
	reader, err := (&SourceConnector{vendor: confluent}).RowReader(rowcheck.Environment{}, config)
	r.must(err)
	defer reader.Close()
	tables, err := reader.Tables(r.Context())
	r.must(err)
	table = tables[0].Name
	_, err = reader.KeyColumns(r.Context(), table)
	r.must(err)
	for after, more := rowcheck.Key(""), true; more; more = after != "" {
		var chunk []rowcheck.SourceRow
		chunk, after, err = reader.Scan(r.Context(), table, after, 2)
		r.must(err)
		rows = append(rows, chunk...)
	}
	for _, row := range rows {
		found, err := reader.Lookup(r.Context(), table, []rowcheck.Key{row.Key})
		if r.must(err); len(found) != 1 || !found[0].Snapshot.Value.Equal(row.Snapshot.Value) {
			r.Errorf("the lookup of %s found %v", reader.Describe(table, row.Key), found)
		}
	}
	return table, rows
}

// checker returns a checker of the table b, and a function that describes its results for the rows of a.
func (r rowsRig) checker(settings string) (rowcheck.Checker, func(ignore ...string) string) {
	checker, err := (&SinkConnector{vendor: confluent}).RowChecker(r.config(
		"pk.mode=record_value insert.mode=upsert table.name.format=b auto.create=true auto.evolve=true " + settings))
	r.must(err)
	r.Cleanup(checker.Close)
	_, rows := r.scan()
	var records []data.Record
	for _, row := range rows {
		records = append(records, row.Snapshot)
	}
	return checker, func(ignore ...string) string {
		checks, err := checker.Check(r.Context(), records, ignore)
		r.must(err)
		return describeChecks(checks)
	}
}

func describeChecks(checks []rowcheck.Check) string {
	var words []string
	for _, c := range checks {
		result := []string{"equal", "missing", "changed", "removal", "unfit", "skipped"}[c.Result]
		words = append(words, strings.Join(append([]string{string(c.ID), result}, c.Columns...), ":"))
	}
	return strings.Join(words, " ")
}

func (r rowsRig) equal(got, want string) {
	r.Helper()
	if got != want {
		r.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestCheckerComparesUnderALenientCollation(t *testing.T) {
	onEachDatabase(t, func(r rowsRig) {
		text := "VARCHAR(9)"
		switch r.kind {
		case "":
			text += " COLLATE NOCASE"
		case dbtest.KindPostgreSQL:
			run(r, r.url, "CREATE EXTENSION citext")
			text = "citext"
			r.url += "&stringtype=unspecified"
		}
		run(r, r.url, "CREATE TABLE a (n INT, k VARCHAR(9), v VARCHAR(9), added INT, PRIMARY KEY (n, k))",
			"INSERT INTO a VALUES (1, 'a,''', 'x', NULL), (1, 'b', 'x', NULL), (1, 'c', 'x', NULL), "+
				"(2, 'a', 'x', NULL), (3, 'a', NULL, NULL), (4, 'a', NULL, 7), (10, 'a', 'x', NULL)")
		checker, check := r.checker("pk.fields=n,k")
		r.equal(fmt.Sprint(strings.Count(check(), "missing")), "7")
		run(r, r.url, "CREATE TABLE b (n INT, k "+text+", v "+text+", own INT, PRIMARY KEY (n, k))",
			"INSERT INTO b (n, k, v) VALUES (1, 'a,''', 'x'), (1, 'B', 'x'), (1, 'c', 'X'), (2, 'a', 'x '), "+
				"(3, 'a', ''), (4, 'a', NULL), (5, '', NULL)")
		r.equal(check(), "1,a%2C':equal 1,B:changed:k 1,c:changed:v 2,a:changed:v 3,a:changed:v 4,a:changed:added "+
			"10,a:missing")
		r.equal(fmt.Sprint(strings.Count(check("V", "added"), "equal")), "5")
		var ids []string
		r.must(checker.Rows(r.Context(), "b", func(id rowcheck.RowID) error {
			ids = append(ids, strings.Join(checker.Values("b", id), "|"))
			return nil
		}))
		slices.Sort(ids)
		r.equal(strings.Join(ids, " "), "1|B 1|a,' 1|c 2|a 3|a 4|a 5|")
	})
}

func TestCheckerReadsSchemalessChangeEvents(t *testing.T) {
	onEachDatabase(t, func(r rowsRig) {
		run(r, r.url, "CREATE TABLE b (x INT, y VARCHAR(3), v TEXT, n DECIMAL(5,2), PRIMARY KEY (x, y))",
			"INSERT INTO b VALUES (1, 'a', 'large', 1.5)")
		checker, err := (&SinkConnector{vendor: debezium}).RowChecker(r.config(
			"primary.key.mode=record_key insert.mode=upsert delete.enabled=true truncate.enabled=true"))
		r.must(err)
		defer checker.Close()
		parse := func(text string) data.Value {
			v, err := valuejson.Reader{MaxDepth: 9}.Read([]byte(text))
			r.must(err)
			return v
		}
		event := func(key, op, after string) data.Record {
			return data.Record{Topic: "b", Key: parse(key),
				Value: parse(`{"source":{},"op":"` + op + `","after":` + after + "}")}
		}
		const key, reversed = `{"x":1,"y":"a"}`, `{"y":"a","x":1}`
		records := []data.Record{event(key, "r", `{"v":"large","n":1.50}`),
			event(reversed, "u", `{"n":2,"v":"`+unavailable.Default+`"}`), event(key, "d", "null"),
			{Topic: "b", Key: parse(reversed)}, event("null", "t", "null"), event("null", "c", `{"n":1}`)}
		checks, err := checker.Check(r.Context(), records, nil)
		r.must(err)
		r.equal(describeChecks(checks), "1,a:equal 1,a:changed:n 1,a:removal 1,a:removal :skipped :unfit")
		shape, err := checker.Shape(r.Context(), records[0])
		r.equal(fmt.Sprint(shape, err), "{b 1,a map[n:1.5 v:large]} <nil>")
	})
}

// The user can only read and create temporary tables, so any other write would fail.
func TestCheckerNeedsNoRightToWrite(t *testing.T) {
	onEachDatabase(t, func(r rowsRig) {
		if r.server == nil {
			return
		}
		run(r, r.url, "CREATE TABLE a (id INT PRIMARY KEY, v VARCHAR(9), f DOUBLE PRECISION)",
			"INSERT INTO a VALUES (1, 'x', 1.26), (2, 'too long', 1), (3, 'x', 1)",
			"CREATE TABLE b (id INT, v VARCHAR(2), f DECIMAL(3,1))",
			"INSERT INTO b VALUES (1, 'x', 1.3), (2, 'x', 1), (3, 'x', 1), (3, 'x', 1)")
		name := r.server.Name
		user, login := name+"@'127.0.0.1'", " IDENTIFIED BY 'p'"
		temporary, drop := "CREATE TEMPORARY TABLES ON "+name+".*", []string{"DROP USER " + user}
		if r.kind == dbtest.KindPostgreSQL {
			user, login, temporary = name, " PASSWORD 'p'", "TEMPORARY ON DATABASE "+name
			drop = []string{"DROP OWNED BY " + user, "DROP USER " + user}
			run(r, r.url, "REVOKE "+temporary+" FROM PUBLIC")
		}
		run(r, r.url, "CREATE USER "+user+login, "GRANT SELECT ON b TO "+user)
		defer run(r, r.url, drop...)
		checker, check := r.checker("pk.fields=id connection.url=" + r.server.URL +
			"?allowPublicKeyRetrieval=true&password=p&user=" + name)
		_, rows := r.scan()
		if _, err := checker.Check(r.Context(), []data.Record{rows[0].Snapshot}, nil); !rowcheck.Refused(err) {
			r.Errorf("without the right to create temporary tables: %v", err)
		}
		run(r, r.url, "GRANT "+temporary+" TO "+user)
		r.equal(check(), "1:equal 2:unfit 3:changed:id")
		r.equal(fmt.Sprint(checker.Target("b").Rounded), "[f]")
	})
}

func TestReaderPagesByKeysOfEachKind(t *testing.T) {
	onEachDatabase(t, func(r rowsRig) {
		types := map[string]string{
			"BIGINT":       "(9007199254740992), (9007199254740993), (9007199254740994)",
			"TIMESTAMP(6)": "('2024-01-01 00:00:00.000001'), ('2024-01-01 00:00:00.000002'), ('2024-01-02 00:00:00')",
			"CHAR(3)":      "(''), ('é'), ('Z')", "DECIMAL(30,2)": "(9007199254740992), (9007199254740993), (-0.5)",
		}
		if r.kind != dbtest.KindPostgreSQL {
			types["VARBINARY(3)"] = "(X'00'), (X'fe'), (X'ff')"
		}
		for typ, values := range types {
			run(r, r.url, "DROP TABLE IF EXISTS a", "CREATE TABLE a (k "+typ+" PRIMARY KEY)", "INSERT INTO a VALUES "+values)
			if _, rows := r.scan(); len(rows) != 3 {
				r.Errorf("scanned %d rows with a key of the type %s", len(rows), typ)
			}
		}
	})
}

// flushingContext notes the records that Poll had returned at the last flush.
type flushingContext struct {
	*connectortest.Context
	polled, flushed []data.Record
}

func (c *flushingContext) FlushPolled(context.Context) error {
	c.flushed, c.polled = c.polled, nil
	return nil
}

// Polls are an hour apart, so only a signal can cause the second.
func TestSourceSettlesAndResends(t *testing.T) {
	onEachDatabase(t, func(r rowsRig) {
		run(r, r.url, "CREATE TABLE a (id INT PRIMARY KEY, at TIMESTAMP(0) NOT NULL DEFAULT CURRENT_TIMESTAMP)",
			"INSERT INTO a (id) VALUES (1)")
		table, rows := r.scan()
		config := r.config("mode=incrementing incrementing.column.name=id poll.interval.ms=3600000 tables=" + table)
		if r.server != nil {
			config[modeKey], config[timestampKey] = timestampIncrementing, "at"
		}
		task, tc := &SourceTask{vendor: confluent}, &flushingContext{Context: connectortest.NewContext(r)}
		r.must(task.Start(r.Context(), tc, config))
		defer func() { r.must(task.Stop(r.Context())) }()
		var polls sync.WaitGroup
		defer polls.Wait()
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		polls.Go(func() {
			for ctx.Err() == nil {
				records, err := task.Poll(ctx)
				if tc.polled = append(tc.polled, records...); err != nil {
					cancel(err)
				}
			}
		})
		one := func(s capture.Signal) data.Record {
			for pending := true; pending; {
				response, err := task.VerifySignal(ctx, s)
				r.must(context.Cause(ctx))
				r.must(err)
				pending = response.Pending
			}
			if len(tc.flushed) != 1 {
				r.Fatalf("the signal %s has flushed %v", s.ID, tc.flushed)
			}
			return tc.flushed[0]
		}
		first := one(capture.Signal{ID: "1", Type: capture.Settle})
		run(r, r.url, "INSERT INTO a (id) VALUES (2)")
		second := one(capture.Signal{ID: "2", Type: capture.Settle})
		body, err := json.Marshal(capture.Resending{Table: table, Keys: [][]byte{[]byte(rows[0].Key)}})
		r.must(err)
		resent := one(capture.Signal{ID: "3", Type: capture.Resend, Data: body})
		if !resent.Value.Equal(first.Value) || !resent.ValueSchema.Equal(first.ValueSchema) ||
			!data.OfMap(resent.SourceOffset.Map()).Equal(data.OfMap(second.SourceOffset.Map())) {
			r.Errorf("resent %v after %v and %v", resent, first, second)
		}
	})
}

func TestUnverifiableSettingsAreRefused(t *testing.T) {
	r := rowsRig{T: t, url: "jdbc:postgresql://127.0.0.1:1/unused"}
	const sqlServer = " connection.url=jdbc:sqlserver://127.0.0.1:1"
	for _, settings := range []string{"pk.mode=none", "pk.mode=kafka", "pk.mode=record_key insert.mode=update",
		"pk.mode=record_key" + sqlServer} {
		if _, err := (&SinkConnector{vendor: confluent}).RowChecker(r.config(settings)); !rowcheck.Refused(err) {
			t.Errorf("%s: %v", settings, err)
		}
	}
	for _, settings := range []string{"query=SELECT(1)", "query.suffix=x", "mode=timestamp timestamp.initial=-1",
		sqlServer} {
		_, err := (&SourceConnector{vendor: confluent}).RowReader(rowcheck.Environment{}, r.config(settings))
		if !rowcheck.Refused(err) {
			t.Errorf("%s: %v", settings, err)
		}
	}
}
