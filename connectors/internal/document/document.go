// Package document reads and builds BSON, and converts it to and from JSON as MongoDB's Java driver does. It does not
// import the Go driver, whose JSON forms differ and which builds without the MongoDB connectors lack.
//
// Documents are immutable. Names and values refer to the bytes of their document.
package document

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"strings"

	"github.com/troupeio/troupe/codec/data"
)

// MaxDepth limits the nesting of parsed documents. A server stores at most 180 levels, and parses 200.
const MaxDepth = 190

// ErrTooDeep is the error of a document that exceeds [MaxDepth].
var ErrTooDeep = fmt.Errorf("the document has more than %d levels", MaxDepth)

// Type is the type byte of a BSON element.
type Type byte

// The types. Missing is the type of a field that a document lacks.
const (
	Missing Type = iota
	Double
	String
	Object
	Array
	Binary
	Undefined
	ObjectID
	Bool
	Date
	Null
	Regex
	Pointer
	Code
	Symbol
	ScopedCode
	Int32
	Timestamp
	Int64
	Decimal
	MaxKey Type = 0x7f
	MinKey Type = 0xff
)

// Subtypes of [Binary].
const (
	oldBinary = 2 // repeats its length
	OldUUID   = 3
	UUID      = 4
)

var le = binary.LittleEndian

// Doc is a well-formed BSON document or array: it comes from a server, this package or [Check]. nil has no fields.
type Doc []byte

// Value is the value of an element. Its accessors return the zero value for other types.
type Value struct {
	Type Type
	Data []byte
}

// size returns the length of the value at the start of b, or -1.
func size(t Type, b []byte) int {
	switch t {
	case Undefined, Null, MinKey, MaxKey:
		return 0
	case Bool:
		return 1
	case Int32:
		return 4
	case Double, Date, Timestamp, Int64:
		return 8
	case ObjectID:
		return 12
	case Decimal:
		return 16
	case Regex:
		pattern := bytes.IndexByte(b, 0) + 1
		if options := bytes.IndexByte(b[pattern:], 0); options >= 0 {
			return pattern + options + 1
		}
		return -1
	}
	if len(b) < 4 {
		return -1
	}
	switch n := int(le.Uint32(b)); t {
	case Object, Array, ScopedCode:
		return n
	case String, Code, Symbol:
		return 4 + n
	case Binary:
		return 5 + n
	case Pointer:
		return 16 + n
	}
	return -1
}

// cut splits off the first of some elements. The value is missing if that element is malformed.
func cut(elements []byte) (name string, v Value, rest []byte) {
	t, end := Type(elements[0]), bytes.IndexByte(elements, 0)
	rest = elements[end+1:]
	n := size(t, rest)
	if end < 1 || n < 0 || n > len(rest) {
		return "", Value{}, nil
	}
	return text(elements[1:end]), Value{t, rest[:n:n]}, rest[n:]
}

// text returns b as a string without copying it.
func text(b []byte) string { return data.OfText(b).Str() }

func (d Doc) elements() []byte {
	if d.Empty() {
		return nil
	}
	return d[4 : len(d)-1]
}

// Empty reports whether d has no fields.
func (d Doc) Empty() bool { return len(d) <= 5 }

// All returns the fields in their order.
func (d Doc) All() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		for elements := d.elements(); len(elements) > 0; {
			name, v, rest := cut(elements)
			if elements = rest; !yield(name, v) {
				return
			}
		}
	}
}

// First returns the first field.
func (d Doc) First() (name string, v Value) {
	if !d.Empty() {
		name, v, _ = cut(d.elements())
	}
	return name, v
}

// Get returns a field.
func (d Doc) Get(name string) Value {
	for n, v := range d.All() {
		if n == name {
			return v
		}
	}
	return Value{}
}

// Lookup returns the field at a path with dots. A field whose name is the whole path has precedence.
func (d Doc) Lookup(path string) Value {
	v := d.Get(path)
	if first, rest, ok := strings.Cut(path, "."); ok && v.Type == Missing {
		return d.Get(first).Doc().Lookup(rest)
	}
	return v
}

// Value returns d as an embedded document.
func (d Doc) Value() Value { return Value{Object, d} }

// Doc returns an embedded document.
func (v Value) Doc() Doc {
	if v.Type != Object {
		return nil
	}
	return v.Data
}

// Elems returns an array.
func (v Value) Elems() Doc {
	if v.Type != Array {
		return nil
	}
	return v.Data
}

// Children returns an embedded document or an array.
func (v Value) Children() Doc {
	if v.Type == Array {
		return v.Data
	}
	return v.Doc()
}

// Str returns a string, a symbol or code.
func (v Value) Str() string {
	if v.Type != String && v.Type != Symbol && v.Type != Code {
		return ""
	}
	return text(v.Data[4 : len(v.Data)-1])
}

// Int returns an integer, a date's milliseconds, or a timestamp with its seconds in the upper half.
func (v Value) Int() int64 {
	switch v.Type {
	case Int32:
		return int64(int32(le.Uint32(v.Data)))
	case Int64, Date, Timestamp:
		return int64(le.Uint64(v.Data))
	}
	return 0
}

// Millis is [Value.Int], except that it converts a timestamp to milliseconds.
func (v Value) Millis() int64 {
	if v.Type == Timestamp {
		return int64(le.Uint32(v.Data[4:])) * 1000
	}
	return v.Int()
}

// Float returns a double.
func (v Value) Float() float64 {
	if v.Type != Double {
		return 0
	}
	return math.Float64frombits(le.Uint64(v.Data))
}

// Bool returns a boolean.
func (v Value) Bool() bool { return v.Type == Bool && v.Data[0] != 0 }

// Binary returns binary data.
func (v Value) Binary() (subtype byte, b []byte) {
	if v.Type != Binary {
		return 0, nil
	}
	if subtype, b = v.Data[4], v.Data[5:]; subtype == oldBinary && len(b) >= 4 {
		b = b[4:]
	}
	return subtype, b
}

// Regex returns a regular expression.
func (v Value) Regex() (pattern, options string) {
	if v.Type == Regex {
		pattern, options, _ = strings.Cut(text(v.Data[:len(v.Data)-1]), "\x00")
	}
	return pattern, options
}

// scoped returns the parts of a [ScopedCode].
func (v Value) scoped() (code Value, scope Doc) {
	n := 4 + size(Code, v.Data[4:])
	return Value{Code, v.Data[4:n]}, v.Data[n:]
}

var errMalformed = errors.New("the bytes are not a BSON document")

// Check returns b if it is a well-formed document.
func Check(b []byte) (Doc, error) {
	if err := check(Value{Object, b}, 1); err != nil {
		return nil, err
	}
	return b, nil
}

func check(v Value, depth int) error {
	b := v.Data
	switch v.Type {
	case Missing:
		return errMalformed
	case Pointer:
		return check(Value{String, b[:len(b)-12]}, depth)
	case ScopedCode:
		if len(b) < 14 || size(Code, b[4:]) > len(b)-4 {
			return errMalformed
		}
		code, scope := v.scoped()
		return errors.Join(check(code, depth), check(scope.Value(), depth))
	case String, Code, Symbol, Object, Array:
		if len(b) < 5 || size(v.Type, b) != len(b) || b[len(b)-1] != 0 {
			return errMalformed
		}
	}
	if v.Type != Object && v.Type != Array {
		return nil
	}
	if depth > MaxDepth {
		return ErrTooDeep
	}
	for _, field := range Doc(b).All() {
		if err := check(field, depth+1); err != nil {
			return err
		}
	}
	return nil
}
