package searchtest

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/httpfault"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// Request is a request that the proxy has received.
type Request struct {
	Method, Path string
	Query        url.Values
	Header       http.Header
	Body         []byte // uncompressed
	Status       int    // 0 until a response is sent
	Items        []Item // of a bulk request
}

// IsBulk reports whether r is a bulk request.
func (r *Request) IsBulk() bool { return strings.HasSuffix(r.Path, "/_bulk") }

// Fault changes how the proxy treats matching requests.
type Fault struct {
	Match func(r *Request) bool // nil matches bulk requests
	Skip  int                   // the number of matching requests that pass first
	Times int                   // 0: until the fault is released

	// Status, Body and Header are the response to the whole request, which is not forwarded.
	Status int
	Body   string
	Header http.Header
	// Item is called for each item of a bulk request, by one goroutine at a time. If it returns a status, that item
	// fails and is not forwarded.
	Item func(i int, item Item) (status int, errorType string)
	// Delay delays the response.
	Delay time.Duration
	// Drop closes the connection without a response.
	Drop bool
	// Hold blocks the request until the fault is released or the client disconnects. The other fields apply then.
	Hold bool
	// Apply forwards the request before the fault.
	Apply bool
	// Late makes Hold ignore that the client has disconnected.
	Late bool
}

// Injection controls an injected [Fault].
type Injection = httpfault.Injection

// Proxy is in front of a search server. Its methods are safe for concurrent use, except Down and Up.
type Proxy struct {
	URL string

	t             testing.TB
	target, addr  string
	tls           *tls.Config
	authorization string
	noKeepAlive   bool
	server        *httptest.Server // nil while the proxy is down
	faults        httpfault.Set[Fault]
	choosing      sync.Mutex // serializes the calls of Fault.Item

	mu       sync.Mutex // guards requests
	requests []Request
}

// Option configures a proxy.
type Option func(*Proxy)

// WithTLS makes the proxy serve HTTPS.
func WithTLS(c *tls.Config) Option { return func(p *Proxy) { p.tls = c } }

// WithAuthorization makes the proxy respond with 401 to requests without this Authorization header.
func WithAuthorization(header string) Option { return func(p *Proxy) { p.authorization = header } }

// WithoutKeepAlive makes the proxy close each connection after one response. An idle connection would stop the
// clock of a client in a synctest bubble.
func WithoutKeepAlive() Option { return func(p *Proxy) { p.noKeepAlive = true } }

// Basic returns the Authorization header for a user and a password.
func Basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// NewProxy starts a proxy for the server at the URL target, and stops it when the test ends. With an empty target
// there is no server, and every request and item succeeds.
func NewProxy(t testing.TB, target string, options ...Option) *Proxy {
	t.Helper()
	ports, err := tcptest.FreePorts(1)
	daemon.Check(t, err)
	p := &Proxy{t: t, target: target, addr: fmt.Sprintf("127.0.0.1:%d", ports[0])}
	for _, o := range options {
		o(p)
	}
	p.Up()
	p.URL = p.server.URL
	t.Cleanup(func() {
		p.Clear()
		p.Down()
	})
	return p
}

// Up listens again after Down, on the same port.
func (p *Proxy) Up() {
	l, err := net.Listen("tcp", p.addr)
	daemon.Check(p.t, err)
	// The log would only show the handshakes that tests let fail.
	config := &http.Server{Handler: http.HandlerFunc(p.serve), ErrorLog: log.New(io.Discard, "", 0)}
	config.SetKeepAlivesEnabled(!p.noKeepAlive)
	if p.server = (&httptest.Server{Listener: l, Config: config, TLS: p.tls}); p.tls != nil {
		p.server.StartTLS()
	} else {
		p.server.Start()
	}
}

// Down closes the port and all connections.
func (p *Proxy) Down() {
	if p.server != nil {
		_ = p.server.Config.Close() // does not wait for the handlers
		p.server.Close()
		p.server = nil
	}
}

