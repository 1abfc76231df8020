package kafkaprops

import (
	"cmp"
	"errors"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
)

// Type is a type of Kafka's ConfigDef, by its name there.
type Type string

// The types that client properties have.
const (
	Boolean  Type = "BOOLEAN"
	Int      Type = "INT"
	Short    Type = "SHORT"
	Long     Type = "LONG"
	Double   Type = "DOUBLE"
	String   Type = "STRING"
	List     Type = "LIST"
	Class    Type = "CLASS"
	Password Type = "PASSWORD"
)

var defTypes = map[Type]configdef.Type{Boolean: configdef.Boolean, Int: configdef.Int, Short: configdef.Short,
	Long: configdef.Long, Double: configdef.Double, String: configdef.String, List: configdef.List,
	Class: configdef.ClassType, Password: configdef.PasswordType}

// Def returns the type in package configdef.
func (t Type) Def() configdef.Type { return defTypes[t] }

// hidden stands for the value of a password, as Kafka prints it.
const hidden = configdef.Hidden

// ConfigError is a bad value of one property.
type ConfigError = configdef.Error

// value is a property's text, read by its type.
type value struct {
	text string   // trimmed
	set  bool     // written by the user, not the default
	null bool     // neither written nor a default
	n    int64    // Int, Short, Long
	f    float64  // Double
	b    bool     // Boolean
	list []string // List

	parsed any // the result of [configdef.ParseType], for validators
}

// shown is the value as a message may show it.
func (e *Entry) shown(text string) string {
	if e.Type == Password {
		return hidden
	}
	return text
}

// ParseType reads text as Kafka reads a value of the entry's type, and returns nil
// or the [*ConfigError] with Kafka's message. It doesn't look at the allowed values:
// Kafka Connect's validate endpoint doesn't either, for overrides.
func (e Entry) ParseType(text string) error {
	_, err := e.parse(text)
	if err != nil {
		return err
	}
	return nil
}

// Check reads text by the entry's type and applies Kafka's validator.
func (e Entry) Check(text string) error {
	v, err := e.parse(text)
	if err == nil && e.check != nil {
		err = e.check(&e, v)
	}
	if err != nil {
		return err
	}
	return nil
}

func (e *Entry) parse(text string) (value, *ConfigError) {
	v := value{text: strings.TrimSpace(text), set: true}
	var err error
	if v.parsed, err = configdef.ParseType(e.Name, v.text, e.Type.Def(), nil); err != nil {
		// v.text lacks Unicode spaces too, which Kafka does not trim. The error must show the text as it was written.
		_, written := configdef.ParseType(e.Name, text, e.Type.Def(), nil)
		return v, configError(cmp.Or(written, err))
	}
	v.n, _ = v.parsed.(int64)
	v.f, _ = v.parsed.(float64)
	v.b, _ = v.parsed.(bool)
	v.list, _ = v.parsed.([]string)
	return v, nil
}

// configError returns the error of a configdef function in its concrete type, or nil.
func configError(err error) *ConfigError {
	e, _ := errors.AsType[*ConfigError](err)
	return e
}

// fallback is the value that holds when the user wrote none.
func (e *Entry) fallback() value {
	if e.Null || e.Required {
		return value{null: true}
	}
	v, err := e.parse(e.Default)
	if err != nil {
		panic(err) // the table is wrong; a test parses every default
	}
	v.set = false
	return v
}

// check is one of Kafka's validators.
type check func(*Entry, value) *ConfigError

func checkWith(validator configdef.Validator) check {
	return func(e *Entry, v value) *ConfigError { return configError(validator.Validate(e.Name, v.parsed)) }
}

func atLeast(low float64) check          { return checkWith(configdef.AtLeast(low)) }
func between(low, high float64) check    { return checkWith(configdef.Between(low, high)) }
func oneOf(words ...string) check        { return checkWith(configdef.OneOf(words...)) }
func oneOfAnyCase(words ...string) check { return checkWith(configdef.OneOfAnyCase(words...)) }
func nonEmpty() check                    { return checkWith(configdef.NonEmpty()) }

// onlyOf is for Refused properties: words are all that we can honour, compared
// without case; what is the note that tells the user why.
func onlyOf(why string, words ...string) check {
	return func(e *Entry, v value) *ConfigError {
		for _, w := range words {
			if strings.EqualFold(v.text, w) {
				return nil
			}
		}
		return configdef.InvalidValue(e.Name, e.shown(v.text), why)
	}
}

const noClasses = "this worker runs no Java classes; remove the setting"
