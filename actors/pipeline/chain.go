package pipeline

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// Step is one transform of a chain with the predicate that guards it.
type Step struct {
	Alias     string
	Class     string
	Transform connectors.Transformation
	Predicate connectors.Predicate // nil: always
	Negate    bool
	Losses    *finding.Stage // nil: they are not reported
}

// name is the step's name in a [Sample].
func (s *Step) name() string { return "transforms." + s.Alias }

// Chain applies transforms in order (transforms, predicates).
type Chain struct {
	Steps  []Step
	Errors *Errors
	Sink   bool
	Host   *Hosted // set by [Host]; nil: nothing of the task runs in a plugin host

	before data.Record // as it was before the present step; kept while errors.retry.timeout is set

	isCut bool
	links []link // none: all steps run in the worker
}

// Apply runs the chain over the live records of a batch. A record that a
// transform drops is Filtered; one that fails and is tolerated is Skipped. The
// error, if any, ends the task.
//
// Where a source record comes from (its source partition and offset) is not the
// transforms' to change: what they write there is undone, as Kafka Connect
// accounts for the record that the task returned.
func (c *Chain) Apply(ctx context.Context, b *Batch) error {
	if len(c.Steps) == 0 {
		return nil
	}
	defer c.reportLosses()
	if h := c.Host; h != nil && h.takes(b, h.transforms) {
		return h.transform(ctx, b)
	}
	if !c.isCut {
		c.cut()
	}
	if c.links != nil {
		return c.applyLinks(ctx, b)
	}
	for at, step := 0, 0; at < len(b.Records); {
		i, s, err := c.run(b, at, step)
		if err == nil {
			return nil
		}
		// A transform is tried again with the record as it was before that
		// transform; those before it have done their work.
		var again func(*Report) error
		if c.Errors.RetryTimeout != 0 {
			before := c.before
			again = func(*Report) error {
				b.Records[i] = before
				return c.one(b, i, s)
			}
		}
		ok, fatal := c.Errors.Handle(ctx, c.report(b, i, c.Steps[s].Class, err), again)
		if !ok {
			b.showFailure(i, c.Steps[s].name(), err, fatal)
		} else if i == b.sampled() {
			c.show(b, s)
		}
		if fatal != nil {
			return fatal
		}
		if ok && b.States[i] == Live {
			at, step = i, s+1
			continue
		}
		if !ok {
			b.Drop(i, Skipped)
		}
		at, step = i+1, 0
	}
	return nil
}

// run applies the chain from a step of record i on until one fails; it returns
// where, in which step, and why. One deferred call serves the whole run, so that
// catching a plugin's panic costs nothing a record.
func (c *Chain) run(b *Batch, i, from int) (at, step int, err error) {
	var origin data.SourceOffset
	var part *data.MapValue
	defer func() {
		if r := recover(); r != nil {
			at, err = i, Recovered(r)
		}
		if err != nil {
			b.Records[at].SourcePartition, b.Records[at].SourceOffset = part, origin
		}
	}()
	steps, retries, sampled := c.Steps, c.Errors.RetryTimeout != 0, b.sampled()
	for ; i < len(b.Records); i, from = i+1, 0 {
		if b.States[i] != Live {
			continue
		}
		rec := &b.Records[i]
		part, origin = rec.SourcePartition, rec.SourceOffset
		for step = from; step < len(steps); step++ {
			if retries {
				c.before = *rec
			}
			s := &steps[step]
			if s.Predicate != nil {
				yes, e := s.Predicate.Test(rec)
				if e != nil {
					return i, step, e
				}
				if yes == s.Negate {
					continue
				}
			}
			keep, e := s.Transform.Apply(rec)
			if e != nil {
				return i, step, e
			}
			if !keep {
				b.Drop(i, Filtered)
				c.Errors.Counters.countDrop(s.Alias)
			}
			if i == sampled {
				c.show(b, step)
			}
			if !keep {
				break
			}
		}
		if rec.SourcePartition != part || rec.SourceOffset != origin {
			rec.SourcePartition, rec.SourceOffset = part, origin
		}
	}
	return i, 0, nil
}

// show adds what a step has made of the record to the batch's sample.
func (c *Chain) show(b *Batch, step int) {
	if _, asks := c.Steps[step].Transform.(*test); !asks {
		b.Show(c.Steps[step].name(), false)
	}
}

// apply runs the step on a record, if its predicate lets it.
func (s *Step) apply(rec *data.Record) (keep bool, err error) {
	if s.Predicate != nil {
		yes, err := s.Predicate.Test(rec)
		if err != nil {
			return false, err
		}
		if yes == s.Negate {
			return true, nil
		}
	}
	return s.Transform.Apply(rec)
}

// one applies one step to record i alone.
func (c *Chain) one(b *Batch, i, step int) (err error) {
	rec := &b.Records[i]
	part, off := rec.SourcePartition, rec.SourceOffset
	defer func() {
		if r := recover(); r != nil {
			err = Recovered(r)
		}
		rec.SourcePartition, rec.SourceOffset = part, off
	}()
	keep, err := c.Steps[step].apply(rec)
	if err == nil && !keep {
		b.Drop(i, Filtered)
		c.Errors.Counters.countDrop(c.Steps[step].Alias)
	}
	return err
}

func (c *Chain) report(b *Batch, i int, class string, err error) Report {
	return reportOf(c.Sink, Transformation, b, i, class, err)
}

func reportOf(sink bool, stage Stage, b *Batch, i int, class string, err error) Report {
	r := Report{Stage: stage, Class: class, Err: err, Trail: b.Trail}
	if sink {
		raw := b.Raw[i]
		r.Raw = &raw
		if stage == Transformation {
			r.Converted = &b.Records[i]
		}
	} else {
		rec := *b.Original(i)
		r.Record = &rec
	}
	return r
}
