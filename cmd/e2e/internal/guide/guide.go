// Package guide runs the sh blocks of a page in docs/guides, in order, as a reader does in one terminal. A plain block
// after an sh block lists lines that its commands must print. Between the blocks, the test checks the destination.
package guide

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// blockTimeout only ends a hung block.
const blockTimeout = 3 * time.Minute

// Guide is a reader's position in a page. Only the test's goroutine may use it.
type Guide struct {
	// Dir is the working directory of the commands. It starts empty.
	Dir string

	t       *testing.T
	steps   []step   // not yet run
	env     []string // added to the test's environment
	exports string   // the file that carries exported variables from block to block
}

// Open reads a page. variables alternates between the names and values that the page asks the reader to set.
// The test fails if it ends before the last block.
func Open(t *testing.T, name string, variables ...string) *Guide {
	t.Helper()
	home := t.TempDir()
	g := &Guide{Dir: t.TempDir(), t: t, exports: filepath.Join(home, "exports")}
	page, err := os.ReadFile(filepath.Join("docs", "guides", name))
	g.must(err)
	g.steps, err = parse(string(page))
	g.must(err)
	g.must(os.Symlink(harness.Program(t), filepath.Join(home, "troupe")))
	g.must(os.WriteFile(g.exports, nil, 0o600))
	// The unused address keeps the commands away from a developer's own worker.
	g.env = []string{"PATH=" + home + ":" + os.Getenv("PATH"), "XDG_CONFIG_HOME=" + t.TempDir(),
		"TMPDIR=" + t.TempDir(), "no_proxy=*", "NO_PROXY=*", "TROUPE_URL=http://" + tcptest.FreeAddr(t)}
	for name, value := range harness.Pairs(variables) {
		g.env = append(g.env, name+"="+value)
	}
	t.Cleanup(func() {
		if len(g.steps) > 0 && !t.Failed() && !t.Skipped() {
			t.Errorf("the test has not run this block of %s:\n%s", name, g.steps[0].script)
		}
	})
	return g
}

func (g *Guide) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// Relocate replaces a fixed address in the page, so that the test uses only its own ports.
func (g *Guide) Relocate(from, to string) {
	g.t.Helper()
	if !slices.ContainsFunc(g.steps, func(s step) bool { return strings.Contains(s.script, from) }) {
		g.t.Fatalf("no command has %q", from)
	}
	for i, s := range g.steps {
		g.steps[i] = step{strings.ReplaceAll(s.script, from, to), strings.ReplaceAll(s.shown, from, to)}
	}
}

func (g *Guide) next() step {
	g.t.Helper()
	if len(g.steps) == 0 {
		g.t.Fatal("the guide has no more blocks")
	}
	s := g.steps[0]
	g.steps = g.steps[1:]
	return s
}

// Run runs the next block and returns its output. Each command must succeed, and the output must have the lines that
// the page shows and the strings in want.
func (g *Guide) Run(want ...string) string {
	g.t.Helper()
	return g.Exits(0, want...)
}

// Exits is [Guide.Run] for a block that ends with an exit code.
func (g *Guide) Exits(code int, want ...string) string {
	g.t.Helper()
	output, problem := g.try(g.next(), code, want)
	if problem != "" {
		g.t.Fatal(problem)
	}
	g.t.Log(output)
	return output
}

// Await repeats [Guide.Run] on one block until it passes. It is for a block that only reads, and before which the page
// asks the reader to wait.
func (g *Guide) Await(want ...string) (output string) {
	g.t.Helper()
	s := g.next()
	tier.Poll(g.t, harness.Timeout, 500*time.Millisecond, func() (problem string) {
		output, problem = g.try(s, 0, want)
		return problem
	})
	g.t.Log(output)
	return output
}

// shellArgs returns the arguments with which bash runs a script after the earlier blocks. $0 is the file of exports.
func (g *Guide) shellArgs(script string) []string {
	return []string{"-euo", "pipefail", "-c", `. "$0"; ` + script, g.exports}
}

func (g *Guide) try(s step, code int, want []string) (output, problem string) {
	ctx, cancel := context.WithTimeout(g.t.Context(), blockTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", g.shellArgs(s.script+`export -p >"$0"`)...)
	shell.Dir, shell.WaitDelay = g.Dir, harness.Timeout
	shell.Env = append(shell.Environ(), g.env...)
	printed, err := shell.CombinedOutput()
	output = string(printed)
	if shell.ProcessState.ExitCode() != code {
		return output, fmt.Sprintf("%sended with %v, want the exit code %d:\n%s", s.script, err, code, output)
	}
	missing := missingLine(s.shown, output)
	for _, text := range want {
		if !strings.Contains(output, text) {
			missing = text
		}
	}
	if missing != "" {
		problem = fmt.Sprintf("%sdid not print %q:\n%s", s.script, missing, output)
	}
	return output, problem
}

// Start runs the next block in another terminal, and returns the server that its last line starts.
func (g *Guide) Start() *harness.Command {
	g.t.Helper()
	return g.StartIn(".")[0]
}

// StartIn is [Guide.Start] in each of several subdirectories, which stand for machines.
func (g *Guide) StartIn(dirs ...string) (servers []*harness.Command) {
	g.t.Helper()
	s := g.next()
	if s.shown != "" {
		g.t.Fatalf("a server's output is not compared:\n%s", s.shown)
	}
	// The server replaces the shell, so that it receives the test's signals and dies with the test.
	last := strings.LastIndexByte(strings.TrimSpace(s.script), '\n') + 1
	args := g.shellArgs(s.script[:last] + "exec " + s.script[last:])
	for _, dir := range dirs {
		servers = append(servers, harness.StartTroupe(g.t,
			kafkatest.ProcessSpec{Path: "bash", Args: args, Dir: filepath.Join(g.Dir, dir), Env: g.env}))
	}
	return servers
}
