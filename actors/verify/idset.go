package verify

import (
	"bufio"
	"cmp"
	"container/heap"
	"encoding/binary"
	"hash/maphash"
	"io"
	"iter"
	"os"
	"slices"

	"github.com/troupeio/troupe/internal/rowcheck"
)

const (
	hashBytes = 8
	// spillAfter is the number of hashes that the sets of a run keep in memory together.
	spillAfter = 1 << 18
)

// seed differs between processes, so that two ids do not share a hash for ever.
var seed = maphash.MakeSeed()

func hashOf(id rowcheck.RowID) uint64 { return maphash.String(seed, string(id)) }

// spill is the temporary file of a run's sets. After an I/O error the sets lack hashes, so check err before acting on
// their content.
type spill struct {
	dir      string
	file     *os.File // nil until the first flush
	size     int64
	sets     []*idSet
	buffered int
	err      error
}

// idSet is a multiset of the hashes of row ids.
type idSet struct {
	spill   *spill
	buffer  []uint64
	extents []extent
	size    int64
}

// extent is a sorted part of the file.
type extent struct{ offset, length int64 }

func (s *spill) newSet() *idSet {
	set := &idSet{spill: s}
	s.sets = append(s.sets, set)
	return set
}

func (s *idSet) add(id rowcheck.RowID) {
	s.buffer, s.size = append(s.buffer, hashOf(id)), s.size+1
	if s.spill.buffered++; s.spill.buffered >= spillAfter {
		s.spill.flush()
	}
}

func (s *spill) flush() {
	if s.file == nil && s.err == nil {
		if s.file, s.err = os.CreateTemp(s.dir, "verify-"); s.err == nil {
			_ = os.Remove(s.file.Name()) // so that a kill leaves nothing; where that fails, close removes it
		}
	}
	for _, set := range s.sets {
		if length := int64(len(set.buffer)) * hashBytes; length > 0 && s.err == nil {
			slices.Sort(set.buffer)
			s.err = binary.Write(s.file, binary.LittleEndian, set.buffer)
			set.extents, s.size = append(set.extents, extent{s.size, length}), s.size+length
		}
		set.buffer = nil
	}
	s.buffered = 0
}

func (s *spill) close() {
	if s.file != nil {
		_, _ = s.file.Close(), os.Remove(s.file.Name())
	}
}

// cursor is a position in a sorted sequence of hashes.
type cursor struct {
	hash uint64
	next func() (uint64, bool)
}

// merger is a heap of cursors. Its sets must not change while it is in use.
type merger []*cursor

func (m *merger) Len() int           { return len(*m) }
func (m *merger) Less(i, j int) bool { return (*m)[i].hash < (*m)[j].hash }
func (m *merger) Swap(i, j int)      { (*m)[i], (*m)[j] = (*m)[j], (*m)[i] }
func (m *merger) Push(c any)         { *m = append(*m, c.(*cursor)) }
func (m *merger) Pop() any           { *m = (*m)[:len(*m)-1]; return nil }

func merge(sets ...*idSet) (m merger) {
	for _, s := range sets {
		rest := s.buffer
		slices.Sort(rest)
		m.start(func() (hash uint64, ok bool) {
			if ok = len(rest) > 0; ok {
				hash, rest = rest[0], rest[1:]
			}
			return hash, ok
		})
		for _, e := range s.extents {
			m.start(s.spill.reader(e))
		}
	}
	return m
}

func (s *spill) reader(e extent) func() (uint64, bool) {
	in, b := bufio.NewReader(io.NewSectionReader(s.file, e.offset, e.length)), make([]byte, hashBytes)
	return func() (uint64, bool) {
		if e.length -= hashBytes; e.length < 0 {
			return 0, false
		}
		_, err := io.ReadFull(in, b)
		s.err = cmp.Or(s.err, err)
		return binary.LittleEndian.Uint64(b), err == nil
	}
}

func (m *merger) start(next func() (uint64, bool)) {
	if hash, ok := next(); ok {
		heap.Push(m, &cursor{hash, next})
	}
}

// take removes and returns the lowest hash.
func (m *merger) take() uint64 {
	c := (*m)[0]
	lowest := c.hash
	if hash, ok := c.next(); ok {
		c.hash = hash
		heap.Fix(m, 0)
	} else {
		heap.Pop(m)
	}
	return lowest
}

// without yields the hashes that none of the other sets has, in ascending order.
func (s *idSet) without(others ...*idSet) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for own, other := merge(s), merge(others...); len(own) > 0; {
			hash := own.take()
			for len(other) > 0 && other[0].hash < hash {
				other.take()
			}
			if (len(other) == 0 || other[0].hash != hash) && !yield(hash) {
				return
			}
		}
	}
}

// repeated returns up to limit hashes that were added more than once, in ascending order.
func (s *idSet) repeated(limit int) (out []uint64) {
	for m := merge(s); len(m) > 0 && len(out) < limit; {
		if hash := m.take(); len(m) > 0 && m[0].hash == hash {
			out = append(out, hash)
		}
	}
	return out
}
