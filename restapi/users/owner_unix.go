//go:build unix

package users

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives f the group of model, and with user set also its user.
func copyOwner(f *os.File, model fs.FileInfo, user bool) error {
	stat, ok := model.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	if user && f.Chown(int(stat.Uid), int(stat.Gid)) == nil {
		return nil
	}
	return f.Chown(-1, int(stat.Gid))
}
