package users

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/troupeio/troupe/internal/atomicfile"
)

// newFileComment heads a file that [Edit] creates.
const newFileComment = "# The users of Troupe's REST API. Change them with `troupe users`; workers reload this file."

func decodeDocuments(text []byte) (documents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		document := new(yaml.Node)
		if err := decoder.Decode(document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

func emptyDocument(comment string) yaml.Node {
	return yaml.Node{Kind: yaml.DocumentNode, HeadComment: comment, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
}

// commentsOf returns the comments of a file without users, which the YAML parser drops.
func commentsOf(text []byte) string {
	lines := strings.Split(strings.ReplaceAll(string(text), "\r", ""), "\n")
	return strings.Join(slices.DeleteFunc(lines, func(l string) bool { return !strings.HasPrefix(l, "#") }), "\n")
}

// User returns the user with the given name, and whether it exists.
func (f *File) User(name string) (User, bool) {
	if i := f.index(name); i >= 0 {
		return f.Users[i], true
	}
	return User{Name: name}, false
}

func (f *File) index(name string) int {
	return slices.IndexFunc(f.Users, func(u User) bool { return u.Name == name })
}

// Put adds a user, or replaces the user with the same name.
func (f *File) Put(u User) error {
	entry := struct {
		Password string              `yaml:"password,omitempty"`
		Roles    map[string][]string `yaml:"roles,flow"`
		Topics   map[string][]string `yaml:"topics,flow,omitempty"`
		Tokens   []Token             `yaml:"tokens,omitempty"`
	}{u.Password, make(map[string][]string), make(map[string][]string), u.Tokens}
	for _, g := range u.Grants {
		role := g.Role.String()
		if entry.Roles[role] != nil && !slices.Equal(entry.Topics[role], g.Topics) {
			return fmt.Errorf("the role %s is given twice with different topic patterns; a user has one list for "+
				"each role", role)
		}
		entry.Roles[role] = append(entry.Roles[role], g.Connectors...)
		if g.Topics != nil {
			entry.Topics[role] = g.Topics
		}
	}
	value, mapping := new(yaml.Node), f.document.Content[0]
	if err := value.Encode(entry); err != nil {
		return err
	}
	mapping.Style = 0 // a file without users is {}
	if i := f.index(u.Name); i >= 0 {
		f.Users[i], mapping.Content[2*i+1] = u, value
		return nil
	}
	f.Users = append(f.Users, u)
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: u.Name}, value)
	return nil
}

// Remove removes a user, and reports whether it existed.
func (f *File) Remove(name string) bool {
	i, mapping := f.index(name), f.document.Content[0]
	if i >= 0 {
		f.Users, mapping.Content = slices.Delete(f.Users, i, i+1), slices.Delete(mapping.Content, 2*i, 2*i+2)
	}
	return i >= 0
}

// encode returns the text of the file, after checking that a worker can read it.
func (f *File) encode() ([]byte, error) {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(&f.document), encoder.Close()); err != nil {
		return nil, err
	}
	if _, err := parse(text.Bytes()); err != nil {
		return nil, fmt.Errorf("the changed users file would not be valid: %w", err)
	}
	return text.Bytes(), nil
}

// Edit applies change to the users file at path, and creates the file if it is missing. It replaces the file in one
// step, so a worker never reads a part of it, and concurrent edits wait for each other.
func Edit(path string, change func(*File) error) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	next, err := lock(path)
	if err != nil {
		return err
	}
	text, err := edited(path, change)
	if err == nil {
		if err = copyAccess(next, path); err != nil {
			err = fmt.Errorf("writing the users file: %w", err)
		}
	}
	if err != nil {
		_ = next.Close()
		_ = os.Remove(next.Name())
		return err
	}
	if err := atomicfile.Commit(next, path, text); err != nil {
		return fmt.Errorf("writing the users file: %w", err)
	}
	return nil
}

// edited returns the text of the users file at path after change.
func edited(path string, change func(*File) error) ([]byte, error) {
	f, err := Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = &File{document: emptyDocument(newFileComment)}, nil
	}
	if err != nil {
		return nil, err
	}
	if err := change(f); err != nil {
		return nil, err
	}
	return f.encode()
}

// lockWait is how long an edit waits for another edit of the same file.
const lockWait = 5 * time.Second

// lock creates the file that will replace path. While it exists, no other edit starts.
func lock(path string) (*os.File, error) {
	for deadline := time.Now().Add(lockWait); ; time.Sleep(10 * time.Millisecond) {
		next, err := os.OpenFile(path+".lock", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		switch {
		case err == nil:
			return next, nil
		case !errors.Is(err, fs.ErrExist):
			return nil, fmt.Errorf("writing the users file: %w", err)
		case time.Now().After(deadline):
			return nil, fmt.Errorf("another command is editing %s; if none is running, remove %[1]s.lock", path)
		}
	}
}

// copyAccess gives next the owner and mode of the file at path. A new file gets the group of its folder, which is
// how the worker's user can read a file that root creates.
func copyAccess(next *os.File, path string) error {
	old, err := os.Stat(path)
	if err == nil {
		return errors.Join(copyOwner(next, old, true), next.Chmod(old.Mode().Perm()))
	}
	if folder, err := os.Stat(filepath.Dir(path)); err == nil {
		_ = copyOwner(next, folder, false) // only root and members may give a file to a group
	}
	return next.Chmod(0o640)
}
