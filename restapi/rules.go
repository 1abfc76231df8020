package restapi

import (
	"net/http"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi/access"
)

// endpoint is one method of a route: its handler, and the rule that admits users to it.
type endpoint struct {
	rule  rule
	serve handler
}

// endpoints are the endpoints of a route, by method.
type endpoints map[string]endpoint

// rule names the role that an endpoint requires. The zero rule refuses every user.
type rule struct {
	role  access.Role
	scope scope
}

// scope names the connectors on which a user must hold a rule's role.
type scope int

const (
	noRule       scope = iota
	inPath             // the connector in the path; all connectors if the path has none
	anyConnector       // at least one connector
	everyone           // the endpoint needs no login
)

func viewer(h handler) endpoint   { return endpoint{rule{access.Viewer, inPath}, h} }
func operator(h handler) endpoint { return endpoint{rule{access.Operator, inPath}, h} }
func editor(h handler) endpoint   { return endpoint{rule{access.Editor, inPath}, h} }
func admin(h handler) endpoint    { return endpoint{rule{access.Admin, inPath}, h} }

// filtered admits users that hold role on any connector. h must leave out, or refuse, the other connectors.
func filtered(role access.Role, h handler) endpoint { return endpoint{rule{role, anyConnector}, h} }

// signedIn admits every authenticated user, even one without roles.
func signedIn(h handler) endpoint { return filtered(access.None, h) }

// public admits every client.
func public(h handler) endpoint { return endpoint{rule{access.None, everyone}, h} }

// check returns a 403 unless the rule admits p. vars are the variables of the path.
func (ru rule) check(p *access.Principal, vars map[string]string) error {
	connector, hasConnector := vars["connector"]
	switch {
	case p == nil || ru.scope == everyone:
		return nil
	case ru.scope == noRule:
		return cluster.Errorf(http.StatusForbidden, "This route has no access rule, so no user may call it")
	case ru.scope == anyConnector:
		return require(p, p.RoleOnAny(), ru.role, "")
	case ru.role == access.Admin:
		return require(p, p.RoleOnAll(), ru.role, "")
	case hasConnector:
		return requireOn(p, ru.role, connector)
	}
	return require(p, p.RoleOnAll(), ru.role, " on all connectors")
}

// requireOn returns a 403 unless p holds role on a connector.
func requireOn(p *access.Principal, role access.Role, connector string) error {
	return require(p, p.RoleOn(connector), role, " on connector "+connector)
}

func require(p *access.Principal, held, needed access.Role, where string) error {
	if held >= needed {
		return nil
	}
	grants := []string{"no role"}
	if len(p.Grants) > 0 {
		grants = nil
	}
	for _, g := range p.Grants {
		grants = append(grants, g.String())
	}
	return cluster.Errorf(http.StatusForbidden, "This request needs the role %s%s; user %s has %s",
		needed, where, p.Name, strings.Join(grants, " and "))
}

// may reports whether the user of the request holds role on a connector.
func (r *request) may(role access.Role, connector string) bool {
	p := principalOf(r.Context())
	return p == nil || p.RoleOn(connector) >= role
}

// mayEverywhere reports whether the user of the request holds role on all connectors.
func (r *request) mayEverywhere(role access.Role) bool {
	p := principalOf(r.Context())
	return p == nil || p.RoleOnAll() >= role
}
