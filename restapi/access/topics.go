package access

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/namepattern"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// WithTopics checks topic patterns, and returns the grant limited to them.
func (g Grant) WithTopics(patterns []string) (Grant, error) {
	if err := topiclimit.CheckPatterns(patterns); err != nil || slices.Contains(patterns, topiclimit.All) {
		return g, err
	}
	if g.Role == Admin {
		return g, errors.New("the role admin covers the whole cluster and cannot have topic patterns; " +
			"use the role editor")
	}
	g.Topics = patterns
	return g, nil
}

// TopicLimit returns the topics that the principal may use with at least role on a connector, or on any connector if
// the name is "". Grants add up, so one without topic patterns lifts the limit. A nil principal has no limit. The
// caller must check that the principal holds the role.
func (p *Principal) TopicLimit(role Role, connector string) topiclimit.Limit {
	if p == nil {
		return topiclimit.Limit{}
	}
	matches := func(pattern string) bool { return connector == "" || namepattern.Match(pattern, connector) }
	var patterns, roles []string
	for _, g := range p.Grants {
		if g.Role < role || !slices.ContainsFunc(g.Connectors, matches) {
			continue
		}
		if g.Topics == nil {
			return topiclimit.Limit{}
		}
		patterns, roles = append(patterns, g.Topics...), append(roles, g.withoutTopics())
	}
	slices.Sort(patterns)
	slices.Sort(roles)
	return topiclimit.Limit{Patterns: slices.Compact(patterns), Role: strings.Join(slices.Compact(roles), " and ")}
}
