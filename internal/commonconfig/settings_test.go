package commonconfig_test

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/connectors/converters"
	"github.com/troupeio/troupe/connectors/file"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// sample returns a valid value of a setting that differs from its default, and reports whether the setting accepts it
// in upper case too.
func sample(key *configdef.Key) (text string, anyCase bool) {
	switch key.Type {
	case configdef.Boolean:
		if key.Default == true {
			return "false", true
		}
		return "true", true
	case configdef.Short, configdef.Int, configdef.Long, configdef.Double:
		return "7", false
	case configdef.List:
		return "a,b", false
	}
	accepts := func(text string) bool { return key.Validator == nil || key.Validator.Validate(key.Name, text) == nil }
	if accepts("word") {
		return "word", false
	}
	for _, word := range regexp.MustCompile(`\w+`).FindAllString(strings.ToLower(key.Validator.String()), -1) {
		if word != key.Default && accepts(word) {
			return word, accepts(strings.ToUpper(word))
		}
	}
	return "", false
}

func padded(text string) []string {
	return []string{text + " ", " " + text, "\t " + strings.ReplaceAll(text, ",", " , ") + " \r\n"}
}

// selectsPlugin reports whether the registry reads a setting. Settings has no field for those.
func selectsPlugin(key *configdef.Key) bool {
	return key.Type == configdef.ClassType || key.Name == "connector.class" ||
		strings.HasSuffix(key.Name, ".plugin.version")
}

// TestEverySpellingHasTheSameEffect fails for a new setting of the definition until Parse reads it.
func TestEverySpellingHasTheSameEffect(t *testing.T) {
	for _, key := range commonconfig.Definition().Keys() {
		if selectsPlugin(key) {
			continue // see TestPluginSettingsWithSpaces
		}
		t.Run(key.Name, func(t *testing.T) {
			text, anyCase := sample(key)
			want := commonconfig.Parse(map[string]string{key.Name: text})
			// The name comes from the request, and only validation acts on exactly.once.support.
			parsed := key.Name != "name" && key.Name != "exactly.once.support"
			if text == "" || parsed && reflect.DeepEqual(want, commonconfig.Parse(nil)) {
				t.Fatalf("the value %q has no effect", text)
			}
			spellings := padded(text)
			if anyCase {
				spellings = append(spellings, strings.ToUpper(text), " "+strings.ToUpper(text[:1])+text[1:]+" ")
			}
			for _, spelling := range spellings {
				config := map[string]string{key.Name: spelling}
				if _, err := configdef.New(*key).Parse(config); err != nil {
					t.Errorf("the definition refuses %q: %v", spelling, err)
				}
				if err := commonconfig.Check(config, key.Name); err != nil {
					t.Errorf("Check refuses %q: %v", spelling, err)
				}
				if got := commonconfig.Parse(config); !reflect.DeepEqual(got, want) {
					t.Errorf("%q gives %+v, want %+v", spelling, got, want)
				}
			}
		})
	}
}

// TestPluginSettingsWithSpaces: validation refuses a class or version with spaces, as Kafka Connect does for classes,
// or the registry finds the same plugins as without them.
func TestPluginSettingsWithSpaces(t *testing.T) {
	registry, err := connectors.NewRegistry(file.Plugins(), converters.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	run := func(name, text string) (valid bool, plugins []*connectors.Plugin) {
		config := map[string]string{"name": "n", "connector.class": "FileStreamSink", "topics": "t",
			"key.converter": converter, "value.converter": converter, "header.converter": converter}
		config[name] = text
		infos, err := connectconfig.Validate(connectconfig.Request{Config: configdef.Nullable(config),
			Plugins: connectconfig.FromRegistry(registry)})
		for _, choice := range connectors.Choices(config) {
			plugin, _ := registry.Choose(choice)
			plugins = append(plugins, plugin)
		}
		return err == nil && infos.ErrorCount == 0, plugins
	}
	sink, _ := registry.Connector("FileStreamSink")
	for _, key := range commonconfig.Definition().Keys() {
		if !selectsPlugin(key) {
			continue
		}
		text := sink.Version
		if key.Type == configdef.ClassType {
			text = converter
		} else if key.Name == "connector.class" {
			text = sink.Class
		}
		valid, want := run(key.Name, text)
		if !valid {
			t.Fatalf("%s=%s is refused", key.Name, text)
		}
		for _, spelling := range padded(text) {
			if valid, got := run(key.Name, spelling); valid && !reflect.DeepEqual(got, want) {
				t.Errorf("%s=%q is valid and selects other plugins", key.Name, spelling)
			}
		}
	}
}

func TestUnreadableValuesGiveTheDefaults(t *testing.T) {
	for _, key := range commonconfig.Definition().Keys() {
		unreadable := []string{"", " "}
		if key.Type != configdef.String && key.Type != configdef.List && key.Type != configdef.ClassType {
			unreadable = append(unreadable, "${file:/etc/x:y}")
		}
		for _, text := range unreadable {
			config := map[string]string{key.Name: text}
			if got := commonconfig.Parse(config); !reflect.DeepEqual(got, commonconfig.Parse(nil)) {
				t.Errorf("%s=%q gives %+v", key.Name, text, got)
			}
			err := commonconfig.Check(config, key.Name)
			if blank := len(text) < 2; blank != (err == nil) || !blank && !strings.Contains(err.Error(), key.Name) {
				t.Errorf("Check of %s=%q returns %v", key.Name, text, err)
			}
		}
	}
}

func TestValuesThatValidationRefuses(t *testing.T) {
	config := map[string]string{"topics": "a,,b, a,c\u00a0", "errors.tolerance": "ALL", "tasks.max": "0",
		commonconfig.ThrottleBytes: "-1", "config.action.reload": "NONE"}
	s := commonconfig.Parse(config)
	if strings.Join(s.Topics, " ") != "a b c" || s.Errors.TolerateAll || s.TasksMax != 1 || s.BytesPerSecond != 0 ||
		s.Reload {
		t.Errorf("got %+v", s)
	}
	const want = "Invalid value 0 for configuration tasks.max: Value must be at least 1"
	if err := commonconfig.Check(config, commonconfig.TasksMax); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestConnectorOnlyLowersItsBuffer(t *testing.T) {
	for text, want := range map[string]int64{"": 100, "0": 100, "-1": 100, "40 ": 40, "500": 100} {
		if got := commonconfig.Parse(map[string]string{commonconfig.TaskBuffer: text}).Buffer(100); got != want {
			t.Errorf("%q gives %d, want %d", text, got, want)
		}
	}
}
