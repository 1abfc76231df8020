package cdcgolden

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

// object is a JSON object whose numbers are json.Number.
type object = map[string]any

// line is one case of a file, with its corrections applied.
type line struct {
	id          string // such as postgres/basic, or postgres-3.4/basic in the file of that release
	release     string // "" for the current one
	content     object
	corrections []*golden.Correction
	uncorrected bool // it records a defect, and no correction applies
}

func (l *line) has(member string) bool {
	_, ok := l.content[member]
	return ok
}

// name returns the id without the server.
func (l *line) name() string {
	_, name, _ := strings.Cut(l.id, "/")
	return name
}

func (l *line) reasons() (text string) {
	for _, c := range l.corrections {
		text += " (corrected: " + c.Reason + ")"
	}
	return text
}

// statements identifies what the case does to the database, whatever its outcome.
func (l *line) statements() string {
	all := []any{l.content["column"], l.content["insert"]}
	for _, step := range list(l.content["steps"]) {
		all = append(all, at(step, "sql"))
	}
	return golden.Compact(all)
}

// recordings is a directory of recordings, with the project's corrections.
type recordings struct {
	dir         string
	foreign     bool // it is not the project's own copy
	corrections []*golden.Correction
}

func ownDir() string { return filepath.Join(golden.ModuleRoot(), "testdata", "golden-cdc") }

// openRecordings opens a directory, or the project's own copy if dir is empty.
func openRecordings(dir string) (*recordings, error) {
	corrections, err := golden.ReadCorrections(filepath.Join(ownDir(), "corrections", "*.yaml"))
	if err != nil {
		return nil, err
	}
	own := &recordings{dir: ownDir(), corrections: corrections}
	if dir == "" {
		return own, nil
	}
	if dir, err = golden.ForeignDir(dir); err != nil {
		return nil, fmt.Errorf("%s: %w", EnvDir, err)
	}
	// Reading the own copy teaches each correction the statements for which it was written.
	for server := range classes {
		for _, file := range own.files(server) {
			if _, err := own.read(file); err != nil {
				return nil, err
			}
		}
	}
	return &recordings{dir, true, corrections}, nil
}

// files returns the names, without extension, of a server's files in the directory and in the own copy.
func (r *recordings) files(server Server) []string {
	names := make(map[string]bool)
	for _, dir := range []string{r.dir, ownDir()} {
		entries, _ := os.ReadDir(dir) // a missing file is reported by read
		for _, e := range entries {
			name, ok := strings.CutSuffix(e.Name(), ".jsonl")
			if ok && serverOf(name) == server {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func serverOf(file string) Server {
	if strings.HasPrefix(file, "transforms") {
		return Postgres
	}
	prefix, _, _ := strings.Cut(file, "_")
	return Server(prefix)
}

// read returns the lines of a file.
func (r *recordings) read(file string) ([]*line, error) {
	text, err := os.ReadFile(filepath.Join(r.dir, file+".jsonl"))
	if err != nil {
		return nil, err
	}
	contents, err := decodeAll(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	_, release, _ := strings.Cut(file, "_release_")
	var lines []*line
	for _, content := range contents {
		l := &line{id: idOf(serverOf(file), content), release: release, content: content}
		if release != "" {
			l.id = fmt.Sprintf("%s-%s/%s", serverOf(file), release, l.name())
		}
		if err := r.correct(l); err != nil {
			return nil, err
		}
		lines = append(lines, l)
	}
	if release != "" {
		r.replaceDefects(serverOf(file), lines)
	}
	return lines, nil
}

// correct applies the corrections of a line.
func (r *recordings) correct(l *line) error {
	statements := l.statements()
	for _, c := range r.corrections {
		if !c.Applies(l.id, func() string { return statements }, r.foreign) {
			continue
		}
		corrected := clone(l.content)
		if err := c.Patch.Apply(corrected); err == nil {
			l.content, l.corrections = corrected, append(l.corrections, c)
		} else if !r.foreign {
			return fmt.Errorf("correcting %s: %w", l.id, err)
		}
	}
	l.uncorrected = l.content["debeziumIsWrong"] == true && len(l.corrections) == 0
	return nil
}

// idOf returns a line's id. The lines of the config files have none, and get one from their input.
func idOf(server Server, content object) string {
	if id := str(content["id"]); id != "" {
		return id
	}
	kind := str(content["kind"])
	id := string(server) + "/" + kind
	switch kind {
	case "key":
		return id + "/" + str(content["name"])
	case "validate":
		var changes []string
		for name, value := range members(content[kind]) {
			changes = append(changes, name+"="+strings.Trim(golden.Compact(value), `"`))
		}
		slices.Sort(changes)
		return id + "/" + cmp.Or(strings.Join(changes, ","), "unchanged")
	case "alterOffsets":
		change := content[kind]
		input := golden.Compact(at(change, "partition")) + golden.Compact(at(change, "offset"))
		return id + "/" + strings.ReplaceAll(input, `"`, "")
	}
	return id
}

// replaceDefects handles the type lines of an older release. Troupe reproduces three differences in its
// schemas: int16 for a signed TINYINT, the older Geometry, and the types that it leaves out. Any other
// difference is a defect of that release, and the current release's line takes its place.
func (r *recordings) replaceDefects(server Server, lines []*line) {
	current := make(map[string]*line)
	for _, source := range []*recordings{{dir: ownDir(), corrections: r.corrections}, r} {
		found, _ := source.read(string(server) + "_types") // without the file, the lines stay uncorrected
		for _, l := range found {
			current[l.name()] = l
		}
	}
	for _, l := range lines {
		schema := golden.Compact(l.content["schema"])
		reproduced := schema == `"absent"` || at(l.content, "schema", "type") == "int16" ||
			strings.Contains(schema, "io.debezium.data.geometry.")
		if !l.has("column") || reproduced || len(l.corrections) > 0 {
			continue
		}
		l.uncorrected = true
		if c := current[l.name()]; c != nil {
			l.content, l.corrections, l.uncorrected = c.content, c.corrections, c.uncorrected
		}
	}
}

// decodeAll decodes a sequence of JSON objects.
func decodeAll(text []byte) (all []object, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for d.More() {
		var o object
		if err := d.Decode(&o); err != nil {
			return nil, fmt.Errorf("object %d: %w", len(all)+1, err)
		}
		all = append(all, o)
	}
	return all, nil
}

// convert copies a value into a variable of another type, by way of JSON.
func convert(value, into any) error { return golden.Decode([]byte(golden.Compact(value)), into) }

func clone(o object) (out object) {
	_ = convert(o, &out) // o was decoded from JSON
	return out
}

// at returns the value at a path of member names, or nil.
func at(value any, path ...string) any {
	for _, name := range path {
		value = members(value)[name]
	}
	return value
}

func members(value any) object { o, _ := value.(object); return o }
func list(value any) []any     { l, _ := value.([]any); return l }
func str(value any) string     { s, _ := value.(string); return s }
