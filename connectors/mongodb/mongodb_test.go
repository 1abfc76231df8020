package mongodb_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mongodb"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/golden"
	"github.com/troupeio/troupe/internal/testrig/mongogolden"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
)

func TestMain(m *testing.M) { os.Exit(dbtest.Main(m)) }

const sink, source, debezium = mongotest.Sink, mongotest.Source, mongotest.Debezium

// shortNames name the subtests and the recordings.
var shortNames = map[string]string{sink: "sink", source: "source", debezium: "debezium"}

func plugin(class string) connectors.Plugin {
	all := mongodb.Plugins()
	return all[slices.IndexFunc(all, func(p connectors.Plugin) bool { return p.Class == class })]
}

// withURI returns the smallest configuration for each class.
func withURI(uri string) map[string]string {
	return map[string]string{"connection.uri": uri, "mongodb.connection.string": uri, "database": "d",
		"topic.prefix": "p"}
}

func TestRecordedSettings(t *testing.T) {
	type setting struct {
		Name    string
		Default *string
	}
	// The worker defines the first three. The others have no effect, or document their own defaults.
	exempt := []string{"topics", "topic.override.", "errors.", "timeseries.", "max.threads", "output.schema.",
		"custom.sanitize.", "server.selection."}
	for class, name := range shortNames {
		def := plugin(class).Def()
		v, err := def.Parse(withURI("mongodb://127.0.0.1:1"))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range mongogolden.Read[setting](t, name+"-settings.jsonl") {
			switch k := def.Key(s.Name); {
			case v.Given(s.Name),
				slices.ContainsFunc(exempt, func(part string) bool { return strings.Contains(s.Name, part) }):
			case k == nil:
				t.Errorf("%s lacks %s", name, s.Name)
			case golden.Compact(configdef.ConvertToString(v.Raw(s.Name), k.Type)) != golden.Compact(s.Default):
				t.Errorf("%s: %s is %v, want %s", name, s.Name, v.Raw(s.Name), golden.Compact(s.Default))
			}
		}
	}
}

func TestSettingsThatNeedTheJar(t *testing.T) {
	for class, settings := range map[string][]string{
		sink: {"timeseries.timefield=t", "document.id.strategy=my.Own", "post.processor.chain=my.Own",
			"topic.override.a.b.writemodel.strategy=my.Own", "csfle.enabled=true",
			"connection.uri=mongodb://127.0.0.1:1/?authMechanism=MONGODB-AWS"},
		source: {"output.schema.infer.value=true", "topic.mapper=my.Own",
			`output.schema.value={"type":"record","name":"a","fields":[{"name":"a","type":["null","a"]}]}`},
		debezium: {"mongodb.hosts=rs0/127.0.0.1:1", "signal.data.collection=a.b", "provide.transaction.metadata=true",
			"signal.enabled.channels=kafka"},
	} {
		for _, setting := range append(settings, "") {
			p, config := plugin(class), withURI("mongodb://127.0.0.1:1")
			name, value, _ := strings.Cut(setting, "=")
			config[name] = value
			needs := p.Def().NotBuilt(config) != nil || p.Lacks != nil && p.Lacks(config) != nil
			if needs != (name != "") {
				t.Errorf("%s with %q needs the jar: %t", class, setting, needs)
			}
		}
	}
}

func TestConnectionStrings(t *testing.T) {
	confine.Apply(confine.NewPolicy([]string{t.TempDir()}, nil))
	defer confine.Apply(nil)
	outside := t.TempDir() + "/file"
	for class := range shortNames {
		p := plugin(class)
		for _, uri := range []string{"mongodb://u:secret/x@127.0.0.1", "mongodb://u:secret?x@127.0.0.1", "u:secret@h"} {
			if _, err := p.Def().Parse(withURI(uri)); err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: %v", uri, err)
			}
		}
		stores := withURI("mongodb://127.0.0.1:1")
		stores["connection.ssl.keystore"], stores["mongodb.ssl.truststore"] = outside, outside
		for _, config := range []map[string]string{stores, withURI("mongodb://127.0.0.1:1/?TLSCAFILE=" + outside)} {
			messages := p.NewConnector().(contract.OfflineValidator).ValidateOffline(config)
			if !strings.Contains(golden.Compact(messages), "outside the folders") {
				t.Errorf("%v is not confined: %v", config, messages)
			}
		}
		warnings := p.NewConnector().(contract.Warner).Warnings(withURI("mongodb://127.0.0.1:1/?w=1&socketTimeoutMS=5"))
		if len(warnings) != 1 || !strings.Contains(warnings[0], "socketTimeoutMS") {
			t.Errorf("the warnings are %q", warnings)
		}
	}
}
