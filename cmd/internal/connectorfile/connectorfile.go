// Package connectorfile reads the files that describe connectors, for the commands and for the workers. It reads
// properties, JSON and YAML, and keeps each value as it was typed.
package connectorfile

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

	"github.com/troupeio/troupe/codec/configtext"
	"github.com/troupeio/troupe/codec/properties"
	"github.com/troupeio/troupe/connectors"
)

// File is the content of one file.
type File struct {
	Connectors []*Connector
	// Skipped describes the Kubernetes resources in the file that are not connectors.
	Skipped []string
}

// Connector is one connector in a file.
type Connector struct {
	Name   string
	Config map[string]string
	// Initial is the state in which the connector is created. It is nil if the file does not set one.
	Initial *connectors.TargetState
	// State is the state that the connector should have, even if it exists. It is nil if the file does not set one.
	State *connectors.TargetState
	// Warnings describe text in the file that is probably a mistake.
	Warnings []string
}

// StartState returns the state in which to create the connector, or nil for the default.
func (c *Connector) StartState() *connectors.TargetState {
	if c.State != nil {
		return c.State
	}
	return c.Initial
}

// maxSize is the size of the largest file that is read.
const maxSize = 32 << 20

// ReadFile reads the file at path.
func ReadFile(path string) (*File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return Read(f, path)
}

// Read reads a file from r. The extension of name helps to choose the format.
func Read(r io.Reader, name string) (*File, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxSize+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > maxSize {
		return nil, fmt.Errorf("the file is larger than %d MiB", maxSize>>20)
	}
	text, err := configtext.Decode(raw)
	if err != nil {
		return nil, err
	}
	parse, err := parserFor(text, strings.ToLower(filepath.Ext(name)))
	if err != nil {
		return nil, err
	}
	if parse == nil {
		return readProperties(text)
	}
	documents, err := parse(text)
	if err != nil {
		return nil, err
	}
	f := &File{}
	for _, document := range documents {
		if err := f.addDocument(document); err != nil {
			return nil, err
		}
	}
	return f, nil
}

var errNoObject = errors.New("it holds no JSON object: the first character has to be {")

// parserFor returns the parser of the text's format, or nil for properties. As in Kafka Connect, the content
// counts more than the extension.
func parserFor(text []byte, extension string) (func([]byte) ([]*node, error), error) {
	hasLine := func(pattern string) bool { return regexp.MustCompile(`(?:^|[\r\n])` + pattern).Match(text) }
	trimmed := bytes.TrimSpace(text)
	namedYAML := extension == ".yaml" || extension == ".yml"
	switch {
	case bytes.HasPrefix(trimmed, []byte("{")) || bytes.HasPrefix(trimmed, []byte("[")):
		if namedYAML && !json.Valid(text) {
			return parseYAML, nil
		}
		return parseJSON, nil
	case extension == ".properties" || hasLine(`[ \t]*connector\.class[ \t]*=`):
		return nil, nil
	case bytes.HasPrefix(trimmed, []byte("//")) || bytes.HasPrefix(trimmed, []byte("/*")):
		return parseJSON, nil // it names the comment as the mistake
	case namedYAML || hasLine(`[ \t-]*["']?(?:connector\.class|config|apiVersion)["']?[ \t]*:\s`):
		return parseYAML, nil
	case extension == ".json" && !hasLine(`[ \t]*connector\.class`):
		return nil, errNoObject
	}
	return nil, nil
}

func readProperties(text []byte) (*File, error) {
	p, err := properties.Parse(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	if p.Len() == 0 {
		return &File{}, nil
	}
	config := p.Map()
	c := &Connector{Name: config["name"], Config: config, Warnings: p.LostBackslashes()}
	assignments := make(map[string]int)
	for _, match := range regexp.MustCompile(`(?:^|[\r\n])[ \t]*([\w.-]+)[ \t]*[=:]`).FindAllSubmatch(text, -1) {
		assignments[string(match[1])]++
	}
	for _, e := range p.Entries() {
		if mistake := properties.Slip(e.Value); mistake != "" {
			c.warn(e.Key, e.Line, mistake)
		}
		c.warnOfState(e.Key, e.Line)
		if assignments[e.Key] > 1 {
			c.warn(e.Key, e.Line, repeatedKey)
		}
	}
	return &File{Connectors: []*Connector{c}}, nil
}

const repeatedKey = "is set more than once; the last value counts"

func (c *Connector) warn(key string, line int, text string) {
	c.Warnings = append(c.Warnings, fmt.Sprintf("%s (line %d) %s", key, line, text))
}

// warnOfState warns of a setting that was probably meant as the connector's state.
func (c *Connector) warnOfState(key string, line int) {
	if key != "state" && key != "initial_state" {
		return
	}
	if _, ok := stateNamed(c.Config[key]); ok {
		c.warn(key, line, `is read as a setting; to set the connector's state, put it next to "name" and "config" `+
			"in a YAML or JSON file")
	}
}

func stateNamed(name string) (connectors.TargetState, bool) {
	state, ok := map[string]connectors.TargetState{
		"RUNNING": connectors.Started, "PAUSED": connectors.Paused, "STOPPED": connectors.Stopped,
	}[strings.ToUpper(name)]
	return state, ok
}