// Inject adds a fault. The first active fault that matches a request applies.
func (p *Proxy) Inject(f Fault) *Injection { return p.faults.Add(f, f.Skip, f.Times) }

// Clear releases all faults.
func (p *Proxy) Clear() { p.faults.Clear() }

// Requests returns the requests in the order of their arrival.
func (p *Proxy) Requests() []Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]Request(nil), p.requests...)
}

// record appends a request, and returns a function that updates the record.
func (p *Proxy) record(r *Request) (update func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := len(p.requests)
	p.requests = append(p.requests, *r)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests[at] = *r
	}
}

func receive(req *http.Request) (*Request, error) {
	r := &Request{Method: req.Method, Path: req.URL.Path, Query: req.URL.Query(), Header: req.Header.Clone()}
	body := io.Reader(req.Body)
	var err error
	if req.Header.Get("Content-Encoding") == "gzip" {
		if body, err = gzip.NewReader(body); err != nil {
			return nil, err
		}
	}
	if r.Body, err = io.ReadAll(body); r.IsBulk() {
		r.Items = ParseBulk(string(r.Body))
	}
	return r, err
}

type response struct {
	status int
	body   []byte
}

func failure(status int, body string) response {
	const usual = `{"error":{"type":"injected_exception","reason":"injected by the test"},"status":%d}`
	return response{status, []byte(cmp.Or(body, fmt.Sprintf(usual, status)))}
}

func (p *Proxy) serve(w http.ResponseWriter, req *http.Request) {
	r, err := receive(req)
	if err != nil {
		httpfault.Drop()
	}
	update := p.record(r)
	f, injection := p.faultFor(r)
	var res response
	apply := func() {
		if res, err = p.apply(r, req.URL.EscapedPath(), f); err != nil {
			httpfault.Drop()
		}
		update()
	}
	if f.Apply {
		apply()
	}
	if f.Hold {
		injection.Hold(req.Context(), f.Late)
	}
	if f.Status != 0 {
		res = failure(f.Status, f.Body)
	} else if !f.Apply && !f.Drop {
		apply()
	}
	select {
	case <-time.After(f.Delay):
	case <-req.Context().Done():
	}
	if f.Drop || req.Context().Err() != nil {
		httpfault.Drop()
	}
	r.Status = res.status
	update()
	w.Header().Set("Content-Type", "application/json")
	maps.Copy(w.Header(), f.Header)
	w.WriteHeader(res.status)
	_, _ = w.Write(res.body) // the client may have disconnected
}

func (p *Proxy) faultFor(r *Request) (Fault, *Injection) {
	if p.authorization != "" && r.Header.Get("Authorization") != p.authorization {
		return Fault{Status: http.StatusUnauthorized,
			Body: `{"error":{"type":"security_exception","reason":"wrong credentials"},"status":401}`}, nil
	}
	return p.faults.Take(func(f Fault) bool { return f.Match == nil && r.IsBulk() || f.Match != nil && f.Match(r) })
}

// apply forwards a request, without the items that the fault fails.
func (p *Proxy) apply(r *Request, path string, f Fault) (response, error) {
	if r.IsBulk() {
		return p.applyBulk(r, path, f)
	}
	if p.target == "" {
		return response{http.StatusOK, []byte("{}")}, nil
	}
	return p.forward(r, path, r.Body)
}

// forward sends a request to the server. It continues when the proxy's client disconnects.
func (p *Proxy) forward(r *Request, path string, body []byte) (response, error) {
	req, err := http.NewRequest(r.Method, p.target+path, bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	req.URL.RawQuery = r.Query.Encode()
	for _, name := range []string{"Content-Type", "Accept"} {
		req.Header[name] = r.Header[name]
	}
	res, err := client.Do(req)
	if err != nil {
		return response{}, err
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	return response{res.StatusCode, content}, err
}
