package manage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cmd/internal/connectorfile"
)

// wanted is a connector with the file that defines it.
type wanted struct {
	*connectorfile.Connector
	from string
}

// extensions are those of the files that are read from a folder.
var extensions = []string{".json", ".yaml", ".yml", ".properties"}

func isConnectorFile(name string) bool {
	return slices.Contains(extensions, strings.ToLower(filepath.Ext(name)))
}

func isHidden(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }

func fileFlags(fs *pflag.FlagSet, c *call) {
	fs.BoolVarP(&c.recursive, "recursive", "R", false, "read the files in subfolders too")
}

// fileSet collects the connectors of a command's files and folders.
type fileSet struct {
	connectors []wanted // sorted by name
	// gaps are the reasons why the set may lack a connector that the user has defined. They forbid pruning.
	gaps []string

	c       *call
	visited map[string]bool // real paths: symbolic links may lead to a file twice, or in a circle
}

// readFiles reads the arguments, of which "-" is standard input. It fails unless every file is readable, and names
// what it skips on standard error.
func readFiles(c *call) (*fileSet, error) {
	s := &fileSet{c: c, visited: make(map[string]bool)}
	for _, arg := range c.args {
		if err := s.addArgument(arg); err != nil {
			return nil, err
		}
	}
	if len(s.connectors) == 0 {
		return nil, wrong("found no connector in %s", strings.Join(c.args, ", "))
	}
	slices.SortStableFunc(s.connectors, func(a, b wanted) int { return cmp.Compare(a.Name, b.Name) })
	configs := make([]map[string]string, len(s.connectors))
	for i, w := range s.connectors {
		if i > 0 && w.Name == s.connectors[i-1].Name {
			return nil, wrong("connector %s is in %s and in %s", w.Name, s.connectors[i-1].from, w.from)
		}
		configs[i] = w.Config
	}
	c.filter.learn(nil, configs...)
	return s, nil
}

func (s *fileSet) addArgument(arg string) error {
	if arg == "-" {
		f, err := connectorfile.Read(s.c.In, "")
		return s.add("standard input", f, err)
	}
	info, err := os.Stat(arg)
	switch {
	case err != nil:
		return wrong("%v", err)
	case !info.IsDir():
		return s.addFile(arg)
	case !hasConnectorFile(arg, s.c.recursive) && hasConnectorFile(arg, true):
		return wrong("%s has files only in its subfolders; --recursive reads them", arg)
	case !hasConnectorFile(arg, true):
		return wrong("%s has no file that ends in %s", arg, strings.Join(extensions, ", "))
	}
	return s.addFolder(arg)
}

// firstVisit reports whether path leads to a file or folder that has not been read yet.
func (s *fileSet) firstVisit(path string) bool {
	path = realPath(path)
	first := !s.visited[path]
	s.visited[path] = true
	return first
}

func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

func (s *fileSet) addFolder(folder string) error {
	if !s.firstVisit(folder) {
		return nil
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		return wrong("%v", err)
	}
	for _, e := range entries {
		if err := s.addEntry(filepath.Join(folder, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// addEntry reads or skips one entry of a folder.
func (s *fileSet) addEntry(path string) error {
	info, err := os.Stat(path) // follows symbolic links
	switch {
	case err != nil && isHidden(path): // such as an editor's lock file
	case err != nil && isConnectorFile(path):
		return wrong("%v", err)
	case err != nil:
		s.skip(path, "it cannot be opened, and may be a link to a folder")
	case info.IsDir() && isHidden(path):
		if hasConnectorFile(path, true) {
			s.note(path+string(filepath.Separator), "it is hidden")
		}
	case info.IsDir() && s.c.recursive:
		return s.addFolder(path)
	case info.IsDir() && slices.ContainsFunc(s.c.args, func(arg string) bool { return realPath(arg) == realPath(path) }):
	case info.IsDir() && hasConnectorFile(path, true):
		s.skip(path+string(filepath.Separator), "it is a subfolder; --recursive reads it")
	case info.IsDir():
		s.note(path+string(filepath.Separator), "it is a subfolder without connector files")
	case !isConnectorFile(path):
	case !info.Mode().IsRegular(): // opening a named pipe blocks
		return wrong("%s is not a regular file", path)
	case isHidden(path) && !definesConnector(path):
		s.note(path, "it is hidden and defines no connector")
	default:
		return s.addFile(path)
	}
	return nil
}

// definesConnector reports whether a file is readable and names a connector class. Hidden files that do not, such
// as .gitlab-ci.yml, belong to other tools.
func definesConnector(path string) bool {
	f, err := connectorfile.ReadFile(path)
	return err == nil && len(f.Connectors) > 0 && f.Connectors[0].Config["connector.class"] != ""
}

// hasConnectorFile reports whether a folder may hold a connector file. A link or an unreadable folder may.
func hasConnectorFile(folder string, below bool) bool {
	found := errors.New("found")
	return fs.WalkDir(os.DirFS(folder), ".", func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != "." && (!below || isHidden(path)):
			return fs.SkipDir
		case !e.IsDir() && isConnectorFile(path), below && e.Type()&fs.ModeSymlink != 0:
			return found
		}
		return nil
	}) != nil
}

func (s *fileSet) addFile(path string) error {
	if !s.firstVisit(path) {
		return nil
	}
	f, err := connectorfile.ReadFile(path)
	return s.add(path, f, err)
}

// add adds the result of reading a file.
func (s *fileSet) add(from string, f *connectorfile.File, err error) error {
	if err != nil {
		return wrong("%s: %v", from, err)
	}
	for _, resource := range f.Skipped {
		s.note(resource+" in "+from, "it is not a KafkaConnector")
	}
	if len(f.Connectors)+len(f.Skipped) == 0 {
		s.skip(from, "it is empty")
	}
	for _, connector := range f.Connectors {
		switch {
		case strings.TrimSpace(connector.Name) == "":
			return wrong("%s: a connector has no name", from)
		case strings.ContainsFunc(connector.Name, unicode.IsControl):
			return wrong("%s: the name %q has a control character", from, connector.Name)
		case connector.Name != strings.TrimSpace(connector.Name):
			return wrong("%s: the name %q begins or ends with a space", from, connector.Name)
		case connector.Name != connector.Config["name"]:
			return wrong("%s: the connector is named %q, but %q in its config", from, connector.Name,
				connector.Config["name"])
		}
		s.connectors = append(s.connectors, wanted{connector, from})
	}
	return nil
}

// note names something that was skipped and defines no connector.
func (s *fileSet) note(what, why string) {
	fmt.Fprintln(s.c.Err, s.c.filter.line("Skipped "+what+": "+why+"."))
}

// skip names something that was skipped and may define a connector.
func (s *fileSet) skip(what, why string) {
	s.note(what, why)
	s.gaps = append(s.gaps, what)
}
