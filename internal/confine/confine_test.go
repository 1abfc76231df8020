//go:build unix

package confine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// setUp changes into a directory with the writable folder data, the read-only folder keys, and the folder private.
// Each has a file that holds the folder's name.
func setUp(t *testing.T) string {
	top := t.TempDir()
	t.Chdir(top)
	for _, dir := range []string{"data", "data/sub", "data2", "keys", "private"} {
		must(t, os.Mkdir(dir, 0o700))
		must(t, os.WriteFile(dir+"/file", []byte(dir), 0o600))
	}
	must(t, os.Symlink("keys", "keys-link"))
	Apply(NewPolicy([]string{top + "/data/"}, []string{top + "/keys-link", top + "/not-mounted"}))
	t.Cleanup(func() { Apply(nil) })
	return top
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[*Error](err)
	return ok
}

func TestOpenFile(t *testing.T) {
	top := setUp(t)
	for link, target := range map[string]string{"data/inside": "sub/file", "data/absolute": top + "/data/sub/file",
		"data/out": "../private/file", "data/out-dir": top + "/private", "data/dangling": "../private/new",
		"data/chain": "dangling", "data/to-keys": "../keys/file", "private/in": "../data/file",
		"data/dangling-inside": "sub/new"} {
		must(t, os.Symlink(target, link))
	}
	for _, row := range []struct {
		path        string
		read, write bool
	}{
		{"data/file", true, true}, {top + "/data/sub/file", true, true}, {"data/sub/../file", true, true},
		{"data/new", true, true}, {"data/inside", true, true}, {"data/absolute", true, true},
		{"data/dangling-inside", true, true},
		{"keys/file", true, false}, {"keys-link/file", true, false}, {"data/to-keys", true, false},
		{"private/file", false, false}, {"private/missing", false, false}, {"data2/file", false, false},
		{"data/../private/file", false, false}, {"data/out", false, false}, {"data/out-dir/file", false, false},
		{"data/out-dir/new", false, false}, {"data/dangling", false, false}, {"data/chain", false, false},
		{"private/in", false, false}, {".", false, false},
	} {
		for _, flag := range []int{os.O_WRONLY | os.O_CREATE | os.O_APPEND, os.O_RDONLY} {
			allowed := row.write || row.read && flag == os.O_RDONLY
			f, err := OpenFile(row.path, flag, 0o600)
			if allowed && err != nil || !allowed && !isRefusal(err) {
				t.Errorf("OpenFile(%s, %#x): %v; allowed: %t", row.path, flag, err, allowed)
			}
			if err == nil {
				f.Close()
			}
		}
	}
	if entries, _ := os.ReadDir("private"); len(entries) != 2 {
		t.Errorf("the private folder has %v", entries)
	}
	for _, path := range []string{"data/missing", "not-mounted/file"} {
		if _, err := Open(path); !errors.Is(err, fs.ErrNotExist) || !strings.HasPrefix(err.Error(), "open "+path) {
			t.Errorf("Open(%s): %v", path, err)
		}
	}
	must(t, os.Symlink("loop", "data/loop"))
	for _, path := range []string{"data/loop", "data/out\x00", "data/" + strings.Repeat("a/", 5000)} {
		if _, err := Open(path); err == nil {
			t.Errorf("%.20q was opened", path)
		}
	}
}

func TestDirectories(t *testing.T) {
	setUp(t)
	must(t, os.Symlink("../private", "data/out"))
	if entries, err := ReadDir("data"); err != nil || len(entries) != 3 || entries[0].Name() != "file" {
		t.Errorf("ReadDir: %v, %v", entries, err)
	}
	if _, err := ReadDir("data/out"); !isRefusal(err) {
		t.Errorf("ReadDir through a link: %v", err)
	}
	for _, dir := range []string{"data/out", "keys"} {
		if err := Rename(dir, "file", "renamed"); !isRefusal(err) {
			t.Errorf("Rename in %s: %v", dir, err)
		}
	}
	must(t, Rename("data/sub", "file", "renamed"))
	_, err := os.Stat("data/sub/renamed")
	must(t, err)
}

// A name that alternates between a file and a link must never give the link's target.
func TestLinkThatAppearsAfterTheCheck(t *testing.T) {
	setUp(t)
	var wg sync.WaitGroup
	done := make(chan struct{})
	wg.Go(func() {
		defer close(done)
		for range 500 {
			_ = os.Symlink("../private/file", "data/next")
			_ = os.Rename("data/next", "data/file")
			_ = os.WriteFile("data/next", []byte("data"), 0o600)
			_ = os.Rename("data/next", "data/file")
		}
	})
	defer wg.Wait()
	for {
		if text, _ := ReadCredentials("data/file"); string(text) == "private" {
			t.Fatal("the link was followed")
		}
		select {
		case <-done:
			return
		default:
		}
	}
}

func TestReadCredentials(t *testing.T) {
	setUp(t)
	if text, err := ReadCredentials("private/file"); err != nil || string(text) != "private" {
		t.Errorf("the worker's own file: %q, %v", text, err)
	}
	must(t, os.Symlink("../private/file", "keys/out"))
	if _, err := ReadCredentials("keys/out"); !isRefusal(err) {
		t.Errorf("a link: %v", err)
	}
	must(t, os.Truncate("keys/file", maxReadBytes+1))
	if _, err := ReadCredentials("keys/file"); err == nil || !strings.Contains(err.Error(), "16 MiB") {
		t.Errorf("a large file: %v", err)
	}
}

func TestPolicy(t *testing.T) {
	top := setUp(t)
	for _, list := range [][]string{{"data"}, {"none", top}, {filepath.Join(top, "data/file")}} {
		if CheckFolders(list) == nil {
			t.Errorf("%v is accepted", list)
		}
	}
	Apply(NewPolicy([]string{"none"}, nil))
	if err := Check("data/file", Read); !isRefusal(err) || !strings.Contains(err.Error(), "may read: none") {
		t.Errorf("none: %v", err)
	}
	Apply(NewPolicy(nil, nil))
	must(t, Check("private/file", Write))
}
