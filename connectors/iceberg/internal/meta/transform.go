package meta

import (
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupeio/troupe/internal/calendar"
)

// Transform computes partition values from the values of one type.
type Transform struct {
	Result Type
	apply  transformFunc // nil if the transform is unknown or does not suit the type
}

type transformFunc func(Value) (result Value, fits bool)

// Apply returns the partition value, and whether the result type can hold it. The result may share v's bytes.
func (t *Transform) Apply(v Value) (Value, bool) {
	if !v.Valid {
		return v, true
	}
	return t.apply(v)
}

// NewTransform returns a transform by its name in a spec, such as day or bucket[16].
func NewTransform(text string, source Type) Transform {
	name, argument, _ := strings.Cut(strings.TrimSuffix(text, "]"), "[")
	n, _ := strconv.ParseInt(argument, 10, 32)
	switch {
	case source.Fields != nil:
	case name == "identity" && source.Kind != Fixed: // Iceberg 1.10 for Java cannot read a manifest with such a value
		return Transform{source, func(v Value) (Value, bool) { return v, true }}
	case name == "void":
		return Transform{source, func(Value) (Value, bool) { return Value{}, true }}
	case name == "bucket" && n > 0:
		return Transform{Type{Kind: Int}, bucket(source.Kind, n)}
	case name == "truncate" && n > 0:
		return Transform{source, truncate(source, n)}
	case name == "day":
		return Transform{Type{Kind: Date}, period(source.Kind, name)}
	case name == "year" || name == "month" || name == "hour":
		return Transform{Type{Kind: Int}, period(source.Kind, name)}
	}
	return Transform{}
}

// period counts years, months, days or hours since 1970, rounded down.
func period(k Kind, unit string) transformFunc {
	divisor := k.TicksPerSecond() * 3600
	if unit != "hour" {
		if divisor *= 24; k == Date {
			divisor = 1
		}
	}
	if divisor == 0 {
		return nil
	}
	return func(v Value) (Value, bool) {
		n := calendar.FloorDiv(v.N, divisor)
		if unit == "year" || unit == "month" {
			year, month, _ := calendar.FromGregorian(n)
			if n = int64(year - 1970); unit == "month" {
				n = n*12 + int64(month-1)
			}
		}
		return Integer(n), n == int64(int32(n))
	}
}

func truncate(t Type, width int64) transformFunc {
	switch t.Kind {
	case Int, Long:
		return func(v Value) (Value, bool) {
			n := v.N - (v.N%width+width)%width
			return Integer(n), n <= v.N && (t.Kind == Long || n >= math.MinInt32)
		}
	case Decimal:
		return func(v Value) (Value, bool) {
			n := v.Big()
			n.Sub(n, new(big.Int).Mod(n, big.NewInt(width)))
			return Unscaled(n), FitsPrecision(n, t.Precision)
		}
	case Binary:
		return func(v Value) (Value, bool) { return Bytes(v.B[:min(len(v.B), int(width))]), true }
	case String:
		return func(v Value) (Value, bool) {
			end := 0
			for n := width; n > 0 && end < len(v.B); n-- {
				_, size := utf8.DecodeRune(v.B[end:])
				end += size
			}
			return Bytes(v.B[:end]), true
		}
	}
	return nil
}

func bucket(k Kind, count int64) transformFunc {
	if k == Boolean || k == Float || k == Double {
		return nil
	}
	return func(v Value) (Value, bool) { return Integer(int64(hash(k, v)&math.MaxInt32) % count), true }
}

// hash follows appendix B of Iceberg's specification.
func hash(k Kind, v Value) int32 {
	if !k.Integral() {
		return murmur3(v.B)
	}
	if k.TicksPerSecond() == 1e9 {
		v.N = calendar.FloorDiv(v.N, 1000)
	}
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(v.N))
	return murmur3(b[:])
}

// murmur3 is the 32-bit MurmurHash3 for x86, with the seed 0.
func murmur3(b []byte) int32 {
	scramble := func(word []byte) uint32 {
		return bits.RotateLeft32(binary.LittleEndian.Uint32(word)*0xcc9e2d51, 15) * 0x1b873593
	}
	h, length := uint32(0), uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h^scramble(b), 13)*5 + 0xe6546b64
	}
	var tail [4]byte
	copy(tail[:], b)
	h ^= scramble(tail[:]) ^ length
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return int32(h ^ h>>16)
}
