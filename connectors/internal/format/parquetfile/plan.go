// Package parquetfile writes rows of Avro data as Parquet files, and reads such files back as Avro data. The columns
// are the ones that parquet-java's Avro module derives from the schema, and the footer holds the Avro schema.
// For Iceberg tables, [CompileFields] and [OpenFields] use field ids and Iceberg's types instead.
//
// The file structures, their Thrift form and the run-length encoder come from parquet-go. The package does not use
// parquet-go's row API: it moves Avro data straight to and from pages, within a fixed amount of memory, and the
// program does not link the reflection layer and the codecs that no connector offers.
package parquetfile

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/data"
)

// Lists selects the layout of arrays.
type Lists uint8

const (
	// TwoLevel is the old layout, which has no place for a null item.
	TwoLevel Lists = iota
	// ThreeLevel is the standard layout.
	ThreeLevel
	// AutoLevel is ThreeLevel for all arrays if any array of the schema has optional items, and else TwoLevel.
	AutoLevel
)

// ListsSetting is the setting of a sink that selects [ThreeLevel] if it is false.
const ListsSetting = "connect.parquet.avro.write-old-list-structure"

// Limits of a schema. A named type counts each time it is used, so a short schema can have very many columns.
const (
	maxDepth   = 100
	maxColumns = 20_000
)

// Plan is the mapping of one Avro schema to columns. It is immutable.
type Plan struct {
	root     *node
	leaves   []*leaf
	elements []pq.SchemaElement // the Parquet schema, depth first
	avro     string             // the text of the Avro schema; empty for Iceberg fields

	decimalsEnd      int  // follows the last decimal column
	hasOptionalItems bool // in two-level lists
	hasMapItems      bool // likewise
}

// Ambiguous reports whether the plan has two-level lists that some readers refuse.
func (p *Plan) Ambiguous() bool { return p.hasMapItems }

// node is one use of an Avro type.
type node struct {
	kind       schema.Type
	def        uint8   // the definition level at which the value is present
	rep        uint8   // the repetition level of an array's or a map's entries
	optional   bool    // a union whose null has a definition level of its own, def-1
	first, end int     // the range of the columns at or below the node
	children   []*node // fields, branches, an array's item, or a map's key and value
	leaf       *leaf
	name       string // the path of Avro field names, for errors

	// Only in the plans of [OpenFields]. There, a null node with a leaf skips its column.
	convert  conversion // of a primitive
	constant []byte     // the Avro data of a null node
}

// leaf describes one column.
type leaf struct {
	path     []string
	physical pq.Type
	width    int // of a plain value in bytes; 0 if values have a length prefix
	def, rep uint8
	text     bool // values are UTF-8
	decimal  *decimal
	symbols  []string // of an enum
	position int      // among the file's columns

	id        int  // Iceberg's field id
	measured  bool // the column has [ColumnMetrics]
	unordered bool // the column gets no bounds
}

// Compile maps a record schema to columns. It returns a data error if Parquet cannot hold the schema.
func Compile(s *schema.Schema, lists Lists) (*Plan, error) {
	if s.Type != schema.Record {
		return nil, notRecordError(s)
	}
	b := builder{Plan: new(Plan), threeLevel: lists == ThreeLevel}
	b.root = b.value(s, place{element: s.FullName(), root: true})
	if b.err != nil {
		return nil, b.err
	}
	if lists == AutoLevel && b.hasOptionalItems {
		return Compile(s, ThreeLevel)
	}
	var err error
	b.avro, err = s.Print()
	return b.Plan, err
}

func notRecordError(s *schema.Schema) error {
	if len(s.Branches) == 2 && slices.ContainsFunc(s.Branches, isNull) {
		s = s.Branches[1-slices.IndexFunc(s.Branches, isNull)]
	}
	return data.Errorf("Parquet needs a struct, and the value has the type %s; "+
		"use a converter that reads structs with a schema, or wrap the value with the transform HoistField", s.Type)
}

func isNull(s *schema.Schema) bool { return s.Type == schema.Null }

type builder struct {
	*Plan
	threeLevel bool
	records    []*schema.Schema // the records that enclose the current node
	err        error
}

// place is the position of an element in the Parquet schema. Its levels include the element's own repetition.
type place struct {
	element    string
	parents    []string
	field      string // the path of Avro field names
	repetition pq.FieldRepetitionType
	def, rep   uint8
	root       bool
}

