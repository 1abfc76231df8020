package store

import (
	"errors"
	"io"
	"strings"
	"testing"
)

// viewedText has views of up to three bytes, which end at the position viewed.
type viewedText struct {
	*strings.Reader
	text   string
	viewed int64
}

func (v viewedText) View(at int64) []byte {
	return []byte(v.text[min(at, v.viewed):min(at+3, v.viewed)])
}

func TestSectionWritesItsUnreadBytes(t *testing.T) {
	const text, offset, length = "0123456789abcdef", 2, 11
	for viewed := range int64(len(text) + 1) {
		for at := range int64(length + 1) {
			s := (&guardedBody{r: viewedText{strings.NewReader(text), text, viewed}}).section(offset, length)
			if _, err := s.Seek(at, io.SeekStart); err != nil {
				t.Fatal(err)
			}
			var got strings.Builder
			n, err := s.WriteTo(&got)
			if want := text[offset+at : offset+length]; got.String() != want || n != length-at || err != nil {
				t.Errorf("with views up to %d, WriteTo from %d writes %q and returns %d, %v", viewed, at, &got, n, err)
			}
			if _, err := s.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("Read after WriteTo returns %v", err)
			}
		}
	}
}

func TestClosedBodyHasNoViews(t *testing.T) {
	body := &guardedBody{r: viewedText{strings.NewReader("abc"), "abc", 3}}
	if err := body.close(); err != nil {
		t.Fatal(err)
	}
	if n, err := body.section(0, 3).WriteTo(io.Discard); n != 0 || !errors.Is(err, errBody) {
		t.Errorf("WriteTo returns %d, %v", n, err)
	}
}
