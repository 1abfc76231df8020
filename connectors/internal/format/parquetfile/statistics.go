package parquetfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"
)

// maxBoundBytes is the length at which the bounds of strings and bytes are cut.
const maxBoundBytes = 128

// statistics are the bounds of a column chunk. Readers skip row groups by them, so a wrong bound loses rows.
type statistics struct {
	min, max  []byte // plain values without a length prefix, cut after maxBoundBytes+1
	seen      bool
	unbounded bool // a value has no place in the order or in the footer, so the chunk gets no bounds
	nulls     int64
	nans      int64 // counted only in measured columns
}

// add widens the bounds to include some plain values.
func (s *statistics) add(l *leaf, values []byte) {
	if len(values) == 0 || s.unbounded {
		return
	}
	switch l.physical {
	case pq.Int32:
		addNumbers(s, values, 4, func(b []byte) int32 { return int32(binary.LittleEndian.Uint32(b)) })
	case pq.Int64:
		addNumbers(s, values, 8, func(b []byte) int64 { return int64(binary.LittleEndian.Uint64(b)) })
	case pq.Float:
		addNumbers(s, values, 4, func(b []byte) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b)) })
	case pq.Double:
		addNumbers(s, values, 8, func(b []byte) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(b)) })
	default:
		s.addBytes(l, values)
	}
	s.seen = true
}

func addNumbers[T cmp.Ordered](s *statistics, values []byte, width int, read func([]byte) T) {
	if !s.seen {
		s.min, s.max = append(s.min, values[:width]...), append(s.max, values[:width]...)
	}
	low, high := read(s.min), read(s.max)
	lowBytes, highBytes := s.min, s.max
	for ; len(values) > 0; values = values[width:] {
		switch v := read(values); {
		case v < low:
			low, lowBytes = v, values
		case v > high:
			high, highBytes = v, values
		case !(v >= low): // NaN, which readers order in different ways
			s.unbounded = true
			return
		}
	}
	copy(s.min, lowBytes)
	copy(s.max, highBytes)
}

func (s *statistics) addBytes(l *leaf, values []byte) {
	compare := bytes.Compare
	if l.decimal != nil {
		compare = compareDecimals
	}
	low, high := s.min, s.max
	if !s.seen {
		low, _ = splitPlain(values, l.width)
		high = low
	}
	for len(values) > 0 {
		var v []byte
		v, values = splitPlain(values, l.width)
		switch {
		case len(v) > maxBoundBytes && (l.decimal != nil || l.width > 0): // a prefix is not a value of these types
			s.unbounded = true
			return
		case compare(v, low) < 0:
			low = v
		case compare(v, high) > 0:
			high = v
		}
	}
	s.min = append(s.min[:0], low[:min(len(low), maxBoundBytes+1)]...)
	s.max = append(s.max[:0], high[:min(len(high), maxBoundBytes+1)]...)
}

// footer returns the statistics in the footer's form.
func (s *statistics) footer(l *leaf) pq.Statistics {
	out := pq.Statistics{NullCount: s.nulls}
	if !s.seen || s.unbounded {
		return out
	}
	low, high := append([]byte{}, s.min...), append([]byte{}, s.max...) // never nil, which means "absent"
	if l.physical == pq.Float || l.physical == pq.Double {
		// The format asks for -0 as a lower and +0 as an upper bound, because the two compare equal.
		if isZero(low) {
			low[len(low)-1] = 0x80
		}
		if isZero(high) {
			high[len(high)-1] = 0
		}
	}
	lowExact, highExact := len(low) <= maxBoundBytes, len(high) <= maxBoundBytes
	if !lowExact {
		low = prefix(low, l.text)
	}
	if !highExact {
		if high = successor(prefix(high, l.text), l.text); high == nil {
			return out
		}
	}
	out.MinValue, out.IsMinValueExact = low, thrift.New(lowExact)
	out.MaxValue, out.IsMaxValueExact = high, thrift.New(highExact)
	return out
}

// isZero reports whether a little-endian floating-point number is +0 or -0.
func isZero(v []byte) bool {
	last := len(v) - 1
	return v[last]&0x7f == 0 && bytes.Count(v[:last], []byte{0}) == last
}

// prefix cuts a value that is longer than maxBoundBytes. It cuts text between characters.
func prefix(v []byte, text bool) []byte {
	n := maxBoundBytes
	for text && n > 0 && !utf8.RuneStart(v[n]) {
		n--
	}
	return v[:n]
}

// successor changes v into a value that is above all values that begin with v. It returns nil if none exists.
func successor(v []byte, text bool) []byte {
	for len(v) > 0 {
		if !text {
			if v[len(v)-1]++; v[len(v)-1] != 0 {
				return v
			}
			v = v[:len(v)-1]
			continue
		}
		r, size := utf8.DecodeLastRune(v)
		v = v[:len(v)-size]
		if utf8.ValidRune(r + 1) {
			return utf8.AppendRune(v, r+1)
		}
	}
	return nil
}
