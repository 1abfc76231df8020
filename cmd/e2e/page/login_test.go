package page

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/testidp"
)

// withToken sends a request with a bearer token, and fails the test unless the response has this status.
func withToken(t *testing.T, n *harness.Node, token string, status int, method, path string, body any) string {
	t.Helper()
	got, text, err := n.Send(harness.Timeout, http.Header{"Authorization": {"Bearer " + token}}, method, path, body)
	if err != nil || got != status {
		t.Fatalf("%s %s: %d %s %v, want %d", method, path, got, text, err, status)
	}
	return text
}

// startWithLogin starts two nodes with single sign-on and the connector orders-1. token is an admin's.
func startWithLogin(t *testing.T, issuer, token string) (leader, follower *harness.Node) {
	t.Helper()
	c := harness.NewCluster(t, 2, "rest.ui.enable", "true", "rest.open.paths", "/health",
		"rest.oidc.issuer.url", issuer, "rest.oidc.client.id", testidp.ClientID,
		"rest.oidc.client.secret", testidp.ClientSecret, "rest.oidc.session.secret", strings.Repeat("s", 32),
		"rest.oidc.groups.claim", "groups,realm_access.roles",
		"rest.oidc.roles", "connect-admin=admin; /orders=operator:orders-*")
	for _, n := range c.Nodes {
		n.Launch()
		harness.Eventually(t, func() string {
			if status, text, err := n.Try("GET", "/health/ready", nil); status != http.StatusOK {
				return fmt.Sprint(text, err, harness.LogTail(n.Process))
			}
			return ""
		})
	}
	leader, follower = c.Nodes[0], c.Nodes[1]
	name := harness.Unique("orders-")
	withToken(t, follower, token, 201, "PUT", "/connectors/orders-1/config", harness.FileSink("orders-1",
		filepath.Join(t.TempDir(), "out"), name, "consumer.override.group.id", name))
	var view struct{ Leader string }
	if err := json.Unmarshal([]byte(withToken(t, leader, token, 200, "GET", "/cluster", nil)), &view); err != nil {
		t.Fatal(err)
	}
	if view.Leader == follower.ID {
		return follower, leader
	}
	return leader, follower
}

// workAndSignOut uses ben's session on both nodes, and ends it.
func workAndSignOut(t *testing.T, b *browsertest.Browser, leader, follower *harness.Node, token string) {
	t.Helper()
	b.See(".user", `ben\s+operator of orders-\*`)
	b.Until(`!document.cookie.includes("troupe_")`)
	b.Open(follower.URL + "/ui/#/c/orders-1/")
	b.Click("Pause")
	b.See("h1 + .state", "PAUSED")
	events := withToken(t, leader, token, 200, "GET", "/connectors/orders-1/events", nil)
	if !strings.Contains(events, `"user":"ben"`) {
		t.Errorf("no event names the user: %s", events)
	}
	b.Open(leader.URL + "/ui/")
	b.See(".row", "orders-1")
	b.Click("Sign out")
	b.See("main", "You have signed out")
	follower.WaitLog("uri=/logout status=204")
	b.Open(follower.URL + "/ui/")
	b.See("main", "You have signed out")
}

func TestSingleSignOn(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	server := httptest.NewUnstartedServer(nil)
	// A host name makes the provider another site, as it is for users.
	idp := testidp.New(strings.Replace("http://"+server.Listener.Addr().String(), "127.0.0.1", "localhost", 1),
		map[string]testidp.User{"ben": {IDToken: testidp.Claims{"groups": []string{"/orders"}}}})
	server.Config.Handler = idp
	server.Start()
	t.Cleanup(server.Close)
	token := idp.Token("ana", testidp.Claims{"groups": "connect-admin"})
	leader, follower := startWithLogin(t, idp.Issuer, token)

	b.Open(follower.URL + "/ui/")
	b.Type("User", "ben")
	b.Click("Log in")
	workAndSignOut(t, b, leader, follower, token)
}
