// Package topiclimit limits the topics and consumer groups of a connector to the patterns of a role.
//
// The limit is part of the connector's configuration, so it follows the connector through restarts, moves and exports.
// The REST API adds it to each configuration that a limited user writes.
package topiclimit

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/namepattern"
)

// All is the pattern that lifts a limit.
const All = "*"

// Limit is a set of topic patterns, in which * matches any text and ? one character. The zero value allows every topic.
type Limit struct {
	Patterns []string
	Role     string // the origin of the patterns, for messages; may be ""
}

// CheckPatterns returns an error if the list is empty, or if a pattern can match no topic name.
func CheckPatterns(patterns []string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-*?"
	if len(patterns) == 0 {
		return errors.New("the list of topic patterns is empty; * matches all topics")
	}
	for _, p := range patterns {
		if p == "" || strings.Trim(p, allowed) != "" {
			return fmt.Errorf("the topic pattern %q is not valid: it needs letters, digits, '.', '_' or '-', and the "+
				"only wildcards are * and ?", p)
		}
	}
	return nil
}

// Active reports whether the limit excludes any topic.
func (l Limit) Active() bool { return len(l.Patterns) > 0 && !slices.Contains(l.Patterns, All) }

// Allows reports whether the name of a topic or consumer group is within the limit.
func (l Limit) Allows(name string) bool {
	return !l.Active() || slices.ContainsFunc(l.Patterns, func(p string) bool { return namepattern.Match(p, name) })
}

// Check returns a configuration error that names the topic and the role, unless the limit allows the topic.
func (l Limit) Check(topic string) error {
	if l.Allows(topic) {
		return nil
	}
	return l.refusal("the topic " + topic)
}

// CheckGroup is [Limit.Check] for a consumer group.
func (l Limit) CheckGroup(group string) error {
	if l.Allows(group) {
		return nil
	}
	return l.refusal("the consumer group " + group)
}

// Error reports a topic or group outside a limit.
type Error struct{ error }

// Unwrap returns the configuration error with its cure.
func (e Error) Unwrap() error { return e.error }

func (l Limit) refusal(subject string) error {
	origin := Setting
	if l.Role != "" {
		origin = "the role " + l.Role
	}
	err := connectors.ConfigError("%s is outside the topic patterns of %s (%s)", subject, origin,
		strings.Join(l.Patterns, ","))
	return Error{advice.With(err, advice.Permission, advice.Outside("Change the connector's topic settings or "+
		"routing transforms, or have an admin extend the role's topic patterns and the connector's "+Setting+"."))}
}
