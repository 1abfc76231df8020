//go:build unix

package atomicfile

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// expect checks a file's content and mode, and the number of entries in its directory.
func expect(t *testing.T, path, content string, mode fs.FileMode, entries int) {
	t.Helper()
	got, readErr := os.ReadFile(path)
	info, statErr := os.Lstat(path)
	list, listErr := os.ReadDir(filepath.Dir(path))
	must(t, readErr, statErr, listErr)
	if string(got) != content || info.Mode() != mode || len(list) != entries {
		t.Errorf("got %q, %v, %v; want %q, %v, %d entries", got, info.Mode(), list, content, mode, entries)
	}
}

func TestWriteSetsTheMode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	must(t, os.WriteFile(path, []byte("old"), 0o600), os.Chmod(path, 0o644), Write(path, []byte("new"), 0o600))
	expect(t, path, "new", 0o600, 1)
}

func TestUpdateKeepsLinkAndModeAndRemovesLeftover(t *testing.T) {
	path, link := filepath.Join(t.TempDir(), "f"), filepath.Join(t.TempDir(), "link")
	other := filepath.Join(t.TempDir(), "other")
	must(t, Update(path, []byte("old"), 0o600), os.WriteFile(other, []byte("other"), 0o600))
	expect(t, path, "old", 0o600, 1)
	must(t, os.Chmod(path, 0o664), os.Symlink(path, link), os.Symlink(other, path+".tmp"))
	must(t, Update(link, []byte("new"), 0o600))
	expect(t, path, "new", 0o664, 1)
	expect(t, other, "other", 0o600, 1)
}

func TestFailureLeavesNoTemporaryFile(t *testing.T) {
	for name, replace := range map[string]func(string, []byte, fs.FileMode) error{"Write": Write, "Update": Update} {
		dir := t.TempDir()
		must(t, os.Mkdir(filepath.Join(dir, "d"), 0o700))
		err := replace(filepath.Join(dir, "d"), []byte("new"), 0o600)
		if list, _ := os.ReadDir(dir); err == nil || len(list) != 1 {
			t.Errorf("%s over a directory: %v, and %v is left", name, err, list)
		}
	}
}

func TestConcurrentWritesAreWhole(t *testing.T) {
	const size = 1 << 16
	path := filepath.Join(t.TempDir(), "f")
	var writers sync.WaitGroup
	for _, letter := range []byte("abcd") {
		writers.Go(func() {
			for range 5 {
				if err := Write(path, bytes.Repeat([]byte{letter}, size), 0o600); err != nil {
					t.Error(err)
				}
				if got, err := os.ReadFile(path); err != nil || len(got) != size || bytes.Count(got, got[:1]) != size {
					t.Errorf("read %d bytes that are not one write: %v", len(got), err)
				}
			}
		})
	}
	writers.Wait()
}
