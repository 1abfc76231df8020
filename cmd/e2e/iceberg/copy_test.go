package iceberg

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// createOrders creates a table in which PostgreSQL omits every tenth note from the log of an update.
const createOrders = `CREATE TABLE orders (id int PRIMARY KEY, region int NOT NULL, price numeric(12,2), note text);
ALTER TABLE orders ALTER note SET STORAGE EXTERNAL;
INSERT INTO orders SELECT i, i % 3, i / 4.0, repeat(md5(i::text), CASE i % 10 WHEN 0 THEN 100 ELSE 1 END)
FROM generate_series(1, 300) i`

// TestCopy is the gate's scenario: a snapshot, changes, a foreign compaction, a kill and a migration.
func TestCopy(t *testing.T) {
	harness.Parallel(t)
	r := newCopyRig(t, dbtest.KindPostgreSQL)
	r.execute(createOrders, "CREATE TABLE empty (id uuid PRIMARY KEY, at timestamptz)")
	r.copy(0, "CREATE TABLE lake.orders", "--dry-run")
	if r.catalog.Metadata(t, "lake.orders") != nil {
		t.Error("the dry run has created a table")
	}
	r.copy(0, "The snapshot is in the target")
	r.hasRows("lake.orders", r.rows("orders"))
	r.Manage(1, "cannot read Iceberg tables", "verify", r.name+"-sink")
	tier.Eventually(t, "a compaction", func() bool { return r.catalog.Compact(t, "lake.orders") })
	r.Kill()
	r.execute("UPDATE orders SET price = -price WHERE id <= 100", "UPDATE orders SET id = -id WHERE id <= 20",
		"DELETE FROM orders WHERE id BETWEEN 50 AND 150")
	r.start()
	r.awaitEqual("orders")
	r.execute("ALTER TABLE orders ADD placed date DEFAULT '1969-12-31', DROP region")
	r.finish("orders", "empty")
	const want = "id int, price decimal(12, 2)?, note string?, placed date?"
	if got := r.catalog.Metadata(t, "lake.orders").Columns; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
	r.catalog.CheckFilters(t, "lake.orders")
}

