package manage

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

// TestPrintedMembers checks that -o json keeps its members, whichever members the responses have.
func TestPrintedMembers(t *testing.T) {
	responses := map[string]string{
		"/connectors": `["a"]`,
		"/connectors?expand": `{"a":{"status":{"name":"a","connector":{"state":"RUNNING","worker_id":"w"},
			"tasks":[{"id":0,"state":"PAUSED","version":"1"}],"type":"sink"},"metrics":{"records":5,"tasks":[]}}}`,
		"/cluster":           `{"group":"g","leader":null,"generation":3,"nodes":[{"id":"n","boot":"b","tasks":1}]}`,
		"/connector-plugins": `[{"class":"A","type":"sink"},{"class":"B","type":"source","version":"2"}]`,
		"/admin/loggers":     `{"root":{"level":"INFO","last_modified":7}}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		if r.URL.Query().Has("expand") {
			path += "?expand"
		}
		_, _ = io.WriteString(w, responses[path])
	}))
	defer server.Close()
	const nodes = `[{"connectors":0,"id":"n","labels":null,"state":"","tasks":1,"url":"","version":""}]`
	for command, want := range map[string]string{
		"nodes": nodes,
		"status": `{"cluster":{"group":"g","leader":"","nodes":` + nodes + `},` +
			`"connectors":1,"failures":[],"task_states":{"PAUSED":1},"tasks":1,"waiting_tasks":0,` +
			`"unhealthy":[],"unreachable_nodes":[]}`,
		"ls": `{"a":{"info":{"config":null},"metrics":{"lag_records":null,"records_per_second":0,"tasks":[]},` +
			`"status":{"connector":{"state":"RUNNING","trace":"","worker_id":"w"},` +
			`"tasks":[{"id":0,"state":"PAUSED","trace":"","worker_id":""}],"type":"sink"}}}`,
		"plugins": `[{"class":"A","type":"sink","version":null},{"class":"B","type":"source","version":"2"}]`,
		"loggers": `{"root":{"level":"INFO"}}`,
	} {
		var out, got bytes.Buffer
		root := &cobra.Command{}
		root.AddCommand(Commands(IO{Out: &out, Now: time.Now, Getenv: func(string) string { return "" }})...)
		root.SetArgs([]string{command, "-o", "json", "--to", server.URL})
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := json.Compact(&got, out.Bytes()); err != nil || got.String() != want {
			t.Errorf("%s prints %s (%v), want %s", command, &got, err, want)
		}
	}
}
