package iceberg_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
)

// samples has three values of each primitive type, as JSON and as the readers return them.
var samples = []struct {
	kind, transforms, json string
	want                   [3]any
}{
	{"boolean", "identity", `false|true|"true"`, [3]any{false, true, true}},
	{"int", "identity bucket[7] truncate[10] void", `-11|0|2147483647`, [3]any{-11, 0, 2147483647}},
	{"long", "identity bucket[7] truncate[10]", `-1|"5"|9007199254740993`, [3]any{-1, 5, 9007199254740993}},
	{"float", "identity", `-1.5|0.25|3.5`, [3]any{-1.5, 0.25, 3.5}},
	{"double", "", `-0.1|"NaN"|1.5e300`, [3]any{-0.1, "NaN", 1.5e300}},
	{"decimal(9,2)", "identity bucket[7] truncate[50]", `"-0.01"|1.5|9999999`, [3]any{"-0.01", "1.50", "9999999.00"}},
	{"decimal(38,1)", "identity", `"-1e25"|0|12.8`, [3]any{"-10000000000000000000000000.0", "0.0", "12.8"}},
	{"date", "identity bucket[7] year month day", `"1969-12-31"|0|"2020-02-29Z"`, [3]any{-1, 0, 18321}},
	{"time", "identity bucket[7]", `0|"00:00:01"|"23:59:59.999999"`, [3]any{0, 1000000, 86399999999}},
	{"timestamp", "identity bucket[7] year month day hour", `"1969-12-31T23:59:59.999999"|0|"2020-02-29 00:00:00Z"`,
		[3]any{-1, 0, 1582934400000000}},
	{"timestamptz", "identity month hour", `"1970-01-01T00:30:00+01:00"|1|1582934400000`,
		[3]any{-1800000000, 1000, 1582934400000000}},
	{"string", "identity bucket[7] truncate[2]", `""|"é😀/ x"|"zzzzzzzzzzzzzzzzzzzz"`,
		[3]any{"", "é😀/ x", "zzzzzzzzzzzzzzzzzzzz"}},
	{"uuid", "bucket[7]", `"` + lowUUID + `"|"` + lowUUID + `"|"` + highUUID + `"`, [3]any{lowUUID, lowUUID, highUUID}},
	{"fixed[2]", "bucket[7]", `"AAA="|"fwA="|"//8="`, [3]any{"0000", "7f00", "ffff"}},
	{"binary", "identity bucket[7] truncate[1]", `"AA=="|"fwA="|"////"`, [3]any{"00", "7f00", "ffffff"}},
}

const lowUUID, highUUID = "079c3e09-677c-4bbd-a479-3f349cb785e7", "f79c3e09-677c-4bbd-a479-3f349cb785e7"

// TestTypesAndTransforms gives each transform of each type a column. Its manifests are merged, so that the partition
// values and bounds are also read and written again.
func TestTypesAndTransforms(t *testing.T) {
	l := proofLake(t)
	var columns, partitions []string
	var values [3][]string
	want := []row{{}, {}, {}, {}}
	for _, s := range samples {
		for transform := range strings.SplitSeq(s.transforms, " ") {
			id := len(columns) + 1
			name := fmt.Sprint("c", id)
			columns = append(columns, fmt.Sprintf(`{"id":%d,"name":%q,"type":%q,"required":false}`, id, name, s.kind))
			if want[3][name] = nil; transform != "" {
				partitions = append(partitions, fmt.Sprintf(`{"source-id":%d,"field-id":%d,"name":"%[1]d-p","transform":%[3]q}`,
					id, 999+id, transform))
			}
			for i, text := range strings.Split(s.json, "|") {
				values[i], want[i][name] = append(values[i], fmt.Sprintf("%q:%s", name, text)), s.want[i]
			}
		}
	}
	l.Create(t, table, fmt.Sprintf(`{"schema":{"type":"struct","fields":[%s]},"partition-spec":{"spec-id":0,"fields":[%s]},
		"properties":{"commit.manifest.min-count-to-merge":"2"}}`,
		strings.Join(columns, ","), strings.Join(partitions, ",")))
	d := l.start().write("{}")
	for _, members := range values {
		d.write("{" + strings.Join(members, ",") + "}")
	}
	l.want(want...)
	l.CheckFilters(t, table)
	d.wantFindings()
}

func TestEvolution(t *testing.T) {
	l := proofLake(t, tables+"default-partition-by=bucket(id, 4), truncate(id, 10)")
	d := l.start(reporting).write(typed("id int32, f float, gone string, s string", `{"id":1,"f":0.5,"gone":"g","s":"a"}`))
	l.wantColumns("id int, f float, gone string, s string")
	d.write(typed("id int32, f float, gone string, s string", `{"id":2,"f":1.5,"gone":"h","s":"b"}`),
		typed("id string, junk string", `{"id":"x","junk":"a bad record changes no table"}`),
		typed("id int64, f double, s string?, at int64 org.apache.kafka.connect.data.Timestamp",
			`{"id":5000000000,"f":0.1,"s":null,"at":7}`))
	d.wantBad(2)
	l.wantColumns("id long, f double, gone string?, s string?, at timestamptz?")
	l.want(row{"id": 1, "f": 0.5, "gone": "g", "s": "a", "at": nil},
		row{"id": 2, "f": 1.5, "gone": "h", "s": "b", "at": nil},
		row{"id": 5000000000, "f": 0.1, "gone": nil, "s": nil, "at": 7000})
	l.CheckFilters(t, table)
}

