//go:build unix

package textfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/troupeio/troupe/internal/confine"
)

// openNonblock opens a named pipe without waiting for its writer; the runtime
// then lets a read end by a deadline.
func openNonblock(path string) (*os.File, error) {
	return confine.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
}

// readable reports whether a read of f would return at once. Standard input may
// be shared with other processes, so it is not made non-blocking.
func readable(f *os.File) bool {
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
	n, err := unix.Poll(fds, 1)
	return err == nil && n > 0
}

// lock takes f for this process's open file alone; false when another has it.
// A file system without locks counts as unlocked.
func lock(f *os.File) bool {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	return !errors.Is(err, unix.EWOULDBLOCK)
}

func unlock(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// isRemoved reports whether f has no name any more.
func isRemoved(f *os.File) bool {
	var st unix.Stat_t
	return unix.Fstat(int(f.Fd()), &st) == nil && st.Nlink == 0
}
