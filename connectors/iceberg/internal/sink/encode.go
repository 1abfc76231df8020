package sink

import (
	"cmp"
	"context"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/rows"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// rowOverhead is about the size of a row's frame in a batch.
const rowOverhead = 8

// encode prepares an insert, an update or a delete, and reports whether it is to be applied.
func (t *target) encode(ctx context.Context, e *event) (bool, error) {
	if e.op != remove {
		if err := t.encodeRow(ctx, e); err != nil {
			return false, err
		}
	}
	if t.config.Upsert {
		return t.keys.encode(e)
	}
	return true, nil
}

func (t *target) encodeRow(ctx context.Context, e *event) (err error) {
	st := e.row.Struct()
	if st != nil && t.config.Evolve {
		if _, fits := t.fitting.Get(st.Schema()); !fits {
			if err := t.evolve(ctx, e); err != nil {
				return err
			}
			t.fitting.Put(st.Schema(), true)
		}
	}
	t.row, err = t.encoder.Append(t.row[:0], e.schema, e.row)
	if err == nil && st == nil && t.config.Evolve && len(t.encoder.Dropped) > 0 {
		if err = t.evolve(ctx, e); err == nil {
			t.row, err = t.encoder.Append(t.row[:0], e.schema, e.row)
		}
	}
	if err != nil {
		return err
	}
	p := t.layout.Partitioning
	for i, source := range t.encoder.Watched {
		var fits bool
		if t.partition[i], fits = p.Transforms[i].Apply(source); !fits {
			return data.Errorf("the value of the partition field %s is out of range", p.Fields[i].Name)
		}
	}
	return t.layout.Plan.Check(t.row)
}

// needsNewBatch reports whether the prepared event has other id columns than the batch.
func (t *target) needsNewBatch() bool { return t.batch != nil && !t.batch.SetKey(t.keys.columns) }

// apply adds the prepared event to the batch, and returns its size there.
func (t *target) apply(e *event) int {
	t.batch.SetKey(t.keys.columns)
	switch {
	case e.op == truncate:
		t.batch.Truncate()
		return 0
	case e.op == remove:
		t.batch.Delete(t.keys.current)
		return 0
	case len(t.keys.columns) == 0:
		t.batch.Append(t.layout, t.partition, t.row)
	default:
		if t.keys.moved {
			t.batch.Delete(t.keys.former)
		}
		t.batch.Upsert(t.keys.current, t.layout, t.partition, t.row)
	}
	for _, f := range t.encoder.Dropped {
		t.reportDropped(f)
	}
	return len(t.row) + rowOverhead
}

func (t *target) reportDropped(f rows.DroppedField) {
	loss, ok := t.dropped[f]
	if !ok {
		path := strings.TrimPrefix(f.Parent+"."+cmp.Or(f.Name, "*"), ".")
		loss = connectors.Finding{Code: finding.FieldsDropped, Subject: path + " in " + t.Name,
			Message: "Values were dropped, because the table " + t.Name + " has no column for a field (" + path + ").",
			Cure: advice.Set("Set "+settings.Evolve+"=true, or add the column. Rows already written lack the values.",
				settings.Evolve, "true")}
		if t.config.Evolve {
			loss.Cure = advice.Outside("Add the column yourself, or rename the field with a transform.")
		}
		t.dropped[f] = loss
	}
	t.losses.Add(loss)
}
