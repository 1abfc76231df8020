package parquetfile

import (
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go/format"
)

// Metrics describe a file for an Iceberg manifest.
type Metrics struct {
	Rows, Size   int64
	SplitOffsets []int64         // the start of each row group
	Columns      []ColumnMetrics // of a plan from [CompileFields], without the columns in lists and maps
}

// ColumnMetrics describe one column of a file. Readers skip the file by them.
type ColumnMetrics struct {
	ID                        int
	Size, Values, Nulls, NaNs int64 // Values includes nulls and NaNs
	Floating                  bool  // the type has NaNs
	// Lower and Upper are in Iceberg's single-value form, or nil. A column with a NaN has no bounds.
	Lower, Upper []byte

	text, truncatable bool
}

// Truncated returns the metrics with bounds of at most length characters for strings, or bytes for binary values.
func (c ColumnMetrics) Truncated(length int) ColumnMetrics {
	if !c.truncatable {
		return c
	}
	c.Lower = c.cut(c.Lower, length)
	if upper := c.cut(c.Upper, length); len(upper) < len(c.Upper) {
		c.Upper = successor(slices.Clone(upper), c.text)
	}
	return c
}

func (c ColumnMetrics) cut(v []byte, length int) []byte {
	for i, b := range v {
		if !c.text || utf8.RuneStart(b) {
			if length--; length < 0 {
				return v[:i]
			}
		}
	}
	return v
}

// total sums the chunks of one column.
type total struct {
	statistics
	size, entries int64
}

func (t *total) addChunk(c *column, size int64) {
	t.size += size
	t.entries += c.entries
	t.nulls += c.stats.nulls
	t.nans += c.stats.nans
	if t.unbounded = t.unbounded || c.stats.unbounded; !c.stats.seen {
		return
	}
	if c.width == 0 {
		t.add(c.leaf, appendPrefixed(appendPrefixed(nil, c.stats.min), c.stats.max))
	} else {
		t.add(c.leaf, slices.Concat(c.stats.min, c.stats.max))
	}
}

func (w *writer) metrics() Metrics {
	m := Metrics{Size: w.offset}
	for i := range w.groups {
		m.Rows += w.groups[i].NumRows
		m.SplitOffsets = append(m.SplitOffsets, w.groups[i].FileOffset)
	}
	for i, l := range w.plan.leaves {
		if !l.measured {
			continue
		}
		t := &w.totals[i]
		bounds := t.footer(l)
		c := ColumnMetrics{ID: l.id, Size: t.size, Values: t.entries, Nulls: t.nulls, NaNs: t.nans,
			Floating: l.physical == pq.Float || l.physical == pq.Double,
			Lower:    bounds.MinValue, Upper: bounds.MaxValue, text: l.text, truncatable: l.width == 0}
		if l.decimal != nil && c.Lower != nil {
			c.Lower, c.Upper = unscaled(nil, c.Lower, l.physical), unscaled(nil, c.Upper, l.physical)
		}
		m.Columns = append(m.Columns, c)
	}
	return m
}

// countNaNs returns the number of NaNs among plain values.
func countNaNs(l *leaf, values []byte) (count int64) {
	if l.physical != pq.Float && l.physical != pq.Double {
		return 0
	}
	for ; len(values) > 0; values = values[l.width:] {
		if math.IsNaN(plainFloat(values[:l.width])) {
			count++
		}
	}
	return count
}

// plainFloat decodes a FLOAT or DOUBLE value.
func plainFloat(v []byte) float64 {
	if len(v) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(v)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(v))
}
