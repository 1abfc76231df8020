package sink

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/rows"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/advice"
)

// keys finds the ids of events in one schema of a table.
type keys struct {
	schema     *meta.Schema
	configured []string
	options    rows.Options

	// The following fields depend on the names in the last record's key.
	bound         bool
	names, buffer []string
	columns       []meta.Field // optional, and ordered by id
	inKey         bool         // the record's key has all of them
	encoder       *rows.Encoder

	// The ids of the prepared event. moved reports whether an update has changed the id from former.
	current, former table.Key
	moved           bool
}

func idError(format string, args ...any) error {
	return advice.With(data.Errorf(format, args...), advice.BadRecord, advice.Edit("Name columns that identify a row "+
		"and that every record has, or give the records a key with such fields.", settings.IDColumns))
}

func appendNames(dst []string, v data.Value) []string {
	if st := v.Struct(); st != nil {
		for _, f := range st.Schema().Fields() {
			dst = append(dst, f.Name)
		}
	} else if m := v.Map(); m != nil {
		for i := range m.Len() {
			dst = append(dst, m.KeyAt(i).Str())
		}
	}
	return dst
}

// idNames returns the names of the id columns: the configured ones, the table's, or the fields of the record's key.
func (k *keys) idNames() (names []string) {
	switch {
	case len(k.configured) > 0:
		return k.configured
	case len(k.schema.Identifiers) == 0:
		return k.names
	}
	for _, id := range k.schema.Identifiers {
		c, _ := k.schema.Column(id)
		names = append(names, c.Path)
	}
	return names
}

// bind selects the id columns for a record's key.
func (k *keys) bind(key data.Value) error {
	if k.buffer = appendNames(k.buffer[:0], key); k.bound && slices.Equal(k.buffer, k.names) {
		return nil
	}
	k.bound, k.names, k.columns, k.inKey = false, slices.Clone(k.buffer), nil, true
	all := k.schema.Fields
	for _, name := range k.idNames() {
		i := k.options.Find(all, name)
		if i < 0 || all[i].Type.Fields != nil {
			return idError("the id %.100q is not a top-level column of a primitive type", name)
		}
		k.columns = append(k.columns, all[i])
		k.inKey = k.inKey && slices.ContainsFunc(k.names, func(n string) bool { return k.options.Find(all, n) == i })
	}
	slices.SortFunc(k.columns, func(a, b meta.Field) int { return cmp.Compare(a.ID, b.ID) })
	ids := make([]int, len(k.columns))
	for i := range k.columns {
		ids[i], k.columns[i].Required = k.columns[i].ID, false
	}
	k.bound, k.encoder = true, rows.NewEncoder(k.columns, k.options, ids...)
	return nil
}

// encode sets the ids of an event, and reports whether the event is to be applied.
func (k *keys) encode(e *event) (bool, error) {
	if err := k.bind(e.Key); err != nil {
		return false, err
	}
	switch {
	case len(k.columns) == 0 && e.op == insert:
		return true, nil
	case len(k.columns) == 0:
		return false, idError("the record has no id: its key has no fields, and no id columns are set")
	case e.op == remove:
		return k.encodeDelete(e)
	}
	if err := k.read(&k.current, e.row, k.inKey); err != nil {
		return false, err
	}
	k.moved = e.op == update && !k.inKey && isRow(e.before) && k.read(&k.former, e.before, false) == nil &&
		!bytes.Equal(k.former.Row, k.current.Row)
	if k.moved {
		return true, k.checkFormer(e)
	}
	return true, nil
}

func (k *keys) encodeDelete(e *event) (bool, error) {
	switch {
	case k.inKey:
		return true, k.read(&k.current, e.Key, true)
	case isRow(e.before):
		return true, cmp.Or(k.checkFormer(e), k.read(&k.current, e.before, false))
	case len(k.columns) == 1 && !isRow(e.Key) && !e.Key.IsNull():
		row := data.NewMap([]data.MapEntry{{Key: data.OfString(k.columns[0].Name), Value: e.Key}})
		if err := k.read(&k.current, data.OfMap(row), false); err == nil || !e.redundant {
			return true, err
		}
	}
	if e.redundant {
		return false, nil
	}
	return false, idError("the delete has no id: its key lacks an id column")
}

// read encodes the id in a row or a key. The fields of a record's key can be null. Other nulls are refused, because
// they can stand for values that the source has omitted.
func (k *keys) read(to *table.Key, row data.Value, nullable bool) (err error) {
	if to.Row, err = k.encoder.Append(to.Row[:0], nil, row); err != nil {
		return err
	}
	for i, v := range k.encoder.Watched {
		if !v.Valid && (!nullable || !k.encoder.Had(i)) {
			return idError("the id column %s is null or missing", k.columns[i].Name)
		}
	}
	first := k.encoder.Watched[0]
	to.First = meta.Value{Valid: first.Valid, N: first.N, B: append(to.First.B[:0], first.B...)}
	return nil
}
