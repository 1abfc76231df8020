package parquetfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/avro/schema"
)

// shredder appends Avro data to the open pages of the columns.
type shredder struct {
	cursor
	columns []column
}

// values appends a value for each node. rep is the repetition level of the first entry in each column.
func (s *shredder) values(nodes []*node, rep uint8) {
	for _, n := range nodes {
		if n.kind == schema.Union {
			if n = s.union(n, rep); n == nil {
				continue
			}
		}
		switch n.kind {
		case schema.Record:
			s.values(n.children, rep)
		case schema.Array, schema.Map:
			s.collection(n, rep)
		case schema.Int:
			c := s.entry(n, rep)
			c.values = binary.LittleEndian.AppendUint32(c.values, uint32(s.long()))
		case schema.Long:
			c := s.entry(n, rep)
			c.values = binary.LittleEndian.AppendUint64(c.values, uint64(s.long()))
		case schema.String:
			v := s.take(s.long())
			if !utf8.Valid(v) {
				// Readers refuse a file with such a string. In Java the converter would have replaced these bytes.
				v = bytes.ToValidUTF8(v, []byte("\uFFFD"))
			}
			c := s.entry(n, rep)
			c.values = appendPrefixed(c.values, v)
		case schema.Bytes:
			v := s.take(s.long())
			if n.leaf.width > 0 {
				s.fixedDecimal(n, rep, trimDecimal(v))
				continue
			}
			if n.leaf.decimal != nil {
				if v = trimDecimal(v); len(v) == 0 {
					s.checkDecimal(n, v)
				}
			}
			c := s.entry(n, rep)
			c.values = appendPrefixed(c.values, v)
		case schema.Enum:
			if i, ok := s.index(len(n.leaf.symbols)); ok {
				c := s.entry(n, rep)
				c.values = appendPrefixed(c.values, n.leaf.symbols[i])
			}
		default: // boolean, float, double and fixed have the same bytes in both formats
			c := s.entry(n, rep)
			c.values = append(c.values, s.take(int64(n.leaf.width))...)
		}
	}
}

func (s *shredder) fixedDecimal(n *node, rep uint8, v []byte) {
	if s.checkDecimal(n, v); s.err == nil {
		c := s.entry(n, rep)
		c.values = appendFixedDecimal(c.values, v, n.leaf)
	}
}

func appendPrefixed[T string | []byte](dst []byte, v T) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(v))), v...)
}

// entry appends the levels of a value that is present, and returns its column.
func (s *shredder) entry(n *node, rep uint8) *column {
	c := &s.columns[n.first]
	c.present++
	if n.def > 0 {
		c.appendLevels(rep, n.def)
	}
	return c
}

// nulls appends an entry without a value to a range of columns.
func (s *shredder) nulls(first, end int, rep, def uint8) {
	for i := first; i < end; i++ {
		s.columns[i].appendLevels(rep, def)
	}
}

// union appends nulls to the columns of the branches that are not taken. It returns the branch that has the value, or
// nil if there is no value.
func (s *shredder) union(n *node, rep uint8) *node {
	i, ok := s.index(len(n.children))
	if !ok {
		return nil
	}
	switch branch := n.children[i]; {
	case branch.kind != schema.Null:
		s.nulls(n.first, branch.first, rep, n.def)
		s.nulls(branch.end, n.end, rep, n.def)
		return branch
	case n.optional:
		s.nulls(n.first, n.end, rep, n.def-1)
	default:
		s.fail(nullItemError(n))
	}
	return nil
}

func (s *shredder) collection(n *node, rep uint8) {
	count := s.block()
	if count == 0 {
		s.nulls(n.first, n.end, rep, n.def)
	}
	for ; count > 0; count = s.block() {
		for ; count > 0 && s.err == nil; count-- {
			s.values(n.children, rep)
			rep = n.rep
		}
	}
}
