package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// everyType is a record with each of Connect's types. Its argument is the id.
const everyType = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int64"},
{"field":"tiny","type":"int8"},{"field":"small","type":"int16"},{"field":"int","type":"int32","optional":true},
{"field":"float","type":"float"},{"field":"double","type":"double"},{"field":"flag","type":"boolean"},
{"field":"text","type":"string"},{"field":"bytes","type":"bytes"},
{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},
{"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date"},
{"field":"clock","type":"int32","name":"org.apache.kafka.connect.data.Time"},
{"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},
{"field":"list","type":"array","items":{"type":"string","optional":true}},
{"field":"map","type":"map","keys":{"type":"int32"},"values":{"type":"double"}},
{"field":"nested","type":"struct","optional":true,"fields":[{"field":"a b","type":"string"}]}]},
"payload":{"id":%d,"tiny":-128,"small":%[1]d,"int":null,"float":0.1,"double":-%[1]d.5,"flag":true,"text":"é😀%[1]d",
"bytes":"AP8=","price":-%[1]d.25,"day":-%[1]d,"clock":%[1]d,"at":-%[1]d,"list":["a",null],"map":[[%[1]d,1e100]],
"nested":{"a b":"c"}}}`

// TestTakeover alternates the jar and the native sink on one table, which must end equal to a table that only the
// native sink has created and written. The jar is killed between announcing files and committing them.
func TestTakeover(t *testing.T) {
	tier.Proof(t)
	r := newRig(t)
	path, err := icebergtest.PluginPath()
	daemon.Check(t, err)
	r.props = harness.With(harness.PluginProps(t, r.kafka, path), "plugin.host.options", harness.QuickJIT)
	proxy, control, sent := r.catalog.Proxy(t), r.name+"-control", 0
	harness.CreateTopic(t, r.kafka, r.name, 1)
	harness.CreateTopic(t, r.kafka, control, 2)
	common := r.sink("value.converter.schemas.enable", "true", "iceberg.control.topic", control,
		"iceberg.tables.default-partition-by", "day(at),bucket(id,2)")
	config := harness.With(common, "iceberg.tables", "db.shared", "iceberg.catalog.uri", proxy.URL,
		"iceberg.kafka.session.timeout.ms", "6000", "iceberg.kafka.auto.offset.reset", "earliest")
	// run restarts the worker, which prefers the given kind of plugin.
	run := func(kind string) {
		if r.props["troupe.plugin.prefer"] = kind; kind == "jar" {
			delete(r.props, "troupe.plugin.prefer")
		}
		r.start()
	}
	produce := func() (want []row) {
		for range 10 {
			sent++
			harness.ProduceLines(t, r.kafka, r.name, fmt.Sprintf(everyType, sent))
		}
		tier.Eventually(t, "the reference table has every record", func() bool {
			want = r.catalog.Rows(t, "db.reference", icebergtest.JavaOnly)
			return len(want) == sent
		})
		return want
	}
	const refusal = "the jar has announced files for the table db.shared"
	doctor := func(refuses bool) {
		t.Helper()
		file := harness.WriteProps(t, harness.With(r.props, "troupe.plugin.prefer", "native"))
		report, _, _ := harness.RunDoctor(t, harness.Timeout, "takeover", "--json", file)
		if strings.Contains(report, refusal) != refuses || !strings.Contains(report, r.name) {
			t.Errorf("the doctor's refusal should be %t: %s", refuses, report)
		}
	}

	run("jar")
	r.Put(r.name+"-reference", harness.With(common, "iceberg.tables", "db.reference", "troupe.plugin.prefer", "native"))
	r.Put(r.name, config)
	r.awaitRows("db.shared", produce())
	jar, native := r.catalog.Metadata(t, "db.shared"), r.catalog.Metadata(t, "db.reference")
	if jar.Columns != native.Columns || jar.Snapshots[0].Summary["troupe.connector"] != "" {
		t.Errorf("the jar has created\n%s\nand the native sink\n%s\n%v", jar.Columns, native.Columns, jar.Snapshots)
	}
	r.Shutdown()
	run("native")
	r.awaitRows("db.shared", produce())
	r.Shutdown()

	held := proxy.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Hold: true, Drop: true, Times: 1})
	run("jar")
	want := produce()
	r.reach(held)
	r.Kill()
	doctor(true)
	run("native")
	r.WaitTrace(r.name, "RUNNING FAILED", refusal, "Run the jar until its next commit")
	r.Put(r.name, harness.With(config, "troupe.plugin.prefer", "jar"))
	r.awaitRows("db.shared", want)
	r.Put(r.name, config)
	doctor(false)
	want = produce()
	r.awaitRows("db.shared", want)
	r.connectors = []string{r.name, r.name + "-reference"}
	r.hasNoLoss()
	r.Shutdown()
	r.hasRows("db.shared", want)
	r.catalog.CheckFilters(t, "db.shared")
}
