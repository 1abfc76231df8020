// Package rows converts Connect values to the rows of Iceberg tables, and derives table schemas from them. A row is
// Avro data, as package parquetfile takes it. A value that does not fit its column is a data error.
package rows

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/nulls"
)

// Options control how fields map to columns.
type Options struct {
	IgnoreCase, ForceOptional bool
	// Debezium gives new columns the types that Debezium's logical types stand for.
	Debezium bool
	// ReplaceNull writes a field's default in place of NULL, and counts that in Tally, which may be nil.
	ReplaceNull bool
	Tally       *nulls.Tally
	// Aliases are further names of columns, by id.
	Aliases map[int][]string
}

// Find returns the index of the column for a field's name, or -1.
func (o *Options) Find(columns []meta.Field, name string) int {
	if i := slices.IndexFunc(columns, func(c meta.Field) bool { return c.Name == name }); i >= 0 {
		return i
	}
	matches := func(other string) bool { return other == name || o.IgnoreCase && strings.EqualFold(other, name) }
	return slices.IndexFunc(columns, func(c meta.Field) bool {
		return matches(c.Name) || slices.ContainsFunc(o.Aliases[c.ID], matches)
	})
}

// node is a column with the state of its conversion.
type node struct {
	meta.Field
	path     string
	children []*node
	fallback data.Value // the write default
	watched  []int      // indexes of Encoder.Watched

	source   *data.Schema       // of the last value
	readTime logical.TimeReader // for source

	// A struct is bound to the member names of its last value.
	byName   map[string]int // the indexes of children
	names    []string
	members  []int // for each child, the index of its member, or -1
	unmapped []int // the members without a child
}

// Encoder encodes rows of one schema. It is not safe for concurrent use.
type Encoder struct {
	// Watched has the last row's values of the columns that [NewEncoder] was asked to watch.
	Watched []meta.Value
	// Dropped has the last row's fields that have a value but no column.
	Dropped []DroppedField

	options Options
	root    *node
	converter
}

// DroppedField is a field without a column.
type DroppedField struct {
	Parent string // the path of the enclosing column, or ""
	Name   string // "" for the key of a map, which can be record data
}

// NewEncoder returns an encoder for columns. watch lists the ids of primitive columns.
func NewEncoder(columns []meta.Field, o Options, watch ...int) *Encoder {
	root := meta.Field{ID: -1, Required: true, Type: meta.Type{Kind: meta.Struct, Fields: columns}}
	return &Encoder{options: o, root: newNode(root, "", watch), Watched: make([]meta.Value, len(watch))}
}

func newNode(f meta.Field, path string, watch []int) *node {
	n := &node{Field: f, path: path, fallback: parseDefault(f.WriteDefault, f.Type.Kind)}
	for i, id := range watch {
		if id == f.ID {
			n.watched = append(n.watched, i)
		}
	}
	if f.Type.Fields != nil {
		n.byName = make(map[string]int)
	}
	for i, child := range f.Type.Fields {
		n.byName[child.Name] = i
		n.children = append(n.children, newNode(child, strings.TrimPrefix(path+"."+child.Name, "."), watch))
	}
	return n
}

func (n *node) fail(reason error) error {
	if n.path == "" {
		return data.Errorf("the record is not a row: %v", reason)
	}
	return data.Errorf("the column %s (%s): %v", n.path, n.Type, reason)
}

// Append appends the row of a struct or a map. s may be nil.
func (e *Encoder) Append(dst []byte, s *data.Schema, v data.Value) ([]byte, error) {
	e.Dropped = e.Dropped[:0]
	for i := range e.Watched {
		e.Watched[i] = meta.Value{B: e.Watched[i].B[:0]}
	}
	return e.value(dst, e.root, s, v)
}

// Had reports whether the last row had a field for the column at an index.
func (e *Encoder) Had(column int) bool { return e.root.members[column] >= 0 }

func (e *Encoder) value(dst []byte, n *node, s *data.Schema, v data.Value) ([]byte, error) {
	switch {
	case v.IsNull() && n.Required:
		return dst, n.fail(errNull)
	case v.IsNull():
		return append(dst, meta.Absent), nil
	case !n.Required:
		dst = append(dst, meta.Present)
	}
	if n.children != nil {
		return e.nested(dst, n, s, v)
	}
	out, err := e.convert(n, s, v)
	if err != nil {
		return dst, n.fail(err)
	}
	for _, i := range n.watched {
		e.Watched[i] = meta.Value{Valid: true, N: out.N, B: append(e.Watched[i].B[:0], out.B...)}
	}
	return out.AppendAvro(dst, n.Type.Kind), nil
}

// partsOf returns the schemas of a collection's keys and values, or nil.
func partsOf(s *data.Schema) (key, value *data.Schema) {
	if s == nil {
		return nil, nil
	}
	return s.KeySchema(), s.ValueSchema()
}

