package sinkgolden

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

// recording is one line of a file, with its corrections applied.
type recording struct {
	ID      string
	Config  map[string]*string
	DLQ     bool
	Schemas map[string]json.RawMessage
	Before  [][3]json.RawMessage // method, path and body
	Start   expectation
	Steps   []step

	ObjectsAtEnd   []string
	RequestsAtStop []request
	Documents      *[]document

	// The members of config.jsonl.
	Kind, Name, Type   string
	Required           bool
	Default            *string
	Errors             map[string]any
	Thrown, StartError *javaError

	// reasons explains each correction and rule that changed the expectation.
	reasons []string
}

type step struct {
	Put       *[]record
	Commit    any // true or "twice"
	Kill      bool
	Config    map[string]*string
	Rebalance bool
	Clock     int64
	Faults    *[]fault
	Answers   []response
	Token     *response
	Expect    expectation
}

type fault struct {
	Op, Key, Code, Type string
	Item                *int
	Status, Times       int
	Headers             map[string]string
}

// lasts reports whether the fault was meant never to end.
func (f fault) lasts() bool { return f.Times >= 50 }

type response struct {
	Status  int
	Body    string
	Headers map[string]string
}

type javaError struct{ Class string }

type expectation struct {
	Error    *javaError
	Offsets  map[string]int64
	Reported []position
	Rewind   map[string]int64
	Objects  map[string]map[string]any
	Requests []request
}

// position identifies a reported record.
type position struct {
	Partition int32
	Offset    int64
}

type request struct {
	Op, Key      string
	Method, Path string
	Headers      map[string]string
	Body         any
	Status       int
	Lines, Items []string
}

type document struct {
	Index   string `json:"index"`
	ID      string `json:"id"`
	Version int64  `json:"version"`
	Source  any    `json:"source"`
}

// expectations returns those of the start and of all steps.
func (r *recording) expectations() []expectation {
	all := []expectation{r.Start}
	for _, s := range r.Steps {
		all = append(all, s.Expect)
	}
	return all
}

// failure returns the recorded error, or nil.
func (r *recording) failure() *javaError {
	for _, e := range r.expectations() {
		if e.Error != nil {
			return e.Error
		}
	}
	return nil
}

func (r *recording) requests() (all []request) {
	for _, e := range r.expectations() {
		all = append(all, e.Requests...)
	}
	return append(all, r.RequestsAtStop...)
}

func (r *recording) reported() (all []position) {
	for _, e := range r.expectations() {
		all = append(all, e.Reported...)
	}
	return all
}

func (r *recording) records() (all []record) {
	for _, s := range r.Steps {
		if s.Put != nil {
			all = append(all, *s.Put...)
		}
	}
	return all
}

func (r *recording) faults() (all []fault) {
	for _, s := range r.Steps {
		if s.Faults != nil {
			all = append(all, *s.Faults...)
		}
	}
	return all
}

// setting returns the lower-case value that the case gives a setting, or "".
func (r *recording) setting(name string) string {
	if value := r.Config[name]; value != nil {
		return strings.ToLower(*value)
	}
	return ""
}

// rule notes that a deliberate difference of Troupe changes the expectation.
func (r *recording) rule(reason string) { r.reasons = append(r.reasons, reason) }

// library is a directory of recordings, with the project's corrections.
type library struct {
	dir         string
	corrections []*golden.Correction
}

func ownDir() string { return filepath.Join(golden.ModuleRoot(), "testdata", "golden-sinks") }

// openLibrary opens a directory, or the project's own copy if dir is empty.
func openLibrary(dir string, f *family) (*library, error) {
	l := &library{dir: ownDir()}
	file := filepath.Join(l.dir, "corrections", f.name+".yaml")
	var err error
	if l.corrections, err = golden.ReadCorrections(file); err != nil {
		return nil, err
	}
	// Reading the own copy teaches each correction its inputs.
	for _, name := range f.files {
		if _, err := l.read(name); err != nil {
			return nil, err
		}
	}
	for _, c := range l.corrections {
		if !c.Used() {
			return nil, fmt.Errorf("%s: no recording matches the correction of %q", file, c.Cases)
		}
	}
	if dir == "" {
		return l, nil
	}
	l.dir, err = golden.ForeignDir(dir)
	return l, err
}

func (l *library) read(name string) (all []*recording, err error) {
	text, err := os.ReadFile(filepath.Join(l.dir, name+".jsonl"))
	for line := range bytes.Lines(text) {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		r, err := l.parse(line)
		if err != nil {
			return nil, fmt.Errorf("%s.jsonl, case %d: %w", name, len(all)+1, err)
		}
		all = append(all, r)
	}
	return all, err
}

func (l *library) parse(line []byte) (*recording, error) {
	r := new(recording)
	if err := golden.Decode(line, r); err != nil {
		return nil, err
	}
	input := func() string { return golden.Compact([]any{r.ID, r.Config, r.DLQ, r.records()}) }
	for _, c := range l.corrections {
		if !c.Applies(r.ID, input, l.dir != ownDir()) {
			continue
		}
		var content map[string]any
		_ = golden.Decode(line, &content) // it was decoded above
		if err := c.Patch.Apply(content); err != nil {
			return nil, fmt.Errorf("correcting %s: %w", r.ID, err)
		}
		line = []byte(golden.Compact(content))
		corrected := &recording{reasons: append(r.reasons, c.Reason)}
		if err := golden.Decode(line, corrected); err != nil {
			return nil, fmt.Errorf("correcting %s: %w", r.ID, err)
		}
		// Encoding has sorted the members of the payloads.
		for i, s := range r.Steps[:min(len(r.Steps), len(corrected.Steps))] {
			if sameJSON(s.Put, corrected.Steps[i].Put) {
				corrected.Steps[i].Put = s.Put
			}
		}
		r = corrected
	}
	return r, nil
}
