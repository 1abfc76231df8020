package sso

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/internal/testrig/testidp"
)

// cookiesOf returns the Cookie header that a browser sends after this response.
func cookiesOf(w *httptest.ResponseRecorder) string {
	var pairs []string
	for _, c := range w.Result().Cookies() {
		if c.MaxAge > 0 {
			pairs = append(pairs, c.Name+"="+c.Value)
		}
	}
	return strings.Join(pairs, "; ")
}

func requestWith(target, cookies string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	r.Header.Set("Cookie", cookies)
	return r
}

// authorize begins a login, and returns the browser's request to the callback.
func authorize(t *testing.T, idp *testidp.Provider, a *Authenticator, user string) *http.Request {
	t.Helper()
	w := httptest.NewRecorder()
	location, err := a.Login.Begin(w, requestWith("/login", ""), "http://node", "")
	if err != nil {
		t.Fatal(err)
	}
	redirected := httptest.NewRecorder()
	idp.ServeHTTP(redirected, requestWith(location+"&user="+user, ""))
	return requestWith(redirected.Header().Get("Location"), cookiesOf(w))
}

// signIn begins a login on one node, finishes it on another, and returns the session cookie.
func signIn(t *testing.T, idp *testidp.Provider, first, second *Authenticator, user string) string {
	t.Helper()
	w := httptest.NewRecorder()
	if _, _, err := second.Login.Finish(w, authorize(t, idp, first, user)); err != nil {
		t.Fatal(err)
	}
	return cookiesOf(w)
}

func TestSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admin := claims{"groups": "platform"}
		idp := testidp.New(issuer, map[string]testidp.User{
			"id": {IDToken: admin}, "access": {AccessToken: admin}, "info": {UserInfo: admin},
			"many":  {IDToken: claims{"groups": strings.Fields(strings.Repeat("some-group ", 1000) + "platform")}},
			"other": {AccessToken: claims{"sub": "id-other-user", "groups": "platform"}},
		})
		a, b := start(t, idp), start(t, idp)
		expect := func(node *Authenticator, cookie, want string) {
			t.Helper()
			if got := identify(node, "Cookie", cookie); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		for _, user := range []string{"id", "access", "info", "many"} {
			expect(a, signIn(t, idp, a, b, user), user+" [admin]")
		}
		expect(a, signIn(t, idp, a, b, "other"), "other []")

		kept, ended := signIn(t, idp, a, a, "id"), signIn(t, idp, a, a, "id")
		expect(a, kept[:len(kept)-4], "refused: <nil>")
		expect(start(t, idp, "session.secret", strings.Repeat("x", 32)), kept, "refused: <nil>")
		expect(start(t, idp, "roles", "platform=viewer"), kept, "id [viewer]")

		w := httptest.NewRecorder()
		a.Login.End(w, requestWith("/logout", ended))
		expect(a, ended, "refused: the user has signed out")
		expect(a, cookiesOf(w), "refused: <nil>")
		location, _ := a.Login.Begin(httptest.NewRecorder(), requestWith("/login", cookiesOf(w)), "http://node", "")
		if !strings.Contains(location, "prompt=login") {
			t.Errorf("the login after a logout does not ask for credentials: %s", location)
		}

		idp.Down.Store(true)
		time.Sleep(8*time.Hour - time.Second)
		expect(b, kept, "id [admin]")
		time.Sleep(time.Second)
		expect(b, kept, "refused: the session has expired")
	})
}

func TestFailedLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, map[string]testidp.User{"nonce": {IDToken: claims{"nonce": "old"}},
			"aud": {IDToken: claims{"aud": "other"}}, "iss": {IDToken: claims{"iss": "https://other.example"}}})
		a := start(t, idp)
		expect := func(r *http.Request, want string) {
			t.Helper()
			w := httptest.NewRecorder()
			_, _, err := a.Login.Finish(w, r)
			if err == nil || !strings.Contains(err.Error(), want) || cookiesOf(w) != "" {
				t.Errorf("%v with cookies %q, want %s", err, cookiesOf(w), want)
			}
		}
		with := func(name, value string) *http.Request {
			r := authorize(t, idp, a, "ana")
			query := r.URL.Query()
			query.Set(name, value)
			r.URL.RawQuery = query.Encode()
			return r
		}
		expect(authorize(t, idp, a, "nonce"), "belongs to another login")
		expect(authorize(t, idp, a, "aud"), "audience")
		expect(authorize(t, idp, a, "iss"), "different provider")
		another := authorize(t, idp, a, "ben").URL.Query()
		expect(with("state", another.Get("state")), "did not start in this browser")
		expect(with("code", another.Get("code")), "invalid_grant")
		expect(with("error", "access_denied"), "the provider refused the login: access_denied")
		late := authorize(t, idp, a, "ana")
		time.Sleep(attemptLife + time.Second)
		expect(late, "has expired")
		a = start(t, idp, "client.secret", "wrong")
		expect(authorize(t, idp, a, "ana"), "invalid_client")
	})
}

func TestCookieAttributes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idp := testidp.New(issuer, nil)
		const public = "https://connect.example/troupe/login/callback"
		for _, c := range [][3]string{
			{"", "http://node/login", "; Path=/; Max-Age=900; HttpOnly; SameSite=Lax"},
			{"", "https://node/login", "; Path=/; Max-Age=900; HttpOnly; Secure; SameSite=Lax"},
			{public, "http://node/login", "; Path=/troupe/; Max-Age=900; HttpOnly; Secure; SameSite=Lax"},
		} {
			w := httptest.NewRecorder()
			a := start(t, idp, "redirect.url", c[0])
			location, err := a.Login.Begin(w, requestWith(c[1], ""), "http://node", "")
			if got := w.Header().Get("Set-Cookie"); err != nil || !strings.HasSuffix(got, c[2]) {
				t.Errorf("%v: %s, %v", c, got, err)
			}
			if !strings.Contains(location, "redirect_uri="+url.QueryEscape(c[0])) {
				t.Errorf("%v: %s", c, location)
			}
		}
	})
}
