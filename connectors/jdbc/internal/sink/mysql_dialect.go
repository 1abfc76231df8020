package sink

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/copytype"
	"github.com/troupeio/troupe/connectors/internal/database"
)

const mysqlWideScale = 30

var mysqlDialect = dialect{
	name: "MySQL", nameCharacters: 64,
	types: [...]string{
		data.Int8: "TINYINT", data.Int16: "SMALLINT", data.Int32: "INT", data.Int64: "BIGINT", data.Float32: "FLOAT",
		data.Float64: "DOUBLE", data.Boolean: "TINYINT", data.String: "LONGTEXT", data.Bytes: "LONGBLOB",
	},
	timeTypes: [...]string{
		data.LogicalDate: "DATE", data.LogicalTime: "TIME(3)", data.LogicalTimestamp: "DATETIME(3)",
	},
	preciseTimestamp: "DATETIME(6)", jsonType: "JSON", wideScale: mysqlWideScale,
	decimalType: func(scale int) string { return fmt.Sprintf("DECIMAL(65,%d)", min(max(scale, 0), mysqlWideScale)) },
	binaryKey:   "VARBINARY(%d)", textKey: "VARCHAR(%d) CHARACTER SET utf8mb4 COLLATE %s", keyCharacterBytes: 4,
	readStorage: mysqlStorage, addColumns: addTogether,

	classify: mysqlType, longTimes: true, packed: true, floatJSON: true,

	textLiteral: mysqlDefaultText,
	bytesLiteral: func(digits string) string {
		if digits == "" {
			return "''"
		}
		return "x'" + digits + "'"
	},
	nulInDefaults: true, longestDefault: longestMySQLDefault, expressionDefaults: []string{"LONGTEXT", "LONGBLOB", "JSON"},

	upsert: byOnDuplicateKey, ddlCommits: true, savepoint: standardSavepoint,
	copies: &copyDialect{columns: copytype.ForMySQL, modifies: true, rights: mysqlRights,
		collations: "SELECT /*M!101001 full_collation_name, */ collation_name " +
			"FROM information_schema.collation_character_set_applicability",
		caseless:     "SELECT 1 FROM DUAL WHERE @@lower_case_table_names > 0",
		schemaExists: "SELECT 1 FROM information_schema.schemata WHERE schema_name = "},
	offsets: &offsetDialect{
		tableOptions: " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin",
		literal: func(s string) string {
			if strings.Contains(s, `\`) { // its meaning in quotes is a setting of the server
				return mysqlHexText(s)
			}
			return singleQuoted(s)
		},
		useKey: " FORCE INDEX (PRIMARY)", insertNew: "INSERT IGNORE",
		limitSessionWaits:   "SET @troupe = @@innodb_lock_wait_timeout, SESSION innodb_lock_wait_timeout = " + lockWait,
		restoreSessionWaits: "SET SESSION innodb_lock_wait_timeout = @troupe",
		thisSession:         "CONNECTION_ID()",
		endSessions:         killSessions,
	},
}

// mysqlDefaultText avoids special characters. MySQL stores an expression as text and parses it again later, under
// another SQL mode and character set.
func mysqlDefaultText(s string, inExpression bool) string {
	switch {
	case !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' || r == '\\' || r == '\'' }):
		return singleQuoted(s)
	case inExpression:
		return "CONVERT(x'" + hex.EncodeToString([]byte(s)) + "' USING utf8mb4)"
	}
	return mysqlHexText(s)
}

// mysqlStorageQuery reads, separated by commas: the default engine, the size limit of an InnoDB key, a binary collation
// that does not ignore trailing spaces, the collation of the table or else of the database, and the version.
const mysqlStorageQuery = `SELECT CONCAT_WS(',', @@default_storage_engine, LEAST(3072, @@innodb_page_size * 3 DIV 16),
  COALESCE((SELECT MIN(collation_name) FROM information_schema.collations
    WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')), ''),
  COALESCE((SELECT MIN(table_collation) FROM information_schema.tables
    WHERE table_schema = %[1]s AND table_name = %[2]s),
    (SELECT MIN(default_collation_name) FROM information_schema.schemata WHERE schema_name = %[1]s), ''),
  @@version)`

func mysqlStorage(ctx context.Context, s session, name database.Name) (d storage, err error) {
	schema := "DATABASE()"
	if catalog := cmp.Or(name.Schema, name.Catalog); catalog != "" {
		schema = mysqlHexText(catalog)
	}
	rows, err := s.texts(ctx, fmt.Sprintf(mysqlStorageQuery, schema, mysqlHexText(name.Table)))
	if err != nil {
		return d, err
	}
	facts := strings.SplitN(strings.Join(rows, ""), ",", 5)
	if len(facts) < 5 {
		return d, fmt.Errorf("unexpected response to the query for the server's settings: %q", rows)
	}
	d.collation, d.mariaDB = facts[2], strings.Contains(facts[4], "MariaDB")
	if !strings.HasPrefix(facts[3], "utf8mb4") {
		d.charset = " CHARACTER SET utf8mb4"
	}
	d.keyBytes = 1000 // MyISAM's limit, the lowest of the engines
	if strings.EqualFold(facts[0], "InnoDB") {
		d.options = " ROW_FORMAT=DYNAMIC" // the older formats limit a key to 767 bytes
		d.keyBytes, err = strconv.Atoi(facts[1])
	}
	return d, err
}

// mysqlHexText is a string literal whose meaning depends on neither the SQL mode nor the character set.
func mysqlHexText(s string) string { return "_utf8mb4 x'" + hex.EncodeToString([]byte(s)) + "'" }

// longestMySQLDefault is in bytes. MySQL limits the size of a table's definition, and drops the connection when a
// statement is too large.
const longestMySQLDefault = 16 << 10

func killSessions(ctx context.Context, s session, query string) error {
	sessions, err := s.texts(ctx, "SELECT DISTINCT session FROM ("+query+") s WHERE session <> CONNECTION_ID()")
	if err != nil {
		return err
	}
	for _, text := range sessions {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			continue // the row has no owner
		}
		// It may be gone, or another user's by now.
		if err := s.exec(ctx, "KILL "+strconv.FormatUint(id, 10)); err != nil && !notOurs(err) {
			return err
		}
	}
	return nil
}

func notOurs(err error) bool {
	var e *mysql.MySQLError
	return errors.As(err, &e) && (e.Number == 1094 || e.Number == 1095)
}
