package connectconfig

import (
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// Settings that bound what a connector moves. They take effect in running tasks.
const (
	ThrottleRecords = commonconfig.ThrottleRecords
	ThrottleBytes   = commonconfig.ThrottleBytes
)

// ThrottleDef declares the settings that bound what any connector moves.
func ThrottleDef() *configdef.Def { return configdef.New(commonconfig.ThrottleKeys()...) }

// Limits are what a connector may read in a second; 0: as much as it can.
type Limits struct{ Records, Bytes float64 }

// LimitsOf reads them from a configuration that was validated.
func LimitsOf(config map[string]string) Limits {
	s := commonconfig.Parse(config)
	return Limits{float64(s.RecordsPerSecond), float64(s.BytesPerSecond)}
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
