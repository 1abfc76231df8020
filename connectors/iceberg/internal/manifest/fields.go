package manifest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// codec converts between a Go type and one Avro type.
type codec[T any] struct {
	avro   string // the schema
	encode func(dst []byte, v *T) []byte
	decode func(d datum, v *T) error
}

func integer[T ~int | ~int64](avro string) codec[T] {
	return codec[T]{`"` + avro + `"`,
		func(dst []byte, v *T) []byte { return binary.AppendVarint(dst, int64(*v)) },
		func(d datum, v *T) error { *v = T(d.N); return nil }}
}

func sequence[T string | []byte](avro string) codec[T] {
	return codec[T]{`"` + avro + `"`,
		func(dst []byte, v *T) []byte { return append(binary.AppendVarint(dst, int64(len(*v))), *v...) },
		func(d datum, v *T) error { *v = T(bytes.Clone(d.B)); return nil }}
}

func boolean() codec[bool] {
	return codec[bool]{`"boolean"`,
		func(dst []byte, v *bool) []byte {
			if *v {
				return append(dst, 1)
			}
			return append(dst, 0)
		},
		func(d datum, v *bool) error { *v = d.N != 0; return nil }}
}

// nullable returns a union with null, which is read as the zero value.
func nullable[T any](c codec[T], isNull func(*T) bool) codec[T] {
	return codec[T]{`["null",` + c.avro + `],"default":null`,
		func(dst []byte, v *T) []byte {
			if isNull(v) {
				return append(dst, meta.Absent)
			}
			return c.encode(append(dst, meta.Present), v)
		},
		func(d datum, v *T) error {
			if !d.Valid {
				return nil
			}
			return c.decode(d, v)
		}}
}

func pointer[T any](c codec[T]) codec[*T] {
	return nullable(codec[*T]{c.avro,
		func(dst []byte, v **T) []byte { return c.encode(dst, *v) },
		func(d datum, v **T) error { *v = new(T); return c.decode(d, *v) },
	}, func(v **T) bool { return *v == nil })
}

func optionalBytes() codec[[]byte] {
	return nullable(sequence[[]byte]("bytes"), func(b *[]byte) bool { return *b == nil })
}

// array returns an optional array whose schema has a further attribute.
func array[T any](attribute string, item codec[T]) codec[[]T] {
	return nullable(codec[[]T]{fmt.Sprintf(`{"type":"array","items":%s,%s}`, item.avro, attribute),
		func(dst []byte, v *[]T) []byte {
			if len(*v) > 0 {
				dst = binary.AppendVarint(dst, int64(len(*v)))
			}
			for i := range *v {
				dst = item.encode(dst, &(*v)[i])
			}
			return append(dst, 0)
		},
		func(d datum, v *[]T) error {
			*v = make([]T, len(d.items))
			for i := range *v {
				if err := item.decode(d.items[i], &(*v)[i]); err != nil {
					return err
				}
			}
			return nil
		}}, func(v *[]T) bool { return *v == nil })
}

// field returns a field of the record R. A missing one is read as the zero value, as format version 1 requires.
func field[R, T any](id int, name string, c codec[T], at func(*R) *T) codec[R] {
	return codec[R]{fmt.Sprintf(`{"name":%q,"type":%s,"field-id":%d}`, name, c.avro, id),
		func(dst []byte, r *R) []byte { return c.encode(dst, at(r)) },
		func(d datum, r *R) error { return c.decode(d.field(id), at(r)) }}
}

func record[R any](name string, fields ...codec[R]) codec[R] {
	texts := make([]string, len(fields))
	for i, f := range fields {
		texts[i] = f.avro
	}
	return codec[R]{fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(texts, ",")),
		func(dst []byte, r *R) []byte {
			for _, f := range fields {
				dst = f.encode(dst, r)
			}
			return dst
		},
		func(d datum, r *R) error {
			for _, f := range fields {
				if err := f.decode(d, r); err != nil {
					return err
				}
			}
			return nil
		}}
}

// metrics returns a map from column ids to values. The id of the value follows keyID.
func metrics[T any](keyID int, value codec[T]) codec[[]Metric[T]] {
	return array(`"logicalType":"map"`, record(fmt.Sprintf("k%d_v%d", keyID, keyID+1),
		field(keyID, "key", integer[int]("int"), func(m *Metric[T]) *int { return &m.Column }),
		field(keyID+1, "value", value, func(m *Metric[T]) *T { return &m.Value })))
}
