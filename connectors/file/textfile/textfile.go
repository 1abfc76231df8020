// Package textfile is what the connectors for text files share: a [Tail] that
// follows a growing file through rotation, truncation and overwriting, an [Appender]
// that never leaves half a row behind if it can help it, and the decoding of bytes
// that are not UTF-8.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/confine"
)

const (
	minChunk = 16 << 10 // for files to which little is added at a time
	maxChunk = 1 << 20  // beyond this, larger reads gain nothing measurable
)

// BatchBytes is how much of its files a poll should take at most, whatever the number
// of rows: a batch of long ones would hold a whole file in memory.
const BatchBytes = 4 << 20

// Change is what has become of a file since it was opened.
type Change uint8

// The changes that a Tail notices.
const (
	Same        Change = iota // the file is the one that is open
	Replaced                  // another file stands under the name (rotation by renaming)
	Truncated                 // the file was cut off: it is shorter than what was read of it
	Overwritten               // the file was written over: what was read of it is not there any more
	Undone                    // only what was read and not consumed is gone; the Tail has dropped it
)

// Tail reads a file from a byte position on, as it grows.
//
// What it has read lies in a chunk that is never overwritten: slices of
// [Tail.Bytes] stay valid and may be shared with records. A new chunk is taken
// when the old one is full; what is unread of it, at most one row, is copied.
// Memory is bounded by the longest row (up to three times its length while it is
// incomplete), and the copying is linear in it because chunks double. Bounding the
// row is up to the caller: nothing else ends a file without line ends.
//
// A file is known by its content, see [Tail.Change].
//
// It is used by one goroutine at a time.
type Tail struct {
	path string
	f    *os.File
	info os.FileInfo
	kind kind

	buf  []byte // of a regular file it begins with the last bytes before r
	r, w int    // buf[r:w] is read and not consumed
	pos  int64  // of buf[r] in the file

	head    span      // the first bytes, once the position is behind them
	settled time.Time // when the file was last changed, if a later change has another time
	grown   time.Time // when something was last read
	size    int64     // of the file, when it was last seen to continue after what was read; else 0
	checked time.Time // when the file was last seen to have what was read
	leaving bool      // another file was seen under the name; see Change
	over    bool      // the last read met the end
}

type kind uint8

const (
	regular  kind = iota
	pollable      // named pipe or device: reads end by a deadline
	standard      // standard input: asked with poll(2) before each read
)

// String says in a word or two what has become of the file.
func (c Change) String() string {
	return [...]string{"the same", "replaced", "truncated", "written over", "cut back to the last line end"}[c]
}

// Open opens path for reading from byte position pos on. past is true when the
// file is shorter than that, which means that it was replaced or truncated while
// nobody looked: then the Tail stands at 0. The error satisfies
// errors.Is(err, os.ErrNotExist) when there is no such file.
func Open(path string, pos int64) (t *Tail, past bool, err error) {
	return Resume(path, pos, "")
}

// Resume is [Open] for a file of which a [Tail.Mark] was kept: other is true also
// when the file does not have that mark. An empty mark is any file's.
func Resume(path string, pos int64, mark string) (t *Tail, other bool, err error) {
	spans, err := parseMark(mark)
	if err != nil {
		return nil, false, err
	}
	st, err := os.Stat(path)
	if err != nil {
		return nil, false, fmt.Errorf("opening %s: %w", path, unwrapPath(err))
	}
	if st.IsDir() {
		return nil, false, connectors.ConfigError("opening %s: it is a directory, not a file", path)
	}
	t = &Tail{path: path}
	if st.Mode().IsRegular() {
		t.f, err = confine.Open(path)
	} else {
		t.kind = pollable
		t.f, err = openNonblock(path)
	}
	if err != nil {
		return nil, false, fmt.Errorf("opening %s: %w", path, unwrapPath(err))
	}
	// The file that is open counts, not the one that was looked at before.
	if t.info, err = t.f.Stat(); err != nil {
		_ = t.f.Close()
		return nil, false, fmt.Errorf("opening %s: %w", path, unwrapPath(err))
	}
	if t.kind == regular && pos > 0 {
		if other = t.info.Size() < pos || !hasAll(t.f, spans); !other {
			err = t.standAt(pos)
		}
		if err != nil {
			_ = t.f.Close()
			return nil, false, fmt.Errorf("opening %s at %d: %w", path, pos, unwrapPath(err))
		}
	}
	t.size, t.checked = t.info.Size(), time.Now()
	return t, other, nil
}

