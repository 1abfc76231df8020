package manage

import (
	"maps"
	"strings"
	"testing"
)

func connectorFile(name string) string { return "name: " + name + "\nconnector.class: C\n" }

// nodeWith returns a node that has the connectors of connectorFile.
func nodeWith(names ...string) *fakeNode {
	n := &fakeNode{responses: map[string]string{"POST /config/check": `{}`,
		"GET /connectors": `["` + strings.Join(names, `","`) + `"]`}}
	for _, name := range names {
		n.responses["GET /connectors/"+name+"/config"] = `{"connector.class":"C"}`
	}
	return n
}

func TestApplyFindsFilesAndPrunes(t *testing.T) {
	const create, prune = "POST /connectors", "DELETE /connectors/team/old"
	type files = map[string]string
	for name, row := range map[string]struct {
		files        files
		args, stdin  string
		code         int
		want, writes string
	}{
		"prunes by pattern": {args: "c --prune team*", want: "team/old  deleted", writes: prune},
		"without --prune":   {args: "c", want: "1 connector as in the files already"},
		"standard input":    {args: "-", stdin: connectorFile("b"), want: "b  created", writes: create},
		"names a subfolder": {files: files{"c/sub/b.yaml": connectorFile("b")}, args: "c", want: "Skipped c/sub/"},
		"reads a subfolder": {files: files{"c/sub/b.yaml": connectorFile("b")}, args: "c -R", writes: create},
		"a subfolder is named too": {files: files{"c/sub/b.yaml": connectorFile("b")}, args: "c c/sub --prune team*",
			writes: create + "," + prune},
		"links": {files: files{"d/b.yaml": connectorFile("b"), "c/d": "->../d", "c/loop": "->.", "c/z.yaml": "->a.yaml"},
			args: "c -R", writes: create},
		"hidden files": {files: files{"c/.github/ci.yml": "on: {}", "c/.ci.yml": "jobs: {}", "c/.#a.yaml": "->gone"},
			args: "c -R --prune team*", want: "Skipped c/.github/", writes: prune},
		"other resources": {files: files{"c/k.yaml": "apiVersion: v1\nkind: Secret\n"}, args: "c --prune team*",
			want: "Skipped Secret (line 1) in c/k.yaml", writes: prune},

		"a skipped subfolder": {files: files{"c/sub/o.yaml": connectorFile("team/old")}, args: "c --prune *",
			code: 1, want: "--prune could delete the connectors of c/sub/"},
		"an unreadable file": {files: files{"c/o.yaml": "a: b: c"}, args: "c --prune *", code: 1, want: "c/o.yaml: "},
		"an empty file":      {files: files{"c/o.yaml": ""}, args: "c --prune *", code: 1, want: "nothing was changed"},
		"a broken link":      {files: files{"c/o.yaml": "->gone"}, args: "c --prune *", code: 1, want: "c/o.yaml"},
		"a broken link to a folder": {files: files{"c/team": "->gone"}, args: "c -R --prune *", code: 1,
			want: "nothing was changed"},
		"no file":      {files: files{"e/README.md": ""}, args: "c e --prune *", code: 1, want: "e has no file"},
		"no input":     {args: "- --prune *", code: 1, want: "found no connector"},
		"bad pattern":  {args: "c --prune [", code: 1, want: "not a valid pattern"},
		"no pattern":   {args: "c --prune=", code: 1, want: "--prune needs a pattern"},
		"one name":     {files: files{"c/b.json": `{"name":"a"}`}, args: "c", code: 1, want: "a is in c/a.yaml and in c/b.json"},
		"a line break": {args: "-", stdin: `{"name":"b\nc"}`, code: 1, want: "has a control character"},
		"two names":    {args: "-", stdin: `{"name":"b","config":{"name":"c"}}`, code: 1, want: `named "b", but "c"`},
		"invalid file": {files: files{"c/b.yaml": "name: b"}, args: "c --prune team*", code: 2, want: "Not deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			all := files{"c/a.yaml": connectorFile("a")}
			maps.Copy(all, row.files)
			inFolder(t, all)
			n := nodeWith("a", "other", "team/old")
			n.stdin = row.stdin
			n.expect(t, "apply --no-wait "+row.args, row.code, row.want)
			if got := strings.Join(n.writes, ","); got != row.writes {
				t.Errorf("the writes are %q, want %q", got, row.writes)
			}
		})
	}
}

