package parquetfile

import (
	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/advice"
)

// Limits of a row. A page holds whole rows and is built in memory.
const (
	maxRowBytes = 128 << 20
	// maxRowValues counts nulls too: a null struct is one byte of Avro data, and a value in each of its columns.
	maxRowValues = 32 << 20
)

// Check returns a data error if Parquet cannot hold a row. Call it before the row is kept: a container cannot skip a
// row, and one decimal beyond its precision makes some readers refuse the whole file.
func (p *Plan) Check(row []byte) error {
	if len(row) > maxRowBytes {
		return data.Errorf("Parquet cannot hold a record of %d bytes: the limit is %d MiB", len(row), maxRowBytes>>20)
	}
	end := p.decimalsEnd // later columns can hold any value, unless there are too many values or a null item
	if p.hasOptionalItems || int64(len(row))*int64(len(p.leaves)) > maxRowValues {
		end = len(p.leaves)
	}
	c := checker{cursor: cursor{data: row}}
	for _, field := range p.root.children {
		if field.first >= end {
			break
		}
		c.value(field)
	}
	if c.err == nil && c.values > maxRowValues {
		return data.Errorf("Parquet cannot hold a record of %d values: the limit is %d", c.values, maxRowValues)
	}
	return c.err
}

type checker struct {
	cursor
	values int64 // the number of entries that the row adds to all columns
}

func (c *checker) value(n *node) {
	switch n.kind {
	case schema.Record:
		for _, field := range n.children {
			c.value(field)
		}
	case schema.Union:
		i, ok := c.index(len(n.children))
		if !ok {
			return
		}
		branch := n.children[i]
		c.values += int64(n.end - n.first - (branch.end - branch.first))
		if branch.kind != schema.Null {
			c.value(branch)
		} else if !n.optional {
			c.fail(nullItemError(n))
		}
	case schema.Array, schema.Map:
		count := c.block()
		if count == 0 {
			c.values += int64(n.end - n.first)
		}
		for ; count > 0; count = c.block() {
			for ; count > 0 && c.err == nil; count-- {
				for _, child := range n.children {
					c.value(child)
				}
			}
		}
	case schema.Int, schema.Long, schema.Enum:
		c.values++
		c.long()
	default:
		c.values++
		size := int64(n.leaf.width)
		if size == 0 || n.kind == schema.Bytes {
			size = c.long()
		}
		if v := c.take(size); n.leaf.decimal != nil && c.err == nil {
			c.checkDecimal(n, v)
		}
	}
}

func (c *cursor) checkDecimal(n *node, v []byte) {
	switch d := n.leaf.decimal; {
	case len(v) == 0:
		c.fail(data.Errorf("the decimal in the field %s has no bytes", n.name))
	case !d.holds(v):
		c.fail(data.Errorf("the decimal in the field %s has more digits than its precision of %d, so readers could "+
			"refuse the Parquet file; raise connect.decimal.precision in the field's schema", n.name, d.precision))
	}
}

func nullItemError(n *node) error {
	return advice.With(data.Errorf("the array %s has a null item, which Parquet's old list structure cannot hold; "+
		"set %s=false", n.name, ListsSetting), advice.BadRecord,
		advice.Set("Set "+ListsSetting+"=false, which writes standard lists.", ListsSetting, "false"))
}
