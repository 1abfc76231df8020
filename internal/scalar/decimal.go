// Package scalar has the routines for single values that converters, transforms and connectors share: decimal digits
// and powers of ten, Java's narrowing of numbers, and the allocation of strings and decimals in chunks.
package scalar

import (
	"bytes"
	"math"
	"math/big"
	"math/bits"
	"strings"
)

// MaxPow10 is the largest exponent for which a power of ten fits into an int64.
const MaxPow10 = 18

var pow10 = [MaxPow10 + 1]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
	1e16, 1e17, 1e18}

// Pow10 returns 10^n, for n from 0 to [MaxPow10].
func Pow10(n int) int64 { return pow10[n] }

// setPow10 sets z to 10^n and returns it. n must not be negative.
func setPow10(z *big.Int, n int) *big.Int {
	if n <= MaxPow10 {
		return z.SetInt64(pow10[n])
	}
	return z.Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// Shift returns n × 10^exponent. It reports false if the product has a fraction, or is beyond ±[math.MaxInt64].
func Shift(n int64, exponent int) (int64, bool) {
	switch {
	case n == 0 || exponent == 0:
		return n, true
	case max(exponent, -exponent) > MaxPow10:
		return 0, false
	case exponent < 0:
		return n / pow10[-exponent], n%pow10[-exponent] == 0
	}
	high, low := bits.Mul64(uint64(max(n, -n)), uint64(pow10[exponent]))
	return n * pow10[exponent], high == 0 && low <= math.MaxInt64
}

// ShiftBig sets z to n × 10^exponent, rounded towards zero, and reports whether that is exact. z may be n. The caller
// bounds the exponent, because time and memory grow with it.
func ShiftBig(z, n *big.Int, exponent int) (exact bool) {
	var power, rest big.Int
	switch {
	case exponent == 0:
		z.Set(n)
	case exponent > 0:
		z.Mul(n, setPow10(&power, exponent))
	default:
		z.QuoRem(n, setPow10(&power, -exponent), &rest)
	}
	return rest.Sign() == 0
}

// RoundBig is [ShiftBig], but rounds to the nearest integer, and halves away from zero: Java's HALF_UP.
func RoundBig(z, n *big.Int, exponent int) {
	if exponent >= 0 {
		ShiftBig(z, n, exponent)
		return
	}
	var power, half big.Int
	if half.Rsh(setPow10(&power, -exponent), 1); n.Sign() < 0 {
		half.Neg(&half)
	}
	z.Quo(z.Add(n, &half), &power)
}

// Digits describes a number in plain notation, such as -12.50.
type Digits struct {
	Places   int   // the number of digits behind the point
	unscaled int64 // the signed digits without the point, unless long
	long     bool
}

// ScanDigits reads ASCII digits with an optional sign and an optional point. It reports false for any other text, and
// for a text without a digit.
func ScanDigits(text []byte) (Digits, bool) {
	negative := len(text) > 0 && text[0] == '-'
	if negative || len(text) > 0 && text[0] == '+' {
		text = text[1:]
	}
	var d Digits
	point := false
	for i, c := range text {
		switch {
		case c-'0' <= 9:
			if d.unscaled > (math.MaxInt64-9)/10 {
				d.long = true
			}
			d.unscaled = d.unscaled*10 + int64(c-'0')
		case c == '.' && !point && len(text) > 1:
			point, d.Places = true, len(text)-1-i
		default:
			return Digits{}, false
		}
	}
	if negative {
		d.unscaled = -d.unscaled
	}
	return d, len(text) > 0
}

// Unscaled returns the number × 10^scale. It reports false if that needs rounding, or may need more than 64 bits; the
// caller then continues with [Digits.Big].
func (d Digits) Unscaled(scale int) (int64, bool) {
	if d.long {
		return 0, false
	}
	return Shift(d.unscaled, scale-d.Places)
}

// Big returns the signed digits without the point, as a new integer. text is the argument of [ScanDigits].
func (d Digits) Big(text []byte) *big.Int {
	if !d.long {
		return big.NewInt(d.unscaled)
	}
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	var digits strings.Builder
	digits.Grow(len(text))
	digits.Write(whole)
	digits.Write(fraction)
	n, _ := new(big.Int).SetString(digits.String(), 10) // ScanDigits has checked the text
	return n
}
