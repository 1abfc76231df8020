package manage

import (
	"encoding/json"
	"maps"
	"os"
	"strings"
	"testing"
)

func storedExport(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile("testdata/export-1.json")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestStoredExportOpens(t *testing.T) {
	b, err := parseBackup([]byte("\ufeff" + storedExport(t)))
	if err != nil {
		t.Fatal(err)
	}
	k := b.Connectors[0]
	if b.KafkaID != "MkU3OEVBNTcwNTJENDM2Qk" || k.Type != "source" || k.State != "PAUSED" ||
		k.Config["file"] != "in.txt" {
		t.Errorf("got %+v", b)
	}
	got, err := json.Marshal(offsetSetOf(k.Offsets).replacing(offsetSet{`{"filename":"old"}`: `{"position":1}`}))
	want := `{"offsets":[{"partition":{"filename":"in.txt"},"offset":{"a":1.0,"position":9007199254740993}},` +
		`{"partition":{"filename":"old"},"offset":null}]}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestDamagedExportIsRefused(t *testing.T) {
	good := storedExport(t)
	edit := func(old, replacement string) string { return strings.Replace(good, old, replacement, 1) }
	for want, text := range map[string]string{
		"not a complete file":     good[:len(good)/2],
		"more text follows":       good + good,
		"troupe apply reads":      `{"name":"a","config":{}}`,
		"the format 2":            edit(`"troupe_export": 1`, `"troupe_export": 2`),
		"offsets is missing":      edit(`"offsets"`, `"ofsets"`),
		"offset 1 needs":          edit(`"offset":`, `"ofset":`),
		`state is "FAILED"`:       edit("PAUSED", "FAILED"),
		"value of file is masked": edit("in.txt", "[hidden]"),
		`has the name "lines"`:    edit(`"name": "lines"`, `"name": "other"`),
	} {
		if _, err := parseBackup([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzParseBackup(f *testing.F) {
	f.Add([]byte(storedExport(f)))
	f.Fuzz(func(t *testing.T, text []byte) {
		b, err := parseBackup(text)
		if err != nil {
			return
		}
		for _, k := range b.Connectors {
			if set := offsetSetOf(k.Offsets); !maps.Equal(offsetSetOf(set.replacing(nil).Offsets), set) {
				t.Errorf("the offsets %v change when they are written", set)
			}
		}
	})
}

func TestChooseOffsets(t *testing.T) {
	saved, ahead := offsetSet{"p": "1", "q": "1"}, offsetSet{"p": "5"}
	for name, row := range map[string]struct {
		mode            string
		sink, sameKafka bool
		existing, want  offsetSet
		refusal         string
	}{
		"a new source":                {mode: offsetsAuto, want: saved},
		"an interrupted import":       {mode: offsetsAuto, existing: offsetSet{"p": "1"}, want: saved},
		"a source with other offsets": {mode: offsetsAuto, sameKafka: true, existing: ahead, refusal: "other offsets"},
		"a sink whose group has advanced": {mode: offsetsAuto, sink: true, sameKafka: true, existing: ahead,
			want: offsetSet{"p": "5", "q": "1"}},
		"a sink on another Kafka": {mode: offsetsAuto, sink: true, refusal: "another Kafka cluster"},
		"a sink imported before":  {mode: offsetsAuto, sink: true, existing: saved, want: saved},
		"file":                    {mode: offsetsFile, sink: true, existing: ahead, want: saved},
		"existing":                {mode: offsetsExisting, sink: true, existing: ahead, want: ahead},
		"reset":                   {mode: offsetsReset, sink: true, existing: ahead},
	} {
		got, err := chooseOffsets(row.mode, row.sink, row.sameKafka, saved, row.existing)
		if !maps.Equal(got, row.want) || (err == nil) != (row.refusal == "") ||
			err != nil && !strings.Contains(err.Error(), row.refusal) {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
}

func TestExportNamesTheLimitsOfItsUser(t *testing.T) {
	for patterns, partial := range map[string]bool{`"orders-*"`: true, `"orders-*","*"`: false} {
		n := &fakeNode{responses: map[string]string{"GET /": "{}", "GET /connectors": "[]",
			"GET /whoami": `{"user":"ben","grants":[{"role":"editor","connectors":[` + patterns + `]}]}`}}
		out := n.expect(t, "export", 0, "Exported")
		if strings.Contains(out, "user ben sees only orders-*") != partial {
			t.Errorf("with the patterns %s:\n%s", patterns, out)
		}
	}
}

func TestHistoryOfAViewer(t *testing.T) {
	const config = `"config":{"connector.class":"C","password":"[hidden]"}`
	n := &fakeNode{responses: map[string]string{
		"GET /connectors/a/history": `{"revisions":[{"revision":2,` + config + `},{"revision":1,` + config + `}]}`}}
	n.responses["GET /whoami"] = `{"grants":[{"role":"viewer","connectors":["*"]}]}`
	n.respond = func(request string) string {
		if !strings.HasPrefix(request, "GET ") {
			t.Errorf("a viewer's history sends %s, which the audit log records as a refusal", request)
		}
		return ""
	}
	n.expect(t, "history a", 0, "changed a secret")
}
