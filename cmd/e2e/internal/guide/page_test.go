package guide

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func readAll(t *testing.T, pattern string) map[string]string {
	paths, _ := filepath.Glob("../../../../" + pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	texts := make(map[string]string)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		texts[filepath.Base(path)] += string(text)
	}
	return texts
}

// TestDocsGuides checks that each guide is short and complete, and has a test that make guides selects.
func TestDocsGuides(t *testing.T) {
	const maxWords = 600 // commands included
	tests := readAll(t, "cmd/e2e/*/*_test.go")
	for name, page := range readAll(t, "docs/guides/*.md") {
		if words := len(strings.Fields(page)); words > maxWords {
			t.Errorf("%s has %d words, want at most %d", name, words, maxWords)
		}
		for _, heading := range []string{"## What you need", "## Undo it"} {
			if !strings.Contains(page, "\n"+heading) {
				t.Errorf("%s lacks the heading %q", name, heading)
			}
		}
		if _, err := parse(page); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		tested := false
		for _, source := range tests {
			_, test, _ := strings.Cut(source, "func TestGuide")
			tested = tested || strings.Contains(test, `guide.Open(t, "`+name+`"`)
		}
		if !tested {
			t.Errorf("no TestGuide function in cmd/e2e opens %s", name)
		}
	}
}

func TestMissingLine(t *testing.T) {
	for shown, want := range map[string]string{
		"NAME ROWS\n\nat ….": "",
		"orders 3":           "orders 3",
		"order. 30":          "order. 30",
		"orders 30\nNAME …":  "NAME …",
		"NAME … 30":          "NAME … 30",
	} {
		if got := missingLine(shown, "NAME    ROWS\norders    30\nat 12:00.\n"); got != want {
			t.Errorf("%q: the missing line is %q, want %q", shown, got, want)
		}
	}
}
