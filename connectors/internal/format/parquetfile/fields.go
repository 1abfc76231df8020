package parquetfile

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/codec/avro/schema"
)

// Type is the type of an Iceberg column.
type Type uint8

// Iceberg's types. A comment gives the Avro type of the values in a row, where it differs.
const (
	Boolean Type = iota
	Int
	Long
	Float
	Double
	Decimal          // bytes, whatever the precision
	Date             // int: days
	Time             // long: microseconds
	Timestamp        // long: microseconds
	TimestampTZ      // long: microseconds
	TimestampNanos   // long
	TimestampTZNanos // long
	String
	UUID // fixed: 16 bytes
	Fixed
	Binary // bytes
	Struct // record
	List   // array
	Map    // array of records with a key and a value
)

const maxIcebergPrecision = 38

// Field is a column of an Iceberg table. Readers find it by its ID.
type Field struct {
	ID       int
	Name     string // ignored for a list's element and a map's key and value
	Type     Type
	Optional bool // in a row, the value is a union of null and the type, in that order

	Precision, Scale int     // of a Decimal
	Size             int     // of a Fixed
	Children         []Field // a struct's fields, a list's element, or a map's key and value

	// Default is the Avro data that [OpenFields] returns if a file lacks the column. Nil stands for null.
	Default []byte
	// MappedNames are the names by which [OpenFields] finds the column in a file without field ids.
	MappedNames []string
}

// CompileFields maps the fields of an Iceberg table to columns. It returns a data error if Parquet cannot hold them.
func CompileFields(fields []Field) (*Plan, error) {
	b := builder{Plan: new(Plan)}
	b.root = b.field(Field{Type: Struct, Children: fields}, place{element: "table", root: true})
	if b.err != nil {
		return nil, b.err
	}
	return b.Plan, nil
}

func (b *builder) field(f Field, at place) *node {
	if f.Optional {
		at.repetition = pq.Optional
		at.def++
	}
	n, element := &node{def: at.def, first: len(b.leaves), name: at.field}, len(b.elements)
	switch {
	case !b.withinLimits(at):
		return n
	case f.Type == Struct:
		b.structField(n, f, at)
	case f.Type == List || f.Type == Map:
		b.collectionField(n, f, at)
	default:
		b.primitiveField(n, f, at)
	}
	n.end = len(b.leaves)
	b.elements[element].FieldID = int32(f.ID)
	if f.Optional {
		return orNull(n)
	}
	return n
}

// orNull returns the union of null and a node whose element is optional.
func orNull(n *node) *node {
	return &node{kind: schema.Union, optional: true, def: n.def, first: n.first, end: n.end, name: n.name,
		children: []*node{{kind: schema.Null}, n}}
}

func (b *builder) structField(n *node, f Field, at place) {
	if len(f.Children) == 0 {
		b.refuse(at, "it is a struct without fields")
	}
	n.kind = schema.Record
	b.group(at, len(f.Children))
	taken := make(map[string]bool, len(f.Children))
	for _, member := range f.Children {
		name := elementName(member.Name)
		for name == "" || taken[name] {
			name += "_"
		}
		taken[name] = true
		child := at.child(name, pq.Required)
		child.field = strings.TrimPrefix(at.field+"."+member.Name, ".")
		n.children = append(n.children, b.field(member, child))
	}
}

// elementName escapes a column's name as Iceberg's own writers do. Some readers take a dot for a path separator.
func elementName(name string) string {
	var out strings.Builder
	for i, r := range name {
		switch {
		case i == 0 && unicode.IsDigit(r):
			out.WriteString("_" + string(r))
		case r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			out.WriteRune(r)
		default:
			fmt.Fprintf(&out, "_x%X", r)
		}
	}
	return out.String()
}

func (b *builder) collectionField(n *node, f Field, at place) {
	n.kind, n.rep = schema.Array, at.rep+1
	entry, names := at.child("list", pq.Repeated), []string{"element"}
	if f.Type == Map {
		entry.element, names = "key_value", []string{"key", "value"}
		annotate(b.group(at, 1), deprecated.Map, new(pq.MapType))
	} else {
		annotate(b.group(at, 1), deprecated.List, new(pq.ListType))
	}
	b.group(entry, len(names))
	for i, name := range names {
		n.children = append(n.children, b.field(f.Children[i], entry.child(name, pq.Required)))
	}
}

// primitiveSchema returns the Avro type of a primitive field's values.
func primitiveSchema(f Field) *schema.Schema {
	s := &schema.Schema{Type: schema.Long}
	switch f.Type {
	case Boolean:
		s.Type = schema.Boolean
	case Int, Date:
		s.Type = schema.Int
	case Float:
		s.Type = schema.Float
	case Double:
		s.Type = schema.Double
	case String:
		s.Type = schema.String
	case Binary, Decimal:
		s.Type = schema.Bytes
	case UUID:
		s.Type, s.Size = schema.Fixed, 16
	case Fixed:
		s.Type, s.Size = schema.Fixed, f.Size
	}
	return s
}

func (b *builder) primitiveField(n *node, f Field, at place) {
	s := primitiveSchema(f)
	n.kind, n.leaf = s.Type, b.primitive(s, at)
	n.leaf.id, n.leaf.measured = f.ID, at.rep == 0
	e := &b.elements[len(b.elements)-1]
	micros, nanos := pq.TimeUnit{Value: new(pq.MicroSeconds)}, pq.TimeUnit{Value: new(pq.NanoSeconds)}
	switch f.Type {
	case Date:
		annotate(e, deprecated.Date, new(pq.DateType))
	case Time:
		annotate(e, deprecated.TimeMicros, &pq.TimeType{Unit: micros})
	case Timestamp, TimestampTZ:
		annotate(e, deprecated.TimestampMicros, &pq.TimestampType{IsAdjustedToUTC: f.Type == TimestampTZ, Unit: micros})
	case TimestampNanos, TimestampTZNanos:
		e.LogicalType.Value = &pq.TimestampType{IsAdjustedToUTC: f.Type == TimestampTZNanos, Unit: nanos}
	case UUID:
		// Iceberg's Java reader compares UUIDs as signed numbers and other readers as bytes, so any bounds would make
		// one of them skip rows.
		e.LogicalType.Value, n.leaf.unordered = new(pq.UUIDType), true
	case Decimal:
		if f.Precision < 1 || f.Precision > maxIcebergPrecision || f.Scale < 0 || f.Scale > f.Precision {
			b.refuse(at, fmt.Sprintf("it has the type decimal(%d, %d)", f.Precision, f.Scale))
			return
		}
		b.annotateDecimal(n.leaf, e, int32(f.Precision), int32(f.Scale))
		fixDecimalWidth(n.leaf, e)
	}
}

// fixDecimalWidth gives a decimal column the smallest physical type for its precision.
func fixDecimalWidth(l *leaf, e *pq.SchemaElement) {
	switch {
	case l.decimal.precision <= 9:
		l.physical, l.width = pq.Int32, 4
	case l.decimal.precision <= 18:
		l.physical, l.width = pq.Int64, 8
	default:
		l.physical, l.width = pq.FixedLenByteArray, len(l.decimal.max)
		e.TypeLength = thrift.New(int32(l.width))
	}
	e.Type.Set(l.physical)
}
