package plaintext

import (
	"bytes"
	"compress/gzip"
	"io"

	"github.com/troupeio/troupe/internal/confine"
)

// Line returns the number of the line at which the position stands, 1 for the first. Those
// before the position at which the file was opened are counted when this is asked first.
func (f *File) Line() int {
	if f.above < 0 {
		f.above = f.countTo(f.from)
	}
	unread := f.raw.Bytes()
	if f.code != nil {
		unread = f.code.text
	}
	return f.above + f.lines - bytes.Count(unread, newline) + 1
}

// countTo counts the lines in the first n bytes of the file, as far as they can be read.
func (f *File) countTo(n int64) int {
	var r io.Reader
	if at, ok := f.raw.(io.ReaderAt); ok {
		r = io.NewSectionReader(at, 0, n)
	} else {
		file, err := confine.Open(f.path)
		if err != nil {
			return 0
		}
		defer func() { _ = file.Close() }()
		z, err := gzip.NewReader(file)
		if err != nil {
			return 0
		}
		r = io.LimitReader(z, n)
	}
	end, mac := newline, false
	if f.code != nil {
		end, mac = f.code.nl, f.code.mac
	}
	lines, unit := 0, len(end)
	buf := make([]byte, 256<<10) // whole units
	for {
		n, err := io.ReadFull(r, buf)
		b := buf[:n]
		if unit == 1 {
			lines += bytes.Count(b, end)
		}
		if mac {
			lines += bytes.Count(b, f.code.cr)
		}
		for ; unit > 1 && len(b) >= unit; b = b[unit:] {
			if bytes.Equal(b[:unit], end) {
				lines++
			}
		}
		if err != nil {
			return lines
		}
	}
}
