package meta

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// MainBranch is the branch that readers see by default.
const MainBranch = "main"

// Table has the parts of a table's metadata that the sink reads. The catalog writes the metadata file.
type Table struct {
	Version         int               `json:"format-version"`
	UUID            string            `json:"table-uuid"`
	Location        string            `json:"location"`
	LastSequence    int64             `json:"last-sequence-number"`
	LastUpdated     int64             `json:"last-updated-ms"`
	LastColumnID    int               `json:"last-column-id"`
	NextRowID       int64             `json:"next-row-id"`
	SchemaID        int               `json:"current-schema-id"`
	Schemas         []Schema          `json:"schemas"`
	SpecID          int               `json:"default-spec-id"`
	Specs           []Spec            `json:"partition-specs"`
	Properties      map[string]string `json:"properties"`
	CurrentSnapshot *int64            `json:"current-snapshot-id"`
	Snapshots       []Snapshot        `json:"snapshots"`
	Refs            map[string]Ref    `json:"refs"`
}

// Snapshot is one state of a table's files.
type Snapshot struct {
	ID           int64             `json:"snapshot-id"`
	Parent       *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	Time         int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     int               `json:"schema-id"`
	FirstRowID   *int64            `json:"first-row-id,omitempty"`
	AddedRows    *int64            `json:"added-rows,omitempty"`
}

// Ref is a branch or a tag, with its retention.
type Ref struct {
	Snapshot       int64  `json:"snapshot-id"`
	Type           string `json:"type"`
	MinSnapshots   *int   `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAge *int64 `json:"max-snapshot-age-ms,omitempty"`
	MaxAge         *int64 `json:"max-ref-age-ms,omitempty"`
}

// Writable returns the reason why the sink cannot commit to a branch of the table, or nil.
func (t *Table) Writable(branch string) error {
	ref, exists := t.Ref(branch)
	switch {
	case t.Version != 2 && t.Version != 3:
		return fmt.Errorf("it has format version %d; Troupe writes versions 2 and 3", t.Version)
	case t.Properties["encryption.key-id"] != "":
		return errors.New("it is encrypted, which needs the connector's jar")
	case t.Schema() == nil:
		return errors.New("its metadata lacks the current schema")
	case exists && ref.Type != "branch":
		return fmt.Errorf("%s is not a branch", branch)
	case exists && t.Snapshot(ref.Snapshot) == nil:
		return fmt.Errorf("its metadata lacks the snapshot of the branch %s", branch)
	}
	return nil
}

// Schema returns the current schema.
func (t *Table) Schema() *Schema {
	if i := slices.IndexFunc(t.Schemas, func(s Schema) bool { return s.ID == t.SchemaID }); i >= 0 {
		return &t.Schemas[i]
	}
	return nil
}

// Snapshot returns a snapshot, or nil if it is unknown or has expired.
func (t *Table) Snapshot(id int64) *Snapshot {
	for i := len(t.Snapshots) - 1; i >= 0; i-- {
		if t.Snapshots[i].ID == id {
			return &t.Snapshots[i]
		}
	}
	return nil
}

// Ref returns a branch or a tag. The main branch need not be listed in Refs.
func (t *Table) Ref(name string) (Ref, bool) {
	ref, ok := t.Refs[name]
	if !ok && name == MainBranch && t.CurrentSnapshot != nil && *t.CurrentSnapshot != -1 {
		return Ref{Snapshot: *t.CurrentSnapshot, Type: "branch"}, true
	}
	return ref, ok
}

// Head returns the parent of a branch's next snapshot, or nil. A new branch starts from the main branch.
func (t *Table) Head(branch string) *Snapshot {
	for _, name := range []string{branch, MainBranch} {
		if ref, ok := t.Ref(name); ok {
			return t.Snapshot(ref.Snapshot)
		}
	}
	return nil
}

// Ancestors yields the head of a branch and its unexpired ancestors, the newest first.
func (t *Table) Ancestors(branch string) iter.Seq[*Snapshot] {
	return func(yield func(*Snapshot) bool) {
		s := t.Head(branch)
		for range t.Snapshots { // ends a cycle
			if s == nil || !yield(s) || s.Parent == nil {
				return
			}
			s = t.Snapshot(*s.Parent)
		}
	}
}

// Number returns a positive numeric property, or otherwise fallback.
func Number(properties map[string]string, name string, fallback int64) int64 {
	if n, err := strconv.ParseInt(strings.TrimSpace(properties[name]), 10, 64); err == nil && n > 0 {
		return n
	}
	return fallback
}

type mappedField struct {
	ID     int `json:"field-id"`
	Names  []string
	Fields []mappedField
}

// MappedNames returns the table's name mapping: the names that a field can have in records and imported files, by id.
func (t *Table) MappedNames() map[int][]string {
	var pending []mappedField
	if json.Unmarshal([]byte(t.Properties["schema.name-mapping.default"]), &pending) != nil {
		return nil
	}
	names := make(map[int][]string)
	for ; len(pending) > 0; pending = append(pending[1:], pending[0].Fields...) {
		names[pending[0].ID] = pending[0].Names
	}
	return names
}
