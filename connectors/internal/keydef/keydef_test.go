package keydef_test

import (
	"math"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

func TestMillisKeepsTheSignAndDoesNotOverflow(t *testing.T) {
	const lifetime = 70 * 365 * 24 * time.Hour
	if got := keydef.Millis(-1500); got != -1500*time.Millisecond {
		t.Errorf("-1500 ms is %v", got)
	}
	if got := keydef.Millis(math.MaxInt64); got < lifetime || 4*got < got {
		t.Errorf("the largest value is %v", got)
	}
	if got := keydef.Millis(math.MinInt64); got > -lifetime || 4*got > got {
		t.Errorf("the smallest value is %v", got)
	}
}

func TestConnectorChecksAndCopiesItsConfiguration(t *testing.T) {
	c := &keydef.Connector{Def: func() *configdef.Def {
		return configdef.New(keydef.Key("codec", configdef.String, "none", configdef.Low,
			keydef.Supported([]string{"none", "gzip"}, "xz"), "The compression."))
	}}
	for codec, needsJar := range map[string]bool{"xz": true, "zip": false} {
		err := c.Start(t.Context(), nil, map[string]string{"codec": codec})
		if connectors.ClassOf(err) != connectors.Configuration || configdef.IsNotBuilt(err) != needsJar {
			t.Errorf("%s: %v", codec, err)
		}
	}
	if err := c.Start(t.Context(), nil, map[string]string{"codec": "gzip", "topics": "t"}); err != nil {
		t.Fatal(err)
	}
	configs, err := c.TaskConfigs(t.Context(), 2)
	if err != nil || len(configs) != 2 {
		t.Fatal(configs, err)
	}
	if configs[0]["codec"] = "changed"; configs[1]["codec"] != "gzip" || configs[1]["topics"] != "t" {
		t.Errorf("the second task has %v", configs[1])
	}
}
