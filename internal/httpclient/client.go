// Package httpclient builds the HTTP clients with which Troupe calls other systems. It bounds the time and the size
// of responses, authenticates requests, adds the trace context, and classifies errors and keeps secrets out of them.
package httpclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/certwatch"
	"github.com/troupeio/troupe/internal/jvmenv"
)

// defaultMaxResponse is how many bytes of a response are read, unless [Config.MaxResponse] is set.
const defaultMaxResponse = 64 << 10

// Config describes a [Client].
type Config struct {
	// TLS supplies the stores, and reloads them when their files change. Without it, FixedTLS applies.
	TLS      *certwatch.Source
	FixedTLS *tls.Config
	// HTTP2 offers HTTP/2 to TLS servers.
	HTTP2 bool
	// Proxy selects the proxy of a request; nil uses none. See [Proxy].
	Proxy func(*http.Request) (*url.URL, error)

	// ConnectTimeout bounds the TCP connect and the TLS handshake, each.
	ConnectTimeout time.Duration
	// ReadTimeout bounds the time from having a connection to the response's last byte.
	ReadTimeout time.Duration
	// IdleTimeout closes an unused connection; 0 is 90 seconds.
	IdleTimeout time.Duration
	// MaxIdle is the number of unused connections that are kept for each host; 0 keeps none.
	MaxIdle int
	// MaxConns limits the connections to each host; 0 is no limit.
	MaxConns int
	// NoCompression stops the transport from requesting gzip and from decompressing responses.
	NoCompression bool
	// MaxResponse is how many bytes of a successful response are read; 0 is 64 KiB.
	MaxResponse int64

	// Header is sent with every request.
	Header http.Header
	// Auth may be nil.
	Auth Authorizer
	// Secrets are removed from the parts of responses that errors quote.
	Secrets []string
	// Settings are named by the advice of errors.
	Settings Settings
}

// Settings has the names of the settings from which a [Config] was built.
type Settings struct {
	URL        string
	Auth       []string
	TrustStore string
	SSLPrefix  string // precedes Kafka's ssl.* settings
}

// Client sends requests. It is safe for concurrent use.
type Client struct {
	config    Config
	transport transport
}

type transport interface {
	http.RoundTripper
	CloseIdleConnections()
}

// New returns a client. It does not connect yet.
func New(c Config) *Client {
	c.MaxResponse = cmp.Or(c.MaxResponse, defaultMaxResponse)
	return &Client{config: c, transport: c.TLS.Transport(NewTransport(c)).(transport)}
}

// NewTransport returns a transport with the proxy, connection limits and FixedTLS of c, for a caller that has its own
// rules for redirects, read timeouts and errors. Wrap it with [certwatch.Source.Transport] to reload certificates.
func NewTransport(c Config) *http.Transport {
	return &http.Transport{
		Proxy:                  c.Proxy,
		OnProxyConnectResponse: checkTunnel,
		DialContext:            (&net.Dialer{Timeout: c.ConnectTimeout}).DialContext,
		TLSHandshakeTimeout:    c.ConnectTimeout,
		TLSClientConfig:        c.FixedTLS,
		ForceAttemptHTTP2:      c.HTTP2,
		DisableKeepAlives:      c.MaxIdle == 0,
		MaxIdleConnsPerHost:    c.MaxIdle,
		MaxConnsPerHost:        c.MaxConns,
		DisableCompression:     c.NoCompression,
		IdleConnTimeout:        cmp.Or(c.IdleTimeout, 90*time.Second),
		MaxResponseHeaderBytes: 1 << 20,
	}
}

// checkTunnel turns a proxy's refusal of CONNECT into an error with a status.
func checkTunnel(_ context.Context, proxy *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	return &TunnelError{Proxy: proxy.Host, Status: resp.StatusCode}
}

// Close closes the unused connections. Requests in flight end with their contexts.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// WithTimeouts returns the context for one request. It ends with the cause [context.DeadlineExceeded] when the client's
// timeouts have passed. Call stop after reading the response.
func (c *Client) WithTimeouts(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	read := c.config.ReadTimeout
	if read <= 0 {
		return ctx, func() { cancel(nil) }
	}
	timer := time.AfterFunc(c.config.ConnectTimeout+read, func() { cancel(context.DeadlineExceeded) })
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { timer.Reset(read) }}
	return httptrace.WithClientTrace(ctx, trace), func() { timer.Stop(); cancel(nil) }
}

// Standard returns the client for a library that builds its own requests. It uses the connections of c, and fails to
// read a body beyond MaxResponse. Unlike [Client.Do] it follows redirects and adds no headers, and the caller applies
// [Client.WithTimeouts].
func (c *Client) Standard() *http.Client { return &http.Client{Transport: boundedTransport{c}} }

type boundedTransport struct{ c *Client }

func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.c.transport.RoundTrip(r)
	if err == nil {
		resp.Body = &boundedBody{ReadCloser: resp.Body, limit: t.c.config.MaxResponse}
	}
	return resp, err
}

type boundedBody struct {
	io.ReadCloser
	limit, read int64
}

func (b *boundedBody) Read(p []byte) (int, error) {
	if b.read >= b.limit {
		return 0, fmt.Errorf("the response is longer than %d bytes", b.limit)
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.limit-b.read)])
	b.read += int64(n)
	return n, err
}

// Proxy returns a value for [Config.Proxy]. Without a host, the JVM's system properties and then the environment
// select the proxy. user may be empty.
func Proxy(host string, port int, user, password string) func(*http.Request) (*url.URL, error) {
	if host == "" {
		return jvmenv.Read(os.Getenv).Proxy
	}
	u := &url.URL{Scheme: "http", Host: net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))}
	if user != "" {
		u.User = url.UserPassword(user, password)
	}
	return http.ProxyURL(u)
}

// ParseURL parses an HTTP or HTTPS URL. The error does not quote the text, which may hold a secret.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, errors.New("it is not an http or https URL with a host")
	}
	if port, err := strconv.Atoi(cmp.Or(u.Port(), "80")); err != nil || port < 1 || port > 65535 {
		return nil, errors.New("its port is not between 1 and 65535")
	}
	return u, nil
}
