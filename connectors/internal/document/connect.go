package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/javatext"
	"github.com/troupeio/troupe/internal/scalar"
)

// Encoder converts the keys and values of records to documents. It is not safe for concurrent use.
type Encoder struct {
	KeepNulls bool // a null stays null although its field has a default

	out      []byte
	lastSize int
}

// Encode converts a struct, a map, JSON text or BSON bytes. It returns nil for null.
func (e *Encoder) Encode(v data.Value) (Doc, error) {
	switch v.Kind() {
	case data.KindNull:
		return nil, nil
	case data.KindString:
		return Parse(v.Str())
	case data.KindBytes:
		return Check(v.Bytes())
	case data.KindStruct, data.KindMap:
		e.out = make([]byte, 0, min(e.lastSize, 4096)+32)
		_, err := e.value(v, 1)
		e.lastSize = len(e.out)
		return e.out, err
	}
	return nil, fmt.Errorf("a %s is not a document", v.Kind().JavaClass())
}

func (e *Encoder) value(v data.Value, depth int) (t Type, err error) {
	var encoded Value
	switch v.Kind() {
	case data.KindNull:
		return Null, nil
	case data.KindInt8, data.KindInt16, data.KindInt32:
		t, e.out = Int32, le.AppendUint32(e.out, uint32(v.Int()))
	case data.KindInt64:
		t, e.out = Int64, le.AppendUint64(e.out, uint64(v.Int()))
	case data.KindDate:
		t, e.out = Date, le.AppendUint64(e.out, uint64(v.Time().UnixMilli()))
	case data.KindFloat32, data.KindFloat64:
		t, e.out = Double, le.AppendUint64(e.out, math.Float64bits(v.Float()))
	case data.KindString:
		t, e.out = String, appendString(e.out, v.Str())
	case data.KindBoolean:
		t, encoded = Bool, ValueOf(v.Bool())
	case data.KindBytes:
		t, encoded = Binary, BinaryOf(0, v.Bytes())
	case data.KindDecimal:
		if t, encoded = Decimal, parseDecimal(v.Decimal().String()); encoded.Type == Missing {
			err = errors.New("the number does not fit the 34 digits of a Decimal128")
		}
	case data.KindArray:
		return Array, e.fields(len(v.Elems()), depth, func(i int) (string, data.Value) {
			return strconv.Itoa(i), v.Elems()[i]
		})
	case data.KindStruct:
		st := v.Struct()
		return Object, e.fields(len(st.Values()), depth, func(i int) (string, data.Value) {
			return st.Schema().Fields()[i].Name, *st.Ref(i, !e.KeepNulls)
		})
	case data.KindMap:
		return Object, e.entries(v.Map(), depth)
	}
	e.out = append(e.out, encoded.Data...)
	return t, err
}

// entries writes a map in the order of Java's HashMap, because the order of fields is a part of a compound _id.
func (e *Encoder) entries(m *data.MapValue, depth int) error {
	type slot struct{ bucket, index int }
	order, buckets := make([]slot, 0, 32), javatext.GrownBuckets(m.Len())
	for i := range m.Len() {
		if m.KeyAt(i).Kind() != data.KindString {
			return errors.New("a map has keys that are not strings")
		}
		h := javatext.HashCode(m.KeyAt(i).Str())
		order = append(order, slot{int(h^h>>16) & (buckets - 1), i})
	}
	slices.SortStableFunc(order, func(a, b slot) int { return cmp.Compare(a.bucket, b.bucket) })
	return e.fields(len(order), depth, func(i int) (string, data.Value) {
		return m.KeyAt(order[i].index).Str(), m.At(order[i].index)
	})
}

func (e *Encoder) fields(n, depth int, field func(int) (string, data.Value)) error {
	if depth > MaxDepth {
		return ErrTooDeep
	}
	start := len(e.out)
	e.out = append(e.out, 0, 0, 0, 0)
	for i := range n {
		name, v := field(i)
		if strings.IndexByte(name, 0) >= 0 {
			return errors.New("a field's name contains U+0000")
		}
		head := len(e.out)
		e.out = appendHead(e.out, Missing, name)
		t, err := e.value(v, depth+1)
		if err != nil && depth == 1 {
			return fmt.Errorf("field %.100q: %w", name, err)
		} else if err != nil {
			return err
		}
		e.out[head] = byte(t)
	}
	e.out = finish(e.out, start)
	return nil
}

// keptScratch is the largest buffer that [Texts] reuses, in bytes.
const keptScratch = 64 << 10

// Texts allocates the JSON strings of records in chunks. The zero value is ready. It is not safe for concurrent use.
type Texts struct {
	chunks   scalar.Chunks
	scratch  []byte
	replaced bool
}

// Of returns the JSON of a value.
func (t *Texts) Of(f Form, v Value) data.Value {
	b := f.Append(t.scratch[:0], v)
	t.replaced = t.replaced || bytes.Contains(b, []byte("\uFFFD")) && hasInvalidText(v)
	if cap(b) > keptScratch {
		return data.OfText(b)
	}
	t.scratch = b
	return t.chunks.Text(b)
}

// Replaced reports whether invalid UTF-8 became U+FFFD since the last call.
func (t *Texts) Replaced() (replaced bool) {
	replaced, t.replaced = t.replaced, false
	return replaced
}

func hasInvalidText(v Value) bool {
	for name, child := range v.Children().All() {
		if !utf8.ValidString(name) || hasInvalidText(child) {
			return true
		}
	}
	return !utf8.ValidString(v.Str())
}
