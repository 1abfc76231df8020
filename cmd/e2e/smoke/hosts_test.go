package smoke

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestDevChecksHost sends the requests of a web page whose host name resolves to this machine.
func TestDevChecksHost(t *testing.T) {
	rest := tcptest.FreeAddr(t)
	p := harness.RunTroupe(t, nil, "dev", "--data", t.TempDir(), "--rest", rest, "--registry", "127.0.0.1:0",
		"--kafka", tcptest.FreeAddr(t), "--allow-host", "troupe.example")
	p.WaitLog("Ctrl-C stops it")
	registry := regexp.MustCompile(`Registry +(http://\S+)`).FindStringSubmatch(p.Log())[1]
	for _, url := range []string{"http://" + rest + "/connectors", registry + "/subjects"} {
		for host, want := range map[string]int{
			"localhost:8083": 200, "host.docker.internal": 200, "troupe.example": 200, "other.example:8083": 403,
		} {
			req, _ := http.NewRequest(http.MethodGet, url, nil)
			req.Host = host
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s as %s: %d, want %d", url, host, resp.StatusCode, want)
			}
		}
	}
}
