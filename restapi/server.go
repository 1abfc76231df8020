package restapi

import (
	"context"
	"crypto/tls"
	_ "embed" // the OpenAPI document
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/internal/certwatch"
	"github.com/troupeio/troupe/internal/hostcheck"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/sso"
	"github.com/troupeio/troupe/restapi/users"
)

//go:embed openapi.yaml
var openapi []byte

// Listener is one address to serve on.
type Listener struct {
	Scheme string // http or https
	Host   string // "" for all interfaces
	Port   int    // 0: any
}

// ParseListener reads protocol://host:port.
func ParseListener(s string) (Listener, error) {
	scheme, rest, ok := strings.Cut(strings.TrimSpace(s), "://")
	scheme = strings.ToLower(scheme)
	i := strings.LastIndexByte(rest, ':')
	if !ok || i < 0 || (scheme != "http" && scheme != "https") {
		return Listener{}, fmt.Errorf("%q is no listener; http://host:port or https://host:port is expected", s)
	}
	port, err := strconv.Atoi(rest[i+1:])
	if err != nil || port < 0 || port > 65535 {
		return Listener{}, fmt.Errorf("%q is no listener: its port is no number from 0 to 65535", s)
	}
	return Listener{Scheme: scheme, Host: strings.Trim(rest[:i], "[]"), Port: port}, nil
}

// Options are the settings of the gateway.
type Options struct {
	Listeners []Listener
	// Admin listeners serve /admin alone; nil means that the others serve it, an
	// empty slice that nobody does.
	Admin         []Listener
	AdminDisabled bool
	TLS, AdminTLS *tls.Config // needed where a listener is https
	AllowOrigin   string      // access.control.allow.origin
	AllowMethods  string      // access.control.allow.methods
	Headers       []HeaderRule
	ServerHeader  string
	Standalone    bool // the internal endpoints say so
	Page          bool // rest.ui.enable
	UnmaskTap     bool // the tap shows values unless a request has unmask=false
	Log           *slog.Logger
	AccessLog     *slog.Logger // nil: none

	// Authenticators identify the users that have roles, in this order. With any of them, roles are on.
	Authenticators []access.Authenticator
	// Users identifies the users and roles in use, which nodes compare. It may be nil.
	Users func() cluster.Users
	// Passwords is the file of Kafka Connect's basic authentication, or nil. Without it and without
	// Authenticators, every client is an admin.
	Passwords *users.PasswordFile
	// Open lists the patterns of routes that any client may read.
	Open []string
	// SSO is the OIDC provider, or nil. It is also one of Authenticators.
	SSO *sso.Authenticator
	// Limits restrict the configurations of editors.
	Limits access.Limits
	// Audit, if not nil, receives each write, each refusal, and each read of secrets or records.
	Audit func(auditlog.Record)

	// Herder returns the herder that runs, and Watch its watcher. They may wait for one until the context ends.
	Herder   func(context.Context) (cluster.API, error)
	Watch    func(context.Context) (cluster.Watcher, error)
	Copier   func(context.Context) (cluster.Copier, error)
	Peeker   func(context.Context) (cluster.Peeker, error)
	Verifier func(context.Context) (cluster.Verifier, error)
	Plugins  Plugins
	Loggers  Loggers
	// Logs returns what this node has logged after a time, from a level on, of a connector or
	// with "" of all.
	Logs    func(after time.Time, level, connector string) []telemetry.LogLine
	Metrics http.Handler

	Mirrors func(context.Context) (cluster.Mirrors, error)
	// FlowPorts has the port of each flow if the node belongs to troupe mirror run, and is nil otherwise.
	FlowPorts map[string]int

	// Nodes is what only a cluster has; nil when there is none. It takes Keys.
	Nodes func(context.Context) (cluster.Nodes, error)
	// Keys sign requests to other nodes and verify theirs; nil where there are none.
	Keys cluster.SessionKeys
	// ClientTLS is what it takes to reach other nodes by https; nil: the system's
	// authorities.
	ClientTLS *certwatch.Source
	// SignatureAlgorithm is inter.worker.signature.algorithm, VerificationAlgorithms
	// inter.worker.verification.algorithms; "" and nil are their defaults.
	SignatureAlgorithm     string
	VerificationAlgorithms []string
	// AllowedHosts are the accepted names in the Host header; nil: all.
	AllowedHosts   hostcheck.List
	TrustedProxies Proxies
	// RequestTimeout bounds a request, waiting for a leader included; 0 is Kafka
	// Connect's 90 s.
	RequestTimeout time.Duration
}

