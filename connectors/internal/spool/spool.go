// Package spool stores many byte sequences that grow at their ends. A sequence is in memory until its owner spills it
// to a file that all sequences of a [Spool] share.
package spool

import (
	"errors"
	"io"
	"math/bits"
	"os"
	"sync"
	"sync/atomic"
)

const (
	pageSize = 4 << 10
	// shrinkPages is the number of free pages at the end of the file at which it is truncated.
	shrinkPages = 16 << 20 / pageSize
)

// File is the storage for spilled bytes.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
}

// Spool counts the memory of its buffers and allocates pages of the spill file. It is safe for concurrent use.
type Spool struct {
	create          func() (File, error)
	memory, spilled atomic.Int64

	mu     sync.Mutex // guards the remaining fields
	file   File       // nil until the first spill
	used   []uint64   // one bit for each page; the last word is not zero
	lowest int        // the words of used before this index have no free page
	length int        // the file has at most this many words of pages
}

// New returns a spool that calls create at the first spill.
func New(create func() (File, error)) *Spool { return &Spool{create: create} }

// Memory returns the bytes that the buffers occupy in memory.
func (s *Spool) Memory() int64 { return s.memory.Load() }

// Spilled returns the bytes that the buffers have in the file.
func (s *Spool) Spilled() int64 { return s.spilled.Load() }

// Close closes the file. No buffer may be in use.
func (s *Spool) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

// extent is a range of consecutive pages.
type extent struct {
	start       int64 // the position of its first byte in the buffer
	page, pages uint32
}

func (e extent) end() int64 { return e.start + int64(e.pages)*pageSize }

// allocate appends extents until they hold size bytes. It takes the lowest free pages, which keeps the file short.
func (s *Spool) allocate(extents []extent, size int64) ([]extent, File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		file, err := s.create()
		if err != nil {
			return extents, nil, err
		}
		s.file = file
	}
	var have int64
	if n := len(extents); n > 0 {
		have = extents[n-1].end()
	}
	for ; have < size; have += pageSize {
		page := s.takePage()
		if n := len(extents); n > 0 && extents[n-1].page+extents[n-1].pages == page {
			extents[n-1].pages++
		} else {
			extents = append(extents, extent{start: have, page: page, pages: 1})
		}
	}
	return extents, s.file, nil
}

func (s *Spool) takePage() uint32 {
	for s.lowest < len(s.used) && s.used[s.lowest] == ^uint64(0) {
		s.lowest++
	}
	if s.lowest == len(s.used) {
		s.used = append(s.used, 0)
		s.length = max(s.length, len(s.used))
	}
	bit := bits.TrailingZeros64(^s.used[s.lowest])
	s.used[s.lowest] |= 1 << bit
	return uint32(s.lowest*64 + bit)
}

// trim frees the pages of extents that lie beyond size bytes, and returns the remaining extents.
func (s *Spool) trim(extents []extent, size int64) []extent {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := len(extents); n > 0 && extents[n-1].end()-pageSize >= size; n = len(extents) {
		last := &extents[n-1]
		last.pages--
		page := last.page + last.pages
		s.used[page/64] &^= 1 << (page % 64)
		s.lowest = min(s.lowest, int(page/64))
		if last.pages == 0 {
			extents = extents[:n-1]
		}
	}
	words := len(s.used)
	for words > 0 && s.used[words-1] == 0 {
		words--
	}
	s.used, s.lowest = s.used[:words], min(s.lowest, words)
	if free := s.length - words; free > 0 && (words == 0 || free*64 >= shrinkPages) {
		// After a failure the pages are still reused, and the next call truncates again.
		if s.file.Truncate(int64(words)*64*pageSize) == nil {
			s.length = words
		}
	}
	return extents
}

// Unlinked creates a file in dir that has no name, so that a crash leaves nothing behind. Windows cannot remove an
// open file; there Close removes it.
func Unlinked(dir string) (File, error) {
	f, err := os.CreateTemp(dir, "troupe-spill-*")
	if err != nil {
		return nil, err
	}
	if os.Remove(f.Name()) != nil {
		return namedFile{f}, nil
	}
	return f, nil
}

type namedFile struct{ *os.File }

func (f namedFile) Close() error { return errors.Join(f.File.Close(), os.Remove(f.Name())) }
