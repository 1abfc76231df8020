package sink

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
)

const layoutsKept = 1024 // of a table; JSON without a schema can have hundreds

// target is a table that records go to, with what was worked out for it.
type target struct {
	name    database.Name
	quoted  string
	table   *table // as the database had it last, nil when that is not known
	layouts *data.SchemaCache[*data.SchemaCache[*layout]]
	// plans are the prepared statements, as long as the table stays as it is.
	plans map[plan]statement
	order targetOrder
	// keySchema is that of the last change event whose source has named the table.
	keySchema *data.Schema
	// origins has the source tables of a copy that map to the table: nil for its owner, and a loss for the others.
	origins map[sourceTable]*connectors.Finding
}

// targetKey identifies a target. Only a topic with its own field list needs its own.
type targetKey struct {
	name  database.Name
	topic string
}

type plan struct {
	layout   *layout
	remove   bool
	truncate bool // remove all rows
	move     bool // remove a key by giving its row the key in the record's value
	snapshot bool // the rows are probably new
	omit     omission
}

// writer writes the records of the current Put that have one target and one plan.
type writer struct {
	d *target
	plan
	first     *data.Record
	statement statement // nil if there is nothing to do: a deletion from a table that does not exist
	misfit    error     // why the table cannot take these records
	order     writerOrder
}

// writerFinder returns the writer of a plan. r becomes the first record of a new one.
type writerFinder func(d *target, p plan, r *data.Record) *writer

// step is a record with its writer.
type step struct {
	*writer
	record *data.Record
}

// target returns where the records of a topic go.
func (t *tables) target(topic string) (*target, error) {
	if d := t.topics[topic]; d != nil {
		return d, nil
	}
	name, err := t.c.tableName(topic)
	if err != nil {
		return nil, err
	}
	t.topics[topic], err = t.targetNamed(name, topic)
	return t.topics[topic], err
}

func (t *tables) targetNamed(name database.Name, topic string) (*target, error) {
	key := targetKey{name: name}
	if t.c.Debezium.listsTopic(topic) {
		key.topic = topic
	}
	quoted, err := t.c.quoteTable(name)
	if err != nil {
		return nil, err
	}
	d := t.targets[key]
	if d == nil {
		d = &target{name: name, quoted: quoted, layouts: data.NewSchemaCache[*data.SchemaCache[*layout]](layoutsKept)}
		d.origins = map[sourceTable]*connectors.Finding{}
		t.targets[key] = d
	}
	return d, nil
}

// planSteps gives each record of the Put its writer. A record that cannot be planned is set aside.
func (t *Task) planSteps(ctx context.Context) error {
	t.release()
	type identity struct {
		*target
		plan
	}
	writers := make(map[identity]*writer)
	writerOf := func(d *target, p plan, r *data.Record) *writer {
		w := writers[identity{d, p}]
		if w == nil {
			w = &writer{d: d, plan: p, first: r}
			writers[identity{d, p}], t.writers = w, append(t.writers, w)
		}
		return w
	}
	var d *target
	var w *writer
	for i := range t.records {
		r := &t.records[i]
		var err error
		if t.events == nil && (i == 0 || r.Topic != t.records[i-1].Topic) {
			if d, err = t.tables.target(r.Topic); err != nil {
				return err
			}
		}
		if t.settled.has(r) {
			continue
		}
		var p plan
		if t.events == nil {
			p, err = t.tables.plan(d, r)
		} else if d, p, r, err = t.events.plan(ctx, r); d == nil && err == nil {
			continue
		}
		if err != nil {
			if !isPoison(err) || t.tc.ErrantRecords() == nil {
				return err
			}
			t.errant = append(t.errant, refusedRow{&t.records[i], err})
			continue
		}
		if w == nil || w.d != d || w.plan != p {
			w = writerOf(d, p, r)
		}
		if p.omit != "" {
			if err := t.keyChanges.planMove(ctx, t, step{w, r}, writerOf); err != nil {
				return err
			}
		}
		t.steps = append(t.steps, step{w, r})
	}
	return nil
}

