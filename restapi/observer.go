package restapi

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cluster/store"
)

// Traces hears of requests, and makes traces of them.
type Traces interface {
	// Serve is told of a request that came. The result is the traceparent of what is done for
	// it, "" when it is not traced, and who is told how it was answered.
	Serve(r *http.Request) (traceparent string, end func(route string, status int))
	// Call is told of a request to another node, made for the one with a traceparent; the
	// result is the one to send, and who is told of the answer's status, 0 for none.
	Call(cause, method, base string) (traceparent string, end func(status int))
}

// tracer is where the traces are made, once there is something that makes them.
type tracer struct{ atomic.Pointer[Traces] }

func (t *tracer) serve(r *http.Request) (string, func(string, int)) {
	if to := t.Load(); to != nil {
		return (*to).Serve(r)
	}
	return "", func(string, int) {}
}

// call adds to the headers of a request to another node what it is made for.
func (t *tracer) call(ctx context.Context, method, base string, header http.Header) func(int) {
	cause := store.CauseOf(ctx).Trace
	if cause == "" {
		return func(int) {}
	}
	end := func(int) {}
	if to := t.Load(); to != nil {
		cause, end = (*to).Call(cause, method, base)
	}
	header.Set("Traceparent", cause)
	return end
}

// hostOf is the address without the port.
func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// The headers by which a node tells another who has asked.
const (
	headerUser = "X-Troupe-User"
	headerFrom = "X-Troupe-From"
)

// tellCause adds to a request to another node who has asked for it.
func tellCause(ctx context.Context, header http.Header) {
	if c := store.CauseOf(ctx); c.From != "" {
		header.Set(headerFrom, c.From)
		header.Set(headerUser, url.QueryEscape(c.User))
	}
}

// causeFromPeer takes over what another node has told. The request's signature was verified.
func causeFromPeer(ctx context.Context, header http.Header) context.Context {
	c := store.CauseOf(ctx)
	if from := header.Get(headerFrom); from != "" {
		c.From = from
		c.User, _ = url.QueryUnescape(header.Get(headerUser))
	}
	return store.WithCause(ctx, c)
}

// about is what is known of a request when it has been answered.
type about struct {
	route string // its pattern
	user  string

	// For the audit log.
	login         string // the method of authentication
	connector     string
	refusal       string // why the login failed
	fromPeer      bool
	isCheck       bool // the request only checks a configuration
	before, after map[string]string
	changed       []string
	body          []byte
	read          []auditlog.Content
	readOf        []string // the connectors of a list whose secrets were read
}

type aboutKey struct{}

// note tells whoever wants to know what a request turned out to be.
func note(r *http.Request, f func(*about)) {
	if s, ok := r.Context().Value(aboutKey{}).(*about); ok {
		f(s)
	}
}

// logAccess writes the line of a request.
func (s *Server) logAccess(r *http.Request, rec *recorder, req *about, trace string, took time.Duration) {
	if s.opts.AccessLog == nil {
		return
	}
	args := []any{"method", r.Method, "uri", r.RequestURI, "status", rec.status, "bytes", rec.bytes, "ms", took.Milliseconds(), "remote", r.RemoteAddr}
	if req.user != "" {
		args = append(args, "user", req.user)
	}
	if trace != "" {
		args = append(args, "trace", trace[3:35])
	}
	s.opts.AccessLog.Info("request", args...)
}