// Server is the running gateway.
type Server struct {
	opts    Options
	servers []*http.Server
	Addrs   []net.Addr // of Listeners, in order
	wg      sync.WaitGroup
	failed  chan error
	stopped sync.Once
	forward *forwarder // nil where no other node is known
	traces  tracer
	recent  recentReads

	serving    context.Context // done when the server begins to stop
	endStreams context.CancelFunc
}

// Trace has traces made of the requests from now on.
func (s *Server) Trace(t Traces) { s.traces.Store(&t) }

// Start opens all listeners and serves. A port that is taken is an error that names
// the listener.
func Start(ctx context.Context, o Options) (*Server, error) {
	s, main, admin, err := newServer(o)
	if err != nil {
		return nil, err
	}
	for _, l := range o.Listeners {
		if err := s.listen(ctx, l, main, o.TLS, true); err != nil {
			s.close()
			return nil, err
		}
	}
	for _, l := range o.Admin {
		if err := s.listen(ctx, l, admin, o.AdminTLS, false); err != nil {
			s.close()
			return nil, err
		}
	}
	if o.SSO != nil {
		s.wg.Go(func() { o.SSO.Run(s.serving) })
	}
	return s, nil
}

// newServer returns a server without listeners, and what they are to serve.
func newServer(o Options) (s *Server, main, admin http.Handler, err error) {
	s = &Server{opts: o, failed: make(chan error, 8)}
	if o.Nodes != nil && o.Keys == nil {
		return nil, nil, nil, errors.New("a cluster's REST interface needs the session keys that its nodes know each other by")
	}
	var sign *signer
	if o.Keys != nil {
		if sign, err = newSigner(o.Keys, o.SignatureAlgorithm, o.VerificationAlgorithms); err != nil {
			return nil, nil, nil, err
		}
		s.forward = newForwarder(newPeer(sign, o.ClientTLS, false, &s.traces), o.Nodes, o.Log)
	}
	s.serving, s.endStreams = context.WithCancel(context.Background())
	a := newAPI(s.serving, o, sign, s.forward)
	adminRouter := newRouter(a.adminRoutes())
	all := newRouter(append(a.routes(), a.adminRoutes()...))
	clients := all
	if len(o.Admin) > 0 || o.AdminDisabled {
		clients = newRouter(a.routes())
	}
	// Another node may have been asked on an admin listener; it knows only this
	// one's main address.
	main = s.wrap(a.cluster.fromPeers(all, limitFlowClients(o, authenticate(o, a.login, clients))))
	admin = adminRouter // Kafka Connect's basic authentication does not cover the admin listeners
	if o.HasRoles() {
		admin = authenticate(o, a.login, adminRouter)
	}
	admin = s.wrap(a.cluster.fromPeers(adminRouter, admin))
	return s, main, admin, nil
}

func (s *Server) close() {
	for _, srv := range s.servers {
		_ = srv.Close()
	}
	s.wg.Wait()
	if s.forward != nil {
		s.forward.close()
	}
}

func (s *Server) listen(ctx context.Context, l Listener, h http.Handler, tc *tls.Config, counts bool) error {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", net.JoinHostPort(l.Host, strconv.Itoa(l.Port)))
	if err != nil {
		return fmt.Errorf("listening on %s://%s: %w", l.Scheme, net.JoinHostPort(l.Host, strconv.Itoa(l.Port)), err)
	}
	if counts {
		s.Addrs = append(s.Addrs, ln.Addr())
	}
	if l.Scheme == "https" {
		if tc == nil {
			_ = ln.Close()
			return fmt.Errorf("listening on https://%s: no key store is configured (listeners.https.ssl.keystore.location or ssl.keystore.location)", ln.Addr())
		}
		ln = tls.NewListener(ln, tc)
	}
	srv := s.httpServer(h)
	s.servers = append(s.servers, srv)
	s.wg.Go(func() {
		if err := srv.Serve(ln); err != nil && !errors.Is(err, http.ErrServerClosed) {
			s.failed <- fmt.Errorf("serving on %s: %w", ln.Addr(), err)
		}
	})
	return nil
}

// httpServer returns a server that keeps no connection for a client that doesn't go on.
func (s *Server) httpServer(h http.Handler) *http.Server {
	return &http.Server{Handler: withBodyDeadline(h), ReadHeaderTimeout: clientPatience, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 64 << 10, ErrorLog: slog.NewLogLogger(s.opts.Log.Handler(), slog.LevelDebug)}
}

// Failed gets an error when a listener fails, and is closed by Stop.
func (s *Server) Failed() <-chan error { return s.failed }

// Stop lets requests in flight end until ctx does, then closes. Those that wait for a
// leader end at once, and so do streams.
func (s *Server) Stop(ctx context.Context) error {
	s.endStreams()
	if s.forward != nil {
		s.forward.end()
		defer s.forward.close()
	}
	var errs []error
	for _, srv := range s.servers {
		if err := srv.Shutdown(ctx); err != nil {
			errs = append(errs, err, srv.Close())
		}
	}
	s.wg.Wait()
	s.stopped.Do(func() { close(s.failed) })
	return errors.Join(errs...)
}