// isPoison reports whether an error concerns one record, as opposed to a setting or the database.
func isPoison(err error) bool { return err != nil && connectors.ClassOf(err) == connectors.Poison }

// release drops the references to the records of a Put.
func (t *Task) release() {
	clear(t.steps)
	clear(t.errant)
	clear(t.tables.incomplete.noted)
	t.steps, t.errant, t.writers = t.steps[:0], t.errant[:0], nil
	t.order.release()
	if t.events != nil {
		t.events.reset(len(t.records))
	}
}

// prepare creates or extends the tables that the writers need, and compiles their statements.
func (t *Task) prepare(ctx context.Context) error {
	for _, w := range t.writers {
		if w.misfit != nil || w.d.plans[w.plan] != nil {
			continue
		}
		var err error
		if w.misfit, err = t.tables.fit(ctx, w.d, w.plan); isPoison(err) {
			w.misfit = err
		} else if err != nil {
			return t.tables.adviseUnwrap(w.d, w.first, w.about(err))
		}
	}
	for _, w := range t.writers { // only now, because a change to a table discards its statements
		if w.misfit != nil {
			continue
		}
		var err error
		if w.statement, err = t.tables.statement(w.d, w.plan); isPoison(err) {
			w.misfit = err
		} else if err != nil {
			return t.tables.adviseUnwrap(w.d, w.first, w.about(err))
		}
	}
	t.order.classify(&t.c, t.writers)
	return nil
}

// about names the writer's first record in an error that its schema has caused.
func (w *writer) about(err error) error {
	if fromDatabase(err) || transient(err) {
		return err
	}
	return aboutRecord(w.first, err)
}

// dropMisfits removes the steps that have no statement, and sets aside the records that their table cannot take.
func (t *Task) dropMisfits() error {
	n := 0
	for _, s := range t.steps {
		switch {
		case s.misfit != nil && t.tc.ErrantRecords() == nil:
			return t.tables.misfit(s)
		case s.misfit != nil:
			t.errant = append(t.errant, refusedRow{s.record, t.tables.misfit(s)})
		case s.statement != nil:
			t.steps[n] = s
			n++
		}
	}
	clear(t.steps[n:])
	t.steps = t.steps[:n]
	return nil
}

func (t *tables) misfit(s step) error {
	return t.adviseUnwrap(s.d, s.record, aboutRecord(s.record, s.misfit))
}

// statement returns the compiled statement of a plan, nil for a deletion from a table that
// does not exist.
func (t *tables) statement(d *target, p plan) (statement, error) {
	if s := d.plans[p]; s != nil || d.table == nil {
		return s, nil
	}
	if p.truncate {
		return t.truncation(d.table), nil
	}
	l := p.layout
	if t.c.Copy {
		if l = t.surviving(d, l); l == nil {
			return nil, nil
		}
	}
	l, err := t.adapt(d.table, l)
	if err != nil {
		return nil, err
	}
	var s statement
	switch {
	case p.move:
		s, err = t.compileMove(d.table, l)
	case p.omit != "":
		s, err = t.compilePartial(d.table, l, p.omit)
	default:
		s, err = t.session.compile(d.table, l, p.remove)
		if upsert, ok := s.(loader); ok && p.snapshot {
			s = upsert.forNewRows()
		}
	}
	if err != nil {
		return nil, err
	}
	if !p.remove {
		t.findings.checkUpsert(t.c, d.table, l)
	}
	if len(d.plans) >= layoutsKept {
		clear(d.plans)
	}
	d.plans[p] = s
	return s, nil
}

// forgetTables makes the next attempt read the catalog again.
func (t *tables) forgetTables() {
	for _, d := range t.targets {
		d.table, d.plans = nil, nil
	}
}
