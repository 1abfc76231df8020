// Package listing describes what a connector found where it looked, when a name or a pattern matches nothing.
package listing

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/confine"
)

// mostNamed is how many names a message lists.
const mostNamed = 5

// Names lists the first few names, such as "a, b, c, d, e and 4 more".
func Names(names []string) string {
	if len(names) <= mostNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:mostNamed], ", "), len(names)-mostNamed)
}

// mostCompared is how many entries of a directory are compared with the name of a missing file.
const mostCompared = 10_000

// NearFile returns the end of a message about a missing file: that its directory is missing too, or the file that was
// probably meant. It returns "" if there is nothing to add.
func NearFile(path string) string {
	dir, err := confine.Open(filepath.Dir(path))
	if os.IsNotExist(err) {
		return "; its directory does not exist either"
	} else if err != nil {
		return ""
	}
	defer func() { _ = dir.Close() }()         // nothing was written
	names, _ := dir.Readdirnames(mostCompared) // without names, the message lacks only its hint
	if near := configdef.Nearest(filepath.Base(path), names); near != "" {
		return "; its directory has " + near
	}
	return ""
}
