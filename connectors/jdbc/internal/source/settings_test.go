package source

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// settingsTable has three rows, the last of them in the future.
func settingsTable(t *testing.T) (Config, *client) {
	url, user := urlOf(t, "postgresql")
	c := base(t, url, user)
	c.Confluent, c.Tables = true, []database.Name{{Schema: "public", Table: "s"}}
	db := connect(t, c.Server)
	db.run(`CREATE TABLE s (id int PRIMARY KEY, made timestamp NOT NULL, changed timestamp)`,
		"INSERT INTO s VALUES (1, '2024-01-01', NULL), (2, '2024-01-02', '2024-01-03'), (3, now() + interval '1 hour', NULL)")
	return c, db
}

func read(t *testing.T, c Config) []int64 {
	t.Helper()
	r := startTask(t, c)
	r.until("the first result", func() bool { done, _ := r.task.Finished(); return done || len(r.records) > 0 })
	return idsOf(r.records)
}

func TestSettings(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Config)
		want   []int64
	}{
		"query.suffix":          {func(c *Config) { c.Mode, c.Incrementing[""], c.QuerySuffix = Incrementing, "id", "LIMIT 2" }, []int64{1, 2}},
		"two timestamp columns": {func(c *Config) { c.Mode, c.Timestamps[""] = Timestamp, []string{"changed", "made"} }, []int64{1, 2}},
		"two timestamp columns, the first nullable": {func(c *Config) {
			c.Mode, c.Timestamps[""], c.TimestampInitial = Timestamp, []string{"changed", "made"}, time.Date(2024, 1, 2, 12, 0, 0, 0, time.UTC)
		}, []int64{2}},
		"columns by table": {func(c *Config) {
			c.Mode, c.Incrementing = Incrementing, map[string]string{"public.s": "id", "": "nope"}
		}, []int64{1, 2, 3}},
		"timestamp.initial=-1":                     {func(c *Config) { c.Mode, c.Timestamps[""], c.TimestampNow = Timestamp, []string{"made"}, true }, nil},
		"timestamp.delay.interval.ms, to the past": {func(c *Config) { c.Mode, c.Timestamps[""], c.Delay = Timestamp, []string{"made"}, -2*time.Hour }, []int64{1, 2, 3}},
		"transaction.isolation.mode": {func(c *Config) {
			c.Query, c.Tables, c.Isolation = "SELECT length(current_setting('transaction_isolation')) AS id", nil, "REPEATABLE_READ"
		}, []int64{15}},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := settingsTable(t)
			test.change(&c)
			if got := read(t, c); !slices.Equal(got, test.want) {
				t.Errorf("got rows %v, want %v", got, test.want)
			}
		})
	}
}

// Several timestamp columns are compared as timestamps, not as text, whatever their
// precision: a restart goes on at the very row.
func TestTwoTimestampsOfMariaDB(t *testing.T) {
	url, user := urlOf(t, "mariadb")
	c := base(t, url, user)
	c.Mode, c.BatchRows, c.Tables = TimestampIncrementing, 2, []database.Name{{Catalog: path.Base(url), Table: "two"}}
	c.Incrementing[""], c.Timestamps[""] = "id", []string{"changed", "made"}
	connect(t, c.Server).run("CREATE TABLE two (id INT PRIMARY KEY, made DATETIME NOT NULL, changed DATETIME)",
		"INSERT INTO two VALUES (1, '2024-01-01', NULL), (2, '2024-01-01', '2024-01-02'), (3, '2024-01-02', NULL), (4, '2024-01-03', NULL)")
	tc := faketask.New()
	for _, want := range [][]int64{{1, 2}, {3, 4}} {
		task, err := begin(t, tc, c)
		if err != nil {
			t.Fatal(err)
		}
		recs, _, err := task.step(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := idsOf(recs); !slices.Equal(got, want) {
			t.Errorf("got rows %v, want %v", got, want)
		}
		tc.Commit(recs)
	}
}

// A statement that can't succeed fails Confluent's connector; Aiven's logs it once and goes
// on, and reads the table when it is there.
func TestStatementErrors(t *testing.T) {
	c, db := settingsTable(t)
	c.Tables[0].Table = "later"
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), `"public"."later"`) {
		t.Errorf("got the error %v, want one that names the table", err)
	}
	c.Confluent, c.PollInterval = false, 10*time.Millisecond
	tc := faketask.New()
	if task, err = begin(t, tc, c); err != nil {
		t.Fatal(err)
	}
	pollNothing := func() {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if recs, err := task.Poll(ctx); err != nil || len(recs) > 0 {
			t.Fatal(recs, err)
		}
	}
	for end := time.Now().Add(2 * time.Minute); tc.Logged("Reading failed") == 0 && time.Now().Before(end); {
		pollNothing()
	}
	pollNothing()
	if n := tc.Logged("Reading failed"); n != 1 {
		t.Errorf("logged the same error %d times, want once", n)
	}
	db.run("CREATE TABLE later (id int)", "INSERT INTO later VALUES (1)")
	collect(t, task, 1)
}

// An error behind some rows counts like one before them: the table is not read again and
// again without a pause.
func TestErrorBehindRows(t *testing.T) {
	c, db := settingsTable(t)
	db.run("CREATE TABLE nan (id int, n numeric(9,2))", "INSERT INTO nan VALUES (1, 1), (2, 'NaN')")
	c.Mode, c.Tables = Bulk, []database.Name{{Schema: "public", Table: "nan"}}
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		t.Fatal(err)
	}
	if recs, err := task.Poll(t.Context()); err != nil || !slices.Equal(idsOf(recs), []int64{1}) {
		t.Fatalf("first %v %v", idsOf(recs), err)
	}
	if recs, err := task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), "column n") {
		t.Errorf("then %d rows and the error %v, want one that names the column", len(recs), err)
	}
}

// query.retry.attempts bounds how often a server that is away is tried.
func TestQueryRetries(t *testing.T) {
	closed, err := tcptest.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	c := base(t, fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/g", closed[0]), "postgres")
	c.Confluent, c.QueryRetries, c.Query = true, 2, "SELECT 1 AS id"
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), "query.retry.attempts=2") {
		t.Errorf("got the error %v, want one that names the setting", err)
	}
}

// A change of the table changes the records at once, and a null that the table did not
// allow before makes the field optional.
func TestChangedTable(t *testing.T) {
	c, db := settingsTable(t)
	c.Confluent, c.PollInterval = false, 10*time.Millisecond
	c.Mode, c.Incrementing[""] = Incrementing, "id"
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		t.Fatal(err)
	}
	collect(t, task, 3)
	db.run("ALTER TABLE s ALTER made DROP NOT NULL", "INSERT INTO s VALUES (4, NULL, NULL)")
	recs := collect(t, task, 1)
	if !recs[0].ValueSchema.Field("made").Schema.Optional() {
		t.Error("the field that is null is not optional")
	}
	db.run("ALTER TABLE s DROP changed", "ALTER TABLE s ADD extra text DEFAULT 'x'", "INSERT INTO s VALUES (5, NULL)")
	recs = collect(t, task, 1)
	if got, want := text(shown(&recs[0]).Value), `{"extra":"x","id":5,"made":null}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
