// Package vaulttest starts HashiCorp Vault in development mode on a loopback port.
package vaulttest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// EnvVault names the vault program, if it is neither installed by scripts/test-deps.sh nor on PATH.
const EnvVault = "TROUPE_TEST_VAULT"

// RootToken is the root token of every server.
const RootToken = "test-root-token"

// Server is a running Vault. It has a KV version 2 engine at secret/.
type Server struct {
	URL string
	t   testing.TB
}

// Start starts a server that stops when the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	tier.Integration(t)
	name := "vault"
	if installed, _ := filepath.Glob(filepath.Join(tier.CacheDir(), "vault-*", "bin", name)); len(installed) > 0 {
		name = installed[len(installed)-1]
	}
	path, err := exec.LookPath(cmp.Or(os.Getenv(EnvVault), name))
	if err != nil {
		tier.Missing(t, errors.New("needs Vault: run scripts/test-deps.sh vault, or name a vault in "+EnvVault))
	}
	ports, err := tcptest.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	dir, address := t.TempDir(), fmt.Sprint("127.0.0.1:", ports[0])
	config, log := filepath.Join(dir, "vault.hcl"), filepath.Join(dir, "vault.log")
	// Without this setting Vault also listens on the next port, which another test may have reserved.
	if err := os.WriteFile(config, []byte("disable_clustering = true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := kafkatest.StartProcess(kafkatest.ProcessSpec{Path: path, Dir: dir, LogFile: log,
		Env: []string{"HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"},
		Args: []string{"server", "-dev", "-dev-no-store-token", "-dev-root-token-id=" + RootToken,
			"-dev-listen-address=" + address, "-config=" + config}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	s := &Server{URL: "http://" + address, t: t}
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if _, err = s.call("secret/data/ready", map[string]any{"data": map[string]string{}}); err == nil {
			return s
		}
		if !p.Running() || time.Now().After(deadline) {
			text, _ := os.ReadFile(log)
			t.Fatalf("Vault did not start: %v\n%s", err, text)
		}
	}
}

// Response has the members of a response that tests read.
type Response struct {
	Auth struct {
		Token string `json:"client_token"`
	}
	Data map[string]any
}

// Call sends a request with the root token: GET if body is nil, and otherwise POST.
func (s *Server) Call(path string, body map[string]any) Response {
	s.t.Helper()
	r, err := s.call(path, body)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// Put writes a version of a secret in the engine at secret/.
func (s *Server) Put(path string, data map[string]any) {
	s.t.Helper()
	s.Call("secret/data/"+path, map[string]any{"data": data})
}

func (s *Server) call(path string, body map[string]any) (r Response, err error) {
	method, payload := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		if payload, err = json.Marshal(body); err != nil {
			return r, err
		}
	}
	req, err := http.NewRequest(method, s.URL+"/v1/"+path, bytes.NewReader(payload))
	if err != nil {
		return r, err
	}
	req.Close = true
	req.Header.Set("X-Vault-Token", RootToken)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= http.StatusMultipleChoices {
		return r, errors.Join(fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text), err)
	}
	if len(text) > 0 {
		err = json.Unmarshal(text, &r)
	}
	return r, err
}