// FromStdin returns a Tail of standard input, or of what stands in for it.
// [Tail.Close] leaves it open.
func FromStdin(f *os.File) *Tail { return &Tail{path: "standard input", f: f, kind: standard} }

// unwrapPath drops the path from an error that is going to get it anyway.
func unwrapPath(err error) error {
	var pe *os.PathError
	if errors.As(err, &pe) {
		return pe.Err
	}
	return err
}

// Bytes returns what is read and not consumed. It is never overwritten.
func (t *Tail) Bytes() []byte { return t.buf[t.r:t.w:t.w] }

// Path returns what is read, for messages.
func (t *Tail) Path() string { return t.path }

// Pos returns the byte position of the first unconsumed byte.
func (t *Tail) Pos() int64 { return t.pos }

// AtEnd reports whether the last [Tail.Fill] met the end of the file as it was then.
func (t *Tail) AtEnd() bool { return t.w < len(t.buf) }

// Over reports whether standard input has come to its end, as that of a program that has
// written all.
func (t *Tail) Over() bool { return t.kind == standard && t.over }

// RestFor is how long a last line without a line end has to stay as it is before it
// counts as a whole one.
const RestFor = 3 * time.Second

// Stale reports whether what is unread has stood there for [RestFor], whatever has become
// of the file since.
func (t *Tail) Stale() bool { return t.w > t.r && time.Since(t.grown) >= RestFor }

// Rested reports whether a file that was read to its end has not been written to for d.
func (t *Tail) Rested(d time.Duration) bool {
	if t.kind != regular {
		return false
	}
	st, err := t.f.Stat()
	return err == nil && st.Size() == t.end() && (time.Since(st.ModTime()) >= d || time.Since(t.grown) >= d)
}

// ReadAt reads a part of a regular file again, whatever was consumed of it.
func (t *Tail) ReadAt(p []byte, off int64) (int, error) {
	if t.kind != regular {
		return 0, errors.ErrUnsupported
	}
	return t.f.ReadAt(p, off)
}

// AfterLine reports whether what is before the position ends with a line end.
func (t *Tail) AfterLine() bool { return t.r > 0 && t.buf[t.r-1] == '\n' }

// Back takes back the consumption of the last n bytes of a regular file.
func (t *Tail) Back(n int) error { return t.standAt(t.pos - int64(n)) }

// Consume says that the first n bytes of [Tail.Bytes] are dealt with.
func (t *Tail) Consume(n int) {
	t.r += n
	t.pos += int64(n)
}

// Fill reads what there is, once, without waiting for more, and returns how much
// that was: 0 at the end of the file, and when what was read before is not there any
// more, which [Tail.Change] then says.
func (t *Tail) Fill() (int, error) {
	t.room()
	n, err := t.read(t.buf[t.w:])
	t.over = errors.Is(err, io.EOF)
	if n > 0 {
		if t.kind == regular && !t.has(t.f, t.w) {
			_, err = t.f.Seek(t.end(), io.SeekStart)
			return 0, err
		}
		t.w += n
		t.grown, t.leaving = time.Now(), false
		t.size, t.checked = 0, t.grown
		if t.kind == regular && !t.AtEnd() {
			if st, err := t.f.Stat(); err == nil {
				t.size = st.Size()
			}
		}
		return n, nil
	}
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, nil
	}
	return 0, connectors.Errorf("reading %s at %d: %w", t.path, t.end(), unwrapPath(err))
}

// Backlog returns the number of bytes that the file was last seen to have after what was read. recent reports whether
// that check is younger than [RestFor]. After a truncation they show what was lost.
func (t *Tail) Backlog() (n int64, recent bool) {
	return max(0, t.size-t.end()), time.Since(t.checked) < RestFor
}

