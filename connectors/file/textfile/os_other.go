//go:build !unix

package textfile

import (
	"os"

	"github.com/troupeio/troupe/internal/confine"
)

func openNonblock(path string) (*os.File, error) { return confine.Open(path) }

// readable always says yes here: a read of standard input blocks until there is
// some, and so does a poll.
func readable(*os.File) bool { return true }

// lock is not known here; the file counts as ours.
func lock(*os.File) bool { return true }

func unlock(*os.File) {}

// isRemoved is not known here; the file counts as renamed.
func isRemoved(*os.File) bool { return false }
