package sink

import (
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
)

// operation is the effect of a record on a table.
type operation int

const (
	ignore operation = iota
	insert           // a new row; it replaces an old one only if it has an id
	update
	remove
	truncate
)

// event is a record with its meaning.
type event struct {
	*data.Record
	op     operation
	row    data.Value // a struct or a map, for insert and update
	schema *data.Schema
	before data.Value // the former row, or null
	// redundant reports whether the record is a tombstone after a delete event. It is skipped if it has no id.
	redundant bool
	original  *original // nil outside a database copy
}

func isRow(v data.Value) bool { return v.Kind() == data.KindStruct || v.Kind() == data.KindMap }

func member(v data.Value, path []string) data.Value {
	for _, name := range path {
		v = logical.Member(v, name)
	}
	return v
}

func (t *Task) eventOf(p *partition, r *data.Record) (e event, err error) {
	e = event{Record: r, op: insert, row: r.Value, schema: r.ValueSchema}
	switch {
	case r.Value.IsNull() && (!t.config.Upsert || r.Key.IsNull()):
		return event{}, nil
	case r.Value.IsNull():
		e.op, e.redundant = remove, p.afterDelete
		return e, nil
	case t.config.Upsert:
		err = t.readChange(&e)
	}
	if err != nil || e.op > update {
		return e, err
	}
	if !isRow(e.row) {
		return e, advice.With(data.Errorf("the value is not a struct or a map"), advice.WrongFormat,
			advice.Edit("Use a converter that gives fields, such as JsonConverter or AvroConverter.", "value.converter"))
	}
	if paths := t.config.Placeholder.Find(e.row); paths != nil {
		return e, advice.With(data.Errorf("the field %s has the placeholder of an unchanged large value", paths[0][0]),
			advice.BadRecord, advice.Outside("Run ALTER TABLE … REPLICA IDENTITY FULL on the source table. Then skip "+
				"such records with errors.tolerance=all, and take a snapshot of the table."))
	}
	return e, nil
}

// readChange sets the operation and the rows of an event in upsert mode.
func (t *Task) readChange(e *event) error {
	op, field := "u", "op"
	if len(t.config.CDCField) > 0 {
		op, field = strings.ToLower(member(e.Value, t.config.CDCField).Str()), "that "+settings.CDCField+" names"
		e.before = e.Value
	} else if envelope, ok := t.envelopes.Read(e.Value); ok {
		op, e.row, e.schema, e.before = envelope.Op, envelope.After, envelope.Row, logical.Member(e.Value, "before")
	}
	switch op {
	case "c", "r", "i", "insert":
		e.op = insert
	case "u", "update":
		e.op = update
	case "d", "delete":
		e.op = remove
	case "t":
		e.op = truncate
	default:
		return data.Errorf("the field %s has none of the operations c, r, i, u, d and t", field)
	}
	return nil
}
