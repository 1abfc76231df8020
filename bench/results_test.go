package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestResultsAreMerged holds that a run of some rows, or of one arm, leaves the figures
// of the others in the file.
func TestResultsAreMerged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "results.md")
	measure := func(day string, lines int, figures map[string]metrics) {
		t.Helper()
		r := newResults(settings{lines: lines, troupe: filepath.Join(t.TempDir(), "none")})
		r.run.Date = day
		for at, m := range figures {
			row, arm, _ := strings.Cut(at, "/")
			if m == nil {
				r.failed(row, arm, errors.New("no space --> left\non the device"))
				continue
			}
			r.add(row, arm, m)
		}
		if err := r.write(path); err != nil {
			t.Fatal(err)
		}
	}
	measure("2026-12-01", 100, map[string]metrics{
		"start/connect":         {"ready": 7},
		"start/troupe":          {"ready": 0.07},
		"source-string/connect": {"rate": 200, "cpu": 6, "peak": 2000},
		"source-string/troupe":  {"rate": 1000, "cpu": 0.5, "peak": 100},
		"connectors/connect":    {"running": 9, "goroutines": nan},
		"classes/troupe":        {"cast": 80},
	})
	measure("2026-12-02", 100, map[string]metrics{"start/troupe": {"ready": 0.05}, "latency/troupe": nil})
	measure("2026-12-03", 200, map[string]metrics{"source-string/troupe": {"rate": 3000, "cpu": 0.5, "peak": 100}})

	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := readResults(path)
	if err != nil {
		t.Fatal(err)
	}
	report := stored.report()
	for _, want := range []string{
		"| REST ready after, s | 7 | 0.05 | 140 × | ≤ 0.50 s | Kafka Connect 1, Troupe 2 |", // two runs, one machine
		"(`source-string`) | 200 | 3000 | 6 / 0.50 | 2000 / 100 |",                          // other work: no ratio
		"| all running after, s | 9 |", "| resident, MB |  |",                               // not measured
		"| median latency, ms |  | none |  | **FAILED** |",
		"`latency`: Troupe failed: no space --> left\n",                 // the first line alone
		"| Cast$Value `spec=quantity:int64,price:string,paid:string` |", // a table of its own
		"These figures are from different runs",
		"| 1 | 2026-12-01 |", "| 2 | 2026-12-02 |", "| 3 | 2026-12-03 |",
	} {
		if !strings.Contains(report, want) {
			t.Errorf("no %q in\n%s", want, report)
		}
	}
	data, err := os.ReadFile(dataFile(path))
	if err != nil || strings.Contains(string(page)+string(data), "0.07") {
		t.Errorf("figures that were measured again are still there (%v)", err)
	}
	if !strings.Contains(string(data), `"goroutines":null`) {
		t.Errorf("the data file lacks a metric that the page omits:\n%s", data)
	}

	// Nothing new changes nothing.
	measure("2026-12-04", 1, nil)
	if again, err := os.ReadFile(path); err != nil || string(again) != string(page) {
		t.Errorf("the file changes by being read and written (%v):\n%s", err, again)
	}
}

// TestResultsOfAnotherForm holds that a file whose figures cannot be read is not
// overwritten.
func TestResultsOfAnotherForm(t *testing.T) {
	for name, tc := range map[string]struct{ file, text string }{
		"by hand":    {"results.md", "# Measured\n\nmany records a second\n"},
		"cut off":    {"results.json", `[{"row":"start"`},
		"no JSON":    {"results.json", "<<<<<<< HEAD\n"},
		"of no run":  {"results.json", `[{"row":"start","arm":"troupe"}]`},
		"wrong type": {"results.json", `[{"row":"start","arm":"troupe","run":{},"repetitions":"3"}]`},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, tc.file)
			if err := os.WriteFile(path, []byte(tc.text), 0o600); err != nil {
				t.Fatal(err)
			}
			err := newResults(settings{}).write(filepath.Join(dir, "results.md"))
			if err == nil || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want an error that names the file", err)
			}
			if now, _ := os.ReadFile(path); string(now) != tc.text {
				t.Errorf("the file is now\n%s", now)
			}
		})
	}
}

// TestSubjectsHaveEveryRow holds that no row is missing from the page, and that the page names only
// metrics that exist.
func TestSubjectsHaveEveryRow(t *testing.T) {
	sections := map[string]int{}
	for _, s := range subjects {
		for _, key := range s.rows {
			sections[key]++
		}
		for _, name := range s.omit {
			if !slices.ContainsFunc(s.rows, func(key string) bool { return hasMetric(key, name) }) {
				t.Errorf("%s omits the unknown metric %s", s.title, name)
			}
		}
	}
	for _, r := range rows {
		if sections[r.key] != 1 {
			t.Errorf("the row %s is in %d sections", r.key, sections[r.key])
		}
	}
	for _, h := range headline {
		if !hasMetric(h.row, h.metric) {
			t.Errorf("the headline names the unknown metric %s of %s", h.metric, h.row)
		}
	}
}

func hasMetric(key, name string) bool {
	return slices.ContainsFunc(rowOf(key).metrics, func(m metric) bool { return m.name == name })
}

func TestExcerptsNameMetrics(t *testing.T) {
	for _, e := range excerpts {
		for _, l := range e.lines {
			if len(strings.Fields(l.metrics)) != len(e.columns) {
				t.Errorf("%s: %q does not match the columns %q", l.row, l.metrics, e.columns)
			}
			for _, name := range strings.Fields(strings.ReplaceAll(l.metrics, "/", " ")) {
				if !hasMetric(l.row, name) {
					t.Errorf("%s has no metric %s", l.row, name)
				}
			}
		}
	}
}

func TestPageShowsBadResults(t *testing.T) {
	r := newResults(settings{})
	r.run.Others = busyNote(50)
	r.add("latency", armConnect, metrics{"p50": 5, "p99": 7})
	r.add("latency", armTroupe, metrics{"p50": 2, "p99": 9})
	r.add("start", armTroupe, metrics{"ready": 1})
	r.failed("start", armTroupe, errors.New("timeout"))
	page := r.page("results.json")
	for _, want := range []string{"| 5 / 2 | `latency` 1† |", "| p99 latency, ms | 7 / 9 |", "| failed | `start` 2† |"} {
		if !strings.Contains(page, want) {
			t.Errorf("no %q in\n%s", want, page)
		}
	}
}

func TestComparison(t *testing.T) {
	r := newResults(settings{})
	r.add("sink-string", armBaseline, metrics{"rate": 100, "cpu": 1})
	r.add("sink-string", armTroupe, metrics{"rate": 90, "cpu": 0.5})
	for _, want := range []string{"records/s | 100 | 90 | 0.90 × |", "CPU per million, s | 1 | 0.50 | 2 × |"} {
		if got := r.comparison(); !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// TestDocsResults holds the committed page to what the program makes of its figures.
// TROUPE_WRITE_DOCS=1 rewrites it, as after a change of a row's title.
func TestDocsResults(t *testing.T) {
	have, err := os.ReadFile("results.md")
	if err != nil {
		t.Fatal(err)
	}
	r, err := readResults("results.md")
	if err != nil {
		t.Fatal(err)
	}
	want := r.page("results.json")
	if os.Getenv("TROUPE_WRITE_DOCS") == "1" {
		if err := os.WriteFile("results.md", []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != want {
		t.Error("bench/results.md is not what its figures give; `make docs` rewrites it")
	}
}
