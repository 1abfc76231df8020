package manifest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format/avrofile"
)

// maxSchemaNodes bounds the expanded schema of a file, and so refuses a recursive one.
const maxSchemaNodes = 2000

// datum is a decoded Avro value. Writers differ in the names and the order of fields, so it has them by id.
type datum struct {
	meta.Value
	id    int
	items []datum // the fields of a record, or the elements of an array
}

// field returns a field of a record, or null.
func (d datum) field(id int) datum {
	for i := range d.items {
		if d.items[i].id == id {
			return d.items[i]
		}
	}
	return datum{}
}

// decoder reads rows that avrofile has validated.
type decoder struct {
	rest  []byte
	ids   map[*schema.Schema][]int
	nodes int
}

// eachRow decodes the rows of a file. Their bytes are valid only during the call of f.
func eachRow(file []byte, f func(datum) error) error {
	r, err := avrofile.Open(bytes.NewReader(file))
	if err != nil {
		return err
	}
	d := decoder{ids: make(map[*schema.Schema][]int)}
	if !d.prepare(r.Schema()) {
		return errors.New("the Avro schema is not one of Iceberg's")
	}
	var row []byte
	for {
		if row, err = r.Next(row[:0]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		d.rest = row
		if err := f(d.read(r.Schema())); err != nil {
			return err
		}
	}
}

// prepare collects the field ids, and reports whether the schema is readable.
func (d *decoder) prepare(s *schema.Schema) bool {
	d.nodes++
	ok := d.nodes <= maxSchemaNodes && s.Type != schema.Map && (s.Elem == nil || d.prepare(s.Elem) && !isEmpty(s.Elem))
	d.ids[s] = make([]int, len(s.Fields))
	for i, f := range s.Fields {
		text, _ := f.Props.Get("field-id")
		id, err := strconv.Atoi(fmt.Sprint(text))
		ok = ok && err == nil && d.prepare(f.Schema)
		d.ids[s][i] = id
	}
	for _, branch := range s.Branches {
		ok = ok && d.prepare(branch)
	}
	return ok
}

// isEmpty reports whether values take no bytes, so that a tiny file could hold millions.
func isEmpty(s *schema.Schema) bool {
	for _, f := range s.Fields {
		if !isEmpty(f.Schema) {
			return false
		}
	}
	return s.Type == schema.Null || s.Type == schema.Record || s.Type == schema.Fixed && s.Size == 0
}

func (d *decoder) take(n int) []byte {
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) long() int64 {
	n, size := binary.Varint(d.rest)
	d.take(size)
	return n
}

func (d *decoder) read(s *schema.Schema) (out datum) {
	switch out.Valid = s.Type != schema.Null; s.Type {
	case schema.Boolean:
		out.N = int64(d.take(1)[0])
	case schema.Int, schema.Long, schema.Enum:
		out.N = d.long()
	case schema.Float:
		out.Value = meta.Floating(float64(math.Float32frombits(binary.LittleEndian.Uint32(d.take(4)))))
	case schema.Double:
		out.N = int64(binary.LittleEndian.Uint64(d.take(8)))
	case schema.Bytes, schema.String:
		out.B = d.take(int(d.long()))
	case schema.Fixed:
		out.B = d.take(s.Size)
	case schema.Union:
		return d.read(s.Branches[d.long()])
	case schema.Record:
		out.items = make([]datum, len(s.Fields))
		for i, id := range d.ids[s] {
			out.items[i] = d.read(s.Fields[i].Schema)
			out.items[i].id = id
		}
	case schema.Array:
		for count := d.long(); count > 0; count = d.long() {
			for range count {
				out.items = append(out.items, d.read(s.Elem))
			}
		}
	}
	return out
}
