package restapi

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/users"
)

// expectedRoles lists the routes by the lowest role that may call them. "none" needs a login but no role, and
// "public" needs no login.
var expectedRoles = map[string][]string{
	"public": {"GET /login", "GET /login/callback", "POST /logout"},
	"none": {"GET /whoami", "GET /password-login", "GET /openapi.yaml", "GET /ui", "GET /ui/{file}",
		"GET /ui/{folder}/{file}"},
	"viewer": {
		"GET /", "GET /health", "GET /health/ready", "GET /metrics", "GET /connectors", "GET /cluster",
		"GET /cluster/tasks", "GET /logs", "GET /cluster/logs", "GET /errors", "GET /events",
		"GET /connector-plugins", "GET /connector-plugins/{plugin}/config", "GET /plugins",
		"GET /copies/{copy}/progress", "GET /connectors/{connector}/mirror", "GET /mirror/flows",
		"GET /connectors/{connector}", "GET /connectors/{connector}/config", "GET /connectors/{connector}/status",
		"GET /connectors/{connector}/tasks", "GET /connectors/{connector}/tasks/{task:int}/status",
		"GET /connectors/{connector}/topics", "GET /connectors/{connector}/lag", "GET /connectors/{connector}/audit",
		"GET /connectors/{connector}/events", "GET /connectors/{connector}/explain",
		"GET /connectors/{connector}/offsets", "GET /connectors/{connector}/history",
		"GET /connectors/{connector}/findings", "GET /connectors/{connector}/verify",
		"GET /connectors/{connector}/series", "GET /series", "GET /flow", "GET /cluster/usage",
	},
	"operator": {
		"POST /connectors/{connector}/restart", "POST /connectors/{connector}/tasks/{task:int}/restart",
		"PUT /connectors/{connector}/stop", "PUT /connectors/{connector}/pause", "PUT /connectors/{connector}/resume",
		"GET /connectors/{connector}/tap", "GET /connectors/{connector}/dlq", "POST /connectors/{connector}/dlq/replay",
		"POST /connectors/{connector}/dlq/discard", "GET /topics/{topic}/records",
		"POST /connectors/{connector}/signals", "POST /connectors/{connector}/findings/dismiss",
		"POST /connectors/{connector}/verify", "DELETE /connectors/{connector}/verify",
	},
	"editor": {
		"POST /connectors", "DELETE /connectors/{connector}",
		"PUT /connectors/{connector}/config", "PATCH /connectors/{connector}/config",
		"PATCH /connectors/{connector}/offsets", "DELETE /connectors/{connector}/offsets",
		"PUT /connectors/{connector}/topics/reset", "PUT /connector-plugins/{plugin}/config/validate",
		"GET /connectors/{connector}/remainders", "DELETE /connectors/{connector}/remainders",
		"POST /config/tables", "GET /topics",
		"POST /connectors/{connector}/mirror/cutover",
		"POST /config/check", "POST /connectors/{connector}/findings", "POST /copies", "POST /copies/plan",
	},
	"admin": {
		"POST /cluster/nodes/{node}/drain", "POST /cluster/nodes/{node}/undrain",
		"GET /admin/loggers", "GET /admin/loggers/{logger}", "PUT /admin/loggers/{logger}",
		"POST /connectors/{connector}/tasks", "PUT /connectors/{connector}/fence", "POST /cluster/acks",
		"GET /cluster/series", "GET /cluster/instances", "POST /cluster/signals",
	},
}

// grantsInHeader authenticates the user "ann" with the grants in the Authorization header.
type grantsInHeader struct{}

func (grantsInHeader) Authenticate(r *http.Request) (*access.Principal, error) {
	grants, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Grants")
	if !ok {
		return nil, nil
	}
	p := &access.Principal{Name: "ann", Method: "token"}
	for text := range strings.FieldsSeq(grants) {
		g, err := access.ParseGrant(text)
		if err != nil {
			return nil, err
		}
		p.Grants = append(p.Grants, g)
	}
	return p, nil
}

// withRoles turns roles on. The header of [as] selects the user's roles.
func withRoles(o Options) Options {
	o.Authenticators = []access.Authenticator{grantsInHeader{}}
	return o
}

func as(grants string) []string { return []string{"Authorization", "Grants " + grants} }

