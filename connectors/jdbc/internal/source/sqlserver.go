package source

import (
	"context"
	"database/sql/driver"
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/database"
	_ "github.com/troupeio/troupe/connectors/internal/database/sqlserver" // registers the driver
)

// sqlserver is the dialect of SQL Server.
type sqlserver struct {
	stamps map[*reader]sqlserverStamp // of the readers that have used the connection
	stamp  sqlserverStamp             // of the reader whose turn it is
}

func (*sqlserver) clock(ctx context.Context, l *sqlLink, c *clock) (instant, error) {
	var now time.Time
	if err := l.conn.QueryRowContext(ctx, "SELECT SYSDATETIME()").Scan(&now); err != nil {
		return instant{}, err
	}
	return sqlserverInstant(c, now)
}

func (*sqlserver) describe(ctx context.Context, l *sqlLink, name database.Name) (out []tableColumn, err error) {
	parts := make([]string, 0, 3)
	for _, part := range [...]string{name.Catalog, name.Schema, name.Table} {
		if part != "" {
			parts = append(parts, "["+strings.ReplaceAll(part, "]", "]]")+"]")
		}
	}
	catalog := ""
	if name.Catalog != "" {
		catalog = parts[0] + "."
	}
	found, err := l.conn.QueryContext(ctx, "SELECT name, is_nullable, is_identity FROM "+catalog+"sys.columns WHERE object_id = OBJECT_ID(@p1) ORDER BY column_id",
		strings.Join(parts, "."))
	if err != nil {
		return nil, err
	}
	defer found.Close() //nolint:errcheck // Err says what went wrong
	for found.Next() {
		var c tableColumn
		if err := found.Scan(&c.name, &c.notNull, &c.auto); err != nil {
			return nil, err
		}
		c.notNull = !c.notNull
		out = append(out, c)
	}
	return out, found.Err()
}

func (d *sqlserver) argument(c *clock, arg any) driver.Value {
	if i, ok := arg.(instant); ok {
		return d.stamp.bound(c, i)
	}
	return arg
}

func (d *sqlserver) before(_ context.Context, _ *sqlLink, of *reader) error {
	d.stamp = d.stamps[of]
	return nil
}

// numericType is the protocol's number of NUMERIC, which the driver calls DECIMAL.
const numericType = 0x6c

func isNumeric(rows driver.Rows, column int) bool {
	v := reflect.Indirect(reflect.ValueOf(rows)).FieldByName("cols")
	if !v.IsValid() {
		return false
	}
	return v.Index(column).FieldByName("ti").FieldByName("TypeId").Uint() == numericType
}

// sqlserverTypes is a result of the driver, which describes its columns.
type sqlserverTypes interface {
	driver.RowsColumnTypeDatabaseTypeName
	driver.RowsColumnTypeNullable
	driver.RowsColumnTypePrecisionScale
}

func sqlserverTypesOf(found driver.Rows) (sqlserverTypes, error) {
	types, ok := found.(sqlserverTypes)
	if !ok {
		return nil, fmt.Errorf("the driver's %T does not describe its columns", found)
	}
	return types, nil
}

func (d *sqlserver) columns(of *reader, found driver.Rows, first []driver.Value) ([]sqlColumn, error) {
	types, err := sqlserverTypesOf(found)
	if err == nil {
		err = d.learnStamp(of, types) // the column may have been altered
	}
	if err != nil {
		return nil, err
	}
	out := make([]sqlColumn, len(first))
	for i, name := range found.Columns() {
		c := &out[i]
		c.name, c.kind = name, types.ColumnTypeDatabaseTypeName(i)
		nullable, _ := types.ColumnTypeNullable(i)
		c.optional = nullable
		if c.kind == "DECIMAL" && isNumeric(found, i) {
			c.kind = "NUMERIC"
		}
		precision, scale, _ := types.ColumnTypePrecisionScale(i)
		switch c.kind {
		case "MONEY":
			precision, scale = 19, 4
		case "SMALLMONEY":
			precision, scale = 10, 4
		}
		sqlserverTyped(c, int(precision), int(scale), of.c)
	}
	return out, nil
}

