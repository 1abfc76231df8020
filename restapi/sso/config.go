// Package sso authenticates the users of an OpenID Connect provider: programs by their bearer tokens, and browsers by
// a session cookie that the authorization code flow sets.
package sso

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// CallbackPath is the route to which the provider returns the browser.
const CallbackPath = "/login/callback"

const (
	prefix          = "rest.oidc."
	minSecretLength = 32
)

// config holds the checked rest.oidc.* settings.
type config struct {
	issuer    string
	audiences []string
	mapping   mapping
	login     *loginConfig // nil: only bearer tokens are accepted
}

// loginConfig holds the settings of the web UI's login.
type loginConfig struct {
	clientID, clientSecret string
	scopes                 []string
	redirect               *url.URL // nil: derived from each request
	sessionSecret          string
	sessionLife            time.Duration
}

// Configure returns the authenticator that the worker's settings describe, or nil if they name no provider. It makes no
// request; see [Authenticator.Run].
func Configure(s *workerconfig.Settings, log *slog.Logger) (*Authenticator, workerconfig.Problems) {
	c, problems := readConfig(s)
	if c == nil {
		return nil, problems
	}
	ssl := make(map[string]string)
	for key, value := range s.Props {
		if name, ok := strings.CutPrefix(key, prefix+"ssl."); ok {
			ssl["ssl."+name] = value
		}
	}
	certs, err := kafkaprops.WatchTLS("oidc", ssl, false)
	if err != nil {
		problems.Add(prefix+"ssl.*", fmt.Errorf("preparing TLS for the OIDC provider (%sssl.*): %w", prefix, err))
	}
	if problems != nil {
		return nil, problems
	}
	transport := certs.Transport(httpclient.NewTransport(httpclient.Config{Proxy: http.ProxyFromEnvironment}))
	return newAuthenticator(*c, transport, log), nil
}

func readConfig(s *workerconfig.Settings) (*config, workerconfig.Problems) {
	var problems workerconfig.Problems
	text := func(name string) string { return strings.TrimSpace(s.Props[name]) }
	list := s.Values.List
	check := func(name string, err error) {
		if err != nil {
			problems.Add(name, fmt.Errorf("Invalid value for configuration %s: %w", name, err))
		}
	}
	c := &config{issuer: text("rest.oidc.issuer.url"), audiences: list("rest.oidc.audience")}
	if c.issuer == "" {
		// Ignoring the other settings would leave the API open.
		for key, value := range s.Props {
			if strings.HasPrefix(key, prefix) && strings.TrimSpace(value) != "" {
				check("rest.oidc.issuer.url", errors.New("it is missing, but other OIDC settings are present"))
				break
			}
		}
		return nil, problems
	}
	_, err := parseURL(c.issuer)
	if strings.Contains(c.issuer, "/.well-known/") {
		err = errors.New("it must be the issuer, without /.well-known/openid-configuration")
	}
	check("rest.oidc.issuer.url", err)
	c.mapping = mapping{userClaims: list("rest.oidc.user.claim"), groupClaims: list("rest.oidc.groups.claim")}
	c.mapping.bindings, err = parseBindings(text("rest.oidc.roles"))
	check("rest.oidc.roles", err)
	check("rest.oidc.roles", checkStrangers(c.issuer, c.mapping.bindings))
	c.mapping.sharedIssuer = isShared(c.issuer)
	clientID := text("rest.oidc.client.id")
	if len(c.audiences) == 0 {
		c.audiences = []string{clientID}
		if entraV1Issuer(c.issuer) != "" {
			c.audiences = append(c.audiences, "api://"+clientID) // the default application ID URI
		}
	}
	if slices.Contains(c.audiences, "") {
		check("rest.oidc.audience",
			errors.New("set it or rest.oidc.client.id, so that tokens for other services are refused"))
	}
	if clientID == "" || !s.Values.Bool("rest.ui.enable") {
		return c, problems
	}
	c.login = &loginConfig{clientID: clientID, clientSecret: text("rest.oidc.client.secret"),
		scopes:        slices.Compact(append([]string{"openid"}, list("rest.oidc.scopes")...)),
		sessionSecret: text("rest.oidc.session.secret"), sessionLife: s.Millis("rest.oidc.session.ms")}
	if len(c.login.sessionSecret) < minSecretLength {
		check("rest.oidc.session.secret", fmt.Errorf("the login of the web UI needs at least %d random "+
			"characters, the same on all nodes; `openssl rand -hex 32` prints some", minSecretLength))
	}
	if redirect := text("rest.oidc.redirect.url"); redirect != "" {
		if c.login.redirect, err = parseURL(redirect); err == nil && !strings.HasSuffix(redirect, CallbackPath) {
			err = fmt.Errorf("%s does not end with %s", redirect, CallbackPath)
		}
		check("rest.oidc.redirect.url", err)
	}
	return c, problems
}

func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%s is not an http or https URL", text)
	}
	return u, nil
}
