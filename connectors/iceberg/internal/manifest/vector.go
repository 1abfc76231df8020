package manifest

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
	"sort"
)

// A deletion vector is a Roaring bitmap in its portable form, in a Puffin file.
const (
	puffinMagic = "PFA1"
	vectorMagic = "\xd1\xd3\x39\x64"
	// rowPositionColumn is the id of the metadata column _pos.
	rowPositionColumn = 2147483645

	cookieWithoutRuns, cookieWithRuns = 12346, 12347
	// A container with more than maxArray values is a bit set of bitSetBytes.
	maxArray, bitSetBytes = 4096, 8192
)

var errVector = errors.New("the deletion vector is corrupt")

// WriteVector returns a Puffin file that deletes rows of a data file, and its description without the path and the
// partition. positions are ascending and distinct.
func WriteVector(target string, positions []uint32) ([]byte, File) {
	body := binary.LittleEndian.AppendUint64([]byte(vectorMagic), 1) // one bitmap, for the positions below 2^32
	body = appendBitmap(binary.LittleEndian.AppendUint32(body, 0), positions)
	out := append(binary.BigEndian.AppendUint32([]byte(puffinMagic), uint32(len(body))), body...)
	out = binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(body))
	offset, length := int64(len(puffinMagic)), int64(len(out)-len(puffinMagic))

	footer, _ := json.Marshal(map[string]any{"blobs": []any{map[string]any{ // only strings and numbers
		"type": "deletion-vector-v1", "fields": []int{rowPositionColumn}, "snapshot-id": -1, "sequence-number": -1,
		"offset": offset, "length": length,
		"properties": map[string]string{"referenced-data-file": target, "cardinality": fmt.Sprint(len(positions))}}}})
	out = binary.LittleEndian.AppendUint32(append(append(out, puffinMagic...), footer...), uint32(len(footer)))
	out = append(out, "\x00\x00\x00\x00"+puffinMagic...)
	return out, File{Content: PositionDeletes, Format: Puffin, Rows: int64(len(positions)), Size: int64(len(out)),
		Referenced: &target, Offset: &offset, Length: &length}
}

func appendBitmap(dst []byte, positions []uint32) []byte {
	le := binary.LittleEndian
	var containers [][]uint32
	for len(positions) > 0 {
		n := sort.Search(len(positions), func(i int) bool { return positions[i]>>16 != positions[0]>>16 })
		containers, positions = append(containers, positions[:n]), positions[n:]
	}
	dst = le.AppendUint32(le.AppendUint32(dst, cookieWithoutRuns), uint32(len(containers)))
	for _, c := range containers {
		dst = le.AppendUint16(le.AppendUint16(dst, uint16(c[0]>>16)), uint16(len(c)-1))
	}
	offset := 8 + 8*len(containers)
	for _, c := range containers {
		dst = le.AppendUint32(dst, uint32(offset))
		offset += min(2*len(c), bitSetBytes)
	}
	for _, c := range containers {
		if len(c) <= maxArray {
			for _, p := range c {
				dst = le.AppendUint16(dst, uint16(p))
			}
			continue
		}
		var set [bitSetBytes]byte
		for _, p := range c {
			set[uint16(p)/8] |= 1 << (p % 8)
		}
		dst = append(dst, set[:]...)
	}
	return dst
}

// ReadVector returns the positions of a deletion vector that must have count of them.
func ReadVector(blob []byte, count int64) ([]uint32, error) {
	if len(blob) < 20 {
		return nil, errVector
	}
	body, sum := blob[4:len(blob)-4], blob[len(blob)-4:]
	if string(body[:4]) != vectorMagic || crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(sum) {
		return nil, errVector
	}
	r := bitmapReader{rest: body[4:], limit: count}
	if bitmaps := r.number(8); bitmaps > 0 && r.number(4) == 0 {
		r.bitmap()
	}
	if r.failed || int64(len(r.positions)) != count {
		return nil, errVector
	}
	return r.positions, nil
}

type bitmapReader struct {
	rest      []byte
	positions []uint32
	limit     int64
	failed    bool
}

func (r *bitmapReader) take(n int) []byte {
	if r.failed = r.failed || n > len(r.rest); r.failed {
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *bitmapReader) number(size int) (n int) {
	for i, b := range r.take(size) {
		n |= int(b) << (8 * i)
	}
	return n
}

func (r *bitmapReader) add(position int) {
	if r.failed = r.failed || int64(len(r.positions)) >= r.limit; !r.failed {
		r.positions = append(r.positions, uint32(position))
	}
}

func (r *bitmapReader) bitmap() {
	var runs []byte // a bit for each container
	cookie, containers := r.number(2), r.number(2)+1
	switch cookie {
	case cookieWithRuns:
		runs = r.take((containers + 7) / 8)
	case cookieWithoutRuns:
		containers = r.number(4)
	default:
		r.failed = true
	}
	headers := bitmapReader{rest: r.take(4 * containers)}
	if runs == nil || containers >= 4 {
		r.take(4 * containers) // the offsets
	}
	for i := 0; i < containers && !r.failed; i++ {
		r.container(headers.number(2)<<16, headers.number(2)+1, runs != nil && runs[i/8]>>(i%8)&1 != 0)
	}
}

func (r *bitmapReader) container(base, count int, isRuns bool) {
	switch {
	case isRuns:
		for n := r.number(2); n > 0 && !r.failed; n-- {
			start := base + r.number(2)
			for i := range r.number(2) + 1 {
				r.add(start + i)
			}
		}
	case count <= maxArray:
		for range count {
			r.add(base + r.number(2))
		}
	default:
		for i, b := range r.take(bitSetBytes) {
			for ; b != 0; b &= b - 1 {
				r.add(base + 8*i + bits.TrailingZeros8(b))
			}
		}
	}
}
