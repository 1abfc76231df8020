package secretstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configtext"
)

// The values of auth.method. The last two are also the default mounts of their methods.
const (
	tokenMethod      = "token"
	appRoleMethod    = "approle"
	kubernetesMethod = "kubernetes"
)

const (
	serviceAccountToken = "/var/run/secrets/kubernetes.io/serviceaccount/token"
	// renewRetry is the time until a renewal is retried after an outage.
	renewRetry = 5 * time.Second
	// fileCheck is the time between two checks of token.file for a new token.
	fileCheck = time.Minute
)

// credential is a value that is given in a param, or in a file that another process may replace.
type credential struct{ value, file string }

func (c credential) isSet() bool { return c.value != "" || c.file != "" }

func (c credential) read() (string, error) {
	if c.file == "" {
		return c.value, nil
	}
	text, err := os.ReadFile(c.file)
	if err == nil {
		text, err = configtext.Decode(text)
	}
	if err != nil {
		return "", loginFailed(err)
	}
	return strings.TrimSpace(string(text)), nil
}

// vaultToken is a token with the times of its lease. Zero times mean never.
type vaultToken struct {
	value            string
	renewAt, expires time.Time
}

// vaultSession keeps a valid token: it logs in, renews the token, and logs in again when the token has ended.
type vaultSession struct {
	client  *vaultClient
	log     *slog.Logger
	timeout time.Duration

	given     credential            // the token, if loginPath is empty
	loginPath string                // the API path of the login
	login     map[string]credential // the members of the login request

	token   chan vaultToken   // capacity 1; the receiver may replace the token
	changed chan struct{}     // capacity 1; wakes maintain
	refused refusedLogin      // owned by the receiver of token
	worked  map[string]string // the last accepted login; owned by the receiver of token
}

func newVaultSession(p params, client *vaultClient, log *slog.Logger) (*vaultSession, error) {
	s := &vaultSession{client: client, log: log, timeout: p.millis(timeoutParam), token: make(chan vaultToken, 1),
		changed: make(chan struct{}, 1)}
	s.token <- vaultToken{}
	param := func(name string) credential { return credential{p.String(name), p.String(name + ".file")} }
	method := p.String("auth.method")
	switch method {
	case tokenMethod:
		if s.given = param("token"); !s.given.isSet() {
			s.given.value = os.Getenv("VAULT_TOKEN")
		}
		if !s.given.isSet() {
			return nil, p.invalid("token", "or token.file must be set, unless auth.method is approle or kubernetes")
		}
		return s, nil
	case appRoleMethod:
		s.login = map[string]credential{"role_id": param("role.id"), "secret_id": param("secret.id")}
		if !s.login["role_id"].isSet() {
			return nil, p.invalid("role.id", "or role.id.file must be set for auth.method=approle")
		}
	case kubernetesMethod:
		s.login = map[string]credential{"role": {value: p.String("role")},
			"jwt": {file: cmp.Or(p.String("jwt.file"), serviceAccountToken)}}
		if !s.login["role"].isSet() {
			return nil, p.invalid("role", "must be set for auth.method=kubernetes")
		}
	}
	s.loginPath = "auth/" + strings.Trim(cmp.Or(p.String("auth.mount"), method), "/") + "/login"
	return s, nil
}

// get reads an API path. Vault responds with 403 both to a token that has ended and to one without permission, so
// get then checks the token, and logs in again if it has ended.
func (s *vaultSession) get(ctx context.Context, path string) (vaultResponse, error) {
	var ended string
	for {
		token, err := s.current(ctx, ended)
		if err != nil {
			return vaultResponse{}, err
		}
		r, err := s.client.call(ctx, path, token, nil)
		if statusOf(err) != http.StatusForbidden || ended != "" {
			return r, err
		}
		if _, check := s.client.call(ctx, "auth/token/lookup-self", token, nil); statusOf(check) != http.StatusForbidden {
			return r, err
		}
		if s.loginPath == "" {
			return r, loginFailed(errors.New("permission denied: the token is invalid, expired or revoked"))
		}
		ended = token
	}
}

