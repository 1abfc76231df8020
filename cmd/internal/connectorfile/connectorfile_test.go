package connectorfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// describe prints the connectors of a file, one on each line.
func describe(f *File) string {
	var lines []string
	for _, c := range f.Connectors {
		line := c.Name + ":"
		for _, key := range slices.Sorted(maps.Keys(c.Config)) {
			if key != "name" || c.Config[key] != c.Name {
				line += fmt.Sprintf(" %s=%s", key, c.Config[key])
			}
		}
		if c.Initial != nil {
			line += " initially " + c.Initial.String()
		}
		if c.State != nil {
			line += " is " + c.State.String()
		}
		lines = append(lines, line)
	}
	for _, skipped := range f.Skipped {
		lines = append(lines, "skipped "+skipped)
	}
	return strings.Join(lines, "\n")
}

func asUTF16(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

const strimzi = `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata:
  name: a
  labels: {strimzi.io/cluster: main}
spec:
  class: C
  tasksMax: 2
  config:
    pin: 007
`

func TestRead(t *testing.T) {
	const plainYAML = "name: a\nconnector.class: C\ncity: Köln\n"
	const want = "a: city=Köln connector.class=C"
	const fromStrimzi = "a: connector.class=C pin=007 tasks.max=2 is "
	indented := strings.ReplaceAll(strings.TrimSpace(strimzi), "\n", "\n  ")
	for name, row := range map[string]struct{ file, text, want, warning string }{
		"numbers": {"c.yaml", "name: 010\na: 0123456\nb: 1.10\nc: 12345678901234567890123\nd: 0x1F\ne: 1e3\nf: 1_000\n",
			"010: a=0123456 b=1.10 c=12345678901234567890123 d=0x1F e=1e3 f=1_000", ""},
		"other types": {"c.yml", "name: a\nb: True\nc: no\nd: 2026-01-02\ne: .inf\nf: 12:30\n1.0: x\ng: !!str 5\n",
			"a: 1.0=x b=True c=no d=2026-01-02 e=.inf f=12:30 g=5", ""},
		"nulls":         {"c.yaml", "name: a\nb: null\nc: ~\nd:\n", "a: b=null c=~ d=", `b (line 2) is read as the string "null"`},
		"quotes":        {"c.yaml", "name: a\nb: \";\"\nc: 'it''s'\nd: \"\\t\"\ne: \"\"\n", "a: b=; c=it's d=\t e=", ""},
		"block scalars": {"c.yaml", "name: a\nb: |\n  x\n  y\nc: >-\n  x\n  y\n", "a: b=x\ny\n c=x y", ""},
		"a cut value":   {"c.yaml", "name: a\nb: x #1\n", "a: b=x", "b (line 2) ends before the #"},
		"comments":      {"c.yaml", "name: a # x\nb: 'x' #y\nc: x#y\n", "a: b=x c=x#y", ""},
		"references":    {"c.yaml", "name: a\nb: ${file:/x:y}\nc: C:\\new\n", `a: b=${file:/x:y} c=C:\new`, ""},
		"lists":         {"c.yaml", "name: a\ntopics: [x, 01]\nb:\n  - y\n  - z\n", "a: b=y,z topics=x,01", ""},
		"documents":     {"c.yaml", "---\nname: a\n---\n# none\n---\nname: b\n...\n", "a:\nb:", ""},
		"a list":        {"c.yaml", "- &a\n  name: a\n  v: 1.0\n- <<: *a\n  name: b\n", "a: v=1.0\nb: v=1.0", ""},
		"aliases":       {"c.yaml", "name: &n 01\ntopic: *n\n", "01: topic=01", ""},
		"merges": {"c.yaml", "x-a: &a {p: 1, q: 1}\n.b: &b {q: 2, r: 2}\n---\nname: a\nconfig:\n  p: 0\n  <<: [*a, *b]\n",
			"a: p=0 q=1 r=2", ""},
		"a state":          {"c.yaml", "name: a\nstate: paused\nconfig: {b: c}\n", "a: b=c is PAUSED", ""},
		"an initial state": {"c.yaml", "initial_state: STOPPED\nconfig: {name: a}\n", "a: initially STOPPED", ""},
		"a flat state":     {"c.yaml", "name: a\nstate: paused\n", "a: state=paused", "state (line 2) is read as a setting"},
		"outside config":   {"c.yaml", "name: a\nconfig: {}\ntopics: x\n", "a:", `topics (line 3) is outside of "config"`},
		"only comments":    {"c.yaml", "# nothing\n", "", ""},

		"mark and CRLF":         {"c.yaml", "\ufeff" + strings.ReplaceAll(plainYAML, "\n", "\r\n"), want, ""},
		"UTF-16":                {"c.YAML", asUTF16(plainYAML), want, ""},
		"Latin-1":               {"c.yaml", strings.ReplaceAll(plainYAML, "ö", "\xf6"), want, ""},
		"YAML without a name":   {"-", "name: a\nconnector.class: \"C\"\ncity: Köln\n", want, ""},
		"properties as YAML":    {"c.yaml", "name=a\nconnector.class=C\ncity=Köln\n", want, ""},
		"properties with colon": {"c.properties", plainYAML, want, ""},
		"repeated property":     {"c.properties", "name=a\nb=1\nb=2\n", "a: b=2", "b (line 3) is set more than once"},

		"JSON numbers": {"c.json", `{"name":"a","b":1.10,"c":12345678901234567890123,"d":1e3,"e":true,"f":null}`,
			"a: b=1.10 c=12345678901234567890123 d=1e3 e=true", ""},
		"JSON as YAML":       {"c.yaml", `{"name": "a", "b": null, "c": "\/"}`, "a: c=/", ""},
		"JSON array":         {"-", `[{"name":"a"},{"name":"b","state":"stopped","config":{}}]`, "a:\nb: is STOPPED", ""},
		"JSON stream":        {"-", "{\"name\":\"a\"}\n{\"name\":\"b\"}\n", "a:\nb:", ""},
		"repeated JSON name": {"c.json", "{\"name\":\"a\",\"b\":1,\n\"b\":2}", "a: b=2", "b (line 2) is set more than once"},

		"Strimzi":          {"c.yaml", strimzi, fromStrimzi + "STARTED", ""},
		"Strimzi, piped":   {"-", strimzi + "  pause: true\n", fromStrimzi + "PAUSED", ""},
		"Strimzi, stopped": {"c.yaml", strimzi + "  pause: true\n  state: stopped\n", fromStrimzi + "STOPPED", ""},
		"Strimzi, restarts": {"c.yaml", strimzi + "  autoRestart: {enabled: true}\n", fromStrimzi + "STARTED",
			"spec.autoRestart (line 11) has no effect"},
		"Strimzi, List": {"c.yaml", "apiVersion: v1\nkind: List\nitems:\n- " + indented, fromStrimzi + "STARTED", ""},
		"Strimzi, JSON": {"c.json", `{"apiVersion":"kafka.strimzi.io/v1","kind":"KafkaConnector",` +
			`"metadata":{"name":"a"},"spec":{"class":"C","tasksMax":2,"config":{"pin":"007"}},"status":{}}`,
			fromStrimzi + "STARTED", ""},
		"other resources": {"c.yaml", "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {name: t}\n---\n" + strimzi,
			fromStrimzi + "STARTED\nskipped KafkaTopic t (line 1)", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := Read(strings.NewReader(row.text), row.file)
			if err != nil {
				t.Fatal(err)
			}
			if got := describe(f); got != row.want {
				t.Errorf("got  %q\nwant %q", got, row.want)
			}
			warnings := ""
			for _, c := range f.Connectors {
				warnings += strings.Join(c.Warnings, "\n")
			}
			if !strings.Contains(warnings, row.warning) || row.warning == "" && warnings != "" {
				t.Errorf("warnings %q, want %q", warnings, row.warning)
			}
		})
	}
}

