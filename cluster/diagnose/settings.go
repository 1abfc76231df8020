package diagnose

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/commonconfig"
)

// Settings of the dead letter queue.
const (
	queueTopic    = commonconfig.DeadLetterTopic
	queueReplicas = commonconfig.DeadLetterReplicas
)

// Parts of the names of settings that serve one purpose, the most likely first.
var (
	loginSettings    = []string{"password", "jaas", "user.info", "token", "secret", "user"}
	addressSettings  = []string{"url", "uri", "host", "servers", "endpoint"}
	tlsSettings      = []string{"ssl.", "tls", "url"}
	throttleSettings = []string{"throttle."}
)

// configuration answers the questions that depend only on a connector's settings.
type configuration struct {
	name, kind string
	values     map[string]string
}

func (f *Facts) config() configuration { return configuration{f.Name, f.Kind, f.Config} }

func (cfg configuration) setting(key string) string { return strings.TrimSpace(cfg.values[key]) }

// common returns the settings that every connector has.
func (cfg configuration) common() commonconfig.Settings { return commonconfig.Parse(cfg.values) }

// settingsWhere returns the sorted names of the settings that match.
func (cfg configuration) settingsWhere(match func(key, value string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(cfg.values)), func(key string) bool {
		return !match(key, cfg.values[key])
	})
}

// settingsLike returns the settings of a stage whose names contain one of parts. An empty stage means all.
func (cfg configuration) settingsLike(parts []string, stage string) []string {
	var out []string
	for _, part := range parts {
		out = append(out, cfg.settingsWhere(func(key, _ string) bool {
			return strings.Contains(key, part) && belongs(key, stage) && !slices.Contains(out, key)
		})...)
	}
	return out
}

// belongs reports whether a setting configures a stage.
func belongs(key, stage string) bool {
	client := strings.Contains(key, ".override.")
	switch stage {
	case "":
		return true
	case stageKafka, stageQueue:
		return client
	case stageConnector:
		return !client && !strings.Contains(key, ".converter.") && !strings.HasPrefix(key, "transforms.")
	}
	return strings.HasPrefix(key, stage+".")
}

// namedSettings returns the settings that a text refers to: by name, or by a path or reference that is their value.
func (cfg configuration) namedSettings(text string) []string {
	var out []string
	for _, lead := range []string{"(setting ", "for configuration ", "required configuration \""} {
		if _, rest, ok := strings.Cut(text, lead); ok {
			if end := strings.IndexAny(rest, " :)\""); end > 0 {
				out = append(out, rest[:end])
			}
		}
	}
	return append(out, cfg.settingsWhere(func(key, value string) bool {
		quoted := len(value) > 1 && strings.ContainsAny(value, `/\$`) && strings.Contains(text, value)
		return !slices.Contains(out, key) && (quoted || strings.Contains(key, ".") && mentions(text, key))
	})...)
}

// transformSettings returns the settings that decide what a transform does, including its predicate's.
func (cfg configuration) transformSettings(transform string) []string {
	predicate := "predicates." + cfg.setting(transform+".predicate") + "."
	options := cfg.settingsWhere(func(key, _ string) bool {
		return strings.HasPrefix(key, transform+".") && key != transform+".type" || strings.HasPrefix(key, predicate)
	})
	if len(options) == 0 {
		return []string{"transforms"}
	}
	return options
}