func TestNestedValues(t *testing.T) {
	l := proofLake(t, tables+"default-partition-by=truncate(a.b, 10)")
	l.start().write(`{"a":{"b":1},"l":[{"x":1},{"y":"é"}],"none":null}`, `{"l":[{"z":[1,2.5]}],"a":{"c":true}}`,
		`{"schema":{"type":"struct","fields":[{"field":"l","type":"array","items":{"type":"struct","fields":[]}},
		{"field":"m","type":"map","keys":{"type":"int32"},"values":{"type":"string","optional":true}}]},
		"payload":{"l":[],"m":[[7,null]]}}`).wantFindings()
	item := func(x, y, z any) row { return row{"x": x, "y": y, "z": z} }
	l.want(row{"a": row{"b": 1, "c": nil}, "l": []any{item(1, nil, nil), item(nil, "é", nil)}, "m": nil},
		row{"a": row{"b": nil, "c": true}, "l": []any{item(nil, nil, []any{1, 2.5})}, "m": nil},
		row{"a": nil, "l": []any{}, "m": []any{[]any{7, nil}}})
}

func TestDebeziumTypes(t *testing.T) {
	l := proofLake(t, upsert)
	fields := strings.ReplaceAll("id int32, d int32 *Date, t int64 *MicroTime, ms int64 *Timestamp, "+
		"us int64 *MicroTimestamp, ns int64 *NanoTimestamp, z string *ZonedTimestamp", "*", "io.debezium.time.")
	l.produce(0, `{"id":1}`,
		typed(fields, `{"id":1,"d":-1,"t":2,"ms":3,"us":-4,"ns":5,"z":"1970-01-01T01:00:00.5+01:00"}`))
	l.start().write()
	l.wantColumns("id int, d date, t time, ms timestamp, us timestamp, ns long, z timestamptz")
	l.want(row{"id": 1, "d": -1, "t": 2, "ms": 3000, "us": -4, "ns": 5, "z": 500000})
}

func TestLossesAreFindings(t *testing.T) {
	l := newLake(t, tables+"evolve-schema-enabled=false", "errors.tolerance=all")
	d := l.start().write(`{"id":1}`, "", `{"id":2,"other":null}`)
	d.wantFindings()
	d.write(`{"id":3,"secret":1}`, `{"id":"secret"}`, `{"schema":{"type":"struct","fields":[
		{"field":"id","type":"int64","optional":true,"default":4}]},"payload":{"id":null}}`)
	d.wantFindings(finding.FieldsDropped, finding.NullReplaced, finding.RecordsSkipped)
	if text := fmt.Sprint(d.context.Losses()); strings.Contains(text, "secret") {
		t.Errorf("a finding has record data: %s", text)
	}
	l.wantIDs(1, 2, 3, 4)
}

func TestInvalidPartitioningCreatesNoTable(t *testing.T) {
	l := proofLake(t, tables+"default-partition-by=day(id)")
	l.ids(0, 1)
	wantError(t, l.start().flush(), "the transform day is not supported for the column id")
	if l.Metadata(t, table) != nil {
		t.Error("the table exists")
	}
}

func TestRouting(t *testing.T) {
	l := proofLake(t, "iceberg.tables=db.a,db.all", tables+"route-field=to",
		"iceberg.table.db.a.route-regex=a", "iceberg.table.db.all.route-regex=[ab]", "iceberg.table.db.a.commit-branch=wip")
	l.start().write(`{"to":"a"}`, `{"to":"b"}`, `{"to":"ab"}`, `{"to":"X.Y.Z"}`).wantFindings(finding.RecordsUnrouted)
	l.wantIn("db.a", []row{{"to": "a"}}, icebergtest.Branch("wip"))
	l.wantIn("db.a", nil)
	l.wantIn("db.all", []row{{"to": "a"}, {"to": "b"}})

	l.config = with(l.config, "iceberg.tables=", tables+"dynamic-enabled=true", tables+"auto-create-enabled=false")
	l.start(reporting).write().wantFindings(finding.RecordsUnrouted)
	l.config = with(l.config, tables+"auto-create-enabled=true")
	l.start(reporting).write().wantBad(0, 1, 2)
	l.wantIn("x.y.z", []row{{"to": "X.Y.Z"}})
}

func TestFilesEndAtTargetSize(t *testing.T) {
	l := proofLake(t, tables+"write-props.write.target-file-size-bytes=1000000",
		tables+"write-props.write.parquet.compression-codec=uncompressed")
	d := l.start(func(d *driver) { d.context.MemoryLimit = 1 })
	var want []row
	for id := range 100 {
		text := fmt.Sprint(id, strings.Repeat("x", 100_000))
		l.produce(0, "", `{"text":"`+text+`"}`)
		want = append(want, row{"text": text})
		must(t, d.put())
	}
	d.write()
	if files, _ := l.Files(t, table); files != 2 {
		t.Errorf("10 MB are in %d files, want one for each of the 2 row groups", files)
	}
	l.wantIn(table, want, icebergtest.JavaOnly)
}
