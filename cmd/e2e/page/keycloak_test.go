package page

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/testidp"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const keycloakVersion = "26.4.7"

// keycloak is a running Keycloak with the realm of testdata/realm.json.
type keycloak struct {
	*kafkatest.Process
	t   *testing.T
	url string
}

func startKeycloak(t *testing.T) keycloak {
	t.Helper()
	fetch := exec.Command("scripts/fetch-plugin.sh", "org.keycloak:keycloak-quarkus-dist:"+keycloakVersion+":tar.gz")
	fetch.Stderr = os.Stderr
	cache, err := fetch.Output()
	if err != nil {
		tier.Missing(t, fmt.Errorf("fetching Keycloak: %w", err))
	}
	// Keycloak writes into its own folder.
	home, port := t.TempDir(), tcptest.FreePort(t)
	dist := filepath.Join(strings.TrimSpace(string(cache)), "keycloak-"+keycloakVersion)
	for from, to := range map[string]string{
		dist:                             home,
		"cmd/e2e/page/testdata/keycloak": filepath.Join(home, "data", "import"),
	} {
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	p, err := kafkatest.StartProcess(kafkatest.ProcessSpec{Path: filepath.Join(home, "bin", "kc.sh"),
		Args: []string{"start-dev", "--import-realm", "--db=dev-mem", "--http-host=127.0.0.1",
			fmt.Sprint("--http-port=", port)},
		Env: []string{"KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD=secret",
			"JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1", "JAVA_OPTS_KC_HEAP=-Xmx768m"},
		LogFile: filepath.Join(home, "log")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	harness.EventuallyIn(t, 20*time.Minute, func() string {
		if !p.Running() {
			t.Fatalf("Keycloak has exited:\n%s", p.Tail(30))
		}
		if log := p.Tail(30); !strings.Contains(log, "Listening on") {
			return "Keycloak is still starting:\n" + log
		}
		return ""
	})
	return keycloak{p, t, fmt.Sprint("http://localhost:", port)}
}

func (k keycloak) tokenURL(realm string) string {
	return k.url + "/realms/" + realm + "/protocol/openid-connect/token"
}

// token signs a user in with a password.
func (k keycloak) token(realm, client, user string) *oauth2.Token {
	k.t.Helper()
	c := oauth2.Config{ClientID: client, ClientSecret: testidp.ClientSecret,
		Endpoint: oauth2.Endpoint{TokenURL: k.tokenURL(realm)}}
	token, err := c.PasswordCredentialsToken(context.Background(), user, "secret")
	if err != nil {
		k.t.Fatal(err)
	}
	return token
}

// rotate gives the realm a new signing key.
func (k keycloak) rotate() {
	k.t.Helper()
	admin := oauth2.NewClient(context.Background(), oauth2.StaticTokenSource(k.token("master", "admin-cli", "admin")))
	resp, err := admin.Post(k.url+"/admin/realms/main/components", "application/json", strings.NewReader(`{"name":"new",
		"providerId":"rsa-generated","providerType":"org.keycloak.keys.KeyProvider","config":{"priority":["200"]}}`))
	if err != nil || resp.StatusCode != http.StatusCreated {
		k.t.Fatalf("adding a key: %v, %v", resp, err)
	}
	resp.Body.Close()
}

func TestKeycloak(t *testing.T) {
	tier.Proof(t)
	k := startKeycloak(t)
	service, err := (&clientcredentials.Config{ClientID: testidp.ClientID, ClientSecret: testidp.ClientSecret,
		TokenURL: k.tokenURL("main")}).Token(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	admin := service.AccessToken
	leader, follower := startWithLogin(t, k.url+"/realms/main", admin)

	ben := k.token("main", "troupe", "ben")
	withToken(t, follower, ben.AccessToken, 202, "PUT", "/connectors/orders-1/resume", nil)
	withToken(t, follower, ben.AccessToken, 403, "DELETE", "/connectors/orders-1", nil)
	withToken(t, follower, ben.RefreshToken, 401, "GET", "/whoami", nil)
	withToken(t, follower, k.token("main", "other", "ana").AccessToken, 401, "GET", "/whoami", nil)
	withToken(t, follower, k.token("master", "admin-cli", "admin").AccessToken, 401, "GET", "/whoami", nil)
	k.rotate()
	rotated := k.token("main", "troupe", "ana").AccessToken
	if header, _, _ := strings.Cut(rotated, "."); strings.HasPrefix(admin, header) {
		t.Error("Keycloak still signs with its first key")
	}
	p := harness.RunTroupe(t, []string{"TROUPE_TOKEN=" + rotated}, "ls", "--to", follower.URL)
	if code := p.WaitExit(harness.Timeout); code != 0 || !strings.Contains(p.Log(), "orders-1") {
		t.Errorf("troupe ls with a token of the new key exits with %d:\n%s", code, p.Log())
	}

	// Keycloak is slow to render its first login form, so request it before the browser does.
	status, form, err := follower.TryFor(10*time.Minute, "GET", "/ui/", nil)
	if !strings.Contains(form, "kc-form-login") {
		t.Fatalf("the web UI does not lead to Keycloak's login form: %d %.500s %v", status, form, err)
	}
	b := browsertest.Start(t)
	signIn := func(user string) {
		b.Type("Username or email", user)
		b.Type("Password", "secret")
		b.Click("Sign In")
	}
	b.Open(follower.URL + "/ui/")
	signIn("ben")
	workAndSignOut(t, b, leader, follower, admin)
	// Keycloak's own session is alive, but it must ask again. Ana's role is only in her access token.
	b.Click("Sign in")
	b.Until(`document.querySelector("[type=password]") && (document.querySelector("#reset-login").click(), true)`)
	signIn("ana")
	b.See(".user", `ana\s+admin`)

	k.Kill()
	withToken(t, follower, rotated, 200, "GET", "/connectors", nil)
	b.Open(leader.URL + "/ui/")
	b.See(".row", "orders-1")
}
