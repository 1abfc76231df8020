package spool

import (
	"io"
	"sort"
)

// Chain is a byte sequence that consists of ranges of buffers. It copies no bytes, so the buffers must not be reset
// while it is in use. The zero value is empty.
type Chain struct {
	links []link
	size  int64
}

type link struct {
	buffer     *Buffer
	from       int64 // the position in the buffer
	start, end int64 // the positions in the chain
}

// Add appends size bytes of a buffer, which begin at the position from.
func (c *Chain) Add(b *Buffer, from, size int64) {
	c.links = append(c.links, link{buffer: b, from: from, start: c.size, end: c.size + size})
	c.size += size
}

// Size returns the length of the sequence.
func (c *Chain) Size() int64 { return c.size }

// find returns the index of the link that holds a position, or the number of links.
func (c *Chain) find(at int64) int {
	return sort.Search(len(c.links), func(i int) bool { return c.links[i].end > at })
}

// View returns some of the bytes from a position on without a copy, or nil if the position is not in memory. The
// caller must not change them.
func (c *Chain) View(at int64) []byte {
	if at >= c.size {
		return nil
	}
	l := c.links[c.find(at)]
	view := l.buffer.view(l.from + at - l.start)
	return view[:min(int64(len(view)), l.end-at)]
}

// ReadAt implements [io.ReaderAt].
func (c *Chain) ReadAt(p []byte, at int64) (n int, err error) {
	for i := c.find(at); n < len(p); i++ {
		if i == len(c.links) {
			return n, io.EOF
		}
		l := c.links[i]
		size := min(int64(len(p)-n), l.end-at)
		read, err := l.buffer.ReadAt(p[n:][:size], l.from+at-l.start)
		if n, at = n+read, at+size; err != nil {
			return n, err
		}
	}
	return n, nil
}
