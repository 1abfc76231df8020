package connectconfig

import (
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
)

// Settings that bound what a connector moves. They take effect in running tasks.
const (
	ThrottleRecords = "throttle.records.per.second"
	ThrottleBytes   = "throttle.bytes.per.second"
)

// ThrottleDef declares the settings that bound what any connector moves.
func ThrottleDef() *configdef.Def {
	return configdef.New(
		configdef.Key{Name: ThrottleRecords, Type: configdef.Long, Importance: configdef.Low, Validator: configdef.NullOr(configdef.AtLeast(1)),
			Group: "Troupe", Order: 1, Width: configdef.WidthShort, DisplayName: "Records per second",
			Doc: "The maximum number of records per second that the connector reads, divided equally among its " +
				"tasks. A change takes effect without a restart. By default there is no limit."},
		configdef.Key{Name: ThrottleBytes, Type: configdef.Long, Importance: configdef.Low, Validator: configdef.NullOr(configdef.AtLeast(1)),
			Group: "Troupe", Order: 2, Width: configdef.WidthShort, DisplayName: "Bytes per second",
			Doc: "The maximum number of key and value bytes per second that the connector reads, divided " +
				"equally among its tasks. A change takes effect without a restart. By default there is no " +
				"limit."},
	)
}

// Limits are what a connector may read in a second; 0: as much as it can.
type Limits struct{ Records, Bytes float64 }

// LimitsOf reads them from a configuration that was validated.
func LimitsOf(config map[string]string) Limits {
	read := func(name string) float64 {
		n, err := strconv.ParseInt(strings.TrimSpace(config[name]), 10, 64)
		if err != nil || n < 1 {
			return 0
		}
		return float64(n)
	}
	return Limits{read(ThrottleRecords), read(ThrottleBytes)}
}

// LiveOnly reports whether two configurations differ, and in nothing but settings that running
// tasks take over.
func LiveOnly(old, now map[string]string) bool {
	differs := false
	for _, pair := range [...][2]map[string]string{{old, now}, {now, old}} {
		for name, value := range pair[0] {
			other, ok := pair[1][name]
			if ok && other == value {
				continue
			}
			// What a config provider has is known to those who begin.
			if name != ThrottleRecords && name != ThrottleBytes || strings.Contains(value, "${") {
				return false
			}
			differs = true
		}
	}
	return differs
}

// WithoutLive takes settings that running tasks take over out of a task's configuration, where
// connectors that copy their own leave them: a task does not start anew for them.
func WithoutLive(task map[string]string) {
	delete(task, ThrottleRecords)
	delete(task, ThrottleBytes)
}
