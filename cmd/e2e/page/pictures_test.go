package page

import (
	"os"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func generator(topic, rate string, extra ...string) map[string]string {
	return harness.With(map[string]string{"connector.class": "ProbeSource", "topic": topic, "rate": rate,
		"value.converter": harness.JSONConverter}, extra...)
}

func csvSink(name, topic string, extra ...string) map[string]string {
	return harness.With(map[string]string{"connector.class": "CsvSink", "topics": topic, "file": name + ".csv",
		"value.converter": harness.JSONConverter}, extra...)
}

// TestPagePictures takes the screenshots of docs/web-ui.md. It runs a shop for some minutes, so that the charts
// have data.
func TestPagePictures(t *testing.T) {
	tier.Proof(t)
	if os.Getenv("TROUPE_WRITE_DOCS") == "" {
		t.Skip("only make pictures takes the screenshots")
	}
	s := startStory(t)
	w := s.Nodes[0]
	harness.AppendLines(t, s.file("refunds.txt"), "1", "order 2", "3")
	s.Create(map[string]map[string]string{
		"orders":           generator("orders", "20", "tasks.max", "3"),
		"orders-export":    csvSink("orders-export", "orders"),
		"orders-warehouse": csvSink("orders-warehouse", "orders"),
		"products":         generator("products", "12"),
		"products-search":  csvSink("products-search", "products"),
		"refunds":          harness.FileSource("refunds", "refunds.txt", "refunds"),
		"refunds-billing": harness.FileSink("refunds-billing", "billing.txt", "refunds",
			"transforms", "number", "transforms.number.type", castValue, "transforms.number.spec", "int32"),
	})
	patch := func(name, key, value string) {
		w.Request(200, "PATCH", harness.ConnectorPath(name)+"/config", map[string]string{key: value})
	}
	for _, change := range []func(){
		func() { patch("orders", "rate", "35") },
		func() { patch("orders-warehouse", "file", "missing/orders.csv") },
		func() { patch("products", "rate", "30") },
		func() { patch("orders-warehouse", "file", "orders-warehouse.csv") },
		func() { patch("orders", "rate", "25") },
		func() { w.Request(202, "PUT", harness.ConnectorPath("products-search")+"/pause", nil) },
	} {
		time.Sleep(35 * time.Second)
		change()
	}
	time.Sleep(45 * time.Second)

	b := browsertest.Start(t)
	b.Open(w.URL)
	b.Until(`document.querySelector('[data-connector=orders] .sparkline .line')?.getBBox().width > 0`)
	inspect(t, b, "connectors-light")
	visit(b, "orders-warehouse")
	b.See(".chart", "peak")
	inspect(t, b, "charts-dark")
	visit(b, "refunds-billing")
	b.See(".chart", "peak")
	inspect(t, b, "diagnosis-light")
	b.Open(w.URL + "/ui/#/new/JdbcSink")
	b.Type("name", "orders-reports")
	b.Click("Choose topics")
	b.ClickOn(".choices label", "orders")
	inspect(t, b, "form-light")
	b.Confirm("Flow", true)
	b.See(".flow-label", "lag")
	inspect(t, b, "flow-light")
	b.Open(w.URL + "/ui/#/topics/products")
	b.See(".records td", "price")
	inspect(t, b, "records-dark")
}
