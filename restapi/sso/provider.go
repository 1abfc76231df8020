package sso

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	requestTimeout = 10 * time.Second
	// The keys are fetched every keysLife, so that a withdrawn key loses its trust; every retryInterval after a
	// failure; and for a token with an unknown key, but never more often than every minInterval.
	keysLife      = 5 * time.Minute
	retryInterval = 10 * time.Second
	minInterval   = time.Second
	maxKeysBytes  = 1 << 20
)

// ErrUnavailable reports that the worker has not reached the provider since its start.
var ErrUnavailable = errors.New("the OIDC provider is unavailable; the worker's log has the cause")

// provider keeps the endpoints and signing keys of an OpenID Connect provider current. go-oidc's remote key set would
// trust a withdrawn key for ever, and send a request for every forged token.
type provider struct {
	issuer   string
	v1Issuer string // see entraV1Issuer
	client   *http.Client
	log      *slog.Logger

	current atomic.Pointer[metadata] // nil until a fetch succeeds
	wake    chan struct{}
	stopped chan struct{}

	mu        sync.Mutex    // guards nextFetch
	nextFetch chan struct{} // closed at the end of the next fetch that starts
}

// metadata is the result of one fetch.
type metadata struct {
	*oidc.Provider
	keys      oidc.StaticKeySet
	verifiers []*oidc.IDTokenVerifier // one for each form of the issuer; they leave the audience to the caller
	accepted  tokenCache              // is dropped together with the keys that verified its tokens
}

func newProvider(issuer string, transport http.RoundTripper, log *slog.Logger) *provider {
	return &provider{issuer: issuer, v1Issuer: entraV1Issuer(issuer),
		client: &http.Client{Transport: transport, Timeout: requestTimeout}, log: log,
		wake: make(chan struct{}, 1), stopped: make(chan struct{}), nextFetch: make(chan struct{})}
}

// run fetches the metadata until ctx ends. The last good metadata stays in use during an outage.
func (p *provider) run(ctx context.Context) {
	defer close(p.stopped)
	for failing := false; ; {
		p.mu.Lock()
		done := p.nextFetch
		p.nextFetch = make(chan struct{})
		p.mu.Unlock()
		m, err := p.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		pause := retryInterval
		if err == nil {
			pause = keysLife
			if p.current.Swap(m) == nil || failing {
				p.log.Info("loaded the keys of the OIDC provider", "issuer", p.issuer, "keys", len(m.keys.PublicKeys))
			}
		} else if !failing {
			p.log.Error("could not load the keys of the OIDC provider; retrying, and refusing tokens with unknown keys",
				"issuer", p.issuer, "err", fmt.Sprintf("%.500s", tlsconfig.Explain(err, prefix)))
		}
		failing = err != nil
		close(done)
		if !retry.Sleep(ctx, minInterval) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		case <-time.After(pause - minInterval):
		}
	}
}

// refreshed waits for a new fetch and returns the latest metadata.
func (p *provider) refreshed(ctx context.Context) (*metadata, error) {
	p.mu.Lock()
	done := p.nextFetch
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
	select {
	case <-done:
	case <-p.stopped:
	case <-ctx.Done():
	}
	if m := p.current.Load(); m != nil {
		return m, nil
	}
	return nil, ErrUnavailable
}

// get returns the latest metadata. It waits for a fetch only if there is none.
func (p *provider) get(ctx context.Context) (*metadata, error) {
	if m := p.current.Load(); m != nil {
		return m, nil
	}
	return p.refreshed(ctx)
}

func (p *provider) fetch(ctx context.Context) (*metadata, error) {
	discovered, err := oidc.NewProvider(oidc.ClientContext(ctx, p.client), p.issuer)
	if err != nil {
		return nil, err
	}
	var endpoints oidc.ProviderConfig
	if err := discovered.Claims(&endpoints); err != nil {
		return nil, err
	}
	m := &metadata{Provider: discovered}
	if m.keys, err = p.fetchKeys(ctx, endpoints.JWKSURL); err != nil {
		return nil, fmt.Errorf("reading the keys at %s: %w", endpoints.JWKSURL, err)
	}
	checks := &oidc.Config{SkipClientIDCheck: true,
		SupportedSigningAlgs: []string{oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512,
			oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA}}
	if p.v1Issuer != "" {
		m.verifiers = append(m.verifiers, oidc.NewVerifier(p.v1Issuer, &m.keys, checks))
	}
	m.verifiers = append(m.verifiers, oidc.NewVerifier(p.issuer, &m.keys, checks))
	return m, nil
}

// verify checks a token's signature, issuer and lifetime.
func (m *metadata) verify(ctx context.Context, token string) (t *oidc.IDToken, err error) {
	for _, verifier := range m.verifiers {
		t, err = verifier.Verify(ctx, token)
		if _, expired := errors.AsType[*oidc.TokenExpiredError](err); err == nil || expired {
			break
		}
	}
	return t, err
}

func (p *provider) fetchKeys(ctx context.Context, url string) (keys oidc.StaticKeySet, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return keys, err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return keys, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return keys, errors.New(resp.Status)
	}
	var set struct{ Keys []json.RawMessage }
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxKeysBytes)).Decode(&set); err != nil {
		return keys, err
	}
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) == nil && key.IsPublic() && key.Use != "enc" { // skip keys of unknown types
			keys.PublicKeys = append(keys.PublicKeys, key.Key)
		}
	}
	if len(keys.PublicKeys) == 0 {
		return keys, errors.New("there is no supported signing key")
	}
	return keys, nil
}

// verified is a token with a valid signature, issuer and lifetime.
type verified struct {
	*oidc.IDToken
	claims claims
	by     *metadata
}

// verify checks everything but the audience.
func (p *provider) verify(ctx context.Context, token string) (v verified, err error) {
	if strings.Count(token, ".") != 2 {
		return v, errors.New("the token is not a signed JWT")
	}
	if v.by, err = p.get(ctx); err != nil {
		return v, err
	}
	if _, err := v.by.keys.VerifySignature(ctx, token); err != nil { // the provider may have a new key
		if v.by, err = p.refreshed(ctx); err != nil {
			return v, err
		}
	}
	if v.IDToken, err = v.by.verify(ctx, token); err != nil {
		return v, describe(err)
	}
	return v, v.Claims(&v.claims)
}

// describe rewords an error of go-oidc, which calls every token an ID token.
func describe(err error) error {
	if expired, ok := errors.AsType[*oidc.TokenExpiredError](err); ok {
		return fmt.Errorf("the token expired at %s", expired.Expiry.UTC().Format(time.RFC3339))
	}
	return fmt.Errorf("the token is not valid: %.300s", strings.NewReplacer("oidc: ", "", "id token ", "").
		Replace(err.Error()))
}
