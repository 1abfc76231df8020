// Package packages installs and runs the output of make dist, in containers.
package packages

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// dist is the output folder of this run. Its subfolder next has the deb of a later release.
const dist = ".cache/test/dist"

func TestMain(m *testing.M) { harness.Main(m) }

var buildOnce = sync.OnceValues(func() ([]byte, error) {
	if err := os.RemoveAll(dist); err != nil {
		return nil, err
	}
	out, err := exec.Command("make", "dist", "DIST="+dist, "RELEASE=1", "PLATFORMS=linux/"+runtime.GOARCH).CombinedOutput()
	if err != nil {
		return out, err
	}
	return exec.Command("make", "dist-deb", "DIST="+dist+"/next", "RELEASE=2").CombinedOutput()
})

// artifact returns the absolute path of the one file in dist that matches pattern.
func artifact(t *testing.T, pattern string) string {
	t.Helper()
	tier.Proof(t)
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		tier.Missing(t, errors.New("the tests of the packages need root on Linux"))
	}
	if out, err := buildOnce(); err != nil {
		t.Fatalf("building the packages: %v\n%s", err, out)
	}
	absolute, err := filepath.Abs(dist)
	if err != nil {
		t.Fatal(err)
	}
	found, err := filepath.Glob(filepath.Join(absolute, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("the files that match %s are %q, want one; error: %v", pattern, found, err)
	}
	return found[0]
}

// run returns the output of a command that must succeed.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func wantContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}
