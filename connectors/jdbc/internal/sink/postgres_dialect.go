package sink

import (
	"context"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/copytype"
)

var postgresDialect = dialect{
	name: "PostgreSQL", nameBytes: 63, foldsNames: true,
	types: [...]string{
		data.Int8: "SMALLINT", data.Int16: "SMALLINT", data.Int32: "INT", data.Int64: "BIGINT", data.Float32: "REAL",
		data.Float64: "DOUBLE PRECISION", data.Boolean: "BOOLEAN", data.String: "TEXT", data.Bytes: "BYTEA",
	},
	timeTypes: [...]string{
		data.LogicalDate: "DATE", data.LogicalTime: "TIME", data.LogicalTimestamp: "TIMESTAMP",
	},
	jsonType:    "JSONB",
	decimalType: func(int) string { return "DECIMAL" },
	addColumns:  addTogether,

	classify: func(tc *tableColumn, name, typ string) sqlType { return postgresType(tc.oid, name, typ) },
	arrays:   true, booleans: true, nonFinite: true, longTimes: true, textInput: true,

	textLiteral:  func(s string, _ bool) string { return strings.TrimSpace(literalText(s)) },
	bytesLiteral: func(digits string) string { return `E'\\x` + digits + `'` },

	upsert: byOnConflict, truncates: true, savepoint: standardSavepoint,
	copies: &copyDialect{columns: copytype.ForPostgreSQL, userTypes: true, rights: postgresRights,
		collations:   "SELECT collname FROM pg_collation WHERE pg_collation_is_visible(oid)",
		schemaExists: "SELECT 1 FROM pg_namespace WHERE nspname = "},
	offsets: &offsetDialect{
		literal: literalText, insertNew: "INSERT", skipExisting: " ON CONFLICT DO NOTHING",
		limitTransactionWaits: "SET LOCAL lock_timeout = '" + lockWait + "s'",
		thisSession:           "(SELECT " + postgresSession + " FROM pg_stat_activity WHERE pid = pg_backend_pid())",
		endSessions: func(ctx context.Context, s session, query string) error {
			return s.exec(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND "+
				postgresSession+" IN ("+query+")")
		},
	},
}

// postgresSession names a session for good: its process id may be another's later.
const postgresSession = "pid || ' ' || extract(epoch FROM backend_start)"
