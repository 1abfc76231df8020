package rowfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/confine"
)

// share selects the files of a directory that belong to one of count tasks.
type share struct {
	index, count uint32
	pinned       map[string]uint32 // the task of each file that is not assigned by its hash
}

var wholeDirectory = share{count: 1}

// maxPinned is the number of files up to which a directory is divided round-robin. A hash divides more files evenly
// enough, and their names would make the task configurations large.
const maxPinned = 256

// pinnedNames returns the value of pinnedKey for the files that a connector finds first, or "" if it needs none.
func pinnedNames(paths []string, tasks int) (string, error) {
	if tasks < 2 || len(paths) > maxPinned {
		return "", nil
	}
	names := make([]string, len(paths))
	for i, path := range paths {
		names[i] = filepath.Base(path)
	}
	list, err := json.Marshal(names)
	if err != nil {
		return "", fmt.Errorf("writing the list of files: %w", err)
	}
	return string(list), nil
}

// parseShare parses the values of shareKey and pinnedKey.
func parseShare(text, pinned string) (s share, err error) {
	if _, err := fmt.Sscanf(text, "%d/%d", &s.index, &s.count); err != nil || s.index >= s.count {
		return s, connectors.ConfigError("Invalid value %s for configuration %s: a task's index and the number of "+
			"tasks are expected, such as 0/2", text, shareKey)
	}
	if pinned == "" {
		return s, nil
	}
	var names []string
	if err := json.Unmarshal([]byte(pinned), &names); err != nil {
		return s, connectors.ConfigError("Invalid value %s for configuration %s: %v", pinned, pinnedKey, err)
	}
	s.pinned = make(map[string]uint32, len(names))
	for i, name := range names {
		s.pinned[name] = uint32(i) % s.count
	}
	return s, nil
}

func (s share) String() string { return fmt.Sprintf("%d/%d", s.index, s.count) }

// has reports whether the file with a name belongs to the share. The rule must never change: tasks of different
// releases run with the same configurations, and would skip some files and both read others.
func (s share) has(name string) bool {
	if task, ok := s.pinned[name]; ok {
		return task == s.index
	}
	return crc32.ChecksumIEEE([]byte(name))%s.count == s.index
}

// directory is the files of a directory whose names match a pattern.
type directory struct{ path, pattern string }

// list returns the paths of a share's files, sorted.
func (d directory) list(s share) ([]string, error) {
	entries, err := confine.ReadDir(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		err = connectors.Retriable(fmt.Errorf("listing %s: %w", d.path, err)) // it may be mounted late
		return nil, advice.With(err, advice.NotFound, advice.Edit("Create the directory, or correct "+DirKey+".", DirKey))
	}
	if err != nil {
		return nil, connectors.Errorf("listing %s: %w", d.path, err)
	}
	var out []string
	for _, e := range entries {
		if s.has(e.Name()) && d.matches(e) {
			out = append(out, filepath.Join(d.path, e.Name()))
		}
	}
	return out, nil
}

// matches reports whether an entry is a regular file, or a link to one, whose name matches the pattern.
func (d directory) matches(e fs.DirEntry) bool {
	if strings.HasPrefix(e.Name(), ".") && !strings.HasPrefix(d.pattern, ".") {
		return false
	}
	if ok, err := filepath.Match(d.pattern, e.Name()); err != nil || !ok {
		return false
	}
	if e.Type()&os.ModeSymlink != 0 {
		st, err := os.Stat(filepath.Join(d.path, e.Name()))
		return err == nil && st.Mode().IsRegular()
	}
	return e.Type().IsRegular()
}
