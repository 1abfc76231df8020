package restapi

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/testrig/testidp"
)

// loginOptions returns the options of a worker with these settings.
func loginOptions(t *testing.T, settings map[string]string) (Options, workerconfig.Problems) {
	t.Helper()
	for _, required := range []string{"key.converter", "value.converter", "offset.storage.file.filename"} {
		settings[required] = "a"
	}
	s, problems := workerconfig.Parse(workerconfig.Standalone, settings)
	if problems != nil {
		t.Fatal(problems)
	}
	o := Options{Page: true, Passwords: passwordFile(t, "root=secret"), Metrics: http.NotFoundHandler()}
	configureLogin(&o, s, slog.New(slog.DiscardHandler), &problems)
	return o, problems
}

func TestOpenPaths(t *testing.T) {
	for setting, want := range map[string]string{
		"": "[]", "/metrics": "[/metrics]", "/health": "[/health /health/ready]", "/health/ready": "[/health/ready]",
	} {
		o, problems := loginOptions(t, map[string]string{workerconfig.OpenPaths: setting})
		o.Herder = func(context.Context) (cluster.API, error) { return nil, io.EOF }
		var open []string
		for _, path := range []string{"/", "/connectors", "/health", "/health/ready", "/metrics", "/ui/"} {
			if ask(handlerOf(o), "GET", path, "").Code != http.StatusUnauthorized {
				open = append(open, path)
			}
		}
		if fmt.Sprint(open) != want || problems != nil {
			t.Errorf("%q opens %v; problems: %d", setting, open, len(problems))
		}
	}
	if _, problems := loginOptions(t, map[string]string{workerconfig.OpenPaths: "/connectors"}); len(problems) != 1 {
		t.Error("/connectors can be opened")
	}
}

// twoNodes is a cluster's view of two nodes, as the second sees it.
type twoNodes struct {
	*fakeNodes
	first string
}

func (n twoNodes) View(context.Context) (cluster.View, error) {
	return cluster.View{Node: "b", Nodes: []cluster.NodeView{{ID: "a", URL: n.first}, {ID: "b"}}}, nil
}

func TestLoginRoutes(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(nil)
	idp := testidp.New("http://"+server.Listener.Addr().String(),
		map[string]testidp.User{"ana": {IDToken: testidp.Claims{"groups": "ops"}}})
	server.Config.Handler = idp
	server.Start()
	defer server.Close()
	options := func() Options {
		o, problems := loginOptions(t, map[string]string{"rest.ui.enable": "true", "rest.oidc.issuer.url": idp.Issuer,
			"rest.oidc.client.id": testidp.ClientID, "rest.oidc.client.secret": testidp.ClientSecret,
			"rest.oidc.session.secret": strings.Repeat("s", 32), "rest.oidc.roles": "ops=operator"})
		if problems != nil {
			t.Fatal(problems)
		}
		return o
	}
	leader, o := node(t, options()), options()
	o.Keys, o.Nodes = keysOf("key"), nodesOf(twoNodes{&fakeNodes{}, leader.url})
	o.Herder = herderOf(&nodeHerder{do: to(leader.url)})
	follower := "http://" + start(t, o).Addrs[0].String() + "/"

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar}
	defer browser.CloseIdleConnections()
	visit := func(method, target string, status int, text string, header ...string) *http.Response {
		t.Helper()
		req, _ := http.NewRequest(method, target, nil)
		for i := 0; i < len(header); i += 2 {
			req.Header.Set(header[i], header[i+1])
		}
		resp, err := browser.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(body), text) {
			t.Fatalf("%s %s: %d %.500s, want %d %s", method, target, resp.StatusCode, body, status, text)
		}
		return resp
	}
	for path, scheme := range map[string]string{"connectors": "Bearer", "password-login": "Basic"} {
		if got := visit("GET", follower+path, 401, "").Header.Get("WWW-Authenticate"); !strings.HasPrefix(got, scheme) {
			t.Errorf("%s asks for %s, want %s", path, got, scheme)
		}
	}
	visit("GET", strings.Replace(follower, "//", "//root:secret@", 1)+"password-login", 200, "<script")
	visit("GET", follower+"whoami", 401, "not a signed JWT", "Authorization", "Bearer abc")
	state := visit("GET", follower+"ui", 200, "Log in").Request.URL.Query().Get("state")
	visit("GET", follower+"login/callback?error=%3Cb%3E&state="+state, 401, "refused the login: &lt;b&gt;")

	for view, want := range map[string]string{"#/c/a%2Fb/": "ui/#/c/a%2Fb/", "//other.example/": "ui/"} {
		form := visit("GET", follower+"login?view="+url.QueryEscape(view), 200, "Log in").Request.URL.String()
		if got := visit("GET", form+"&user=ana", 200, "<script").Request.URL.String(); got != follower+want {
			t.Errorf("the login for the view %s ends at %s", view, got)
		}
	}
	visit("GET", leader.url+"whoami", 200, `"user":"ana","method":"session"`)
	visit("DELETE", follower+"connectors/a", 403, "needs the role editor")
	visit("PUT", follower+"connectors/a/pause", 403, "another origin", "Origin", "http://other.example")
	cookie := visit("PUT", follower+"connectors/a/pause", 202, "").Request.Header.Get("Cookie")
	if leader.called.Load() != 1 {
		t.Errorf("the leader got %d forwarded requests", leader.called.Load())
	}

	visit("GET", leader.url+"whoami", 200, "ana")
	visit("POST", follower+"logout", 204, "")
	visit("GET", follower+"ui/", 200, "You have signed out")
	for _, base := range []string{follower, leader.url} {
		visit("GET", base+"whoami", 401, "", "Cookie", cookie)
	}
	if !strings.Contains(cookie, "troupe_session") {
		t.Errorf("the copied cookies lack the session: %s", cookie)
	}
}
