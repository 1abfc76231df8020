package parquetfile

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	pq "github.com/parquet-go/parquet-go/format"
)

// conversion appends a plain value as Avro data, and reports whether the field's type holds it exactly.
type conversion func(dst, v []byte) ([]byte, bool)

const (
	day = 24 * time.Hour
	// epochJulianDay is 1970-01-01 in INT96 timestamps.
	epochJulianDay = 2_440_588
)

// conversionOf returns the conversion from a file's column to a primitive field, or nil if the types do not match.
func conversionOf(f Field, e *pq.SchemaElement) conversion {
	physical := e.Type.V
	integer := physical == pq.Int32 || physical == pq.Int64
	scale, isDecimal := scaleOf(e)
	switch t := f.Type; {
	case isDecimal:
		if t == Decimal && f.Scale == scale &&
			(integer || physical == pq.ByteArray || physical == pq.FixedLenByteArray) {
			return decimalConversion(physical)
		}
	case t == Boolean && physical == pq.Boolean, t == Float && physical == pq.Float,
		t == Double && physical == pq.Double,
		(t == UUID || t == Fixed) && physical == pq.FixedLenByteArray && plainWidth(e) == primitiveSchema(f).Size:
		return func(dst, v []byte) ([]byte, bool) { return append(dst, v...), true }
	case t == Double && physical == pq.Float:
		return func(dst, v []byte) ([]byte, bool) {
			return binary.LittleEndian.AppendUint64(dst, math.Float64bits(plainFloat(v))), true
		}
	case (t == String || t == Binary) && physical == pq.ByteArray:
		return func(dst, v []byte) ([]byte, bool) { return appendBytes(dst, v), true }
	case (t == Int || t == Date) && physical == pq.Int32, t == Long && integer:
		signed := !isUnsigned(e)
		return func(dst, v []byte) ([]byte, bool) {
			n := plainInteger(v)
			return binary.AppendVarint(dst, n), signed || n >= 0
		}
	case t == Time || t == Timestamp || t == TimestampTZ:
		return timeConversion(e, time.Microsecond)
	case t == TimestampNanos || t == TimestampTZNanos:
		return timeConversion(e, time.Nanosecond)
	}
	return nil
}

func appendBytes(dst, v []byte) []byte { return append(binary.AppendVarint(dst, int64(len(v))), v...) }

// plainInteger decodes an INT32 or INT64 value.
func plainInteger(v []byte) int64 {
	if len(v) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(v)))
	}
	return int64(binary.LittleEndian.Uint64(v))
}

func isUnsigned(e *pq.SchemaElement) bool {
	if t, ok := e.LogicalType.Value.(*pq.IntType); ok {
		return !t.IsSigned
	}
	return e.ConvertedType.V == deprecated.Uint32 || e.ConvertedType.V == deprecated.Uint64
}

// scaleOf returns a column's scale, and reports whether it is a decimal.
func scaleOf(e *pq.SchemaElement) (int, bool) {
	if t, ok := e.LogicalType.Value.(*pq.DecimalType); ok {
		return int(t.Scale), true
	}
	return int(e.Scale.V), e.ConvertedType.V == deprecated.Decimal
}

func decimalConversion(physical pq.Type) conversion {
	scratch := make([]byte, 8)
	return func(dst, v []byte) ([]byte, bool) {
		return appendBytes(dst, unscaled(scratch, v, physical)), len(v) > 0
	}
}

func timeConversion(e *pq.SchemaElement, to time.Duration) conversion {
	switch from := unitOf(e); {
	case e.Type.V == pq.Int96:
		return func(dst, v []byte) ([]byte, bool) {
			date, dateFits := rescale(plainInteger(v[8:])-epochJulianDay, day, to)
			clock, clockFits := rescale(plainInteger(v[:8]), time.Nanosecond, to)
			return binary.AppendVarint(dst, date+clock), dateFits && clockFits && (date+clock < date) == (clock < 0)
		}
	case from != 0 && (e.Type.V == pq.Int32 || e.Type.V == pq.Int64):
		return func(dst, v []byte) ([]byte, bool) {
			n, ok := rescale(plainInteger(v), from, to)
			return binary.AppendVarint(dst, n), ok
		}
	}
	return nil
}

// rescale converts between units, and reports whether the result is exact.
func rescale(n int64, from, to time.Duration) (int64, bool) {
	if from < to {
		return n / int64(to/from), n%int64(to/from) == 0
	}
	factor := int64(from / to)
	return n * factor, n*factor/factor == n
}

// unitOf returns the unit of a date, time or timestamp column, and 0 for other columns.
func unitOf(e *pq.SchemaElement) time.Duration {
	var unit pq.TimeUnit
	switch t := e.LogicalType.Value.(type) {
	case *pq.TimeType:
		unit = t.Unit
	case *pq.TimestampType:
		unit = t.Unit
	}
	switch unit.Value.(type) {
	case *pq.MilliSeconds:
		return time.Millisecond
	case *pq.MicroSeconds:
		return time.Microsecond
	case *pq.NanoSeconds:
		return time.Nanosecond
	}
	switch e.ConvertedType.V {
	case deprecated.Date:
		return day
	case deprecated.TimeMillis, deprecated.TimestampMillis:
		return time.Millisecond
	case deprecated.TimeMicros, deprecated.TimestampMicros:
		return time.Microsecond
	}
	return 0
}
