package access

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/confine"
)

// SecretFolders returns those of the connectors' read-only folders that a provider prefix points into, also under
// their real paths. References need read access to such a folder, which would let a file source copy all its files to
// a topic, regardless of the prefixes.
func SecretFolders(prefixes, readOnly []string) (folders []string) {
	for _, folder := range readOnly {
		names := []string{filepath.Clean(folder)}
		if real, err := filepath.EvalSymlinks(folder); err == nil && real != names[0] {
			names = append(names, real)
		}
		if slices.ContainsFunc(prefixes, func(prefix string) bool {
			_, path, _ := strings.Cut(prefix, ":")
			return filepath.IsAbs(path) && folderOf(path, names) != ""
		}) {
			folders = append(folders, names...)
		}
	}
	return folders
}

// secretFolderIn returns the folder of secrets from which a setting makes a file connector read records, or "".
func (l Limits) secretFolderIn(key, value string) string {
	if value = confine.TrimPath(value); value == "" || key != "file" && key != "dir" {
		return ""
	}
	path, err := filepath.Abs(value)
	if err != nil {
		return "" // the connector cannot open it either
	}
	return folderOf(path, l.SecretFolders)
}

// folderOf returns the first of the folders that contains an absolute path, or "".
func folderOf(path string, folders []string) string {
	for _, folder := range folders {
		if name, err := filepath.Rel(folder, path); err == nil && filepath.IsLocal(name) {
			return folder
		}
	}
	return ""
}
