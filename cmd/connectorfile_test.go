package cmd

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/internal/connectorfile"
	"github.com/troupeio/troupe/connectors"
)

func TestReadConnectorFile(t *testing.T) {
	config := map[string]string{"name": "rows", "connector.class": "CsvSource", "topic": "Zürich", "tasks.max": "2"}
	const flat = `{"name": "rows", "connector.class": "CsvSource", "topic": "Zürich", "tasks.max": 2, "file": null}`
	latin1 := strings.NewReplacer("ü", "\xfc")
	for name, row := range map[string]struct {
		file, text string
		paused     bool
		warnings   []string
	}{
		"properties":                  {file: "c.properties", text: "name=rows\nconnector.class=CsvSource\ntopic=Zürich\ntasks.max=2\n"},
		"properties of Notepad":       {file: "c.properties", text: "\ufeffname=rows\r\nconnector.class=CsvSource\r\ntopic=Zürich\r\ntasks.max=2"},
		"properties in Latin-1":       {file: "c.properties", text: latin1.Replace("# für Zürich\rname=rows\rconnector.class=CsvSource\rtopic=Zürich\rtasks.max=2")},
		"properties with another end": {file: "c.json", text: "name=rows\nconnector.class=CsvSource\ntopic=Zürich\ntasks.max=2\n"},
		"flat":                        {file: "c.json", text: flat},
		"flat, with a mark":           {file: "c.json", text: "\ufeff" + flat},
		"flat, in Latin-1":            {file: "c.JSON", text: latin1.Replace(flat)},
		"flat, with another end":      {file: "c.txt", text: "\n" + flat},
		"a create request": {file: "c.json", paused: true,
			text: `{"name": "rows", "initial_state": "PAUSED", "config": {"connector.class": "CsvSource", "topic": "Zürich", "tasks.max": "2"}}`},
		"what GET answers": {file: "c.json",
			text: `{"name": "rows", "config": {"name": "rows", "connector.class": "CsvSource", "topic": "Zürich", "tasks.max": "2"}, "tasks": [{"connector": "rows", "task": 0}], "type": "source"}`},
		"a setting outside": {file: "c.json", warnings: []string{`transforms (line 1) is outside of "config" and is ignored`},
			text: `{"name": "rows", "config": {"connector.class": "CsvSource", "topic": "Zürich", "tasks.max": "2"}, "transforms": "a"}`},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := readConnectorFile(write(t, row.file, row.text))
			if err != nil {
				t.Fatal(err)
			}
			if f.Name != "rows" || !maps.Equal(f.Config, config) || !slices.Equal(f.Warnings, row.warnings) {
				t.Errorf("got %+v", f)
			}
			if row.paused != (f.Initial != nil && *f.Initial == connectors.Paused) {
				t.Errorf("initial state %v", f.Initial)
			}
		})
	}
}

// TestSlipsInConnectorFile: what .properties files take otherwise than people mean it.
func TestSlipsInConnectorFile(t *testing.T) {
	f, err := readConnectorFile(write(t, "c.properties", "name=rows\ntopic=\"rows\"\nfile=C:\\data\\in.csv\n"))
	if err != nil {
		t.Fatal(err)
	}
	if len(f.Warnings) != 2 || !strings.HasPrefix(f.Warnings[0], "file (line 3) is a path with single backslashes") || !strings.HasPrefix(f.Warnings[1], "topic (line 2) has quotes") {
		t.Errorf("got %q", f.Warnings)
	}
}

func TestReadConnectorFileErrors(t *testing.T) {
	for name, row := range map[string]struct{ file, text, want string }{
		"trailing comma":   {"c.json", "{\n\"name\": \"a\",\n}", "line 2: a comma before }"},
		"curly quotes":     {"c.json", "{\n“name”: “a”}", "line 2: curly quotes “ ”"},
		"in Notepad's way": {"c.json", "\ufeff{\r\n\"name\": \"a\",\r\n}", "line 2: a comma before }"},
		"no JSON at all":   {"c.json", "rows", "it holds no JSON object"},
		"an escape":        {"c.properties", "name=a\nfile=C:\\users", `line 2: Malformed \uxxxx encoding.`},
		"a state":          {"c.json", `{"name": "a", "config": {}, "initial_state": "ON"}`, "RUNNING, PAUSED and STOPPED are the states"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := readConnectorFile(write(t, row.file, row.text)); err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want %s", err, row.want)
			}
		})
	}
}

// readConnectorFile returns the first connector of a file.
func readConnectorFile(path string) (*connectorfile.Connector, error) {
	list, err := readConnectors(path)
	if err != nil {
		return nil, err
	}
	return list[0], nil
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
