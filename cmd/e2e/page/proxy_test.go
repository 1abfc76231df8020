package page

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// startNginx runs nginx with these location blocks and otherwise its defaults, and returns its port.
func startNginx(t *testing.T, locations string) int {
	t.Helper()
	path, err := exec.LookPath("nginx")
	if err != nil {
		if path, err = exec.LookPath("/usr/sbin/nginx"); err != nil {
			tier.Missing(t, errors.New("nginx is not installed: run scripts/test-deps.sh nginx"))
		}
	}
	dir, port := t.TempDir(), tcptest.FreePort(t)
	conf := fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
		http {
			access_log off; client_body_temp_path .; proxy_temp_path .;
			fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
			server { listen 127.0.0.1:%d; %s }
		}`, port, locations)
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := kafkatest.StartProcess(kafkatest.ProcessSpec{Path: path, LogFile: filepath.Join(dir, "log"),
		Args: []string{"-p", dir, "-c", "nginx.conf", "-e", "stderr"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	harness.Eventually(t, func() string {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return fmt.Sprint(err, "\n", p.Tail(10))
		}
		conn.Close()
		return ""
	})
	return port
}

// TestBehindNginx uses a host name, because browsers omit Sec-Fetch-Site only for origins that are not secure.
func TestBehindNginx(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, harness.EmbeddedBroker(t),
		"rest.ui.enable", "true", "rest.trusted.proxies", "127.0.0.2"))
	w.Put("orders", harness.FileSink("orders", filepath.Join(t.TempDir(), "out"), "orders"))
	w.WaitState("orders", "RUNNING RUNNING")
	port := startNginx(t, fmt.Sprintf(`
		location / { proxy_pass %[1]s; }
		location /troupe/ {
			proxy_pass %[1]s/; proxy_bind 127.0.0.2; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
		}
		location = /other { default_type text/html; return 200 "<h1>Other</h1>"; }`, w.URL))
	proxy := fmt.Sprint("http://proxy.test:", port)

	b.Open(proxy + "/ui/#/c/orders/")
	b.Click("Pause")
	w.WaitState("orders", "PAUSED PAUSED")
	b.Open(proxy + "/troupe/ui/#/c/orders/")
	b.Click("Resume")
	w.WaitState("orders", "RUNNING RUNNING")
	events := w.Request(200, "GET", "/connectors/orders/events", nil)
	if strings.Count(events, `"from":"127.0.0.1"`) < 3 || strings.Contains(events, "127.0.0.2") {
		t.Errorf("the events do not name the client of each request: %s", events)
	}

	b.Open(fmt.Sprintf("http://other.test:%d/other", port))
	b.See("h1", "Other")
	b.Eval(fmt.Sprintf(`fetch("%s/connectors/orders/restart",
		{method: "POST", mode: "no-cors", headers: {"X-Troupe-Origin": location.origin}}).catch(() => {})`, proxy), nil)
	w.WaitLog("method=POST uri=/connectors/orders/restart status=403")
}
