package cluster

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// securedCluster has three nodes with TLS, roles and an audit log. The user of each role has the role's name.
type securedCluster struct {
	*harness.Cluster
	dir      string
	client   *http.Client
	follower *harness.Node
	base     string            // the follower's HTTPS address
	logins   map[string]string // the Authorization header of each user with a token
}

// startSecured starts the cluster. The users viewer, operator and editor are limited to the connectors team-*.
func startSecured(t *testing.T) *securedCluster {
	s := &securedCluster{dir: t.TempDir(), logins: make(map[string]string)}
	certificate := s.borrowCertificate(t)
	s.Cluster = harness.NewCluster(t, 3, patient()...)
	s.users("add", "admin", "--role", "admin")
	s.users("add", "editor", "--role", "editor", "--connectors", "team-*")
	for user, role := range map[string]string{"viewer": "viewer:team-*", "operator": "operator:team-*",
		"stranger": "editor:strange-*"} {
		s.logins[user] = "Bearer " + s.users("token", user, "--role", role)
	}
	secure := make(map[*harness.Node]string)
	for _, n := range s.Nodes {
		// Nodes and users call the HTTPS listener. The harness watches the nodes through the other one.
		_, plain, _ := strings.Cut(n.Props["listeners"], "://")
		secure[n] = fmt.Sprintf("https://127.0.0.1:%d", tcptest.FreePort(t))
		n.Props = harness.With(n.Props, "listeners", secure[n]+",http://"+plain, "rest.advertised.listener", "https",
			"rest.advertised.host.name", "127.0.0.1", "rest.ui.enable", "true",
			"listeners.https.ssl.keystore.type", "PEM", "listeners.https.ssl.keystore.location", certificate+".key",
			"listeners.https.ssl.truststore.type", "PEM", "listeners.https.ssl.truststore.location", certificate,
			"rest.users.file", s.path("users.yaml"), "rest.roles.provider.prefixes", "file:"+s.path("secrets")+"/",
			"config.providers", "file", "config.providers.file.class", "FileConfigProvider",
			"audit.log.file", s.path(n.ID+".audit"), "audit.log.topic", s.Group+"-audit")
		n.Launch()
		n.URL = "http://admin:" + password + "@" + plain
	}
	for _, n := range s.Nodes {
		n.WaitReady()
	}
	s.follower = s.Follower()
	s.base = secure[s.follower]
	return s
}

const password = "correct-horse"

func (s *securedCluster) path(name string) string { return filepath.Join(s.dir, name) }

// borrowCertificate writes the certificate of package httptest to a file, and with its key to that path plus .key.
func (s *securedCluster) borrowCertificate(t *testing.T) string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	s.client = server.Client()
	s.client.Timeout = harness.Timeout
	s.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	t.Cleanup(s.client.CloseIdleConnections)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	harness.AppendLines(t, s.path("tls"), certificate)
	harness.AppendLines(t, s.path("tls.key"), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		certificate)
	return s.path("tls")
}

// users runs troupe users with the password as its input, and returns its output.
func (s *securedCluster) users(args ...string) string {
	s.T.Helper()
	args = slices.Concat([]string{"users"}, args, []string{"--file", s.path("users.yaml")})
	c := exec.Command(harness.Program(s.T), args...)
	c.Stdin, c.Stderr = strings.NewReader(password+"\n"), os.Stderr
	out, err := c.Output()
	if err != nil {
		s.T.Fatalf("troupe %v: %v", args, err)
	}
	return strings.TrimSpace(string(out))
}

// open sends a request to the follower as a user, or with "" without a login.
func (s *securedCluster) open(user, method, path string, body any) *http.Response {
	s.T.Helper()
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body) // maps of strings and numbers
	}
	r, err := http.NewRequest(method, s.base+path, bytes.NewReader(text))
	if err != nil {
		s.T.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if login := s.logins[user]; login != "" {
		r.Header.Set("Authorization", login)
	} else if user != "" {
		r.SetBasicAuth(user, password)
	}
	response, err := s.client.Do(r)
	if err != nil {
		s.T.Fatalf("%s %s: %v", method, path, err)
	}
	return response
}

// try returns the status and the body of a response. It does not read an event stream.
func (s *securedCluster) try(user, method, path string, body any) (int, string) {
	s.T.Helper()
	response := s.open(user, method, path, body)
	defer response.Body.Close()
	if response.Header.Get("Content-Type") == "text/event-stream" {
		return response.StatusCode, ""
	}
	text, err := io.ReadAll(response.Body)
	if err != nil {
		s.T.Fatalf("%s %s: %v", method, path, err)
	}
	return response.StatusCode, string(text)
}

// expect sends a request once, checks that the response has the status and contains text, and returns its body.
func (s *securedCluster) expect(status int, text, user, method, path string, body any) string {
	s.T.Helper()
	got, response := s.try(user, method, path, body)
	if got != status || !strings.Contains(response, text) {
		s.T.Errorf("%s %s as %q: %d %.500s; want %d with %q", method, path, user, got, response, status, text)
	}
	return response
}

// await repeats a request until the response has the status and contains text.
func (s *securedCluster) await(status int, text, user, method, path string, body any) {
	s.T.Helper()
	harness.Eventually(s.T, func() string {
		if got, response := s.try(user, method, path, body); got != status || !strings.Contains(response, text) {
			return fmt.Sprintf("%s %s as %q: %d %.500s; want %d with %q",
				method, path, user, got, response, status, text)
		}
		return ""
	})
}
