package worker

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// rotatingListener is a broker's TLS listener whose certificates can be replaced.
type rotatingListener struct {
	net.Listener
	config atomic.Pointer[tls.Config]

	mu    sync.Mutex
	conns []net.Conn
}

func (l *rotatingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, conn)
	return tls.Server(conn, l.config.Load()), nil
}

// rotate accepts only clients of this authority from now on, and closes all connections.
func (l *rotatingListener) rotate(t *testing.T, ca *testpki.Identity) {
	config := ca.Issue(t, "broker").TLS(ca)
	config.ClientAuth = tls.RequireAndVerifyClientCert
	l.mu.Lock()
	defer l.mu.Unlock()
	l.config.Store(config)
	for _, conn := range l.conns {
		conn.Close()
	}
}

// TestCertificatesAreReloaded moves a running worker and its broker to a new authority.
func TestCertificatesAreReloaded(t *testing.T) {
	tier.Integration(t)
	harness.Parallel(t)
	oldCA, newCA, dir := testpki.NewAuthority(t, "old-ca"), testpki.NewAuthority(t, "new-ca"), t.TempDir()
	listener := &rotatingListener{}
	listener.rotate(t, oldCA)
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(),
		kfake.ListenFn(func(network, address string) (_ net.Listener, err error) {
			listener.Listener, err = net.Listen(network, address)
			return listener, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)

	key := testpki.Write(t, filepath.Join(dir, "key.pem"), oldCA.Issue(t, "old").KeyStore())
	trust := testpki.Write(t, filepath.Join(dir, "trust.pem"), oldCA.CertPEM())
	url := fmt.Sprint("https://127.0.0.1:", tcptest.FreePort(t))
	props := harness.DistributedProps(t, broker.ListenAddrs()[0], "listeners", url, "ssl.client.auth", "required",
		"offset.storage.file.filename", filepath.Join(dir, "offsets"))
	for _, client := range []string{"", "producer.", "consumer.", "admin."} {
		props = harness.With(props, client+"security.protocol", "SSL",
			client+"ssl.keystore.type", "PEM", client+"ssl.keystore.location", key,
			client+"ssl.truststore.type", "PEM", client+"ssl.truststore.location", trust)
	}
	in, out, lines := filepath.Join(dir, "in"), filepath.Join(dir, "out"), harness.NumberedLines("line", 0, 30)
	harness.AppendLines(t, in, lines[:10]...)
	w := harness.Launch(t, "standalone", props, harness.WriteProps(t, harness.FileSource("in", in, "lines")),
		harness.WriteProps(t, harness.FileSink("out", out, "lines")))
	harness.WaitFile(t, out, lines[:10])

	scrape := func(ca *testpki.Identity) (string, error) {
		client := http.Client{Transport: &http.Transport{TLSClientConfig: ca.Issue(t, "user").TLS(ca)}}
		defer client.CloseIdleConnections()
		resp, err := client.Get(url + "/metrics")
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		return string(text), err
	}
	waitMetrics := func(ca *testpki.Identity, want ...string) {
		t.Helper()
		harness.Eventually(t, func() string {
			text, err := scrape(ca)
			for _, line := range want {
				if !strings.Contains(text, line) {
					return fmt.Sprintf("/metrics lacks %s (%v)", line, err)
				}
			}
			return ""
		})
	}

	renewed := newCA.Issue(t, "new")
	testpki.Write(t, key, renewed.KeyStore()[:400])
	waitMetrics(oldCA, `reload_failed{use="rest"} 1`, `reload_failed{use="kafka"} 1`, `subject="CN=old"`)
	w.WaitLog("could not reload the TLS certificates for kafka", key)
	listener.rotate(t, oldCA)
	harness.AppendLines(t, in, lines[10:20]...)
	harness.WaitFile(t, out, lines[:20])

	testpki.Write(t, key, renewed.KeyStore())
	testpki.Write(t, trust, newCA.CertPEM())
	waitMetrics(newCA, `reload_failed{use="rest"} 0`, `reload_failed{use="kafka"} 0`, `"CN=new-ca",use="kafka"}`,
		fmt.Sprintf(`store="key",subject="CN=new",use="kafka"} %g`, float64(renewed.Cert.NotAfter.Unix())))
	if _, err := scrape(oldCA); err == nil {
		t.Error("a client of the old authority still connects")
	}
	listener.rotate(t, newCA)
	harness.AppendLines(t, in, lines[20:]...)
	harness.WaitFile(t, out, lines)
	waitMetrics(newCA, `troupe_task_restarts_total{connector="in",task="0"} 0`,
		`troupe_task_restarts_total{connector="out",task="0"} 0`)
}
