package binlog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// The types of MySQL's binary JSON. go-mysql's decoder is not used: the text must have the server's scalars and
// order of keys, and partial updates need the document's structure.
const (
	jsonSmallObject = iota
	jsonLargeObject
	jsonSmallArray
	jsonLargeArray
	jsonLiteral
	jsonInt16
	jsonUint16
	jsonInt32
	jsonUint32
	jsonInt64
	jsonUint64
	jsonDouble
	jsonString
	jsonOpaque = 15
)

const maxJSONDepth = 150 // the server allows 100

var errJSON = errors.New("the binary JSON value is invalid")

// jsonValue is a value in a binary document. data begins with the value, and may continue beyond it.
type jsonValue struct {
	kind byte
	data []byte
}

// jsonRoot returns the value of a document. The server reads an empty document as null.
func jsonRoot(document []byte) jsonValue {
	if len(document) == 0 {
		return jsonValue{jsonLiteral, []byte{0}}
	}
	return jsonValue{document[0], document[1:]}
}

// jsonContainer is an object or an array: a count and a size, the entries of the keys, and those of the values.
type jsonContainer struct {
	data   []byte
	count  uint64
	word   uint64 // the size of counts and offsets
	object bool
}

func (v jsonValue) container() (k jsonContainer, ok bool) {
	k.word, k.object = 2+2*uint64(v.kind&1), v.kind <= jsonLargeObject
	c := cursor{b: v.data}
	k.count = c.little(k.word)
	size := c.little(k.word)
	if c.short || size > uint64(len(v.data)) || k.valueEntry(k.count) > size {
		return k, false
	}
	k.data = v.data[:size]
	return k, true
}

// valueEntry returns the offset of the i-th value's entry.
func (k *jsonContainer) valueEntry(i uint64) uint64 {
	offset := 2*k.word + i*(1+k.word)
	if k.object {
		offset += k.count * (k.word + 2)
	}
	return offset
}

func (k *jsonContainer) key(i uint64) (key []byte, ok bool) {
	entry, c := cursor{b: k.data[2*k.word+i*(k.word+2):]}, cursor{b: k.data}
	c.take(entry.little(k.word))
	key = c.take(entry.little(2))
	return key, !c.short
}

func (k *jsonContainer) value(i uint64) jsonValue {
	entry, c := cursor{b: k.data[k.valueEntry(i):]}, cursor{b: k.data}
	kind := byte(entry.little(1))
	if jsonLiteral <= kind && kind <= jsonUint16 || k.word == 4 && (kind == jsonInt32 || kind == jsonUint32) {
		return jsonValue{kind, entry.take(k.word)} // the entry has the value in place of its offset
	}
	c.take(entry.little(k.word))
	return jsonValue{kind, c.b}
}

// jsonWriter writes binary values as the server prints them, but without blanks.
type jsonWriter struct {
	out []byte
	// budget is the number of input bytes that may still be read. Offsets that point to the same value many times
	// could otherwise expand a small document without bound.
	budget int64
	old    bool // see Rows.OldJSON
	typed  bool // see [column.TypedJSON]
}

func appendJSON(dst, document []byte, old bool) (_ []byte, typed bool, _ error) {
	w := jsonWriter{out: dst, budget: int64(len(document)), old: old}
	if !w.value(jsonRoot(document), 0) {
		return dst, false, errJSON
	}
	return w.out, w.typed, nil
}

func (w *jsonWriter) spend(n uint64) bool {
	w.budget -= int64(n)
	return w.budget >= 0
}

func (w *jsonWriter) value(v jsonValue, depth int) bool {
	c := cursor{b: v.data}
	switch v.kind {
	case jsonSmallObject, jsonLargeObject, jsonSmallArray, jsonLargeArray:
		k, ok := v.container()
		return ok && depth < maxJSONDepth && w.spend(k.valueEntry(k.count)) && w.container(&k, depth)
	case jsonLiteral:
		literal := c.little(1)
		if literal > 2 {
			return false
		}
		w.out = append(w.out, [...]string{"null", "true", "false"}[literal]...)
	case jsonInt16, jsonInt32, jsonInt64:
		size := uint64(2) << ((v.kind - jsonInt16) / 2)
		w.out = strconv.AppendInt(w.out, int64(c.little(size)<<(64-8*size))>>(64-8*size), 10)
	case jsonUint16, jsonUint32, jsonUint64:
		w.out = strconv.AppendUint(w.out, c.little(2<<((v.kind-jsonUint16)/2)), 10)
	case jsonDouble:
		f := math.Float64frombits(c.little(8))
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return false
		}
		if w.out = appendJSONDouble(w.out, f); w.old {
			w.out = bytes.TrimSuffix(w.out, []byte(".0"))
		}
	case jsonString:
		return w.text(c.counted()) && !c.short
	case jsonOpaque:
		columnType := byte(c.little(1))
		return w.opaque(columnType, c.counted()) && !c.short
	default:
		return false
	}
	return !c.short
}

