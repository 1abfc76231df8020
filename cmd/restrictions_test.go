package cmd

import (
	"log/slog"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// catalogWith returns the catalog of a standalone worker with the built-in plugins and these settings.
func catalogWith(t *testing.T, settings map[string]string) *plugins.Catalog {
	t.Helper()
	t.Cleanup(func() { confine.Apply(nil) })
	reg, err := connectors.NewRegistry(Plugins())
	if err != nil {
		t.Fatal(err)
	}
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	props := map[string]string{"key.converter": converter, "value.converter": converter, "offset.storage.file.filename": "x"}
	maps.Copy(props, settings)
	s, resolver, problems := workerconfig.Load(t.Context(), workerconfig.Standalone, props, reg, slog.New(slog.DiscardHandler))
	if problems != nil {
		t.Fatal(problems)
	}
	return &plugins.Catalog{Registry: reg, Resolver: resolver, Props: s.Props, Policy: s.Policy, Standalone: true,
		Worker: connectconfig.Worker{KeyConverter: converter, ValueConverter: converter, HeaderConverter: converter}}
}

// using returns a configuration that uses a plugin, and the prefix of the plugin's settings in it.
func using(p *connectors.Plugin) (config map[string]string, prefix string) {
	config = map[string]string{"name": "c", "connector.class": "FileStreamSource", "topic": "t"}
	switch p.Kind {
	case connectors.SourceKind, connectors.SinkKind:
		config["connector.class"] = p.Class
	case connectors.TransformationKind:
		config["transforms"], config["transforms.x.type"], prefix = "x", p.Class, "transforms.x."
	case connectors.PredicateKind:
		config["predicates"], config["predicates.x.type"], prefix = "x", p.Class, "predicates.x."
	case connectors.ConverterKind:
		config["value.converter"], prefix = p.Class, "value.converter."
	case connectors.HeaderConverterKind:
		config["header.converter"], prefix = p.Class, "header.converter."
	}
	return config, prefix
}

// refusal returns the reason why a configuration cannot be stored, or "".
func refusal(t *testing.T, c *plugins.Catalog, config map[string]string) string {
	if _, err := c.CheckHere(t.Context(), configdef.Nullable(config)); err != nil {
		return err.Error()
	}
	return ""
}

const outsideFolders = "outside the folders that connectors may"

// notOpened are settings that look like paths, but name no file that a built-in plugin opens.
var notOpened = []string{
	"topics.dir", "partitioner.max.open.files", "partition.field.format.path", // of objects in a bucket
	"kerberos.keytab.path",           // needs the jar
	"offset-syncs.topic.location",    // a cluster
	"routing.type.record.value.path", // of a field
}

// TestEveryPathSettingIsConfined tries each setting whose name suggests a path, so it fails for a new one that
// worker.Refusals does not know.
func TestEveryPathSettingIsConfined(t *testing.T) {
	allowed, private := t.TempDir(), filepath.Join(t.TempDir(), "file")
	c := catalogWith(t, map[string]string{confine.PathsSetting: allowed})
	pathLike := regexp.MustCompile(`(?i)(^|[._])(file|filename|files|dir|directory|folder|path|paths|location|keytab)$`)
	tried := 0
	try := func(config map[string]string, setting, value string) {
		tried++
		config = maps.Clone(config)
		config[setting] = strings.ReplaceAll(value, "PATH", private)
		if why := refusal(t, c, config); !strings.Contains(why, setting+": "+private+" is "+outsideFolders) {
			t.Errorf("%v is not confined: %s", config, why)
		}
		config[setting] = strings.ReplaceAll(value, "PATH", filepath.Join(allowed, "file"))
		if why := refusal(t, c, config); strings.Contains(why, outsideFolders) {
			t.Errorf("%v is refused: %s", config, why)
		}
	}
	for _, p := range c.Registry.All() {
		if p.Def == nil {
			continue
		}
		config, prefix := using(p)
		for _, name := range p.Def().Names() {
			if pathLike.MatchString(name) && !slices.Contains(notOpened, name) {
				try(config, prefix+name, "PATH")
			}
		}
	}
	try(map[string]string{"name": "c", "connector.class": "MirrorSource"}, "source.cluster.ssl.keystore.location", "PATH")
	source := map[string]string{"name": "c", "connector.class": "FileStreamSource", "topic": "t"}
	for _, kind := range []kafkaprops.Kind{kafkaprops.Producer, kafkaprops.Consumer, kafkaprops.Admin} {
		prefix := kafkaprops.OverridePrefix(kind)
		for _, e := range kafkaprops.Entries(kind) {
			if pathLike.MatchString(e.Name) && e.Check(private) == nil {
				try(source, prefix+e.Name, "PATH")
			}
		}
		try(source, prefix+"sasl.oauthbearer.token.endpoint.url", " FILE:PATH")
		for _, option := range []string{"keyTab", "ssl.truststore.location", "ssl.keystore.location",
			"oauth.ssl.truststore.location", "oauth.access.token.location", "oauth.client.assertion.location"} {
			try(source, prefix+"sasl.jaas.config", `a.Module required `+option+`="PATH";`)
		}
	}
	if tried < 40 {
		t.Errorf("only %d settings were tried", tried)
	}

	// Clients are also built from stored configurations that were never validated here.
	stored := map[string]string{"admin.override.ssl.truststore.location": private}
	err := kafkaprops.Validate(kafkaprops.Admin, kafkaprops.AdminProps(c.Props, stored, "id"))
	if err == nil || !strings.Contains(err.Error(), outsideFolders) {
		t.Errorf("an admin client: %v", err)
	}
}

func TestDeniedPluginsFailValidation(t *testing.T) {
	denied := []string{"troupe.probe.ProbeSinkConnector", "org.apache.kafka.connect.transforms.MaskField$Value",
		"org.apache.kafka.connect.json.JsonConverter", "org.apache.kafka.connect.transforms.predicates.HasHeaderKey"}
	all := catalogWith(t, nil).Registry.All()
	c := catalogWith(t, map[string]string{"plugin.deny": "troupe.probe.*, MaskField, JsonConverter, HasHeaderKey"})
	for _, p := range all {
		if !slices.Contains(denied, p.Class) {
			continue
		}
		config, _ := using(p)
		if why := refusal(t, c, config); !strings.Contains(why, p.Class+" is denied by the worker's plugin.deny") {
			t.Errorf("%v: %s", config, why)
		}
	}
	unused := map[string]string{"name": "c", "connector.class": "FileStreamSource", "topic": "t", "transforms.x.type": denied[1]}
	if why := refusal(t, c, unused); why != "" {
		t.Errorf("a transform that is not in the chain: %s", why)
	}
}
