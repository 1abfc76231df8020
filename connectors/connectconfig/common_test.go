package connectconfig

import (
	"slices"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/httpsink"
)

func TestCommonSettingsAreChecked(t *testing.T) {
	reg, err := connectors.NewRegistry(httpsink.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		setting, value string
		refused        bool
	}{
		{"errors.tolerance", "all ", false},
		{"errors.tolerance", "ALL", true}, // the connector defines this setting too, and accepts any value
		{"consumer.override.group.id", "mine ", false},
		{"consumer.override.group.id", "workers ", true},
	} {
		config := map[string]string{"name": "n", "connector.class": "HttpSink", "topics": "t", c.setting: c.value}
		infos, err := Validate(Request{Config: configdef.Nullable(config), Plugins: FromRegistry(reg), Policy: PolicyAll,
			Distributed: &Distributed{GroupID: "workers"}})
		if err != nil {
			t.Fatal(err)
		}
		refused := slices.ContainsFunc(infos.Configs, func(i configdef.Info) bool {
			return i.Value.Name == c.setting && len(i.Value.Errors) > 0
		})
		if refused != c.refused {
			t.Errorf("%s=%q: refused is %v", c.setting, c.value, refused)
		}
	}
}
