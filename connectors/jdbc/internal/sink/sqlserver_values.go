package sink

import (
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/golang-sql/civil"
	mssql "github.com/microsoft/go-mssqldb"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/charset"
)

// sqlServerParameter is how the values of a field travel to a column. A single row and a bulk copy
// use the same type, so that the server converts both alike.
type sqlServerParameter struct {
	typ       string
	collation string // of the column, if both are text
	binary    bool   // the column is
	bind      binder
}

const sqlServerText = "nvarchar(max)"

// typed wraps a bound value so that the driver declares it with the parameter's type.
func (p sqlServerParameter) typed(v any) any {
	t, isTime := v.(time.Time)
	switch {
	case v == nil && p.binary: // a null of text converts to every other type
		return []byte(nil)
	case v == nil:
		return sql.NullString{}
	case !isTime, p.typ == "datetimeoffset":
		return v
	case p.typ == "date":
		return civil.DateOf(t)
	case p.typ == "time":
		return civil.TimeOf(t)
	case p.typ == "datetime":
		return mssql.DateTime1(t)
	}
	return civil.DateTimeOf(t)
}

func (s *sqlServer) parameter(col *column, target *tableColumn) (sqlServerParameter, error) {
	if target == nil { // the server will report that
		target = &tableColumn{}
	}
	p := sqlServerParameter{binary: slices.Contains([]string{"binary", "varbinary", "image"}, target.base)}
	switch kind := col.kind; {
	case col.time() != data.NotLogical:
		p.typ, p.bind = s.timeBinder(col, target.base)
	case kind == data.KindBoolean:
		p.typ, p.bind = "bit", func(v data.Value) (any, error) { return v.Bool(), nil }
	case kind == data.KindInt8, kind == data.KindInt16, kind == data.KindInt32, kind == data.KindInt64:
		p.typ, p.bind = "bigint", func(v data.Value) (any, error) { return v.Int(), nil }
	case kind == data.KindFloat32:
		p.typ, p.bind = "real", func(v data.Value) (any, error) { return float32(v.Float()), sqlServerFinite(v) }
	case kind == data.KindFloat64:
		p.typ, p.bind = "float", func(v data.Value) (any, error) { return v.Float(), sqlServerFinite(v) }
	case kind == data.KindDecimal:
		p.typ, p.collation, p.bind = sqlServerText, target.collation, sqlServerDecimal(target)
	case kind == data.KindString:
		p.typ, p.collation, p.bind = sqlServerText, target.collation, sqlServerString(target)
	case kind == data.KindBytes:
		p.typ, p.bind = "varbinary(max)", func(v data.Value) (any, error) { return v.Bytes(), nil }
	default:
		return p, s.c.nestedProblem(col, unfit)
	}
	return p, nil
}

func sqlServerFinite(v data.Value) error {
	if f := v.Float(); math.IsNaN(f) || math.IsInf(f, 0) {
		return errors.New("SQL Server has no NaN and no infinity")
	}
	return nil
}

// sqlServerDecimal sends digits as text, which has no limit on precision or scale. The server converts
// no text with a decimal point to an integer, so numeric columns get no trailing zeros.
func sqlServerDecimal(target *tableColumn) binder {
	toText := strings.HasSuffix(target.base, "char") || strings.HasSuffix(target.base, "text")
	return func(v data.Value) (any, error) {
		text := v.Decimal().PlainString()
		if !toText && strings.Contains(text, ".") {
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
		return text, nil
	}
}

// sqlServerString refuses text that the column's code page lacks: the server would store question
// marks or similar letters without an error.
func sqlServerString(target *tableColumn) binder {
	number := strconv.Itoa(target.codePage)
	page, limited := charset.Of("windows-" + number)
	if !limited {
		page, limited = charset.Of("cp" + number)
	}
	return func(v data.Value) (any, error) {
		text := v.Str()
		if limited && utf8.RuneCountInString(text) != len(text) && page.Decode(page.Append(nil, text)) != text {
			return nil, fmt.Errorf("the text has characters that the code page %s of this %s column lacks; "+
				"change the column to nvarchar", number, target.base)
		}
		return text, nil
	}
}

// timeBinder returns the type in which a date, time or timestamp goes to a column, and its binder.
func (s *sqlServer) timeBinder(col *column, target string) (string, binder) {
	k, logical := newClock(s.c).reading(col), col.time()
	typ, firstYear := "datetime2", 1
	switch {
	case target == "datetime": // as a key it does not equal the datetime2 from which it was rounded
		typ, firstYear = target, 1753
	case target == "datetimeoffset" && logical == data.LogicalTimestamp:
		typ, k = target, k.universal()
	case logical == data.LogicalDate:
		typ = "date"
	case logical == data.LogicalTime && !strings.Contains(target, "datetime"):
		typ = "time"
	}
	timeDay := int64(0)
	if s.c.Server.Values.TimeOn1900 {
		timeDay = time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC).Unix() / 86400
	}
	return typ, func(v data.Value) (any, error) {
		day, nanos, err := k.of(col, v)
		if err == nil {
			day, err = k.proleptic(day)
		}
		switch logical {
		case data.LogicalDate:
			nanos = 0
		case data.LogicalTime:
			day = timeDay
		}
		t := time.Unix(day*86400, nanos).UTC()                       // the driver writes what this clock shows
		if err == nil && (t.Year() < firstYear || t.Year() > 9999) { // the driver would send the nearest limit
			err = fmt.Errorf("the date is outside the years %d to 9999 of SQL Server's %s", firstYear, typ)
		}
		return t, err
	}
}
