package textfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"github.com/troupeio/troupe/internal/confine"
)

// LineEnd finds where the line, or the file, ends at which a stored position stands.
// The position counts bytes, or, when none ends there, characters from the start of
// the file as Java counts them, which is what Kafka Connect stores. ok is false when
// none ends there either way: the position belongs to another file.
//
// When both could be meant, bytes are taken: they lead to the earlier line.
func LineEnd(ctx context.Context, path string, pos int64) (at int64, ok bool, err error) {
	fail := func(err error) (int64, bool, error) {
		return 0, false, fmt.Errorf("looking for position %d of %s: %w", pos, path, unwrapPath(err))
	}
	st, err := os.Stat(path)
	if err != nil {
		return fail(err)
	}
	if pos <= 0 || !st.Mode().IsRegular() {
		return pos, true, nil
	}
	if pos > st.Size() {
		return 0, false, nil // characters are not more than bytes
	}
	f, err := confine.Open(path)
	if err != nil {
		return fail(err)
	}
	defer func() { _ = f.Close() }()
	if endsLine(f, pos) {
		return pos, true, nil
	}
	at, err = skipChars(ctx, f, pos)
	if err != nil {
		return fail(err)
	}
	return at, at > 0 && endsLine(f, at), nil
}

// endsLine reports whether a line or the file ends at pos. Between '\r' and '\n' none
// does.
func endsLine(f *os.File, pos int64) bool {
	var b [2]byte
	n, _ := f.ReadAt(b[:], pos-1)
	return n == 1 || n == 2 && (b[0] == '\n' || b[0] == '\r' && b[1] != '\n')
}

// skipChars returns where n characters end, 0 when f has fewer. A character is one of
// Java's: UTF-16, with one for each malformed sequence.
func skipChars(ctx context.Context, f io.Reader, n int64) (int64, error) {
	buf := make([]byte, maxChunk)
	var at int64
	for have := 0; ; {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		got, err := f.Read(buf[have:])
		have += got
		last := errors.Is(err, io.EOF)
		if err != nil && !last {
			return 0, err
		}
		i := 0
		for n > 0 && i < have && (last || have-i >= utf8.UTFMax) {
			size, chars := 1, int64(1)
			if buf[i] >= utf8.RuneSelf {
				var r rune
				r, size = utf8.DecodeRune(buf[i:have])
				switch {
				case r == utf8.RuneError && size == 1:
					size = malformed(buf[i:have])
				case r > 0xffff:
					chars = 2
				}
			}
			i += size
			n -= chars
		}
		at += int64(i)
		if n <= 0 {
			return at, nil
		}
		if last {
			return 0, nil
		}
		have = copy(buf, buf[i:have])
	}
}
