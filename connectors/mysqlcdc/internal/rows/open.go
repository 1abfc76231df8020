package rows

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/column"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
	"github.com/troupeio/troupe/internal/advice"
)

func (c *conn) Open(ctx context.Context, id cdc.TableID, selection snapshot.Selection) (snapshot.Scan, error) {
	// The query takes a metadata lock, so the definition stays as it is read below.
	for _, statement := range []string{"ROLLBACK TO " + savepoint, "SELECT 1 FROM " + tableName(id) + " LIMIT 0"} {
		if err := c.exec(ctx, statement); missing(err) {
			return nil, snapshot.Altered()
		} else if err != nil {
			return nil, c.wrap(err, id)
		}
	}
	// InnoDB refuses to read a table that was rebuilt after the view. It does not notice an older table that was
	// renamed into place, as online schema change tools do, and would show that copy as incomplete as it then was.
	if created, ok := c.created[id]; ok {
		rows, err := c.describe(ctx, "SELECT CREATE_TIME FROM information_schema.TABLES", id)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(rows, func(row [][]byte) bool { return string(row[0]) == created }) {
			return nil, snapshot.Altered()
		}
	}
	table, err := c.db.catalog.Current(ctx, c.sql, ddl.Name{Database: id.Schema, Table: id.Name})
	if err != nil {
		return nil, c.wrap(err, id)
	}
	if table == nil {
		return nil, snapshot.Altered()
	}
	s := &scan{conn: c, id: id, selection: selection, table: table}
	if c.last != nil && reflect.DeepEqual(c.last.table.Def, table.Def) {
		s.table = c.last.table
	}
	if selection.Statement != "" {
		err = s.check(ctx, strings.TrimRight(selection.Statement, "; \t\r\n"))
	} else if err = s.useOrder(ctx); err == nil && selection.Condition != "" {
		err = s.check(ctx, "SELECT 1 FROM "+tableName(id)+" WHERE "+selection.Condition)
	}
	if err != nil {
		return nil, err
	}
	c.last = s
	return s, nil
}

// check has the server parse the user's SQL. That fails unless it is one complete statement, so a condition cannot
// reach beyond the parentheses in which it is used.
func (s *scan) check(ctx context.Context, statement string) error {
	prepared, err := s.conn.sql.PrepareContext(ctx, statement)
	if err == nil {
		err = prepared.Close()
	}
	if missing(err) || hasCode(err, "1046", "1054", "1064", "1305") {
		return connectors.ConfigError("the server rejects the select statement or filter: %w", err)
	}
	return s.conn.wrap(err, s.id)
}

// useOrder chooses the order and the columns to select.
func (s *scan) useOrder(ctx context.Context) error {
	def, core := s.table.Def, s.table.Core
	for _, name := range def.Key() {
		s.order.Primary = append(s.order.Primary, def.Column(name))
	}
	s.order.Columns = s.order.Primary
	if name := s.selection.KeyColumn; name != "" {
		if s.order.Columns = []int{def.Column(name)}; s.order.Columns[0] < 0 {
			return connectors.ConfigError("the surrogate key %q is not a column of the table", name)
		}
	}
	for i, column := range def.Columns {
		if core.Needs(i) {
			s.selected, s.list = append(s.selected, i), append(s.list, s.exactValue(column))
		}
	}
	if err := s.describeKey(ctx); err != nil {
		return err
	}
	for _, k := range s.keys {
		i := slices.Index(s.list, k.selector())
		if i < 0 {
			i, s.list = len(s.list), append(s.list, k.selector())
		}
		s.keyFields = append(s.keyFields, i)
	}
	if len(s.list) == 0 {
		s.list = []string{"1"}
	}
	return nil
}

// printsRounded reports whether the server's text of a column has fewer digits than the stored value.
func printsRounded(c ddl.Column) bool {
	return c.Type == ddl.Float || c.Type == ddl.Double && c.Scale != ddl.Unset
}

// exactValue returns the expression whose text is the stored value of a column.
func (s *scan) exactValue(c ddl.Column) string {
	switch name := ddl.Quote(c.Name); {
	case printsRounded(c):
		return name + " * 1e0"
	case c.Type == ddl.JSON && s.conn.db.run.Settings.Values.Bool(cdc.ExactSetting):
		return markedJSON(name)
	case c.Type == ddl.Year && c.Length == 2:
		return "YEAR(" + name + ")"
	default:
		return name
	}
}

// markedJSON returns the expression for a document's text with the mark [column.TypedJSON]. Such a document gains
// strings when its text is parsed. The comparison spares most documents the search, but also fails for some doubles.
// CONCAT returns NULL beyond max_allowed_packet.
func markedJSON(name string) string {
	return fmt.Sprintf("COALESCE(CONCAT(CASE WHEN NOT JSON_VALID(CONCAT(%[1]s)) THEN '%[2]c' "+
		"WHEN %[1]s = CAST(CONCAT(%[1]s) AS JSON) OR JSON_SEARCH(%[1]s, 'all', '%%') <=> "+
		"JSON_SEARCH(CONCAT(%[1]s), 'all', '%%') THEN '' ELSE '%[2]c' END, %[1]s), %[1]s)", name, column.TypedJSON)
}

// describeKey sets the keys and the signature, unless the order's columns cannot be read in ranges.
func (s *scan) describeKey(ctx context.Context) error {
	if len(s.order.Columns) == 0 {
		return nil
	}
	rows, err := s.conn.describe(ctx, "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, COLLATION_NAME, "+
		"CHARACTER_OCTET_LENGTH, COALESCE(NUMERIC_SCALE, DATETIME_PRECISION) FROM information_schema.COLUMNS", s.id)
	if err != nil {
		return err
	}
	var (
		keys      []keyColumn
		signature strings.Builder
	)
	for _, column := range s.order.Columns {
		name := s.table.Def.Columns[column].Name
		i := slices.IndexFunc(rows, func(row [][]byte) bool { return strings.EqualFold(string(row[0]), name) })
		if i < 0 {
			return nil
		}
		row := rows[i]
		k := keyColumn{name: name, dataType: strings.ToLower(string(row[1])),
			unsigned: strings.Contains(string(row[2]), " unsigned"),
			charset:  string(row[3]), collation: string(row[4])}
		k.length, _ = strconv.Atoi(string(row[5])) // 0 for NULL
		k.scale, _ = strconv.Atoi(string(row[6]))
		if k.class() == unordered {
			return nil
		}
		keys = append(keys, k)
		fmt.Fprintf(&signature, "%q %q %q;", name, row[2], k.collation)
	}
	s.keys, s.order.Signature = keys, signature.String()
	return nil
}

// wrap classifies an error of a statement that reads a table. It returns nil for nil.
func (c *conn) wrap(err error, id cdc.TableID) error {
	switch {
	case hasCode(err, "1412"):
		return snapshot.Altered()
	case denied(err):
		return errNoSelect(id, err)
	case hasCode(err, "1205"):
		return advice.With(connectors.Retriable(fmt.Errorf("another session locks the table: %w", err)), advice.Slow,
			advice.Outside("End the statement or transaction that holds the lock."))
	}
	return c.db.wrap(err, "reading the table")
}
