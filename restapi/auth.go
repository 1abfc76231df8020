package restapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/users"
)

// HasRoles reports whether users have roles. Otherwise every client that is admitted is an admin.
func (o Options) HasRoles() bool { return len(o.Authenticators) > 0 }

// configureRoles adds the users file and the limits of editors to o.
func configureRoles(o *Options, s *workerconfig.Settings, log *slog.Logger, wrong *workerconfig.Problems) {
	const usersSetting = "rest.users.file"
	var file *users.Authenticator
	if path := s.Values.String(usersSetting); path != "" {
		var err error
		if file, err = users.Load(path, log); err != nil {
			wrong.Add(usersSetting, fmt.Errorf("%s: %w", usersSetting, err))
		} else {
			o.Authenticators = slices.Insert(o.Authenticators, 0, access.Authenticator(file))
		}
	}
	o.Users = describeUsers(s, file, o.Passwords)
	o.Limits = access.Limits{ProviderPrefixes: s.Values.List(access.PrefixesSetting), GroupID: s.Props["group.id"]}
	wrong.Add(access.PrefixesSetting, access.CheckPrefixes(o.Limits.ProviderPrefixes))
	o.Limits.SecretFolders = access.SecretFolders(o.Limits.ProviderPrefixes, s.Values.List(confine.ReadPathsSetting))
	for key, value := range s.Props {
		// A connector's admin client inherits the settings without a prefix too.
		if strings.Contains("."+key, ".sasl.") && strings.TrimSpace(value) != "" {
			o.Limits.WorkerLogsIn = true
		}
	}
}

// caller is the authenticated user of a request.
type caller struct {
	principal *access.Principal
	// identify authenticates the request again; nil if it needed no credentials.
	identify func() (*access.Principal, error)
}

type callerKey struct{}

// principalOf returns the user of a request. It returns nil if nothing restricts the request: authentication is off,
// or another node has signed the request after applying the rules itself.
func principalOf(ctx context.Context) *access.Principal {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c.principal
}

// stillAuthorized reports whether the credentials of a long request are still valid, and carry the same roles.
func stillAuthorized(ctx context.Context) bool {
	c, _ := ctx.Value(callerKey{}).(caller)
	if c.identify == nil {
		return true
	}
	now, err := c.identify()
	return err == nil && reflect.DeepEqual(now.Grants, c.principal.Grants)
}

// authentication identifies the user of each request before the router applies the route's rule.
type authentication struct {
	o      Options
	chain  []access.Authenticator
	login  *loginAPI
	routes *router
}

// authenticate returns a handler that requires valid credentials for every path, including unknown paths, except
// those of public and open routes.
func authenticate(o Options, login *loginAPI, routes *router) http.Handler {
	a := &authentication{o: o, chain: o.Authenticators, login: login, routes: routes}
	if o.Passwords != nil {
		a.chain = slices.Concat([]access.Authenticator{o.Passwords}, a.chain)
	}
	if len(a.chain) == 0 {
		return routes
	}
	return a
}

// ServeHTTP implements [http.Handler].
func (a *authentication) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := caller{principal: a.anonymous(r)}
	if c.principal == nil {
		c.identify = func() (*access.Principal, error) { return a.identify(r) }
		var err error
		if c.principal, err = c.identify(); err != nil {
			a.refuse(w, r, err)
			return
		}
	}
	note(r, func(s *about) { s.user, s.login = c.principal.Name, c.principal.Method })
	cause := store.CauseOf(r.Context())
	cause.User = c.principal.Name
	ctx := context.WithValue(store.WithCause(r.Context(), cause), callerKey{}, c)
	a.routes.ServeHTTP(w, r.WithContext(ctx))
}

// anonymous returns the principal of a request that needs no credentials, or nil.
func (a *authentication) anonymous(r *http.Request) *access.Principal {
	rt, _, _ := a.routes.match(r.URL.EscapedPath())
	switch {
	case rt == nil:
	case rt.methods[r.Method].rule.scope == everyone:
		return &access.Principal{Method: "none"}
	case reads(r.Method) && slices.Contains(a.o.Open, rt.pattern):
		return &access.Principal{Method: "none", Grants: access.Everywhere(access.Viewer)}
	}
	return nil
}

// identify returns the user of a request, or an error.
func (a *authentication) identify(r *http.Request) (*access.Principal, error) {
	for _, authenticator := range a.chain {
		if p, err := authenticator.Authenticate(r); p != nil || err != nil {
			return p, err
		}
	}
	name, _, isBasic := users.BasicCredentials(r)
	switch {
	case !a.o.HasRoles() && a.o.Passwords.AlwaysEmpty():
		return &access.Principal{Name: name, Method: "none", Grants: access.Everywhere(access.Admin)}, nil
	case isBasic:
		return nil, &access.LoginError{User: name, Reason: "unknown user or wrong password"}
	case r.Header.Get("Authorization") != "":
		return nil, &access.LoginError{Reason: "unknown kind of credentials"}
	}
	return nil, &access.LoginError{Reason: "no credentials"}
}

// refuse responds to a failed login. The response does not reveal whether a user exists.
func (a *authentication) refuse(w http.ResponseWriter, r *http.Request, err error) {
	user, _, _ := users.BasicCredentials(r)
	if login, ok := errors.AsType[*access.LoginError](err); ok {
		user = login.User
	}
	noteRefusal(r, user, err.Error())
	if errors.Is(err, access.ErrBusy) {
		w.Header().Set("Retry-After", "5")
		writeError(w, http.StatusTooManyRequests, "Too many logins are waiting for a password check. Retry later.")
		return
	}
	if a.login.challenge(w, r, err) {
		return
	}
	// The header makes browsers ask for the password. Kafka Connect does not send it.
	if a.o.Page || a.o.HasRoles() {
		w.Header().Set("WWW-Authenticate", `Basic realm="Troupe", charset="UTF-8"`)
	}
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(http.StatusUnauthorized)
	_, _ = fmt.Fprint(w, "User cannot access the resource.")
}

// Identity is the response of GET /whoami.
type Identity struct {
	User   string         `json:"user"`
	Method string         `json:"method"`
	Roles  bool           `json:"roles"` // reports whether roles are on
	Grants []access.Grant `json:"grants"`
}

func (a *api) whoami(w http.ResponseWriter, r *request) {
	out := Identity{Method: "none", Roles: a.hasRoles, Grants: access.Everywhere(access.Admin)}
	if p := principalOf(r.Context()); p != nil {
		out.User, out.Method, out.Grants = p.Name, p.Method, append([]access.Grant{}, p.Grants...)
	}
	w.Header().Set("Cache-Control", "no-store")
	writeJSON(w, http.StatusOK, out)
}
