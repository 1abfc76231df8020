package iceberg

import (
	"encoding/json"
	"net/http"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func request(method, path string) func(*http.Request) bool {
	pattern := regexp.MustCompile(path)
	return func(r *http.Request) bool { return r.Method == method && pattern.MatchString(r.URL.Path) }
}

// TestKillAtEachStep kills the worker of three tasks and three tables before and after each request of a commit. The
// request that was held reaches its server only after the next worker has committed.
func TestKillAtEachStep(t *testing.T) {
	tier.Proof(t)
	r := newRig(t)
	catalog, storage := r.catalog.Proxy(t), r.catalog.StorageProxy(t)
	harness.CreateTopic(t, r.kafka, r.name, 3)
	r.start()
	r.connectors = []string{r.name}
	r.Put(r.name, r.sink("tasks.max", "3", "value.converter.schemas.enable", "false",
		"iceberg.tables.dynamic-enabled", "true", "iceberg.tables.route-field", "route",
		"iceberg.catalog.uri", catalog.URL, "iceberg.catalog.s3.endpoint", storage.URL))
	client := harness.KafkaClient(t, r.kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	want, tables := map[string][]row{}, []string{"db.a", "db.b", "db.c"}
	produce := func() {
		var records []*kgo.Record
		for i := range int32(90) {
			table := tables[i/3%3]
			next := row{"id": len(want[table]), "route": table}
			value, err := json.Marshal(next)
			must(t, err)
			want[table] = append(want[table], next)
			records = append(records, &kgo.Record{Topic: r.name, Partition: i % 3, Value: value})
		}
		must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	}
	for _, step := range []struct {
		name  string
		proxy *icebergtest.Proxy
		match func(*http.Request) bool
		skip  int
	}{
		{"a data file", storage, request("PUT", `\.parquet$`), 0},
		{"a manifest", storage, request("PUT", `-m0\.avro$`), 0},
		{"loading a table", catalog, request("GET", `/tables/`), 0},
		{"a manifest list", storage, request("PUT", `-list\.avro$`), 0},
		{"the first commit", catalog, icebergtest.IsCommit, 0},
		{"a later table's commit", catalog, icebergtest.IsCommit, 4},
	} {
		for _, after := range []bool{false, true} {
			t.Logf("kill at %s, after it: %t", step.name, after)
			held := step.proxy.Inject(icebergtest.Fault{Match: step.match, Skip: step.skip, Times: 1, Hold: true,
				After: after})
			produce()
			r.reach(held)
			r.Kill()
			produce()
			r.start()
			for _, table := range tables {
				r.awaitRows(table, want[table])
			}
			held.Release()
		}
	}
	r.hasNoLoss()
	r.Shutdown()
	for _, table := range tables {
		r.hasRows(table, want[table])
	}
	r.catalog.CheckFilters(t, tables[0])
}
