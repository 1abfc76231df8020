package diagnosis

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/restapi"
)

// selfSigned writes a key store with a certificate for 127.0.0.1 that the system does not trust.
func selfSigned(t *testing.T) string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	pair := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	must(t, err)
	path := filepath.Join(t.TempDir(), "node.pem")
	must(t, os.WriteFile(path, append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})...), 0o600))
	return path
}

// TestNodesDistrustEachOther runs two nodes whose HTTPS listeners have no trust store. Each node names the pair and
// the TLS error, and a connector that cannot get its tasks for that reason is unhealthy.
func TestNodesDistrustEachOther(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, 2, "rest.advertised.listener", "https", "listeners.https.ssl.keystore.type", "PEM",
		"listeners.https.ssl.keystore.location", selfSigned(t))
	for _, n := range c.Nodes {
		plain := n.Props["listeners"] // for the test's own requests
		n.Props["listeners"] += fmt.Sprintf(",https://127.0.0.1:%d", tcptest.FreePort(t))
		n.Props["node.labels"] = "id=" + n.ID
		n.Launch()
		n.URL = plain
	}
	c.WaitFormed()
	sink := harness.FileSink("c", filepath.Join(t.TempDir(), "out"), c.Group, "placement.require", "id="+c.Follower().ID)
	c.Leader().Put("c", sink)
	broken := regexp.MustCompile(`node n\d cannot reach node n\d at https://127.0.0.1:\d+/?: .*certificate`)
	for _, n := range c.Nodes {
		harness.Eventually(t, func() string {
			var view restapi.ClusterView
			must(t, json.Unmarshal([]byte(n.Request(200, "GET", "/cluster", nil)), &view))
			if links := view.BrokenLinks; len(links) != 1 || links[0].From != n.ID ||
				!broken.MatchString(links[0].String()) {
				return fmt.Sprintf("the broken links of %s are %v", n.ID, links)
			}
			if text := n.Request(200, "GET", "/health", nil); !broken.MatchString(text) {
				return "/health returns " + text
			}
			var list map[string]restapi.ExpandedConnector
			text := n.Request(200, "GET", "/connectors?expand=health", nil)
			must(t, json.Unmarshal([]byte(text), &list))
			if e := list["c"].Health; e == nil || e.Health != cluster.HealthWaiting || e.Cause != advice.NodeUnreachable ||
				!broken.MatchString(e.Summary) || !strings.Contains(e.Reasons[0].Do, "truststore") {
				return "the list is " + text
			}
			return ""
		})
	}
}
