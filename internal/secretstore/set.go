// Package secretstore has the config providers for HashiCorp Vault and AWS Secrets Manager.
package secretstore

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// The providers' class names. The simple names work too, with or without ConfigProvider.
const (
	VaultClass = "troupe.secrets.VaultConfigProvider"
	AWSClass   = "troupe.secrets.AwsSecretsManagerConfigProvider"
)

// The params of both providers.
const (
	refreshParam = "refresh.interval.ms"
	timeoutParam = "request.timeout.ms"
)

// kind describes one class of provider.
type kind struct {
	class string
	keys  func() []configdef.Key
	open  func(p params, log *slog.Logger) (store, error)
}

var kinds = []kind{{VaultClass, vaultKeys, newVault}, {AWSClass, awsKeys, newSecretsManager}}

func (k kind) def() *configdef.Def {
	return configdef.New(k.keys()...).
		Define(configdef.Key{Name: refreshParam, Type: configdef.Int, Default: 60000, Validator: configdef.AtLeast(0)}).
		Define(configdef.Key{Name: timeoutParam, Type: configdef.Int, Default: 5000, Validator: configdef.AtLeast(1)})
}

// Set owns a worker's providers and their goroutines. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu        sync.Mutex           // guards providers and stops
	providers map[string]*Provider // by class, prefix and params
	stops     []context.CancelFunc
	running   sync.WaitGroup
}

func kindOf(class string) (kind, bool) {
	i := slices.IndexFunc(kinds, func(k kind) bool {
		simple := k.class[strings.LastIndexByte(k.class, '.')+1:]
		return class == k.class || class == simple || class+"ConfigProvider" == simple
	})
	if i < 0 {
		return kind{}, false
	}
	return kinds[i], true
}

// Has reports whether class names one of this package's providers.
func Has(class string) bool {
	_, ok := kindOf(class)
	return ok
}

// Open returns the provider of a class. prefix precedes the names of the params in the worker's settings. Calls with
// equal arguments share one provider, and so one login.
func (s *Set) Open(class string, given map[string]string, prefix string, log *slog.Logger) (*Provider, error) {
	k, ok := kindOf(class)
	if !ok {
		return nil, connectors.ConfigError("%s is not a provider for a secret store", class)
	}
	id := fmt.Sprintf("%s %s %q", k.class, prefix, given)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.providers[id]; p != nil {
		return p, nil
	}
	// The worker's settings are resolved before the providers' params are, by providers with the raw params.
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if strings.HasPrefix(given[name], "${") && strings.HasSuffix(given[name], "}") {
			return &Provider{unusable: connectors.ConfigError("%s%s is an unresolved reference. Check the "+
				"reference; a provider with such a param cannot be used in the worker's own settings", prefix, name)}, nil
		}
	}
	p, err := parseParams(k.def(), given, prefix)
	if err != nil {
		return nil, err
	}
	log = log.With("provider", strings.TrimSuffix(strings.TrimPrefix(prefix, "config.providers."), ".param."))
	st, err := k.open(p, log)
	if err != nil {
		return nil, err
	}
	if m, ok := st.(interface{ maintain(context.Context) }); ok {
		ctx, cancel := context.WithCancel(context.Background())
		s.stops = append(s.stops, cancel)
		s.running.Go(func() { m.maintain(ctx) })
	}
	if s.providers == nil {
		s.providers = make(map[string]*Provider)
	}
	s.providers[id] = newProvider(st, p.millis(refreshParam), p.millis(timeoutParam), log)
	return s.providers[id], nil
}

// Close stops the providers' goroutines and waits for them.
func (s *Set) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stop := range s.stops {
		stop()
	}
	s.running.Wait()
}

// params are the parsed params of a provider.
type params struct {
	*configdef.Values
	prefix string
}

// parseParams refuses unknown names: a mistyped param could silently select other credentials.
func parseParams(def *configdef.Def, given map[string]string, prefix string) (params, error) {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if def.Key(name) != nil {
			continue
		}
		hint := "the params are " + strings.Join(def.Names(), ", ")
		if near := configdef.Nearest(name, def.Names()); near != "" {
			hint = "did you mean " + near + "?"
		}
		return params{}, connectors.ConfigError("%s%s is not a known setting; %s", prefix, name, hint)
	}
	v, err := def.Parse(given)
	if err != nil {
		return params{}, connectors.ConfigError("%s",
			strings.Replace(err.Error(), "configuration ", "configuration "+prefix, 1))
	}
	return params{v, prefix}, nil
}

func (p params) millis(name string) time.Duration {
	return time.Duration(p.Int(name)) * time.Millisecond
}

// invalid returns an error about a param.
func (p params) invalid(name, problem string) error {
	return connectors.ConfigError("%s%s %s", p.prefix, name, problem)
}

// textKeys declares optional params that hold text.
func textKeys(names ...string) []configdef.Key {
	keys := make([]configdef.Key, len(names))
	for i, name := range names {
		keys[i] = configdef.Key{Name: name, Type: configdef.String, Default: ""}
	}
	return keys
}
