package source

import (
	"bytes"
	"errors"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/scalar"
)

var errNoNumber = errors.New("it is NaN, infinite or not a number")

// parseDecimal reads digits such as -12.50 as a decimal of a scale.
func (m *maker) parseDecimal(text []byte, scale int32) (data.Value, error) {
	d, ok := scalar.ScanDigits(text)
	if !ok {
		return data.Null, errNoNumber
	}
	if n, ok := d.Unscaled(int(scale)); ok {
		return m.Decimal(n, scale), nil
	}
	n := d.Big(text)
	if !scalar.ShiftBig(n, n, int(scale)-d.Places) {
		return data.Null, needsDecimal(d.Places)
	}
	return data.OfDecimal(&data.Decimal{Unscaled: n, Scale: scale}), nil
}

// withoutZeros drops the zeros at the end of a decimal's fraction, and then a closing point.
func withoutZeros(text []byte) []byte {
	if bytes.IndexByte(text, '.') < 0 {
		return text
	}
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
}

// parseInteger reads digits as an integer of a type.
func (m *maker) parseInteger(text []byte, t data.Type) (data.Value, error) {
	if n, err := strconv.ParseInt(string(withoutZeros(text)), 10, 64); err == nil {
		return whole(n, t)
	}
	d, ok := scalar.ScanDigits(text)
	switch {
	case !ok:
		return data.Null, errNoNumber
	case d.Places > 0 && strings.HasPrefix(m.mapping, "best_fit"):
		return data.Null, needs(float64Form)
	}
	return data.Null, needsDecimal(d.Places)
}

// doubleDigits is the number of decimal digits that a float64 always keeps.
const doubleDigits = 15

// parseDouble reads digits as a float64 that prints as the same number. Only best_fit_eager_double asks for rounding.
func (m *maker) parseDouble(text []byte) (data.Value, error) {
	f, err := strconv.ParseFloat(string(text), 64)
	if err == nil && (len(text) <= doubleDigits || m.mapping == "best_fit_eager_double") {
		return data.OfFloat64(f), nil
	}
	var printed [32]byte
	if err == nil && bytes.Equal(strconv.AppendFloat(printed[:0], f, 'f', -1, 64), withoutZeros(text)) {
		return data.OfFloat64(f), nil
	}
	d, ok := scalar.ScanDigits(text)
	if !ok {
		return data.Null, errNoNumber
	}
	return data.Null, needsDecimal(d.Places)
}

// whole makes an integer of a type that holds it.
func whole(n int64, t data.Type) (data.Value, error) {
	switch {
	case t == data.Int64:
		return data.OfInt64(n), nil
	case t == data.Int32 && n == int64(int32(n)):
		return data.OfInt32(int32(n)), nil
	case t == data.Int16 && n == int64(int16(n)):
		return data.OfInt16(int16(n)), nil
	case t == data.Int8 && n == int64(int8(n)):
		return data.OfInt8(int8(n)), nil
	}
	return data.Null, needs(int64Form)
}