func passwordFile(t *testing.T, text string) *users.PasswordFile {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := users.LoadPasswordFile(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (fakePlugins) Mask(_ context.Context, config map[string]string) *redact.Mask {
	return &redact.Mask{Settings: config, OffsetMembers: []string{"lsn"}, Classify: func(name string) redact.Class {
		if name == "pin" {
			return redact.Password
		}
		return redact.Plain
	}}
}

func (fakePlugins) Resolve(_ context.Context, config map[string]string) (map[string]string, error) {
	resolved := make(map[string]string)
	for key, value := range config {
		resolved[key] = strings.ReplaceAll(value, "${env:TEAM_TOPIC}", "configs")
	}
	return resolved, nil
}

// TestEveryRouteHasARule walks the route table, and tries each role on each route.
func TestEveryRouteHasARule(t *testing.T) {
	lowest := make(map[string]string)
	for role, routes := range expectedRoles {
		for _, route := range routes {
			lowest[route] = role
		}
	}
	o := withRoles(Options{Metrics: http.NotFoundHandler(), RequestTimeout: time.Millisecond})
	o.Mirrors = NewGate().Mirrors
	o.Copier = NewGate().Copier
	o.Verifier = NewGate().Verifier
	o.Peeker = NewGate().Peeker
	a, h := newAPI(t.Context(), o, nil, nil), handlerOf(o)
	for _, rt := range append(a.routes(), a.adminRoutes()...) {
		for method, e := range rt.methods {
			name := method + " " + rt.pattern
			want, listed := lowest[name]
			if delete(lowest, name); !listed || e.rule.scope == noRule {
				t.Errorf("%s needs a rule in routes.go and a row in expectedRoles", name)
				continue
			}
			path := regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(rt.pattern, "0")
			if w := ask(h, method, path, ""); (w.Code == http.StatusUnauthorized) == (want == "public") {
				t.Errorf("%s without a login: %d", name, w.Code)
			}
			needed, _ := access.ParseRole(want)
			body := `{"name":"0","config":{}}`
			if strings.Contains(name, "/copies") {
				body = `{"name":"0"}`
			}
			try := func(grants string, allowed bool) {
				w := ask(h, method, path, body, as(grants)...)
				if strings.Contains(w.Body.String(), "This request needs the role "+want) == allowed {
					t.Errorf("%s as %q: %d %s", name, grants, w.Code, w.Body)
				}
			}
			try("", needed == access.None)
			try("admin", true)
			for role := access.Viewer; role < access.Admin; role++ {
				try(role.String(), role >= needed)
				try(role.String()+":0*", role >= needed)
				if strings.Contains(name, "{connector}") || name == "POST /connectors" ||
					strings.Contains(name, "/copies") {
					try(role.String()+":other", false)
				}
			}
		}
	}
	for name := range lowest {
		t.Errorf("expectedRoles lists %s, which is not a route", name)
	}
}

func TestRulesDenyByDefault(t *testing.T) {
	p := &access.Principal{Grants: access.Everywhere(access.Admin)}
	if (endpoint{}).rule.check(p, nil) == nil {
		t.Error("an endpoint without a rule admits an admin")
	}
	p.Grants = []access.Grant{{Role: access.Editor, Connectors: []string{"a*"}}}
	if viewer(nil).rule.check(p, nil) == nil {
		t.Error("an unfiltered list admits a user that is limited to some connectors")
	}
}

func TestRolesSeeTheDecodedName(t *testing.T) {
	h := handlerOf(withRoles(Options{Herder: herderOf(&fakeHerder{names: []string{"a-1", "a-/b", "b"}})}))
	for path, want := range map[string]int{
		"/connectors/%61-1": 200, "/connectors/a-%2Fb": 200, "/connectors/a-missing": 404,
		"/connectors/b": 403, "/connectors/b;a-1": 403, "/connectors/b/": 403, "/connectors/missing": 403,
		"/connectors/b/tasks/x/status": 403,
	} {
		for _, method := range []string{"GET", "HEAD"} {
			if w := ask(h, method, path, "", as("viewer:a-*")...); w.Code != want {
				t.Errorf("%s %s: %d %s, want %d", method, path, w.Code, w.Body, want)
			}
		}
	}
}

func TestLogins(t *testing.T) {
	ann := []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:x"))}
	const everything = `"grants":[{"role":"admin","connectors":["*"]}]}`
	open := withRoles(Options{Open: []string{"/connectors"}})
	for _, tc := range []struct {
		name, method, path string
		options            Options
		header             []string
		want               string
	}{
		{"no authentication", "GET", "/whoami", Options{}, nil,
			`200 {"user":"","method":"none","roles":false,` + everything},
		{"password file", "GET", "/whoami", withRoles(Options{Passwords: passwordFile(t, "ann=x")}), ann,
			`200 {"user":"ann","method":"password","roles":true,` + everything},
		{"no role", "GET", "/whoami", withRoles(Options{}), as(""),
			`200 {"user":"ann","method":"token","roles":true,"grants":[]}`},
		{"empty file and roles", "GET", "/whoami", withRoles(Options{Passwords: passwordFile(t, "")}), ann, "401"},
		{"open route", "GET", "/connectors", open, nil, "200 []"},
		{"write to an open route", "POST", "/connectors", open, nil, "401"},
		{"below an open route", "GET", "/connectors/a", open, nil, "401"},
	} {
		w := ask(handlerOf(tc.options), tc.method, tc.path, "", tc.header...)
		if got := fmt.Sprint(w.Code, " ", w.Body); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}

func TestRolesCoverTheAdminListeners(t *testing.T) {
	_, _, h, err := newServer(withRoles(Options{Loggers: fakeLoggers{}, Admin: []Listener{{}}}))
	if err != nil {
		t.Fatal(err)
	}
	for want, header := range map[int][]string{401: nil, 403: as("editor"), 200: as("admin")} {
		if w := ask(h, "GET", "/admin/loggers", "", header...); w.Code != want {
			t.Errorf("with %v: %d, want %d", header, w.Code, want)
		}
	}
}

// TestRolesApplyWhereTheClientCalls forwards writes to leaders that do not know the user.
func TestRolesApplyWhereTheClientCalls(t *testing.T) {
	var records atomic.Int32
	audit := func(auditlog.Record) { records.Add(1) }
	for name, o := range map[string]Options{
		"no authentication": {Audit: audit},
		"other users":       {Audit: audit, Passwords: passwordFile(t, "bob=x")},
		"roles":             withRoles(Options{Audit: audit}),
	} {
		records.Store(0)
		called, leader := node(t, withRoles(Options{Audit: audit})), node(t, o)
		called.do = to(leader.url)
		for grants, want := range map[string]int{"operator:a": 202, "viewer": 403, "operator:b": 403} {
			if got := call(t, "PUT", called.url+"connectors/a/pause", "", as(grants)...); got.status != want {
				t.Errorf("leader with %s, as %s: %d %s", name, grants, got.status, got.body)
			}
		}
		if leader.called.Load() != 1 || records.Load() != 3 {
			t.Errorf("leader with %s: %d calls, %d audit records", name, leader.called.Load(), records.Load())
		}
	}
}
