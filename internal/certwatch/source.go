// Package certwatch keeps TLS configurations current while their key stores and trust stores change, and lists the
// certificates that the process uses.
package certwatch

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/internal/reload"
)

// Source provides the last good TLS configuration of one set of ssl.* settings. It checks the files when it is used,
// so it has no goroutine and needs no closing.
type Source struct {
	spec
	loaded *reload.Value[*stores]
	stale  atomic.Bool // the files have changed and could not be loaded
}

// spec describes a source.
type spec struct {
	use                string
	props              map[string]string
	server             bool
	fallback           tlsconfig.JVMStores
	keyFile, trustFile string // "" if the store is missing or is in a setting
}

// stores are one version of the files.
type stores struct {
	config  *tls.Config
	trusted []*x509.Certificate
}

func newSource(sp spec) (*Source, error) {
	s := &Source{spec: sp}
	var err error
	s.loaded, err = reload.New("the TLS certificates for "+sp.use, sp.files(), logger(), func() (*stores, error) {
		if s.loaded == nil {
			return sp.load()
		}
		next, err := sp.loadComplete()
		s.stale.Store(err != nil)
		return next, err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (sp spec) files() []string {
	return slices.DeleteFunc([]string{sp.keyFile, sp.trustFile}, func(path string) bool { return path == "" })
}

func (sp spec) load() (*stores, error) {
	var st stores
	var err error
	if sp.server {
		st.config, err = tlsconfig.New(sp.props, true)
	} else {
		st.config, err = tlsconfig.NewClient(sp.props, sp.fallback)
	}
	if err == nil {
		st.trusted, err = tlsconfig.Trusted(sp.props)
	}
	return &st, err
}

// loadComplete is load, but refuses a PEM file that ends within a block. The parser would skip that block, and a
// half-written file would lose an intermediate certificate or an authority.
func (sp spec) loadComplete() (*stores, error) {
	for _, path := range sp.files() {
		text, _ := confine.ReadCredentials(path) // load reports the error
		// A complete block has four such marks: two around BEGIN and two around END.
		last := bytes.LastIndex(text, []byte("-----BEGIN"))
		if last >= 0 && bytes.Count(text[last:], []byte("-----")) < 4 {
			return nil, fmt.Errorf("%s ends within a PEM block", path)
		}
	}
	return sp.load()
}

// Config returns the configuration for a new connection. The caller must not modify it.
func (s *Source) Config() *tls.Config { return s.loaded.Get().config }

// ForListener returns a configuration that gives each handshake the current key and trusted certificates.
func (s *Source) ForListener() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.Config(), nil }}
}
