package column

import (
	"fmt"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
)

// TypesSetting chooses between the declared and the stored type of a column; see [ddl.Column.AsStored].
const TypesSetting = "troupe.column.types"

// Options are the settings that decide a column's field.
type Options struct {
	Decimal cdc.DecimalMode
	Binary  cdc.BinaryMode
	Time    cdc.TimeMode
	Release cdc.Release
	Exact   bool // troupe.exact.values
	// PreciseUnsigned makes BIGINT UNSIGNED a Decimal. AdjustYears moves years below 100 to 1970 through 2069.
	PreciseUnsigned, AdjustYears bool

	strict   bool // a value that does not fit its field fails the task
	booleans []booleanRule
}

// booleanRule is one configured TinyIntOneToBooleanConverter.
type booleanRule struct {
	selector  cdc.Patterns // nil selects all columns
	anyLength bool
}

// OptionsOf reads a connector's settings. Its errors are of type *configdef.Error.
func OptionsOf(s *cdc.Settings) (*Options, error) {
	is := func(setting, value string) bool { return strings.EqualFold(strings.TrimSpace(s.Raw[setting]), value) }
	o := &Options{Decimal: s.Decimal, Binary: s.Binary, Time: s.Time, Release: s.Release,
		PreciseUnsigned: is("bigint.unsigned.handling.mode", "precise"),
		strict:          is("event.converting.failure.handling.mode", "fail"),
		AdjustYears:     !is("enable.time.adjuster", "false")}
	if o.Exact = is(cdc.ExactSetting, "true"); o.Exact {
		o.Decimal, o.Binary, o.Time, o.PreciseUnsigned = cdc.DecimalPrecise, cdc.BinaryBytes, cdc.TimeMicros, true
		return o, nil
	}
	for _, alias := range configdef.SplitList(s.Raw["converters"]) {
		rule := booleanRule{anyLength: is(alias+".length.checker", "false")}
		if selector := strings.TrimSpace(s.Raw[alias+".selector"]); selector != "" {
			var err error
			if rule.selector, err = cdc.ParsePatterns(selector); err != nil {
				return nil, configdef.ErrorOn("converters", "The setting %s.selector is invalid: %v", alias, err)
			}
		}
		o.booleans = append(o.booleans, rule)
	}
	return o, nil
}

func (o *Options) selectsBoolean(table ddl.Name, c *ddl.Column) bool {
	if c.TypeName != "TINYINT" && c.TypeName != "TINYINT UNSIGNED" {
		return false
	}
	for _, rule := range o.booleans {
		if (rule.anyLength || c.Length == 1) && (rule.selector == nil ||
			rule.selector.Match(table.String()+"."+c.Name)) {
			return true
		}
	}
	return false
}

// convert turns a cell that is not NULL into a field's value.
type convert func(cell *Cell, a *cdc.Arena) (data.Value, error)

// Converter converts the values of one column. It is safe for concurrent use.
type Converter struct {
	// Schema has the column's optionality and default.
	Schema  *data.Schema
	convert convert
}

// New returns the converter of a table's column. It calls onLoss for each zero date that it replaces, and for each
// value that the field of a declared type cannot hold. That includes the column's default. With exact values, it also
// calls onLoss for the first [TypedJSON].
func New(o *Options, table ddl.Name, c *ddl.Column, onLoss func()) *Converter {
	var b *data.SchemaBuilder
	var f convert
	switch c.Type {
	case ddl.TinyInt, ddl.SmallInt, ddl.MediumInt, ddl.Int, ddl.BigInt:
		b, f = o.integer(table, c, onLoss)
	case ddl.Float, ddl.Double:
		b, f = float(c, onLoss)
	case ddl.Decimal:
		b, f = o.decimal(c)
	case ddl.Bit:
		b, f = bit(c)
	case ddl.Date, ddl.DateTime, ddl.Timestamp:
		b, f = o.moment(c, onLoss)
	case ddl.Time:
		b, f = o.duration(c)
	case ddl.Year:
		b, f = cdc.Named(data.Int32, "time.Year"), year
	case ddl.Enum:
		b, f = labelled("data.Enum", c), enum(c.Labels)
	case ddl.Set:
		b, f = labelled("data.EnumSet", c), set(c.Labels)
	case ddl.JSON:
		b, f = cdc.Named(data.String, "data.Json"), document
		if o.Exact {
			f = exactDocument(sync.OnceFunc(onLoss))
		}
	case ddl.Geometry:
		return o.geometry(c)
	case ddl.Vector:
		b, f = data.NewArraySchema(data.Float32Schema).Name("io.debezium.data.FloatVector").Version(1), vector
	case ddl.UUID:
		b, f = cdc.Named(data.String, "data.Uuid"), fixedBinary(16, appendUUID)
	case ddl.Inet4:
		b, f = data.NewSchema(data.String), fixedBinary(4, appendInet4)
	case ddl.Inet6:
		b, f = data.NewSchema(data.String), fixedBinary(16, appendInet6)
	default:
		b, f = o.text(c, onLoss)
	}
	schema := b.SetOptional(c.Optional).MustBuild()
	schema = schema.With(c.Optional, defaultOf(c, schema, f))
	if c.Compressed {
		f = inflating(f)
	}
	return &Converter{schema, f}
}

// Convert returns a cell's value, which it allocates from a.
func (c *Converter) Convert(cell *Cell, a *cdc.Arena) (data.Value, error) {
	if cell.Kind == Null {
		return data.Null, nil
	}
	return c.convert(cell, a)
}

// malformed returns the error for a cell that is not a value of its type. It omits the value, which may be sensitive.
func malformed(kind string) (data.Value, error) {
	return data.Null, fmt.Errorf("the value is not a valid %s", kind)
}