func (p place) path() []string {
	if p.root {
		return nil
	}
	return append(slices.Clip(p.parents), p.element)
}

func (p place) child(element string, repetition pq.FieldRepetitionType) place {
	c := place{element: element, parents: p.path(), field: p.field, repetition: repetition, def: p.def, rep: p.rep}
	if repetition != pq.Required {
		c.def++
	}
	if repetition == pq.Repeated {
		c.rep++
	}
	return c
}

// refuse keeps the first reason why Parquet cannot hold the schema.
func (b *builder) refuse(at place, reason string) {
	switch {
	case b.err != nil:
	case at.root:
		b.err = data.Errorf("Parquet cannot hold the struct %s: %s", at.element, reason)
	default:
		b.err = data.Errorf("Parquet cannot hold the field %s: %s", at.field, reason)
	}
}

// withinLimits reports whether the schema can have a further element, and refuses it otherwise.
func (b *builder) withinLimits(at place) bool {
	switch {
	case len(at.parents) >= maxDepth:
		b.refuse(at, "it is nested more than "+strconv.Itoa(maxDepth)+" levels deep")
	case len(b.leaves) >= maxColumns:
		b.refuse(at, "the schema has more than "+strconv.Itoa(maxColumns)+" columns")
	}
	return b.err == nil
}

func (b *builder) value(s *schema.Schema, at place) *node {
	n := &node{kind: s.Type, def: at.def, first: len(b.leaves), name: at.field}
	switch {
	case !b.withinLimits(at):
	case s.Type == schema.Null:
		b.refuse(at, "its only possible value is null")
	case s.Type == schema.Record:
		b.record(n, s, at)
	case s.Type == schema.Union:
		b.union(n, s, at)
	case s.Type == schema.Array || s.Type == schema.Map:
		b.collection(n, s, at)
	default:
		n.leaf = b.primitive(s, at)
	}
	n.end = len(b.leaves)
	return n
}

// group appends a group's element. The pointer is valid until the next element is appended.
func (b *builder) group(at place, children int) *pq.SchemaElement {
	e := pq.SchemaElement{Name: at.element, NumChildren: thrift.New(int32(children))}
	if !at.root {
		e.RepetitionType.Set(at.repetition)
	}
	b.elements = append(b.elements, e)
	return &b.elements[len(b.elements)-1]
}

func (b *builder) record(n *node, s *schema.Schema, at place) {
	if slices.Contains(b.records, s) {
		b.refuse(at, "the struct "+s.FullName()+" contains itself")
		return
	}
	// A field of the type null takes no bytes in Avro, and gets no column.
	fields := slices.DeleteFunc(slices.Clone(s.Fields), func(f schema.Field) bool { return isNull(f.Schema) })
	if len(fields) == 0 {
		b.refuse(at, "it is a struct without fields")
		return
	}
	b.group(at, len(fields))
	b.records = append(b.records, s)
	for _, f := range fields {
		child := at.child(f.Name, pq.Required)
		child.field = strings.TrimPrefix(at.field+"."+f.Name, ".")
		n.children = append(n.children, b.value(f.Schema, child))
	}
	b.records = b.records[:len(b.records)-1]
}

// union maps null and one other type to that type, and any other union to a group of optional members.
func (b *builder) union(n *node, s *schema.Schema, at place) {
	members, nullable := len(s.Branches), slices.ContainsFunc(s.Branches, isNull)
	if nullable {
		members--
		if at.repetition == pq.Repeated {
			b.hasOptionalItems = true
		} else {
			at.repetition = pq.Optional
			at.def++
			n.def, n.optional = at.def, true
		}
	}
	if members == 0 {
		b.refuse(at, "its only possible value is null")
		return
	}
	grouped := members > 1 || !nullable
	if grouped {
		b.group(at, members)
	}
	member := 0
	for _, branch := range s.Branches {
		switch {
		case isNull(branch):
			n.children = append(n.children, &node{kind: schema.Null})
		case grouped:
			n.children = append(n.children, b.value(branch, at.child("member"+strconv.Itoa(member), pq.Optional)))
			member++
		default:
			n.children = append(n.children, b.value(branch, at))
		}
	}
}

