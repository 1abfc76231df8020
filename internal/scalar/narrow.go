package scalar

import (
	"math"
	"math/big"

	"github.com/troupeio/troupe/codec/data"
)

// DecimalToInt64 is Java's BigDecimal.longValue: the low 64 bits of the integer part.
func DecimalToInt64(d *data.Decimal) int64 {
	n := d.Unscaled
	if d.Scale <= -64 || int(d.Scale) > n.BitLen() { // a multiple of 2^64, or more places than digits
		return 0
	}
	if d.Scale != 0 {
		n = new(big.Int)
		ShiftBig(n, d.Unscaled, -int(d.Scale))
	}
	if n.IsInt64() {
		return n.Int64()
	}
	return int64(new(big.Int).And(n, new(big.Int).SetUint64(math.MaxUint64)).Uint64())
}

// FloatToInt64 is Java's cast to long: it rounds towards zero, saturates, and returns 0 for NaN.
func FloatToInt64(f float64) int64 {
	switch {
	case math.IsNaN(f):
		return 0
	case f >= math.MaxInt64:
		return math.MaxInt64
	case f <= math.MinInt64:
		return math.MinInt64
	}
	return int64(f)
}

// FloatToInt32 is Java's cast to int, which follows the same rules as [FloatToInt64].
func FloatToInt32(f float64) int32 {
	return int32(max(math.MinInt32, min(FloatToInt64(f), math.MaxInt32)))
}
