package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Released is the latest released commit. This build must work in one cluster with its nodes, and continue its
// connectors.
const Released = "395cf643"

// building serializes the calls of ProgramOf.
var building sync.Mutex

// ProgramOf returns the path of the troupe program of an earlier commit, which it builds once for each
// test binary. It calls [tier.Missing] if the clone does not have the commit.
func ProgramOf(t testing.TB, commit string) string {
	t.Helper()
	tier.Integration(t)
	building.Lock()
	defer building.Unlock()
	path := filepath.Join(scratch, "troupe-"+commit)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		tier.Missing(t, fmt.Errorf("commit %s is missing: install git and run git fetch --unshallow: %w", commit, err))
	}
	src, archive := t.TempDir(), filepath.Join(t.TempDir(), "src.tar.gz")
	if out, err := exec.Command("git", "archive", "-o", archive, commit).CombinedOutput(); err != nil {
		t.Fatalf("exporting %s: %v\n%s", commit, err, out)
	}
	Unpack(t, archive, src)
	// Compiler flags come from the environment alone, so that this build shares the build cache with the
	// program under test. Omitting debug information shortens the link.
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, ".")
	build.Dir = src
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", commit, err, out)
	}
	return path
}
