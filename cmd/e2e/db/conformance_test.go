package db

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/probe"
)

// suites has the conformance suites of one connector, by the name of their configuration.
type suites map[string]connectortest.Suite

type waivers = map[connectortest.Check]string

// TestConformance runs the conformance suite on every connector of the program. It is not parallel, because one check
// measures the heap.
func TestConformance(t *testing.T) {
	registry, err := connectors.NewRegistry(cmd.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	all := fileSuites()
	maps.Copy(all, httpSuites())
	maps.Copy(all, icebergSuites())
	maps.Copy(all, mirrorSuites())
	maps.Copy(all, mongoSuites())
	maps.Copy(all, probeSuites())
	maps.Copy(all, objectStoreSuites())
	maps.Copy(all, databaseSuites())
	maps.Copy(all, searchSuites())
	for _, p := range registry.All() {
		if p.NewConnector == nil {
			continue
		}
		name := simpleName(p.Class)
		if len(all[name]) == 0 {
			t.Errorf("%s has no conformance suite", p.Class)
		}
		for _, variant := range slices.Sorted(maps.Keys(all[name])) {
			if strings.HasPrefix(p.Class, "io.aiven.connect.jdbc.") && variant != "SQLite" {
				continue // it shares its tasks with Confluent's class
			}
			suite := all[name][variant]
			if base := suite.Config; strings.HasPrefix(p.Class, "io.debezium.connector.jdbc.") {
				if !strings.HasPrefix(variant, "SQLite") {
					continue // likewise
				}
				suite.Config = func(t testing.TB) map[string]string {
					config := base(t)
					config["connection.username"] = config["connection.user"]
					delete(config, "connection.user")
					return config
				}
			}
			if suite.Plugin.Class == "" {
				suite.Plugin = *p
			}
			t.Run(p.Class+"/"+variant, suite.Run)
		}
	}
}

func simpleName(class string) string {
	return strings.TrimSuffix(class[strings.LastIndexByte(class, '.')+1:], "Connector")
}

// settings returns a configuration of keys and values in turn.
func settings(pairs ...string) map[string]string {
	config := make(map[string]string)
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return config
}

func fixedSettings(pairs ...string) func(testing.TB) map[string]string {
	return func(testing.TB) map[string]string { return settings(pairs...) }
}

// numbersIn returns the first group of each match of a pattern.
func numbersIn(t testing.TB, pattern string, text []byte) (numbers []int) {
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		n, err := strconv.Atoi(string(match[1]))
		if err != nil {
			t.Fatal(err)
		}
		numbers = append(numbers, n)
	}
	return numbers
}

func fileSuites() map[string]suites {
	missing := func(setting string) func(testing.TB) map[string]string {
		return func(t testing.TB) map[string]string {
			return settings(setting, filepath.Join(t.TempDir(), "no", "such"))
		}
	}
	// source reads the given files: the one file by its name, several by their directory.
	source := func(files ...string) connectortest.Suite {
		setting := "file"
		if len(files) > 1 {
			setting = "dir"
		}
		return connectortest.Suite{Records: 3 * len(files), Unreachable: missing(setting),
			Config: func(t testing.TB) map[string]string {
				paths := map[string]string{"dir": t.TempDir()}
				for i, text := range files {
					paths["file"] = filepath.Join(paths["dir"], fmt.Sprint(i))
					if err := os.WriteFile(paths["file"], []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				return settings("topic", "t", setting, paths[setting], "pattern", "*")
			}}
	}
	// bad is nil for a format that can hold every value.
	sinks := func(bad func() (*data.Schema, data.Value)) suites {
		out, waived := suites{}, waivers{connectortest.Outage: "It has no server; a missing directory is a wrong setting."}
		if bad == nil {
			waived[connectortest.BadRecords] = "Its format can hold every value."
		}
		for _, once := range []string{"false", "true"} {
			out["exactly.once="+once] = connectortest.Suite{BadValue: bad, Waivers: waived, MaxMemory: 4 << 20,
				Config: func(t testing.TB) map[string]string {
					return settings("file", filepath.Join(t.TempDir(), "out"), "exactly.once", once)
				},
				Written: func(t testing.TB, config map[string]string) []int {
					text, _ := os.ReadFile(config["file"]) // a missing file has no records
					return numbersIn(t, `text (\d+)`, text)
				}}
		}
		return out
	}
	const csv, jsonLines = "n,text\n1,\"two\nlines\"\n2,é\r\n3,c\n", "{\"n\":1}\n\n{\"n\":\"é\"}\r\n[3]\n"
	return map[string]suites{
		"FileStreamSource": {"file": source("a\né\r\nc\n")},
		"CsvSource":        {"file": source(csv), "dir": source(csv, "n,text\n4,d\n5,e\n6,f\n")},
		"JsonLinesSource":  {"file": source(jsonLines), "dir": source(jsonLines, "4\n5\n6\n")},
		"FileStreamSink":   sinks(nil),
		"CsvSink":          sinks(textForStruct),
		"JsonLinesSink":    sinks(nil),
	}
}

// textForStruct returns a value that does not fit its schema.
func textForStruct() (*data.Schema, data.Value) {
	return data.NewStructSchema().Field("id", data.Int64Schema).MustBuild(), data.OfString("seven")
}

// probeSuites uses a probe of its own, whose counters and output are the destination of the sinks.
func probeSuites() map[string]suites {
	const noSystem, anyValue, noRecords = "It uses no external system.", "It takes every value.", "It discards records."
	var printed bytes.Buffer
	p, runs := probe.New(&printed), 0
	generator := connectortest.Suite{Config: fixedSettings("topic", "t"), Records: 4,
		Waivers: waivers{connectortest.Outage: noSystem}}
	checker := connectortest.Suite{
		Waivers: waivers{connectortest.Outage: noSystem, connectortest.BadRecords: anyValue},
		Config: func(testing.TB) map[string]string {
			runs++
			printed.Reset()
			return settings("name", fmt.Sprint("run", runs))
		},
		Value: func(n int, _ string) (*data.Schema, data.Value) {
			number := data.OfInt64(int64(n))
			return nil, data.OfMap(data.NewStringMap("task", number, "seq", number, "seqno", number))
		}}
	counting, printing := checker, checker
	counting.Written = func(_ testing.TB, config map[string]string) []int {
		return slices.Collect(maps.Keys(p.Stats(config["name"]).Sources))
	}
	printing.Written = func(t testing.TB, _ map[string]string) []int {
		return numbersIn(t, `"seqno":(\d+).*"flushed":true`, printed.Bytes())
	}
	byName := map[string]connectortest.Suite{
		"ProbeSource": generator, "VerifiableSource": generator, "SchemaSource": generator,
		"ProbeSink": counting, "VerifiableSink": printing,
		"MockSource": {Config: fixedSettings(),
			Waivers: waivers{connectortest.Outage: noSystem, connectortest.Resume: "It returns no records."}},
		"MockSink": {Config: fixedSettings(), Waivers: waivers{connectortest.Outage: noSystem,
			connectortest.BadRecords: noRecords, connectortest.Commits: noRecords, connectortest.Revocation: noRecords,
			connectortest.Redelivery: noRecords}},
	}
	out := make(map[string]suites)
	for _, plugin := range p.Plugins() {
		if suite, ok := byName[simpleName(plugin.Class)]; ok {
			suite.Plugin = plugin
			out[simpleName(plugin.Class)] = suites{"default": suite}
		}
	}
	return out
}
