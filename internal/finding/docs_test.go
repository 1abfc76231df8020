package finding

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestDocsListEveryCode compares codes.go with the tables of findings in the manual, both ways.
func TestDocsListEveryCode(t *testing.T) {
	matches := func(path, pattern string) (out []string) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			out = append(out, string(m[1]))
		}
		return out
	}
	declared := matches("codes.go", `= "([^"]*)"`)
	listed := matches("../../docs/troubleshooting.md", "(?m)^\\| `(\\w+)` \\| (?:loss|risk|either) \\| .+ \\| .+ \\|$")
	if !slices.Contains(declared, MoreFindings) {
		t.Fatalf("found only the codes %v", declared)
	}
	for i, code := range declared {
		if slices.Index(declared, code) != i {
			t.Errorf("the code %s is declared twice", code)
		}
		if !slices.Contains(listed, code) {
			t.Errorf("docs/troubleshooting.md lacks the row: | `%s` | loss, risk or either | meaning | cure |", code)
		}
	}
	for _, code := range listed {
		if !slices.Contains(declared, code) {
			t.Errorf("docs/troubleshooting.md lists %s, which codes.go lacks", code)
		}
	}
}