func (b *builder) collection(n *node, s *schema.Schema, at place) {
	n.rep = at.rep + 1
	if s.Type == schema.Map {
		b.hasMapItems = b.hasMapItems || at.repetition == pq.Repeated
		annotate(b.group(at, 1), deprecated.Map, new(pq.MapType))
		entry := at.child("key_value", pq.Repeated)
		b.group(entry, 2)
		key := b.value(&schema.Schema{Type: schema.String}, entry.child("key", pq.Required))
		n.children = []*node{key, b.value(s.Elem, entry.child("value", pq.Required))}
		return
	}
	annotate(b.group(at, 1), deprecated.List, new(pq.ListType))
	item := at.child("array", pq.Repeated)
	if b.threeLevel {
		list := at.child("list", pq.Repeated)
		b.group(list, 1)
		item = list.child("element", pq.Required)
	}
	n.children = []*node{b.value(s.Elem, item)}
}

// annotate sets both forms of an annotation, because older readers know only the first.
func annotate(e *pq.SchemaElement, converted deprecated.ConvertedType, logical pq.LogicalTypeValue) {
	e.ConvertedType.Set(converted)
	e.LogicalType.Value = logical
}

func (b *builder) primitive(s *schema.Schema, at place) *leaf {
	l := &leaf{path: at.path(), physical: pq.ByteArray, def: at.def, rep: at.rep, position: len(b.leaves)}
	e := pq.SchemaElement{Name: at.element, RepetitionType: thrift.New(at.repetition)}
	millis := pq.TimeUnit{Value: new(pq.MilliSeconds)}
	switch s.Type {
	case schema.Boolean:
		l.physical, l.width = pq.Boolean, 1
	case schema.Int:
		l.physical, l.width = pq.Int32, 4
		if s.IsLogical("date") {
			annotate(&e, deprecated.Date, new(pq.DateType))
		} else if s.IsLogical("time-millis") {
			annotate(&e, deprecated.TimeMillis, &pq.TimeType{IsAdjustedToUTC: true, Unit: millis})
		}
	case schema.Long:
		l.physical, l.width = pq.Int64, 8
		if s.IsLogical("timestamp-millis") {
			annotate(&e, deprecated.TimestampMillis, &pq.TimestampType{IsAdjustedToUTC: true, Unit: millis})
		}
	case schema.Float:
		l.physical, l.width = pq.Float, 4
	case schema.Double:
		l.physical, l.width = pq.Double, 8
	case schema.String:
		l.text = true
		annotate(&e, deprecated.UTF8, new(pq.StringType))
	case schema.Enum:
		l.text, l.symbols = true, s.Symbols
		annotate(&e, deprecated.Enum, new(pq.EnumType))
	case schema.Fixed:
		if s.Size <= 0 || s.Size > maxRowBytes {
			b.refuse(at, "it has a fixed size of "+strconv.Itoa(s.Size)+" bytes")
		}
		l.physical, l.width = pq.FixedLenByteArray, s.Size
		e.TypeLength.Set(int32(s.Size))
	}
	if precision, scale, ok := decimalType(s); ok {
		b.annotateDecimal(l, &e, precision, scale)
	}
	e.Type.Set(l.physical)
	b.elements = append(b.elements, e)
	b.leaves = append(b.leaves, l)
	return l
}

func (b *builder) annotateDecimal(l *leaf, e *pq.SchemaElement, precision, scale int32) {
	l.decimal, b.decimalsEnd = newDecimal(precision), l.position+1
	annotate(e, deprecated.Decimal, &pq.DecimalType{Precision: precision, Scale: scale})
	e.Precision.Set(precision)
	e.Scale.Set(scale)
}

// decimalType reports whether s is a valid Avro decimal. Avro treats an invalid one, such as a decimal with a negative
// scale, as plain bytes.
func decimalType(s *schema.Schema) (precision, scale int32, ok bool) {
	if s.Type != schema.Bytes && s.Type != schema.Fixed || !s.IsLogical("decimal") {
		return 0, 0, false
	}
	precision, scale = intProp(s, "precision"), intProp(s, "scale")
	if s.Type == schema.Fixed && float64(precision) > float64(8*s.Size-1)*math.Log10(2) {
		return 0, 0, false
	}
	return precision, scale, precision > 0 && scale >= 0 && scale <= precision
}

// intProp returns a property's value: 0 if it is absent, and -1 if it is not a 32-bit integer.
func intProp(s *schema.Schema, name string) int32 {
	v, ok := s.Prop(name)
	if !ok {
		return 0
	}
	text, _ := v.(json.Number)
	n, err := strconv.ParseInt(string(text), 10, 32)
	if err != nil {
		return -1
	}
	return int32(n)
}
