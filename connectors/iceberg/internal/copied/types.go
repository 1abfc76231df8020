package copied

import (
	"strings"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/copytype"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// typeOf returns the type that holds a column's exact values.
func typeOf(d *tablecopy.Definition, c tablecopy.Column) meta.Type {
	t := copytype.BaseOf(d, c.Type)
	switch postgres := d.Server == tablecopy.PostgreSQL; {
	case t.Array:
		return meta.Type{Kind: meta.String}
	case t.Word() == "numeric" || t.Word() == "decimal":
		return decimal(t.Arg(0, 0), t.Arg(1, 0))
	case t.Name == "money":
		return decimal(23, 4)
	case postgres:
		return meta.Type{Kind: postgresKind(t)}
	case t.Word() == "bigint" && isUnsigned(t):
		return decimal(20, 0)
	}
	return meta.Type{Kind: mysqlKind(t)}
}

// decimal also accepts PostgreSQL's scales below 0 and above the precision. The precision 0 means unlimited.
func decimal(precision, scale int) meta.Type {
	t := meta.Type{Kind: meta.Decimal, Precision: max(precision, precision-scale, scale), Scale: max(scale, 0)}
	if precision <= 0 || t.Precision > meta.MaxPrecision {
		return meta.Type{Kind: meta.String}
	}
	return t
}

func isUnsigned(t copytype.Type) bool { return strings.Contains(t.Name, "unsigned") }

func postgresKind(t copytype.Type) meta.Kind {
	switch t.Name {
	case "boolean":
		return meta.Boolean
	case "smallint", "integer":
		return meta.Int
	case "bigint", "oid":
		return meta.Long
	case "real":
		return meta.Float
	case "double precision":
		return meta.Double
	case "bytea":
		return meta.Binary
	case "date":
		return meta.Date
	case "time without time zone":
		return meta.Time
	case "timestamp without time zone":
		return meta.Timestamp
	case "timestamp with time zone":
		return meta.TimestampTZ
	}
	return meta.String
}

func mysqlKind(t copytype.Type) meta.Kind {
	switch t.Word() {
	case "tinyint", "smallint", "mediumint", "year":
		return meta.Int
	case "int":
		if isUnsigned(t) {
			return meta.Long
		}
		return meta.Int
	case "bigint", "time": // a TIME can be negative or exceed a day
		return meta.Long
	case "float":
		return meta.Float
	case "double":
		return meta.Double
	case "bit":
		if t.Arg(0, 1) == 1 {
			return meta.Boolean
		}
		return meta.Binary
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		return meta.Binary
	case "date":
		return meta.Date
	case "datetime":
		return meta.Timestamp
	case "timestamp":
		return meta.TimestampTZ
	}
	return meta.String
}

// promotes reports whether Iceberg can change a column from one type to another, or the types are equal.
func promotes(from, to meta.Type) bool {
	return from.Kind == to.Kind && from.Scale == to.Scale && from.Precision <= to.Precision ||
		from.Kind == meta.Int && to.Kind == meta.Long || from.Kind == meta.Float && to.Kind == meta.Double
}
