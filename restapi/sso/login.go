package sso

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/troupeio/troupe/restapi/access"
)

const (
	// attemptCookie is followed by the attempt's state parameter, so that several tabs can sign in at once.
	attemptCookie = "troupe_login_"
	attemptLife   = 15 * time.Minute
)

// Login signs browsers in with the authorization code flow. Any node can finish a login that another node began.
type Login struct {
	config   loginConfig
	provider *provider
	mapping  mapping
	cookies  cookies
	revoked  revocations
	log      *slog.Logger
}

// attempt is the content of the cookie of an unfinished login.
type attempt struct {
	Verifier, Nonce string
	Redirect, View  string
	Expiry          time.Time
}

func (l *Login) client(m *metadata, redirect string) *oauth2.Config {
	endpoint := m.Endpoint()
	var supported struct {
		Methods []string `json:"token_endpoint_auth_methods_supported"`
	}
	_ = m.Claims(&supported) // without the list, the standard's default applies
	// Choose the style, because oauth2 would try both, and report only that the code was already used.
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if l.config.clientSecret == "" ||
		len(supported.Methods) > 0 && !slices.Contains(supported.Methods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{ClientID: l.config.clientID, ClientSecret: l.config.clientSecret, Endpoint: endpoint,
		RedirectURL: redirect, Scopes: l.config.scopes}
}

// Begin starts a login and returns the provider's URL for the browser. base is this node's URL as the request names
// it. [Login.Finish] returns view.
func (l *Login) Begin(w http.ResponseWriter, r *http.Request, base, view string) (string, error) {
	m, err := l.provider.get(r.Context())
	if err != nil {
		return "", err
	}
	state := rand.Text()
	at := attempt{Verifier: oauth2.GenerateVerifier(), Nonce: rand.Text(), Redirect: base + CallbackPath, View: view,
		Expiry: time.Now().Add(attemptLife)}
	if l.config.redirect != nil {
		at.Redirect = l.config.redirect.String()
	}
	if err := l.cookies.set(w, r, attemptCookie+state, at, attemptLife); err != nil {
		return "", err
	}
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(at.Verifier), oidc.Nonce(at.Nonce)}
	if l.SignedOut(r) {
		options = append(options, oauth2.SetAuthURLParam("prompt", "login"))
	}
	return l.client(m, at.Redirect).AuthCodeURL(state, options...), nil
}

// Finish handles the provider's redirect to [CallbackPath] and sets the session cookie.
func (l *Login) Finish(w http.ResponseWriter, r *http.Request) (p *access.Principal, view string, err error) {
	query := r.URL.Query()
	name := attemptCookie + query.Get("state")
	var at attempt
	if !l.cookies.get(r, name, &at) || time.Now().After(at.Expiry) {
		return nil, "", errors.New("the login has expired, or did not start in this browser at this address")
	}
	l.cookies.remove(w, r, name)
	if code := query.Get("error"); code != "" {
		return nil, "", fmt.Errorf("the provider refused the login: %.100s %.300s", code,
			query.Get("error_description"))
	}
	id, groups, err := l.redeem(oidc.ClientContext(r.Context(), l.provider.client), query.Get("code"), at)
	if err != nil {
		return nil, "", err
	}
	user := l.mapping.nameOf(id)
	s := session{ID: rand.Text(), Name: user, Groups: l.mapping.bound(groups),
		Expiry: time.Now().Add(l.config.sessionLife)}
	if err := l.cookies.set(w, r, sessionCookie, s, l.config.sessionLife); err != nil {
		return nil, "", fmt.Errorf("user %s is in too many groups of rest.oidc.roles: %w", user, err)
	}
	l.cookies.remove(w, r, signedOutCookie)
	p = l.principal(s)
	l.mapping.warnOfMissingRoles(l.log, p, id, groups)
	return p, at.View, nil
}

// redeem exchanges an authorization code for the ID token's claims and the user's groups.
func (l *Login) redeem(ctx context.Context, code string, at attempt) (_ claims, groups []string, err error) {
	m, err := l.provider.get(ctx)
	if err != nil {
		return nil, nil, err
	}
	tokens, err := l.client(m, at.Redirect).Exchange(ctx, code, oauth2.VerifierOption(at.Verifier))
	if err != nil {
		return nil, nil, fmt.Errorf("the provider did not issue tokens: %.300s", err.Error())
	}
	raw, _ := tokens.Extra("id_token").(string)
	id, err := l.provider.verify(ctx, raw)
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("checking the ID token: %w", err)
	case !slices.Contains(id.Audience, l.config.clientID):
		return nil, nil, fmt.Errorf("the ID token's audience is %q instead of rest.oidc.client.id", id.Audience)
	case id.Nonce != at.Nonce:
		return nil, nil, errors.New("the ID token belongs to another login")
	}
	groups = l.mapping.groupsOf(id.claims)
	// Keycloak lists roles only in the access token, and Okta may list groups only at the UserInfo endpoint.
	var c claims
	t, err := id.by.verify(ctx, tokens.AccessToken)
	if err == nil && t.Subject == id.Subject && t.Claims(&c) == nil {
		groups = append(groups, l.mapping.groupsOf(c)...)
	}
	if len(groups) == 0 && m.UserInfoEndpoint() != "" {
		if info, err := m.UserInfo(ctx, oauth2.StaticTokenSource(tokens)); err != nil {
			l.log.Warn("could not read groups from the OIDC provider's UserInfo endpoint", "err", err)
		} else if info.Subject == id.Subject && info.Claims(&c) == nil {
			groups = l.mapping.groupsOf(c)
		}
	}
	return id.claims, groups, nil
}
