// Package namepattern matches connector names against patterns such as orders-*. The syntax is that of [path.Match],
// except that a slash is an ordinary character: connector names may contain slashes.
package namepattern

import (
	"fmt"
	"path"
	"strings"
)

// hideSlashes replaces slashes with a control character, which no connector name contains.
func hideSlashes(s string) string { return strings.ReplaceAll(s, "/", "\x00") }

// Match reports whether name equals pattern or matches it. A malformed pattern matches only itself.
func Match(pattern, name string) bool {
	matches, err := path.Match(hideSlashes(pattern), hideSlashes(name))
	return pattern == name || err == nil && matches
}

// Check returns an error if pattern is malformed.
func Check(pattern string) error {
	if _, err := path.Match(pattern, ""); err != nil {
		return fmt.Errorf("%q is not a valid pattern: %w", pattern, err)
	}
	return nil
}
