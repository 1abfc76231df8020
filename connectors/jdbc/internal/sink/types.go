package sink

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/database"
)

// columnTypes are the types of columns that the sink makes, by database and schema type.
var columnTypes = map[database.Kind][data.Bytes + 1]string{
	database.MySQL: {data.Int8: "TINYINT", data.Int16: "SMALLINT", data.Int32: "INT", data.Int64: "BIGINT", data.Float32: "FLOAT",
		data.Float64: "DOUBLE", data.Boolean: "TINYINT", data.String: "LONGTEXT", data.Bytes: "LONGBLOB"},
	database.PostgreSQL: {data.Int8: "SMALLINT", data.Int16: "SMALLINT", data.Int32: "INT", data.Int64: "BIGINT", data.Float32: "REAL",
		data.Float64: "DOUBLE PRECISION", data.Boolean: "BOOLEAN", data.String: "TEXT", data.Bytes: "BYTEA"},
	database.SQLite: {data.Int8: "INTEGER", data.Int16: "INTEGER", data.Int32: "INTEGER", data.Int64: "INTEGER", data.Float32: "REAL",
		data.Float64: "REAL", data.Boolean: "INTEGER", data.String: "TEXT", data.Bytes: "BLOB"},
	database.SQLServer: {data.Int8: "smallint", data.Int16: "smallint", data.Int32: "int", data.Int64: "bigint", data.Float32: "real",
		data.Float64: "float", data.Boolean: "bit", data.String: "nvarchar(max)", data.Bytes: "varbinary(max)"},
}

// logicalTypes are those of Date, Time and Timestamp.
var logicalTypes = map[database.Kind][data.LogicalTimestamp + 1]string{
	database.MySQL:      {data.LogicalDate: "DATE", data.LogicalTime: "TIME(3)", data.LogicalTimestamp: "DATETIME(3)"},
	database.PostgreSQL: {data.LogicalDate: "DATE", data.LogicalTime: "TIME", data.LogicalTimestamp: "TIMESTAMP"},
	database.SQLite:     {data.LogicalDate: "NUMERIC", data.LogicalTime: "NUMERIC", data.LogicalTimestamp: "NUMERIC"},
	database.SQLServer:  {data.LogicalDate: "date", data.LogicalTime: "time", data.LogicalTimestamp: "datetime2"},
}

// columnType is the type of the column that the sink makes for a field. [dialect.columnType] narrows it for keys.
func (c *Config) columnType(col *column) (string, error) {
	kind, s := c.Server.Kind, col.schema
	switch {
	case col.stamp && kind == database.MySQL:
		return "DATETIME(6)", nil
	case col.time() != data.NotLogical:
		return logicalTypes[kind][col.time()], nil
	case s.Logical() == data.LogicalDecimal:
		scale, _ := s.Scale()
		return decimalType(kind, int(scale)), nil
	case variableScale(s):
		return decimalType(kind, largestScale), nil
	case s.Type() == data.Array && kind == database.PostgreSQL && innermost(s).Type() != data.Array:
		elem := column{name: col.name, schema: s.ValueSchema(), kind: kindOf(s.ValueSchema())}
		text, err := c.columnType(&elem)
		return text + "[]", err
	case c.ComplexTypes && !col.key && (isNested(col.kind) || isJSON(s)):
		return jsonType(kind), nil
	case isNested(col.kind):
		return "", c.nestedProblem(col, fmt.Errorf)
	}
	return columnTypes[kind][s.Type()], nil
}

// isJSON reports whether s is a string that Debezium or Confluent's source marks as a JSON document.
func isJSON(s *data.Schema) bool {
	return s.Type() == data.String && strings.HasSuffix(s.Name(), ".data.Json")
}

func jsonType(kind database.Kind) string {
	switch kind {
	case database.PostgreSQL:
		return "JSONB"
	case database.MySQL:
		return "JSON"
	}
	return columnTypes[kind][data.String]
}

const sqlServerDigits = 38

// wideScale returns the scale of the column that is created for a decimal whose own scale the server does not allow.
func wideScale(kind database.Kind) (scale int, limited bool) {
	switch kind {
	case database.MySQL:
		return 30, true
	case database.SQLServer:
		return 18, true
	}
	return 0, false
}

func decimalType(kind database.Kind, scale int) string {
	widest, _ := wideScale(kind)
	switch kind {
	case database.MySQL:
		return fmt.Sprintf("DECIMAL(65,%d)", min(max(scale, 0), widest))
	case database.SQLServer:
		if scale > sqlServerDigits {
			scale = widest
		}
		return fmt.Sprintf("decimal(%d,%d)", sqlServerDigits, max(scale, 0))
	case database.SQLite:
		return "NUMERIC"
	}
	return "DECIMAL"
}
