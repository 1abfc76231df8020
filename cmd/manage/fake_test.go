package manage

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// fakeNode responds to the requests of a command without a network, so that it works in virtual time.
type fakeNode struct {
	// responses has the bodies by method and path. A missing one is a 404, except that any write succeeds.
	responses map[string]string
	// respond, if set, comes first. It returns "" to pass a request on.
	respond func(request string) string
	writes  []string
	stdin   string
}

// RoundTrip implements [http.RoundTripper].
func (n *fakeNode) RoundTrip(r *http.Request) (*http.Response, error) {
	request := r.Method + " " + r.URL.Path
	if r.URL.Path == "/connectors" && r.URL.Query().Has("expand") {
		request += "?expand"
	}
	body, known := n.responses[request]
	if n.respond != nil {
		if text := n.respond(request); text != "" {
			body, known = text, true
		}
	}
	w := httptest.NewRecorder()
	switch {
	case r.Method != http.MethodGet && strings.HasPrefix(r.URL.Path, "/connectors"):
		n.writes = append(n.writes, request)
	case !known:
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = io.WriteString(w, body)
	response := w.Result()
	response.Request = r
	return response, nil
}

// run executes a command line against the node, and returns its output on both streams and its exit code.
func (n *fakeNode) run(t *testing.T, args ...string) (string, int) {
	t.Helper()
	var out strings.Builder
	c := newCall(IO{In: strings.NewReader(n.stdin), Out: &out, Err: &out, Now: time.Now})
	c.client = &client{bases: []string{"http://node"}, http: &http.Client{Transport: n}}
	all := commands()
	cmd := all[slices.IndexFunc(all, func(cmd *command) bool { return cmd.name == args[0] })]
	cmd.local = true // the client is set
	fs := cmd.build(c).Flags()
	if err := fs.Parse(args[1:]); err != nil {
		t.Fatal(err)
	}
	c.args = fs.Args()
	if exit, ok := errors.AsType[*Exit](c.filter.error(cmd.execute(context.Background(), c))); ok {
		return out.String() + exit.Text, exit.Code
	}
	return out.String(), 0
}

// expect runs a command line, and checks its exit code and that its output has all parts.
func (n *fakeNode) expect(t *testing.T, line string, code int, parts ...string) string {
	t.Helper()
	out, got := n.run(t, strings.Fields(line)...)
	if got != code || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
		t.Errorf("troupe %s exits with %d, want %d and %q:\n%s", line, got, code, parts, out)
	}
	return out
}

// inFolder changes to a new folder with the given files. A text that begins with -> is the target of a link.
func inFolder(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for path, text := range files {
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if target, isLink := strings.CutPrefix(text, "->"); isLink {
			err = errors.Join(err, os.Symlink(target, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(text), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
