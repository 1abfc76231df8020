package sink

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/calendar"
)

// exactMySQLSession accepts every value that a source can hold, and changes none. In UTC no time is ambiguous.
const exactMySQLSession = "SET time_zone = '+00:00', " +
	"sql_mode = 'STRICT_ALL_TABLES,ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION'"

// adaptString lets a string stand for a value of the column's type.
func (c *Config) adaptString(col *column) {
	switch d, to := c.dialect(), col.to; {
	case d.textInput:
		col.parsed = true
	case d.packed && to.name == "bit":
		col.becomes(wholeNumber, fromBinaryDigits)
	case to.class == decimalClass, to.class == integerClass:
		col.becomes(wholeNumber, toDecimal)
	case to.numericAffinity:
		col.convert = toScalar(nil, to)
	}
}

// keepsTimeAsText reports whether an exact copy writes one of Debezium's times as a string. SQLite's other forms of
// a time have only milliseconds.
func (c *Config) keepsTimeAsText(col *column) bool {
	return col.schema.Name() != logical.TimePrefix+"Year" &&
		(col.to.class == textClass || c.dialect().dynamicTypes && col.to.time() != data.NotLogical)
}

// toTimeText writes a time as 2024-02-29 12:34:56.789, in UTC if it has a zone.
func toTimeText(s *data.Schema, read logical.TimeReader) converter {
	k, dateOnly := clock{gregorian: true}, strings.HasSuffix(s.Name(), "Date")
	return func(v data.Value) (data.Value, error) {
		m, err := read(v)
		if err != nil {
			if end, ok := errors.AsType[logical.Infinite](err); ok {
				return data.OfString(string(end)), nil
			}
			if text, ok := logical.InvalidDate(v); ok {
				return data.OfString(text), nil
			}
			return v, err
		}
		var b []byte
		day, nanos := k.show(m)
		if m.Date {
			year, month, dayOfMonth := k.date(day)
			if year < 0 {
				b, year = append(b, '-'), -year
			}
			if b = calendar.AppendDate(b, year, month, dayOfMonth); dateOnly {
				return data.OfText(b), nil
			}
			b = append(b, ' ')
		}
		b = k.appendTime(b, data.LogicalTime, 0, nanos, 9)
		return data.OfText(bytes.TrimSuffix(bytes.TrimRight(b, "0"), []byte("."))), nil
	}
}

var errInexact = errors.New("the column's type would cut, pad or round the value; change the type")

// refuseChanges refuses the values that the server would change without an error.
func (c *Config) refuseChanges(col *column) {
	changes := c.rounds(col)
	if changes == nil {
		changes = c.altersString(col)
	}
	if changes == nil {
		return
	}
	col.then(func(v data.Value) (data.Value, error) {
		if changes(v) {
			return v, errInexact
		}
		return v, nil
	})
}

// altersString returns a function that reports whether the column changes a string or bytes, or nil if it never does.
func (c *Config) altersString(col *column) func(data.Value) bool {
	switch to := col.to; {
	case c.dialect().dynamicTypes, col.form != nil:
	case col.kind == data.KindBytes && to.name == "binary":
		return func(v data.Value) bool { return len(v.Bytes()) < to.length }
	case col.kind != data.KindString:
	case to.class == textClass && to.length > 0: // servers drop excess spaces, and MySQL's CHAR drops all
		return func(v data.Value) bool {
			return strings.HasSuffix(v.Str(), " ") && (to.name == "char" || utf8.RuneCountInString(v.Str()) > to.length)
		}
	case to.class == floatClass:
		return func(v data.Value) bool { return roundsToFloat(v, to.single) }
	case to.class == jsonClass && c.dialect().floatJSON:
		return hasLongNumber
	case to.class == integerClass, to.class == textClass:
	case to.scale != anyScale:
		return func(v data.Value) bool { return longestFraction(v.Str()) > max(to.scale, 0) }
	case to.elem != nil && to.elem.scale != anyScale:
		return func(v data.Value) bool { return longestFraction(v.Str()) > max(to.elem.scale, 0) }
	}
	return nil
}

// longestFraction returns the most significant digits that follow any point in a string.
func longestFraction(s string) (n int) {
	for {
		_, rest, found := strings.Cut(s, ".")
		if !found {
			return n
		}
		s = strings.TrimLeft(rest, "0123456789")
		n = max(n, len(strings.TrimRight(rest[:len(rest)-len(s)], "0")))
	}
}

// hasLongNumber reports whether a JSON document has a number that neither an integer nor a float of 64 bits holds.
func hasLongNumber(v data.Value) bool {
	return anyLongFloat(v.Str(), func(number string) bool { return roundsToFloat(data.OfString(number), false) })
}

// anyLongFloat reports whether a JSON document has a matching float with an exponent or more than 15 characters.
func anyLongFloat(text string, matches func(number string) bool) bool {
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '-' || c-'0' <= 9):
			number := text[i : len(text)-len(strings.TrimLeft(text[i:], "0123456789.eE+-"))]
			if i += len(number) - 1; len(number) <= 15 && !strings.ContainsAny(number, "eE") {
				continue
			}
			_, signed := strconv.ParseInt(number, 10, 64)
			_, unsigned := strconv.ParseUint(number, 10, 64)
			if signed != nil && unsigned != nil && matches(number) {
				return true
			}
		}
	}
	return false
}
