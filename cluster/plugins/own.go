package plugins

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// ownErrors checks the settings that Kafka Connect does not have and no definition declares.
func ownErrors(config map[string]string) map[string]error {
	out := make(map[string]error)
	for name, allowed := range map[string][2]string{
		connectors.PreferSetting:         {"jar", "native"},
		commonconfig.DeadLetterPreview:   {"form", "text"},
		commonconfig.TapPreview:          {"form", "text"},
		commonconfig.DeadLetterTimestamp: {"auto", "record"},
	} {
		if v := strings.TrimSpace(config[name]); v != "" && !slices.Contains(allowed[:], strings.ToLower(v)) {
			out[name] = fmt.Errorf("Invalid value %s for configuration %s: it can be %s or %s", v, name, allowed[0],
				allowed[1])
		}
	}
	for _, name := range []string{commonconfig.VerifyInterval, commonconfig.TaskBuffer} {
		if err := commonconfig.Check(config, name); err != nil {
			out[name] = err
		}
	}
	if patterns := topiclimit.Of(config).Patterns; patterns != nil {
		if err := topiclimit.CheckPatterns(patterns); err != nil {
			out[topiclimit.Setting] = fmt.Errorf("Invalid value for configuration %s: %w", topiclimit.Setting, err)
		}
	}
	rules := commonconfig.Parse(config).Placement
	if _, _, err := placement.ParseRules(rules.Require, ""); err != nil {
		out["placement.require"] = err
	} else if _, _, err := placement.ParseRules(rules.Require, rules.Avoid); err != nil {
		out["placement.avoid"] = err
	}
	if w, ok := config["placement.weight"]; ok {
		if rules.Weight <= 0 {
			out["placement.weight"] = fmt.Errorf(
				"Invalid value %s for configuration placement.weight: it must be a number above 0", w)
		}
	}
	return out
}

// addOwnErrors adds an entry to a validation's result for each of Troupe's own settings that is invalid.
func addOwnErrors(infos *configdef.Infos, config map[string]string) {
	const group = "Troupe"
	errs := ownErrors(config)
	for _, name := range slices.Sorted(maps.Keys(errs)) {
		key := configdef.Key{Name: name, Type: configdef.String, Importance: configdef.Low, Group: group}
		infos.Configs = append(infos.Configs, configdef.Info{Definition: key.Info(""), Value: &configdef.ValueInfo{
			Name: name, Value: new(config[name]), RecommendedValues: []string{}, Errors: []string{errs[name].Error()},
			Visible: true}})
		infos.ErrorCount++
		if !slices.Contains(infos.Groups, group) {
			infos.Groups = append(infos.Groups, group)
		}
	}
}
