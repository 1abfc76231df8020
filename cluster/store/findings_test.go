package store

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

func openFindings(t *testing.T, content []byte) (keeper *finding.Keeper, path string, err error) {
	t.Helper()
	file := &FileFindings{Path: filepath.Join(t.TempDir(), "offsets.findings")}
	if content != nil {
		if err := os.WriteFile(file.Path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	keeper = finding.NewKeeper(file, nil, slog.New(slog.DiscardHandler))
	return keeper, file.Path, file.Open(keeper, nil)
}

// TestFindingsFormat opens a stored file, whose keys and values are also those of the status topic.
func TestFindingsFormat(t *testing.T) {
	const name = "a:connector-b"
	stored, err := os.ReadFile("testdata/findings-1.json")
	if err != nil {
		t.Fatal(err)
	}
	keeper, _, err := openFindings(t, stored)
	losses, dismissals := keeper.Of(name)
	if err != nil || len(losses) != 1 || losses[0].Count != 3 || len(dismissals) != 1 || dismissals[0].User != "ann" {
		t.Fatalf("losses %+v, dismissals %+v, error %v", losses, dismissals, err)
	}

	empty, path, _ := openFindings(t, nil)
	if err := empty.Import(t.Context(), name, []connectors.Finding{losses[0].Finding}, dismissals); err != nil {
		t.Fatal(err)
	}
	want := bytes.Replace(bytes.TrimSpace(stored), []byte("-0:connector"), []byte("--2:connector"), 1) // no task's record
	if written, _ := os.ReadFile(path); !bytes.Equal(written, want) {
		t.Errorf("written:\n%s\nwant:\n%s", written, want)
	}
}

func TestDamagedFindingsAreRefused(t *testing.T) {
	for _, content := range []string{"", `{"format":1,"rec`, `{"format":2,"records":{}}`, `[]`} {
		if _, path, err := openFindings(t, []byte(content)); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: error %v", content, err)
		}
	}
}
