package diagnosis

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/restapi"
)

// httpSink returns an HTTP sink with three records, whose server responds with the result of status.
func httpSink(status func(*subject, *http.Request) int) func(*subject) map[string]string {
	return func(c *subject) map[string]string {
		c.topic(objects...)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(status(c, r))
		}))
		c.root.Cleanup(server.Close)
		return map[string]string{"connector.class": "HttpSink", "topics": c.name, "value.converter": "StringConverter",
			"http.url": server.URL, "http.authorization.type": "none", "max.retries": "0", "retry.backoff.ms": "100"}
	}
}

// hasWritten returns a check of the sink's written records and its lag.
func hasWritten(written, lag int64) func(*subject) {
	return func(c *subject) {
		harness.Eventually(c.t, func() string {
			var all map[string]struct{ Metrics restapi.ConnectorMetrics }
			must(c.t, json.Unmarshal([]byte(c.worker.Request(200, "GET", "/connectors?expand=metrics", nil)), &all))
			m := all[c.name].Metrics
			if m.Written == nil || *m.Written != written || m.LagRecords == nil || *m.LagRecords != lag {
				text, _ := json.Marshal(m)
				return fmt.Sprintf("want %d written and a lag of %d: %s", written, lag, text)
			}
			return ""
		})
	}
}

var httpRows = []row{
	{name: "rate-limited",
		create: httpSink(func(c *subject, _ *http.Request) int {
			if _, err := os.Stat(c.path("raised")); err != nil {
				return http.StatusTooManyRequests
			}
			return http.StatusOK
		}),
		then:   hasWritten(0, 3),
		health: "WAITING|STALLED", cause: advice.Throttled, stage: "connector", text: `responded 429`,
		cures: []cure{outside(func(c *subject) { c.write("raised", "") })}, arrived: hasWritten(3, 0)},
	{name: "no-content-type",
		create: httpSink(func(_ *subject, r *http.Request) int {
			if r.Header.Get("Content-Type") != "application/json" {
				return http.StatusUnsupportedMediaType
			}
			return http.StatusOK
		}),
		then:   hasWritten(0, 3),
		health: "FAILED", cause: advice.Configuration, stage: "connector", text: `responded 415`,
		cures: []cure{set("http.headers.content.type")}, arrived: hasWritten(3, 0)},
}
