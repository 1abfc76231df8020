package sink

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/objects/joda"
)

// NoEffect is the description of a setting that is only accepted.
const NoEffect = "Accepted for compatibility. It has no effect."

// Supported accepts the strings in values. The strings in jarOnly need the Java class.
func Supported(values []string, jarOnly ...string) configdef.Validator {
	oneOf := configdef.OneOf(values...)
	return configdef.Lambda(func(name string, value any) error {
		if text, _ := value.(string); slices.Contains(jarOnly, text) {
			return Unsupported(name, text)
		}
		return oneOf.Validate(name, value)
	}, oneOf.String())
}

// Classes accepts null and the classes whose names are prefix and one of names. Any other needs the Java class.
func Classes(prefix string, names ...string) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		class, given := value.(configdef.Class)
		if short, ok := strings.CutPrefix(string(class), prefix); !given || ok && slices.Contains(names, short) {
			return nil
		}
		return Unsupported(name, string(class))
	}, prefix+" followed by "+strings.Join(names, ", "))
}

// Unsupported returns the error of a value that needs the Java class.
func Unsupported(name, value string) *configdef.Error {
	return configdef.NotBuilt(configdef.ErrorOn(name, "%s: Troupe does not support %s", name, value))
}

// Text accepts null, the empty string and the strings for which check returns nil.
func Text(valid string, check func(text string) error) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		if text, _ := value.(string); text != "" {
			if err := check(text); err != nil {
				return configdef.InvalidValue(name, text, err.Error())
			}
		}
		return nil
	}, valid)
}

// Zone accepts null, the empty string and time zones.
func Zone() configdef.Validator {
	return Text("an IANA id or an offset", func(id string) error {
		_, err := joda.LoadZone(id)
		return err
	})
}
