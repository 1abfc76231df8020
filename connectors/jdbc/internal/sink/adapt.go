package sink

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
)

// adapt returns a copy of a layout whose columns convert their values for the column types of a table. The table
// has all of the layout's columns. An error means that no record with this layout fits the table.
func (t *tables) adapt(tab *table, l *layout) (*layout, error) {
	out := *l
	out.columns, out.ordered = slices.Clone(l.columns), slices.Clone(l.ordered)
	taken := make(map[*tableColumn]*column, len(l.columns))
	for i, col := range l.columns {
		tc := tab.column(col.name)
		if tc == nil {
			return nil, unfit("the table %s has no column for the field %s", shown(tab.name), col.name)
		}
		if other := taken[tc]; other != nil && other.key == col.key {
			return nil, unfit("the fields %s and %s would both be written to the column %s of the table %s; "+
				"rename one with the ReplaceField transform", other.name, col.name, tc.name, shown(tab.name))
		}
		taken[tc] = col
		if tc.generated && !col.key {
			out.columns[i], out.ordered[slices.Index(l.ordered, col)] = nil, nil
			continue
		}
		adapted := *col
		adapted.generated = tc.generated
		if col.schema == untyped { // PostgreSQL has userid for the field userId, unless it was quoted
			adapted.name, adapted.plain = tc.name, true
		}
		if err := t.c.adaptColumn(&adapted, t.c.sqlTypeOf(tc)); err != nil {
			return nil, unfit("the column %s of the table %s has the type %s: %v", tc.name, shown(tab.name), tc.typ, err)
		}
		if col.schema == untyped && adapted.convert != nil {
			t.watchLongNumbers(&adapted, tab.name, tc)
		}
		if l.definition != nil {
			t.watchCopied(&adapted, l.definition, tab, tc)
		}
		t.watchRounding(&adapted, (t.c.AutoCreate || t.c.AutoEvolve) && col.schema != untyped, tab.name, tc)
		out.columns[i], out.ordered[slices.Index(l.ordered, col)] = &adapted, &adapted
	}
	omitted := func(c *column) bool { return c == nil }
	out.columns, out.ordered = slices.DeleteFunc(out.columns, omitted), slices.DeleteFunc(out.ordered, omitted)
	return &out, nil
}

// adaptColumn sets how the values of col get into a column of the given type.
func (c *Config) adaptColumn(col *column, to sqlType) error {
	col.to = to
	s := col.schema
	switch read := logical.TimeReaderOf(s); {
	case col.stamp:
	case s == untyped:
		return c.adaptUntyped(col)
	case read != nil && c.Exact && c.keepsTimeAsText(col):
		col.becomes(data.StringSchema, toTimeText(s, read))
	case read != nil && to.time() != data.NotLogical:
		col.form = c.formFor(to, read)
	case read != nil && to.class == intervalClass:
		col.becomes(data.StringSchema, toInterval(read))
		col.parsed = true
	case s.Name() == logical.TimePrefix+"Interval" && to.class == intervalClass:
		col.parsed = true
	case logical.IsVariableScale(s) && to.class != jsonClass:
		col.becomes(data.NewDecimalSchema(logical.LargestScale).MustBuild(), logical.FromVariableScale)
	case c.adaptNamed(col):
	case col.kind == data.KindString && (c.Exact || c.ParseStrings):
		c.adaptString(col)
	case isNested(col.kind):
		return c.adaptNested(col)
	}
	c.limitScale(col)
	return nil
}

func (c *Config) formFor(to sqlType, read logical.TimeReader) *timeForm {
	return formFor(to.time(), read, c.dialect().longTimes)
}

// becomes makes a column convert its values to those of another schema.
func (c *column) becomes(s *data.Schema, convert converter) {
	c.schema, c.kind, c.convert = s, kindOf(s), convert
}

// then adds a conversion after the column's present one. It gets only values of the column's kind.
func (c *column) then(next converter) {
	before := *c
	c.convert = func(v data.Value) (data.Value, error) {
		v, err := before.converted(v)
		if err != nil {
			return v, err
		}
		return next(v)
	}
}

