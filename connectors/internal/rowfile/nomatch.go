package rowfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/listing"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/confine"
)

// noMatchInterval is the shortest time between two checks of a directory that has had matching files.
const noMatchInterval = 10 * time.Second

// reportNoMatch has the connector's status show that the pattern matches no file, or clears that report.
func (c *Connector) reportNoMatch(cc connectors.ConnectorContext, hasTasks bool) {
	advice.Waiting(cc, c.dir.noMatch(hasTasks), advice.Advice{Cause: advice.NoMatch, Cures: []advice.Cure{advice.Edit(
		fmt.Sprintf("Correct %s or %s, or add a matching file to the directory.", PatternKey, DirKey),
		PatternKey, DirKey)}})
}

// noMatch describes a directory in which no file matches; it returns "" if one does, or if the directory cannot be
// listed. A connector that has had files may have emptied its directory, so nearOnly reports only the files whose names
// fail to match because of their letter case or a .gz ending.
func (d directory) noMatch(nearOnly bool) string {
	dir, err := confine.Open(d.path)
	if err != nil {
		return ""
	}
	defer func() { _ = dir.Close() }() // nothing was written
	const chunk = 256                  // most directories have a match among their first entries
	var near, others []string
	for err == nil {
		var entries []os.DirEntry
		entries, err = dir.ReadDir(chunk)
		for _, e := range entries {
			lower := strings.TrimSuffix(strings.ToLower(e.Name()), ".gz")
			switch isNear, _ := filepath.Match(strings.ToLower(d.pattern), lower); {
			case d.matches(e):
				return ""
			case e.IsDir():
				others = append(others, e.Name()+"/")
			case isNear && !strings.HasPrefix(lower, "."):
				near = append(near, e.Name())
			default:
				others = append(others, e.Name())
			}
		}
	}
	text := fmt.Sprintf("no file in %s matches %s (setting %s); ", d.path, d.pattern, PatternKey)
	switch {
	case nearOnly && len(near) == 0:
		return ""
	case len(near)+len(others) == 0:
		return text + "the directory is empty"
	}
	slices.Sort(near)
	slices.Sort(others)
	return text + "it has " + listing.Names(append(near, others...))
}
