package certwatch

import (
	"crypto/tls"
	"net/http"
	"sync"
)

// Transport returns an HTTP transport with the settings of template and the source's current TLS configuration. A nil
// source returns template.
func (s *Source) Transport(template *http.Transport) http.RoundTripper {
	if s == nil {
		return template
	}
	return &transport{source: s, template: template}
}

// transport replaces its http.Transport after each reload, because the trusted certificates of one are fixed.
type transport struct {
	source   *Source
	template *http.Transport

	mu      sync.Mutex // guards the fields below
	config  *tls.Config
	current *http.Transport // built with config
}

func (t *transport) get() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if config := t.source.Config(); config != t.config {
		if t.current != nil {
			t.current.CloseIdleConnections()
		}
		t.config, t.current = config, t.template.Clone()
		t.current.TLSClientConfig = config.Clone()
	}
	return t.current
}

// RoundTrip implements [http.RoundTripper].
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) { return t.get().RoundTrip(r) }

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() { t.get().CloseIdleConnections() }
