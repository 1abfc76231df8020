package restapi

import (
	"context"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/restapi/sso"
)

const (
	// passwordLoginPath is at the top level, because browsers reuse a password only in the folder that asked for it.
	passwordLoginPath = "/password-login"
	logoutTimeout     = 3 * time.Second
	maxViewBytes      = 1000
)

// configureLogin adds the open paths and the OIDC provider to o.
func configureLogin(o *Options, s *workerconfig.Settings, log *slog.Logger, wrong *workerconfig.Problems) {
	for _, path := range s.Values.List(workerconfig.OpenPaths) {
		if !slices.Contains([]string{"/health", "/health/ready", "/metrics"}, path) {
			wrong.Add(workerconfig.OpenPaths, fmt.Errorf("Invalid value %s for configuration %s: only /health, "+
				"/health/ready and /metrics can be opened", path, workerconfig.OpenPaths))
		}
		if o.Open = append(o.Open, path); path == "/health" {
			o.Open = append(o.Open, "/health/ready")
		}
	}
	var problems workerconfig.Problems
	if o.SSO, problems = sso.Configure(s, log); o.SSO != nil {
		o.Authenticators = append(o.Authenticators, o.SSO)
	}
	*wrong = append(*wrong, problems...)
}

// loginAPI serves the routes with which browsers sign in and out.
type loginAPI struct {
	login        *sso.Login // nil: there is no login
	hasPasswords bool       // some users sign in with a password
	forward      *forwarder // nil: there are no other nodes
}

func newLoginAPI(o Options, forward *forwarder) *loginAPI {
	a := &loginAPI{hasPasswords: o.Passwords != nil || len(o.Authenticators) > 1, forward: forward}
	if o.SSO != nil {
		a.login = o.SSO.Login
	}
	return a
}

func (a *loginAPI) routes() []route {
	page := func(pattern string, e endpoint) route {
		return route{pattern: pattern, methods: endpoints{http.MethodGet: e}, produces: "text/html"}
	}
	return []route{
		page("/login", public(a.ifEnabled(a.begin))),
		page(sso.CallbackPath, public(a.ifEnabled(a.finish))),
		page(passwordLoginPath, signedIn(func(w http.ResponseWriter, _ *request) { redirect(w, "ui/") })),
		{pattern: "/logout", methods: endpoints{http.MethodPost: public(a.ifEnabled(a.logout))}},
	}
}

func (a *loginAPI) ifEnabled(h handler) handler {
	return func(w http.ResponseWriter, r *request) {
		if a.login == nil {
			writeError(w, http.StatusNotFound, "This worker has no single sign-on: set rest.oidc.issuer.url, "+
				"rest.oidc.client.id and rest.ui.enable")
			return
		}
		h(w, r)
	}
}

// begin serves GET /login. The parameter view is the URL fragment of the web UI to return to.
func (a *loginAPI) begin(w http.ResponseWriter, r *request) {
	view := ""
	if u, err := url.Parse(r.query.Get("view")); err == nil && u.Fragment != "" {
		if fragment := u.EscapedFragment(); len(fragment) <= maxViewBytes {
			view = "#" + fragment
		}
	}
	location, err := a.login.Begin(w, r.Request, ownBase(r), view)
	if err != nil {
		a.writePage(w, http.StatusServiceUnavailable, "", "The login cannot start: "+err.Error()+".")
		return
	}
	redirect(w, location)
}

// finish serves GET /login/callback.
func (a *loginAPI) finish(w http.ResponseWriter, r *request) {
	p, view, err := a.login.Finish(w, r.Request)
	if err != nil {
		noteRefusal(r.Request, "", err.Error())
		a.writePage(w, http.StatusUnauthorized, "../", "The login failed: "+err.Error()+".")
		return
	}
	note(r.Request, func(s *about) { s.user, s.login = p.Name, p.Method })
	redirect(w, "../ui/"+view)
}

// logout serves POST /logout. It repeats the request to the other nodes, so that they refuse the cookie too.
func (a *loginAPI) logout(w http.ResponseWriter, r *request) {
	user, ended := a.login.End(w, r.Request)
	if ended {
		note(r.Request, func(s *about) { s.user, s.login = user, "session" })
		if a.forward != nil && a.forward.nodes != nil && !cluster.Forwarded(r.Context()) {
			if err := a.logoutElsewhere(r); err != nil {
				a.forward.log.Warn("some nodes still accept a session that has ended", "user", user, "err", err)
			}
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

func (a *loginAPI) logoutElsewhere(r *request) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), logoutTimeout)
	defer cancel()
	nodes, err := a.forward.nodes(ctx)
	if err != nil {
		return err
	}
	view, err := nodes.View(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, len(view.Nodes))
	var requests sync.WaitGroup
	for i, n := range view.Nodes {
		if n.ID != view.Node && n.State != "gone" {
			requests.Go(func() {
				header := http.Header{"Cookie": r.Header.Values("Cookie")}
				_, errs[i] = a.forward.peer.do(ctx, n.URL, http.MethodPost, "/logout", "", header, nil)
			})
		}
	}
	requests.Wait()
	return errors.Join(errs...)
}

// challenge responds to a failed authentication if single sign-on applies to the request, and reports whether it did.
func (a *loginAPI) challenge(w http.ResponseWriter, r *http.Request, err error) bool {
	_, isToken := errors.AsType[sso.TokenError](err)
	switch {
	case errors.Is(err, sso.ErrUnavailable):
		w.Header().Set("Retry-After", "10")
		writeError(w, http.StatusServiceUnavailable, "The token cannot be checked: "+err.Error())
	case isToken:
		w.Header().Set("WWW-Authenticate", `Bearer realm="Troupe", error="invalid_token"`)
		writeError(w, http.StatusUnauthorized, "The bearer token was refused: "+err.Error())
	case a.login == nil || r.Header.Get("Authorization") != "" || r.URL.Path == passwordLoginPath:
		return false
	case r.URL.Path == "/ui" || r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html"):
		redirect(w, "ui/")
	case r.URL.Path == "/ui/" && a.login.SignedOut(r):
		a.writePage(w, http.StatusOK, "../", "You have signed out.")
	case r.URL.Path == "/ui/":
		redirect(w, "../login")
	default:
		// A Basic challenge would make the browser ask for a password.
		w.Header().Set("WWW-Authenticate", `Bearer realm="Troupe"`)
		writeError(w, http.StatusUnauthorized, "This request needs a login, a token or a password")
	}
	return true
}

// redirect keeps a relative location relative, unlike [http.Redirect], because a proxy may add a path prefix.
func redirect(w http.ResponseWriter, location string) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusFound)
}

const loginPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Troupe</title>
<style>body { font: 1rem/1.5 system-ui, sans-serif; max-width: 32rem; margin: 20vh auto; padding: 0 1rem }</style>
<main>
<h1>Troupe</h1>
<p>%s</p>
%s
</main>
</html>
`

// writePage writes a message with links to sign in. root is the relative path to the API's root.
func (a *loginAPI) writePage(w http.ResponseWriter, status int, root, message string) {
	links := `<p><a href="` + root + `login">Sign in</a></p>`
	if a.hasPasswords {
		links += `<p><a href="` + root + passwordLoginPath[1:] + `">Sign in with a password</a></p>`
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	fmt.Fprintf(w, loginPage, html.EscapeString(message), links)
}