// end is the position up to which the file was read.
func (t *Tail) end() int64 { return t.pos + int64(t.w-t.r) }

func (t *Tail) read(p []byte) (int, error) {
	switch t.kind {
	case pollable:
		// Not every device takes a deadline; a read of one that does not may block.
		_ = t.f.SetReadDeadline(time.Now().Add(time.Millisecond))
	case standard:
		if !readable(t.f) {
			return 0, nil
		}
	}
	return t.f.Read(p)
}

// room makes room for reading. A chunk that has a quarter of its room left is
// used on, so that a trickle of short lines does not take a chunk each.
func (t *Tail) room() {
	if free := len(t.buf) - t.w; free > 0 && free >= len(t.buf)/4 {
		return
	}
	t.keepHead()
	unread, before := t.w-t.r, 0
	if t.kind == regular {
		before = min(t.r, markBytes)
	}
	size := int64(maxChunk)
	if t.kind == regular {
		if st, err := t.f.Stat(); err == nil {
			// One byte more than there is, so that a read says that it met the end.
			size = st.Size() - t.pos + 1
		}
	}
	size = max(minChunk, min(size, maxChunk))
	if least := 2 * int64(unread); size < least {
		size = least
	}
	buf := make([]byte, int64(before)+size)
	t.w = copy(buf, t.buf[t.r-before:t.w])
	t.r, t.buf = before, buf
}

// Change looks whether the file under the name is still the one that is open, and
// still has what was read of it. Ask it when [Tail.Fill] returns 0.
//
// What was read is known again by its first bytes and by its last, not by the file's
// size: a file that was truncated or written over can have grown beyond the position
// since. Changes between the two are not seen.
//
// A replaced file is reported only the second time that it is seen with nothing
// new in the old one, since its writer may go on for a moment after the renaming.
// It is not reported when the new file begins with what was read of the old one and
// took its place, as when an editor saves: then the Tail goes on in the new one.
func (t *Tail) Change() Change {
	if t.kind != regular {
		return Same
	}
	if st, err := t.f.Stat(); err == nil && !t.unchanged(st) {
		switch {
		case st.Size() >= t.end() && t.has(t.f, t.w):
			t.settle(st)
		case st.Size() >= t.pos && t.has(t.f, t.r) && t.standAt(t.pos) == nil:
			t.size = 0
			return Undone
		case st.Size() < t.end():
			return Truncated
		default:
			return Overwritten
		}
	}
	t.checked = time.Now()
	st, err := os.Stat(t.path)
	if err != nil || os.SameFile(st, t.info) || !st.Mode().IsRegular() {
		t.leaving = false // gone for a moment, or for good: what is open goes on
		return Same
	}
	if !t.leaving {
		t.leaving = true
		return Same
	}
	if t.move() {
		return Same
	}
	return Replaced
}

// Quiet reports whether the file is the one that is open and ends where it was read
// to: neither [Tail.Fill] nor [Tail.Change] would find anything. A file that was not
// changed for a while costs one look at the name. It is never sure of what has no size,
// nor are the files of /proc right about theirs: read now and then all the same.
func (t *Tail) Quiet() bool {
	if t.kind != regular || t.leaving {
		return false
	}
	st, err := os.Stat(t.path)
	if err != nil || st.Size() != t.end() || !os.SameFile(st, t.info) {
		return false
	}
	if !t.unchanged(st) {
		if !t.has(t.f, t.w) {
			return false
		}
		t.settle(st)
	}
	t.size, t.checked = 0, time.Now()
	return true
}

// Reopen starts from 0 of the file under the name, dropping what is unread. When
// that cannot be opened just now the Tail stays as it was.
func (t *Tail) Reopen() error {
	n, _, err := Open(t.path, 0)
	if err != nil {
		return err
	}
	_ = t.f.Close()
	*t = *n
	return nil
}

// Close closes the file.
func (t *Tail) Close() error {
	if t.kind == standard {
		return nil
	}
	return t.f.Close()
}
