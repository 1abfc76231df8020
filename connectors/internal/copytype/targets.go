package copytype

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/tablecopy"
)

// Server has the properties of a target that its types depend on.
type Server struct {
	MariaDB    bool
	KeyBytes   int    // MySQL's size limit of a primary key
	Binary     string // MySQL's collation that tells all strings apart
	Collations []string
}

func (t Type) spatial() bool {
	return slices.Contains([]string{"geometry", "point", "linestring", "polygon", "geometrycollection"},
		strings.TrimPrefix(t.Name, "multi"))
}

func (t Type) binary() bool {
	return strings.HasSuffix(t.Name, "binary") || strings.HasSuffix(t.Name, "blob")
}

// ForPostgreSQL returns the columns of a table's copy in PostgreSQL.
func ForPostgreSQL(d *tablecopy.Definition, s Server) []tablecopy.Column {
	columns := slices.Clone(d.Columns)
	for i := range columns {
		c := &columns[i]
		if c.Labels, c.Charset = nil, ""; d.Server != tablecopy.PostgreSQL {
			c.Type, c.Collation = mysqlToPostgres(Parse(c.Type)), ""
		} else if !slices.Contains(s.Collations, c.Collation) {
			c.Collation = ""
		}
	}
	return columns
}

func mysqlToPostgres(t Type) string {
	switch bits := t.bits(); {
	case bits > 63:
		return "numeric(20,0)"
	case bits > 31:
		return "bigint"
	case bits > 15:
		return "integer"
	case bits > 0, t.Name == "year":
		return "smallint"
	case t.binary(), t.spatial():
		return "bytea"
	}
	switch t.Word() {
	case "decimal":
		return fmt.Sprintf("numeric(%d,%d)", t.Arg(0, 10), t.Arg(1, 0))
	case "float":
		return "real"
	case "double":
		return "double precision"
	case "bit":
		return fmt.Sprintf("bit(%d)", t.Arg(0, 1))
	case "char", "varchar":
		return fmt.Sprintf("character varying(%d)", max(t.Arg(0, 1), 1))
	case "date", "json", "uuid":
		return t.Name
	case "time":
		return "interval"
	case "datetime":
		return fmt.Sprintf("timestamp(%d) without time zone", t.Arg(0, 0))
	case "timestamp":
		return fmt.Sprintf("timestamp(%d) with time zone", t.Arg(0, 0))
	case "vector":
		return "real[]"
	}
	return "text"
}

// ForSQLite returns the columns of a table's copy in SQLite. Only the key is required, because SQLite cannot relax
// NOT NULL later.
func ForSQLite(d *tablecopy.Definition, _ Server) []tablecopy.Column {
	columns := make([]tablecopy.Column, len(d.Columns))
	mysql := d.Server != tablecopy.PostgreSQL
	for i, c := range d.Columns {
		typ := "text"
		switch t := BaseOf(d, c.Type); {
		case t.Array:
		case t.bits() > 0 && t.bits() < 64, t.Name == "boolean", t.Name == "oid", t.Name == "year",
			mysql && t.Name == "bit" && t.Arg(0, 1) < 64:
			typ = "integer"
		case t.size(!mysql).family == "float":
			typ = "real"
		case t.Name == "bytea", mysql && (t.binary() || t.spatial()):
			typ = "blob"
		}
		columns[i] = tablecopy.Column{Name: c.Name, Type: typ, Required: slices.Contains(d.Key, i), Gone: c.Gone}
	}
	return columns
}

const utf8 = "utf8mb4"

