package sso

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/restapi/access"
)

// Authenticator identifies users by a bearer token or a session cookie.
type Authenticator struct {
	// Login signs browsers in and out; nil if only bearer tokens are accepted.
	Login *Login

	provider  *provider
	audiences []string
	mapping   mapping
	log       *slog.Logger
}

func newAuthenticator(c config, transport http.RoundTripper, log *slog.Logger) *Authenticator {
	a := &Authenticator{provider: newProvider(c.issuer, transport, log), audiences: c.audiences, mapping: c.mapping,
		log: log}
	if c.login != nil {
		a.Login = &Login{config: *c.login, provider: a.provider, mapping: c.mapping, log: log,
			cookies: newCookies(c.issuer, *c.login)}
	}
	return a
}

// Run keeps the provider's keys current until ctx ends. Tokens and logins need it; sessions do not.
func (a *Authenticator) Run(ctx context.Context) {
	if strings.HasPrefix(a.provider.issuer, "http:") {
		a.log.Warn("rest.oidc.issuer.url is not https: anyone on the network path to it can forge tokens")
	}
	a.provider.run(ctx)
}

// TokenError reports a bearer token that was refused. Its text may be sent to the token's holder.
type TokenError struct{ *access.LoginError }

// Unwrap returns the login error, for the audit log.
func (e TokenError) Unwrap() error { return e.LoginError }

// Authenticate implements [access.Authenticator]. The error is [ErrUnavailable], a [TokenError], or an
// [access.LoginError] about a session.
func (a *Authenticator) Authenticate(r *http.Request) (*access.Principal, error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	switch {
	case strings.EqualFold(scheme, "Bearer"):
		return a.bearer(r.Context(), strings.TrimSpace(token))
	case a.Login != nil:
		return a.Login.authenticate(r)
	}
	return nil, nil
}

func (a *Authenticator) bearer(ctx context.Context, token string) (*access.Principal, error) {
	digest := sha256.Sum256([]byte(token))
	if m := a.provider.current.Load(); m != nil {
		if p := m.accepted.get(digest); p != nil {
			return p, nil
		}
	}
	v, err := a.provider.verify(ctx, token)
	if errors.Is(err, ErrUnavailable) {
		return nil, err
	} else if err != nil {
		return nil, TokenError{&access.LoginError{Reason: err.Error()}}
	}
	a.provider.standardize(&v)
	name, groups := a.mapping.nameOf(v.claims), a.mapping.groupsOf(v.claims)
	if !slices.ContainsFunc(v.Audience, func(audience string) bool { return slices.Contains(a.audiences, audience) }) {
		return nil, TokenError{&access.LoginError{User: name,
			Reason: fmt.Sprintf("the token's audience is %q, and rest.oidc.audience is %q", v.Audience, a.audiences)}}
	}
	p := &access.Principal{Name: name, Method: "oidc", Grants: a.mapping.grantsOf(groups)}
	a.mapping.warnOfMissingRoles(a.log, p, v.claims, groups)
	v.by.accepted.put(digest, acceptedToken{p, v.Expiry})
	return p, nil
}

func (m mapping) warnOfMissingRoles(log *slog.Logger, p *access.Principal, c claims, groups []string) {
	switch {
	case slices.Contains(m.groupClaims, "groups") && (c.find("_claim_names.groups") != nil || c["hasgroups"] != nil):
		log.Warn("a token omits its user's groups because there are too many (group overage); in Entra ID, emit only "+
			"the groups assigned to the application, or use app roles and rest.oidc.groups.claim=roles", "user", p.Name)
	case len(p.Grants) == 0:
		log.Warn("a user of the OIDC provider has no role; check rest.oidc.roles and rest.oidc.groups.claim",
			"user", p.Name, "groups", groups)
	}
}

const maxCachedTokens = 10_000

// tokenCache spares repeated requests the check of a signature. The zero value is empty.
type tokenCache struct {
	mu     sync.Mutex // guards tokens
	tokens map[[sha256.Size]byte]acceptedToken
}

type acceptedToken struct {
	principal *access.Principal
	expiry    time.Time
}

func (c *tokenCache) get(digest [sha256.Size]byte) *access.Principal {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.tokens[digest]; time.Now().Before(t.expiry) {
		return t.principal
	}
	return nil
}

func (c *tokenCache) put(digest [sha256.Size]byte, t acceptedToken) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == nil || len(c.tokens) >= maxCachedTokens {
		c.tokens = make(map[[sha256.Size]byte]acceptedToken)
	}
	c.tokens[digest] = t
}
