package golden

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Correction states the right result of recorded cases in which Java is wrong, or Troupe differs on purpose.
type Correction struct {
	Cases  []string // IDs; * is a wildcard
	Reason string
	Patch  Patch `yaml:",inline"`

	ids    *regexp.Regexp
	inputs map[string]bool // of the project's own cases that it corrects
}

// ReadCorrections reads the YAML files that match a pattern.
func ReadCorrections(pattern string) (all []*Correction, err error) {
	files, err := filepath.Glob(pattern)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var found []*Correction
		d := yaml.NewDecoder(bytes.NewReader(text))
		d.KnownFields(true)
		if err := d.Decode(&found); err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for _, c := range found {
			if len(c.Cases) == 0 || c.Reason == "" {
				return nil, fmt.Errorf("%s: the correction of %q needs cases and a reason", file, c.Cases)
			}
			ids := strings.NewReplacer(`\*`, ".*", "\n", "|").Replace(regexp.QuoteMeta(strings.Join(c.Cases, "\n")))
			c.ids, c.inputs = regexp.MustCompile("^(?:"+ids+")$"), make(map[string]bool)
		}
		all = append(all, found...)
	}
	return all, err
}

// Applies reports whether c corrects a case. An ID alone does not determine the right result, so a foreign case, from
// outside the project's own recordings, must also have the input of an own case. Call it for the own cases first.
func (c *Correction) Applies(id string, input func() string, foreign bool) bool {
	if !c.ids.MatchString(id) {
		return false
	}
	if foreign {
		return c.inputs[input()]
	}
	c.inputs[input()] = true
	return true
}

// Used reports whether c has applied to a case.
func (c *Correction) Used() bool { return len(c.inputs) > 0 }

// ForeignDir resolves a directory of recordings that the user has named. go test runs in the package's directory, but
// the name is relative to the module.
func ForeignDir(dir string) (string, error) {
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(ModuleRoot(), dir)
	}
	_, err := os.Stat(dir)
	return dir, err
}

// Decode is json.Unmarshal with exact numbers.
func Decode(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// Compact returns a value as JSON on one line, with sorted members.
func Compact(value any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return fmt.Sprint(value)
	}
	return strings.TrimSpace(b.String())
}
