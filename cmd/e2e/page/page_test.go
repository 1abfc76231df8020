package page

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const castValue = "org.apache.kafka.connect.transforms.Cast$Value"

// inspect checks the current view with axe and at the width of a phone. Only make proofs repeats
// the costly check in the dark scheme. `make pictures` keeps the view for the docs, if it has a name.
func inspect(t *testing.T, b *browsertest.Browser, picture string) {
	t.Helper()
	var loaded bool
	if b.Eval("!!window.axe", &loaded); !loaded {
		axe, err := os.ReadFile("testdata/axe/axe.min.js")
		if err != nil {
			t.Fatal(err)
		}
		b.Eval(string(axe), nil)
	}
	schemes := []string{"light"}
	if tier.Proofs() {
		schemes = []string{"dark", "light"}
	}
	for _, scheme := range schemes {
		b.Scheme(scheme)
		var found []string
		b.Eval(`scrollTo(0, 0), axe.run({preload: false, resultTypes: ['violations']}).then(r => r.violations.filter(v => /serious|critical/.test(v.impact))
			.map(v => v.id + ': ' + v.nodes[0].html + ' ' + v.nodes[0].failureSummary))`, &found)
		if len(found) > 0 {
			t.Errorf("axe, in %s: %s", scheme, strings.Join(found, "\n"))
		}
		if picture != "" && os.Getenv("TROUPE_WRITE_DOCS") != "" {
			if err := os.WriteFile("docs/web-ui/"+picture+"-"+scheme+".png", b.Picture(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.Size(375, 700)
	var width int
	if b.Eval(`document.documentElement.scrollWidth`, &width); width > 375 {
		t.Errorf("on a phone the view is %d pixels wide", width)
	}
	b.Size(1200, 760)
}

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

// TestPage goes through each view and each action with three nodes. The steps build on each other.
func TestPage(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	s := pageStory{&harness.Cluster{T: t, Addr: ownBroker(t), Group: "shop"}, t.TempDir()}
	for range 3 {
		n := s.Add("rest.ui.enable", "true", "rebalance.settle.ms", "3600000") // only the steps move tasks
		n.Dir = s.dir
		n.Launch()
	}
	for _, n := range s.Nodes {
		n.WaitReady()
	}
	s.WaitFormed()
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
	b.Open(s.Nodes[0].URL + "/ui")
	for _, step := range []struct {
		name    string
		do      func(*testing.T, *browsertest.Browser)
		refused string // pattern of requests that may fail
	}{
		{"connectors", s.list, "^$"}, {"connector", s.connector, "^$"}, {"errors", s.errors, "^$"}, {"keyboard", s.keyboard, "^$"}, {"tap", s.tap, "^$"},
		{"edit", s.edit, "status of 400"}, {"dead letters", s.letters, "^$"}, {"offsets", s.offsets, "^$"}, {"new and delete", s.names, "status of 40[49]"},
		{"nodes", s.drain, "status of 404"}, {"deaths", s.deaths, ""},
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

// visit goes to a connector's view by way of the list.
func visit(b *browsertest.Browser, name string) {
	b.Click("Connectors")
	b.See("h1", "^Connectors$")
	b.Click(name)
	b.Until(`document.querySelector('h1').textContent == %s`, name)
}

func (s pageStory) list(t *testing.T, b *browsertest.Browser) {
	b.See(".list", `FAILED\s+billing\s+[^\n]*order 2.*SKIPPING\s+archive.*RUNNING\s+orders.*products.*3/3\s+[1-9].*search`)
	inspect(t, b, "connectors")
	b.Click("Restart failed (1)")
	b.See("output", `Restarted; FAILED after .*order 2`)
	b.Type("Filter", "source running")
	b.Until(`document.querySelectorAll('.row').length == 2 && location.hash == '#/?q=source+running'`)
	b.Type("Filter", "source")
	b.Click("Select all")
	for _, action := range [][2]string{{"Pause", "Paused: 2 PAUSED"}, {"Resume", "Resumed: 2 RUNNING"}, {"Restart 2", "Restarted: 2 RUNNING"}} {
		b.Click(action[0])
		b.See("output", action[1])
	}
}

func (s pageStory) connector(t *testing.T, b *browsertest.Browser) {
	visit(b, "billing")
	b.See(".card", `order 2.*errors.tolerance=all`)
	b.See(".pipeline .FAILED", `transforms.number.*Cast`)
	b.See("tr", `0\s+FAILED\s+n\d.*[a-z]{3}.*Restart task`)
	b.See(".tiles", `[34]\s+behind`)
	inspect(t, b, "connector")
	b.Click("Trace")
	b.See("pre", "Caused by")
	b.Click("Restart task 0")
	b.See("output", "Restarted task 0; FAILED after")
	b.Click("Events")
	b.See("table", `FAILED.*created\s+127.0.0.1`)
	inspect(t, b, "")
}

func (s pageStory) errors(t *testing.T, b *browsertest.Browser) {
	b.Click("Errors")
	b.See("section", `^(?=.*billing\s+FAILED\s+failed\s+([2-9]|\d\d))(?=.*archive\s+SKIPPING\s+skipped\s+2)`)
	inspect(t, b, "errors")
}

func (s pageStory) keyboard(_ *testing.T, b *browsertest.Browser) {
	b.Press("g", "n")
	b.See("h1", "Nodes")
	b.Press("g", "e")
	b.See("h1", "Errors")
	b.Press("g", "c")
	b.See("h1", "Connectors")
	b.Press("?")
	b.See(":popover-open", "filter")
	b.Press("Escape", "/", "s", "o", "u", "r", "c", "e", "Escape")
	b.See(".list", `Nodes\s+RUNNING\s+orders.*RUNNING\s+products`)
	b.Press("j", "j", "k", "x", "r")
	b.See("output", "Restarted; RUNNING after")
	b.Press("Enter")
	b.See("h1", "^orders$")
	b.Press("e")
	b.See("h1", "Edit orders")
	b.Click("Theme")
	b.Until(`getComputedStyle(document.body).backgroundColor == 'rgb(21, 23, 26)'`)
	b.Click("Theme")
}

func (s pageStory) tap(t *testing.T, b *browsertest.Browser) {
	visit(b, "products")
	b.Click("Tap")
	for _, task := range []string{"0", "1", "2"} {
		b.See("small", "^Task "+task)
	}
	b.Click("Hold")
	b.See("table", `read.*price: .*transforms.few.*seq: \d+.*convert.*"seq":\d+`)
	inspect(t, b, "tap")
	p := harness.RunTroupe(t, nil, "tap", "search", "--count", "2", "--to", s.Nodes[1].URL)
	if code, said := p.WaitExit(harness.Timeout), p.Log(); code != 0 || strings.Count(said, "record products-") != 2 || !strings.Contains(said, `"xxx":9`) || strings.Contains(said, "seq") {
		t.Errorf("troupe tap ends with %d and says\n%s", code, said)
	}
}

func (s pageStory) edit(t *testing.T, b *browsertest.Browser) {
	visit(b, "billing")
	b.Click("Edit transforms.number")
	b.Type("transforms.number.spec", "text")
	b.Click("Apply")
	b.See("output", "1 error: see transforms.number.spec")
	b.See(".field:has([aria-invalid=true])", `transforms.number.spec.*Invalid`)
	b.See("tr", `transforms.number.spec\s+int32\s+text`)
	inspect(t, b, "edit")
	s.Nodes[1].Request(200, "PATCH", harness.ConnectorPath("billing")+"/config", map[string]string{"api.password": "sesame"}) // a colleague
	b.Type("transforms.number.spec", "string")
	b.Click("Apply")
	b.See("output", "Applied; RUNNING after")
	b.Until(`document.querySelector('[aria-label=JSON]').value.includes('"api.password": "[hidden]"')`)
	var text string
	b.Eval(`document.querySelector('[aria-label=JSON]').value`, &text)
	b.Type("JSON", strings.Replace(text, "{", `{"errors.retry.timeout": 9007199254740993,`, 1))
	b.Click("Apply")
	b.See(".edit", "What changes\\s+Nothing")
	b.Type("Find or add a setting", "note")
	b.Type("note", "a")
	b.Eval(`{const clipboardData = new DataTransfer; clipboardData.setData('text', ' -- b\nc'); document.activeElement.dispatchEvent(new ClipboardEvent('paste', {clipboardData}))}`, nil)
	b.Until(`JSON.parse(document.querySelector('[aria-label=JSON]').value).note == %s`, "a -- b\nc")
	b.Click("billing")
	b.Click("Settings")
	b.See("table", `api.password\s+\[hidden].*9007199254740993`)
	b.Click("Show secrets")
	b.See("table", "sesame")
	inspect(t, b, "")
}

func (s pageStory) letters(t *testing.T, b *browsertest.Browser) {
	visit(b, "archive")
	b.Click("Dead letters")
	b.See("table", `orders-0@3.*orders-0@1.*TRANSFORMATION.*xxxxx 9`)
	inspect(t, b, "letters")
	b.Click("orders-0@1")
	b.Click("Replay selected")
	b.See("output", "1 replayed: 0 written, 1 failed again")
	s.Nodes[1].Request(200, "PATCH", harness.ConnectorPath("archive")+"/config", map[string]string{"transforms.number.spec": "string"})
	b.See("h1 + .state", "RUNNING")
	b.Click("Replay all")
	b.See("output", "2 replayed: 2 written")
	b.See("main", "No dead letters wait")
	harness.WaitFile(t, s.file("archive.txt"), []string{"1", "3", "order 4", "order 2"})
}

func (s pageStory) offsets(t *testing.T, b *browsertest.Browser) {
	b.Click("Position")
	b.See("main", `orders-0\s+4\s+4\s+0.*Stop the connector to set`)
	b.Click("Stop")
	b.See("output", "Stopped; STOPPED")
	b.Type("New offset of orders-0", "5")
	b.Click("Set offsets")
	b.See("output", "has no offset 5: it goes from 0 to 4")
	b.Type("New offset of orders-0", "earliest")
	if q := b.Confirm("Set offsets", false); !strings.Contains(q, "to 0: 4 records will come again") {
		t.Errorf("it asks %q", q)
	}
	b.Type("New offset of orders-0", "3")
	inspect(t, b, "position")
	b.Confirm("Set offsets", true)
	b.See("tr", `orders-0\s+3\s+4\s+1`)
	b.Click("Resume")
	harness.WaitFile(t, s.file("archive.txt"), []string{"1", "3", "order 4", "order 2", "order 4"})

	visit(b, "orders")
	b.Click("Stop")
	b.See("output", "Stopped; STOPPED")
	b.See("main", "It has no tasks")
	b.Click("Position")
	b.Type(`New offset of {"filename":"orders.txt"}`, `{"position": 9007199254740993}`)
	b.Confirm("Set offsets", true)
	b.See("td", `^{"position":9007199254740993}`)
	b.See("output", "altered")
	b.Confirm("Reset offsets", true)
	b.See("main", "It has no offsets")
}

func (s pageStory) names(t *testing.T, b *browsertest.Browser) {
	for i, name := range []string{`<img src=x onerror="console.error('run')"> & 'a/b?c#d%'`, strings.Repeat("ü0123", 40), "..", "__proto__"} {
		b.Click("Connectors")
		b.Click("New connector")
		b.Click("FileStreamSourceConnector")
		b.Type("file", "orders.txt")
		b.Type("topic", "other")
		if i == 0 {
			b.Type("name", "orders")
			b.Click("Check")
			b.See("output", "valid")
			inspect(t, b, "new")
			b.Click("Create")
			b.See("output", "already exists")
		}
		b.Type("name", name)
		b.Click("Create")
		b.See("output", "Created; RUNNING")
		visit(b, name)
		b.See("main", "It runs")
		if i == 1 {
			inspect(t, b, "")
		}
		if q := b.Confirm("Delete", false); !strings.Contains(q, name) || !strings.Contains(q, "settings are lost") {
			t.Errorf("it asks %q", q)
		}
		b.Click("Pause")
		b.See("output", "Paused; PAUSED")
		b.Confirm("Delete", true)
		b.See(".tiles", `^5\s+connectors`)
	}
}

func (s pageStory) drain(t *testing.T, b *browsertest.Browser) {
	b.Click("Nodes")
	b.Click("Drain n2")
	b.See("output", "n2 is draining, with 0 tasks")
	b.See("tr", `n2\s+n[13]\s+.*drain`)
	inspect(t, b, "nodes")
	b.Click("Undrain n2")
	b.See("output", "n2 is running")
}

func (s pageStory) deaths(t *testing.T, b *browsertest.Browser) {
	visit(b, "products")
	b.See("table", `RUNNING\s+n3`)
	s.Nodes[2].Crash()
	b.See("table", `(RUNNING\s+n[12].*){3}`)

	s.Nodes[0].Shutdown() // the open stream must not hold it up
	b.See(".lost", "does not answer")
	inspect(t, b, "")
	s.Nodes[1].Request(202, "PUT", harness.ConnectorPath("products")+"/pause", nil)
	s.Nodes[0].Launch()
	b.See("h1 + .state", "PAUSED")
	b.See("header", "n1 live")

	s.WaitFormed()
	b.Click("Nodes")
	b.See("td b", "n2")
	s.Nodes[0].Crash()
	b.Click("Continue on n2")
	b.See("header", "n2 live")
	b.See("h1", "Nodes")
}
