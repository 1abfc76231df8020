// Package testidp is a small OpenID Connect provider for tests. It checks the client's secret, the redirect URI and
// PKCE, and signs in any user name without a password.
package testidp

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/go-jose/go-jose/v4"
	"golang.org/x/oauth2"
)

// The only client.
const (
	ClientID     = "troupe"
	ClientSecret = "client secret"
)

// Claims are the members of a token.
type Claims = map[string]any

// User holds the claims that a login adds to each of its responses.
type User struct{ IDToken, AccessToken, UserInfo Claims }

// Provider is an [http.Handler], and an [http.RoundTripper] that needs no network. Set its fields before the first
// request.
type Provider struct {
	Issuer string
	Users  map[string]User

	Down       atomic.Bool  // all requests get a 503
	KeyFetches atomic.Int32 // counts the requests for the keys

	mu     sync.Mutex // guards the fields below
	keys   []*ecdsa.PrivateKey
	logins map[string]url.Values // the authorization requests by code, with the user's name
}

// New returns a provider with one key.
func New(issuer string, users map[string]User) *Provider {
	p := &Provider{Issuer: issuer, Users: users, logins: make(map[string]url.Values)}
	p.Rotate()
	return p
}

// Rotate adds a key, which signs all new tokens.
func (p *Provider) Rotate() {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // cannot fail for this curve
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys = append(p.keys, key)
}

// Withdraw removes all keys but the newest.
func (p *Provider) Withdraw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keys = p.keys[len(p.keys)-1:]
}

// Token returns a token of a user that is valid for an hour. extra adds or replaces claims.
func (p *Provider) Token(user string, extra ...Claims) string {
	c := Claims{"iss": p.Issuer, "aud": ClientID, "sub": "id-" + user, "preferred_username": user,
		"exp": time.Now().Add(time.Hour).Unix()}
	for _, e := range extra {
		maps.Copy(c, e)
	}
	payload, _ := json.Marshal(c) // tests pass only JSON values
	p.mu.Lock()
	defer p.mu.Unlock()
	return oidctest.SignIDToken(p.keys[len(p.keys)-1], "", oidc.ES256, string(payload))
}

// RoundTrip implements [http.RoundTripper].
func (p *Provider) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// ServeHTTP implements [http.Handler].
func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.Down.Load() {
		http.Error(w, "down", http.StatusServiceUnavailable)
		return
	}
	issuer, _ := url.Parse(p.Issuer) // tests pass valid URLs
	switch strings.TrimPrefix(r.URL.Path, issuer.Path) {
	case "/.well-known/openid-configuration":
		respond(w, http.StatusOK, oidc.ProviderConfig{IssuerURL: p.Issuer, AuthURL: p.Issuer + "/auth",
			TokenURL: p.Issuer + "/token", UserInfoURL: p.Issuer + "/userinfo", JWKSURL: p.Issuer + "/keys"})
	case "/keys":
		p.serveKeys(w)
	case "/auth":
		p.authorize(w, r)
	case "/token":
		p.redeem(w, r)
	case "/userinfo":
		name := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer opaque-")
		info := Claims{"sub": "id-" + name}
		maps.Copy(info, p.Users[name].UserInfo)
		respond(w, http.StatusOK, info)
	default:
		w.WriteHeader(http.StatusNoContent) // a browser's request for an icon
	}
}

func (p *Provider) serveKeys(w http.ResponseWriter) {
	p.KeyFetches.Add(1)
	keys := []any{Claims{"kty": "of the future"}}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, key := range p.keys {
		keys = append(keys, jose.JSONWebKey{Key: key.Public(), Use: "sig"})
	}
	respond(w, http.StatusOK, Claims{"keys": keys})
}

// authorize shows the login form. With the parameter user, it redirects to the client.
func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("user") == "" {
		fmt.Fprint(w, `<!doctype html><form method=post><label>User<input name="user"></label><button>Log in</button>`)
		return
	}
	code := rand.Text()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logins[code] = r.Form
	query := url.Values{"code": {code}, "state": {r.FormValue("state")}}
	http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+query.Encode(), http.StatusFound)
}

func (p *Provider) redeem(w http.ResponseWriter, r *http.Request) {
	if id, secret, _ := r.BasicAuth(); id != ClientID || secret != url.QueryEscape(ClientSecret) {
		respond(w, http.StatusUnauthorized, Claims{"error": "invalid_client"})
		return
	}
	p.mu.Lock()
	login := p.logins[r.FormValue("code")]
	delete(p.logins, r.FormValue("code"))
	p.mu.Unlock()
	if login.Get("code_challenge") != oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) ||
		login.Get("redirect_uri") != r.FormValue("redirect_uri") {
		respond(w, http.StatusBadRequest, Claims{"error": "invalid_grant"})
		return
	}
	name := login.Get("user")
	user, accessToken := p.Users[name], "opaque-"+name
	if user.AccessToken != nil {
		accessToken = p.Token(name, user.AccessToken)
	}
	respond(w, http.StatusOK, Claims{"token_type": "Bearer", "access_token": accessToken,
		"id_token": p.Token(name, Claims{"nonce": login.Get("nonce")}, user.IDToken)})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client notices a failure
}
