package sink

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	connectjson "github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/testrig/mongogolden"
)

func valueOf(t *testing.T, raw []byte) (v data.Value) {
	c, err := connectjson.New(map[string]string{"replace.null.with.default": "false",
		"schemas.enable": strconv.FormatBool(bytes.HasPrefix(raw, []byte(`{"schema"`)))}, false)
	if err == nil {
		_, v, err = c.ToConnect("t", raw)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// writesOf returns the writes of a record in the form of the recordings.
func writesOf(config map[string]string, key, value data.Value) string {
	config["database"] = "d"
	p, err := newPlan(config, "t")
	if err != nil {
		return "error"
	}
	it := item{plan: p, origin: originOf("c", "t", "id", 3), record: &data.Record{Topic: "t", Partition: 3, Offset: 7,
		OriginalOffset: 7, Timestamp: 1700000000000, Key: key, Value: value}}
	target := p.apply(&it)
	if it.err != nil {
		return "error"
	}
	var parts []string
	for _, w := range it.writes {
		parts = append(parts, target.String(),
			[]string{"insert", "delete", "update", "upsert", "update", "upsert"}[w.action])
		if w.action != insert {
			parts = append(parts, document.Extended.Text(w.filter))
		}
		if w.action != remove {
			parts = append(parts, document.Extended.Text(w.body))
		}
	}
	return strings.Join(parts, " ")
}

// correction returns Troupe's result where the jar loses data.
func correction(config map[string]string, value, recorded string) string {
	const update, setB = `d.t update {"_id": {"$numberInt": "1"}`, `} {"$set": {"b": {"$numberInt": "1"}}}`
	switch {
	// An empty id or filter selects another record's document.
	case regexp.MustCompile(`("_id":|upsert|delete) {}`).MatchString(recorded):
		return "error"
	case strings.Contains(value, "truncatedArrays"):
		return update + `, "a": {"$type": "array"}} {"$push": {"a": {"$each": [], "$slice": {"$numberInt": "1"}}}} ` +
			update + setB
	case strings.Contains(value, "fullDocument:null"), strings.Contains(value, `"after":null`):
		return update + setB
	case config["value.projection.list"] == "_id,l.**": // the jar removes deeper fields only within arrays
		return `d.t insert {"_id": {"$numberInt": "1"}, "l": [{"b": {"$numberInt": "1"}, "x": null}, ` +
			`{"$numberInt": "3"}, null]}`
	}
	return recorded
}

func TestRecordedWrites(t *testing.T) {
	type run struct {
		Config  map[string]string
		Records [][2]json.RawMessage
		Results []string
	}
	generated := regexp.MustCompile(`"[0-9a-f]{24}"|"\w{8}-\w{4}-4\w{3}-\w{4}-\w{12}"|TS": {"\$date": [^}]*`)
	binary := regexp.MustCompile(`"base64": "[^"]{24}"`)
	for _, run := range mongogolden.Read[run](t, "sink.jsonl") {
		for i, r := range run.Records {
			got := writesOf(run.Config, valueOf(t, r[0]), valueOf(t, r[1]))
			want, random := correction(run.Config, string(r[1]), run.Results[i]), generated
			if run.Config[idSetting+".uuid.format"] != "" {
				random = binary
			}
			if random.ReplaceAllString(got, "*") != random.ReplaceAllString(want, "*") {
				t.Errorf("%v %s:\n got %s\nwant %s", run.Config, r, got, want)
			}
		}
	}
}

func TestWrites(t *testing.T) {
	type config = map[string]string
	for name, c := range map[string]struct {
		config           config
		key, value, want string
	}{
		"a derived id never changes": {config{}, `null`, `{}`, `{"$oid": "6553f100e49172b4bd2fea4b"}`},
		"a key is no query": {config{"delete.on.null.values": "true", idSetting: idPackage + "ProvidedInKeyStrategy"},
			`{"_id":{"$ne":null}}`, `null`, `delete {"_id": {"$eq": {"$ne": null}}}`},
		"an empty business key": {config{"writemodel.strategy": modelPackage + "DeleteOneBusinessKeyStrategy"},
			`null`, `{"_id":{}}`, "error"},
		"an unchanged large column stays": {config{handlerSetting: handlerPackage + "debezium.rdbms.RdbmsHandler"},
			`{"id":"1"}`, `{"op":"u","after":{"id":"1","a":"x","b":"__debezium_unavailable_value"}}`,
			`{"$set": {"_id": {"id": "1"}, "a": "x"}}`},
		"a rename keeps the other field": {config{"post.processor.chain": processorPackage + renameByMapping,
			"field.renamer.mapping": `[{oldName: "value.a", newName: "b"}]`}, `null`, `{"a":1,"b":2}`, "error"},
	} {
		got := writesOf(c.config, valueOf(t, []byte(c.key)), valueOf(t, []byte(c.value)))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
