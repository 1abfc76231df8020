package confluent

import (
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
)

// partitioner chooses the directory of a record.
type partitioner interface {
	// appendDirectory appends the directory. at is the record's time if the partitioner is time-based, or noTime.
	appendDirectory(b []byte, r *data.Record, partition int32, clock int64) (out []byte, at int64, err error)
}

// byPartition is DefaultPartitioner.
type byPartition struct{}

func (byPartition) appendDirectory(b []byte, _ *data.Record, partition int32, _ int64) ([]byte, int64, error) {
	return strconv.AppendInt(append(b, "partition="...), int64(partition), 10), noTime, nil
}

// byFields is FieldPartitioner.
type byFields struct {
	fields    []fieldPath
	delimiter string
	checked   *data.Schema // the last schema that has all fields
}

func newByFields(v *configdef.Values) *byFields {
	p := &byFields{delimiter: v.String("directory.delim")}
	for _, name := range v.List("partition.field.name") {
		p.fields = append(p.fields, newFieldPath(name))
	}
	return p
}

func (p *byFields) appendDirectory(b []byte, r *data.Record, _ int32, _ int64) ([]byte, int64, error) {
	if r.Value.Kind() != data.KindStruct {
		return b, 0, data.Errorf("FieldPartitioner needs a value that is a struct with a schema")
	}
	if s := r.Value.Struct().Schema(); s != p.checked {
		if err := p.check(s); err != nil {
			return b, 0, err
		}
		p.checked = s
	}
	for i := range p.fields {
		if i > 0 {
			b = append(b, p.delimiter...)
		}
		v, _ := p.fields[i].get(r.Value)
		b = v.AppendText(append(append(b, p.fields[i].name...), '='))
	}
	return b, noTime, nil
}

func (p *byFields) check(root *data.Schema) error {
	for _, f := range p.fields {
		s := root
		for _, step := range f.steps {
			field := s.Field(step.name)
			if field == nil {
				return data.Errorf("the value has no field %s (setting partition.field.name)", f.name)
			}
			s = field.Schema
		}
		t := s.Type()
		if s.Logical() != data.NotLogical || t > data.Int64 && t != data.String && t != data.Boolean {
			return data.Errorf("the field %s (setting partition.field.name) has the type %s, "+
				"but a directory needs an integer, a string or a boolean", f.name, typeName(s))
		}
	}
	return nil
}

func typeName(s *data.Schema) string {
	if s.Logical() != data.NotLogical {
		return s.Name()
	}
	return s.Type().String()
}

// fieldPath is the dotted name of a field in nested structs and maps.
type fieldPath struct {
	name  string
	steps []step
}

// step is a part of a fieldPath, with the result of its last lookup in a schema.
type step struct {
	name   string
	schema *data.Schema
	field  *data.Field
}

func newFieldPath(name string) fieldPath {
	p := fieldPath{name: name}
	for part := range strings.SplitSeq(name, ".") {
		p.steps = append(p.steps, step{name: part})
	}
	return p
}

// get returns the field's value or default, or null if it is missing. Only a field of a struct has a schema.
func (p *fieldPath) get(v data.Value) (_ data.Value, schema *data.Schema) {
	for i := range p.steps {
		s := &p.steps[i]
		switch v.Kind() {
		case data.KindStruct:
			if own := v.Struct().Schema(); own != s.schema {
				s.schema, s.field = own, own.Field(s.name)
			}
			if s.field == nil {
				return data.Null, nil
			}
			v, schema = v.Struct().GetAt(s.field.Index), s.field.Schema
		case data.KindMap:
			v, _ = v.Map().Get(s.name)
			schema = nil
		default:
			return data.Null, nil
		}
	}
	return v, schema
}
