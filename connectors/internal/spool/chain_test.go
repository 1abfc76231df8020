package spool

import (
	"errors"
	"io"
	"testing"
)

func TestChainReadsEveryRange(t *testing.T) {
	s, _ := newSpool(t, 1<<20)
	letters, digits := s.Buffer(), s.Buffer()
	letters.Append([]byte("abc"))
	if err := letters.Spill(); err != nil {
		t.Fatal(err)
	}
	letters.Append([]byte("def"))
	digits.Append([]byte("0123"))
	var c Chain
	c.Add(&digits, 0, 0)
	c.Add(&letters, 1, 4)
	c.Add(&digits, 4, 0)
	c.Add(&digits, 1, 3)
	c.Add(&letters, 0, 1)
	const want = "bcde123a"
	views := []string{"", "", "de", "e", "123", "23", "3", "", ""} // spilled bytes have none
	for at := range len(want) + 1 {
		if view := c.View(int64(at)); string(view) != views[at] {
			t.Errorf("the view at %d is %q, want %q", at, view, views[at])
		}
		for size := range len(want) + 2 {
			got := make([]byte, size)
			n, err := c.ReadAt(got, int64(at))
			if string(got[:n]) != want[at:min(at+size, len(want))] || (n < size) != errors.Is(err, io.EOF) {
				t.Errorf("reading %d bytes at %d gives %q and %v", size, at, got[:n], err)
			}
		}
	}
}
