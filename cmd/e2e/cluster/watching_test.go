package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestWatching: any node of a cluster tells how far connectors are behind, what has happened to
// them and why one does not move.
func TestWatching(t *testing.T) {
	harness.Parallel(t)
	begin := time.Now()
	// Only a node with TLS exports the certificate metrics that the alert rules use.
	key := testpki.NewAuthority(t, "ca").Issue(t, "node").KeyStore()
	c := harness.StartCluster(t, 2, patient("admin.listeners", "https://127.0.0.1:0",
		"admin.listeners.https.ssl.keystore.type", "PEM",
		"admin.listeners.https.ssl.keystore.location", testpki.Write(t, filepath.Join(t.TempDir(), "key.pem"), key))...)
	asked, topic, dir := c.Nodes[1], harness.Unique("watched"), t.TempDir()
	harness.CreateTopic(t, c.Addr, topic, 2)
	harness.ProduceLines(t, c.Addr, topic, harness.NumberedLines("line", 0, 40)...)
	get := func(path string, out any) string {
		t.Helper()
		text := asked.Request(200, "GET", path, nil)
		if err := json.Unmarshal([]byte(text), out); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return text
	}
	type reason struct {
		State, What, Do string
		Failure         *struct{ Setting, Record, Sample string }
	}
	explained := func(name, state, summary string) reason {
		t.Helper()
		var first reason
		harness.Eventually(t, func() string {
			var e struct {
				State, Summary string
				Reasons        []reason
			}
			text := get(harness.ConnectorPath(name)+"/explain", &e)
			if e.State != state || !strings.Contains(e.Summary, summary) {
				return "it is explained with " + text
			}
			if len(e.Reasons) > 0 {
				first = e.Reasons[0]
			}
			return ""
		})
		return first
	}

	sink := topic + "-sink"
	asked.Put(sink, harness.FileSink(sink, filepath.Join(dir, "out"), topic, "tasks.max", "2"))
	explained(sink, "RUNNING", "is caught up with its topics")
	type lag struct {
		Records    int64
		Seconds    float64
		Partitions []struct {
			Partition int
			Committed *int64
			End       int64
		}
	}
	harness.Eventually(t, func() string {
		var l lag
		text, committed := get(harness.ConnectorPath(sink)+"/lag", &l), int64(0)
		for _, p := range l.Partitions {
			if p.Committed != nil {
				committed += *p.Committed
			}
		}
		if l.Records != 0 || len(l.Partitions) != 2 || committed != 40 {
			return "after 40 records the lag is " + text
		}
		return ""
	})
	harness.Eventually(t, func() string {
		var all map[string]struct {
			Metrics struct {
				Records int64
				Lag     *int64 `json:"lag_records"`
				Tasks   []struct{ Node, State string }
			}
		}
		text := get("/connectors?expand=metrics", &all)
		if m := all[sink].Metrics; m.Records != 40 || m.Lag == nil || *m.Lag != 0 || len(m.Tasks) != 2 || m.Tasks[0].Node == m.Tasks[1].Node || m.Tasks[0].State != "RUNNING" {
			return "the metrics are " + text
		}
		return ""
	})
	asked.Request(204, "PUT", harness.ConnectorPath(sink)+"/stop", nil)
	explained(sink, "STOPPED", "on request")
	harness.ProduceLines(t, c.Addr, topic, harness.NumberedLines("line", 40, 10)...)
	harness.Eventually(t, func() string {
		var l lag
		text := get(harness.ConnectorPath(sink)+"/lag", &l)
		if l.Records != 10 || l.Seconds <= 0 || l.Seconds > time.Since(begin).Seconds() {
			return "while it is stopped the lag is " + text
		}
		tier.Within(t, "the lag", time.Duration(l.Seconds*float64(time.Second)), time.Minute)
		return ""
	})

	source := topic + "-source"
	if err := os.WriteFile(filepath.Join(dir, "empty"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	asked.Put(source, harness.FileSource(source, filepath.Join(dir, "empty"), topic))
	explained(source, "RUNNING", "returned no record")
	bad := topic + "-bad"
	asked.Put(bad, harness.FileSink(bad, filepath.Join(dir, "bad"), topic, "transforms", "c", "transforms.c.type", "org.apache.kafka.connect.transforms.Cast$Value", "transforms.c.spec", "int8"))
	// The details of the failure are missing while the task's node is too busy to report them.
	harness.Eventually(t, func() string {
		r := explained(bad, "FAILED", "")
		if r.Failure == nil || r.Failure.Setting != "transforms.c" ||
			!strings.HasPrefix(r.Failure.Record, "record "+topic) || !strings.HasPrefix(r.Failure.Sample, "xxxx") ||
			!strings.Contains(r.Do, "errors.tolerance=all") {
			return fmt.Sprintf("the failed record is explained with %+v, %+v", r, r.Failure)
		}
		return ""
	})

	asked.Request(202, "PUT", harness.ConnectorPath(sink)+"/resume", nil)
	// The metric of findings has a series only while there is one.
	asked.Request(200, "POST", harness.ConnectorPath(source)+"/findings", map[string]any{
		"findings": []map[string]string{{"kind": "loss", "code": "other", "message": "Lines are missing."}}})
	harness.Eventually(t, func() string { return dashboardsLack(t, c) })

	var events []struct{ What, Text, From, Node string }
	text := get(harness.ConnectorPath(sink)+"/events", &events)
	var happened []string
	for _, e := range events {
		happened = append(happened, e.What)
	}
	for _, want := range []string{"created", "moved", "RUNNING", "stopped"} {
		if !slices.Contains(happened, want) {
			t.Errorf("the events have no %s: %s", want, text)
		}
	}
	if i := slices.Index(happened, "stopped"); i >= 0 && events[i].From != "127.0.0.1" {
		t.Errorf("the stop came from %q", events[i].From)
	}
	// A node that was started again knows them from the topics.
	asked.Shutdown()
	asked.Launch()
	asked.WaitReady()
	before := len(events)
	harness.Eventually(t, func() string {
		if get(harness.ConnectorPath(sink)+"/events", &events); len(events) < before {
			return fmt.Sprintf("%d of %d events are known after a restart", len(events), before)
		}
		return ""
	})
}

// scrapeAll returns the metrics of all nodes.
func scrapeAll(c *harness.Cluster) (page string) {
	for _, n := range c.Nodes {
		page += n.Request(200, "GET", "/metrics", nil)
	}
	return page
}

var metricName = regexp.MustCompile(`\b(?:kafka_connect|troupe|process)_\w+`)

// dashboardsLack holds the dashboard and the alert rules of the docs to what running nodes have.
func dashboardsLack(t *testing.T, c *harness.Cluster) string {
	t.Helper()
	page := scrapeAll(c)
	// This cluster has no database and no search server, so their metrics are checked against the manual's lists.
	prefixes := map[string]string{"metrics.md": "troupe_(?:cdc|verify)_", "search.md": "troupe_search_"}
	for file, prefix := range prefixes {
		listed, err := os.ReadFile(filepath.Join("docs", file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile("(?m)^\\| `("+prefix+`\w+)`).FindAllStringSubmatch(string(listed), -1) {
			page += "\n" + m[1] + " "
		}
	}
	for _, file := range []string{"troupe.json", "alerts.yaml"} {
		b, err := os.ReadFile(filepath.Join("docs", "dashboards", file))
		if err != nil {
			t.Fatal(err)
		}
		names := metricName.FindAllString(string(b), -1)
		if len(names) < 5 {
			t.Errorf("%s names only %v", file, names)
		}
		for _, name := range names {
			if !strings.Contains(page, "\n"+name+"{") && !strings.Contains(page, "\n"+name+" ") {
				return fmt.Sprintf("%s asks for %s, which no node has", file, name)
			}
		}
	}
	return ""
}