// current returns the token to use. ended is a token that Vault has refused, or "".
func (s *vaultSession) current(ctx context.Context, ended string) (string, error) {
	var t vaultToken
	select {
	case t = <-s.token:
	case <-ctx.Done():
		return "", unreachable(fmt.Errorf("waiting for the login: %w", ctx.Err()))
	}
	defer func() { s.token <- t }()
	next, err := t, error(nil)
	switch {
	case s.loginPath == "":
		if next.value, err = s.given.read(); next.value != t.value {
			next.renewAt = time.Now() // the renewal reveals the lease
		}
	case t.value == "" || t.value == ended || !t.expires.IsZero() && !time.Now().Before(t.expires):
		next, err = s.logIn(ctx)
	}
	if err != nil {
		return "", err
	}
	if next.value != t.value {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
	t = next
	return t.value, nil
}

func (s *vaultSession) logIn(ctx context.Context) (vaultToken, error) {
	body := make(map[string]string)
	for name, c := range s.login {
		var err error
		if body[name], err = c.read(); err != nil {
			return vaultToken{}, err
		}
	}
	if s.refused.blocks(body) {
		return vaultToken{}, s.refused.err
	}
	r, err := s.client.call(ctx, s.loginPath, "", body)
	if _, isAppRole := body["role_id"]; isAppRole && statusOf(err) != 0 {
		s.refused = refuseLogin(body, maps.Equal(body, s.worked), fmt.Errorf("logging in at %s: %w", s.loginPath, err))
		return vaultToken{}, s.refused.err
	}
	if err == nil && r.Auth.Token == "" {
		err = loginFailed(errors.New("the response has no token"))
	} else if statusOf(err) != 0 {
		err = loginFailed(err)
	}
	if err != nil {
		return vaultToken{}, fmt.Errorf("logging in at %s: %w", s.loginPath, err)
	}
	s.worked = body
	return leased(r.Auth.Token, r), nil
}

// leased returns a token with the lease of a login or renewal. It is renewed halfway through the lease.
func leased(value string, r vaultResponse) vaultToken {
	t, lease := vaultToken{value: value}, time.Duration(r.Auth.Seconds)*time.Second
	if lease > 0 {
		t.expires = time.Now().Add(lease)
		if r.Auth.Renewable {
			t.renewAt = time.Now().Add(lease / 2)
		}
	}
	return t
}

// maintain renews the token until ctx ends. A given token is renewed even while no connector uses it, because it
// cannot be replaced by a login.
func (s *vaultSession) maintain(ctx context.Context) {
	defer s.client.http.CloseIdleConnections()
	for failing := false; ; {
		if s.loginPath == "" {
			_, _ = s.current(ctx, "") // the next read reports an unreadable file
		}
		wait, err := s.renewIfDue(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			s.log.Warn("renewing the Vault token failed", "err", err)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-time.After(wait):
		}
	}
}

// renewIfDue returns the time until it should be called again.
func (s *vaultSession) renewIfDue(ctx context.Context) (time.Duration, error) {
	t := <-s.token
	s.token <- t
	if t.renewAt.IsZero() {
		return fileCheck, nil
	}
	if wait := time.Until(t.renewAt); wait > 0 {
		return min(wait, fileCheck), nil
	}
	next, err := s.renew(ctx, t)
	if err != nil && statusOf(err) == 0 {
		return renewRetry, err
	}
	if now := <-s.token; now.value != t.value {
		next = now
	}
	s.token <- next
	return 0, err
}

// renew returns t with a new lease, or without a renewal time if Vault refuses.
func (s *vaultSession) renew(ctx context.Context, t vaultToken) (vaultToken, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	r, err := s.client.call(ctx, "auth/token/renew-self", t.value, map[string]string{})
	if err == nil {
		return leased(t.value, r), nil
	}
	t.renewAt = time.Time{}
	if statusOf(err) == http.StatusBadRequest { // the token is not renewable, as root and batch tokens are not
		return t, nil
	}
	// Leases shrink as a token nears its maximum lifetime, and the last renewal can come too late. A login replaces it.
	if s.loginPath != "" && time.Until(t.expires) < 2*time.Second {
		return t, nil
	}
	return t, err
}
