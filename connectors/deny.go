package connectors

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/namepattern"
)

// Deny removes the plugins that match one of the patterns, including those that are found later. A pattern matches a
// plugin's class, one of its short names, or the class that it is nested in; * stands for any text. Deny returns the
// patterns that match no installed plugin. Call it before the worker starts.
func (r *Registry) Deny(ctx context.Context, patterns []string) (unmatched []string) {
	if len(patterns) == 0 {
		return nil
	}
	r.denied.Store(&patterns)
	matchesInstalled := func(pattern string) bool {
		return slices.ContainsFunc(r.installed(), func(p *Plugin) bool { return p.matches(pattern) })
	}
	if unmatched = slices.DeleteFunc(slices.Clone(patterns), matchesInstalled); len(unmatched) > 0 {
		r.Await(ctx)
	}
	return slices.DeleteFunc(unmatched, matchesInstalled)
}

// Denied returns an error if a choice names a plugin that [Registry.Deny] has removed.
func (r *Registry) Denied(c Choice) error {
	if r.denied.Load() == nil {
		return nil
	}
	name := strings.TrimSpace(c.Name)
	isWanted := func(p *Plugin) bool { return len(c.Kinds) == 0 || slices.Contains(c.Kinds, p.Kind) }
	named := r.byName[name]
	if f := r.found.Load(); f != nil && !slices.ContainsFunc(named, isWanted) {
		named = f.byName[name]
	}
	for _, p := range named {
		if isWanted(p) && r.isDenied(p) {
			return fmt.Errorf("the class %s is denied by the worker's plugin.deny", p.Class)
		}
	}
	return nil
}

func (r *Registry) isDenied(p *Plugin) bool {
	patterns := r.denied.Load()
	return patterns != nil && slices.ContainsFunc(*patterns, p.matches)
}

// matches reports whether a pattern of [Registry.Deny] matches one of the plugin's names.
func (p *Plugin) matches(pattern string) bool {
	outer, _, _ := strings.Cut(p.Class, "$")
	start := strings.LastIndexByte(outer, '.') + 1
	names := append(p.aliases(), p.Class, p.Class[start:], outer, outer[start:])
	return slices.ContainsFunc(names, func(name string) bool { return namepattern.Match(pattern, name) })
}
