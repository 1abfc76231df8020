// Package atomicfile replaces files so that a reader, or the next process after a crash, finds either the old or the
// new content. Its functions return once the content and the directory entry are on the disk.
//
// An error leaves the old file unchanged, unless only the final sync of the directory failed.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

const createNew = os.O_WRONLY | os.O_CREATE | os.O_EXCL

// Write replaces whatever is at path, a symbolic link too, by a file with the mode perm (before the umask). Several
// processes may write at once; the last one wins. A crash can leave a file path.*.tmp behind.
func Write(path string, content []byte, perm fs.FileMode) error {
	temp, err := os.OpenFile(path+"."+rand.Text()[:10]+".tmp", createNew, perm)
	if err != nil {
		return err
	}
	return Commit(temp, path, content)
}

// Update replaces the content of a file that has only one writer. It follows a symbolic link and keeps the file's mode;
// a new file gets perm (before the umask). The temporary file is always path.tmp, so crashes leave at most one behind.
func Update(path string, content []byte, perm fs.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// A leftover might be a link, so it is removed instead of overwritten.
	if err := os.Remove(path + ".tmp"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	temp, err := os.OpenFile(path+".tmp", createNew, perm)
	if err != nil {
		return err
	}
	if old, err := os.Stat(path); err == nil {
		if err := temp.Chmod(old.Mode().Perm()); err != nil {
			return errors.Join(err, temp.Close(), os.Remove(temp.Name()))
		}
	}
	return Commit(temp, path, content)
}

// Commit writes content to temp, an empty file in the directory of path, and renames it to path. It always closes
// temp, and removes it if it was not renamed.
func Commit(temp *os.File, path string, content []byte) error {
	_, err := temp.Write(content)
	if err = errors.Join(err, temp.Sync(), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name())
		return err
	}
	return syncDir(filepath.Dir(path))
}

// syncDir forces a directory's entries to the disk. Windows and some network file systems cannot do that, and neither
// can a user who may not list the directory; these cases are not errors.
func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err == nil {
		err = errors.Join(dir.Sync(), dir.Close())
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
