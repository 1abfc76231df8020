package compat

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// offers is what a build offers to programs that were written for it.
type offers struct {
	Plugins map[string]offeredPlugin `json:"plugins"`
	Routes  []string                 `json:"routes"`
	Metrics []string                 `json:"metrics"`
	Flags   []string                 `json:"flags"`
}

type offeredPlugin struct {
	Type     string         `json:"type"`
	Settings map[string]any `json:"settings"` // defaults by name; "" has the status of an answer that lists none
}

// writeOffersEnv names the commit as whose offers those of this build are written.
const writeOffersEnv = "TROUPE_WRITE_OFFERS"

// TestOffersOfReleasedBuilds holds this build to what released ones offered: plugins,
// their settings and defaults, REST routes, names of metrics, and flags.
func TestOffersOfReleasedBuilds(t *testing.T) {
	t.Parallel()
	now := offersNow(t)
	if commit := os.Getenv(writeOffersEnv); commit != "" {
		b, err := json.MarshalIndent(now, "", " ")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join("testdata/released", commit+".json"), append(b, '\n'), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob("testdata/released/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no released build is on record (%v)", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".json"), func(t *testing.T) {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var was offers
			decoder := json.NewDecoder(bytes.NewReader(b))
			decoder.DisallowUnknownFields() // nothing on record may go unchecked
			if err := decoder.Decode(&was); err != nil {
				t.Fatal(err)
			}
			if len(was.Plugins) < 50 || len(was.Routes) < 30 || len(was.Metrics) < 100 || len(was.Flags) < 5 {
				t.Fatalf("%s lists %d plugins, %d routes, %d metrics and %d flags", file, len(was.Plugins), len(was.Routes), len(was.Metrics), len(was.Flags))
			}
			for class, p := range was.Plugins {
				p.keptBy(t, class, now.Plugins[class])
			}
			for what, lists := range map[string][2][]string{"route": {was.Routes, now.Routes}, "metric": {was.Metrics, now.Metrics}, "flag": {was.Flags, now.Flags}} {
				for _, x := range lists[0] {
					if !slices.Contains(lists[1], x) {
						t.Errorf("there is no %s %s any more", what, x)
					}
				}
			}
		})
	}
}

func (was offeredPlugin) keptBy(t *testing.T, class string, now offeredPlugin) {
	t.Helper()
	if now.Type != was.Type {
		t.Errorf("the %s %s is now %q", was.Type, class, now.Type)
		return
	}
	for name, def := range was.Settings {
		got, ok := now.Settings[name]
		switch {
		case name == "": // it listed none, so there are none to lose
		case !ok:
			t.Errorf("%s has no setting %s any more", class, name)
		case !strings.HasSuffix(name, "plugin.version") && !reflect.DeepEqual(got, def):
			t.Errorf("the default of %s of %s was %v and is %v", name, class, def, got)
		}
	}
}

// offersNow asks `troupe dev` once a source and a sink have moved a record: then all
// metrics are there.
func offersNow(t *testing.T) offers {
	t.Helper()
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in.txt"), filepath.Join(dir, "out.txt")
	harness.AppendLines(t, in, "a")
	rest := tcptest.FreeAddr(t)
	args := []string{"dev", "--ephemeral", "--kafka", tcptest.FreeAddr(t), "--registry", "127.0.0.1:0", "--rest", rest}
	for name, config := range map[string]map[string]string{"source": harness.FileSource("source", in, "lines"), "sink": harness.FileSink("sink", out, "lines")} {
		b, err := json.Marshal(map[string]any{"name": name, "config": config})
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(dir, name+".json")
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, file)
	}
	w := &harness.Worker{Command: harness.RunTroupe(t, nil, args...), URL: "http://" + rest}
	w.WaitReady()
	harness.Eventually(t, func() string {
		metrics := w.Request(200, "GET", "/metrics", nil)
		for _, name := range []string{"source", "sink"} {
			if !strings.Contains(metrics, `kafka_connect_connector_task_offset_commit_success_percentage{connector="`+name+`",task="0"} 1`) {
				return "the " + name + " has committed no offset"
			}
		}
		return ""
	})
	return offers{
		Plugins: listPlugins(w),
		Routes:  listRoutes(w),
		Metrics: found(`(?m)^# TYPE (\S+)`, w.Request(200, "GET", "/metrics", nil)),
		Flags:   found(`\s(--[a-z][a-z-]+)`, harness.HelpText(t)),
	}
}

// found lists what a pattern's group matches, sorted, each once.
func found(pattern, text string) []string {
	var out []string
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// listPlugins returns all plugins with the defaults of their settings.
func listPlugins(w *harness.Worker) map[string]offeredPlugin {
	w.T.Helper()
	var list []struct{ Class, Type string }
	if err := json.Unmarshal([]byte(w.Request(200, "GET", "/connector-plugins?connectorsOnly=false", nil)), &list); err != nil {
		w.T.Fatal(err)
	}
	out := make(map[string]offeredPlugin)
	for _, p := range list {
		code, text, err := w.Try("GET", "/connector-plugins/"+p.Class+"/config", nil)
		if err != nil {
			w.T.Fatal(err)
		}
		settings := make(map[string]any)
		var defs []struct {
			Name    string
			Default any `json:"default_value"`
		}
		if code != 200 {
			settings[""] = code
		} else if err := json.Unmarshal([]byte(text), &defs); err != nil {
			w.T.Fatalf("settings of %s: %v in %.200s", p.Class, err, text)
		}
		for _, s := range defs {
			settings[s.Name] = s.Default
		}
		out[p.Class] = offeredPlugin{p.Type, settings}
	}
	return out
}

// listRoutes returns the routes in the worker's OpenAPI document.
func listRoutes(w *harness.Worker) []string {
	w.T.Helper()
	var out []string
	path := ""
	for l := range strings.Lines(w.Request(200, "GET", "/openapi.yaml", nil)) {
		if m := regexp.MustCompile(`^  (/\S*):\s*$`).FindStringSubmatch(l); m != nil {
			path = m[1]
		} else if m := regexp.MustCompile(`^    (get|put|post|patch|delete):`).FindStringSubmatch(l); m != nil && path != "" {
			out = append(out, strings.ToUpper(m[1])+" "+path)
		}
	}
	slices.Sort(out)
	return out
}
