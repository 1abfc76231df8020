package transforms

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// fieldDropper drops the fields that a header of the record lists.
type fieldDropper struct {
	defaults   // of the transform that owns it
	header     string
	fromKey    bool // from the key too
	compatible bool // only optional fields
	known      map[droppedFields]connectors.Transformation
	names      []byte // room for droppedFields.names
}

// droppedFields is what the transform that drops them depends on.
type droppedFields struct {
	side   side
	schema *data.Schema
	names  string // as the header has them, with a zero byte between them
}

// knownLists is how many lists of fields a transform remembers results for.
const knownLists = 256

func (d *fieldDropper) apply(r *data.Record) error {
	var list data.Value
	for h := range r.Headers.All() {
		if h.Key == d.header {
			list = h.Value
			break
		}
	}
	if list.IsNull() {
		return nil
	}
	if list.Kind() != data.KindArray {
		return recordError(classCastException, "The header "+d.header+" has to be a list of fields, and is a "+className(list))
	}
	names := list.Elems()
	if len(names) == 0 {
		return nil
	}
	if d.fromKey && !r.Key.IsNull() {
		if err := d.drop(r, keySide, names); err != nil {
			return err
		}
	}
	return d.drop(r, valueSide, names)
}

func (d *fieldDropper) drop(r *data.Record, side side, names []data.Value) error {
	schema, _ := side.at(r)
	d.names = d.names[:0]
	for i, name := range names {
		if i > 0 {
			d.names = append(d.names, 0)
		}
		d.names = append(d.names, name.Str()...)
	}
	t, ok := d.known[droppedFields{side, *schema, string(d.names)}]
	if !ok {
		var err error
		if t, err = d.transform(side, *schema, names); err != nil {
			return err
		}
		if len(d.known) >= knownLists || d.known == nil {
			d.known = make(map[droppedFields]connectors.Transformation)
		}
		d.known[droppedFields{side, *schema, string(d.names)}] = t
	}
	if t == nil {
		return nil
	}
	_, err := t.Apply(r)
	return err
}

// transform returns what drops the fields from the keys or values of one schema, nil when
// there is nothing to drop.
func (d *fieldDropper) transform(side side, schema *data.Schema, names []data.Value) (connectors.Transformation, error) {
	var drop []string
	for _, name := range names {
		drop = append(drop, name.Str())
	}
	if d.compatible {
		if schema == nil {
			return nil, recordError(nullPointerException, "There is no schema that says which of the fields "+javaList(drop)+" are optional")
		}
		fields, err := requireFields(schema)
		if err != nil {
			return nil, err
		}
		var optional []string
		for _, f := range fields {
			if f.Schema.Optional() && slices.Contains(drop, f.Name) {
				optional = append(optional, f.Name)
			}
		}
		if drop = optional; drop == nil {
			return nil, nil
		}
	}
	s, exclude := replaceFieldSpec(), strings.Join(drop, ",")
	t, err := s.newTransformation(side, map[string]*string{"exclude": &exclude})
	if replace, ok := t.(*replaceField); ok {
		replace.defaults = d.defaults
	}
	return t, err
}
