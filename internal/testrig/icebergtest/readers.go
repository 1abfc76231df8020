package icebergtest

import (
	"bytes"
	"cmp"
	_ "embed" // for reader.py
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

//go:embed reader.py
var pythonSource string

// Row is a row by column name. Numbers are json.Number, as are dates in days, and times and timestamps in their
// column's unit. Decimals, UUIDs, "NaN" and "Infinity" are strings, bytes are hex, and a map is a list of pairs.
type Row = map[string]any

// Option changes how [Catalog.Rows] reads.
type Option struct {
	branch   string
	javaOnly bool
}

// JavaOnly omits PyIceberg, and treats an absent table as empty. Use it to poll a table that is changing.
var JavaOnly = Option{javaOnly: true}

// Branch reads another branch than main.
func Branch(name string) Option { return Option{branch: name} }

// Rows returns a table's rows, sorted by their JSON. Iceberg's Java reader and PyIceberg must agree on them.
func (c *Catalog) Rows(t testing.TB, table string, options ...Option) []Row {
	t.Helper()
	branch, javaOnly := "main", slices.Contains(options, JavaOnly)
	for _, o := range options {
		branch = cmp.Or(o.branch, branch)
	}
	var rows, others []Row
	read := command{"rows", table, []string{branch}}
	if err := call(t.Context(), http.MethodPost, c.URL, read, &rows); !javaOnly || !errors.Is(err, errNotFound) {
		daemon.Check(t, err)
	}
	for _, row := range rows {
		delete(row, "_pos") // Java's reader adds it to files with deletes
	}
	sortRows(rows)
	if !javaOnly {
		c.python.run(t, c, read, &others)
		if diff := Diff(others, rows); diff != "" {
			t.Fatalf("PyIceberg differs from Java in %s: %s", table, diff)
		}
	}
	return rows
}

// Diff sorts two sets of rows and describes their first difference. It returns "" if their JSON is equal.
func Diff(got, want []Row) string {
	const end = "no further row"
	a, b := append(sortRows(got), end), append(sortRows(want), end)
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("%d rows, want %d; got\n%.2000s\nwant\n%.2000s", len(got), len(want), a[i], b[i])
		}
	}
	return ""
}

// sortRows normalizes and sorts rows, and returns their JSON.
func sortRows(rows []Row) []string {
	texts, byText := make([]string, len(rows)), make(map[string]Row, len(rows))
	for i, row := range rows {
		text, err := json.Marshal(normalize(row))
		if err != nil {
			panic(err) // a test has built an invalid Row
		}
		texts[i], byText[string(text)] = string(text), row
	}
	slices.Sort(texts)
	for i, text := range texts {
		rows[i] = byText[text]
	}
	return texts
}

// normalize gives floating-point numbers Go's notation, in place.
func normalize(value any) any {
	switch v := value.(type) {
	case Row:
		for name := range v {
			v[name] = normalize(v[name])
		}
	case []any:
		for i := range v {
			v[i] = normalize(v[i])
		}
	case json.Number:
		if f, err := v.Float64(); err == nil && strings.ContainsAny(string(v), ".eE") {
			text, _ := json.Marshal(f) // f is finite
			return json.Number(text)
		}
	}
	return value
}

// CheckFilters has both readers filter each top-level column by null, NaN, and its lowest, median and highest value.
// They skip files by bounds and partition values, and must find as many rows as a full scan does.
func (c *Catalog) CheckFilters(t testing.TB, table string) {
	t.Helper()
	var java, python []string
	c.java(t, &java, "filters", table)
	c.python.run(t, c, command{Op: "filters", Table: table}, &python)
	if len(java)+len(python) > 0 {
		t.Errorf("filtered scans of %s are wrong:\nJava: %q\nPyIceberg: %q", table, java, python)
	}
}

// python is a process of reader.py, which starts at its first use.
type python struct {
	mu      sync.Mutex // held during a command
	process *exec.Cmd
	in      io.WriteCloser
	out     *json.Decoder
	stderr  bytes.Buffer
}

func (p *python) run(t testing.TB, c *Catalog, request command, result any) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil {
		daemon.Check(t, p.start(tier.Python(t), c.properties()))
	}
	if err := errors.Join(json.NewEncoder(p.in).Encode(request), p.out.Decode(result)); err != nil {
		p.stop()
		t.Fatalf("PyIceberg: %v: %v\n%s", request, err, &p.stderr)
	}
}

func (p *python) start(interpreter string, properties map[string]string) error {
	argument, err := json.Marshal(properties)
	if err != nil {
		return err
	}
	p.process = exec.Command(interpreter, "-c", pythonSource, string(argument))
	p.process.Stderr = &p.stderr
	if p.in, err = p.process.StdinPipe(); err != nil {
		return err
	}
	out, err := p.process.StdoutPipe()
	if err != nil {
		return err
	}
	p.out = newDecoder(out)
	return p.process.Start()
}

func (p *python) stop() {
	if p.process != nil && p.process.Process != nil {
		_ = p.process.Process.Kill()
		_ = p.process.Wait()
	}
	p.process = nil
}