func TestReadErrors(t *testing.T) {
	bomb := "a0: &a0 [x, x]\n"
	for i := 1; i < 60; i++ {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i, i-1)
	}
	for name, row := range map[string]struct{ file, text, want string }{
		"repeated key":    {"c.yaml", "name: a\nb: 1\nb: 2\n", "line 3: b is already set in line 2"},
		"tag":             {"c.yaml", "name: a\npassword: !sesame\n", "line 2: YAML reads a value that begins with !"},
		"anchor":          {"c.yaml", "name: a\npassword: &sesame\n", "line 2: YAML reads a value that begins with &"},
		"alias":           {"c.yaml", "name: a\npassword: *sesame\n", "begins with * and names no anchor"},
		"brackets":        {"c.yaml", "name: a\npattern: [a-z]\n", "line 2: the value of pattern is in brackets"},
		"nested":          {"c.yaml", "name: a\nerrors:\n  tolerance: all\n", "line 2: the value of errors is an object"},
		"template":        {"c.yaml", "name: a\nb: {{ x }}\n", "line 2: YAML reads a value that begins with {"},
		"comma in a list": {"c.yaml", "name: a\nb:\n- x,y\n", "line 3: each item of b"},
		"tab":             {"c.yaml", "name: a\nconfig:\n\tb: c\n", "line 3: found character that cannot start any token"},
		"backslash":       {"c.yaml", "name: a\nb: \"C:\\data\"\n", "use single quotes"},
		"cycle":           {"c.yaml", "&a {<<: *a}\n", "an anchor contains an alias of itself"},
		"alias bomb":      {"c.yaml", bomb, "the value of a0 is in brackets"},
		"no-break space":  {"c.yaml", "name:\u00a0a\nb: c\n", "no-break space"},
		"JSON comment":    {"-", "// a\n{\n\"config\": {}}", "line 1: a comment"},
		"prose":           {"c.yaml", "hello\n", "line 1: expected the settings of a connector"},
		"state":           {"c.yaml", "name: a\nstate: off\nconfig: {}\n", `line 2: state is "off"`},
		"mistyped kind":   {"c.yaml", strings.Replace(strimzi, "KafkaConnector", "KafkaConector", 1), "did you mean KafkaConnector"},
		"pause":           {"c.yaml", strimzi + "  pause: maybe\n", "line 11: spec.pause"},
		"JSON array":      {"c.json", `{"name":"a","topics":["x"]}`, `write one string with commas`},
		"second JSON":     {"-", "{}\n{\n\"a\": 1,\n}", "line 3: a comma before }"},
		"too large":       {"c.yaml", strings.Repeat("#", maxSize+1), "larger than 32 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(strings.NewReader(row.text), row.file)
			if err == nil || !strings.Contains(err.Error(), row.want) || strings.Contains(err.Error(), "sesame") {
				t.Errorf("got %v, want %s", err, row.want)
			}
		})
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{strimzi, "name=a\n", `[{"name":"a","config":{}}]`, "a: &a {b: c}\n<<: *a\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"-", "c.yaml", "c.json"} {
			if file, err := Read(strings.NewReader(text), name); (file == nil) == (err == nil) {
				t.Errorf("%s: got %v and %v", name, file, err)
			}
		}
	})
}
