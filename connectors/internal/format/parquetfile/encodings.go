package parquetfile

import (
	"encoding/binary"

	pq "github.com/parquet-go/parquet-go/format"
)

// decoder returns a page's next value in the plain form, without a length prefix, and reports whether there is one.
// The value is valid until the next call. Like [runs], a decoder never expands a whole page.
type decoder func() ([]byte, bool)

// newDecoder returns the decoder of an encoding that only other writers use, or nil if the column cannot have it.
func newDecoder(l *leaf, encoding pq.Encoding, page []byte) decoder {
	switch physical := l.physical; {
	case encoding == pq.RLE && physical == pq.Boolean:
		r := runs{width: 1, data: page[min(4, len(page)):]}
		return func() ([]byte, bool) {
			v, ok := r.next()
			return booleans[v&1:][:1], ok
		}
	case encoding == pq.DeltaBinaryPacked && (physical == pq.Int32 || physical == pq.Int64):
		d, value := newDeltas(page), make([]byte, 8)
		return func() ([]byte, bool) {
			v, ok := d.next()
			binary.LittleEndian.PutUint64(value, uint64(v))
			return value[:l.width], ok
		}
	case encoding == pq.DeltaLengthByteArray && physical == pq.ByteArray:
		return lengthDecoder(page)
	case encoding == pq.DeltaByteArray && (physical == pq.ByteArray || physical == pq.FixedLenByteArray):
		return prefixDecoder(page, l.width)
	case encoding == pq.ByteStreamSplit && l.width > 0 && physical != pq.Boolean:
		return splitDecoder(page, l.width)
	}
	return nil
}

// lengthDecoder reads values that follow all their lengths.
func lengthDecoder(page []byte) decoder {
	lengths, values := newDeltas(page), cursor{data: newDeltas(page).skip()}
	return func() ([]byte, bool) {
		n, ok := lengths.next()
		v := values.take(int64(int32(n)))
		return v, ok && values.err == nil
	}
}

// prefixDecoder reads values that each start with a part of the previous value.
func prefixDecoder(page []byte, width int) decoder {
	prefixes, suffixes := newDeltas(page), lengthDecoder(newDeltas(page).skip())
	var value []byte
	return func() ([]byte, bool) {
		n, hasPrefix := prefixes.next()
		suffix, hasSuffix := suffixes()
		if !hasPrefix || !hasSuffix || uint32(n) > uint32(len(value)) {
			return nil, false
		}
		value = append(value[:uint32(n)], suffix...)
		return value, width == 0 || len(value) == width
	}
}

// splitDecoder reads a page that has the first bytes of all values, then their second bytes, and so on.
func splitDecoder(page []byte, width int) decoder {
	count, next := len(page)/width, 0
	var value []byte
	return func() ([]byte, bool) {
		if next >= count || len(page) != count*width {
			return nil, false
		}
		value = value[:0]
		for i := range width {
			value = append(value, page[i*count+next])
		}
		next++
		return value, true
	}
}

// deltas decodes DELTA_BINARY_PACKED integers. Of an INT32 value, only the low 32 bits are valid.
type deltas struct {
	cursor
	miniblocks, miniblockSize int64
	unread                    int64 // the values after the current miniblock
	value                     int64

	minDelta int64
	widths   []byte // of the current block's remaining miniblocks

	// The current miniblock. The header's first value counts as a miniblock with one delta of 0.
	packed     []byte
	left       int64
	width, bit uint64
}

func newDeltas(page []byte) *deltas {
	d := &deltas{cursor: cursor{data: page}}
	blockSize, miniblocks, count := d.count(), d.count(), d.count()
	d.value = d.long()
	if d.err == nil && count > 0 && miniblocks > 0 && blockSize > 0 && blockSize%(8*miniblocks) == 0 {
		d.miniblocks, d.miniblockSize, d.unread, d.left = miniblocks, blockSize/miniblocks, count-1, 1
	}
	return d
}

// count reads an unsigned number of the header. It returns 0 for an invalid number.
func (d *deltas) count() int64 {
	v, n := binary.Uvarint(d.data[d.at:])
	if n <= 0 || v >= 1<<31 {
		return 0
	}
	d.at += n
	return int64(v)
}

// next returns the next value, and reports whether there is one.
func (d *deltas) next() (int64, bool) {
	if d.left == 0 && !d.nextMiniblock() || d.bit+d.width > 8*uint64(len(d.packed)) {
		return 0, false
	}
	rest, shift := d.packed[d.bit/8:], d.bit%8
	word := littleEndian(rest) >> shift
	if shift+d.width > 64 {
		word |= uint64(rest[8]) << (64 - shift)
	}
	d.left--
	d.bit += d.width
	d.value += d.minDelta + int64(word&(1<<d.width-1))
	return d.value, true
}

// nextMiniblock reports whether a further valid miniblock exists, and makes it current.
func (d *deltas) nextMiniblock() bool {
	if d.unread > 0 && len(d.widths) == 0 {
		d.minDelta = d.long()
		d.widths = d.take(d.miniblocks)
	}
	if d.unread == 0 || d.err != nil || d.widths[0] > 64 {
		return false
	}
	d.width, d.widths, d.bit = uint64(d.widths[0]), d.widths[1:], 0
	// Some writers omit the padding of the last miniblock.
	d.packed = d.take(min(d.miniblockSize*int64(d.width)/8, int64(len(d.data)-d.at)))
	d.left = min(d.unread, d.miniblockSize)
	d.unread -= d.left
	return true
}

// skip consumes all values, and returns the data that follows them.
func (d *deltas) skip() []byte {
	for d.unread > 0 {
		if !d.nextMiniblock() {
			return nil
		}
	}
	return d.data[d.at:]
}