func (e *Encoder) nested(dst []byte, n *node, s *data.Schema, v data.Value) (_ []byte, err error) {
	key, item := partsOf(s)
	switch k := n.Type.Kind; {
	case k == meta.Struct && v.Kind() == data.KindStruct:
		return e.fromStruct(dst, n, v.Struct())
	case k == meta.Struct && v.Kind() == data.KindMap && v.Map().StringKeys():
		return e.fromMap(dst, n, item, v.Map())
	case k == meta.List && v.Kind() == data.KindArray:
		dst = appendCount(dst, len(v.Elems()))
		for i := 0; i < len(v.Elems()) && err == nil; i++ {
			dst, err = e.value(dst, n.children[0], item, v.Elems()[i])
		}
	case k == meta.Map && v.Kind() == data.KindMap:
		dst = appendCount(dst, v.Map().Len())
		for i := 0; i < v.Map().Len() && err == nil; i++ {
			if dst, err = e.value(dst, n.children[0], key, v.Map().KeyAt(i)); err == nil {
				dst, err = e.value(dst, n.children[1], item, v.Map().At(i))
			}
		}
	default:
		err = n.fail(errType)
	}
	return append(dst, 0), err
}

func appendCount(dst []byte, n int) []byte {
	if n == 0 {
		return dst
	}
	return binary.AppendVarint(dst, int64(n))
}

// bind maps the members of a value to the children of n, unless the last value had the same names.
func (e *Encoder) bind(n *node, count int, name func(int) string) error {
	same := n.members != nil && count == len(n.names)
	for i := 0; same && i < count; i++ {
		same = name(i) == n.names[i]
	}
	if same {
		return nil
	}
	n.source, n.names, n.unmapped, n.members = nil, n.names[:0], n.unmapped[:0], n.members[:0]
	for range n.children {
		n.members = append(n.members, -1)
	}
	for i := range count {
		n.names = append(n.names, name(i))
		child, exact := n.byName[name(i)]
		if !exact {
			child = e.options.Find(n.Type.Fields, name(i))
		}
		switch {
		case child < 0:
			n.unmapped = append(n.unmapped, i)
		case n.members[child] >= 0:
			n.members = nil
			return n.children[child].fail(errors.New("two fields match its name"))
		default:
			n.members[child] = i
		}
	}
	return nil
}

func (e *Encoder) fromStruct(dst []byte, n *node, st *data.StructValue) (_ []byte, err error) {
	fields := st.Schema().Fields()
	if n.source != st.Schema() {
		if err := e.bind(n, len(fields), func(i int) string { return fields[i].Name }); err != nil {
			return dst, err
		}
		n.source = st.Schema()
	}
	for _, i := range n.unmapped {
		e.drop(DroppedField{n.path, fields[i].Name}, st.At(i))
	}
	for c := 0; c < len(n.children) && err == nil; c++ {
		child, i := n.children[c], n.members[c]
		if i < 0 {
			dst, err = e.value(dst, child, nil, child.fallback)
			continue
		}
		v := st.At(i)
		if v.IsNull() && (e.options.ReplaceNull || !fields[i].Schema.Optional()) {
			e.options.Tally.AddField(st, i)
			v = st.GetAt(i)
		}
		dst, err = e.value(dst, child, fields[i].Schema, v)
	}
	return dst, err
}

func (e *Encoder) fromMap(dst []byte, n *node, item *data.Schema, m *data.MapValue) (_ []byte, err error) {
	if err := e.bind(n, m.Len(), func(i int) string { return m.KeyAt(i).Str() }); err != nil {
		return dst, err
	}
	for _, i := range n.unmapped {
		e.drop(DroppedField{Parent: n.path}, m.At(i))
	}
	for c := 0; c < len(n.children) && err == nil; c++ {
		if child, i := n.children[c], n.members[c]; i < 0 {
			dst, err = e.value(dst, child, nil, child.fallback)
		} else {
			dst, err = e.value(dst, child, item, m.At(i))
		}
	}
	return dst, err
}

func (e *Encoder) drop(f DroppedField, v data.Value) {
	if hasScalar(v) && !slices.Contains(e.Dropped, f) {
		e.Dropped = append(e.Dropped, f)
	}
}

// hasScalar reports whether a value holds more than nulls and empty collections.
func hasScalar(v data.Value) bool {
	switch v.Kind() {
	case data.KindArray:
		return slices.ContainsFunc(v.Elems(), hasScalar)
	case data.KindStruct:
		return slices.ContainsFunc(v.Struct().Values(), hasScalar)
	case data.KindMap:
		for _, entry := range v.Map().Entries() {
			if hasScalar(entry.Value) {
				return true
			}
		}
		return false
	}
	return !v.IsNull()
}
