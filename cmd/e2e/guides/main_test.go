// Package guides follows the pages of docs/guides on real servers. A family with its own rig tests its guide there.
package guides

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

func TestMain(m *testing.M) { harness.Main(m) }

// dev is troupe dev with its demonstration.
type dev struct {
	harness.Worker
	kafka string
	args  []string
}

// newDev chooses the addresses of a worker that is not yet started.
func newDev(t *testing.T) *dev {
	rest, kafka := tcptest.FreeAddr(t), tcptest.FreeAddr(t)
	return &dev{harness.Worker{URL: "http://" + rest}, kafka,
		[]string{"dev", "--rest", rest, "--kafka", kafka, "--registry", "127.0.0.1:0"}}
}

func startDev(t *testing.T, env ...string) *dev {
	d := newDev(t)
	d.Command = harness.RunTroupe(t, env, append(d.args, "--data", t.TempDir())...)
	d.WaitLog("Ctrl-C stops it")
	return d
}

// checkHealthy fails if a guide's pipeline has a failure or a finding.
func (d *dev) checkHealthy() {
	d.T.Helper()
	status := harness.RunTroupe(d.T, nil, "status", "--strict", "--to", d.URL)
	equal(d.T, "the exit code of troupe status", status.WaitExit(harness.Timeout), 0)
}

// checkUndone fails unless only the demonstration's connectors remain.
func (d *dev) checkUndone() {
	d.T.Helper()
	var names []string
	must(d.T, json.Unmarshal([]byte(d.Request(200, "GET", "/connectors", nil)), &names))
	slices.Sort(names)
	equal(d.T, "the connectors", strings.Join(names, " "), "access-log accounts accounts-copy products products-csv")
}

func interrupt(c *harness.Command) {
	c.T.Helper()
	c.Signal(syscall.SIGINT)
	equal(c.T, "the exit code after Ctrl-C", c.WaitExit(harness.Timeout), 0)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t testing.TB, subject string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %v, want %v", subject, got, want)
	}
}
