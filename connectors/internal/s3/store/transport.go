package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/jvmenv"
)

// errStalled ends a request that has made no progress for too long.
var errStalled = errors.New("the request timed out")

var errProxyLogin = errors.New("the user or the password is wrong or missing (status 407)")

// proxyError is a failure of the proxy itself: the request has not reached the store.
type proxyError struct {
	address string
	error
}

func (e *proxyError) Unwrap() error { return e.error }

// transport sends requests without a limit on their duration, but cancels those that stall. It follows no redirects.
type transport struct {
	http  *http.Transport
	stall time.Duration
}

func newTransport(c Config) (*transport, error) {
	t := &transport{stall: cmp.Or(c.Stall, time.Minute), http: httpclient.NewTransport(httpclient.Config{
		Proxy:          jvmenv.Read(os.Getenv).Proxy,
		ConnectTimeout: 10 * time.Second,
		MaxIdle:        16,
		IdleTimeout:    15 * time.Second, // S3 closes idle connections after about 20 s
		NoCompression:  true,
	})}
	if !strings.HasPrefix(strings.ToLower(c.Endpoint), "http://") {
		var err error
		if t.http.TLSClientConfig, err = tlsconfig.NewClient(nil, tlsconfig.JVMTrustStore); err != nil {
			return nil, fmt.Errorf("the worker's trust store: %w", err)
		}
	}
	if c.Proxy != "" {
		u, err := parseHTTP(c.Proxy)
		if err != nil {
			return nil, fmt.Errorf("the proxy: %w", err)
		}
		if c.ProxyUser != "" {
			u.User = url.UserPassword(c.ProxyUser, c.ProxyPassword.Reveal())
		}
		t.http.Proxy = http.ProxyURL(u)
	}
	return t, nil
}

// Do implements the SDK's HTTP client.
func (t *transport) Do(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	stalled := func() { cancel(errStalled) }
	sending := time.AfterFunc(t.stall, stalled)
	defer sending.Stop()
	r = r.WithContext(ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &requestBody{r.Body, sending, t.stall}
	}
	response, err := t.roundTrip(r)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		cancel(nil)
		return nil, err
	}
	receiving := time.AfterFunc(t.stall, stalled)
	receiving.Stop()
	response.Body = &responseBody{response.Body, receiving, t.stall, cancel}
	return response, nil
}

// roundTrip returns the failures of a proxy as a [proxyError].
func (t *transport) roundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.http.RoundTrip(r)
	if tunnel, ok := errors.AsType[*httpclient.TunnelError](err); ok {
		if tunnel.Status == http.StatusProxyAuthRequired {
			return nil, &proxyError{tunnel.Proxy, errProxyLogin}
		}
		return nil, &proxyError{tunnel.Proxy, fmt.Errorf("it does not connect to the store (status %d)", tunnel.Status)}
	}
	dial, _ := errors.AsType[*net.OpError](err)
	denied := err == nil && response.StatusCode == http.StatusProxyAuthRequired
	if !denied && (dial == nil || dial.Op != "proxyconnect") {
		return response, err
	}
	proxy, _ := t.http.Proxy(r)
	if proxy == nil {
		return response, err
	}
	if denied {
		response.Body.Close()
		err = errProxyLogin
	}
	return nil, &proxyError{proxy.Host, err}
}

// requestBody postpones a running timer whenever the connection takes more bytes.
type requestBody struct {
	io.ReadCloser
	timer *time.Timer
	stall time.Duration
}

func (b *requestBody) Read(p []byte) (int, error) {
	if b.timer.Stop() {
		b.timer.Reset(b.stall)
	}
	return b.ReadCloser.Read(p)
}

// responseBody runs its timer only during Read, so the caller may pause.
type responseBody struct {
	io.ReadCloser
	timer  *time.Timer
	stall  time.Duration
	cancel context.CancelCauseFunc
}

func (b *responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.stall)
	defer b.timer.Stop()
	return b.ReadCloser.Read(p)
}

func (b *responseBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
