package manage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/troupeio/troupe/internal/redact"
)

// table is what a command prints: rows for people, the values behind them for scripts.
type table struct {
	head   []string
	rows   [][]string
	right  map[int]bool // columns of numbers
	values any
	names  []string
}

func (t *table) add(row ...string) { t.rows = append(t.rows, row) }

// print writes the table in the form that -o has asked for.
func (c *call) print(t *table) error {
	switch c.output {
	case "json", "yaml":
		return c.encode(t.values)
	case "name":
		for _, n := range t.names {
			fmt.Fprintln(c.Out, n)
		}
		return nil
	}
	t.write(c)
	return nil
}

// encode writes a value without secrets, as JSON or as YAML.
func (c *call) encode(v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if text, err = c.filter.json(text); err != nil {
		return err
	}
	return c.encodeRaw(json.RawMessage(text))
}

// encodeRaw writes a value with its secrets, for a program that reads it back. Control characters are escaped.
func (c *call) encodeRaw(v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if c.output != "yaml" {
		_, err = fmt.Fprintf(c.raw, "%s\n", escapeControls(text))
		return err
	}
	var plain any // by way of JSON, for the names of the members
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&plain); err != nil {
		return err
	}
	if text, err = yaml.Marshal(forYAML(plain)); err != nil {
		return err
	}
	_, err = c.raw.Write(escapeControls(text))
	return err
}

// forYAML prepares a decoded JSON value, so that YAML prints the digits of numbers unchanged, and control
// characters inside double quotes, where they can be escaped.
func forYAML(v any) any {
	switch v := v.(type) {
	case json.Number:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: v.String()}
	case string:
		if v != printableLines(v) {
			return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: v}
		}
	case map[string]any:
		for key, member := range v {
			v[key] = forYAML(member)
		}
	case []any:
		for i, item := range v {
			v[i] = forYAML(item)
		}
	}
	return v
}

// write prints the table for people. A table without a head prints only its rows.
func (t *table) write(c *call) {
	var rows [][]string
	width := make(map[int]int)
	for _, row := range append([][]string{t.head}, t.rows...) {
		if row == nil {
			continue
		}
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = c.filter.line(cell)
			width[i] = max(width[i], utf8.RuneCountInString(cells[i]))
		}
		rows = append(rows, cells)
	}
	for _, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			fill := strings.Repeat(" ", width[i]-utf8.RuneCountInString(cell))
			if t.right[i] {
				b.WriteString(fill + cell + "  ")
			} else {
				b.WriteString(cell + fill + "  ")
			}
		}
		fmt.Fprintln(c.Out, strings.TrimRight(b.String(), " "))
	}
}

// short returns the first line of s, cut to most characters. It hides secrets first, because the filter would not
// recognize a cut one.
func short(s string, most int) string {
	s, _, _ = strings.Cut(redact.Text(s), "\n")
	if r := []rune(s); len(r) > most {
		return strings.TrimSpace(string(r[:most-1])) + "…"
	}
	return s
}

// fit shortens text for a terminal. A pipe or a file gets all of it.
func (c *call) fit(text string, most int) string {
	if !c.Screen {
		return text
	}
	return c.filter.brief(text, most)
}

// clock is a time of this machine's zone, with the day where it is another.
func (c *call) clock(t time.Time) string {
	t, now := t.Local(), c.Now().Local()
	if t.YearDay() == now.YearDay() && t.Year() == now.Year() {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}
