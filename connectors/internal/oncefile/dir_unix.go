//go:build unix

package oncefile

import (
	"errors"

	"github.com/troupeio/troupe/internal/confine"
)

// syncDir forces the names in a directory to the disk.
func syncDir(path string) error {
	d, err := confine.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
