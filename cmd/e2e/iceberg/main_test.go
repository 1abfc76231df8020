// Package iceberg tests the Iceberg sink with real workers, Iceberg's own REST catalog and SeaweedFS. Each test ends by
// reading its tables with Iceberg's Java reader and PyIceberg.
package iceberg

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/httpfault"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestMain(m *testing.M) {
	harness.Timeout = 3 * time.Minute // also in make proofs: these tests state no bound on wall time
	harness.Main(m)
}

const interval = "iceberg.control.commit.interval-ms"

type row = icebergtest.Row

// rig is a worker and a catalog.
type rig struct {
	*harness.Worker
	t           *testing.T
	catalog     *icebergtest.Catalog
	kafka, name string
	props       map[string]string
	connectors  []string // none of them may fail
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, catalog: icebergtest.New(t), kafka: kafkatest.Shared(t).Addr(), name: harness.Unique("ice")}
	r.props = harness.DistributedProps(t, r.kafka)
	return r
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (r *rig) start() { r.Worker = harness.StartWorker(r.t, r.props) }

// sink returns the configuration of a sink that reads JSON from the topic r.name.
func (r *rig) sink(settings ...string) map[string]string {
	return harness.With(r.catalog.Settings(), append([]string{
		"connector.class", "org.apache.iceberg.connect.IcebergSinkConnector", "topics", r.name, interval, "1000",
		"key.converter", "org.apache.kafka.connect.storage.StringConverter", "value.converter", harness.JSONConverter,
		"iceberg.tables.auto-create-enabled", "true"}, settings...)...)
}

// await polls until check returns "".
func (r *rig) await(check func() string) {
	r.t.Helper()
	tier.Poll(r.t, harness.Timeout, 500*time.Millisecond, func() string {
		for _, name := range r.connectors {
			if s := r.Status(name); strings.Contains(s.String(), "FAILED") {
				r.t.Fatalf("%s has failed: %s", name, s.Traces())
			}
		}
		return check()
	})
}

// reach waits until a fault has hit a request.
func (r *rig) reach(fault *httpfault.Injection) {
	r.t.Helper()
	r.await(func() string {
		if fault.Hits() == 0 {
			return "no request has reached the fault"
		}
		return ""
	})
}

// awaitRows waits until the Java reader finds exactly the wanted rows.
func (r *rig) awaitRows(table string, want []row) {
	r.t.Helper()
	r.await(func() string {
		if diff := icebergtest.Diff(r.catalog.Rows(r.t, table, icebergtest.JavaOnly), want); diff != "" {
			return fmt.Sprintf("%s has %s", table, diff)
		}
		return ""
	})
}

// hasRows checks a table with both readers.
func (r *rig) hasRows(table string, want []row) {
	r.t.Helper()
	if diff := icebergtest.Diff(r.catalog.Rows(r.t, table), want); diff != "" {
		r.t.Errorf("%s has %s", table, diff)
	}
}

// hasNoLoss waits until no connector reports a loss. A snapshot resolves the losses of a migration.
func (r *rig) hasNoLoss() {
	r.t.Helper()
	for _, name := range r.connectors {
		r.await(func() string {
			var why cluster.Explanation
			must(r.t, json.Unmarshal([]byte(r.Request(200, "GET", harness.ConnectorPath(name)+"/explain", nil)), &why))
			if why.Health != cluster.HealthRunning {
				return fmt.Sprintf("%s is %s: %s %+v", name, why.Health, why.Summary, why.Findings)
			}
			return ""
		})
	}
}
