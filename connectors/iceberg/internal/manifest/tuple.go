package manifest

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// tuple returns the codec of a file's partition values.
func tuple(p *meta.Partitioning) codec[[]meta.Value] {
	var fields []codec[[]meta.Value]
	for i, f := range p.Fields {
		value := nullable(primitive(f.ID, p.Transforms[i].Result), func(v *meta.Value) bool { return !v.Valid })
		fields = append(fields,
			field(f.ID, avroName(f.Name), value, func(t *[]meta.Value) *meta.Value { return &(*t)[i] }))
	}
	c := record("r102", fields...)
	return codec[[]meta.Value]{c.avro, c.encode, func(d datum, t *[]meta.Value) error {
		for _, f := range p.Fields {
			if !slices.ContainsFunc(d.items, func(item datum) bool { return item.id == f.ID }) {
				return fmt.Errorf("an entry lacks the partition field %s", f.Name)
			}
		}
		*t = make([]meta.Value, len(fields))
		return c.decode(d, t)
	}}
}

// avroName escapes the characters that Avro forbids.
func avroName(name string) string {
	var b strings.Builder
	for i, r := range name {
		switch {
		case r >= 128 || !schema.NameByte(byte(r)):
			fmt.Fprintf(&b, "_x%X", r)
		case i == 0 && r >= '0' && r <= '9':
			b.WriteString("_" + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// fixedSize returns the length of a type that manifests store as Avro's fixed, and 0 for any other.
func fixedSize(t meta.Type) int {
	switch t.Kind {
	case meta.UUID:
		return 16
	case meta.Decimal:
		return int(math.Ceil((float64(t.Precision)*math.Log2(10) + 1) / 8))
	}
	return t.Size
}

func primitive(id int, t meta.Type) codec[meta.Value] {
	size := fixedSize(t)
	return codec[meta.Value]{avroType(id, t),
		func(dst []byte, v *meta.Value) []byte {
			if t.Kind != meta.Decimal {
				return v.AppendAvro(dst, t.Kind)
			}
			for range size - len(v.B) {
				dst = append(dst, byte(int8(v.B[0])>>7))
			}
			return append(dst, v.B...)
		},
		func(d datum, v *meta.Value) error {
			*v = meta.Value{Valid: true, N: d.N, B: bytes.Clone(d.B)}
			fits := size == 0 || len(v.B) == size
			if t.Kind == meta.Decimal {
				*v = meta.Unscaled(v.Big())
				fits = len(v.B) <= size
			}
			if !fits {
				return fmt.Errorf("a partition value is not of type %s", t)
			}
			return nil
		}}
}

func avroType(id int, t meta.Type) string {
	fixed := fmt.Sprintf(`{"type":"fixed","name":"fixed_%d","size":%d`, id, fixedSize(t))
	const timestamp = `{"type":"long","logicalType":"timestamp-%s","adjust-to-utc":%t}`
	switch t.Kind {
	case meta.Date:
		return `{"type":"int","logicalType":"date"}`
	case meta.Time:
		return `{"type":"long","logicalType":"time-micros"}`
	case meta.Timestamp, meta.TimestampTZ:
		return fmt.Sprintf(timestamp, "micros", t.Kind == meta.TimestampTZ)
	case meta.TimestampNanos, meta.TimestampTZNanos:
		return fmt.Sprintf(timestamp, "nanos", t.Kind == meta.TimestampTZNanos)
	case meta.Binary:
		return `"bytes"`
	case meta.Fixed:
		return fixed + "}"
	case meta.UUID:
		return fixed + `,"logicalType":"uuid"}`
	case meta.Decimal:
		return fmt.Sprintf(`%s,"logicalType":"decimal","precision":%d,"scale":%d}`, fixed, t.Precision, t.Scale)
	}
	return fmt.Sprintf("%q", t.Kind)
}

// summarize returns the range of each partition field. It returns nil, which excludes nothing, if a field has no
// agreed order: readers take a summary without bounds for one of only nulls.
func summarize(p *meta.Partitioning, entries []Entry) []Summary {
	out := make([]Summary, len(p.Fields))
	for i := range out {
		k := p.Transforms[i].Result.Kind
		if !k.Ordered() {
			return nil
		}
		var r meta.Range
		for _, e := range entries {
			r.Add(k, e.Partition[i])
		}
		out[i] = Summary{HasNull: r.HasNull, HasNaN: new(false), Lower: r.Lower.Bound(k), Upper: r.Upper.Bound(k)}
	}
	return out
}
