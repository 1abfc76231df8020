package page

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const castValue = "org.apache.kafka.connect.transforms.Cast$Value"

// pageStory is a cluster with some connectors, and somebody who looks at it.
type pageStory struct {
	*harness.Cluster
	dir string
}

// ownBroker starts a broker for one test, so that topics can have realistic names. It is Apache Kafka in
// make proofs, and otherwise the much cheaper broker of troupe dev.
func ownBroker(t *testing.T) string {
	t.Helper()
	if tier.Proofs() {
		return kafkatest.Start(t).Addr()
	}
	b, err := devbroker.Start(t.Context(), devbroker.Options{Ephemeral: true, Addr: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(harness.Context(t)) })
	return b.Addr()
}

// startStory starts three nodes without connectors.
func startStory(t *testing.T) pageStory {
	s := pageStory{&harness.Cluster{T: t, Addr: ownBroker(t), Group: "shop"}, t.TempDir()}
	for range 3 {
		n := s.Add("rest.ui.enable", "true", "offset.flush.interval.ms", "1000",
			"rebalance.settle.ms", "3600000") // only the steps move tasks
		n.Dir = s.dir
		n.Launch()
	}
	for _, n := range s.Nodes {
		n.WaitReady()
	}
	s.WaitFormed()
	return s
}

// TestPage goes through each view and each action with three nodes. The steps build on each other.
func TestPage(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	s := startStory(t)
	harness.CreateTopic(t, s.Addr, "orders", 1)
	harness.CreateTopic(t, s.Addr, "products", 3)
	harness.AppendLines(t, s.file("orders.txt"), "1", "order 2", "3", "order 4")
	cast := []string{"transforms", "number", "transforms.number.type", castValue, "transforms.number.spec", "int32"}
	s.Create(map[string]map[string]string{
		"orders":  harness.FileSource("orders", "orders.txt", "orders"),
		"billing": harness.FileSink("billing", "billing.txt", "orders", cast...),
		"archive": harness.With(harness.FileSink("archive", "archive.txt", "orders", cast...),
			"errors.tolerance", "all", "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1"),
		"products": {"connector.class": "ProbeSource", "topic": "products", "rate": "20", "tasks.max": "3", "tap.preview": "text", "value.converter": harness.JSONConverter, "value.converter.schemas.enable": "false",
			"transforms": "few", "transforms.few.type": "org.apache.kafka.connect.transforms.ReplaceField$Value", "transforms.few.include": "seq,name"},
		"search": harness.FileSink("search", "search.txt", "products"),
	})
	s.Nodes[0].WaitState("billing", "RUNNING FAILED")
	b.Open(s.Nodes[0].URL) // a browser is led to /ui/
	for _, step := range []struct {
		name    string
		do      func(*testing.T, *browsertest.Browser)
		refused string // pattern of requests that may fail
	}{
		{"connectors", s.list, "^$"},
		{"sort, group and filter", s.arrange, "^$"},
		{"connector", s.connector, "^$"},
		{"logs", s.logs, "^$"},
		{"errors", s.errors, "^$"},
		{"flow", s.flow, "^$"},
		{"keyboard", s.keyboard, "^$"},
		{"tap", s.tap, "^$"},
		{"unmask", s.unmask, "^$"},
		{"edit", s.edit, "status of 400"},
		{"history", s.history, "^$"},
		{"dead letters", s.letters, "^$"},
		{"offsets", s.offsets, "^$"},
		{"guided form", s.guidedForm, "^$"},
		{"new and delete", s.names, "status of 40[49]"},
		{"secrets", masksLikeTheServer, "^$"},
		{"charts", s.charts, "^$"},
		{"discard", s.discard, "^$"},
		{"findings", s.findings, "^$"},
		{"nodes", s.drain, "status of 404"},
		{"deaths", s.deaths, ""},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.do(t, b.In(t)) }) {
			return
		}
		if failed := slices.DeleteFunc(b.Refused(), regexp.MustCompile(step.refused).MatchString); len(failed) > 0 {
			t.Errorf("%s: requests failed: %q", step.name, failed)
		}
	}
}

func (s pageStory) file(name string) string { return filepath.Join(s.dir, name) }

// config returns the stored configuration of a connector.
func (s pageStory) config(name string) (config map[string]string) {
	body := s.Nodes[0].Request(200, "GET", harness.ConnectorPath(name)+"/config", nil)
	if err := json.Unmarshal([]byte(body), &config); err != nil {
		s.T.Fatal(err)
	}
	return config
}

// visit goes to a connector's view by way of the list.
func visit(b *browsertest.Browser, name string) {
	b.Click("Connectors")
	b.See("h1", "^Connectors$")
	b.Click(name)
	b.Until(`document.querySelector('h1').textContent == %s`, name)
}

func (s pageStory) drain(t *testing.T, b *browsertest.Browser) {
	b.Click("Nodes")
	b.See(".moves", `^(?!.*it is new)`)
	b.See(".nodes", `(\d%.*\d\sMB.*){3}`)
	b.Click("Drain n2")
	b.See("output", "n2 is draining, with 0 tasks")
	b.See("tr", `n2\s+n[13]\s+.*drain`)
	inspect(t, b, "")
	b.Click("Undrain n2")
	b.See("output", "n2 is running")
}

func (s pageStory) deaths(t *testing.T, b *browsertest.Browser) {
	visit(b, "products")
	b.See("table", `RUNNING\s+n3`)
	s.Nodes[2].Crash()
	b.See("table", `(RUNNING\s+n[12].*){3}`)

	s.Nodes[0].Shutdown() // the open stream must not hold it up
	b.See(".lost", "does not respond")
	inspect(t, b, "")
	s.Nodes[1].Request(202, "PUT", harness.ConnectorPath("products")+"/pause", nil)
	s.Nodes[0].Launch()
	b.See("h1 + .state", "PAUSED")
	b.See("header", "n1 live")

	s.WaitFormed()
	b.Click("Nodes")
	b.See("td strong", "n2")
	s.Nodes[0].Crash()
	b.Click("Continue on n2")
	b.See("header", "n2 live")
	b.See("h1", "Nodes")
}
