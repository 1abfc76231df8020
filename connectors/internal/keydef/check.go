package keydef

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
)

// TextOf returns a parsed STRING, CLASS or LIST as text.
func TextOf(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case configdef.Class:
		return string(v)
	case []string:
		return strings.Join(v, ",")
	}
	return ""
}

// Check returns a validator that accepts null and empty values, and gives check the [TextOf] any other. valid
// describes the accepted values for the documentation.
func Check(valid string, check func(name, text string) error) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		if text := TextOf(value); text != "" {
			return check(name, text)
		}
		return nil
	}, valid)
}

// Text is [Check] for a function whose error is only the reason. The message quotes the value, so it must not be
// used for a secret.
func Text(valid string, check func(text string) error) configdef.Validator {
	return Check(valid, func(name, text string) error {
		if err := check(text); err != nil {
			return configdef.InvalidValue(name, text, err.Error())
		}
		return nil
	})
}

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

// Unsupported returns the error of a value or a feature that needs the Java class.
func Unsupported(name, value string) *configdef.Error {
	return NeedsJar(name, "%s: Troupe does not support %s", name, value)
}

// NeedsJar is [Unsupported] with a message of the caller's, which must name the setting.
func NeedsJar(name, format string, args ...any) *configdef.Error {
	return configdef.NotBuilt(configdef.ErrorOn(name, format, args...))
}

// ErrorOnEach returns the same error for several settings.
func ErrorOnEach(message string, names ...string) []*configdef.Error {
	var errs []*configdef.Error
	for _, name := range names {
		errs = append(errs, configdef.ErrorOn(name, "%s", message))
	}
	return errs
}