// ForMySQL returns the columns of a table's copy in MySQL or MariaDB.
func ForMySQL(d *tablecopy.Definition, s Server) []tablecopy.Column {
	columns := slices.Clone(d.Columns)
	room := 12000 // characters for VARCHAR columns, well within the 65,535 bytes of a row
	for i := range columns {
		c, key := &columns[i], slices.Contains(d.Key, i)
		if d.Server == tablecopy.PostgreSQL {
			c.Type, c.Charset, c.Collation = postgresToMySQL(BaseOf(d, c.Type), s), "", ""
			if t := Parse(c.Type); t.Name == "varchar" && !key {
				if n := t.Arg(0, 0); n <= room {
					room -= n
				} else {
					c.Type = "longtext"
				}
			}
		} else {
			c.Type = betweenMySQLs(c.Type, s)
		}
		if c.Charset == "" && Parse(c.Type).size(false).family == "text" {
			c.Charset = utf8
		}
		if !slices.Contains(s.Collations, c.Collation) {
			c.Collation = ""
		}
		// Another collation than the source's could make two keys, or two labels, equal.
		if c.Charset != "" && c.Collation == "" && (key || c.Labels != nil) {
			c.Charset, c.Collation = utf8, s.Binary
		}
	}
	limitKey(columns, d.Key, s.KeyBytes)
	return columns
}

// limitKey gives the strings of a key lengths that fit into an index. The shorter ones keep theirs.
func limitKey(columns []tablecopy.Column, key []int, room int) {
	sizeOf := func(i int) size { return Parse(columns[i].Type).size(false) }
	var varying []int
	for _, i := range key {
		switch t := Parse(columns[i].Type); {
		case sizeOf(i).family == "text", sizeOf(i).family == "blob":
			varying = append(varying, i)
		case t.bits() > 0:
			room -= 8
		default:
			room -= max(t.Arg(0, 0), 16)
		}
	}
	slices.SortStableFunc(varying, func(a, b int) int { return sizeOf(a).whole - sizeOf(b).whole })
	for n, i := range varying {
		c, name, width := &columns[i], "varchar", 4
		switch c.Charset {
		case "":
			name, width = "varbinary", 1
		case "latin1", "ascii":
			width = 1
		case "utf8mb3":
			width = 3
		}
		length := min(sizeOf(i).whole, room/(len(varying)-n)/width)
		if length < sizeOf(i).whole || Parse(c.Type).Args == "" {
			c.Type = fmt.Sprintf("%s(%d)", name, length)
		}
		room -= length * width
	}
}

func betweenMySQLs(sql string, s Server) string {
	switch t := Parse(sql); {
	case s.MariaDB && t.Name == "json", !s.MariaDB && t.Word() == "decimal" && t.Arg(1, 0) > 30:
		return "longtext"
	case !s.MariaDB && t.Name == "uuid":
		return "char(36)"
	case !s.MariaDB && strings.HasPrefix(t.Name, "inet"):
		return "varchar(45)"
	}
	return sql
}

func postgresToMySQL(t Type, s Server) string {
	if t.Array {
		return "longtext"
	}
	switch t.Name {
	case "smallint", "bigint", "date":
		return t.Name
	case "integer":
		return "int"
	case "oid":
		return "int unsigned"
	case "boolean":
		return "tinyint(1)"
	case "real":
		return "float"
	case "double precision":
		return "double"
	case "numeric":
		scale := max(t.Arg(1, 0), 0)
		digits := max(t.Arg(0, 0)-t.Arg(1, 0), 0) + scale
		if t.Args != "" && digits <= 65 && (scale <= 30 || s.MariaDB && scale <= 38) {
			return fmt.Sprintf("decimal(%d,%d)", digits, scale)
		}
	case "money":
		return "decimal(23,4)"
	case "character", "character varying":
		if t.Args != "" {
			return fmt.Sprintf("varchar(%d)", t.Arg(0, 1))
		}
	case "uuid":
		return "char(36)"
	case "bytea":
		return "longblob"
	case "bit":
		if t.Arg(0, 65) <= 64 {
			return fmt.Sprintf("bit(%d)", t.Arg(0, 1))
		}
	case "time without time zone":
		return fmt.Sprintf("time(%d)", t.Arg(0, 6))
	case "timestamp without time zone", "timestamp with time zone":
		return fmt.Sprintf("datetime(%d)", t.Arg(0, 6))
	}
	return "longtext"
}
