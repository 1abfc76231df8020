package cmd

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/connectconfig"
)

// formInput returns a user's input for a required field.
func formInput(class, setting string) string {
	switch {
	case setting == "connection.url" && strings.Contains(class, "Jdbc"):
		return "jdbc:postgresql://127.0.0.1:1/shop"
	case setting == "iceberg.tables":
		return "lake.shop"
	case strings.HasSuffix(setting, ".url"), setting == "iceberg.catalog.uri":
		return "http://127.0.0.1:1"
	case setting == "database.server.id":
		return "5400"
	case strings.HasSuffix(setting, ".cluster.bootstrap.servers"):
		return "127.0.0.1:1"
	case setting == "connection.uri", setting == "mongodb.connection.string":
		return "mongodb://127.0.0.1:1"
	case setting == "mode":
		return "bulk"
	case strings.Contains(setting, "history"):
		return "history"
	}
	return "shop"
}

// TestShortForms checks that each built-in connector has a form whose required fields suffice.
func TestShortForms(t *testing.T) {
	reg := builtInRegistry(t)
	catalog := &plugins.Catalog{Registry: reg, Worker: connectconfig.Worker{ValueConverter: "Json"}}
	for _, s := range catalog.Summaries(t.Context()) {
		if s.Type != "source" && s.Type != "sink" {
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			// These limits keep a template within 80 lines.
			if len(s.Form) == 0 || len(s.Form) > 14 || len(s.Suggested) > 20 {
				t.Fatalf("formOf in cluster/plugins returns %d fields and %d values", len(s.Form), len(s.Suggested))
			}
			checkFields(t, catalog, s)
			config := map[string]string{"name": "new", "connector.class": s.Class}
			for _, f := range s.Form {
				if f.Required {
					config[f.Name] = formInput(s.Class, f.Name)
				}
			}
			maps.Copy(config, s.Suggested)
			if got := plugins.ReviewOffline(t.Context(), reg, config); len(got.Errors)+len(got.Warnings) > 0 {
				t.Errorf("%v has %+v", config, got)
			}
		})
	}
}

func checkFields(t *testing.T, catalog *plugins.Catalog, s cluster.PluginSummary) {
	keys, err := catalog.Config(t.Context(), s.Class, "")
	if err != nil {
		t.Fatal(err)
	}
	effective := make(map[string]bool)
	for _, k := range keys.([]*configdef.KeyInfo) {
		effective[k.Name] = !slices.Contains(s.Inert, k.Name)
		if effective[k.Name] && strings.HasSuffix(k.Documentation, "as no effect.") {
			t.Errorf("%s is offered although it has no effect", k.Name)
		}
	}
	for _, f := range s.Form {
		// A definition omits the settings under a prefix, such as those of a Kafka client.
		if works, defined := effective[f.Name]; defined && !works || !strings.HasSuffix(f.Help, ".") {
			t.Errorf("the field %+v has no effect or no help", f)
		} else if pl, _ := catalog.Registry.Connector(s.Class); !defined && !pl.Def().Takes(f.Name) {
			t.Errorf("the field %s is not a setting", f.Name)
		}
	}
}
