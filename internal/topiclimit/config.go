package topiclimit

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/commonconfig"
)

// The connector settings that hold a limit.
const (
	Setting     = "troupe.allowed.topics"
	RoleSetting = "troupe.allowed.topics.role"
)

// Every node that enforces limits has this label, and a limited connector requires it. Earlier releases ignore
// [Setting], but their leaders obey placement rules, so their nodes never get such a connector.
const (
	LabelKey   = "troupe.topic.limits"
	LabelValue = "true"
)

const requireSetting = "placement.require"

// Settings returns the names of the settings that [Limit.Apply] changes.
func Settings() []string { return []string{Setting, RoleSetting, requireSetting} }

// Of returns the limit in a connector's configuration.
func Of(config map[string]string) Limit {
	return Limit{Patterns: commonconfig.List(config[Setting]), Role: config[RoleSetting]}
}

// Apply returns a copy of config that has this limit in place of its own.
func (l Limit) Apply(config map[string]string) map[string]string {
	const label = LabelKey + "=" + LabelValue
	out := make(map[string]string, len(config))
	maps.Copy(out, config)
	set := func(name string, list ...string) {
		if out[name] = strings.Join(list, ","); out[name] == "" {
			delete(out, name)
		}
	}
	set(Setting, l.Patterns...)
	delete(out, RoleSetting)
	required := commonconfig.List(config[requireSetting])
	others := slices.DeleteFunc(slices.Clone(required), func(rule string) bool { return rule == label })
	if l.Active() {
		set(RoleSetting, l.Role)
		set(requireSetting, append(others, label)...)
	} else if len(others) < len(required) {
		set(requireSetting, others...)
	}
	return out
}

// Keep returns config as it replaces stored: with its own limit if it names one, and otherwise with the stored limit.
func Keep(stored, config map[string]string) map[string]string {
	own, old := Of(config), Of(stored)
	if old.Active() && (own.Patterns == nil || own.Role == "" && slices.Equal(own.Patterns, old.Patterns)) {
		return old.Apply(config)
	}
	return own.Apply(config)
}
