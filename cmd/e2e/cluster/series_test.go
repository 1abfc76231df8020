package cluster

import (
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/restapi"
)

// TestSeriesOutlivesItsNode kills the node that sampled a sink, and reads the samples from the other node.
func TestSeriesOutlivesItsNode(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 2, patient()...)
	name, out := harness.Unique("charted"), filepath.Join(t.TempDir(), "out")
	lines := harness.NumberedLines("line", 0, 45)
	harness.CreateTopic(t, c.Addr, name, 1)
	harness.ProduceLines(t, c.Addr, name, lines...)
	c.Create(map[string]map[string]string{name: harness.FileSink(name, out, name)})
	harness.WaitFile(t, out, lines)
	c.Nodes[0].WaitAccount(name, 1, restapi.Account{In: 45, Acknowledged: 45})
	owner, other := c.Nodes[0], c.Nodes[1]
	if !strings.Contains(owner.Request(200, "GET", "/cluster/tasks", nil), name) {
		owner, other = other, owner
	}
	other.Request(204, "POST", harness.ConnectorPath(name)+"/tasks/0/restart", nil)
	charted := func() string {
		var s cluster.Series
		text := other.Request(200, "GET", harness.ConnectorPath(name)+"/series", nil)
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		records := 0.0
		for _, rate := range s.Rates {
			if rate != nil {
				records += *rate * float64(s.Step)
			}
		}
		if math.Round(records) != 45 || len(s.Rates) != 240 || s.Rates[0] != nil || !strings.Contains(text, `"created"`) ||
			!strings.Contains(text, `"restarted"`) {
			return fmt.Sprintf("%v records in %s", records, text)
		}
		return ""
	}
	harness.EventuallyIn(t, 2*harness.Timeout, charted)
	edge := fmt.Sprintf(`{"connector":%[1]q,"topic":%[1]q,"kind":"reads","active":true,`, name)
	if flow := other.Request(200, "GET", "/flow", nil); !strings.Contains(flow, edge) {
		t.Errorf("the flow is %s", flow)
	}
	other.Request(400, "GET", "/series?minutes=61", nil)
	if status, text, _ := other.Try("GET", "/cluster/series?have=null", nil); status/100 != 4 {
		t.Errorf("an unsigned request for samples got %d %s", status, text)
	}
	owner.Crash()
	if problem := charted(); problem != "" {
		t.Error(problem)
	}
	if text := other.Request(200, "GET", "/series", nil); !strings.Contains(text, name) {
		t.Errorf("the sparklines are %s", text)
	}
}
