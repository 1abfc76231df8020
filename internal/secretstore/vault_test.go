package secretstore

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/vaulttest"
)

type object = map[string]any

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestVault(t *testing.T) {
	const password = "secret/orders/db:password"
	server, dir := vaulttest.Start(t), t.TempDir()
	server.Put("orders/db", object{"password": "s3cret-1"})
	server.Put("orders/db", object{"password": "s3cret-2", "port": 5432})
	server.Put("billing/db", object{"password": "s3cret-3"})
	server.Call("sys/policies/acl/orders", object{"policy": `path "secret/data/orders/*" { capabilities = ["read"] }`})
	openVault := func(t *testing.T, pairs ...string) *Provider {
		return open(t, VaultClass, append(pairs, "address", server.URL)...)
	}
	newToken := func(period string) string {
		return server.Call("auth/token/create", object{"policies": []string{"orders"}, "period": period}).Auth.Token
	}
	revoke := func(token string) { server.Call("auth/token/revoke", object{"token": token}) }

	t.Run("references", func(t *testing.T) {
		p := openVault(t, "token", vaulttest.RootToken)
		wantValue(t, p, password, "s3cret-2")
		wantValue(t, p, "secret/orders/db:port", "5432")
		wantValue(t, p, "secret/orders/db?version=1:password", "s3cret-1")
		server.Call("sys/mounts/old", object{"type": "kv"})
		server.Call("old/db", object{"password": "s3cret-4"})
		server.Put("gone", object{"k": "s3cret-5"})
		server.Call("secret/delete/gone", object{"versions": []int{1}})
		for reference, want := range map[string]string{"secret/orders/db:user": "no key user",
			"secret/none:k": "does not exist", "secret/gone:k": "deleted", "old/db:password": "KV version 2",
			"secret/data/orders/db:password": "without /data/", "secret/orders/../billing/db:password": "segment",
			"secret/orders/%2e%2e/billing/db:password": "does not exist", "password": "needs a path",
			"secret/orders/db?version=x:password": "?version=NUMBER", "db:password": "engine's mount"} {
			wantError(t, p, reference, advice.UnresolvedReference, want)
		}
		wantValue(t, openVault(t, "token", vaulttest.RootToken, "mount", "secret"), "orders/db:password", "s3cret-2")
	})
	t.Run("token file", func(t *testing.T) {
		token := newToken("1h")
		file := writeFile(t, filepath.Join(dir, "token"), token+"\r\n")
		p := openVault(t, "token.file", file)
		wantValue(t, p, password, "s3cret-2")
		wantError(t, p, "secret/billing/db:password", advice.Permission, "can read secret/data/billing/db")
		revoke(token)
		wantError(t, p, password, advice.Authentication, "invalid, expired or revoked")
		writeFile(t, file, newToken("1h"))
		wantValue(t, p, password, "s3cret-2")
	})
	t.Run("approle", func(t *testing.T) {
		server.Call("sys/auth/apps", object{"type": "approle"})
		server.Call("auth/apps/role/troupe", object{"token_policies": "orders", "token_ttl": "1h", "role_id": "troupe"})
		id := server.Call("auth/apps/role/troupe/secret-id", object{}).Data["secret_id"].(string)
		params := []string{"auth.method", "approle", "auth.mount", "apps", "role.id", "troupe"}
		wantError(t, openVault(t, append(params, "secret.id", "s3cret")...), password, advice.Authentication,
			"logging in at auth/apps/login")
		p := openVault(t, append(params, "secret.id.file", writeFile(t, filepath.Join(dir, "id"), id+"\n"))...)
		wantValue(t, p, password, "s3cret-2")
		session := p.store.(*vault).vaultSession
		first, _ := session.current(t.Context(), "")
		wantError(t, p, "secret/billing/db:password", advice.Permission, "permission denied")
		if now, _ := session.current(t.Context(), ""); now != first {
			t.Error("a missing permission caused a new login")
		}
		revoke(first)
		wantValue(t, p, password, "s3cret-2")
	})
	t.Run("lockout", func(t *testing.T) {
		server.Call("sys/auth/approle", object{"type": "approle"})
		server.Call("auth/approle/role/nodes", object{"token_policies": "orders", "role_id": "nodes"})
		file := writeFile(t, filepath.Join(dir, "expired"), "s3cret-expired")
		p := openVault(t, "auth.method", "approle", "role.id", "nodes", "secret.id.file", file)
		for i := range 10 {
			wantError(t, p, fmt.Sprintf("secret/orders/%d:k", i), advice.Authentication, "lockout")
		}
		writeFile(t, file, server.Call("auth/approle/role/nodes/secret-id", object{}).Data["secret_id"].(string))
		wantValue(t, p, password, "s3cret-2")

		// The refusal also ends with time, here after the secret id has become valid.
		p = openVault(t, "auth.method", "approle", "role.id", "nodes", "secret.id", "s3cret-later")
		wantError(t, p, password, advice.Authentication, "lockout")
		server.Call("auth/approle/role/nodes/custom-secret-id", object{"secret_id": "s3cret-later"})
		refused := &p.store.(*vault).refused
		if time.Until(refused.until) < 15*time.Minute {
			t.Errorf("the next login is at %s, while Vault still counts the last one", refused.until)
		}
		refused.until = time.Now()
		wantValue(t, p, password, "s3cret-2")
	})
	t.Run("six nodes share an expired secret id", func(t *testing.T) {
		server.Call("sys/auth/six", object{"type": "approle"})
		server.Call("sys/auth/six/tune", object{"user_lockout_config": object{"lockout_threshold": "7"}})
		server.Call("auth/six/role/nodes", object{"token_policies": "orders", "role_id": "six", "secret_id_num_uses": 6})
		issue := func() string {
			id := server.Call("auth/six/role/nodes/secret-id", object{}).Data["secret_id"].(string)
			return writeFile(t, filepath.Join(dir, "six"), id)
		}
		var nodes []*vault
		for file := issue(); len(nodes) < 6; {
			p := openVault(t, "auth.method", "approle", "auth.mount", "six", "role.id", "six", "secret.id.file", file)
			nodes = append(nodes, p.store.(*vault))
		}
		logIn := func(want string) {
			for i, node := range nodes {
				if _, err := node.logIn(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
					t.Fatalf("node %d: got %v, want %s", i, err, want)
				}
			}
		}
		logIn("<nil>")
		logIn("before the worker restarts")
		logIn("before the worker restarts")
		issue()
		logIn("<nil>")
	})
	t.Run("renewal", func(t *testing.T) {
		token := newToken("1h")
		session := openVault(t, "token", token).store.(*vault).vaultSession
		awaitRenewal := func() {
			for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
				now := <-session.token
				session.token <- now
				if time.Until(now.renewAt) > 20*time.Minute && time.Until(now.renewAt) <= 30*time.Minute {
					return
				}
				if time.Now().After(deadline) {
					t.Fatalf("the next renewal is at %s", now.renewAt)
				}
			}
		}
		awaitRenewal()
		if server.Call("auth/token/lookup", object{"token": token}).Data["last_renewal"] == nil {
			t.Error("Vault has seen no renewal")
		}
		due := <-session.token
		due.renewAt = time.Now().Add(50 * time.Millisecond)
		session.token <- due
		session.changed <- struct{}{}
		awaitRenewal()
	})
	t.Run("kubernetes", func(t *testing.T) {
		const user = `{"username":"system:serviceaccount:data:troupe","uid":"u1"}`
		api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"kind":"TokenReview","status":{"authenticated":true,"user":`+user+`}}`)
		}))
		defer api.Close()
		server.Call("sys/auth/kubernetes", object{"type": "kubernetes"})
		server.Call("auth/kubernetes/config", object{"kubernetes_host": api.URL, "kubernetes_ca_cert": certificateOf(api),
			"disable_local_ca_jwt": true})
		server.Call("auth/kubernetes/role/troupe", object{"bound_service_account_names": "troupe",
			"bound_service_account_namespaces": "data", "token_policies": "orders"})
		encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
		jwt := writeFile(t, filepath.Join(dir, "jwt"), encode(`{"alg":"RS256"}`)+"."+
			encode(fmt.Sprintf(`{"iat":%d,"exp":%d,`, time.Now().Unix(), time.Now().Unix()+3600)+
				`"kubernetes.io":{"namespace":"data","serviceaccount":{"name":"troupe","uid":"u1"}}}`)+"."+encode("signature"))
		wantValue(t, openVault(t, "auth.method", "kubernetes", "role", "troupe", "jwt.file", jwt), password, "s3cret-2")
		wantError(t, openVault(t, "auth.method", "kubernetes", "role", "other", "jwt.file", jwt), password,
			advice.Authentication, "invalid role name")
	})
	t.Run("sealed", func(t *testing.T) {
		p := openVault(t, "token", vaulttest.RootToken)
		wantValue(t, p, password, "s3cret-2")
		server.Call("sys/seal", object{})
		wantValue(t, p, password, "s3cret-2")
		wantError(t, p, "secret/billing/db:password", advice.Unreachable, "Vault is sealed")
	})
}

func certificateOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// TestVaultTLSAndNamespace uses a stand-in, because only Vault's commercial editions have namespaces.
func TestVaultTLSAndNamespace(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/secret/data/echo":
			http.Error(w, `{"errors":["bad token `+r.Header.Get("X-Vault-Token")+`"]}`, http.StatusBadGateway)
		case "/v1/secret/data/cut":
			fmt.Fprint(w, `{"data":{"data":{"k":s3cret`)
		default:
			fmt.Fprintf(w, `{"data":{"data":{"namespace":%q}}}`, r.Header.Get("X-Vault-Namespace"))
		}
	}))
	server.Config.ErrorLog = log.New(t.Output(), "", 0)
	server.StartTLS()
	defer server.Close()
	t.Setenv("VAULT_CACERT", "")
	t.Setenv("VAULT_ADDR", server.URL)
	t.Setenv("VAULT_TOKEN", "s3cret-token")
	wantError(t, open(t, VaultClass), "secret/x:k", advice.TLS, "certificate")
	ca := writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), certificateOf(server))
	p := open(t, VaultClass, "namespace", "team/a", "ssl.truststore.type", "PEM", "ssl.truststore.location", ca)
	wantValue(t, p, "secret/x:namespace", "team/a")
	wantError(t, p, "secret/echo:k", advice.Unreachable, "502: bad token [hidden]")
	wantError(t, p, "secret/cut:k", advice.Unreachable, "incomplete")
	t.Setenv("VAULT_CACERT", ca)
	t.Setenv("VAULT_NAMESPACE", "team/b")
	wantValue(t, open(t, VaultClass), "secret/x:namespace", "team/b")
}

func TestVaultTokenAtItsMaximumLifetime(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"errors":["past the max TTL, cannot renew"]}`, http.StatusInternalServerError)
	}))
	defer server.Close()
	for loginPath, isError := range map[string]bool{"auth/approle/login": false, "": true} {
		s := &vaultSession{client: &vaultClient{address: server.URL, http: server.Client()}, timeout: time.Minute,
			loginPath: loginPath}
		token, err := s.renew(t.Context(), vaultToken{value: "token", renewAt: time.Now(), expires: time.Now()})
		if (err != nil) != isError || !token.renewAt.IsZero() {
			t.Errorf("with the login %q: renewal at %v, %v", loginPath, token.renewAt, err)
		}
	}
}
