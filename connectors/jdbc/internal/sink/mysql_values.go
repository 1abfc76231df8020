package sink

import (
	"bytes"
	"errors"
	"math"
	"strconv"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/logical"
)

// literal returns what appends a column's values, which are not null, to a statement.
func (s *mySQL) literal(col *column) (encoder, error) {
	if col.time() != data.NotLogical {
		k := newClock(s.c).reading(col)
		return func(b []byte, v data.Value) ([]byte, error) {
			out, err := k.appendValue(append(b, '\''), col, v)
			if err != nil && s.strict && !col.plain && col.time() != data.LogicalTime {
				if text, ok := logical.InvalidDate(v); ok { // the SQL mode decides whether it is stored
					return s.text(b, []byte(text)), nil
				}
			}
			return append(out, '\''), err
		}, nil
	}
	if s.c.Exact && col.to.class == floatClass && (col.kind == data.KindFloat32 || col.kind == data.KindFloat64) {
		return appendExactFloat, nil
	}
	if col.key && col.to.single && (col.kind == data.KindFloat32 || col.kind == data.KindFloat64) {
		// MySQL compares a FLOAT as a double, so a key is found only by all its digits.
		return func(b []byte, v data.Value) ([]byte, error) { return appendFloat(b, float64(float32(v.Float())), 64) }, nil
	}
	if col.key && col.to.class == textClass && isInteger(col.kind) {
		// Compared with a number, '01' and '1x' would both equal 1.
		return func(b []byte, v data.Value) ([]byte, error) {
			return append(strconv.AppendInt(append(b, '\''), v.Int(), 10), '\''), nil
		}, nil
	}
	switch col.kind {
	case data.KindInt8, data.KindInt16, data.KindInt32, data.KindInt64, data.KindBoolean:
		return func(b []byte, v data.Value) ([]byte, error) { return strconv.AppendInt(b, v.Int(), 10), nil }, nil
	case data.KindFloat32:
		return func(b []byte, v data.Value) ([]byte, error) { return appendFloat(b, v.Float(), 32) }, nil
	case data.KindFloat64:
		return func(b []byte, v data.Value) ([]byte, error) { return appendFloat(b, v.Float(), 64) }, nil
	case data.KindDecimal:
		return func(b []byte, v data.Value) ([]byte, error) { return appendDecimal(b, v.Decimal()), nil }, nil
	case data.KindString:
		return func(b []byte, v data.Value) ([]byte, error) { return s.text(b, v.Bytes()), nil }, nil
	case data.KindBytes:
		return func(b []byte, v data.Value) ([]byte, error) { return s.text(append(b, "_binary"...), v.Bytes()), nil }, nil
	}
	return nil, s.c.nestedProblem(col, unfit)
}

var errNotFinite = errors.New("the value is NaN or infinite, which this database cannot store")

func appendFloat(b []byte, f float64, bits int) ([]byte, error) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return b, errNotFinite
	}
	if math.Abs(f) == math.MaxFloat32 { // whose short text is more than FLOAT holds
		bits = 64
	}
	return strconv.AppendFloat(b, f, 'g', -1, bits), nil
}

func appendDecimal(b []byte, d *data.Decimal) []byte {
	if d.Scale <= 0 || !d.Unscaled.IsInt64() {
		return append(b, d.PlainString()...)
	}
	begin := len(b)
	b = strconv.AppendInt(b, d.Unscaled.Int64(), 10)
	if b[begin] == '-' {
		begin++
	}
	scale := int(d.Scale)
	if missing := scale + 1 - (len(b) - begin); missing > 0 { // zeros before the digits, one of them before the point
		zeros := bytes.Repeat([]byte{'0'}, missing)
		b = append(b[:begin], append(zeros, b[begin:]...)...)
	}
	b = append(b, 0)
	point := len(b) - 1 - scale
	copy(b[point+1:], b[point:])
	b[point] = '.'
	return b
}

// text appends a text or bytes in quotes. The connection's character set is utf8mb4, in
// which no other character has a byte that looks like a quote or a backslash.
func (s *mySQL) text(b, text []byte) []byte {
	b = append(b, '\'')
	begin := 0
	for i, c := range text {
		if c == '\'' || c == '\\' && !s.bare { // doubled, it is one
			b, begin = append(b, text[begin:i+1]...), i
		}
	}
	return append(append(b, text[begin:]...), '\'')
}

func appendExactFloat(b []byte, v data.Value) ([]byte, error) {
	if isNegativeZero(v) {
		return append(b, "-0e0"...), nil // -0 is an integer
	}
	return appendFloat(b, v.Float(), 64)
}