func TestApplyOrdersStateAndConfiguration(t *testing.T) {
	const config = "PUT /connectors/a/config"
	for _, row := range []struct{ now, file, writes string }{
		{running, "state: paused\nconfig: {connector.class: C}", "PUT /connectors/a/pause"},
		{running, "state: stopped\nconfig: {connector.class: D}", "PUT /connectors/a/stop," + config},
		{paused, "state: running\nconfig: {connector.class: D}", config + ",PUT /connectors/a/resume"},
		{paused, "state: paused\nconfig: {connector.class: C}", ""},
		{paused, "config: {connector.class: C}", ""},
		{running, "initial_state: paused\nconfig: {connector.class: C}", ""},
	} {
		n := nodeWith("a")
		n.stdin, n.responses["GET /connectors/a/status"] = "name: a\n"+row.file, statusText(row.now, 0, row.now+"@1")
		n.expect(t, "apply --no-wait -", 0)
		if got := strings.Join(n.writes, ","); got != row.writes {
			t.Errorf("%s with %q: the writes are %q, want %q", row.now, row.file, got, row.writes)
		}
	}
}

func TestRepeatedApplyStillFails(t *testing.T) {
	n := nodeWith("a")
	n.stdin = connectorFile("a")
	n.responses["GET /connectors?expand"] = `{"a":{"status":` + statusText("", 1, "RUNNING", "FAILED:no folder") + `}}`
	n.expect(t, "apply -", 2, "a  unchanged; FAILED: no folder")
	for health, code := range map[string]int{
		`"health":"RESTARTING"`:                      2,
		`"health":"WAITING","cause":"permission"`:    2,
		`"health":"WAITING","cause":"missing_topic"`: 0,
		`"health":"SKIPPING","cause":"bad_record"`:   0,
	} {
		n.responses["GET /connectors?expand"] = `{"a":{"health":{` + health + `}}}`
		n.expect(t, "apply -", code)
	}
}

func TestMaskedValuesAreNotStored(t *testing.T) {
	n := nodeWith("a")
	n.stdin = connectorFile("a") + "url: jdbc:postgresql://db/s?password=[hidden]\n"
	n.expect(t, "apply -", 2, "url  it contains [hidden]")
	n.expect(t, "set a password=[hidden]", 2, "password  it contains [hidden]")
	if len(n.writes) > 0 {
		t.Errorf("the commands wrote %q", n.writes)
	}
}

func TestDiff(t *testing.T) {
	long := strings.Repeat("x", 100)
	n := nodeWith("a", "other", "team/old")
	n.responses["GET /connectors/a/config"] = `{"connector.class":"C","pin":"1111","query":"` + long + `1",
		"url":"jdbc:postgresql://db/s?password=old-sesame","db.password":"old-sesame2",
		"http.url":"https://hooks.example/sesame3?code=sesame4","http.headers.additional":"Cookie:sesame5"}`
	n.responses["PUT /connector-plugins/C/config/validate"] = `{"configs":[{"definition":{"name":"pin","type":"PASSWORD"}}]}`
	n.responses["POST /config/check"] = `{"warnings":[{"setting":"query","message":"query is odd"}]}`
	n.stdin = connectorFile("a") + "pin: 2222\nquery: " + long + "2\nurl: jdbc:postgresql://db/s?password=new-sesame\n"
	out := n.expect(t, "diff - --prune team*", 2, "db.password  [hidden] -> (none)", long+"1 -> "+long+"2",
		"pin  [hidden] -> [hidden] (the secret differs)", "s?password=[hidden] (the secret differs)",
		"warning: query is odd", "- team/old\n? other  is in no file\n", "1 to change, 0 to create", "1 to delete")
	if strings.Contains(out, "sesame") || len(n.writes) > 0 {
		t.Errorf("diff wrote %q, and printed:\n%s", n.writes, out)
	}
}

func TestValidateWithoutTheCheckRoute(t *testing.T) {
	n := &fakeNode{stdin: connectorFile("a"), responses: map[string]string{
		"PUT /connector-plugins/C/config/validate": `{"configs":[{"value":{"name":"topic","errors":["topic: Missing"]}}]}`}}
	n.expect(t, "validate -", 2, "a: 1 error (standard input)\n  topic  Missing\n")
}

func TestSetRefusesBadArguments(t *testing.T) {
	n := nodeWith("a")
	for args, want := range map[string]string{
		"a":                 "KEY=VALUE",
		"a password= s3cr3": "setting 2 is not of the form",
		"a k=1 --unset k":   "more than once",
		"a file=VALUE":      "placeholder",
		"a name=b":          "cannot be changed",
		"b k=1":             "there is no connector b",
	} {
		if out := n.expect(t, "set "+args, 1, want); strings.Contains(out, "s3cr3") || len(n.writes) > 0 {
			t.Errorf("set %s wrote %q, and printed %s", args, n.writes, out)
		}
	}
}
