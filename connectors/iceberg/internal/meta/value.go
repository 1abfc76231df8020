package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/big"

	"github.com/troupeio/troupe/codec/data"
)

// Value is a primitive value in a form that survives the widening of its type. The zero value is null.
type Value struct {
	Valid bool
	// N is an integer, a boolean as 0 or 1, or the bits of a float64.
	N int64
	// B is a string, a binary, a UUID, or a decimal's unscaled value in big-endian two's complement.
	B []byte
}

// Integer returns a value of an integral kind.
func Integer(n int64) Value { return Value{Valid: true, N: n} }

// Floating returns a float or a double.
func Floating(f float64) Value { return Integer(int64(math.Float64bits(f))) }

// Bytes returns a value that shares b.
func Bytes(b []byte) Value { return Value{Valid: true, B: b} }

// Unscaled returns a decimal in the fewest bytes.
func Unscaled(n *big.Int) Value { return Bytes((&data.Decimal{Unscaled: n}).AppendUnscaled(nil)) }

// Big returns the unscaled value of a decimal.
func (v Value) Big() *big.Int {
	if d, err := data.DecimalFromUnscaled(v.B, 0); err == nil {
		return d.Unscaled
	}
	return new(big.Int)
}

// AppendAvro appends a value that is not null, as the rows of data files hold it.
func (v Value) AppendAvro(dst []byte, k Kind) []byte {
	switch k {
	case String, Binary, Decimal:
		return append(binary.AppendVarint(dst, int64(len(v.B))), v.B...)
	case UUID, Fixed:
		return append(dst, v.B...)
	case Boolean:
		return append(dst, byte(v.N))
	case Float:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(math.Float64frombits(uint64(v.N)))))
	case Double:
		return binary.LittleEndian.AppendUint64(dst, uint64(v.N))
	}
	return binary.AppendVarint(dst, v.N)
}

// The branches of the Avro union that holds an optional value.
const Absent, Present = 0, 2

// AppendOptional is AppendAvro for a value that may be null.
func (v Value) AppendOptional(dst []byte, k Kind) []byte {
	if !v.Valid {
		return append(dst, Absent)
	}
	return v.AppendAvro(append(dst, Present), k)
}

// Ordered reports whether all readers agree with [Compare]. They differ on NaN, and Java's UUIDs are signed.
func (k Kind) Ordered() bool { return k != Float && k != Double && k != UUID }

// Compare orders two values of an ordered kind.
func Compare(k Kind, a, b Value) int {
	if k == Decimal {
		return a.Big().Cmp(b.Big())
	}
	return cmp.Or(cmp.Compare(a.N, b.N), bytes.Compare(a.B, b.B))
}

// Bound returns a value of an ordered kind as a lower or upper bound. It is nil only for null.
func (v Value) Bound(k Kind) []byte {
	switch {
	case !v.Valid:
		return nil
	case k == Boolean:
		return []byte{byte(v.N)}
	case k == Int || k == Date:
		return binary.LittleEndian.AppendUint32(nil, uint32(v.N))
	case k.Integral():
		return binary.LittleEndian.AppendUint64(nil, uint64(v.N))
	}
	return append([]byte{}, v.B...)
}

// ParseBound reads the bound of an int, a long or a string. It returns null for any other.
func ParseBound(k Kind, b []byte) Value {
	switch integer := k == Int || k == Long; {
	case integer && len(b) == 4:
		return Integer(int64(int32(binary.LittleEndian.Uint32(b))))
	case integer && len(b) == 8:
		return Integer(int64(binary.LittleEndian.Uint64(b)))
	case k == String && b != nil:
		return Bytes(b)
	}
	return Value{}
}

// Range is the lowest and the highest of some values. The zero value is empty.
type Range struct {
	Lower, Upper Value
	HasNull      bool
}

// Add extends the range to v, which it does not retain.
func (r *Range) Add(k Kind, v Value) {
	if !v.Valid {
		r.HasNull = true
		return
	}
	if !r.Lower.Valid || Compare(k, v, r.Lower) < 0 {
		r.Lower = Value{true, v.N, append(r.Lower.B[:0], v.B...)}
	}
	if !r.Upper.Valid || Compare(k, v, r.Upper) > 0 {
		r.Upper = Value{true, v.N, append(r.Upper.B[:0], v.B...)}
	}
}

// FitsPrecision reports whether an unscaled value has at most precision digits.
func FitsPrecision(n *big.Int, precision int) bool {
	return n.BitLen() <= 3*precision ||
		n.CmpAbs(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)) < 0
}
