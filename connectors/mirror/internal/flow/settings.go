// Package flow has the parts that MirrorMaker's connectors share: settings, topic names, source offsets, and the
// clients of both clusters.
package flow

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// Heartbeats is the name of the heartbeats topic.
const Heartbeats = "heartbeats"

// formerNames are the settings that Kafka 4 has renamed. Ignoring one would copy data that it excludes.
var formerNames = map[string]string{"topics.blacklist": "topics.exclude", "groups.blacklist": "groups.exclude",
	"config.properties.blacklist": "config.properties.exclude"}

// Settings is the configuration of any of the three connectors. It is safe for concurrent use.
type Settings struct {
	*configdef.Values
	SourceAlias, TargetAlias string
	Limit                    topiclimit.Limit

	config    map[string]string
	identity  bool
	separator string
	internal  string // the separator in the names of internal topics
	patterns  map[string]*javaregex.Pattern
}

// Parse checks a configuration against its connector's definition.
func Parse(def *configdef.Def, config map[string]string) (*Settings, error) {
	config = maps.Clone(config)
	for former, name := range formerNames {
		if _, given := config[name]; !given && config[former] != "" {
			config[name] = config[former]
		}
	}
	if _, err := keydef.Parse(def, config); err != nil {
		return nil, err
	}
	v, err := keydef.Parse(wholeDef(), config)
	if err != nil {
		return nil, err
	}
	s := &Settings{Values: v, SourceAlias: v.String("source.cluster.alias"), TargetAlias: v.String("target.cluster.alias"),
		Limit: topiclimit.Of(config), config: config, identity: v.Class(policySetting) == mirroring.Package+identityPolicy,
		separator: v.String("replication.policy.separator"), internal: ".", patterns: map[string]*javaregex.Pattern{}}
	if v.Bool("replication.policy.internal.topic.separator.enabled") {
		s.internal = s.separator
	}
	for _, name := range []string{"topics", "topics.exclude", "groups", "groups.exclude", "config.properties.exclude"} {
		s.patterns[name], _ = compile(v.List(name)) // the definition has checked it
	}
	return s, nil
}

func compile(patterns []string) (*javaregex.Pattern, error) {
	return javaregex.Compile(strings.Join(patterns, "|"))
}

// Interval returns the period of an activity such as refresh.topics, or 0 if it is disabled.
func (s *Settings) Interval(activity string) time.Duration {
	seconds := s.Long(activity + ".interval.seconds")
	if seconds < 0 || !s.Bool(activity+".enabled") {
		return 0
	}
	return max(keydef.Millis(min(seconds, 1<<40)*1000), 100*time.Millisecond)
}

// Timeout returns admin.timeout.ms.
func (s *Settings) Timeout() time.Duration { return keydef.Millis(s.Long("admin.timeout.ms")) }

func (s *Settings) selects(filter, name string) bool {
	return s.patterns[filter].MatchString(name) && !s.patterns[filter+".exclude"].MatchString(name)
}

// CopiesGroup reports whether a group's offsets are translated.
func (s *Settings) CopiesGroup(group string) bool { return s.selects("groups", group) }

// CopiesProperty reports whether a topic property is copied.
func (s *Settings) CopiesProperty(name string) bool {
	return !s.patterns["config.properties.exclude"].MatchString(name)
}

// CopiesTopic reports whether a source topic is copied.
func (s *Settings) CopiesTopic(topic string) bool {
	implied := s.IsHeartbeats(topic) && s.Bool("heartbeats.replication.enabled") && s.CheckLimit(topic) == nil
	return (implied || s.selects("topics", topic)) && !s.isInternal(topic) && !s.CameThrough(s.TargetAlias, topic)
}

// CheckLimit returns an error if a source topic or its copy is outside the connector's topic limit.
func (s *Settings) CheckLimit(topic string) error {
	return cmp.Or(s.Limit.Check(topic), s.Limit.Check(s.Remote(topic)))
}

func (s *Settings) isInternal(topic string) bool {
	return strings.HasPrefix(topic, "__") || strings.HasPrefix(topic, ".") ||
		strings.HasPrefix(topic, "mm2") && strings.HasSuffix(topic, s.internalName("")) ||
		strings.HasSuffix(topic, s.internalName("", "checkpoints"))
}

func (s *Settings) isPrefixed(topic string) bool {
	return !s.identity || strings.HasSuffix(topic, Heartbeats)
}

// chain returns the aliases in a topic's name, followed by its original name.
func (s *Settings) chain(topic string) []string {
	if !s.isPrefixed(topic) || s.separator == "" {
		return []string{topic}
	}
	return strings.Split(topic, s.separator)
}

// CameThrough reports whether a topic's name shows that it was copied from the cluster with an alias.
func (s *Settings) CameThrough(alias, topic string) bool {
	chain := s.chain(topic)
	return slices.Contains(chain[:len(chain)-1], alias)
}

// IsHeartbeats reports whether a topic is the heartbeats topic or a copy of one.
func (s *Settings) IsHeartbeats(topic string) bool {
	chain := s.chain(topic)
	return chain[len(chain)-1] == Heartbeats
}

// Remote returns the name of a source topic's copy.
func (s *Settings) Remote(topic string) string {
	if !s.isPrefixed(topic) {
		return topic
	}
	return s.SourceAlias + s.separator + topic
}

// Original returns the source topic that the flow copies to a target topic, or "".
func (s *Settings) Original(remote string) string {
	topic, prefixed := remote, true
	if s.isPrefixed(remote) {
		topic, prefixed = strings.CutPrefix(remote, s.SourceAlias+s.separator)
	}
	if !prefixed || !s.CopiesTopic(topic) {
		return ""
	}
	return topic
}

func (s *Settings) internalName(parts ...string) string {
	return strings.Join(append(parts, "internal"), s.internal)
}

// CheckpointsTopic returns the name of the checkpoints topic, which is at the target.
func (s *Settings) CheckpointsTopic() string { return s.internalName(s.SourceAlias, "checkpoints") }

// SyncsTopic returns the name of the offset-syncs topic.
func (s *Settings) SyncsTopic() string {
	if s.syncsSide() == Target {
		return s.internalName("mm2-offset-syncs", s.SourceAlias)
	}
	return s.internalName("mm2-offset-syncs", s.TargetAlias)
}

func (s *Settings) syncsSide() Side { return Side(s.String(locationSetting)) }