// write changes random orders until the returned function is called.
func (r *copyRig) write(seed uint64) (stop func()) {
	statements := []string{
		"INSERT INTO orders (id, region, note) VALUES (%d, 0, repeat('n', 9 * %d)) ON CONFLICT DO NOTHING",
		"UPDATE orders SET price = %d / 8.0 WHERE id %% 50 = %d %% 50",
		"UPDATE orders SET region = %d %% 3 WHERE id = %d",
		"UPDATE orders SET id = %d WHERE id = %d AND NOT EXISTS (SELECT FROM orders WHERE id = %[1]d)",
		"DELETE FROM orders WHERE id = least(%d, %d)",
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for random := rand.New(rand.NewPCG(seed, 0)); ctx.Err() == nil; harness.Sleep(ctx, 30*time.Millisecond) {
			statement := fmt.Sprintf(statements[random.IntN(len(statements))], random.IntN(500), random.IntN(500))
			if _, err := r.db.ExecContext(context.WithoutCancel(ctx), statement); err != nil {
				r.t.Errorf("%s: %v", statement, err)
				return
			}
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

// awaitCommit waits for a further snapshot of a table.
func (r *copyRig) awaitCommit(table string) {
	r.t.Helper()
	before := len(r.catalog.Metadata(r.t, table).Snapshots)
	r.await(func() string {
		if len(r.catalog.Metadata(r.t, table).Snapshots) == before {
			return table + " has no new snapshot"
		}
		return ""
	})
}

// TestCopyUnderFaults runs rounds of writes with a migration, a compaction and a kill. The table must be equal after
// each round, and after further writes, because a migration's snapshot would hide a lost update.
func TestCopyUnderFaults(t *testing.T) {
	tier.Proof(t)
	migrations := []string{
		"ALTER TABLE orders ADD extra int DEFAULT 7, ADD large text; ALTER TABLE orders ALTER large SET STORAGE " +
			"EXTERNAL; UPDATE orders SET large = note",
		"ALTER TABLE orders ALTER extra TYPE bigint USING id * 10000000000, ALTER price TYPE numeric(20,3)",
		"ALTER TABLE orders ALTER extra TYPE text USING 'x' || extra; ALTER TABLE orders RENAME large TO renamed",
		"ALTER TABLE orders DROP extra, DROP renamed, ALTER price TYPE numeric(12,2)",
		"TRUNCATE orders; INSERT INTO orders SELECT i, 1, 1, repeat('t', 9 * i) FROM generate_series(1, 300) i",
	}
	for _, version := range []string{"2", "3"} {
		t.Run("version"+version, func(t *testing.T) {
			r, random := newCopyRig(t, dbtest.KindPostgreSQL), rand.New(rand.NewPCG(tier.Seed(t), 0))
			r.execute(createOrders)
			writing := func(during func()) {
				defer r.write(random.Uint64())()
				during()
			}
			writing(func() {
				r.copy(0, "now follows", "--sink-set", "iceberg.tables.auto-create-props.format-version="+version,
					"--sink-set", "iceberg.tables.default-partition-by=region")
			})
			for round := range int(harness.IntFromEnv(t, "TROUPE_ICEBERG_KILLS", 10)) {
				writing(func() {
					r.awaitCommit("lake.orders")
					if round%2 == 0 {
						r.execute(migrations[round/2%len(migrations)])
					}
					t.Logf("round %d: compacted during writes: %t", round, r.catalog.Compact(t, "lake.orders"))
					// The kill falls at a random point of the commit interval.
					harness.Sleep(t.Context(), time.Duration(random.IntN(1500))*time.Millisecond)
					r.Kill()
					r.start()
					r.awaitCommit("lake.orders")
				})
				r.awaitEqual("orders")
				tier.Eventually(t, "a compaction", func() bool { return r.catalog.Compact(t, "lake.orders") })
				r.catalog.Expire(t, "lake.orders")
			}
			writing(func() { r.awaitCommit("lake.orders") })
			r.finish("orders")
			r.catalog.CheckFilters(t, "lake.orders")
		})
	}
}

// TestCopyTypes copies PostgreSQL's types through Avro, whose field names differ from the columns' names.
func TestCopyTypes(t *testing.T) {
	tier.Proof(t)
	r := newCopyRig(t, dbtest.KindPostgreSQL)
	handler, err := devregistry.New("")
	must(t, err)
	registry := httptest.NewServer(handler)
	defer registry.Close()
	const insert = `INSERT INTO %s VALUES (%d, 'k', true, -32768, 9223372036854775807, 0.1, 'NaN', -0.01, 1e50, 12000,
'é😀', '\x00ff', '0001-01-01', '23:59:59.999999', '1969-12-31 23:59:59.999999', '9999-01-01 00:00+02',
gen_random_uuid(), '{"a": 1}', '{{1},{NULL}}', 'ok', B'101'); INSERT INTO %[1]s VALUES (-%[2]d, '')`
	r.execute("CREATE TYPE mood AS ENUM ('ok')", "CREATE DOMAIN amount AS numeric(38,2)",
		`CREATE TABLE all_types (the_id numeric(5), "Key é" text, a bool, b int2, c int8, d real, e float8, f amount,
g numeric, h numeric(2,-3), "i.j" varchar(5), k bytea, l date, m time, n timestamp, o timestamptz(3), p uuid, q jsonb,
s int[], u mood, v bit(3), PRIMARY KEY (the_id, "Key é"))`, fmt.Sprintf(insert, "all_types", 1))
	r.copy(0, "now follows", "--registry", registry.URL)
	r.execute(fmt.Sprintf(insert, "all_types", 2), "DELETE FROM all_types WHERE the_id = -1",
		"CREATE TABLE 订单 (LIKE all_types INCLUDING ALL)", fmt.Sprintf(insert, "订单", 3))
	r.awaitEqual("all_types")
	r.Shutdown()
	r.execute("DELETE FROM all_types WHERE the_id = -2") // the first record of the next task
	r.start()
	r.finish("all_types", "订单")
	r.catalog.CheckFilters(t, "lake.all_types")
}

func TestCopyFromMariaDB(t *testing.T) {
	tier.Proof(t)
	r := newCopyRig(t, dbtest.KindMariaDB)
	const insert = `INSERT INTO t VALUES (%d, 2, 4294967295, 18446744073709551615, -1.5, 0.5, 1, 258, '1000-01-01',
'-838:00:00', '1969-12-31 23:59:59.999999', from_unixtime(1), 2024, 'a', x'00ff', 'text')`
	const want = `{"id":%d,"a":2,"b":4294967295,"c":"18446744073709551615","d":"-1.50","e":0.5,"f":true,"g":"0201",
"h":-354285,"i":-3016800000000,"j":-1,"k":1000000,"l":2024,"m":"a","n":"00ff","%s":"text"}`
	r.execute(`CREATE TABLE t (id int PRIMARY KEY, a boolean, b int unsigned, c bigint unsigned, d decimal(5,2),
e float, f bit, g bit(9), h date, i time, j datetime(6), k timestamp, l year, m enum('a'), n blob, o text)`,
		fmt.Sprintf(insert, 1), fmt.Sprintf(insert, 2))
	r.copy(0, "now follows")
	r.execute(fmt.Sprintf(insert, 3), "DELETE FROM t WHERE id = 2")
	rows := func(last string) []row { return parseRows(t, fmt.Sprintf("["+want+","+want+"]", 1, last, 3, last)) }
	r.awaitRows("lake.t", rows("o"))
	r.execute("ALTER TABLE t ADD extra int DEFAULT 7")
	extended := rows("o")
	extended[0]["extra"], extended[1]["extra"] = 7, 7
	r.awaitRows("lake.t", extended)
	r.execute("ALTER TABLE t DROP extra") // restores the first schema
	r.awaitRows("lake.t", rows("o"))
	r.execute("ALTER TABLE t RENAME COLUMN o TO p")
	r.awaitRows("lake.t", rows("p"))
	r.hasNoLoss()
	r.hasRows("lake.t", rows("p"))
}

// TestCopyObstacles checks that a copy touches no other table, and that the cure of a changed key works.
func TestCopyObstacles(t *testing.T) {
	tier.Proof(t)
	r := newCopyRig(t, dbtest.KindPostgreSQL)
	const foreign = `{"schema":{"type":"struct","fields":[{"id":1,"name":"theirs","type":"int","required":false}]}}`
	r.execute(createOrders)
	r.catalog.Create(t, "lake.orders", foreign)
	r.copy(2, "lake.orders is not a copy of public.orders")
	r.catalog.Drop(t, "lake.orders")
	denying := r.catalog.Proxy(t)
	denying.Inject(icebergtest.Fault{Status: 401})
	r.copy(2, "Problem with the target", "--sink-set", "iceberg.catalog.uri="+denying.URL)
	r.copy(0, "now follows")
	r.copy(2, "lake.orders has rows", "--name", r.name+"b")

	sink := r.name + "-sink"
	cure := func(table, reason string) {
		t.Helper()
		r.WaitTrace(sink, "RUNNING FAILED", reason)
		r.catalog.Drop(t, "lake."+table)
		r.Request(204, "POST", harness.ConnectorPath(sink)+"/tasks/0/restart", nil)
		r.WaitState(sink, "RUNNING RUNNING")
		r.awaitEqual(table)
	}
	r.catalog.Create(t, "lake.later", foreign)
	r.execute("CREATE TABLE later (id int PRIMARY KEY)", "INSERT INTO later VALUES (1)")
	cure("later", "lake.later is not a copy of public.later")
	r.execute("UPDATE orders SET price = 1 WHERE id = 1", "ALTER TABLE orders DROP id, ADD code serial PRIMARY KEY")
	cure("orders", "has another key")
	r.hasRows("lake.orders", r.rows("orders"))
}

// TestGuide runs the guide's commands as they are written.
func TestGuide(t *testing.T) {
	tier.Proof(t)
	r := newCopyRig(t, dbtest.KindPostgreSQL)
	r.execute(createOrders)
	r.connectors = []string{"lake-source", "lake-sink"}
	g := guide.Open(t, "iceberg.md", "TROUPE_URL", r.URL, "SOURCE", r.source, "CATALOG", catalogURL(r.catalog))
	g.Run("CREATE TABLE lake.orders")
	g.Run()
	r.hasRows("lake.orders", r.rows("orders"))
	r.execute("DELETE FROM orders WHERE id > 5")
	r.awaitEqual("orders")
	g.Await("lake-sink")
	g.Run("deleted")
	var slots int
	must(t, r.db.QueryRowContext(t.Context(), "SELECT count(*) FROM pg_replication_slots").Scan(&slots))
	if left := r.Request(200, "GET", "/connectors", nil); slots > 0 || strings.Contains(left, "lake") {
		t.Errorf("%d slots and the connectors %s remain", slots, left)
	}
}
