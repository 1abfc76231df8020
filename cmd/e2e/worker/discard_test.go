package worker

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
)

func getJSON[T any](w *harness.Worker, path string) (v T) {
	w.T.Helper()
	if err := json.Unmarshal([]byte(w.Request(200, "GET", path, nil)), &v); err != nil {
		w.T.Fatal(err)
	}
	return v
}

// awaitLetters waits until n dead-letter records of a connector await replay, and returns their listing.
func awaitLetters(w *harness.Worker, name string, n int) (page cluster.Letters) {
	w.T.Helper()
	harness.Eventually(w.T, func() string {
		if page = getJSON[cluster.Letters](w, harness.ConnectorPath(name)+"/dlq"); len(page.Letters) != n {
			return fmt.Sprintf("%s has the dead-letter records %+v, want %d", name, page.Letters, n)
		}
		return ""
	})
	return page
}

// TestDiscard discards records of a running, a failed and a stopped sink, and of a source that shares its queue.
// After a restart of all nodes and a fix, a replay writes only the record that was kept.
func TestDiscard(t *testing.T) {
	harness.Parallel(t)
	dir := t.TempDir()
	out, audit := filepath.Join(dir, "out"), filepath.Join(dir, "audit")
	c := &harness.Cluster{T: t, Addr: harness.EmbeddedBroker(t), Group: harness.Unique("cluster")}
	c.Add("audit.log.file", audit)
	c.Add()
	launch := func() {
		for _, n := range c.Nodes {
			n.Launch()
		}
		for _, n := range c.Nodes {
			n.WaitReady()
		}
		c.WaitFormed()
	}
	launch()
	w, other, topic := c.Nodes[0], c.Nodes[1], harness.Unique("discard")
	const sink, path = "sink", "/connectors/sink"
	id := func(offset int) string { return fmt.Sprintf("%s-0@%d", topic, offset) }
	troupe := func(code int, want string, args ...string) {
		t.Helper()
		p := harness.RunTroupe(t, nil, append(args, "--to", w.URL)...)
		if got := p.WaitExit(harness.Timeout); got != code || !strings.Contains(p.Log(), want) {
			t.Fatalf("troupe %v exits with %d, want %d and %q in\n%s", args, got, code, want, p.Log())
		}
	}
	discard := func(n *harness.Node, status int, want string, body map[string]any) {
		t.Helper()
		if got := n.Request(status, "POST", path+"/dlq/discard", body); !strings.Contains(got, want) {
			t.Fatalf("%v: got %s, want %s", body, got, want)
		}
	}
	awaitDiagnosis := func(ok func(cluster.Explanation) bool) {
		t.Helper()
		harness.Eventually(t, func() string {
			if e := getJSON[cluster.Explanation](other.Worker, path+"/explain"); !ok(e) {
				return fmt.Sprintf("the diagnosis is %+v", e)
			}
			return ""
		})
	}
	queue := []string{"errors.tolerance", "all", "errors.deadletterqueue.topic.name", topic + "-dead",
		"errors.deadletterqueue.topic.replication.factor", "1"}
	fixed := harness.FileSink(sink, out, topic, queue...)
	config := harness.With(fixed, "value.converter", harness.JSONConverter, "value.converter.schemas.enable", "false")
	harness.CreateTopic(t, c.Addr, topic, 1)
	harness.ProduceLines(t, c.Addr, topic, "bad 0", "bad 1", "bad 2")
	w.Put(sink, config)
	harness.AppendLines(t, filepath.Join(dir, "in"), "no number")
	w.Put("source", harness.With(harness.FileSource("source", filepath.Join(dir, "in"), topic+"-numbers", queue...),
		"transforms", "c", "transforms.c.type", "org.apache.kafka.connect.transforms.Cast$Value",
		"transforms.c.spec", "int32"))
	awaitLetters(w.Worker, sink, 3)
	ofSource := awaitLetters(w.Worker, "source", 1).Letters[0].ID

	for _, n := range c.Nodes {
		discard(n, 400, "Either letters", map[string]any{})
		discard(n, 400, "needs end", map[string]any{"all": true})
		discard(n, 400, "end is", map[string]any{"all": true, "end": "now"})
		discard(n, 409, "another topic", map[string]any{"all": true, "end": "other/id@0:9"})
		discard(n, 404, "Nothing was discarded", map[string]any{"letters": []string{id(0), ofSource}})
	}
	discard(other, 400, "Name fewer", map[string]any{"letters": slices.Repeat([]string{id(0)}, 10_000)})
	troupe(1, "or --all", "dlq", sink, "--discard")
	troupe(1, "needs --yes", "dlq", sink, "--discard", "--all")

	replayLetters(w.Worker, sink, map[string]any{"letters": []string{id(1)}})
	awaitDiagnosis(func(e cluster.Explanation) bool {
		if e.Health != cluster.HealthSkipping {
			return false
		}
		last := e.Reasons[0].Cures[len(e.Reasons[0].Cures)-1]
		return last.Action == advice.ActionDiscard && slices.Equal(last.Letters, []string{id(1)})
	})
	troupe(0, "1 discarded", "dlq", sink, id(1), "--discard")
	discard(other, 200, `"discarded":0`, map[string]any{"letters": []string{id(1)}})

	seen := awaitLetters(w.Worker, sink, 2)
	harness.ProduceLines(t, c.Addr, topic, "bad 3")
	awaitLetters(w.Worker, sink, 3)
	discard(other, 200, `"discarded":2`, map[string]any{"all": true, "end": seen.End})
	if late := awaitLetters(w.Worker, sink, 1).Letters[0]; late.ID != id(3) {
		t.Fatalf("the record that was kept is %+v", late)
	}
	troupe(0, "1 discarded", "dlq", sink, "--discard", "--all", "--yes")
	awaitDiagnosis(func(e cluster.Explanation) bool { return e.Healthy && e.DeadLettersDiscarded == 4 })
	troupe(0, "1 discarded", "dlq", "source", ofSource, "--discard")

	harness.ProduceLines(t, c.Addr, topic, "bad 4", "bad 5", "bad 6")
	awaitLetters(w.Worker, sink, 3)
	w.Request(204, "PUT", path+"/stop", nil)
	w.WaitState(sink, "STOPPED")
	discard(other, 200, `"discarded":1`, map[string]any{"letters": []string{id(5)}})
	harness.ProduceLines(t, c.Addr, topic, "bad 7")
	w.Put(sink, harness.With(config, "errors.tolerance", "none"))
	w.Request(202, "PUT", path+"/resume", nil)
	w.WaitState(sink, "RUNNING FAILED")
	discard(w, 200, `"discarded":1`, map[string]any{"letters": []string{id(4)}})

	for _, n := range c.Nodes {
		n.Shutdown()
	}
	launch()
	w.Put(sink, fixed)
	w.WaitState(sink, "RUNNING RUNNING")
	replayLetters(w.Worker, sink, map[string]any{"all": true})
	harness.Eventually(t, func() string {
		got := slices.Compact(slices.Sorted(slices.Values(harness.FileLines(out))))
		if !slices.Equal(got, []string{"bad 6", "bad 7"}) {
			return fmt.Sprintf("the file has %q", got)
		}
		return ""
	})
	if a := replayLetters(w.Worker, "source", map[string]any{"all": true}); a.Replayed != 0 {
		t.Errorf("the source has replayed %+v", a)
	}
	troupe(0, "Discarded dead-letter records: 6", "audit", sink)
	troupe(0, "  discarded\n", "dlq", sink, "--all")
	harness.Eventually(t, func() string {
		got := other.Metrics("troupe_connector_discarded_records_total")
		if len(got) != 2 || !strings.HasSuffix(got[0], `"sink"} 6`) || !strings.HasSuffix(got[1], `"source"} 1`) {
			return fmt.Sprint(got)
		}
		return ""
	})
	if !slices.ContainsFunc(harness.FileLines(audit), func(line string) bool {
		return strings.Contains(line, `"done"`) && strings.Contains(line, "/dlq/discard") && strings.Contains(line, id(4))
	}) {
		t.Errorf("the audit log lacks the discard: %q", harness.FileLines(audit))
	}
}
