package source

import (
	"cmp"
	"context"
	"database/sql/driver"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/golang-sql/civil"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
)

// sqlserverStamp is the type of a reader's timestamp. The bounds of a statement must have that type.
// A datetime counts in steps of 1/300 s, so the value that is read as .003 is later than a datetime2 of
// .003, and .007 is earlier. A datetimeoffset takes a bound without an offset for UTC.
//
// The zero value is a datetime2 with all its digits.
type sqlserverStamp struct {
	kind string
	step time.Duration
}

const (
	datetimeKind = "DATETIME"
	offsetKind   = "DATETIMEOFFSET"
)

// learnStamp finds the type of a reader's timestamp among the columns of a result.
func (d *sqlserver) learnStamp(of *reader, types sqlserverTypes) error {
	var s sqlserverStamp
	var kinds []string
	for i, name := range types.Columns() {
		if !slices.ContainsFunc(of.timestamps, func(stamp string) bool { return strings.EqualFold(stamp, name) }) {
			continue
		}
		kind, step := types.ColumnTypeDatabaseTypeName(i), time.Nanosecond
		switch _, scale, _ := types.ColumnTypePrecisionScale(i); kind {
		case "SMALLDATETIME":
			step = time.Minute
		case datetimeKind:
			step = time.Millisecond
		case "DATETIME2", offsetKind:
			step = time.Duration(math.Pow10(9 - int(scale)))
		}
		if kinds = append(kinds, kind); s.step == 0 || step < s.step {
			s.step = step
		}
		if s.kind != datetimeKind && s.kind != offsetKind {
			s.kind = kind
		}
	}
	// COALESCE converts all columns to the finest type, and then the server compares other values than are read.
	has := func(kind string) bool { return slices.Contains(kinds, kind) }
	if has(datetimeKind) && (has("DATETIME2") || has(offsetKind)) ||
		has(offsetKind) && (has("DATETIME2") || has("SMALLDATETIME")) && !of.maker.clock.utc {
		return connectors.ConfigError("timestamp.column.name: the columns %s of %s have different types (%s), so rows "+
			"would be lost or repeated. Give them one type, such as datetime2",
			strings.Join(of.timestamps, ", "), of.what, strings.ToLower(strings.Join(kinds, ", ")))
	}
	d.stamps[of] = s
	return nil
}

// bound returns the latest value of the type that is not after an instant. Rounding down also keeps the
// upper bound before any timestamp that a row can still get.
func (s sqlserverStamp) bound(c *clock, i instant) driver.Value {
	if s.kind == offsetKind {
		return time.Unix(i.sec, i.nsec).UTC().Truncate(s.step)
	}
	year, month, day, second, _ := c.shown(i)
	t := time.Date(year, time.Month(month), day, 0, 0, int(second), int(i.nsec), time.UTC).Truncate(s.step)
	if s.kind == datetimeKind {
		beyond := [...]time.Duration{0, 1, 2, 0, 1, 2, 3, 0, 1, 2} // its milliseconds end in 0, 3 or 7
		t = t.Add(-beyond[t.Nanosecond()/1e6%10] * time.Millisecond)
		if first := time.Date(1753, 1, 1, 0, 0, 0, 0, time.UTC); t.Before(first) {
			t = first
		}
	}
	return civil.DateTimeOf(t)
}

// cast has the server convert the bounds in a statement to datetime, if that is the timestamp's type.
func (s sqlserverStamp) cast(text string, args []any) string {
	if s.kind != datetimeKind {
		return text
	}
	tokens := scanSQL(database.SQLServer, text)
	for i, t := range tokens {
		if t.kind != parameterToken {
			continue
		}
		if n, err := strconv.Atoi(strings.TrimLeft(t.text, "@pP")); err == nil && n >= 1 && n <= len(args) {
			if _, isBound := args[n-1].(instant); isBound {
				tokens[i].text = " CAST(" + t.text + " AS datetime)"
			}
		}
	}
	return joinTokens(tokens)
}

// nowFor reads the server's clock as a reader's timestamp column would record it. The first call finds that
// column's type by running the reader's statement for an empty range, which also works for a query.
func (d *sqlserver) nowFor(ctx context.Context, l *sqlLink, r *reader) (instant, error) {
	if _, known := d.stamps[r]; !known {
		at := position{r.position.id, instant{}}
		if _, err := l.query(ctx, r, r.statement(r.c), at.arguments(r.selection.mode, at.stamp)); err != nil {
			return instant{}, err
		}
		types, err := sqlserverTypesOf(l.open.found)
		if err == nil {
			err = d.learnStamp(r, types)
		}
		if err = cmp.Or(l.use(l.open.close), err); err != nil {
			return instant{}, err
		}
	}
	if d.stamp = d.stamps[r]; d.stamp.kind != offsetKind {
		r.startsNow = false
		return d.clock(ctx, l, r.maker.clock)
	}
	var now time.Time
	if err := l.conn.QueryRowContext(ctx, "SELECT SYSDATETIMEOFFSET()").Scan(&now); err != nil {
		return instant{}, err
	}
	if r.startsNow { // that position is the server's local time, read as a time in db.timezone
		_, server := now.Zone()
		r.position.stamp.sec += r.maker.clock.zone.Offset(r.position.stamp.sec) - int64(server)
		r.startsNow, r.ends.origin = false, r.position
	}
	return instant{now.Unix(), int64(now.Nanosecond())}, nil
}
