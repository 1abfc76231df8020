package sink_test

import (
	"fmt"
	"testing"
)

// A large snapshot takes a shortcut in PostgreSQL, which must have the result of upserts.
func TestSnapshotRowsAreUpserted(t *testing.T) {
	t.Parallel()
	d, settings := anyDatabase(t, "postgresql")
	d.do(t, "CREATE TABLE t (id INT PRIMARY KEY, v TEXT, body TEXT)")
	task := startCopy(t, newWorker(t), debeziumSink, settings)
	put := func(first, last int, v string, before, after string) {
		changes := []string{before}
		for id := first; id <= last; id++ {
			changes = append(changes, fmt.Sprintf("r %d %s", id, v))
		}
		putUntil(t, task, decoded(t, "t", 0, postChanges(debeziumSink, append(changes, after)...)...))
	}
	const counts = "SELECT v || count(*) FROM t GROUP BY v ORDER BY v"
	put(301, 600, "a", "c 1000 x", "d 600")
	same(t, "new rows", column(t, d, counts), []string{"a299", "x1"})
	// Only COPY runs in a subtransaction.
	same(t, "transactions", column(t, d, "SELECT count(DISTINCT xmin::text) FROM t"), []string{"2"})
	put(1, 400, "b", "u 1000 y", "u 350 z")
	same(t, "partly existing rows", column(t, d, counts), []string{"a199", "b399", "y1", "z1"})
}