// counted reads bytes whose number precedes them in groups of seven bits.
func (c *cursor) counted() []byte {
	n, size := binary.Uvarint(c.b)
	if size <= 0 {
		c.short = true
		return nil
	}
	c.take(uint64(size))
	return c.take(n)
}

func (w *jsonWriter) container(k *jsonContainer, depth int) bool {
	brackets := jsonBrackets(k.object)
	w.out = append(w.out, brackets[0])
	for i := range k.count {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if k.object {
			if key, ok := k.key(i); !ok || !w.text(key) {
				return false
			}
			w.out = append(w.out, ':')
		}
		if !w.value(k.value(i), depth+1) {
			return false
		}
	}
	w.out = append(w.out, brackets[1])
	return true
}

func jsonBrackets(object bool) string {
	if object {
		return "{}"
	}
	return "[]"
}

func (w *jsonWriter) text(s []byte) bool {
	if !w.spend(uint64(len(s))) {
		return false
	}
	w.out = append(w.out, '"')
	plain := 0
	for i, b := range s {
		if b >= ' ' && b != '"' && b != '\\' {
			continue
		}
		w.out, plain = append(w.out, s[plain:i]...), i+1
		if short := strings.IndexByte("\"\\\b\t\n\f\r", b); short >= 0 {
			w.out = append(w.out, '\\', `"\btnfr`[short])
		} else {
			w.out = fmt.Appendf(w.out, `\u%04x`, b)
		}
	}
	w.out = append(append(w.out, s[plain:]...), '"')
	return true
}

// opaque writes a value of an SQL type that JSON lacks.
func (w *jsonWriter) opaque(columnType byte, data []byte) bool {
	w.typed = w.typed || columnType != mysql.MYSQL_TYPE_NEWDECIMAL
	if columnType == mysql.MYSQL_TYPE_VAR_STRING && !w.old {
		return w.text(data)
	}
	if !w.spend(uint64(len(data))) {
		return false
	}
	c := cursor{b: data}
	if columnType == mysql.MYSQL_TYPE_NEWDECIMAL {
		var d decimalGroups
		precision, scale := uint8(c.little(1)), uint8(c.little(1))
		if !validDecimal(precision, scale) || !d.read(&c, precision, scale) {
			return false
		}
		w.out = d.appendText(w.out)
		return true
	}
	w.out = append(w.out, '"')
	switch columnType {
	case mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_TIMESTAMP:
		v := c.little(8)
		t := unpackDateTime(v >> 24)
		if w.out = fmt.Appendf(w.out, "%04d-%02d-%02d", t.Year, t.Month, t.Day); columnType != mysql.MYSQL_TYPE_DATE {
			w.out = appendClock(append(w.out, ' '), uint64(t.Hour), v)
		}
	case mysql.MYSQL_TYPE_TIME:
		v := c.little(8)
		if int64(v) < 0 {
			w.out, v = append(w.out, '-'), -v
		}
		w.out = appendClock(w.out, v>>36&0x3ff, v)
	default:
		const bytesPerLine = 57
		for w.out = fmt.Appendf(w.out, "base64:type%d:", columnType); len(data) > bytesPerLine; {
			w.out = append(base64.StdEncoding.AppendEncode(w.out, data[:bytesPerLine]), `\n`...)
			data = data[bytesPerLine:]
		}
		w.out = base64.StdEncoding.AppendEncode(w.out, data)
	}
	w.out = append(w.out, '"')
	return !c.short
}

// appendClock appends a time whose minutes, seconds and microseconds are the low 36 bits of packed.
func appendClock(dst []byte, hours, packed uint64) []byte {
	return fmt.Appendf(dst, "%02d:%02d:%02d.%06d", hours, packed>>30&63, packed>>24&63, packed&(1<<24-1))
}

// appendJSONDouble writes a number as the server does: with the fewest digits that identify it, and with an exponent
// only if it is tiny, or a whole number of more than 15 digits.
func appendJSONDouble(dst []byte, f float64) []byte {
	switch abs, whole := math.Abs(f), f == math.Trunc(f); {
	case whole && abs < 1e15:
		return strconv.AppendFloat(dst, f, 'f', 1, 64)
	case whole:
		dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
		plus := bytes.LastIndexByte(dst, '+')
		return append(dst[:plus], dst[plus+1:]...)
	case abs < 1e-15:
		return strconv.AppendFloat(dst, f, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, 64)
}