// adaptUntyped lets the type of the table's column decide what a schemaless value becomes.
func (c *Config) adaptUntyped(col *column) error {
	toJSON, err := jsonOf(nil)
	if err != nil {
		return err
	}
	switch to := col.to; to.class {
	case integerClass:
		col.becomes(data.Int64Schema, toInteger)
	case floatClass:
		col.becomes(data.Float64Schema, toFloat)
	case decimalClass:
		col.becomes(data.NewDecimalSchema(int32(min(to.scale, logical.LargestScale))).MustBuild(), toDecimal)
		c.limitScale(col)
	case booleanClass:
		col.becomes(data.BooleanSchema, toBoolean)
	case textClass:
		col.becomes(data.StringSchema, toText(toJSON))
	case bytesClass:
		col.becomes(data.BytesSchema, toBytes)
	case jsonClass:
		col.becomes(data.StringSchema, toDocument(toJSON))
	case hstoreClass:
		col.becomes(data.StringSchema, toHstore)
		col.parsed = true
	case dateClass, timeClass, timestampClass:
		col.form = c.formFor(to, c.schemalessReader(to.time()))
	case arrayClass:
		return c.adaptArray(col, untyped)
	default:
		if c.dialect().dynamicTypes {
			col.convert = toScalar(toJSON, to)
			break
		}
		col.becomes(data.StringSchema, toText(toJSON))
		col.parsed = true
	}
	return nil
}

// adaptNested is for arrays, maps and structs with a schema.
func (c *Config) adaptNested(col *column) error {
	switch class := col.to.class; {
	case class == jsonClass, col.to.maybeJSON, class == textClass && c.ComplexTypes:
		toJSON, err := jsonOf(col.schema)
		col.becomes(data.StringSchema, toJSON)
		return err
	case class == hstoreClass && col.kind == data.KindMap:
		col.becomes(data.StringSchema, toHstore)
		col.parsed = true
		return nil
	case col.kind == data.KindArray && c.dialect().arrays:
		return c.adaptArray(col, innermost(col.schema))
	}
	return c.nestedProblem(col, fmt.Errorf)
}

// nestedProblem explains why an array, a map or a struct has no column, in an error that errorf creates.
func (c *Config) nestedProblem(col *column, errorf func(format string, args ...any) error) error {
	var r remedy
	add := func(hint string, cure advice.Cure) { r = fix(r.hint+hint, append(r.cures, cure)...) }
	add("; write it to a JSON column", advice.Outside("Give the table a JSON column for the field."))
	if c.Confluent {
		add(", set sql.complex.types.enable=true to store it as JSON",
			advice.Set("To store the field as JSON, set sql.complex.types.enable=true.", "sql.complex.types.enable", "true"))
	}
	if col.kind == data.KindStruct {
		add(", split it with the Flatten transform", advice.Edit("Split the field with the Flatten transform.", "transforms"))
	}
	add(", or leave it out with fields.whitelist", leaveOut)
	err := errorf("the field %s is of type %s%s", col.name, strings.ToLower(col.schema.Type().String()), r.hint)
	return advice.Hinted(err, r.hint, advice.BadRecord, r.cures...)
}

// innermost returns the schema of the elements of an array with any number of dimensions.
func innermost(s *data.Schema) *data.Schema {
	for !s.Recursive() && s.Type() == data.Array && s.ValueSchema() != nil {
		s = s.ValueSchema()
	}
	return s
}

// adaptArray writes arrays in PostgreSQL's syntax, each element adapted to the column's element type.
func (c *Config) adaptArray(col *column, elements *data.Schema) error {
	to := sqlType{scale: anyScale}
	if col.to.elem != nil {
		to = *col.to.elem
	}
	elem := &column{name: col.name, schema: elements, kind: kindOf(elements)}
	if elem.kind == data.KindArray {
		return c.nestedProblem(col, fmt.Errorf)
	}
	if err := c.adaptColumn(elem, to); err != nil {
		return err
	}
	col.becomes(data.StringSchema, toArray(elem, newClock(c).reading(elem)))
	col.parsed = true
	return nil
}
