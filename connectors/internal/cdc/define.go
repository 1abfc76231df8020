package cdc

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

// NoEffect is the documentation of a setting that is accepted only for compatibility.
const NoEffect = "Accepted for compatibility with Debezium. It has no effect."

// ReleaseSetting selects the release of Debezium whose schemas the connector writes.
const ReleaseSetting = "troupe.debezium.release"

// NewTablesSetting enables automatic snapshots of incomplete tables.
const NewTablesSetting = "troupe.snapshot.new.tables"

const high, medium, low = configdef.High, configdef.Medium, configdef.Low

// Define returns the shared settings with a database's own. An own key replaces the shared key of the same name.
func Define(d *Dialect, own ...configdef.Key) *configdef.Def {
	def := configdef.New(sharedKeys(d)...).SetClasses(keydef.AnyClass{})
	for _, k := range own {
		def.Redefine(k)
	}
	for _, k := range troupeKeys() {
		if def.Key(k.Name) == nil {
			def.Define(k)
		}
	}
	for _, prefix := range []string{"database.", "driver.", "internal.", "column.mask.", "column.truncate.", "signal.",
		"snapshot.select.statement.overrides.", "post.processors.", "openlineage.", "memory.management."} {
		def.TakePrefix(prefix)
	}
	return def.AddRule(requiredRule("topic.prefix", "database.hostname", "database.user")).AddRule(dependentRule).
		AddRule(Exclusive("table.include.list", "table.exclude.list")).
		AddRule(Exclusive("column.include.list", "column.exclude.list")).
		AddRule(Exclusive("database.include.list", "database.exclude.list"))
}

// Inert returns a setting that is accepted and has no effect.
func Inert(name string, t configdef.Type, def any, i configdef.Importance) configdef.Key {
	return keydef.Key(name, t, def, i, nil, NoEffect)
}

func fixedClass(name, class string) configdef.Key {
	return keydef.Key(name, configdef.ClassType, class, low, OnlyDefault(class), "Only the default is built in.")
}

// Group puts a database's own keys into a group, after the shared settings of that group.
func Group(name string, keys ...configdef.Key) []configdef.Key {
	return keydef.GroupFrom(100, name, keys...)
}

func requiredRule(names ...string) configdef.Rule {
	return func(v *configdef.Values) (found []*configdef.Error) {
		for _, name := range names {
			if v.String(name) == "" {
				found = append(found, configdef.ErrorOn(name, "The setting %s is required", name))
			}
		}
		return found
	}
}

func dependentRule(v *configdef.Values) (found []*configdef.Error) {
	const topic = "notification.sink.topic.name"
	if slices.Contains(v.List("notification.enabled.channels"), "sink") && v.String(topic) == "" {
		found = append(found, configdef.ErrorOn(topic, "The notification channel sink requires %s", topic))
	}
	// Debezium rejects this, so accepting it would close the way back to the jar.
	if !v.IsNull("max.queue.size") && v.Int("max.queue.size") <= v.Int("max.batch.size") {
		found = append(found, configdef.InvalidValue("max.queue.size", v.Raw("max.queue.size"),
			"it must be greater than max.batch.size"))
	}
	return found
}

// Exclusive returns a rule that rejects an exclude list if the include list is set.
func Exclusive(include, exclude string) configdef.Rule {
	return func(v *configdef.Values) []*configdef.Error {
		if keydef.TextOf(v.Raw(include)) == "" || keydef.TextOf(v.Raw(exclude)) == "" {
			return nil
		}
		return []*configdef.Error{configdef.ErrorOn(exclude, "Set either %s or %s, not both", include, exclude)}
	}
}

func notBuilt(name, value string) error {
	return keydef.NeedsJar(name, "Troupe's connector does not support %s=%s", name, value)
}

// OneOf accepts null and the accepted values, in any case. The refused values need Debezium's jar.
func OneOf(accepted []string, refused ...string) configdef.Validator {
	list := strings.Join(accepted, ", ")
	return keydef.Check("["+list+"]", func(name, text string) error {
		is := func(value string) bool { return strings.EqualFold(value, text) }
		switch {
		case slices.ContainsFunc(accepted, is):
			return nil
		case slices.ContainsFunc(refused, is):
			return notBuilt(name, text)
		}
		return configdef.InvalidValue(name, text, "use one of "+list)
	})
}

// OnlyDefault accepts null and the given values. Any other value needs Debezium's jar.
func OnlyDefault(values ...string) configdef.Validator {
	return keydef.Check("["+strings.Join(values, ", ")+"]", func(name, text string) error {
		if slices.Contains(values, text) {
			return nil
		}
		return notBuilt(name, text)
	})
}

// PatternList accepts regular expressions, separated by commas.
func PatternList() configdef.Validator {
	return keydef.Text("regular expressions", func(text string) error {
		_, err := ParsePatterns(text)
		return err
	})
}

func atLeast(n float64) configdef.Validator { return configdef.NullOr(configdef.AtLeast(n)) }

func onlyFalse() configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		if value == true {
			return notBuilt(name, "true")
		}
		return nil
	}, "[false]")
}

func topicPart() configdef.Validator {
	const doc = "letters, digits, '.', '_' and '-'"
	return keydef.Check(doc, func(name, text string) error {
		if strings.ContainsFunc(text, func(r rune) bool { return !inTopic(r) }) {
			return configdef.InvalidValue(name, text, "a topic name may contain only "+doc)
		}
		return nil
	})
}

// channels accepts the built-in channels. Any other needs the jar.
func channels(accepted ...string) configdef.Validator {
	return keydef.Check("["+strings.Join(accepted, ", ")+"]", func(name, text string) error {
		for _, channel := range configdef.SplitList(text) {
			if !slices.Contains(accepted, channel) {
				return notBuilt(name, channel)
			}
		}
		return nil
	})
}

func operations() configdef.Validator {
	return keydef.Check("[c, u, d, t, none]", func(name, text string) error {
		for _, op := range configdef.SplitList(text) {
			if text != "none" && !slices.Contains([]string{"r", "c", "u", "d", "t"}, op) {
				return configdef.InvalidValue(name, text, "list any of c, u, d and t, or write none alone")
			}
		}
		return nil
	})
}

func keyColumns() configdef.Validator {
	return keydef.Text("table:column,column;...", func(text string) error {
		_, err := parseKeyRules(text)
		return err
	})
}

func tags() configdef.Validator {
	form := regexp.MustCompile(`^[^=]+=[^=]+$`)
	return keydef.Check("name=value,...", func(name, text string) error {
		for _, tag := range configdef.SplitList(text) {
			if !form.MatchString(tag) {
				return configdef.InvalidValue(name, text, "write each tag as name=value")
			}
		}
		return nil
	})
}

func defaultTimeMode(d *Dialect) string {
	if d.Binlog {
		return timeModes[TimeAdaptiveMicros]
	}
	return timeModes[TimeAdaptive]
}

func timeValidator(d *Dialect) configdef.Validator {
	if d.Binlog { // TIME reaches 838 hours, which the adaptive mode's 32 bits cannot hold
		return OneOf(timeModes[TimeAdaptiveMicros:], "structured")
	}
	return OneOf(timeModes, "structured")
}

func snapshotValidator(d *Dialect) configdef.Validator {
	modes := []string{"initial", "always", "no_data", "initial_only", "when_needed", "configuration_based", "never",
		"schema_only"}
	if d.Binlog {
		modes = append(modes, "recovery", "schema_only_recovery")
	}
	return OneOf(modes, "custom")
}
