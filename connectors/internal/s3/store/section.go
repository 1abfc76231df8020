package store

import "io"

// viewer is a body that can return its bytes without a copy.
type viewer interface {
	// View returns some of the bytes from a position on, or nil if they must be read with ReadAt.
	View(at int64) []byte
}

// section is the range of a body that one request sends.
type section struct {
	*io.SectionReader
	body *guardedBody
}

func (b *guardedBody) section(offset, length int64) section {
	return section{io.NewSectionReader(b, offset, length), b}
}

// WriteTo implements [io.WriterTo], which lets the signature and the digest hash a body in memory without a copy.
func (s section) WriteTo(w io.Writer) (int64, error) {
	_, offset, length := s.Outer()
	at, _ := s.Seek(0, io.SeekCurrent)
	viewed, err := s.body.writeViews(w, offset+at, offset+length)
	if _, _ = s.Seek(viewed, io.SeekCurrent); err != nil {
		return viewed, err
	}
	copied, err := io.Copy(w, s.SectionReader)
	return viewed + copied, err
}

// writeViews writes the range up to its first byte that has no view, and returns the number of bytes.
func (b *guardedBody) writeViews(w io.Writer, from, end int64) (written int64, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	v, ok := b.r.(viewer)
	for ok && from+written < end {
		view := v.View(from + written)
		if len(view) == 0 {
			break
		}
		n, err := w.Write(view[:min(int64(len(view)), end-from-written)])
		if written += int64(n); err != nil {
			return written, err
		}
	}
	return written, nil
}
