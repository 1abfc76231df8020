package secretstore

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var discard = slog.New(slog.DiscardHandler)

// open returns a provider with these alternating names and values of params.
func open(t *testing.T, class string, pairs ...string) *Provider {
	t.Helper()
	p, err := tryOpen(t, class, append([]string{timeoutParam, "60000"}, pairs...)...)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func tryOpen(t *testing.T, class string, pairs ...string) (*Provider, error) {
	given := make(map[string]string)
	for i := 0; i < len(pairs); i += 2 {
		given[pairs[i]] = pairs[i+1]
	}
	set := &Set{}
	t.Cleanup(set.Close)
	return set.Open(class, given, "config.providers.p.param.", discard)
}

// get resolves the part of a reference after the provider's alias. It first expires the cache.
func get(t *testing.T, p *Provider, reference string) (string, error) {
	for _, slot := range p.secrets {
		c := <-slot
		c.until = time.Time{}
		slot <- c
	}
	path, key, ok := strings.Cut(reference, ":")
	if !ok {
		path, key = "", reference
	}
	values, _, err := p.Get(t.Context(), path, []string{key})
	return values[key], err
}

func wantValue(t *testing.T, p *Provider, reference, want string) {
	t.Helper()
	if got, err := get(t, p, reference); got != want || err != nil {
		t.Errorf("%s is %q (%v), want %q", reference, got, err, want)
	}
}

// wantError also checks that the error has none of the tests' secrets, which all contain s3cret.
func wantError(t *testing.T, p *Provider, reference string, cause advice.Cause, text string) {
	t.Helper()
	_, err := get(t, p, reference)
	if err == nil || advice.Of(err).Cause != cause || !strings.Contains(err.Error(), text) ||
		strings.Contains(err.Error(), "s3cret") {
		t.Errorf("%s: %v (%s), want %q (%s)", reference, err, advice.Of(err).Cause, text, cause)
	}
}

type fakeStore struct {
	text  string
	err   error
	hangs bool
	reads int
}

func (*fakeStore) String() string                                 { return "the store" }
func (*fakeStore) locate(path, key string) (_, _ string, _ error) { return path, key, nil }

func (f *fakeStore) read(ctx context.Context, _ string) (string, error) {
	if f.reads++; f.hangs {
		<-ctx.Done()
		return "", unreachable(ctx.Err())
	}
	return f.text, f.err
}

func TestCacheAndOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &fakeStore{text: `{"k":"one"}`}
		p := newProvider(store, time.Minute, 5*time.Second, discard)
		check := func(step, want string, reads int) (ttl time.Duration) {
			t.Helper()
			values, ttl, err := p.Get(t.Context(), "db", []string{"k"})
			if values["k"] != want || (want == "") != connectors.IsRetriable(err) || store.reads != reads {
				t.Errorf("%s: %v, %v after %d reads", step, values, err, store.reads)
			}
			return ttl
		}
		check("first", "one", 1)
		check("cached", "one", 1)
		time.Sleep(20 * time.Second)
		store.text = `{"k":"two"}`
		if ttl := check("changed", "two", 2); ttl != 40*time.Second {
			t.Errorf("the time to live is %s, want the rest of the minute", ttl)
		}
		time.Sleep(time.Hour)
		store.hangs = true
		check("outage", "two", 3)
		check("no second wait", "two", 3)
		if _, _, err := p.Get(t.Context(), "other", []string{"k"}); !connectors.IsRetriable(err) {
			t.Errorf("an unknown secret in an outage: %v", err)
		}
		time.Sleep(outageFor)
		store.hangs, store.err = false, denied(errors.New("permission denied"))
		check("revoked", "", 5)
		time.Sleep(freshFor)
		store.err = unreachable(errors.New("sealed"))
		check("a revoked secret is forgotten", "", 6)
	})
}

func TestInvalidParams(t *testing.T) {
	t.Setenv("VAULT_ADDR", "")
	t.Setenv("VAULT_TOKEN", "")
	const address = "http://127.0.0.1:1"
	for want, pairs := range map[string][]string{
		"p.param.address or VAULT_ADDR":       {"Vault", "address", "vault:8200", "token", "s3cret"},
		"did you mean address?":               {"VaultConfigProvider", "adress", address},
		"p.param.token or token.file":         {VaultClass, "address", address},
		"p.param.role.id or":                  {VaultClass, "address", address, "auth.method", "approle"},
		"p.param.role must":                   {VaultClass, "address", address, "auth.method", "kubernetes"},
		"p.param.auth.method":                 {VaultClass, "address", address, "auth.method", "ldap"},
		"p.param.refresh.interval.ms":         {VaultClass, "address", address, refreshParam, "1m"},
		"ssl.truststore.location":             {VaultClass, "address", address, "ssl.truststore.location", t.TempDir() + "/x"},
		"p.param.endpoint":                    {"AwsSecretsManager", "endpoint", "localhost"},
		"secret.access.key must be set toget": {AWSClass, "secret.access.key", "s3cret"},
	} {
		_, err := tryOpen(t, pairs[0], pairs[1:]...)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%v: %v, want %q", pairs, err, want)
		}
	}
	wantError(t, open(t, VaultClass, "address", "${env:ADDR}"), "secret/x:k", "", "address is an unresolved reference")
}
