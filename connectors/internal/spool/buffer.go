package spool

import (
	"fmt"
	"io"
	"math/bits"
	"sort"
	"sync"
)

// Chunks have the sizes 256 bytes to 64 KiB, in powers of two.
const (
	smallestChunk = 8
	largestChunk  = 16
)

type chunk struct {
	start int64 // the position of its first byte in the buffer
	bytes []byte
}

var freeChunks [largestChunk + 1]sync.Pool // by the logarithm of the size

// Buffer is a byte sequence. Its beginning can be in the spill file; the rest is in memory. ReadAt may be called
// concurrently with itself, but with no other method.
type Buffer struct {
	spool   *Spool
	file    File
	extents []extent
	spilled int64 // the length of the part in the file
	chunks  []*chunk
	memory  int64 // the capacity of chunks
	size    int64
}

// Buffer returns an empty buffer.
func (s *Spool) Buffer() Buffer { return Buffer{spool: s} }

// Size returns the length of the sequence.
func (b *Buffer) Size() int64 { return b.size }

// Memory returns the bytes that Spill would free.
func (b *Buffer) Memory() int64 { return b.memory }

// Append copies p to the end of the sequence, in memory.
func (b *Buffer) Append(p []byte) {
	for len(p) > 0 {
		var last *chunk
		if n := len(b.chunks); n > 0 {
			last = b.chunks[n-1]
		}
		if last == nil || len(last.bytes) == cap(last.bytes) {
			last = b.grow(len(p))
		}
		n := min(len(p), cap(last.bytes)-len(last.bytes))
		last.bytes = append(last.bytes, p[:n]...)
		b.size += int64(n)
		p = p[n:]
	}
}

// grow adds a chunk. Its size follows the buffer's, so that a small buffer wastes little.
func (b *Buffer) grow(needed int) *chunk {
	class := min(max(bits.Len64(uint64(max(int64(needed), b.memory/4))-1), smallestChunk), largestChunk)
	c, _ := freeChunks[class].Get().(*chunk)
	if c == nil {
		c = &chunk{bytes: make([]byte, 0, 1<<class)}
	}
	c.start = b.size
	b.chunks = append(b.chunks, c)
	b.memory += 1 << class
	b.spool.memory.Add(1 << class)
	return c
}

// Spill moves the part that is in memory to the file. After an error the buffer is unchanged.
func (b *Buffer) Spill() (err error) {
	if len(b.chunks) == 0 {
		return nil
	}
	if b.extents, b.file, err = b.spool.allocate(b.extents, b.size); err != nil {
		return err
	}
	for _, c := range b.chunks {
		if err := b.transfer(c.bytes, c.start, b.file.WriteAt); err != nil {
			b.extents = b.spool.trim(b.extents, b.spilled)
			return err
		}
	}
	b.spool.spilled.Add(b.size - b.spilled)
	b.spilled = b.size
	b.freeMemory()
	return nil
}

// transfer reads or writes p at a position of the buffer that its extents cover.
func (b *Buffer) transfer(p []byte, at int64, move func([]byte, int64) (int, error)) error {
	for i := sort.Search(len(b.extents), func(i int) bool { return b.extents[i].end() > at }); len(p) > 0; i++ {
		e := b.extents[i]
		n := min(int64(len(p)), e.end()-at)
		if _, err := move(p[:n], int64(e.page)*pageSize+at-e.start); err != nil {
			return err
		}
		p, at = p[n:], at+n
	}
	return nil
}

// ReadAt implements [io.ReaderAt].
func (b *Buffer) ReadAt(p []byte, at int64) (n int, err error) {
	if at < b.spilled {
		n = int(min(int64(len(p)), b.spilled-at))
		if err := b.transfer(p[:n], at, b.file.ReadAt); err != nil {
			// The cause is not wrapped: a caller must not take an io.EOF of the file for the end of the sequence.
			return 0, fmt.Errorf("reading the spill file: %s", err.Error())
		}
		at += int64(n)
	}
	for n < len(p) {
		copied := copy(p[n:], b.view(at))
		if copied == 0 {
			return n, io.EOF
		}
		n, at = n+copied, at+int64(copied)
	}
	return n, nil
}

// view returns the bytes from a position to the end of their chunk, or nil if the position is not in memory.
func (b *Buffer) view(at int64) []byte {
	if at < b.spilled || at >= b.size {
		return nil
	}
	c := b.chunks[sort.Search(len(b.chunks), func(i int) bool { return b.chunks[i].start > at })-1]
	return c.bytes[at-c.start:]
}

// Reset empties the buffer, and frees its memory and its pages.
func (b *Buffer) Reset() {
	b.freeMemory()
	if len(b.extents) > 0 {
		b.spool.trim(b.extents, 0)
		b.spool.spilled.Add(-b.spilled)
	}
	*b = Buffer{spool: b.spool}
}

func (b *Buffer) freeMemory() {
	if len(b.chunks) == 0 {
		return
	}
	for _, c := range b.chunks {
		c.bytes = c.bytes[:0]
		freeChunks[bits.TrailingZeros(uint(cap(c.bytes)))].Put(c)
	}
	b.spool.memory.Add(-b.memory)
	b.chunks, b.memory = nil, 0
}
