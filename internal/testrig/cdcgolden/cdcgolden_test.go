package cdcgolden

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

func ownLines(t *testing.T) (*recordings, []*line) {
	t.Helper()
	own, err := openRecordings("")
	check(t, err)
	var all []*line
	for server := range classes {
		for _, file := range own.files(server) {
			lines, err := own.read(file)
			check(t, err)
			all = append(all, lines...)
		}
	}
	return own, all
}

func lineOf(t *testing.T, lines []*line, id string) *line {
	t.Helper()
	i := slices.IndexFunc(lines, func(l *line) bool { return l.id == id })
	if i < 0 {
		t.Fatalf("no case %s", id)
	}
	return lines[i]
}

func TestEveryDefectIsCorrectedAndDocumented(t *testing.T) {
	own, lines := ownLines(t)
	docs, err := os.ReadFile(filepath.Join(golden.ModuleRoot(), "docs", "differences.md"))
	check(t, err)
	for _, l := range lines {
		if l.uncorrected {
			t.Errorf("%s records a defect and has no correction", l.id)
		}
		if l.content["debeziumIsWrong"] == true && l.has("steps") && !strings.Contains(string(docs), "`"+l.name()+"`") {
			t.Errorf("docs/differences.md does not name the case `%s`", l.name())
		}
	}
	for _, c := range own.corrections {
		if !c.Used() {
			t.Errorf("no recording matches the correction of %q", c.Cases)
		}
	}
}

// TestOtherRecordings checks that a correction follows the statements of a case, and not only its name.
func TestOtherRecordings(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(ownDir(), "mysql_changes.jsonl"))
	check(t, err)
	dir := t.TempDir()
	changed := strings.ReplaceAll(string(text), "'rolled back'", "'undone'")
	check(t, os.WriteFile(filepath.Join(dir, "mysql_changes.jsonl"), []byte(changed), 0o600))
	other, err := openRecordings(dir)
	check(t, err)
	lines, err := other.read("mysql_changes")
	check(t, err)
	if lineOf(t, lines, "mysql/partial_json").uncorrected || !lineOf(t, lines, "mysql/xa").uncorrected {
		t.Error("want a correction for partial_json, and none for xa, whose statements differ")
	}
	if _, err := other.read("mysql_ddl"); !os.IsNotExist(err) || !slices.Contains(other.files(MySQL), "mysql_ddl") {
		t.Errorf("a missing file must be listed, and reported when it is read; got %v", err)
	}
}

// TestComparison changes one value of a recorded record at a time.
func TestComparison(t *testing.T) {
	_, lines := ownLines(t)
	var s scenario
	check(t, convert(lineOf(t, lines, "postgres/basic").content, &s))
	want := s.expand(s.Steps[3].Records[2]) // the delete of a key change
	for _, row := range []struct {
		pointer string
		value   any
		same    bool
	}{
		{"/value/source/lsn", 5, true},
		{"/offset/troupe_timeline", 1, true},
		{"/value/source/sequence", `[null,"7"]`, true},
		{"/value/source/lsn", nil, false},
		{"/value/source/lsn", "5", false},
		{"/value/source/sequence", "7", false},
		{"/value/source/ts_us", 1700000000000000, false},
		{"/value/source/snapshot", "false", false},
		{"/value/before/id", 9007199254740993, false},
		{"/value/before/v", "", false},
		{"/valueSchema/fields/0/optional", false, false},
		{"/headers/0/text", "{}", false},
		{"/offset/messageType", "DELETE", false},
		{"/offset/snapshot", "INITIAL", false},
		{"/partition", 0, false},
	} {
		got := clone(want)
		check(t, golden.Patch{Set: object{row.pointer: row.value}}.Apply(got))
		if differences := compareRecord(got, want, laneChanges, ""); (len(differences) == 0) != row.same {
			t.Errorf("%s = %v: got the differences %q, want none: %t", row.pointer, row.value, differences, row.same)
		}
	}
}
