package page

import (
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

// The steps of TestPage that watch and operate connectors.

func (s pageStory) list(t *testing.T, b *browsertest.Browser) {
	b.See(".list", `FAILED\s+billing\s+[^\n]*out of range.*SKIPPING\s+archive.*RUNNING\s+orders.*products\s[^\n]*\s+[1-9][\d.]*\s+–\s+3/3.*search`)
	inspect(t, b, "")
	b.Click("Restart failed (1)")
	b.See("output", `Restarted; FAILED after .*out of range`)
	b.Type("Filter", "source running")
	b.Until(`document.querySelectorAll('.row').length == 2 && location.hash == '#/?q=source+running'`)
	b.Type("Filter", "source")
	b.Click("Select all")
	for _, action := range [][2]string{{"Pause", "Paused: 2 PAUSED"}, {"Resume", "Resumed: 2 RUNNING"}} {
		b.Click(action[0])
		b.See("output", action[1])
	}
	b.Confirm("Restart 2", true)
	b.See("output", "Restarted: 2 RUNNING")
}

// seeRows waits until the list has exactly these connectors and group headings, in this order.
func seeRows(b *browsertest.Browser, names string) {
	b.Until(`[...document.querySelectorAll('.row .name, .group-row strong')].map(e => e.innerText).join(' ') == %s`, names)
}

func (s pageStory) arrange(t *testing.T, b *browsertest.Browser) {
	b.Click("Connectors")
	b.ClickOn(".tile", `^Unhealthy\s+2\s+1 failed`)
	seeRows(b, "billing archive")
	b.ClickOn(".tile", `^Lag\s+[34]\s`) // of the failed sink
	b.See(".row", "billing")
	b.Until(`location.hash == '#/?show=lagging&sort=lag' && !document.querySelector('[data-connector=orders]')`)
	b.ClickOn(".tile", "^All")
	b.Click("Sort by Connector")
	seeRows(b, "archive billing orders products search")
	b.Click("Sort by Connector")
	b.Choose("Group", "Group by type")
	seeRows(b, "sink search billing archive source products orders")
	b.See(".group-row", "sink.*3 connectors, 2 unhealthy")
	b.Type("Filter", "nothing has this name")
	b.See(".empty", "No connector matches")
	b.Type("Filter", "")
	inspect(t, b, "")
}

func (s pageStory) connector(t *testing.T, b *browsertest.Browser) {
	visit(b, "billing")
	b.See(".diagnosis .cause", "out of range")
	b.See(".diagnosis .cure", "dead letter queue")
	b.See(".pipeline .failed", `transforms.number.*Cast`)
	b.See(".pipeline", `topic\s+orders\s+converter\s+\w+Converter`)
	b.See("tr", `0\s+FAILED\s+n\d.*[a-z]{3}.*Restart task`)
	b.See(".tiles", `Lag\s+[34]\s+Read\s+\d.*Filtered\s+0`)
	inspect(t, b, "")
	b.Size(375, 700)
	b.Until(`document.querySelector('.tabs').getBoundingClientRect().bottom < innerHeight / 2`)
	b.Size(windowWidth, windowHeight)
	b.Click("Trace")
	b.See("pre", "Caused by")
	b.Click("Restart task 0")
	b.See("output", "Restarted task 0; FAILED after")
	b.Click("Events")
	b.See("table", `FAILED.*created\s+127.0.0.1`)
	inspect(t, b, "")
}

// logs finds the lines of a task through every node.
func (s pageStory) logs(t *testing.T, b *browsertest.Browser) {
	visit(b, "orders")
	b.Click("Logs")
	b.See(".logs tr", `INFO\s+n[123]\s`)
	owner := s.Nodes[0].View().Tasks()["billing-0"].Node
	for _, node := range []int{2, 1, 0} {
		b.Open(s.Nodes[node].URL + "/ui/#/c/billing/logs")
		b.See(".logs tr", `ERROR\s+`+owner+`\s`)
	}
	b.Choose("Level", "Errors")
	b.See(".logs tbody", `^(?!.*INFO).*ERROR.*out of range`)
	inspect(t, b, "")
	b.Type("Search the log", "no line has this")
	b.See(".logs", "No log lines match")
}

func (s pageStory) flow(t *testing.T, b *browsertest.Browser) {
	b.Click("Flow")
	b.See(".flow-node.sink", `billing\s+FAILED`)
	b.See(".flow-node.topic", `dead\s+dead letter queue`)
	b.See(".flow-node.source", `products\s+RUNNING · [\d.]+/s`)
	b.See(".flow-label", "^lag [34]$")
	inspect(t, b, "")
	b.Type("Filter", "billing")
	b.See(".flow-canvas", `^(?!.*products).*orders.*archive`)
	b.ClickOn(".flow-node.topic", "^orders")
	b.See("table", `orders\s+RUNNING\s+writes.*archive\s+SKIPPING\s+reads.*billing\s+FAILED\s+reads`)
	inspect(t, b, "")
	b.ClickOn(".flow-node", "^archive")
	b.See("h1", "^archive$")
}

// charts runs late in the story, because a node takes a sample only every 15 seconds.
func (s pageStory) charts(t *testing.T, b *browsertest.Browser) {
	b.Click("Connectors")
	b.Until(`document.querySelector('[data-connector=products] .sparkline .line')?.getBBox().width > 0`)
	visit(b, "search")
	b.See(".chart", `Throughput\s+peak [1-9]`)
	b.See(".chart", `Lag\s+peak \d`)
	visit(b, "billing")
	b.See(".mark-legend", `^(?=.*Configuration change)(?=.*Restart)(?=.*Failure)`)
	b.Choose("Period", "Last hour")
	b.Until(`document.querySelectorAll('.plot[aria-label*="60 minutes"]:has(canvas):has(.mark.change)').length == 3`)
	inspect(t, b, "")
}

func (s pageStory) errors(t *testing.T, b *browsertest.Browser) {
	b.Click("Errors")
	b.See("section", `^(?=.*billing\s+FAILED\s+failed\s+([2-9]|\d\d))(?=.*archive\s+SKIPPING\s+skipped\s+2)`)
	inspect(t, b, "")
}

func (s pageStory) keyboard(_ *testing.T, b *browsertest.Browser) {
	b.Press("g", "n")
	b.See("h1", "Nodes")
	b.Press("g", "f")
	b.See("h1", "Flow")
	b.Press("g", "e")
	b.See("h1", "Errors")
	b.Press("g", "c")
	b.See("h1", "Connectors")
	b.Press("?")
	b.See(":popover-open", "filter")
	b.Press("Escape", "/", "s", "o", "u", "r", "c", "e", "Escape")
	seeRows(b, "orders products")
	b.Press("j", "j", "k", "x", "r")
	b.See("dialog", "Restart orders.*is healthy")
	b.Press("Tab", "Enter")
	b.See("output", "Restarted; RUNNING after")
	b.Press("Enter")
	b.See("h1", "^orders$")
	b.Press("e")
	b.See("h1", "Edit orders")
	b.Click("Theme")
	b.Until(`getComputedStyle(document.body).backgroundColor == 'rgb(15, 17, 23)'`)
	b.Click("Theme")
}

func (s pageStory) tap(t *testing.T, b *browsertest.Browser) {
	visit(b, "products")
	b.Click("Tap")
	for _, task := range []string{"0", "1", "2"} {
		b.See(".sample h2", "^Task "+task)
	}
	b.Click("Hold")
	b.See("table", `read.*price: .*transforms.few.*seq: \d+.*convert.*"seq":\d+`)
	inspect(t, b, "")
	p := harness.RunTroupe(t, nil, "tap", "search", "--count", "2", "--to", s.Nodes[1].URL)
	code, output := p.WaitExit(harness.Timeout), p.Log()
	masked := regexp.MustCompile(`\{"seq":9+,"name":"x+"}`)
	if code != 0 || strings.Count(output, "record products-") != 2 || len(masked.FindAllString(output, -1)) != 2 {
		t.Errorf("troupe tap exits with %d and prints\n%s", code, output)
	}
}

func (s pageStory) letters(t *testing.T, b *browsertest.Browser) {
	visit(b, "archive")
	b.Click("Account")
	b.See("tr", `orders-0\s+4\s+0\s+2\s+2\s+0\s+0`)
	inspect(t, b, "")
	b.Click("Dead letters")
	b.See("table", `orders-0@3.*orders-0@1.*TRANSFORMATION.*xxxxx 9`)
	inspect(t, b, "")
	b.Click("orders-0@1")
	b.Click("Replay selected")
	b.See("output", "1 replayed: 0 written, 1 failed again")
	s.Nodes[1].Request(200, "PATCH", harness.ConnectorPath("archive")+"/config", map[string]string{"transforms.number.spec": "string"})
	b.Click("Overview")
	b.See("main", `Skipped\s+0.*Tasks.*0\s+RUNNING`) // the task of the new configuration
	b.Click("Dead letters")
	b.Click("orders-0@3")
	if q := b.Confirm("Discard selected", false); !strings.Contains(q, "orders-0@3 will never be replayed") {
		t.Errorf("it asks %q", q)
	}
	b.Click("Replay all")
	b.See("output", "2 replayed: 2 written")
	b.See("main", "No dead-letter records await replay")
	b.See("h1 + .state", "RUNNING")
	harness.WaitFile(t, s.file("archive.txt"), []string{"1", "3", "order 4", "order 2"})
}

// discard gives up two records that no configuration can read.
func (s pageStory) discard(t *testing.T, b *browsertest.Browser) {
	harness.CreateTopic(t, s.Addr, "scans", 1)
	harness.ProduceLines(t, s.Addr, "scans", "torn", "smudged")
	s.Nodes[0].Put("scanner", harness.FileSink("scanner", "scans.txt", "scans", "value.converter", harness.JSONConverter,
		"errors.tolerance", "all", "errors.deadletterqueue.topic.name", "scans-dead",
		"errors.deadletterqueue.topic.replication.factor", "1"))
	b.Open(s.Nodes[0].URL + "/ui/#/c/scanner/letters")
	b.See("table", `scans-0@1.*scans-0@0`)
	b.Click("scans-0@1")
	inspect(t, b, "")
	b.Confirm("Discard selected", true)
	b.See("output", "1 discarded")
	b.Until(`!document.querySelector('table').innerText.includes('scans-0@1')`)
	b.See("table", `scans-0@0`)
	b.Confirm("Discard all", true)
	b.See("main", "No dead-letter records await replay")
	b.See("h1 + .state", "RUNNING")
	b.Click("Account")
	b.See("main", `Discarded\s+2`)
	b.Open(s.Nodes[0].URL + "/ui/#/")
	s.Nodes[0].Request(204, "DELETE", harness.ConnectorPath("scanner"), nil)
}

func (s pageStory) offsets(t *testing.T, b *browsertest.Browser) {
	b.Click("Offsets")
	b.See("main", `Stop the connector to set.*orders-0\s+4\s+4\s+0`)
	b.Click("Stop")
	b.See("output", "Stopped; STOPPED")
	b.Type("New offset of orders-0", "5")
	b.Click("Set offsets")
	b.See("output", "has no offset 5: it goes from 0 to 4")
	b.Type("New offset of orders-0", "2026-02-31 03:00")
	b.Click("Set offsets")
	b.See("output", "2026-02-31 03:00 is not a date")
	b.Type("New offset of orders-0", "earliest")
	if q := b.Confirm("Set offsets", false); !strings.Contains(q, "to 0: 4 records will be delivered again") {
		t.Errorf("it asks %q", q)
	}
	b.Type("New offset of orders-0", "3")
	inspect(t, b, "")
	b.Confirm("Set offsets", true)
	b.See("tr", `orders-0\s+3\s+4\s+1`)
	b.Click("Resume")
	harness.WaitFile(t, s.file("archive.txt"), []string{"1", "3", "order 4", "order 2", "order 4"})

	visit(b, "orders")
	b.Click("Stop")
	b.See("output", "Stopped; STOPPED")
	b.See("main", "has no tasks")
	b.Click("Offsets")
	b.Type(`New offset of {"filename":"orders.txt"}`, `{"position": 9007199254740993}`)
	b.Confirm("Set offsets", true)
	b.See("td", `^{"position":9007199254740993}`)
	b.See("output", "altered")
	b.Confirm("Reset offsets", true)
	b.See("main", "has no offsets")
}
