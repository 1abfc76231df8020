// Package confine limits the files that connectors can use to the folders that the worker's settings list.
//
// The policy belongs to the process, because files are opened far from any configuration. Until [Apply] is called,
// every function here behaves like its counterpart in package os.
package confine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"unicode"

	"github.com/troupeio/troupe/internal/advice"
)

// The worker settings that list the folders.
const (
	PathsSetting     = "connector.allowed.paths"
	ReadPathsSetting = "connector.allowed.read.paths"
)

// noFolder is the list entry that turns confinement on without allowing a folder.
const noFolder = "none"

const (
	maxPathBytes = 4096
	maxLinks     = 40
)

// Access is the way in which a file is used.
type Access uint8

// Write includes Read.
const (
	Read Access = iota
	Write
)

type folder struct {
	listed string // as in the setting
	real   string // without symbolic links
	access Access
}

// Policy lists the folders that connectors can use. A nil policy allows every file.
type Policy struct{ folders []folder }

// current is the policy of the process.
var current atomic.Pointer[Policy]

// Apply makes p the policy of the process.
func Apply(p *Policy) { current.Store(p) }

// Active reports whether files are confined.
func Active() bool { return current.Load() != nil }

// CheckFolders returns an error if list is not a valid value of [PathsSetting] or [ReadPathsSetting].
func CheckFolders(list []string) error {
	if slices.Equal(list, []string{noFolder}) {
		return nil
	}
	for _, path := range list {
		if !filepath.IsAbs(path) {
			return fmt.Errorf("%q is not an absolute path", path)
		}
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			return fmt.Errorf("%s is not a folder", path)
		}
	}
	return nil
}

// NewPolicy returns the policy for two lists that have passed [CheckFolders], or nil if both are empty. It resolves
// the folders' own symbolic links once, so replacing a folder with a link later does not widen the policy.
func NewPolicy(writable, readable []string) *Policy {
	if len(writable)+len(readable) == 0 {
		return nil
	}
	p := &Policy{}
	add := func(list []string, access Access) {
		for _, path := range list {
			if path != noFolder {
				path = filepath.Clean(path)
				p.folders = append(p.folders, folder{path, resolveLinks(path, new(int)), access})
			}
		}
	}
	add(writable, Write)
	add(readable, Read)
	return p
}

// Check returns an [*Error] if connectors may not use path in this way. The file need not exist.
func Check(path string, access Access) error {
	_, err := Resolve(path, access)
	return err
}

// Resolve is [Check] for libraries that open files themselves. It returns the path that they should open.
func Resolve(path string, access Access) (string, error) {
	p := current.Load()
	if p == nil {
		return path, nil
	}
	root, name, err := p.locate(path, access)
	return filepath.Join(root, name), err
}

// locate returns the allowed folder that holds the target of path, and the target's name within it. The path must
// be allowed both as written and with its links resolved.
func (p *Policy) locate(path string, access Access) (root, name string, err error) {
	if len(path) > maxPathBytes || strings.ContainsRune(path, 0) {
		return "", "", errors.New("a path must have at most 4096 bytes, and no NUL character")
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return "", "", err
	}
	if !p.lists(abs, access) {
		return "", "", &Error{policy: p, path: path, access: access}
	}
	real := resolveLinks(abs, new(int))
	for _, f := range p.folders {
		if name, ok := within(f.real, real); ok && f.access >= access {
			return f.real, name, nil
		}
	}
	return "", "", &Error{policy: p, path: path, access: access, link: true}
}

// lists reports whether an absolute path, as written, is inside a folder with this access.
func (p *Policy) lists(path string, access Access) bool {
	return slices.ContainsFunc(p.folders, func(f folder) bool {
		_, listed := within(f.listed, path)
		_, real := within(f.real, path)
		return f.access >= access && (listed || real)
	})
}

func within(dir, path string) (name string, ok bool) {
	name, err := filepath.Rel(dir, path)
	return name, err == nil && filepath.IsLocal(name)
}

// resolveLinks is filepath.EvalSymlinks for a clean absolute path that may not exist yet. It also follows a link
// to a missing target, which a sink would create. followed counts those links, to end loops.
func resolveLinks(path string, followed *int) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	dir := filepath.Dir(path)
	if dir == path {
		return path
	}
	dir = resolveLinks(dir, followed)
	path = filepath.Join(dir, filepath.Base(path))
	target, err := os.Readlink(path)
	if err != nil || *followed >= maxLinks {
		return path
	}
	*followed++
	if !filepath.IsAbs(target) {
		target = filepath.Join(dir, target)
	}
	return resolveLinks(filepath.Clean(target), followed)
}

// Error is the refusal of a path. It does not reveal whether the file exists, or the target of a link.
type Error struct {
	policy *Policy
	path   string
	access Access
	link   bool // the path is allowed as written, but its target is not
}

// Error names the path and the allowed folders.
func (e *Error) Error() string {
	var folders []string
	for _, f := range e.policy.folders {
		if f.access >= e.access {
			folders = append(folders, f.listed)
		}
	}
	if folders == nil {
		folders = []string{noFolder}
	}
	where, verb, settings := "is", "write to", PathsSetting
	if e.link {
		where = "has a symbolic link that leads"
	}
	if e.access == Read {
		verb, settings = "read", PathsSetting+" and "+ReadPathsSetting
	}
	return fmt.Sprintf("%s %s outside the folders that connectors may %s: %s (the worker's %s)",
		e.path, where, verb, strings.Join(folders, ", "), settings)
}

// Advice returns the cause and the cure.
func (e *Error) Advice() advice.Advice {
	cure := "Use a path inside an allowed folder"
	if e.link {
		cure = "Remove the link, or replace it with the file"
	}
	return advice.Advice{Cause: advice.Permission, Cures: []advice.Cure{advice.Restart(cure +
		", or have an administrator add the folder to the worker's " + PathsSetting + ". Then restart the connector.")}}
}

// TrimPath removes the spaces and control characters that the readers of settings ignore around a value.
func TrimPath(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return r <= ' ' || unicode.IsSpace(r) })
}
