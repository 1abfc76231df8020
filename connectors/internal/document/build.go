package document

import (
	"fmt"
	"math"
	"strconv"
)

// Builder builds one document. The zero value is ready. Names must not contain a zero byte.
type Builder struct{ buf []byte }

// NewBuilder returns a builder with capacity for size bytes.
func NewBuilder(size int) Builder { return Builder{make([]byte, 4, size+5)} }

// Add appends a field, unless its value is missing.
func (b *Builder) Add(name string, v Value) {
	if b.buf == nil {
		*b = NewBuilder(len(name) + len(v.Data) + 2)
	}
	if v.Type != Missing {
		b.buf = append(appendHead(b.buf, v.Type, name), v.Data...)
	}
}

// Doc ends the document.
func (b *Builder) Doc() Doc {
	if b.buf == nil {
		*b = NewBuilder(0)
	}
	return finish(b.buf, 0)
}

func appendHead(dst []byte, t Type, name string) []byte {
	return append(append(append(dst, byte(t)), name...), 0)
}

// finish ends the document whose length belongs at dst[start].
func finish(dst []byte, start int) []byte {
	dst = append(dst, 0)
	le.PutUint32(dst[start:], uint32(len(dst)-start))
	return dst
}

func appendString(dst []byte, s string) []byte {
	return append(append(le.AppendUint32(dst, uint32(len(s)+1)), s...), 0)
}

// Of builds a document from alternating names and values. The values are arguments of [ValueOf].
func Of(pairs ...any) Doc {
	var b Builder
	for i := 0; i < len(pairs); i += 2 {
		name, _ := pairs[i].(string)
		b.Add(name, ValueOf(pairs[i+1]))
	}
	return b.Doc()
}

// ValueOf converts a Value, Doc, string, bool, int (as int32) or float64. A nil Doc is missing.
func ValueOf(x any) Value {
	switch x := x.(type) {
	case Value:
		return x
	case Doc:
		if x == nil {
			return Value{}
		}
		return x.Value()
	case string:
		return Value{String, appendString(nil, x)}
	case bool:
		if x {
			return Value{Bool, []byte{1}}
		}
		return Value{Bool, []byte{0}}
	case int:
		return Value{Int32, le.AppendUint32(nil, uint32(x))}
	case float64:
		return Long(Double, int64(math.Float64bits(x)))
	}
	panic(fmt.Sprintf("document: %T has no BSON type", x))
}

// Long returns a value of a type that has 64 bits, such as [Date].
func Long(t Type, n int64) Value { return Value{t, le.AppendUint64(nil, uint64(n))} }

// ArrayOf builds an array from arguments of [ValueOf].
func ArrayOf[T any](elems ...T) Value {
	var b Builder
	for i, e := range elems {
		b.Add(strconv.Itoa(i), ValueOf(e))
	}
	return Value{Array, b.Doc()}
}

// BinaryOf returns binary data.
func BinaryOf(subtype byte, b []byte) Value {
	if subtype == oldBinary {
		b = append(le.AppendUint32(nil, uint32(len(b))), b...)
	}
	return Value{Binary, append(append(le.AppendUint32(nil, uint32(len(b))), subtype), b...)}
}

// Map returns a copy of d with the values that f returns. A missing value removes its field.
func (d Doc) Map(f func(name string, v Value) Value) Doc {
	b := NewBuilder(len(d))
	for name, v := range d.All() {
		b.Add(name, f(name, v))
	}
	return b.Doc()
}

// With returns a copy of d in which a field is replaced or appended. A missing value removes the field.
func (d Doc) With(name string, v Value) Doc {
	b := NewBuilder(len(d) + len(name) + len(v.Data))
	for n, old := range d.All() {
		if n == name {
			old, v = v, Value{}
		}
		b.Add(n, old)
	}
	b.Add(name, v)
	return b.Doc()
}

// MapDocs applies f to an embedded document, or to the documents in an array at any depth.
func (v Value) MapDocs(f func(Doc) Doc) Value {
	switch v.Type {
	case Object:
		v.Data = f(v.Data)
	case Array:
		v.Data = v.Elems().Map(func(_ string, e Value) Value { return e.MapDocs(f) })
	}
	return v
}
