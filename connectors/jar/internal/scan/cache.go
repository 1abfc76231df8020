package scan

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/troupeio/troupe/internal/atomicfile"
)

// cacheFormat changes whenever the same jars would give something else.
const cacheFormat = 1

// cache remembers what each location has, in a file that workers can share.
type cache struct {
	file    string // "": in memory alone
	log     *slog.Logger
	known   map[string]remembered // by location
	changed bool
}

type remembered struct {
	State string `json:"state"` // of the location's files
	All   bool   `json:"all"`   // every class was looked at
	found
}

type cacheFile struct {
	Format    int                   `json:"format"`
	Locations map[string]remembered `json:"locations"`
}

func openCache(file string, log *slog.Logger) *cache {
	c := &cache{file: file, log: log}
	c.known = c.read()
	return c
}

// read returns what the file has: nothing where it is broken or of another version.
func (c *cache) read() map[string]remembered {
	none := make(map[string]remembered)
	if c.file == "" {
		return none
	}
	b, err := os.ReadFile(c.file)
	if errors.Is(err, fs.ErrNotExist) {
		return none
	}
	var f cacheFile
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	if err != nil {
		c.log.Info("what is remembered of plugin.path can't be read, and is made again", "file", c.file, "err", err)
		return none
	}
	if f.Format != cacheFormat || f.Locations == nil {
		return none
	}
	return f.Locations
}

// get returns what is known of a location in a state. all: every class has to have been
// looked at.
func (c *cache) get(location, state string, all bool) (found, bool) {
	r, ok := c.known[location]
	return r.found, ok && r.State == state && (r.All || !all)
}

func (c *cache) put(location, state string, all bool, f found) {
	c.known[location], c.changed = remembered{state, all, f}, true
}

// save writes the file, if there is anything new. What other workers have written of other
// locations stays, unless those are gone.
func (c *cache) save(ours []string) {
	if c.file == "" || !c.changed {
		return
	}
	c.changed = false
	all := c.read()
	for at := range all {
		if _, err := os.Stat(at); err != nil {
			delete(all, at)
		}
	}
	for at, r := range c.known {
		if slices.Contains(ours, at) {
			all[at] = r
		}
	}
	if err := c.write(cacheFile{cacheFormat, all}); err != nil {
		c.log.Info("what was found on plugin.path can't be remembered, and is looked for at the next start", "file", c.file, "err", err)
	}
}

func (c *cache) write(f cacheFile) error {
	b, err := json.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.file), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(c.file, b, 0o600)
}
