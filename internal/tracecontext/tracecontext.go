// Package tracecontext carries a W3C Trace Context from the worker to the requests of a connector, so that connectors
// need no tracing library.
package tracecontext

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/contract"
)

// Span identifies a sampled span by the values of its headers. The zero Span means that the work is not traced.
type Span struct {
	Parent string // traceparent
	State  string // tracestate; often empty
}

const (
	parentHeader = "traceparent"
	stateHeader  = "tracestate"
	// maxState is the length of tracestate that every receiver must accept.
	maxState = 512
)

type contextKey struct{}

// NewContext returns a context that carries s. For the zero Span it returns ctx.
func NewContext(ctx context.Context, s Span) context.Context {
	if s.Parent == "" {
		return ctx
	}
	return context.WithValue(ctx, contextKey{}, s)
}

// FromContext returns the span that ctx carries. In a sink task's Put that is the span of the call.
func FromContext(ctx context.Context) Span {
	s, _ := ctx.Value(contextKey{}).(Span)
	return s
}

// ForRecord returns the span for a request about r, which arrived in a batch with the span s. A batch with records
// of several traces has a trace of its own. The request then continues the record's trace.
func (s Span) ForRecord(r *data.Record) Span {
	if s.Parent == "" {
		return s
	}
	own := Span{Parent: header(r, parentHeader)}
	if !sampled(own.Parent) || strings.Contains(s.Parent, own.Parent[traceFrom:traceTo]) {
		return s
	}
	own.Parent = strings.Clone(own.Parent) // the header may point into a whole fetch
	if state := header(r, stateHeader); printable(state) {
		own.State = strings.Clone(state)
	}
	return own
}

// Inject sets the headers of an outgoing request, unless it has a trace context already.
func (s Span) Inject(h http.Header) {
	if s.Parent == "" || h.Get(parentHeader) != "" {
		return
	}
	h.Set(parentHeader, s.Parent)
	if s.State != "" && printable(s.State) {
		h.Set(stateHeader, s.State)
	}
}

// CommittedAt reports, from a source task's Poll, when the database committed the first change of the returned batch.
// The batch's trace then starts at that time.
func CommittedAt(tc any, at time.Time) {
	if c, ok := tc.(contract.CommitTimer); ok {
		c.CommittedAt(at)
	}
}

// header returns the text of a record's header, or "".
func header(r *data.Record, key string) string {
	h, _ := r.Headers.Last(key)
	switch h.Value.Kind() {
	case data.KindString:
		return h.Value.Str()
	case data.KindBytes:
		return string(h.Value.Bytes())
	}
	return ""
}

// A traceparent of version 00 is "00-<trace id>-<span id>-<flags>" in lower-case hexadecimal.
const (
	traceFrom, traceTo = 3, 35
	spanFrom, spanTo   = 36, 52
	parentLength       = 55
)

// sampled reports whether parent is a valid traceparent with the sampled flag.
func sampled(parent string) bool {
	if len(parent) != parentLength || parent[:traceFrom] != "00-" || parent[traceTo] != '-' || parent[spanTo] != '-' {
		return false
	}
	for _, field := range [...]string{parent[traceFrom:traceTo], parent[spanFrom:spanTo], parent[spanTo+1:]} {
		if strings.Trim(field, "0123456789abcdef") != "" || strings.Trim(field, "0") == "" {
			return false
		}
	}
	return strings.Contains("13579bdf", parent[parentLength-1:])
}

// printable reports whether a tracestate can be sent as an HTTP header.
func printable(state string) bool {
	return len(state) <= maxState && !strings.ContainsFunc(state, func(r rune) bool { return r < ' ' || r > '~' })
}
