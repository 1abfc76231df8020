package sso

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/restapi/access"
)

// allUsers is the group that contains every user of the provider.
const allUsers = "*"

// claims are the members of a token's payload.
type claims map[string]any

// find returns the claim at a path, or nil. Dots separate nested names, but a name may contain dots too.
func (c claims) find(path string) any {
	if value, ok := c[path]; ok {
		return value
	}
	for i := range len(path) {
		if inner, ok := c[path[:i]].(map[string]any); ok && path[i] == '.' {
			if value := claims(inner).find(path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// binding gives a grant to the members of a group.
type binding struct {
	group string
	grant access.Grant
}

// parseBindings reads GROUP=GRANT entries that are separated by semicolons. A group may contain equals signs and
// commas, as an LDAP name does.
func parseBindings(text string) ([]binding, error) {
	var bindings []binding
	for entry := range strings.SplitSeq(text, ";") {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		i := strings.LastIndexByte(entry, '=')
		if i <= 0 {
			return nil, fmt.Errorf("%q is not GROUP=ROLE or GROUP=ROLE:PATTERN,PATTERN", entry)
		}
		group := strings.TrimSpace(entry[:i])
		if hasGrant(group) {
			return nil, fmt.Errorf("%q has several entries; separate them with semicolons", entry)
		}
		grant, err := access.ParseGrant(entry[i+1:])
		if err != nil {
			return nil, fmt.Errorf("in %q: %w", entry, err)
		}
		bindings = append(bindings, binding{group, grant})
	}
	if len(bindings) == 0 {
		return nil, errors.New("no group has a role; write, for example, platform=admin; developers=viewer")
	}
	return bindings, nil
}

// hasGrant reports whether a group's name begins with a whole entry, as after a wrong separator. The LDAP name
// cn=admin,ou=groups does not count.
func hasGrant(group string) bool {
	name, rest, _ := strings.Cut(group, "=")
	end := strings.IndexAny(rest, ":,[ ")
	if end < 0 || strings.EqualFold(name, "cn") {
		return false
	}
	_, err := access.ParseRole(rest[:end])
	return err == nil
}

// mapping turns claims into a name and grants.
type mapping struct {
	userClaims, groupClaims []string
	bindings                []binding
	sharedIssuer            bool // strangers can claim any email address there
}

func (m mapping) nameOf(c claims) string {
	for _, path := range append(slices.Clip(m.userClaims), "sub") {
		if name, _ := c.find(path).(string); name != "" {
			return name
		}
	}
	return ""
}

// groupsOf returns the values of all group claims. A claim is a string or an array of strings.
func (m mapping) groupsOf(c claims) []string {
	var groups []string
	for _, path := range m.groupClaims {
		if path == "email" && m.sharedIssuer && fmt.Sprint(c["email_verified"]) != "true" {
			continue
		}
		values, isArray := c.find(path).([]any)
		if !isArray {
			values = []any{c.find(path)}
		}
		for _, value := range values {
			if group, ok := value.(string); ok {
				groups = append(groups, group)
			}
		}
	}
	return groups
}

// bound returns the groups that have a binding.
func (m mapping) bound(groups []string) []string {
	var bound []string
	for _, b := range m.bindings {
		if slices.Contains(groups, b.group) && !slices.Contains(bound, b.group) {
			bound = append(bound, b.group)
		}
	}
	return bound
}

func (m mapping) grantsOf(groups []string) []access.Grant {
	var grants []access.Grant
	for _, b := range m.bindings {
		if b.group == allUsers || slices.Contains(groups, b.group) {
			grants = append(grants, b.grant)
		}
	}
	return grants
}
