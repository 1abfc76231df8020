package source

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/calendar"
	"github.com/troupeio/troupe/internal/scalar"
)

func big16(b []byte) uint16 { return binary.BigEndian.Uint16(b) }
func big32(b []byte) uint32 { return binary.BigEndian.Uint32(b) }
func big64(b []byte) uint64 { return binary.BigEndian.Uint64(b) }

// What Java's driver takes for infinity, milliseconds.
const (
	infinity      = 9223372036825200000
	minusInfinity = -9223372036832400000
	begin2000     = 946684800 // PostgreSQL's epoch
)

func infinite(ms int64) instant { return instant{sec: ms / 1000} }

func postgresDate(m *maker, b []byte) (data.Value, error) {
	days := int32(big32(b))
	if days == math.MaxInt32 || days == math.MinInt32 {
		return data.Null, errors.New("it is an infinite date")
	}
	return data.OfDate(m.old(int64(days)+begin2000/daySeconds) * daySeconds * 1000), nil
}

// postgresMidnight is a date as the timestamp at its beginning.
func postgresMidnight(c *clock, raw []byte) instant {
	return c.instant(instant{sec: int64(int32(big32(raw)))*daySeconds + begin2000})
}

func postgresTimestamp(c *clock, raw []byte) instant {
	i, finite := postgresMicros(raw)
	if !finite {
		return i
	}
	return c.instant(i)
}

func postgresTimestamptz(c *clock, raw []byte) instant {
	i, finite := postgresMicros(raw)
	if !finite {
		return i
	}
	return c.calendar(i)
}

func postgresMicros(raw []byte) (i instant, finite bool) {
	n := int64(big64(raw))
	switch n {
	case math.MaxInt64:
		return infinite(infinity), false
	case math.MinInt64:
		return infinite(minusInfinity), false
	}
	sec := calendar.FloorDiv(n, 1e6)
	return instant{sec + begin2000, (n - sec*1e6) * 1000}, true
}

// Signs of a numeric; the others are NaN and infinite.
const (
	positive = 0x0000
	negative = 0x4000
)

// numericScale returns the number of decimal places with which a numeric prints.
func numericScale(b []byte) int { return int(big16(b[6:])) }

// postgresNumeric reads a numeric: digits of base 10000, the first of which counts
// 10000^weight.
func (m *maker) postgresNumeric(b []byte, scale int) (data.Value, error) {
	count, weight, sign := int(big16(b)), int(int16(big16(b[2:]))), big16(b[4:])
	if sign != positive && sign != negative {
		return data.Null, errNoNumber
	}
	exponent := 4*(weight-count+1) + scale
	places := min(numericScale(b), scale-exponent) // a quotient prints with 16 places or more, often zeros
	if count <= 4 {
		var n int64
		for i := range count {
			n = n*10000 + int64(big16(b[8+2*i:]))
		}
		if sign == negative {
			n = -n
		}
		if n, ok := scalar.Shift(n, exponent); ok {
			return m.Decimal(n, int32(scale)), nil
		}
	}
	n, base := new(big.Int), big.NewInt(10000)
	for i := range count {
		n.Mul(n, base)
		n.Add(n, big.NewInt(int64(big16(b[8+2*i:]))))
	}
	if sign == negative {
		n.Neg(n)
	}
	if !scalar.ShiftBig(n, n, exponent) {
		return data.Null, needsDecimal(places)
	}
	return data.OfDecimal(&data.Decimal{Unscaled: n, Scale: int32(scale)}), nil
}
