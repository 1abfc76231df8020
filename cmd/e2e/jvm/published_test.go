package jvm

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// published is a plugin of Kafka Connect as its makers publish it.
type published struct {
	name    string   // as the table in docs/java-plugins.md has it
	fetch   []string // for scripts/fetch-plugin.sh; none where Maven Central lacks the plugin
	folder  string   // its folder or jar in the folder that publishedFolder names, then
	class   string
	kind    string
	version string
	setting string            // one that the plugin defines
	config  map[string]string // a usual one. Nobody listens at PORT
	refused string            // what the validation says while the server is away; "" if it is content
	away    string            // what the status says then; "" where the connector is not started
}

// publishedFolder names a folder with plugins that Maven Central lacks.
const publishedFolder = "TROUPE_PLUGIN_FOLDER"

// slow is how long a JVM may take for a question, on a machine that does much else.
const slow = 3 * time.Minute

// path returns a value for plugin.path with the plugin alone.
func (p published) path(t *testing.T) string {
	t.Helper()
	if len(p.fetch) > 0 {
		return harness.FetchPlugin(t, p.fetch...)
	}
	at := filepath.Join(os.Getenv(publishedFolder), p.folder)
	if _, err := os.Stat(at); err != nil || os.Getenv(publishedFolder) == "" {
		t.Skipf("Maven Central has no %s: unpack it as %s in a folder that %s names", p.name, p.folder, publishedFolder)
	}
	path := t.TempDir()
	if err := os.Symlink(at, filepath.Join(path, filepath.Base(at))); err != nil {
		t.Fatal(err)
	}
	return path
}

// publishedNamed returns the plugin of a row of the table.
func publishedNamed(t *testing.T, name string) published {
	t.Helper()
	for _, p := range publishedPlugins {
		if p.name == name {
			return p
		}
	}
	t.Fatalf("there is no plugin %s", name)
	return published{}
}

// TestPublished: Troupe finds, describes and validates each plugin, and says clearly when the
// plugin's server is away.
func TestPublished(t *testing.T) {
	tier.Proof(t)
	for _, p := range publishedPlugins {
		t.Run(p.name, func(t *testing.T) {
			path := p.path(t)
			addr := kafkatest.Shared(t).Addr()
			w := harness.StartWorker(t, harness.PluginProps(t, addr, path))
			p.isListed(w)
			if p.kind != "source" && p.kind != "sink" {
				return
			}
			if got := patiently(w, "GET", "/connector-plugins/"+p.class+"/config", nil); !strings.Contains(got, `"name":"`+p.setting+`"`) {
				t.Errorf("there is no setting %s: %s", p.setting, got)
			}
			config := map[string]string{"connector.class": p.class, "name": "it", "tasks.max": "1"}
			if p.kind == "sink" {
				config["topics"] = harness.Unique("published")
				harness.CreateTopic(t, addr, config["topics"], 1)
			}
			for k, v := range p.config {
				config[k] = strings.NewReplacer("PORT", strconv.Itoa(tcptest.FreePort(t)), "KAFKA", addr).Replace(v)
			}
			found := validationErrors(t, patiently(w, "PUT", "/connector-plugins/"+p.class+"/config/validate", config))
			if p.refused == "" && found != "" || !strings.Contains(found, p.refused) {
				t.Errorf("the validation says %q, want %q", found, p.refused)
			}
			if p.away != "" {
				w.Put("it", config)
				harness.EventuallyIn(t, slow, func() string {
					if s := w.Status("it"); !strings.Contains(s.Traces(), p.away) {
						return fmt.Sprintf("%s, and the status doesn't say %q: %s", s, p.away, s.Traces())
					}
					return ""
				})
			}
			w.Shutdown()
		})
	}
}

// patiently sends a request that must be answered with 200. It waits for as long as a JVM can
// take to start, and a plugin to give up a server.
func patiently(w *harness.Worker, method, path string, body any) string {
	w.T.Helper()
	status, text, err := w.TryFor(slow, method, path, body)
	if err != nil || status != 200 {
		w.T.Fatalf("%s %s answers %d: %s %v\n%s", method, path, status, text, err, harness.LogTail(w.Process))
	}
	return text
}

// isListed checks what GET /connector-plugins says of the plugin.
func (p published) isListed(w *harness.Worker) {
	w.T.Helper()
	harness.EventuallyIn(w.T, slow, func() string {
		var list []struct{ Class, Type, Version string }
		if err := json.Unmarshal([]byte(patiently(w, "GET", "/connector-plugins?connectorsOnly=false", nil)), &list); err != nil {
			return err.Error()
		}
		for _, l := range list {
			if l.Class == p.class && l.Type == p.kind {
				if l.Version != p.version {
					w.T.Errorf("%s has version %s, want %s", p.class, l.Version, p.version)
				}
				return ""
			}
		}
		return p.class + " is not listed"
	})
}

// validationErrors returns the settings that a validation finds fault with, and why.
func validationErrors(t *testing.T, answer string) string {
	t.Helper()
	var v struct {
		Configs []struct {
			Value struct {
				Name   string
				Errors []string
			}
		}
	}
	if err := json.Unmarshal([]byte(answer), &v); err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, c := range v.Configs {
		for _, e := range c.Value.Errors {
			out = append(out, c.Value.Name+": "+e)
		}
	}
	return strings.Join(out, "; ")
}
