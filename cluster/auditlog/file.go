package auditlog

import (
	"fmt"
	"io/fs"
	"os"
	"sync"
)

// file appends lines to a path. It opens the path again after log rotation has moved or removed the file.
type file struct {
	path string

	mu     sync.Mutex // guards the fields below
	out    *os.File
	opened fs.FileInfo
	torn   bool // the last write may have ended within a line
}

func openFile(path string) (*file, error) {
	f := &file{path: path}
	if err := f.open(); err != nil {
		return nil, fmt.Errorf("opening %s: %w", FileSetting, err)
	}
	return f, nil
}

// open replaces the open file by the file at the path.
func (f *file) open() error {
	out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	opened, err := out.Stat()
	if err != nil {
		_ = out.Close()
		return err
	}
	if f.out != nil {
		_ = f.out.Close() // append has reported the errors of its writes
	}
	f.out, f.opened = out, opened
	return nil
}

func (f *file) append(line []byte, sync bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now, err := os.Stat(f.path); err != nil || !os.SameFile(now, f.opened) {
		if err := f.open(); err != nil {
			return err
		}
	}
	if f.torn {
		line = append([]byte("\n"), line...)
	}
	n, err := f.out.Write(line)
	if n > 0 {
		f.torn = line[n-1] != '\n'
	}
	if err == nil && sync && f.opened.Mode().IsRegular() {
		err = f.out.Sync()
	}
	return err
}

func (f *file) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.out.Close()
}
