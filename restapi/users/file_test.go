package users

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/troupeio/troupe/restapi/access"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cheapHash hashes a password at the lowest cost.
func cheapHash(t testing.TB, password string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	must(t, err)
	return string(hash)
}

func put(t testing.TB, path string, u User) {
	t.Helper()
	must(t, Edit(path, func(f *File) error { return f.Put(u) }))
}

func TestParse(t *testing.T) {
	const viewer = "ann:\n  roles: {viewer: ['*']}\n"
	token := "  tokens: [{sha256: " + strings.Repeat("ab", 32) + "}]\n"
	for _, tc := range []struct{ name, text, problem string }{
		{"empty", "", ""},
		{"comments", "# none yet\n", ""},
		{"no users", "{}", ""},
		{"token only", viewer + token, ""},
		{"htpasswd's hash", viewer + "  password: $2y$" + cheapHash(t, "x")[4:], ""},
		{"plain password", viewer + "  password: hunter2", "line 3: ann.password: it is not a bcrypt hash"},
		{"slow hash", viewer + "  password: $2a$31" + cheapHash(t, "x")[6:], "cost 31"},
		{"password file", "ann=hunter2\n", "`name: value`"},
		{"no roles", "ann: {}", "line 1: ann: the user has no roles"},
		{"unknown role", "ann:\n  roles:\n    root: ['*']", `line 3: ann.roles.root: "root" is not a role`},
		{"no patterns", "ann:\n  roles:\n    editor:", "no connector pattern"},
		{"one pattern", "ann:\n  roles:\n    editor: a-*", "a list of connector patterns"},
		{"limited admin", "ann:\n  roles: {admin: [a]}", "cannot be limited"},
		{"mistyped member", viewer + "  pasword: x", "line 3: ann.pasword: a user has only"},
		{"mistyped expiry", viewer + "  tokens: [{expire: 2020-01-01}]", "a token has only"},
		{"plain token", viewer + "  tokens: [{sha256: hunter2}]", "64 hexadecimal digits"},
		{"repeated user", viewer + viewer, "line 3: ann: it appears twice"},
		{"shared token", viewer + token + "bob" + viewer[3:] + token, "ann has the token abababab too"},
		{"two documents", viewer + "---\nbob: {}", "second YAML document"},
		{"cut off", "ann:\n  roles: {viewer: [", "line 2"},
	} {
		_, err := parse([]byte(tc.text))
		if (err == nil) != (tc.problem == "") || err != nil && !strings.Contains(err.Error(), tc.problem) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.problem)
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: the error quotes the secret: %v", tc.name, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("ann:\n  roles: {viewer: ['*']}\n  tokens: [{sha256: ab, expires: 2030-01-01}]\n")
	f.Add("a: &x {roles: {admin: ['*']}}\nb: *x")
	f.Add("---\n")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := parse([]byte(text))
		if err != nil {
			return
		}
		for _, u := range file.Users {
			if len(u.Grants) == 0 || CheckName(u.Name) != nil {
				t.Errorf("accepted %+v", u)
			}
		}
	})
}

func TestEditKeepsUsersCommentsAndMode(t *testing.T) {
	dir := t.TempDir()
	path, link := filepath.Join(dir, "users.yaml"), filepath.Join(dir, "link")
	must(t, os.WriteFile(path, []byte("\ufeff# ask ops\r\n"), 0o600))
	if os.Symlink(path, link) != nil {
		link = path
	}
	_, token := NewToken(time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC))
	var want []User
	for _, name := range []string{"0123", "null", "<<", "a #b", "é@example.com", "gone"} {
		u := User{Name: name, Password: cheapHash(t, name),
			Grants: []access.Grant{{Role: access.Editor, Connectors: []string{"*-eu", "1e3", "a: b"}}}}
		if name == "null" {
			u.Password, u.Tokens = "", []Token{token}
		}
		put(t, link, u)
		want = append(want, u)
	}
	must(t, Edit(link, func(f *File) error { f.Remove("gone"); return nil }))
	f, err := Read(path)
	must(t, err)
	if want = want[:len(want)-1]; !reflect.DeepEqual(f.Users, want) {
		t.Errorf("read %+v\nwant %+v", f.Users, want)
	}
	text, _ := os.ReadFile(path)
	info, _ := os.Stat(path)
	if !strings.HasPrefix(string(text), "# ask ops\n") || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v:\n%s", info.Mode(), text)
	}
}

func TestEditLeavesABrokenFileAlone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.yaml")
	must(t, os.WriteFile(path, []byte("ann: ["), 0o600))
	err := Edit(path, func(*File) error { return nil })
	text, _ := os.ReadFile(path)
	if files, _ := os.ReadDir(filepath.Dir(path)); err == nil || string(text) != "ann: [" || len(files) != 1 {
		t.Errorf("%v; the file has %q, the folder %v", err, text, files)
	}
}

func TestConcurrentEditsAddUp(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.yaml")
	var edits sync.WaitGroup
	for i := range 4 {
		edits.Go(func() {
			u := User{Name: fmt.Sprint("user", i), Grants: access.Everywhere(access.Viewer)}
			if err := Edit(path, func(f *File) error { return f.Put(u) }); err != nil {
				t.Error(err)
			}
		})
	}
	edits.Wait()
	if f, err := Read(path); err != nil || len(f.Users) != 4 {
		t.Errorf("%+v, %v", f, err)
	}
}
