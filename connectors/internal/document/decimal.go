package document

import (
	"encoding/binary"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
)

// The limits of a Decimal128, and the layout of its upper 64 bits.
const (
	decimalDigits            = 34
	minExponent, maxExponent = -6176, 6111

	signBit       uint64 = 1 << 63
	infinityBits  uint64 = 0x78 << 56
	nanBits       uint64 = 0x7c << 56
	exponentShift        = 49
)

// DecimalText returns the text of a value whose type is [Decimal].
func (v Value) DecimalText() string {
	low, high := le.Uint64(v.Data), le.Uint64(v.Data[8:])
	sign := "-"[:high>>63]
	switch {
	case high&nanBits == nanBits:
		return "NaN"
	case high&infinityBits == infinityBits:
		return sign + "Infinity"
	case high>>61&3 == 3: // the coefficient is out of range and counts as 0
		low, high = 0, high>>(exponentShift-2)<<exponentShift
	}
	digits := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, high&(1<<exponentShift-1)), low)
	d := data.Decimal{Unscaled: new(big.Int).SetBytes(digits), Scale: -minExponent - int32(high>>exponentShift&0x3fff)}
	return sign + d.String()
}

// parseDecimal returns a missing value if the text is invalid, or if it would have to be rounded.
func parseDecimal(s string) Value {
	var high uint64
	s, negative := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(s), "+"), "-")
	if negative {
		high = signBit
	}
	var coefficient [16]byte
	switch s {
	case "nan":
		high |= nanBits
	case "inf", "infinity":
		high |= infinityBits
	default:
		n, exponent := fitDecimal(s)
		if n == nil {
			return Value{}
		}
		n.FillBytes(coefficient[:])
		high |= uint64(exponent-minExponent)<<exponentShift | binary.BigEndian.Uint64(coefficient[:])
	}
	return Value{Decimal, le.AppendUint64(le.AppendUint64(nil, binary.BigEndian.Uint64(coefficient[8:])), high)}
}

// fitDecimal reads an unsigned number, and moves zeros between its coefficient and its exponent until both fit.
func fitDecimal(s string) (coefficient *big.Int, exponent int64) {
	mantissa, power, scientific := strings.Cut(s, "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(power, 10, 32)
	digits := whole + fraction
	if scientific && err != nil || digits == "" || strings.Trim(digits, "0123456789") != "" {
		return nil, 0
	}
	exponent -= int64(len(fraction))
	if digits = strings.TrimLeft(digits, "0"); digits == "" {
		return new(big.Int), min(max(exponent, minExponent), maxExponent)
	}
	for (len(digits) > decimalDigits || exponent < minExponent) && strings.HasSuffix(digits, "0") {
		digits, exponent = digits[:len(digits)-1], exponent+1
	}
	for exponent > maxExponent && len(digits) < decimalDigits {
		digits, exponent = digits+"0", exponent-1
	}
	if len(digits) <= decimalDigits && exponent >= minExponent && exponent <= maxExponent {
		coefficient, _ = new(big.Int).SetString(digits, 10)
	}
	return coefficient, exponent
}
