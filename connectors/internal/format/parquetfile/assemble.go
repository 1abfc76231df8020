package parquetfile

import (
	"encoding/binary"
	"slices"

	"github.com/troupeio/troupe/codec/avro/schema"
)

// assembler turns the entries of the columns into Avro data. It is the inverse of the shredder, and checks that every
// entry has the levels that the shredder would have written, so columns that disagree never form a row.
type assembler struct {
	chunks []chunk
	out    []byte
	limit  int // the length of out at which the row is too large
	err    error
}

func (a *assembler) fail(err error) {
	if a.err == nil {
		a.err = err
	}
}

// expect reports whether a column's current entry has the given levels.
func (a *assembler) expect(c *chunk, rep, def uint8) bool {
	if a.err == nil && (c.done || c.entryRep != rep || c.entryDef != def) {
		a.err = invalid("the column %q does not match the other columns", c.path)
	}
	return a.err == nil
}

func (a *assembler) value(n *node, rep uint8) {
	switch n.kind {
	case schema.Record:
		for _, field := range n.children {
			a.value(field, rep)
		}
	case schema.Union:
		a.union(n, rep)
	case schema.Array, schema.Map:
		a.collection(n, rep)
	case schema.Null:
		a.out = append(a.out, n.constant...)
		if n.leaf != nil {
			a.skip(n, rep)
		}
	default:
		a.primitive(n, rep)
	}
}

// skip consumes the entries that one value of a struct has in a column whose values are not needed.
func (a *assembler) skip(n *node, rep uint8) {
	c := &a.chunks[n.first]
	if a.expect(c, rep, max(n.def, c.entryDef)) {
		a.fail(c.advance())
	}
	for entries := 1; a.err == nil && c.entryRep > n.rep; entries++ {
		if entries >= maxRowValues {
			a.fail(invalid("a row has more than %d values", maxRowValues))
		}
		a.fail(c.advance())
	}
}

func (a *assembler) primitive(n *node, rep uint8) {
	c := &a.chunks[n.first]
	if !a.expect(c, rep, n.def) {
		return
	}
	v, ok := c.value()
	if !ok {
		a.fail(invalid("a page of the column %q lacks a value", c.path))
		return
	}
	switch n.kind {
	case schema.Int:
		a.out = binary.AppendVarint(a.out, int64(int32(binary.LittleEndian.Uint32(v))))
	case schema.Long:
		a.out = binary.AppendVarint(a.out, int64(binary.LittleEndian.Uint64(v)))
	case schema.String, schema.Bytes:
		a.out = appendBytes(a.out, v)
	case schema.Enum:
		i, ok := c.symbolIndexes[string(v)]
		if !ok {
			a.fail(invalid("the column %q has a value that is not a symbol of its enum", c.path))
		}
		a.out = binary.AppendVarint(a.out, int64(i))
	default:
		if n.convert == nil {
			a.out = append(a.out, v...)
		} else if a.out, ok = n.convert(a.out, v); !ok {
			a.fail(invalid("the column %q has a value that the table's type cannot hold", c.path))
		}
	}
	a.checkSize()
	a.fail(c.advance())
}

func (a *assembler) checkSize() {
	if len(a.out) > a.limit {
		a.fail(invalid("a row has more than %d MiB", maxRowBytes>>20))
	}
}

// nulls consumes an entry without a value from a range of columns.
func (a *assembler) nulls(first, end int, rep, def uint8) {
	for i := first; i < end && a.expect(&a.chunks[i], rep, def); i++ {
		a.fail(a.chunks[i].advance())
	}
}

func (a *assembler) union(n *node, rep uint8) {
	null := n.optional && a.chunks[n.first].entryDef < n.def
	for i, branch := range n.children {
		switch {
		case branch.kind == schema.Null && null:
			a.out = binary.AppendVarint(a.out, int64(i))
			a.nulls(n.first, n.end, rep, n.def-1)
			return
		case branch.kind != schema.Null && !null && a.chunks[branch.first].entryDef >= branch.def:
			a.out = binary.AppendVarint(a.out, int64(i))
			a.nulls(n.first, branch.first, rep, n.def)
			a.value(branch, rep)
			a.nulls(branch.end, n.end, rep, n.def)
			return
		}
	}
	a.fail(invalid("the union %s has no value", n.name))
}

func (a *assembler) collection(n *node, rep uint8) {
	first := &a.chunks[n.first]
	if first.entryDef <= n.def {
		a.nulls(n.first, n.end, rep, n.def)
		a.out = append(a.out, 0)
		return
	}
	start, count := len(a.out), int64(0)
	for ; a.err == nil && (count == 0 || first.entryRep == n.rep); count++ {
		for _, child := range n.children {
			a.value(child, rep)
		}
		rep = n.rep
		a.checkSize()
	}
	var header [binary.MaxVarintLen64]byte
	a.out = append(slices.Insert(a.out, start, header[:binary.PutVarint(header[:], count)]...), 0)
}
