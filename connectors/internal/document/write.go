package document

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/javatext"
)

// Form is a JSON form of BSON: one of the first four constants, optionally combined with [Compact].
type Form uint8

// The forms. Strict and Extended keep every type.
const (
	Strict Form = iota
	Relaxed
	Extended
	Simplified

	// Compact omits the space after commas.
	Compact Form = 4
)

// lastISODate is the end of the year 9999, in milliseconds.
const lastISODate = 253402300799999

func (f Form) is(base Form) bool { return f&^Compact == base }

// Text returns the JSON of a document.
func (f Form) Text(d Doc) string { return text(f.Append(nil, d.Value())) }

// Append appends the JSON of a value.
func (f Form) Append(b []byte, v Value) []byte {
	switch v.Type {
	case Object, Array:
		return f.appendFields(b, v)
	case String:
		return appendQuoted(b, v.Str())
	case Bool:
		return strconv.AppendBool(b, v.Bool())
	case Null, Missing:
		return append(b, "null"...)
	case Int32, Int64, Double:
		return f.appendNumber(b, v)
	case Date:
		return f.appendDate(b, v.Int())
	case ObjectID:
		return f.close(append(hex.AppendEncode(append(f.open(b, "$oid"), '"'), v.Data), '"'))
	case Decimal:
		return f.close(appendQuoted(f.open(b, "$numberDecimal"), v.DecimalText()))
	case Symbol:
		return f.close(appendQuoted(f.open(b, "$symbol"), v.Str()))
	case Binary:
		return f.appendBinary(b, v)
	case Timestamp:
		b = strconv.AppendUint(append(b, `{"$timestamp": {"t": `...), uint64(le.Uint32(v.Data[4:])), 10)
		return append(strconv.AppendUint(append(f.comma(b), `"i": `...), uint64(le.Uint32(v.Data)), 10), "}}"...)
	case MinKey:
		return append(b, `{"$minKey": 1}`...)
	case MaxKey:
		return append(b, `{"$maxKey": 1}`...)
	}
	return f.appendFields(b, f.wrapper(v).Value())
}

// wrapper returns the document that stands for a value of a rare type.
func (f Form) wrapper(v Value) Doc {
	switch v.Type {
	case Regex:
		pattern, options := v.Regex()
		if f.is(Strict) {
			return Of("$regex", pattern, "$options", options)
		}
		return Of("$regularExpression", Of("pattern", pattern, "options", options))
	case Code:
		return Of("$code", v.Str())
	case ScopedCode:
		code, scope := v.scoped()
		return Of("$code", code.Str(), "$scope", scope)
	case Pointer:
		n := len(v.Data) - 12
		reference := Of("$ref", Value{String, v.Data[:n]}, "$id", Value{ObjectID, v.Data[n:]})
		if f.is(Extended) {
			return Of("$dbPointer", reference)
		}
		return reference
	}
	return Of("$undefined", true)
}

// open starts a wrapper that the simplified form omits.
func (f Form) open(b []byte, name string) []byte {
	if f.is(Simplified) {
		return b
	}
	return append(append(append(b, `{"`...), name...), `": `...)
}

func (f Form) close(b []byte) []byte {
	if f.is(Simplified) {
		return b
	}
	return append(b, '}')
}

func (f Form) comma(b []byte) []byte {
	if f&Compact != 0 {
		return append(b, ',')
	}
	return append(b, ", "...)
}

func (f Form) appendFields(b []byte, v Value) []byte {
	brackets := "{}"
	if v.Type == Array {
		brackets = "[]"
	}
	b = append(b, brackets[0])
	for elements := Doc(v.Data).elements(); len(elements) > 0; {
		name, field, rest := cut(elements)
		if v.Type == Object {
			b = append(appendQuoted(b, name), ": "...)
		}
		if b, elements = f.Append(b, field), rest; len(rest) > 0 {
			b = f.comma(b)
		}
	}
	return append(b, brackets[1])
}

func (f Form) appendNumber(b []byte, v Value) []byte {
	var wrapper string
	switch x := v.Float(); {
	case v.Type == Int32 && f.is(Extended):
		wrapper = `{"$numberInt": "`
	case v.Type == Int64 && (f.is(Extended) || f.is(Strict)):
		wrapper = `{"$numberLong": "`
	case v.Type == Double && (f.is(Extended) || !f.is(Strict) && (math.IsNaN(x) || math.IsInf(x, 0))):
		wrapper = `{"$numberDouble": "`
	}
	if b = append(b, wrapper...); v.Type == Double {
		b = javatext.AppendFloat64(b, v.Float())
	} else {
		b = strconv.AppendInt(b, v.Int(), 10)
	}
	if wrapper != "" {
		b = append(b, `"}`...)
	}
	return b
}

func (f Form) appendDate(b []byte, millis int64) []byte {
	switch b = f.open(b, "$date"); {
	case f.is(Strict):
		b = strconv.AppendInt(b, millis, 10)
	case f.is(Simplified), f.is(Relaxed) && millis >= 0 && millis <= lastISODate:
		if b = append(b, '"'); millis > lastISODate {
			b = append(b, '+')
		}
		b = append(time.UnixMilli(millis).UTC().AppendFormat(b, time.RFC3339Nano), '"')
	default:
		b = Extended.appendNumber(b, Long(Int64, millis))
	}
	return f.close(b)
}

func (f Form) appendBinary(b []byte, v Value) []byte {
	subtype, content := v.Binary()
	before, after := `{"$binary": {"base64": "`, `"subType": "%02X"}}`
	switch {
	case f.is(Simplified):
		return append(base64.StdEncoding.AppendEncode(append(b, '"'), content), '"')
	case f.is(Strict):
		before, after = `{"$binary": "`, `"$type": "%02X"}`
	}
	b = append(base64.StdEncoding.AppendEncode(append(b, before...), content), '"')
	return fmt.Appendf(f.comma(b), after, subtype)
}

// The characters that have a short escape, and their letters.
const shortEscaped, shortEscapes = "\"\\\b\f\n\r\t", `"\bfnrt`

// appendQuoted escapes by the Unicode category of each UTF-16 unit.
func appendQuoted(b []byte, s string) []byte {
	b = append(b, '"')
	start := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= ' ' && c < 0x7f && c != '"' && c != '\\' {
			i++
			continue
		}
		r, n := utf8.DecodeRuneInString(s[i:])
		b = append(b, s[start:i]...)
		i += n
		start = i
		switch short := strings.IndexByte(shortEscaped, c); {
		case short >= 0:
			b = append(b, '\\', shortEscapes[short])
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			b = appendUnit(appendUnit(b, high), low)
		case unicode.In(r, unicode.Ll, unicode.Lo, unicode.Lu, unicode.Lt, unicode.N, unicode.P, unicode.S, unicode.Zs):
			b = utf8.AppendRune(b, r)
		default:
			b = appendUnit(b, r)
		}
	}
	return append(append(b, s[start:]...), '"')
}

func appendUnit(b []byte, r rune) []byte {
	return hex.AppendEncode(append(b, `\u`...), []byte{byte(r >> 8), byte(r)})
}
