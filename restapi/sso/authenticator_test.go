package sso

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/testrig/testidp"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const issuer = "https://sso.example"

// settings returns a working configuration. extra holds rest.oidc.* settings as alternating names and values.
func settings(t *testing.T, extra ...string) *workerconfig.Settings {
	t.Helper()
	props := map[string]string{"key.converter": "a", "value.converter": "a", "offset.storage.file.filename": "a",
		"bootstrap.servers": "a:1", "rest.ui.enable": "true"}
	extra = append([]string{"issuer.url", issuer, "client.id", testidp.ClientID, "client.secret", testidp.ClientSecret,
		"session.secret", strings.Repeat("s", 32), "groups.claim", "groups,realm_access.roles,https://a.example/roles",
		"roles", "platform=admin; /teams/orders = editor:orders-*,billing; cn=admin,ou=groups=operator;"}, extra...)
	for i := 0; i < len(extra); i += 2 {
		props[prefix+extra[i]] = extra[i+1]
	}
	s, problems := workerconfig.Parse(workerconfig.Standalone, props)
	if problems != nil {
		t.Fatal(problems)
	}
	return s
}

func start(t *testing.T, idp *testidp.Provider, extra ...string) *Authenticator {
	t.Helper()
	c, problems := readConfig(settings(t, extra...))
	if problems != nil {
		t.Fatal(problems)
	}
	a := newAuthenticator(*c, idp, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { a.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	return a
}

// identify returns the name and grants of a request's user, or the error.
func identify(a *Authenticator, header ...string) string {
	p, err := a.Authenticate(&http.Request{Header: http.Header{header[0]: header[1:]}})
	if p == nil {
		return fmt.Sprint("refused: ", err)
	}
	return fmt.Sprint(p.Name, " ", p.Grants)
}

func expectToken(t *testing.T, a *Authenticator, what, token, want string) {
	t.Helper()
	if got := identify(a, "Authorization", "bearer "+token); !strings.HasPrefix(got, want) {
		t.Errorf("%s: %s, want %s", what, got, want)
	}
}

func TestBearerTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, nil)
		a := start(t, idp)
		const invalid = "refused: the token is not valid: "
		for _, c := range []struct {
			claims claims
			want   string
		}{
			{claims{"groups": []any{"other", 1, "platform"}}, "ana [admin]"},
			{claims{"groups": "/teams/orders"}, "ana [editor:orders-*,billing]"},
			{claims{"realm_access": claims{"roles": []string{"cn=admin,ou=groups"}}}, "ana [operator]"},
			{claims{"https://a.example/roles": "platform", "groups": "/teams/orders"}, "ana [admin editor:"},
			{claims{"groups": []string{"Platform", "admin", "*"}, "roles": "platform"}, "ana []"},
			{claims{"realm_access": "platform", "groups": claims{"platform": true}}, "ana []"},
			{claims{"preferred_username": nil, "email": "ana@example.com"}, "ana@example.com []"},
			{claims{"preferred_username": ""}, "id-ana []"},
			{claims{"aud": []string{"account", "troupe"}}, "ana []"},
			{claims{"aud": "account", "azp": "troupe"}, `refused: the token's audience is ["account"]`},
			{claims{"aud": nil}, "refused: the token's audience"},
			{claims{"iss": issuer + "/other"}, invalid + "issued by a different provider"},
			{claims{"exp": time.Now().Unix() - 1}, "refused: the token expired at 1999-12-31T23:59:59Z"},
			{claims{"exp": nil}, "refused: "},
			{claims{"nbf": time.Now().Add(time.Hour).Unix()}, invalid + "current time"},
		} {
			expectToken(t, a, fmt.Sprint(c.claims), idp.Token("ana", c.claims), c.want)
		}
		admin := strings.Split(idp.Token("ana", claims{"groups": "platform"}), ".")
		plain := strings.Split(idp.Token("ana"), ".")
		none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
		expectToken(t, a, "changed payload", plain[0]+"."+admin[1]+"."+plain[2], invalid+"failed to verify")
		expectToken(t, a, "no signature", none+"."+admin[1]+".", invalid+"malformed")
		expectToken(t, a, "foreign key", testidp.New(issuer, nil).Token("ana"), invalid+"failed to verify")
		expectToken(t, a, "opaque", "abc", "refused: the token is not a signed JWT")

		a = start(t, idp, "audience", "api,connect", "roles", "*=viewer")
		expectToken(t, a, "listed audience", idp.Token("ana", claims{"aud": "connect"}), "ana [viewer]")
		expectToken(t, a, "unlisted audience", idp.Token("ana"), "refused: the token's audience")
	})
}

func TestCachedTokensExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, nil)
		a, token := start(t, idp), idp.Token("ana", claims{"exp": time.Now().Unix() + 60})
		expectToken(t, a, "fresh", token, "ana")
		time.Sleep(61 * time.Second)
		expectToken(t, a, "old", token, "refused: the token expired")
	})
}

func TestKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, nil)
		a, old := start(t, idp), idp.Token("old")
		expectToken(t, a, "first key", old, "old")
		idp.Rotate()
		expectToken(t, a, "new key", idp.Token("new"), "new")
		expectToken(t, a, "previous key", old, "old")
		idp.Withdraw()
		time.Sleep(keysLife + time.Second)
		expectToken(t, a, "withdrawn key", old, "refused: the token is not valid")

		before, forged := idp.KeyFetches.Load(), testidp.New(issuer, nil).Token("ana")
		var requests sync.WaitGroup
		for range 50 {
			requests.Go(func() { expectToken(t, a, "forged", forged, "refused: the token is not valid") })
		}
		requests.Wait()
		if n := idp.KeyFetches.Load() - before; n > 2 {
			t.Errorf("50 forged tokens caused %d requests for the keys", n)
		}
	})
}

func TestProviderOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, nil)
		idp.Down.Store(true)
		a := start(t, idp)
		if p, err := a.bearer(t.Context(), idp.Token("ana")); p != nil || !errors.Is(err, ErrUnavailable) {
			t.Errorf("down since the start: %v, %v", p, err)
		}
		idp.Down.Store(false)
		expectToken(t, a, "back", idp.Token("ana"), "ana")
		idp.Down.Store(true)
		time.Sleep(time.Hour)
		expectToken(t, a, "down again", idp.Token("ben"), "ben")
	})
}

func TestRepeatedRequestsAreCheap(t *testing.T) {
	idp := testidp.New(issuer, nil)
	a := start(t, idp)
	session := signIn(t, idp, a, a, "ana")
	for name, header := range map[string]string{"Authorization": "Bearer " + idp.Token("ana"), "Cookie": session} {
		r := &http.Request{Header: http.Header{name: {header}}}
		const runs = 200
		begun := time.Now()
		allocations := testing.AllocsPerRun(runs, func() {
			if p, err := a.Authenticate(r); p == nil {
				t.Fatal(err)
			}
		})
		if allocations > 30 { // checking a signature takes hundreds
			t.Errorf("%s: %v allocations for each request", name, allocations)
		}
		t.Logf("%s: %v", name, time.Since(begun)/runs)
		tier.Within(t, "authentication by "+name, time.Since(begun)/runs, time.Millisecond)
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, c := range [][3]string{
		{"issuer.url", "", "rest.oidc.issuer.url: it is missing"},
		{"issuer.url", "sso.example", "rest.oidc.issuer.url: sso.example is not an http"},
		{"issuer.url", issuer + "/.well-known/openid-configuration", "without /.well-known"},
		{"client.id", "", "rest.oidc.audience: set it"},
		{"roles", "", "rest.oidc.roles: no group has a role"},
		{"roles", "platform", "is not GROUP=ROLE"},
		{"roles", "platform=root", `"root" is not a role`},
		{"roles", "platform=admin:orders-*", "cannot be limited"},
		{"roles", "a=viewer, b=admin", "semicolons"},
		{"roles", "a=editor:orders-*,b=admin", "semicolons"},
		{"session.secret", "short", "rest.oidc.session.secret: the login of the web UI needs at least 32"},
		{"redirect.url", "https://connect.example/ui/", "does not end with /login/callback"},
		{"ssl.truststore.location", "/missing", "rest.oidc.ssl.*): reading ssl.truststore.location"},
	} {
		a, problems := Configure(settings(t, c[0], c[1]), slog.New(slog.DiscardHandler))
		if a != nil || len(problems) != 1 || !strings.Contains(problems.Error(), c[2]) {
			t.Errorf("%s=%s: %v, want %s", c[0], c[1], []workerconfig.Problem(problems), c[2])
		}
	}
}
