package typed

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the same zones on every machine

	"github.com/troupeio/troupe/codec/configdef"
)

// Names of the settings.
const (
	separatorKey = "decimal.separator"
	zoneKey      = "timezone"
	nullsKey     = "null.values"
)

var formatKeys = map[kind]string{dateKind: "date.format", timeKind: "time.format", timestampKind: "timestamp.format"}

// Forms are the settings that say how values are written. The zero value is not usable.
type Forms struct {
	separator rune // of decimals; 0: not said
	nulls     []string
	zone      *time.Location // of timestamps that name none
	formats   [timestampKind + 1]*pattern
}

// Keys declares the settings.
func Keys() []configdef.Key {
	format := func(k kind, example, otherwise string) configdef.Key {
		return configdef.Key{Name: formatKeys[k], Type: configdef.String, Importance: configdef.Medium,
			Validator: configdef.NullOr(configdef.Lambda(func(name string, value any) error {
				s, _ := value.(string)
				if _, err := newPattern(s, k); err != nil && s != "" {
					return configdef.InvalidValue(name, value, err.Error())
				}
				return nil
			}, "a pattern of Java's SimpleDateFormat")),
			Doc: "The format of values of type " + k.String() + ", such as " + example + ". " + otherwise}
	}
	return []configdef.Key{
		{Name: separatorKey, Type: configdef.String, Importance: configdef.Medium, Validator: configdef.NullOr(configdef.Lambda(
			func(name string, value any) error {
				if s, _ := value.(string); s != "" && s != "." && s != "," {
					return configdef.InvalidValue(name, value, "it is a point or a comma")
				}
				return nil
			}, "a point or a comma")),
			Doc: "The decimal separator. The other character may then separate groups of three digits. If not " +
				"set, it is inferred from each number, and an ambiguous number such as 1,234 is an error."},
		format(dateKind, "dd/MM/yyyy", "Not set: any unambiguous format, such as 2023-11-14 and 14.11.2023."),
		format(timeKind, "HH.mm", "Not set: common formats, such as 22:13:20."),
		format(timestampKind, "dd/MM/yyyy HH:mm", "Not set: any unambiguous format, such as 2023-11-14T22:13:20.5+01:00 and 2023-11-14 22:13."),
		{Name: zoneKey, Type: configdef.String, Default: "UTC", Importance: configdef.Medium,
			Validator: configdef.Lambda(func(name string, value any) error {
				s, _ := value.(string)
				if _, err := zoneOf(s); err != nil {
					return configdef.InvalidValue(name, value, err.Error())
				}
				return nil
			}, "a time zone"),
			Doc: "The time zone of timestamps without a zone, such as Europe/Paris or +01:00."},
		{Name: nullsKey, Type: configdef.List, Default: "", Importance: configdef.Medium,
			Doc: "Strings that are read as null, such as NULL, NA, N/A, \\N."},
	}
}

// String returns the word for a kind that has formats.
func (k kind) String() string { return strings.TrimSuffix(formatKeys[k], ".format") }

// NewForms takes the settings of [Keys] from the values of a definition that has them.
func NewForms(v *configdef.Values) (*Forms, error) {
	f := &Forms{nulls: slices.DeleteFunc(v.List(nullsKey), func(s string) bool { return s == "" })}
	if s := v.String(separatorKey); s != "" {
		f.separator = rune(s[0])
	}
	var err error
	for k, key := range formatKeys {
		if text := v.String(key); text != "" {
			if f.formats[k], err = newPattern(text, k); err != nil {
				return nil, err
			}
			f.formats[k].setting = strconv.Quote(key)
		}
	}
	f.zone, err = zoneOf(v.String(zoneKey))
	return f, err
}

var errZone = errors.New("it is no time zone; Europe/Paris and +01:00 are")

func zoneOf(text string) (*time.Location, error) {
	var m moment
	if c := (cursor{text}); text != "" && c.zone(&m) && c.rest == "" && m.hasZone {
		if m.offset == 0 {
			return time.UTC, nil
		}
		return time.FixedZone(text, m.offset), nil
	}
	switch text {
	case "", "Local", "EST", "MST", "HST": // Go's own, and offsets that look like zones with summer time
		return nil, errZone
	}
	zone, err := time.LoadLocation(text)
	if err != nil {
		return nil, errZone
	}
	return zone, nil
}

// AreColumns accepts what [Columns] reads.
var AreColumns = configdef.NullOr(configdef.Lambda(func(name string, value any) error {
	s, _ := value.(string)
	if _, err := Columns(s); err != nil {
		return configdef.InvalidValue(name, value, err.Error())
	}
	return nil
}, "name:type, ..."))
