// Package reload keeps a value that is read from files current while the files change.
package reload

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/troupeio/troupe/internal/confine"
)

// interval is the shortest time between two checks of the files.
const interval = time.Second

// Value is the last good result of a load function. It needs no goroutine: Get checks the files. It compares their
// contents, because deployment tools keep modification times and Kubernetes swaps symbolic links.
type Value[T any] struct {
	what  string
	paths []string
	log   *slog.Logger
	load  func() (T, error)

	mu      sync.Mutex // guards the fields below
	value   T
	digest  [sha256.Size]byte // of the files before the last load
	checked time.Time
}

// New calls load and returns its error. what names the files in log messages, as in "the users file".
func New[T any](what string, paths []string, log *slog.Logger, load func() (T, error)) (*Value[T], error) {
	v := &Value[T]{what: what, paths: paths, log: log, load: load, digest: digestOf(paths), checked: time.Now()}
	var err error
	if v.value, err = load(); err != nil {
		return nil, err
	}
	return v, nil
}

// Get returns the value, after loading it again if a file has changed. If that fails, Get logs the error once and
// returns the last good value.
func (v *Value[T]) Get() T {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.checked) < interval {
		return v.value
	}
	v.checked = time.Now()
	// Take the digest first, so that a change during the load causes another load.
	digest := digestOf(v.paths)
	if digest == v.digest {
		return v.value
	}
	v.digest = digest
	value, err := v.load()
	if err != nil {
		v.log.Error("could not reload "+v.what+"; the last good version stays in use", "err", err)
		return v.value
	}
	v.log.Info("reloaded "+v.what, "files", v.paths)
	v.value = value
	return value
}

// digestOf hashes the contents of the files, and the errors of unreadable files.
func digestOf(paths []string) [sha256.Size]byte {
	h := sha256.New()
	for _, path := range paths {
		content, err := confine.ReadCredentials(path)
		fmt.Fprintln(h, len(content), err)
		h.Write(content)
	}
	return [sha256.Size]byte(h.Sum(nil))
}
