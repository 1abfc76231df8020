package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const jaegerVersion = "1.42.0" // as in scripts/test-deps.sh

// startJaeger starts a Jaeger that stores spans in memory, and returns its addresses.
func startJaeger(t *testing.T) (otlp, ui string) {
	dir, err := daemon.Installed("jaeger", jaegerVersion)
	daemon.Check(t, err)
	otlp, ui = tcptest.FreeAddr(t), tcptest.FreeAddr(t)
	args := []string{"--collector.otlp.enabled", "--collector.otlp.http.host-port=" + otlp,
		"--query.http-server.host-port=" + ui}
	for _, unused := range []string{"admin.http.", "collector.grpc-server.", "collector.http-server.",
		"collector.otlp.grpc.", "query.grpc-server.", "http-server.", "processor.jaeger-binary.server-",
		"processor.jaeger-compact.server-", "processor.zipkin-compact.server-"} {
		args = append(args, "--"+unused+"host-port="+tcptest.FreeAddr(t))
	}
	// The variable keeps Jaeger from sending its own spans to the default port.
	harness.StartTroupe(t, kafkatest.ProcessSpec{Path: filepath.Join(dir, "all-in-one"), Args: args,
		Env: []string{"JAEGER_DISABLED=true"}}).WaitLog(`"status":"ready"`)
	return otlp, ui
}

func TestGuideTracing(t *testing.T) {
	tier.Proof(t)
	otlp, ui := startJaeger(t)
	d := newDev(t)
	g := guide.Open(t, "tracing.md", "TROUPE_URL", d.URL)
	g.Relocate("127.0.0.1:4318", otlp)
	g.Relocate("127.0.0.1:16686", ui)
	g.Relocate("troupe dev", "troupe "+strings.Join(d.args, " "))
	d.Command = g.Start()
	d.WaitLog("Ctrl-C stops it")
	g.Await("traceparent")
	g.Run()
	g.Await()
	interrupt(d.Command)
	g.Run()
	_, err := os.Stat(regexp.MustCompile(`(?m)^ +Data +(/[^\s,]+)`).FindStringSubmatch(d.Log())[1])
	equal(t, "the data directory is deleted", os.IsNotExist(err), true)
}
