package parquetfile

import (
	"io"
	"slices"
	"strings"

	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/codec/avro/schema"
)

// OpenFields reads the footer of an Iceberg data file, which any program may have written. The reader returns rows of
// the given fields, and reads no other columns. It applies Iceberg's type promotions, and has no Schema.
func OpenFields(file io.ReaderAt, size int64, fields []Field) (*Reader, error) {
	r := &Reader{source: source{file: file}}
	meta, err := r.readFooter(size)
	if err != nil {
		return nil, err
	}
	p := projector{Plan: new(Plan), unread: meta.Schema}
	root, err := p.parse(nil, 0)
	if err != nil {
		return nil, err
	}
	if !p.hasIDs && !slices.ContainsFunc(fields, func(f Field) bool { return len(f.MappedNames) > 0 }) {
		return nil, invalid("it has no field ids, and the table has no name mapping")
	}
	if p.root, err = p.value(Field{Type: Struct, Children: fields}, root); err != nil {
		return nil, err
	}
	// Some writers give an empty row group no valid offsets.
	meta.RowGroups = slices.DeleteFunc(meta.RowGroups, func(g pq.RowGroup) bool { return g.NumRows == 0 })
	r.plan = p.Plan
	return r.start(meta, p.columns)
}

// element is a node of a file's schema.
type element struct {
	*pq.SchemaElement
	parent   *element
	children []*element
	def, rep uint8
	column   int // the position of a primitive among the file's columns
}

func (e *element) path() []string {
	if e.parent == nil {
		return nil
	}
	return append(e.parent.path(), e.Name)
}

func (e *element) repeated() bool { return e.RepetitionType.V == pq.Repeated }

func (e *element) mismatch() error {
	return invalid("the column %q does not have the table's type", e.path())
}

// projector builds the plan that assembles rows of a table's fields from the columns of one file.
type projector struct {
	*Plan
	unread  []pq.SchemaElement
	columns int
	hasIDs  bool
}

// parse consumes an element and its descendants.
func (p *projector) parse(parent *element, depth int) (*element, error) {
	switch {
	case len(p.unread) == 0:
		return nil, invalid("its schema is incomplete")
	case depth > maxDepth || p.columns >= maxColumns:
		return nil, invalid("its schema has more than %d levels or %d columns", maxDepth, maxColumns)
	}
	e := &element{SchemaElement: &p.unread[0], parent: parent, column: p.columns}
	p.unread = p.unread[1:]
	if parent != nil {
		at := place{def: parent.def, rep: parent.rep, root: true}.child("", e.RepetitionType.V)
		e.def, e.rep, p.hasIDs = at.def, at.rep, p.hasIDs || e.FieldID > 0
	}
	if e.NumChildren.V <= 0 {
		p.columns++
		if !e.Type.Valid || plainWidth(e.SchemaElement) < 0 {
			return nil, invalid("the column %q has no valid type", e.path())
		}
	}
	for range e.NumChildren.V {
		child, err := p.parse(e, depth+1)
		if err != nil {
			return nil, err
		}
		e.children = append(e.children, child)
	}
	return e, nil
}

// plainWidth returns the width of a column's values as [leaf] defines it, or -1 if the type is invalid.
func plainWidth(e *pq.SchemaElement) int {
	switch e.Type.V {
	case pq.ByteArray:
		return 0
	case pq.Boolean:
		return 1
	case pq.Int32, pq.Float:
		return 4
	case pq.Int64, pq.Double:
		return 8
	case pq.Int96:
		return 12
	case pq.FixedLenByteArray:
		if e.TypeLength.V > 0 && e.TypeLength.V <= maxRowBytes {
			return int(e.TypeLength.V)
		}
	}
	return -1
}

func constant(avro ...byte) *node { return &node{kind: schema.Null, constant: avro} }

// member returns the node of a field. e is nil if the file lacks the field.
func (p *projector) member(f Field, e *element) (*node, error) {
	switch {
	case e != nil && e.repeated():
		return nil, e.mismatch()
	case e != nil:
		return p.value(f, e)
	case f.Default != nil:
		return constant(f.Default...), nil
	case f.Optional:
		return constant(0), nil
	}
	return nil, invalid("it lacks the required column %q", f.Name)
}

func (p *projector) value(f Field, e *element) (n *node, err error) {
	n = &node{def: e.def, first: len(p.leaves), name: strings.Join(e.path(), ".")}
	switch {
	case (f.Type >= Struct) != (len(e.children) > 0):
		err = e.mismatch()
	case f.Type == Struct:
		err = p.record(n, f, e)
	case f.Type == List || f.Type == Map:
		err = p.collection(n, f, e)
	default:
		n.kind, n.leaf = schema.Fixed, p.leaf(e)
		if n.convert = conversionOf(f, e.SchemaElement); n.convert == nil {
			err = e.mismatch()
		}
	}
	n.end = len(p.leaves)
	switch {
	case err != nil || !f.Optional: // the assembler refuses a null in a required field
		return n, err
	case e.RepetitionType.V == pq.Optional:
		return orNull(n), nil
	}
	return &node{kind: schema.Record, children: []*node{constant(2), n}}, nil
}

func (p *projector) leaf(e *element) *leaf {
	l := &leaf{path: e.path(), physical: e.Type.V, width: plainWidth(e.SchemaElement), def: e.def, rep: e.rep,
		position: e.column}
	p.leaves = append(p.leaves, l)
	return l
}

func (p *projector) record(n *node, f Field, e *element) error {
	n.kind = schema.Record
	byID, byName := make(map[int]*element), make(map[string]*element)
	for _, child := range e.children {
		if p.hasIDs {
			byID[int(child.FieldID)] = child
		} else {
			byName[child.Name] = child
		}
	}
	for _, member := range f.Children {
		found := byID[member.ID]
		for _, name := range member.MappedNames {
			if found == nil {
				found = byName[name]
			}
		}
		child, err := p.member(member, found)
		if err != nil {
			return err
		}
		n.children = append(n.children, child)
	}
	if len(p.leaves) == n.first {
		// Only the levels of a column show whether the struct is null, and how often it is repeated.
		first := e
		for len(first.children) > 0 {
			first = first.children[0]
		}
		skipped := &node{kind: schema.Null, first: n.first, def: e.def, rep: e.rep, leaf: p.leaf(first)}
		n.children = append(n.children, skipped)
	}
	return nil
}

func (p *projector) collection(n *node, f Field, e *element) error {
	entry := e.children[0]
	n.kind, n.rep = schema.Array, entry.rep
	switch {
	case len(e.children) != 1 || !entry.repeated() || f.Type == Map && len(entry.children) != 2:
		return e.mismatch()
	case f.Type == List && (len(entry.children) != 1 || entry.Name == "array" || entry.Name == e.Name+"_tuple"):
		// In a two-level list the repeated element is the item.
		item, err := p.value(f.Children[0], entry)
		n.children = []*node{item}
		return err
	}
	for i, part := range f.Children {
		child, err := p.member(part, entry.children[i])
		if err != nil {
			return err
		}
		n.children = append(n.children, child)
	}
	return nil
}