// wrap puts what concerns every answer around the routes.
func (s *Server) wrap(h http.Handler) http.Handler {
	o := origins{allowed: s.opts.AllowOrigin, methods: s.opts.AllowMethods}
	h = o.protect(h)
	if o.allowed != "" {
		h = o.answerChecks(h)
	}
	h = checkHost(s.opts.AllowedHosts, h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if client := s.opts.TrustedProxies.clientOf(r); client != r.RemoteAddr {
			r = r.WithContext(r.Context())
			r.RemoteAddr = client
		}
		begun := time.Now()
		rec, req := &recorder{ResponseWriter: w}, &about{}
		trace, end := s.traces.serve(r)
		if s.opts.ServerHeader != "" {
			rec.Header().Set("Server", s.opts.ServerHeader)
		}
		for _, rule := range s.opts.Headers {
			rule.apply(rec.Header())
		}
		defer func() {
			if p := recover(); p != nil {
				if p == http.ErrAbortHandler { //nolint:errorlint // that is how it is told apart
					panic(p)
				}
				s.opts.Log.Error("answering a request panicked", "method", r.Method, "path", r.URL.Path, "err", p)
				if rec.status == 0 {
					writeError(rec, http.StatusInternalServerError, fmt.Sprintf("internal error: %v", p))
				}
			}
			end(req.route, rec.status)
			s.logAudit(r, rec, req)
			s.logAccess(r, rec, req, trace, time.Since(begun))
		}()
		h.ServeHTTP(rec, r.WithContext(context.WithValue(store.WithCause(r.Context(), store.Cause{Trace: trace, From: hostOf(r.RemoteAddr)}), aboutKey{}, req)))
	})
}

// recorder notes what was answered.
type recorder struct {
	http.ResponseWriter
	status, bytes int
	failure       []byte // the first write of an error response
}

// WriteHeader implements [http.ResponseWriter].
func (r *recorder) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write implements [http.ResponseWriter].
func (r *recorder) Write(b []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	if r.status >= http.StatusBadRequest && r.failure == nil {
		r.failure = slices.Clone(b)
	}
	n, err := r.ResponseWriter.Write(b)
	r.bytes += n
	return n, err
}

// Unwrap lets http.ResponseController reach the connection.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// HeaderRule is one rule of response.http.headers.config.
type HeaderRule struct {
	Action string // set, add, setDate, addDate
	Name   string
	Value  string // for the date actions an offset in ms
}

func (h HeaderRule) apply(to http.Header) {
	v := h.Value
	if strings.HasSuffix(h.Action, "Date") {
		ms, _ := strconv.ParseInt(v, 10, 64) // checked by ParseHeaderRules
		v = time.Now().Add(time.Duration(ms) * time.Millisecond).UTC().Format(http.TimeFormat)
	}
	if strings.HasPrefix(h.Action, "set") {
		to.Set(h.Name, v)
	} else {
		to.Add(h.Name, v)
	}
}

// ParseHeaderRules reads response.http.headers.config: rules "[action] [name]:[value]"
// separated by commas, each in double quotes where it holds a comma itself.
func ParseHeaderRules(s string) ([]HeaderRule, error) {
	var rules []HeaderRule
	for _, part := range splitQuoted(s) {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		action, rest, ok := strings.Cut(part, " ")
		name, value, colon := strings.Cut(rest, ":")
		if !ok || !colon || strings.Contains(value, ":") || strings.TrimSpace(name) == "" {
			return nil, fmt.Errorf("Invalid value %s for configuration response.http.headers.config: the rule %q is not of the form '[action] [header name]:[header value]'", s, part)
		}
		r := HeaderRule{Action: action, Name: strings.TrimSpace(name), Value: strings.TrimSpace(value)}
		switch action {
		case "set", "add":
		case "setDate", "addDate":
			if _, err := strconv.ParseInt(r.Value, 10, 64); err != nil {
				return nil, fmt.Errorf("Invalid value %s for configuration response.http.headers.config: %q is no number of milliseconds", s, r.Value)
			}
		default:
			return nil, fmt.Errorf("Invalid value %s for configuration response.http.headers.config: the action %q is not one of set, add, setDate, addDate", s, action)
		}
		rules = append(rules, r)
	}
	return rules, nil
}

func splitQuoted(s string) []string {
	var out []string
	var b strings.Builder
	quoted := false
	for _, c := range s {
		switch {
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			out = append(out, b.String())
			b.Reset()
		default:
			b.WriteRune(c)
		}
	}
	return append(out, b.String())
}
