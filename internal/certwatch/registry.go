package certwatch

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/troupeio/troupe/codec/tlsconfig"
)

// registry holds the sources of the process. Clients with the same settings share one, so that a change is loaded and
// logged once, and a task that starts while a file is broken gets the last good version. A source disappears when no
// client or listener refers to it.
var registry struct {
	log atomic.Pointer[slog.Logger]

	mu      sync.Mutex // guards sources
	sources map[[sha256.Size]byte]weak.Pointer[Source]
}

// SetLogger sets the logger for the reloads of sources that are opened afterwards.
func SetLogger(log *slog.Logger) { registry.log.Store(log) }

func logger() *slog.Logger { return cmp.Or(registry.log.Load(), slog.New(slog.DiscardHandler)) }

// Server returns the source for a listener with Kafka's ssl.* settings. use names its connections in logs and metrics.
func Server(use string, props map[string]string) (*Source, error) {
	return open(spec{use: use, props: maps.Clone(props), server: true})
}

// Client returns the source for a client. See [Server] and [tlsconfig.NewClient].
func Client(use string, props map[string]string, fallback tlsconfig.JVMStores) (*Source, error) {
	return open(spec{use: use, props: maps.Clone(props), fallback: fallback})
}

func open(sp spec) (*Source, error) {
	sp.keyFile, sp.trustFile = tlsconfig.Files(sp.props, sp.fallback)
	key := sha256.Sum256(fmt.Appendf(nil, "%#v", sp)) // fmt sorts the keys of maps
	if s := share(key, nil); s != nil {
		return s, nil
	}
	s, err := newSource(sp) // without the lock: reading a file can block
	if err != nil {
		return nil, err
	}
	return share(key, s), nil
}

// share returns the registered source of a key. If there is none, it registers and returns s, which may be nil.
func share(key [sha256.Size]byte, s *Source) *Source {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	if existing := registry.sources[key].Value(); existing != nil || s == nil {
		return existing
	}
	if registry.sources == nil {
		registry.sources = make(map[[sha256.Size]byte]weak.Pointer[Source])
	}
	maps.DeleteFunc(registry.sources, func(_ [sha256.Size]byte, p weak.Pointer[Source]) bool {
		return p.Value() == nil
	})
	registry.sources[key] = weak.Make(s)
	return s
}

func liveSources() []*Source {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	var live []*Source
	for _, p := range registry.sources {
		if s := p.Value(); s != nil {
			live = append(live, s)
		}
	}
	return live
}

// Certificate describes a certificate in use.
type Certificate struct {
	Use     string
	Store   string // key or trust
	File    string // "" if a setting holds the certificate
	Subject string
	Serial  string // in hexadecimal
}

// Expiries returns the certificates of all key stores and configured trust stores, with the ends of their validity.
// It loads the files that have changed.
func Expiries() map[Certificate]time.Time {
	expiries := make(map[Certificate]time.Time)
	for _, s := range liveSources() {
		add := func(store, file string, c *x509.Certificate) {
			expiries[Certificate{s.use, store, file, c.Subject.String(), c.SerialNumber.Text(16)}] = c.NotAfter
		}
		current := s.loaded.Get()
		for _, chain := range current.config.Certificates {
			for _, der := range chain.Certificate {
				if c, err := x509.ParseCertificate(der); err == nil { // peers may accept what Go cannot parse
					add("key", s.keyFile, c)
				}
			}
		}
		for _, c := range current.trusted {
			add("trust", s.trustFile, c)
		}
	}
	return expiries
}

// ReloadFailures reports, for each use that has files, whether a changed file could not be loaded.
func ReloadFailures() map[string]bool {
	failed := make(map[string]bool)
	for _, s := range liveSources() {
		if len(s.files()) > 0 {
			s.loaded.Get()
			failed[s.use] = failed[s.use] || s.stale.Load()
		}
	}
	return failed
}
