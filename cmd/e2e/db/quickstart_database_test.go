package db

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestQuickStartDatabase follows the quick start's part about a database, command by
// command: with sqlite3, and with what the page has for those who lack it.
func TestQuickStartDatabase(t *testing.T) {
	harness.Parallel(t)
	page, err := os.ReadFile("docs/quick-start.md")
	if err != nil {
		t.Fatal(err)
	}
	_, part, _ := strings.Cut(string(page), "\n## Change a row in a database\n")
	part, _, _ = strings.Cut(part, "\n## ")
	blocks := regexp.MustCompile("(?s)\n```(?:sh)?\n(.*?)```").FindAllStringSubmatch(part, -1)
	if len(blocks) != 4 {
		t.Fatalf("%d blocks in the page, want a function, two of commands and a table", len(blocks))
	}
	function, look, change, want := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1]
	for tool, before := range map[string]string{"sqlite3": "", "python3": function} {
		t.Run(tool, func(t *testing.T) {
			for _, name := range []string{tool, "bash", "kcat"} {
				if _, err := exec.LookPath(name); err != nil {
					tier.Missing(t, fmt.Errorf("install the package %s: %w", name, err))
				}
			}
			dir, kafka := t.TempDir(), tcptest.FreeAddr(t)
			p := harness.RunTroupe(t, nil, "dev", "--data", dir, "--kafka", kafka, "--rest", "127.0.0.1:0", "--registry", "127.0.0.1:0")
			p.WaitLog("Ctrl-C stops it")
			shell := func(commands string) string {
				c := exec.CommandContext(t.Context(), "bash", "-c", before+strings.ReplaceAll(commands, "127.0.0.1:9092", kafka))
				c.Dir = dir
				out, err := c.CombinedOutput()
				if err != nil {
					return err.Error() + ": " + string(out)
				}
				return string(out)
			}
			harness.Eventually(t, func() string {
				out := shell(look)
				if strings.Count(out, "|Ada|120|") != 1 || strings.Count(out, `"owner":"Ada","balance":120`) != 1 {
					return "the table and its topic are: " + out
				}
				return ""
			})
			out := shell(change)
			lines := strings.Split(strings.TrimSpace(change), "\n")
			harness.Eventually(t, func() string { // the page's second is one of a quiet machine
				if out == want {
					return ""
				}
				out = shell(lines[len(lines)-1])
				return "the copy is: " + out
			})
		})
	}
}
