package sink

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/copytype"
)

var sqliteDialect = dialect{
	name: "SQLite",
	types: [...]string{
		data.Int8: "INTEGER", data.Int16: "INTEGER", data.Int32: "INTEGER", data.Int64: "INTEGER", data.Float32: "REAL",
		data.Float64: "REAL", data.Boolean: "INTEGER", data.String: "TEXT", data.Bytes: "BLOB",
	},
	timeTypes: [...]string{
		data.LogicalDate: "NUMERIC", data.LogicalTime: "NUMERIC", data.LogicalTimestamp: "NUMERIC",
	},
	jsonType:    "TEXT",
	decimalType: func(int) string { return "NUMERIC" },
	addColumns: func(alter string, columns []string) (statements []string) {
		for _, column := range columns { // SQLite takes one at a time
			statements = append(statements, alter+"ADD "+column)
		}
		return statements
	},

	classify:     func(_ *tableColumn, name, typ string) sqlType { return sqliteType(name, typ) },
	dynamicTypes: true,

	textLiteral:  func(s string, _ bool) string { return singleQuoted(s) },
	bytesLiteral: func(digits string) string { return "x'" + digits + "'" },

	upsert: byReplace, savepoint: standardSavepoint,
	copies: &copyDialect{columns: copytype.ForSQLite, caseless: "SELECT 1"},
	offsets: &offsetDialect{
		literal: singleQuoted, insertNew: "INSERT", skipExisting: " ON CONFLICT DO NOTHING",
		thisSession: "''", // SQLite has no sessions
		endSessions: func(context.Context, session, string) error { return nil },
	},
}
