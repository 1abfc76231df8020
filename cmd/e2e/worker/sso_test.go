package worker

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/testidp"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestBearerTokens starts a worker while its OIDC provider, which has a private authority, is down.
func TestBearerTokens(t *testing.T) {
	tier.Integration(t)
	harness.Parallel(t)
	ca, dir := testpki.NewAuthority(t, "private-ca"), t.TempDir()
	server := httptest.NewUnstartedServer(nil)
	idp := testidp.New("https://"+server.Listener.Addr().String(), nil)
	idp.Down.Store(true)
	server.Config.Handler, server.TLS = idp, ca.Issue(t, "provider").TLS()
	server.StartTLS()
	t.Cleanup(server.Close)
	audit := filepath.Join(dir, "audit.log")
	w := harness.Launch(t, "distributed", harness.DistributedProps(t, harness.EmbeddedBroker(t),
		"rest.oidc.issuer.url", idp.Issuer, "rest.oidc.audience", testidp.ClientID,
		"rest.oidc.roles", "orders=editor:orders-*", "rest.oidc.ssl.truststore.type", "PEM",
		"rest.oidc.ssl.truststore.location", testpki.Write(t, filepath.Join(dir, "ca.pem"), ca.CertPEM()),
		"rest.open.paths", "/health,/metrics", "audit.log.file", audit))
	w.WaitLog("could not load the keys of the OIDC provider", "Kafka Connect started")
	if strings.Contains(w.Log(), "is not known") {
		t.Errorf("a setting is reported as unknown:\n%s", w.Log())
	}
	expect := func(token, method, path, want string) {
		t.Helper()
		header := http.Header{}
		if token != "" {
			header.Set("Authorization", "Bearer "+token)
		}
		status, body, err := w.Send(harness.Timeout, header, method, path, nil)
		code, text, _ := strings.Cut(want, " ")
		if err != nil || fmt.Sprint(status) != code || !strings.Contains(body, text) {
			t.Errorf("%s %s: %d %.300s %v, want %s", method, path, status, body, err, want)
		}
	}
	token := idp.Token("ana", testidp.Claims{"groups": []string{"orders"}})
	expect(token, "GET", "/connectors", "503 the OIDC provider is unavailable")
	expect("", "GET", "/connectors", "401")
	expect("", "GET", "/health", "200")
	expect("", "GET", "/health/ready", "200")
	expect("", "GET", "/metrics", `200 subject="CN=private-ca",use="oidc"`)
	expect("", "GET", "/login", "404 no single sign-on")

	idp.Down.Store(false)
	expect(token, "GET", "/whoami", `200 "user":"ana","method":"oidc"`)
	expect(token, "DELETE", "/connectors/billing", "403 needs the role editor")
	out := filepath.Join(dir, "out")
	file := harness.WriteProps(t, harness.FileSink("orders-1", out, "orders"))
	command := func(token string, code int, want string) {
		t.Helper()
		p := harness.RunTroupe(t, []string{"TROUPE_TOKEN=" + token}, "apply", "--to", w.URL, file)
		if got := p.WaitExit(harness.Timeout); got != code || !strings.Contains(p.Log(), want) {
			t.Errorf("troupe apply exits with %d, want %d and %q:\n%s", got, code, want, p.Log())
		}
	}
	command(idp.Token("ben", testidp.Claims{"aud": "other"}), 1, "audience")
	command(token, 0, "created")
	expect(token, "GET", "/connectors/orders-1/events", `200 "user":"ana"`)
	text, err := os.ReadFile(audit)
	if err != nil || !strings.Contains(string(text), `"user":"ben"`) || strings.Contains(string(text)+w.Log(), token) {
		t.Errorf("the audit log lacks the refused user, or a log has the token: %v\n%s", err, text)
	}
	w.Shutdown()
}
