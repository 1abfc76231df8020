package cmd

import (
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/restapi/users"
)

func TestUsersCommand(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.yaml")
	run := func(input, line string) string {
		var out strings.Builder
		root := rootCommand(&out, &out, nil)
		root.SetIn(strings.NewReader(input))
		root.SetArgs(normalize(root, append(strings.Fields("users "+line), "--file", path)))
		if err := root.Execute(); err != nil {
			if exitCode(err) != exitUsage {
				t.Errorf("%s: exit code %d", line, exitCode(err))
			}
			return "error: " + err.Error()
		}
		return out.String()
	}
	login := func(name, password string) bool {
		a, err := users.Load(path, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest("GET", "/", nil)
		r.SetBasicAuth(name, password)
		p, _ := a.Authenticate(r)
		return p != nil
	}
	for _, step := range []struct{ input, line, want string }{
		{"", "list", "error: reading the users file"},
		{"x", "add ann", "error: --role is missing"},
		{"x", "add --role viewer", "error: usage"},
		{"x", "add a:b --role viewer", "not a valid user name"},
		{"x", "add ann --role boss", "is not a role"},
		{"x", "add ann --role admin --connectors a*", "cannot be limited"},
		{"x", "add ann --role viewer --connectors=", "empty connector pattern"},
		{"\n", "add ann --role viewer", "the password is empty"},
		{"a\nb\n", "add ann --role viewer", "one line"},
		{strings.Repeat("x", 5000), "add ann --role viewer", "more than 72 bytes"},
		{"\ufeff pass wörd \r\n", "add ann --role editor --connectors a*,b", "added user ann: editor:a*,b\n"},
		{"", "add ann --role editor:a-.* --keep-password", `"a-.*" is not read as a regular expression`},
		{"x", "add ann --role admin --topics a", "cannot have topic patterns"},
		{"x", "add ann --role editor --topics=", "list of topic patterns is empty"},
		{"x", "add ann --role editor --topics a.+", "the only wildcards"},
		{"x", "add ann --role editor[topics:a", "end with ]"},
		{"x", "add ann --role editor[topics:a] --topics b", "--topics has no effect"},
		{"", "add ann --role editor:a[topics:a] --role editor:b --keep-password", "given twice"},
		{"", "add ann --role editor --topics a.* --keep-password", "also covers other teams' connectors"},
		{"", "add ann --role editor[topics:a.*,b] --role viewer --connectors c --keep-password", "updated"},
		{"", "list", "editor:c[topics:a.*,b] viewer:c "},
		{"", "token ann --role editor:c --role viewer:c", "has the roles of its user"},
		{"", "token ann --topics a", "--role is missing"},
		{"", "add ann --role viewer --role editor:c --keep-password", "updated user ann: editor:c viewer\n"},
		{"", "add bob --role viewer --keep-password", `has no user "bob"`},
		{"", "token bob", "add --role"},
		{"", "token ann --role admin", "has the roles of its user"},
		{"", "token ann --expires 0s", "must be positive"},
		{"", "token ann --revoke=", "no token with that ID"},
		{"", "remove bob", `has no user "bob"`},
	} {
		if got := run(step.input, step.line); !strings.Contains(got, step.want) {
			t.Errorf("%s: %q, want %q", step.line, got, step.want)
		}
	}
	token := strings.TrimSuffix(run("", "token ci --role operator --expires 1h"), "\n")
	if !login("ann", " pass wörd ") || !login("ci", token) {
		t.Error("the password or the token is refused")
	}
	if text, _ := os.ReadFile(path); strings.Contains(string(text), "wörd") || strings.Contains(string(text), token) {
		t.Errorf("the file has a secret:\n%s", text)
	}
	list := strings.Fields(run("", "list"))
	if got := strings.Join(list[4:12], " "); got != "ann editor:c viewer yes - ci operator no" {
		t.Fatalf("list: %v", list)
	}
	run("", "token ci --revoke "+list[12])
	run("", "remove ann")
	if got := strings.Join(strings.Fields(run("", "list"))[4:], " "); got != "ci operator no -" {
		t.Errorf("after revoke and remove: %s", got)
	}
}
