package restapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
)

// logsAt returns a log with one line at each of the given seconds. A line repeats the query that it was read with.
func logsAt(seconds ...int) func(time.Time, string, string) []telemetry.LogLine {
	return func(_ time.Time, level, connector string) (lines []telemetry.LogLine) {
		for _, s := range seconds {
			lines = append(lines, telemetry.LogLine{At: time.Unix(int64(s), 0), Level: level, Connector: connector})
		}
		return lines
	}
}

func TestClusterLog(t *testing.T) {
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	other, asked := node(t, Options{Logs: logsAt(1, 3)}), node(t, Options{Logs: logsAt(2)})
	asked.nodes.view = cluster.View{Node: "n1", Nodes: []cluster.NodeView{
		{ID: "n1", URL: asked.url}, {ID: "n2", URL: other.url}, {ID: "n3", URL: broken.URL},
		{ID: "n4", URL: broken.URL, State: "gone"},
	}}
	var log ClusterLog
	response := call(t, "GET", asked.url+"cluster/logs?connector=a%2Fb&level=WARN", "")
	if err := json.Unmarshal([]byte(response.body), &log); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, line := range log.Lines {
		got = append(got, fmt.Sprint(line.At.Unix(), " ", line.Node, " ", line.Level, " ", line.Connector))
	}
	if want := []string{"1 n2 WARN a/b", "2 n1 WARN a/b", "3 n2 WARN a/b"}; !slices.Equal(got, want) {
		t.Errorf("lines: %q, want %q", got, want)
	}
	if !slices.Equal(log.Silent, []string{"n3"}) {
		t.Errorf("silent nodes: %q, want n3", log.Silent)
	}
}

func TestClusterLogOfStandaloneWorker(t *testing.T) {
	seconds := make([]int, clusterLogLines+5)
	for i := range seconds {
		seconds[i] = i
	}
	h := handlerOf(Options{Logs: logsAt(seconds...)})
	var log ClusterLog
	if err := json.Unmarshal(ask(h, "GET", "/cluster/logs", "").Body.Bytes(), &log); err != nil {
		t.Fatal(err)
	}
	if len(log.Lines) != clusterLogLines || log.Lines[0].At.Unix() != 5 {
		t.Errorf("got %d lines, want the newest %d", len(log.Lines), clusterLogLines)
	}
	if w := ask(h, "GET", "/cluster/logs?level=loud", ""); w.Code != http.StatusBadRequest {
		t.Errorf("an unknown level: %d %s", w.Code, w.Body)
	}
}
