package parquetfile

import (
	"bytes"
	"cmp"
	"math/big"
	"slices"

	pq "github.com/parquet-go/parquet-go/format"
)

// maxCheckedPrecision bounds the cost of a plan. No reader has a numeric type with that many digits.
const maxCheckedPrecision = 4096

// decimal is the range of a decimal column. Unscaled values are big-endian two's complement, in Avro and in Parquet.
type decimal struct {
	precision int32
	min, max  []byte // nil above maxCheckedPrecision
}

func newDecimal(precision int32) *decimal {
	d := &decimal{precision: precision}
	if precision > maxCheckedPrecision {
		return d
	}
	largest := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
	largest.Sub(largest, big.NewInt(1))
	size := largest.BitLen()/8 + 1
	d.max = largest.FillBytes(make([]byte, size))
	modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*size))
	d.min = modulus.Sub(modulus, largest).FillBytes(make([]byte, size))
	return d
}

// holds reports whether a value has at most the column's number of digits. A value that is shorter than d.max always
// does.
func (d *decimal) holds(v []byte) bool {
	return d.max == nil || len(v) < len(d.max) || compareDecimals(v, d.max) <= 0 && compareDecimals(v, d.min) >= 0
}

// trimDecimal removes the leading bytes that only repeat the sign. Readers refuse values that are longer than their
// numeric type.
func trimDecimal(v []byte) []byte {
	for len(v) > 1 && v[0] == byte(int8(v[1])>>7) {
		v = v[1:]
	}
	return v
}

// compareDecimals compares two values that are not empty.
func compareDecimals(a, b []byte) int {
	a, b = trimDecimal(a), trimDecimal(b)
	negative := a[0] >= 0x80
	switch {
	case negative != (b[0] >= 0x80):
		return cmp.Compare(int8(a[0]), int8(b[0]))
	case len(a) == len(b):
		return bytes.Compare(a, b)
	case negative:
		return cmp.Compare(len(b), len(a))
	}
	return cmp.Compare(len(a), len(b))
}

// appendFixedDecimal appends a value as a plain value of a column whose width it does not exceed.
func appendFixedDecimal(dst, v []byte, l *leaf) []byte {
	for range l.width - len(v) {
		dst = append(dst, byte(int8(v[0])>>7))
	}
	dst = append(dst, v...)
	if l.physical != pq.FixedLenByteArray {
		slices.Reverse(dst[len(dst)-l.width:])
	}
	return dst
}

// unscaled returns a plain value as the shortest big-endian number. It may use the capacity of scratch.
func unscaled(scratch, v []byte, physical pq.Type) []byte {
	if physical == pq.Int32 || physical == pq.Int64 {
		v = append(scratch[:0], v...)
		slices.Reverse(v)
	}
	return trimDecimal(v)
}
