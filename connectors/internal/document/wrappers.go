package document

import (
	"encoding/base64"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The functions of this file return a missing value for invalid input.

// unwrap returns the value that an object such as {"$oid": "..."} stands for, or else the object.
func unwrap(d Doc) Value {
	name, v, rest := cut(d.elements())
	if len(rest) > 0 {
		if _, _, more := cut(rest); len(more) == 0 {
			if pair, ok := unwrapPair(d); ok {
				return pair
			}
		}
	}
	result, ok := unwrapField(name, v)
	switch {
	case !ok:
		return d.Value()
	case len(rest) > 0:
		return Value{}
	}
	return result
}

func unwrapPair(d Doc) (_ Value, ok bool) {
	if content, subtype := d.Get("$binary"), d.Get("$type"); content.Type == String && subtype.Type != Missing {
		return binaryFrom(subtype, content, base64.StdEncoding.DecodeString), true
	}
	if pattern, options := d.Get("$regex"), d.Get("$options"); pattern.Type == String && options.Type == String {
		return regexOf(pattern, options), true
	}
	code, scope := d.Get("$code"), d.Get("$scope")
	length := le.AppendUint32(nil, uint32(4+len(code.Data)+len(scope.Data)))
	return Value{ScopedCode, slices.Concat(length, code.Data, scope.Data)}, code.Type == String && scope.Type == Object
}

func unwrapField(name string, v Value) (_ Value, ok bool) {
	switch inner := v.Doc(); name {
	case "$oid":
		return objectIDOf(v), true
	case "$numberInt":
		return numberOf(Int32, v), true
	case "$numberLong":
		return numberOf(Int64, v), true
	case "$numberDouble":
		return numberOf(Double, v), true
	case "$numberDecimal":
		return numberOf(Decimal, v), true
	case "$date":
		return dateOf(v), true
	case "$uuid":
		return ParseUUID(v.Str()), true
	case "$binary":
		return binaryFrom(inner.Get("subType"), inner.Get("base64"), base64.StdEncoding.DecodeString), inner != nil
	case "$regularExpression":
		return regexOf(inner.Get("pattern"), inner.Get("options")), true
	case "$timestamp":
		return timestampOf(inner.Get("t"), inner.Get("i")), true
	case "$dbPointer":
		ref, id := inner.Get("$ref"), inner.Get("$id")
		return valid(ref.Type == String && id.Type == ObjectID, Value{Pointer, slices.Concat(ref.Data, id.Data)}), true
	case "$symbol":
		return valid(v.Type == String, Value{Symbol, v.Data}), true
	case "$code":
		return valid(v.Type == String, Value{Code, v.Data}), true
	case "$minKey":
		return valid(v.Int() == 1, Value{Type: MinKey}), true
	case "$maxKey":
		return valid(v.Int() == 1, Value{Type: MaxKey}), true
	case "$undefined":
		return valid(v.Bool(), Value{Type: Undefined}), true
	}
	return Value{}, false
}

// shellValue returns the value of a keyword, or of a constructor with the arguments a and b.
func shellValue(word string, a, b Value) Value {
	switch word {
	case "true", "false":
		return ValueOf(word == "true")
	case "null":
		return Value{Type: Null}
	case "undefined":
		return Value{Type: Undefined}
	case "MinKey":
		return Value{Type: MinKey}
	case "MaxKey":
		return Value{Type: MaxKey}
	case "NaN", "Infinity":
		return numberOf(Double, ValueOf(word))
	case "NumberInt":
		return numberOf(Int32, a)
	case "NumberLong":
		return numberOf(Int64, a)
	case "NumberDecimal":
		return numberOf(Decimal, a)
	case "ObjectId":
		return objectIDOf(a)
	case "Date", "ISODate":
		if a.Type == Missing {
			return Long(Date, time.Now().UnixMilli())
		}
		return dateOf(a)
	case "Timestamp":
		return timestampOf(a, b)
	case "RegExp":
		return regexOf(a, b)
	case "UUID":
		return ParseUUID(a.Str())
	case "BinData":
		return binaryFrom(a, b, base64.StdEncoding.DecodeString)
	case "HexData":
		return binaryFrom(a, b, hex.DecodeString)
	}
	return Value{}
}

func valid(ok bool, v Value) Value {
	if !ok {
		return Value{}
	}
	return v
}

func (v Value) isInteger() bool { return v.Type == Int32 || v.Type == Int64 }

// javaNaN has the bits of Double.NaN, which differ from Go's.
const javaNaN = 0x7ff8 << 48

func numberOf(t Type, v Value) Value {
	s := v.Str()
	if v.isInteger() || v.Type == Double {
		s = string(Relaxed.Append(nil, v))
	}
	switch t {
	case Int32:
		n, err := strconv.ParseInt(s, 10, 32)
		return valid(err == nil, ValueOf(int(n)))
	case Int64:
		n, err := strconv.ParseInt(s, 10, 64)
		return valid(err == nil, Long(Int64, n))
	case Double:
		x, err := strconv.ParseFloat(s, 64)
		if math.IsNaN(x) {
			return Long(Double, javaNaN)
		}
		return valid(err == nil, ValueOf(x))
	}
	return parseDecimal(s)
}

func objectIDOf(v Value) Value {
	id, err := hex.DecodeString(v.Str())
	return valid(err == nil && len(id) == 12, Value{ObjectID, id})
}

// ParseUUID reads a UUID with or without hyphens. It returns a missing value for other text.
func ParseUUID(s string) Value {
	id, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	return valid(err == nil && len(id) == 16, BinaryOf(UUID, id))
}

func dateOf(v Value) Value {
	if v.isInteger() {
		return Long(Date, v.Int())
	}
	for _, layout := range []string{time.RFC3339, time.DateOnly, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z07"} {
		if t, err := time.Parse(layout, v.Str()); err == nil {
			return Long(Date, t.UnixMilli())
		}
	}
	return Value{}
}

func timestampOf(seconds, increment Value) Value {
	return valid(seconds.isInteger() && increment.isInteger(),
		Long(Timestamp, seconds.Int()<<32|increment.Int()&math.MaxUint32))
}

func regexOf(pattern, options Value) Value {
	sorted := []rune(options.Str())
	slices.Sort(sorted)
	s := pattern.Str() + "\x00" + string(sorted) + "\x00"
	return valid(pattern.Type == String && strings.Count(s, "\x00") == 2, Value{Regex, []byte(s)})
}

func binaryFrom(subtype, content Value, decode func(string) ([]byte, error)) Value {
	n, subtypeErr := strconv.ParseUint(subtype.Str(), 16, 8)
	if subtype.Type == Int32 {
		n, subtypeErr = uint64(subtype.Int()), nil
	}
	b, err := decode(content.Str())
	return valid(content.Type == String && err == nil && subtypeErr == nil, BinaryOf(byte(n), b))
}
