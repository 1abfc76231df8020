package sink

import (
	"slices"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// division puts a batch in parts once a put of it has failed because of a record: halves, until
// the record stands alone, then ever more again. The parts are put in the order of the batch.
type division struct {
	most int // records of a put; 0: all that are left
}

// part returns those of the live records that are to be put next.
func (d *division) part(live []data.Record) []data.Record {
	if d.most == 0 || len(live) <= d.most {
		return live
	}
	return live[:d.most]
}

// took notes that the first n live records of a batch are put. It reports whether these were all.
func (d *division) took(b *pipeline.Batch, n int) bool {
	if n == b.Live() {
		return true
	}
	for i := 0; n > 0; i++ {
		if b.States[i] == pipeline.Live {
			b.Drop(i, pipeline.Written)
			n--
		}
	}
	d.most *= 2
	return false
}

// divide deals with an error of a put of n records. It returns nil when the batch is to be put on
// in parts, and else what the task fails with.
func (r *putLoop) divide(d *division, b *pipeline.Batch, n int, err error) error {
	parts := r.parts.Load()
	task, ok := parts.Task.(connectors.Divisible)
	if !ok || !parts.Errors.TolerateAll || parts.Errant == nil || !supervise.IsPoison(err) || !task.Divisible() {
		return err
	}
	if n > 1 {
		d.most = n / 2
		return nil
	}
	i := slices.Index(b.States, pipeline.Live)
	raw := b.Raw[i]
	if _, fatal := parts.Errors.Handle(r.run.Context(), pipeline.Report{Stage: pipeline.TaskPut, Class: parts.TaskClass,
		Raw: &raw, Converted: &b.Records[i], Err: err, Trail: b.Trail}, nil); fatal != nil {
		return fatal
	}
	b.Drop(i, pipeline.Skipped)
	return nil
}
