package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/confine"
)

const (
	// markBytes is how much of the beginning of a file, and of what stands before a
	// position, tells it again. A file of up to twice that is compared as a whole.
	markBytes = 4 << 10

	// freshFor is how long after a change another one can leave the same time on the
	// file: file systems count in steps of up to two seconds.
	freshFor = 3 * time.Second
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// span is a part of a file with its checksum (CRC-32C).
type span struct {
	from, to int64
	sum      uint32
}

func spanOf(b []byte, from int64) span {
	return span{from, from + int64(len(b)), crc32.Checksum(b, castagnoli)}
}

// Mark returns what tells the file again: the checksums of its first bytes and of
// those before the position, as "from-to:checksum", separated by a blank. It is
// empty at the start of a file and for what is no file.
func (t *Tail) Mark() string {
	if t.kind != regular || t.pos == 0 {
		return ""
	}
	t.keepHead()
	before := t.buf[max(0, t.r-markBytes):t.r]
	last := spanOf(before, t.pos-int64(len(before)))
	if last.from == 0 {
		return last.String()
	}
	return t.head.String() + " " + last.String()
}

func (s span) String() string { return fmt.Sprintf("%d-%d:%08x", s.from, s.to, s.sum) }

// CheckMark says what is wrong with a mark.
func CheckMark(mark string) error {
	_, err := parseMark(mark)
	return err
}

func parseMark(mark string) ([]span, error) {
	var out []span
	for _, part := range strings.Fields(mark) {
		var s span
		if n, err := fmt.Sscanf(part, "%d-%d:%x", &s.from, &s.to, &s.sum); n != 3 || err != nil || s.String() != part ||
			s.from < 0 || s.to <= s.from || s.to-s.from > 1<<20 {
			return nil, fmt.Errorf("%q is no checksum of a part of a file (from-to:checksum)", part)
		}
		out = append(out, s)
	}
	return out, nil
}

// hasAll reports whether f has the parts with those checksums.
func hasAll(f *os.File, spans []span) bool {
	for _, s := range spans {
		if b, ok := readAt(f, s.from, s.to); !ok || b != nil && spanOf(b, s.from) != s {
			return false
		}
	}
	return true
}

// readAt reads a part of f; false when f ends before. What cannot be read is nil: the
// next [Tail.Fill] says why.
func readAt(f *os.File, from, to int64) ([]byte, bool) {
	b := make([]byte, to-from)
	switch n, err := f.ReadAt(b, from); {
	case n == len(b):
		return b, true
	case errors.Is(err, io.EOF):
		return nil, false
	}
	return nil, true
}

// has reports whether f has what was read up to buf[upTo]: the last bytes of it, and
// the first of the file.
func (t *Tail) has(f *os.File, upTo int) bool {
	known := t.buf[max(0, upTo-markBytes):upTo]
	if len(known) == 0 {
		return true
	}
	to := t.pos + int64(upTo-t.r)
	b, ok := readAt(f, to-int64(len(known)), to)
	return ok && (b == nil || bytes.Equal(b, known)) && (t.head.to == 0 || hasAll(f, []span{t.head}))
}

// keepHead takes the checksum of the first bytes while they are in memory.
func (t *Tail) keepHead() {
	if t.kind == regular && t.head.to == 0 && t.pos >= markBytes && t.pos == int64(t.r) {
		t.head = spanOf(t.buf[:markBytes], 0)
	}
}

// standAt drops what is unread and goes on at pos, of which the file has what is
// before it.
func (t *Tail) standAt(pos int64) error {
	if _, err := t.f.Seek(pos, io.SeekStart); err != nil {
		return err
	}
	before := make([]byte, min(pos, markBytes))
	if _, err := t.f.ReadAt(before, pos-int64(len(before))); err != nil {
		return err
	}
	if pos > markBytes && t.head.to == 0 {
		first := make([]byte, markBytes)
		if _, err := t.f.ReadAt(first, 0); err != nil {
			return err
		}
		t.head = spanOf(first, 0)
	}
	t.pos, t.buf, t.r, t.w = pos, before, len(before), len(before)
	return nil
}

// move goes on in the file that has taken the place of the one that is open, if that
// file begins with all that was read. A file that still has another name was not
// saved anew but renamed, and its successor may begin with the same few lines: it
// has to be long to be told, unless the other name is an editor's for a backup.
func (t *Tail) move() bool {
	if !isRemoved(t.f) && t.pos < markBytes && !t.isBackup() {
		return false
	}
	f, err := confine.Open(t.path)
	if err != nil {
		return false
	}
	st, err := f.Stat()
	if err == nil && st.Mode().IsRegular() && st.Size() >= t.end() && t.has(f, t.w) {
		if _, err = f.Seek(t.end(), io.SeekStart); err == nil {
			_ = t.f.Close()
			t.f, t.info, t.leaving, t.settled = f, st, false, time.Time{}
			return true
		}
	}
	_ = f.Close()
	return false
}

// isBackup reports whether an editor has kept what is open as the backup of what it saved.
func (t *Tail) isBackup() bool {
	st, err := os.Stat(t.path + "~")
	return err == nil && os.SameFile(st, t.info)
}

// unchanged reports whether a file ends where it was read to and was not changed
// since its content was last compared.
func (t *Tail) unchanged(st os.FileInfo) bool {
	return st.Size() == t.end() && !t.settled.IsZero() && st.ModTime().Equal(t.settled)
}

// settle notes that the content was found to be the same.
func (t *Tail) settle(st os.FileInfo) {
	if t.settled = st.ModTime(); time.Since(t.settled) < freshFor {
		t.settled = time.Time{}
	}
}
