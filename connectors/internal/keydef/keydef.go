// Package keydef is the kit with which the built-in connectors declare, check and read their settings.
package keydef

import (
	"math"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
)

// NoEffect is the description of a setting that is only accepted.
const NoEffect = "Accepted for compatibility. It has no effect."

// Key returns a setting. def is its default, as in [configdef.Key], and v may be nil.
func Key(name string, t configdef.Type, def any, i configdef.Importance, v configdef.Validator, doc string,
) configdef.Key {
	return configdef.Key{Name: name, Type: t, Default: def, Importance: i, Validator: v, Doc: doc}
}

// Group puts keys into a group and numbers them from 1. It modifies and returns keys.
func Group(name string, keys ...configdef.Key) []configdef.Key { return GroupFrom(1, name, keys...) }

// GroupFrom is [Group] with another first number.
func GroupFrom(first int, name string, keys ...configdef.Key) []configdef.Key {
	for i := range keys {
		keys[i].Group, keys[i].Order = name, first+i
	}
	return keys
}

// AnyClass is the class resolver of a definition whose classes are in the Java connector's jar. They are not plugins,
// so it accepts every name and leaves the check to validators.
type AnyClass struct{}

// ResolveClass returns name.
func (AnyClass) ResolveClass(name string) (string, bool) { return name, true }

// Millis converts a setting in milliseconds. It limits the result to about 73 years in either direction, so that
// neither it nor the sum of four results overflows.
func Millis(ms int64) time.Duration {
	const limit = math.MaxInt64 / 4 / int64(time.Millisecond)
	return time.Duration(min(max(ms, -limit), limit)) * time.Millisecond
}
