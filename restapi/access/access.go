// Package access defines who may do what: roles, the principals that hold them, and the limits on the configurations
// that editors write.
package access

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/namepattern"
)

// Role is a set of permissions. Each role includes the roles before it.
type Role int

// The roles.
const (
	None     Role = iota
	Viewer        // reads states, lag and metrics, without secrets and record contents
	Operator      // also restarts, pauses, taps and replays
	Editor        // also creates, changes and deletes connectors and their offsets
	Admin         // also manages nodes and loggers, and is exempt from [Limits]
)

var roleNames = []string{"none", "viewer", "operator", "editor", "admin"}

func (r Role) String() string { return roleNames[r] }

// MarshalText implements [encoding.TextMarshaler].
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// ParseRole returns the role with the given name.
func ParseRole(name string) (Role, error) {
	if r := Role(slices.Index(roleNames, strings.ToLower(strings.TrimSpace(name)))); r > None {
		return r, nil
	}
	return None, fmt.Errorf("%q is not a role; the roles are viewer, operator, editor and admin", name)
}

// AllConnectors is the pattern that matches every connector.
const AllConnectors = "*"

// Grant binds a role to the connectors whose names match one of its patterns. In a pattern, * matches any text and ?
// matches one character.
type Grant struct {
	Role       Role     `json:"role"`
	Connectors []string `json:"connectors"`
	Topics     []string `json:"topics,omitempty"` // patterns; nil: all topics
}

// NewGrant checks the patterns and returns the grant.
func NewGrant(role Role, patterns []string) (Grant, error) {
	if len(patterns) == 0 {
		return Grant{}, fmt.Errorf("the role %s has no connector pattern; * matches all connectors", role)
	}
	for _, p := range patterns {
		switch {
		case p == "":
			return Grant{}, fmt.Errorf("the role %s has an empty connector pattern; * matches all connectors", role)
		case strings.ContainsAny(p, `[\`):
			return Grant{}, fmt.Errorf("the connector pattern %q is not valid: the only wildcards are * and ?", p)
		case role == Admin && p != AllConnectors:
			return Grant{}, fmt.Errorf("the role admin covers the whole cluster and cannot be limited to %q; "+
				"use the role editor", p)
		}
	}
	return Grant{Role: role, Connectors: patterns}, nil
}

// TopicsStart precedes a grant's topic patterns. Earlier releases refuse a bracket, so they cannot ignore the patterns.
const TopicsStart = "[topics:"

// ParseGrant reads ROLE or ROLE:PATTERN,PATTERN, optionally followed by [topics:PATTERN,PATTERN]. Without patterns the
// role covers all connectors and all topics.
func ParseGrant(text string) (Grant, error) {
	text, topics, hasTopics := strings.Cut(text, TopicsStart)
	grant, err := parseConnectors(text)
	if err != nil || !hasTopics {
		return grant, err
	}
	topics, closed := strings.CutSuffix(strings.TrimSpace(topics), "]")
	if !closed {
		return Grant{}, fmt.Errorf("the topic patterns of the role %s must come last and end with ]", grant.Role)
	}
	return grant.WithTopics(commonconfig.List(topics))
}

func parseConnectors(text string) (Grant, error) {
	name, list, limited := strings.Cut(text, ":")
	role, err := ParseRole(name)
	if err != nil {
		return Grant{}, err
	}
	if !limited {
		list = AllConnectors
	}
	patterns := strings.Split(list, ",")
	for i, p := range patterns {
		patterns[i] = strings.TrimSpace(p)
	}
	return NewGrant(role, patterns)
}

// String returns the grant in the syntax of [ParseGrant].
func (g Grant) String() string {
	if g.Topics == nil {
		return g.withoutTopics()
	}
	return g.withoutTopics() + TopicsStart + strings.Join(g.Topics, ",") + "]"
}

func (g Grant) withoutTopics() string {
	if slices.Contains(g.Connectors, AllConnectors) {
		return g.Role.String()
	}
	return g.Role.String() + ":" + strings.Join(g.Connectors, ",")
}

// Everywhere returns the grants of a principal that holds role on all connectors.
func Everywhere(role Role) []Grant { return []Grant{{Role: role, Connectors: []string{AllConnectors}}} }

// Principal is an authenticated user.
type Principal struct {
	Name   string
	Method string // of authentication: password, token, oidc, session or none
	Grants []Grant
}

// highest returns the highest role that has a matching pattern.
func (p *Principal) highest(matches func(pattern string) bool) Role {
	role := None
	for _, g := range p.Grants {
		if g.Role > role && slices.ContainsFunc(g.Connectors, matches) {
			role = g.Role
		}
	}
	return role
}

// RoleOn returns the principal's role on a connector, which need not exist.
func (p *Principal) RoleOn(connector string) Role {
	return p.highest(func(pattern string) bool { return namepattern.Match(pattern, connector) })
}

// RoleOnAll returns the highest role that the principal holds on all connectors.
func (p *Principal) RoleOnAll() Role {
	return p.highest(func(pattern string) bool { return pattern == AllConnectors })
}

// RoleOnAny returns the highest role that the principal holds on any connector.
func (p *Principal) RoleOnAny() Role { return p.highest(func(string) bool { return true }) }

// Authenticator identifies the user of a request.
type Authenticator interface {
	// Authenticate returns nil and no error if the request has no credentials of the authenticator's kind. It is
	// called for every request, and repeatedly during an event stream, so it must cache slow checks.
	Authenticate(r *http.Request) (*Principal, error)
}

// LoginError reports invalid credentials. The audit log receives its fields; the client does not.
type LoginError struct {
	User   string // the claimed name; "" if the credentials have none
	Reason string
}

func (e *LoginError) Error() string { return e.Reason }

// ErrBusy reports that credentials were not checked, because too many other checks are waiting.
var ErrBusy = errors.New("too many logins are waiting for a password check")
