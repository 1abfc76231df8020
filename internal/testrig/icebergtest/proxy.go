package icebergtest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/httpfault"
)

// Fault changes how a proxy treats some requests.
type Fault struct {
	// Match selects the requests; nil selects all. It can read the body through GetBody.
	Match func(*http.Request) bool
	// Skip requests pass before the fault hits Times requests. With Times 0 it lasts until it is released.
	Skip, Times int

	After  bool // the server handles the request before the fault applies
	Hold   bool // wait for the release, and then continue, even if the client has left
	Drop   bool // close the connection without a response
	Status int  // respond with this error
}

// IsCommit reports whether a request adds a snapshot to a table.
func IsCommit(r *http.Request) bool {
	body, _ := r.GetBody() // in memory
	text, _ := io.ReadAll(body)
	return r.Method == http.MethodPost && bytes.Contains(text, []byte(`"add-snapshot"`))
}

// Proxy forwards requests to a catalog or its storage, and injects faults.
type Proxy struct {
	URL string

	forward *httputil.ReverseProxy
	faults  httpfault.Set[Fault]
}

// Proxy starts a proxy whose URL serves as iceberg.catalog.uri.
func (c *Catalog) Proxy(t testing.TB) *Proxy { return startProxy(t, c.URL) }

// StorageProxy starts a proxy whose URL serves as iceberg.catalog.s3.endpoint.
func (c *Catalog) StorageProxy(t testing.TB) *Proxy { return startProxy(t, c.Bucket.URL) }

func startProxy(t testing.TB, to string) *Proxy {
	target, err := url.Parse(to)
	daemon.Check(t, err)
	p := &Proxy{forward: httputil.NewSingleHostReverseProxy(target)}
	p.forward.Transport = client.Transport
	server := httptest.NewServer(http.HandlerFunc(p.serve))
	t.Cleanup(func() {
		p.faults.Clear()
		server.Close()
	})
	p.URL = server.URL
	return p
}

// Inject adds a fault. The first active fault that matches a request applies.
func (p *Proxy) Inject(f Fault) *httpfault.Injection { return p.faults.Add(f, f.Skip, f.Times) }

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		httpfault.Drop()
	}
	r = r.Clone(context.WithoutCancel(r.Context()))
	r.Header.Del("Expect")
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	r.Body, _ = r.GetBody()
	f, injection := p.faults.Take(func(f Fault) bool { return f.Match == nil || f.Match(r) })
	response := httptest.NewRecorder()
	if f.After {
		p.forward.ServeHTTP(response, r)
	}
	if f.Hold {
		injection.Hold(r.Context(), true)
	}
	switch {
	case f.Drop:
		httpfault.Drop()
	case f.Status != 0:
		w.WriteHeader(f.Status)
		_, _ = fmt.Fprintf(w, `{"error":{"message":"injected fault","type":"RESTException","code":%d}}`, f.Status)
		return
	case !f.After:
		p.forward.ServeHTTP(response, r)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w)
}
