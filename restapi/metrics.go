package restapi

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/restapi/access"
)

// serveMetrics serves /metrics. A user that is limited to some connectors gets the plain text format, without the
// samples of other connectors.
func (a *api) serveMetrics(w http.ResponseWriter, r *request) {
	if r.mayEverywhere(access.Viewer) {
		a.metrics.ServeHTTP(w, r.Request)
		return
	}
	plain := r.Clone(r.Context())
	plain.Header = http.Header{"Accept": {"text/plain"}}
	response := &heldResponse{ResponseWriter: w}
	a.metrics.ServeHTTP(response, plain)
	body := response.body.Bytes()
	if response.status == http.StatusOK {
		body = filterMetrics(string(body), func(connector string) bool { return r.may(access.Viewer, connector) })
	}
	response.send(body)
}

// nodeMetrics are the prefixes of the worker's own metrics. Other metrics come from plugins, which name connectors
// in labels of their own choice.
var nodeMetrics = []string{"troupe_", "kafka_connect_", "go_", "process_"}

// filterMetrics returns the samples of the node and of the visible connectors, with the comments of their families.
func filterMetrics(text string, visible func(connector string) bool) []byte {
	var out bytes.Buffer
	comments := "" // of the current family, until its first visible sample
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			if strings.HasPrefix(line, "# HELP") {
				comments = ""
			}
			comments += line
			continue
		}
		connector, labeled := connectorLabel(line)
		ofNode := slices.ContainsFunc(nodeMetrics, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
		if labeled && visible(connector) || !labeled && ofNode {
			out.WriteString(comments + line)
			comments = ""
		}
	}
	return out.Bytes()
}

// connectorLabel returns the value of the label connector in a sample, and whether the sample has that label.
func connectorLabel(sample string) (string, bool) {
	_, labels, _ := strings.Cut(sample, "{")
	for {
		name, rest, _ := strings.Cut(labels, "=")
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return "", false
		}
		if name == "connector" {
			value, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
			return value, true
		}
		labels = strings.TrimPrefix(rest[len(quoted):], ",")
	}
}
