package secretstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	// freshFor is how long a response is reused. It is short, so a restart or a validation sees a changed secret.
	freshFor = time.Second
	// outageFor is how long an outage is assumed to last, during which callers do not wait for the store again.
	outageFor = 5 * time.Second
	// maxSecrets limits the cache, to which every validation request can add.
	maxSecrets = 10000
)

// store reads the secrets of one service.
type store interface {
	// locate splits the path and key of a reference into the secret's name and a key within the secret.
	// The key "" stands for the whole secret.
	locate(path, key string) (name, field string, err error)
	// read returns the text of a secret. Its errors never contain a secret, and carry advice.
	read(ctx context.Context, name string) (string, error)
	// String returns the service's name.
	String() string
}

// Provider implements configprovider.Provider for a secret store. While the store is unreachable, it returns the
// last values that it has read.
type Provider struct {
	store    store
	refresh  time.Duration // 0: values never expire
	timeout  time.Duration
	log      *slog.Logger
	created  time.Time
	unusable error // if not nil, the result of every call, and no other field is set

	mu      sync.Mutex // guards secrets
	secrets map[string]chan cached
}

// cached is the last response for one secret. It lives in a channel of capacity 1, whose receiver may replace it.
type cached struct {
	text  string
	known bool // text is the secret's last value
	err   error
	until time.Time // of the next request
}

func newProvider(s store, refresh, timeout time.Duration, log *slog.Logger) *Provider {
	return &Provider{store: s, refresh: refresh, timeout: timeout, log: log, created: time.Now(),
		secrets: make(map[string]chan cached)}
}

// Get returns the values of keys at path. A missing secret or key is an error: the reference itself must not be used
// as a password. Errors that can be fixed in the store are retriable.
func (p *Provider) Get(ctx context.Context, path string, keys []string) (map[string]string, time.Duration, error) {
	if p.unusable != nil {
		return nil, -1, p.unusable
	}
	values := make(map[string]string, len(keys))
	texts := make(map[string]string) // one read for all keys, so a user and a password are of the same version
	for _, key := range keys {
		name, field, err := p.store.locate(path, key)
		if err != nil {
			return nil, -1, advice.With(connectors.ConfigError("invalid reference to %s: %w", p.store, err),
				advice.UnresolvedReference, advice.Outside("Correct the reference in the connector's configuration."))
		}
		if _, ok := texts[name]; !ok {
			texts[name], err = p.read(ctx, name)
		}
		if err == nil {
			values[key], err = pick(texts[name], field)
		}
		if err != nil {
			return nil, -1, connectors.Retriable(fmt.Errorf("reading the secret %s from %s: %w", name, p.store, err))
		}
	}
	if p.refresh == 0 {
		return values, -1, nil
	}
	// All values expire at the same instants, so the tasks that use a secret share one request.
	return values, p.refresh - time.Since(p.created)%p.refresh, nil
}

// read returns a secret's text, with at most one request in flight for each secret.
func (p *Provider) read(ctx context.Context, name string) (string, error) {
	slot := p.slot(name)
	var c cached
	select {
	case c = <-slot:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	defer func() { slot <- c }()
	if !time.Now().Before(c.until) {
		c = p.request(ctx, name, c)
	}
	if c.known {
		return c.text, nil
	}
	return "", c.err
}

// request asks the store, and returns the successor of last.
func (p *Provider) request(ctx context.Context, name string, last cached) cached {
	limited, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	text, err := p.store.read(limited, name)
	switch {
	case err == nil:
		if last.known && last.err != nil {
			p.log.Info(p.store.String()+" is reachable again", "secret", name)
		}
		return cached{text: text, known: true, until: time.Now().Add(freshFor)}
	case ctx.Err() != nil: // the caller gave up, which says nothing about the store
		if !last.known {
			last.err = err
		}
		return last
	case advice.Of(err).Cause != advice.Unreachable:
		return cached{err: err, until: time.Now().Add(freshFor)}
	}
	if last.known && last.err == nil {
		p.log.Warn(p.store.String()+" is unreachable; the secret's last value stays in use", "secret", name, "err", err)
	}
	last.err, last.until = err, time.Now().Add(outageFor)
	return last
}

func (p *Provider) slot(name string) chan cached {
	p.mu.Lock()
	defer p.mu.Unlock()
	slot := p.secrets[name]
	if slot == nil {
		if len(p.secrets) >= maxSecrets {
			clear(p.secrets)
		}
		slot = make(chan cached, 1)
		slot <- cached{}
		p.secrets[name] = slot
	}
	return slot
}

// pick returns a member of a JSON object: a string without its quotes, and any other value as JSON.
func pick(text, field string) (string, error) {
	if field == "" {
		return text, nil
	}
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &members) != nil { // the error could quote the secret
		return "", notFound(fmt.Errorf("it is not a JSON object, so it has no key %s", field))
	}
	raw := members[field]
	if raw == nil || string(raw) == "null" {
		return "", notFound(fmt.Errorf("it has no key %s", field))
	}
	value := string(raw)
	if raw[0] == '"' && json.Unmarshal(raw, &value) != nil {
		return "", errors.New("it is not valid JSON")
	}
	return value, nil
}

func notFound(err error) error {
	return advice.With(err, advice.UnresolvedReference,
		advice.Outside("Add it to the secret store, or correct the reference in the connector's configuration."))
}

func unreachable(err error) error {
	return advice.With(err, advice.Unreachable,
		advice.Outside("Check the secret store and the network. The connector starts when the store responds."))
}

func denied(err error) error {
	return advice.With(err, advice.Permission, advice.Outside("Allow the worker's identity to read the secret."))
}

func loginFailed(err error) error {
	return advice.With(err, advice.Authentication,
		advice.Outside("Correct the credentials of the config provider in the worker's settings or files."))
}
