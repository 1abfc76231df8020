package source

import (
	"math"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/scalar"
)

// postgresColumn is a column with what reads its values.
type postgresColumn struct {
	column
	read func(m *maker, raw []byte) (data.Value, error) // never of null
	// instant is for columns of the timestamp modes, nil where the type is none for them.
	instant func(c *clock, raw []byte) instant
	binary  bool // the format that both take
	// exact reads a binary value as a Decimal; it is nil unless the type is a binary number.
	exact func(m *maker, raw []byte, scale int) (data.Value, error)
}

// Types of PostgreSQL that pgtype has no name for.
const (
	moneyOID = 790
)

// postgresType is what is known of a type beyond its number.
type postgresType struct {
	name    string
	enum    bool
	element uint32 // of an array
}

func (c *postgresColumn) reads(binary bool, f func(*maker, []byte) (data.Value, error)) {
	c.binary, c.read = binary, f
}

func (c *postgresColumn) text() {
	c.is(data.String)
	c.reads(false, func(m *maker, b []byte) (data.Value, error) { return m.Text(b), nil })
}

// typed sets what a column of a type becomes: what the JDBC connector makes of it. money
// is how many decimal places the server's currency has.
func (c *postgresColumn) typed(conf *Config, oid uint32, modifier int32, types map[uint32]postgresType, money int) {
	switch oid {
	case pgtype.BoolOID:
		c.is(data.Boolean)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfBool(b[0] != 0), nil })
	case pgtype.Int2OID:
		c.is(data.Int16)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfInt16(int16(big16(b))), nil })
	case pgtype.Int4OID:
		c.is(data.Int32)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfInt32(int32(big32(b))), nil })
	case pgtype.Int8OID:
		c.is(data.Int64)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfInt64(int64(big64(b))), nil })
	case pgtype.OIDOID:
		c.is(data.Int64)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfInt64(int64(big32(b))), nil })
	case pgtype.Float4OID:
		c.is(data.Float32)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) {
			return data.OfFloat32(math.Float32frombits(big32(b))), nil
		})
	case pgtype.Float8OID:
		c.is(data.Float64)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) {
			return data.OfFloat64(math.Float64frombits(big64(b))), nil
		})
	case moneyOID:
		c.money(money)
	case pgtype.NumericOID:
		c.number(conf, modifier)
	case pgtype.QCharOID, pgtype.NameOID, pgtype.TextOID, pgtype.BPCharOID, pgtype.VarcharOID,
		pgtype.XMLOID, pgtype.UUIDOID:
		c.text()
	case pgtype.JSONOID, pgtype.JSONBOID:
		if c.text(); conf.Complex {
			c.json()
		}
	case pgtype.ByteaOID:
		c.is(data.Bytes)
		c.reads(true, func(m *maker, b []byte) (data.Value, error) { return m.bytes(b), nil })
	case pgtype.BitOID:
		c.bits(modifier)
	case pgtype.DateOID:
		c.date()
		c.instant = postgresMidnight
		c.reads(true, postgresDate)
	case pgtype.TimeOID:
		c.time()
		c.reads(true, func(m *maker, b []byte) (data.Value, error) {
			return data.OfDate(m.clock.time(int64(big64(b)) / 1000)), nil
		})
	case pgtype.TimetzOID:
		c.time()
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) {
			west := int64(int32(big32(b[8:])))
			return data.OfDate(withinDay(int64(big64(b))/1000 + west*1000)), nil
		})
	case pgtype.TimestampOID, pgtype.TimestamptzOID:
		c.timestamp(conf.Granularity)
		c.instant = postgresTimestamp
		if oid == pgtype.TimestamptzOID {
			c.instant = postgresTimestamptz
		}
		c.reads(true, func(m *maker, b []byte) (data.Value, error) { return m.stamp(m, c.instant(m.clock, b)) })
	default:
		if types[oid].enum {
			c.text()
		} else if conf.Complex {
			c.complex(conf, types[oid], types)
		}
	}
}

// become implements [resultColumn]. The format of the values is fixed, since the result is open.
func (c *postgresColumn) become(conf *Config, f form) {
	c.hasForm(conf, f)
	if f.kind == bytesForm {
		c.read = bitDigits
		return
	}
	c.readsNumber(f.scale)
}

// money is a float64 as long as that keeps all its digits. The binary value counts the smallest unit.
func (c *postgresColumn) money(places int) {
	c.is(data.Float64)
	c.exact = func(m *maker, b []byte, scale int) (data.Value, error) {
		return m.Decimal(int64(big64(b)), int32(scale)), nil
	}
	c.reads(true, func(_ *maker, b []byte) (data.Value, error) {
		n := int64(big64(b))
		if n >= scalar.Pow10(doubleDigits) || n <= -scalar.Pow10(doubleDigits) {
			return data.Null, needsDecimal(places)
		}
		return data.OfFloat64(float64(n) / float64(scalar.Pow10(places))), nil
	})
}

func (c *postgresColumn) number(conf *Config, modifier int32) {
	precision, scale := 0, 0
	if modifier >= 4 {
		// The scale is what pgjdbc takes for it: 2046 for −2.
		precision, scale = int(modifier-4)>>16&0xffff, int(modifier-4)&0xffff
	} else if conf.Confluent && mapped(conf.Numeric, 0, 0) == data.Bytes {
		scale = 127
	}
	c.numeric(conf, precision, scale)
	c.binary, c.exact = c.schema.Type() == data.Bytes, (*maker).postgresNumeric
	c.readsNumber(scale)
}

// readsNumber sets the reader for c's numeric schema.
func (c *postgresColumn) readsNumber(scale int) {
	switch t, exact := c.schema.Type(), c.exact; {
	case c.binary:
		c.read = func(m *maker, b []byte) (data.Value, error) { return exact(m, b, scale) }
	case t == data.Bytes:
		c.read = func(m *maker, b []byte) (data.Value, error) { return m.parseDecimal(b, int32(scale)) }
	case t == data.Float64:
		c.read = (*maker).parseDouble
	default:
		c.read = func(m *maker, b []byte) (data.Value, error) { return m.parseInteger(b, t) }
	}
}

// bits is the type bit(n). An expression has no n.
func (c *postgresColumn) bits(n int32) {
	switch {
	case n <= 1:
		c.is(data.Boolean)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) {
			if big32(b) != 1 {
				return data.Null, needs(bytesForm)
			}
			return data.OfBool(b[4] != 0), nil
		})
	case n <= 8:
		c.is(data.Int8)
		c.reads(true, func(_ *maker, b []byte) (data.Value, error) { return data.OfInt8(int8(b[4] >> (8 - n))), nil })
	default:
		c.is(data.Bytes)
		c.reads(true, bitDigits)
	}
}

// bitDigits reads a bit string as the bytes of its digits.
func bitDigits(m *maker, b []byte) (data.Value, error) {
	text := m.Bytes(int(big32(b)))
	for i := range text {
		text[i] = '0' + b[4+i/8]>>(7-i%8)&1
	}
	return data.OfBytes(text), nil
}
