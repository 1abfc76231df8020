package source

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/calendar"
	"github.com/troupeio/troupe/internal/scalar"
)

// maker makes values that outlive the row that they were read from, a few allocations
// for many rows.
type maker struct {
	data.Arena
	scalar.Chunks
	*clock
	stamp   func(m *maker, i instant) (data.Value, error) // of a timestamp
	mapping string                                        // numeric.mapping
}

var errNotUTF8 = errors.New("it is text that is not valid UTF-8")

// checked returns a string value with a copy of b, which must be valid UTF-8.
func (m *maker) checked(b []byte) (data.Value, error) {
	if !utf8.Valid(b) {
		return data.Null, errNotUTF8
	}
	return m.Text(b), nil
}

func (m *maker) bytes(b []byte) data.Value { return data.OfBytes(m.Copy(b)) }

// stamps says what a timestamp becomes, by timestamp.granularity.
var stamps = map[string]struct {
	schema data.Type
	value  func(*maker, instant) (data.Value, error)
}{
	"micros_long":                {data.Int64, longStamp(1e6)},
	"nanos_long":                 {data.Int64, longStamp(1e9)},
	"micros_string":              {data.String, func(m *maker, i instant) (data.Value, error) { return m.number(i, 1e6) }},
	"nanos_string":               {data.String, func(m *maker, i instant) (data.Value, error) { return m.number(i, 1e9) }},
	"micros_iso_datetime_string": {data.String, func(m *maker, i instant) (data.Value, error) { return m.iso(i, 6) }},
	"nanos_iso_datetime_string":  {data.String, func(m *maker, i instant) (data.Value, error) { return m.iso(i, 9) }},
}

func logicalStamp(_ *maker, i instant) (data.Value, error) { return data.OfDate(i.millis()), nil }

func longStamp(perSecond int64) func(*maker, instant) (data.Value, error) {
	return func(_ *maker, i instant) (data.Value, error) { return sinceEpoch(i, perSecond) }
}

var errGranularity = errors.New("it is infinite, or outside the range of timestamp.granularity " +
	"(nanos_long holds the years 1678 to 2261)")

// sinceEpoch counts an instant in units of which a second has perSecond.
func sinceEpoch(i instant, perSecond int64) (data.Value, error) {
	if limit := math.MaxInt64 / perSecond; i.sec >= limit || i.sec < -limit {
		return data.Null, errGranularity
	}
	return data.OfInt64(i.sec*perSecond + i.nsec/(1e9/perSecond)), nil
}

func (i instant) infinite() bool { return i == infinite(infinity) || i == infinite(minusInfinity) }

// number is sinceEpoch as a string, which has no limit.
func (m *maker) number(i instant, perSecond int64) (data.Value, error) {
	var b [32]byte
	v, err := sinceEpoch(i, perSecond)
	switch {
	case err == nil:
		return m.Text(strconv.AppendInt(b[:0], v.Int(), 10)), nil
	case i.infinite():
		return data.Null, err
	}
	n := new(big.Int).Mul(big.NewInt(i.sec), big.NewInt(perSecond))
	return m.Text(n.Add(n, big.NewInt(i.nsec/(1e9/perSecond))).Append(b[:0], 10)), nil
}

func (m *maker) iso(i instant, digits int) (data.Value, error) {
	if i.infinite() {
		return data.Null, errGranularity
	}
	var b [40]byte
	return m.Text(m.appendShown(b[:0], i, 'T', digits)), nil
}

// appendShown writes what the clock on the wall shows, with so many digits of a second.
func (c *clock) appendShown(b []byte, i instant, between byte, digits int) []byte {
	year, month, day, second, _ := c.shown(i)
	if year < 0 {
		b, year = append(b, '-'), -year
	}
	b = calendar.AppendDate(b, year, month, day)
	return calendar.AppendTime(append(b, between), second, i.nsec, digits)
}