// sqlserverTyped sets what a column of the type c.kind becomes.
func sqlserverTyped(c *sqlColumn, precision, scale int, conf *Config) {
	switch c.kind {
	case "BIT":
		c.is(data.Int8)
		c.read = func(_ *maker, v driver.Value) (data.Value, error) {
			if v == true {
				return data.OfInt8(1), nil
			}
			return data.OfInt8(0), nil
		}
	case "TINYINT", "SMALLINT":
		c.integer(data.Int16)
	case "INT":
		c.integer(data.Int32)
	case "BIGINT":
		c.integer(data.Int64)
	case "REAL":
		c.is(data.Float32)
		c.read = func(_ *maker, v driver.Value) (data.Value, error) { return data.OfFloat32(float32(realOf(v))), nil }
	case "FLOAT":
		c.is(data.Float64)
		c.read = readDouble
	case "DECIMAL", "MONEY", "SMALLMONEY":
		c.decimal(conf, precision, scale)
		c.digits(scale)
	case "NUMERIC":
		c.numeric(conf, precision, scale)
		c.digits(scale)
	case "CHAR", "VARCHAR", "TEXT", "NCHAR", "NVARCHAR", "NTEXT", "XML":
		c.text()
	case "UNIQUEIDENTIFIER":
		c.is(data.String)
		c.read = func(m *maker, v driver.Value) (data.Value, error) { return m.Text(guid(textOf(v))), nil }
	case "DATE":
		c.date()
		c.instant = sqlserverInstant
		c.read = func(m *maker, v driver.Value) (data.Value, error) {
			t, _ := v.(time.Time)
			return data.OfDate(m.day(t.Year(), int(t.Month()), t.Day()) * daySeconds * 1000), nil
		}
	case "TIME":
		c.time()
		c.read = func(m *maker, v driver.Value) (data.Value, error) {
			t, _ := v.(time.Time)
			return data.OfDate(m.clock.time(int64(t.Hour()*3600+t.Minute()*60+t.Second())*1000 + int64(t.Nanosecond()/1e6))), nil
		}
	case "DATETIMEOFFSET":
		if !conf.Confluent {
			return
		}
		fallthrough
	case "DATETIME", "SMALLDATETIME", "DATETIME2":
		c.timestamp(conf.Granularity)
		c.instant = sqlserverInstant
		if c.kind == "DATETIMEOFFSET" {
			c.instant = func(_ *clock, v driver.Value) (instant, error) {
				t, _ := v.(time.Time)
				return instant{t.Unix(), int64(t.Nanosecond())}, nil
			}
		}
		at := c.instant
		c.read = func(m *maker, v driver.Value) (data.Value, error) {
			i, err := at(m.clock, v)
			if err != nil {
				return data.Null, err
			}
			return m.stamp(m, i)
		}
	case "SQL_VARIANT", "GEOMETRY", "GEOGRAPHY":
	default: // BINARY, VARBINARY, IMAGE and types of users
		c.bytes()
	}
}

// sqlserverInstant reads what the driver takes for a time in UTC.
func sqlserverInstant(c *clock, v driver.Value) (instant, error) {
	t, ok := v.(time.Time)
	if !ok {
		return instant{}, errNoTimestamp
	}
	return c.instant(instant{t.Unix(), int64(t.Nanosecond())}), nil
}

// guid writes 16 bytes, of which the server turns the first three groups round.
func guid(b []byte) []byte {
	if len(b) != 16 {
		return b
	}
	turned := [16]byte{b[3], b[2], b[1], b[0], b[5], b[4], b[7], b[6]}
	copy(turned[8:], b[8:])
	text := strings.ToUpper(hex.EncodeToString(turned[:]))
	return []byte(text[:8] + "-" + text[8:12] + "-" + text[12:16] + "-" + text[16:20] + "-" + text[20:])
}
