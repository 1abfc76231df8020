package verify

import (
	"bytes"
	"context"
	"iter"
	"slices"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// rounds is how often a row that keeps changing is compared before it counts as busy.
const rounds = 3

// gone is the result of a suspect that the source no longer has. It is not counted.
const gone Result = "gone"

// sourceKey identifies a source row.
type sourceKey struct {
	table *table
	key   rowcheck.Key
}

// targetKey identifies a row of the destination.
type targetKey struct {
	target string
	id     rowcheck.RowID
}

// row is a suspect or a difference.
type row struct {
	Row
	sourceKey // zero for an extra row without a proven key
	target    *target
	id        rowcheck.RowID
	topic     string
	kafkaKey  []byte
	unwanted  bool // it was found as an extra row
}

func newRow(t *table, key rowcheck.Key, g *target) *row {
	return &row{Row: Row{Target: g.Name, Table: t.Name, Key: t.describe(key)},
		sourceKey: sourceKey{t, key}, target: g}
}

func (w *row) differs() bool { return slices.Contains(Differences, w.Result) }

func (w *row) place() targetKey { return targetKey{w.Target, w.id} }

// byTable yields rows in groups of one table that fit one request.
func byTable(rows []*row) iter.Seq2[*table, []*row] {
	var order []*table
	groups := map[*table][]*row{}
	for _, w := range rows {
		order, groups[w.table] = include(order, w.table), append(groups[w.table], w)
	}
	return func(yield func(*table, []*row) bool) {
		for _, t := range order {
			for chunk := range slices.Chunk(groups[t], min(t.batch, capture.MaxResendKeys)) {
				if !yield(t, chunk) {
					return
				}
			}
		}
	}
}

// where returns the rows that meet a condition.
func where(rows []*row, keep func(*row) bool) []*row {
	return slices.DeleteFunc(slices.Clone(rows), func(w *row) bool { return !keep(w) })
}

// judge classifies suspects, and adds them to the result.
func (r *run) judge(ctx context.Context, suspects []*row) error {
	// Most changes in flight have arrived by now, and an equal row needs no settle.
	found, err := lookUp(ctx, suspects)
	if err != nil {
		return err
	}
	unequal, err := r.classify(ctx, suspects, found)
	if err != nil {
		return err
	}
	if err := r.confirm(ctx, unequal); err != nil {
		return err
	}
	return r.record(ctx, suspects)
}

// record counts classified rows. It returns errTooMany at the limit of unrepaired differences.
func (r *run) record(ctx context.Context, rows []*row) error {
	for _, w := range rows {
		if w.Result != gone {
			w.target.Counts[w.Result]++
		}
		if w.differs() {
			r.open = append(r.open, w)
		} else if w.Result == Busy {
			r.mention(w)
		}
		if len(r.open) < maxDifferences {
			continue
		}
		if err := r.resolve(ctx); err != nil {
			return err
		}
		if len(r.open) >= maxDifferences {
			return errTooMany
		}
	}
	return nil
}

// mention names a busy or repaired row in the report, up to the limit.
func (r *run) mention(w *row) {
	if len(r.closed) < maxDifferences {
		r.closed = append(r.closed, w)
	}
}

// confirm sets the final result of each suspect, in batches that fit in memory.
func (r *run) confirm(ctx context.Context, suspects []*row) (err error) {
	size := chunkRows
	for _, w := range suspects {
		size = min(size, w.table.batch)
	}
	for batch := range slices.Chunk(suspects, size) {
		for i := 0; i < rounds && len(batch) > 0; i++ {
			if batch, err = r.round(ctx, batch); err != nil {
				return err
			}
		}
		for _, w := range batch {
			w.Result, w.Columns, w.Obstacle = Busy, nil, ""
		}
	}
	return nil
}

// round compares suspects once, and returns those that differ but were not at rest.
//
// The order of its steps is the proof. After the settle, the copy has every change that the lookup saw. Any later
// change or replay that the check saw has a record beyond the noted ends, so a row without one must be equal.
func (r *run) round(ctx context.Context, suspects []*row) (moving []*row, err error) {
	ends, err := r.Sink.Log.Ends(ctx)
	if err != nil {
		return nil, err
	}
	found, err := lookUp(ctx, suspects)
	if err != nil {
		return nil, err
	}
	if err := r.settle(ctx); err != nil {
		return nil, err
	}
	r.doing("confirming " + errtext.Count(len(suspects), "row"))
	if suspects, err = r.classify(ctx, suspects, found); err != nil || len(suspects) == 0 {
		return nil, err
	}
	// Both sides can also change without a record of the row, as by a cascade or a new column. So it must differ twice.
	if found, err = lookUp(ctx, suspects); err != nil {
		return nil, err
	}
	before := map[*row]targetKey{}
	for _, w := range suspects {
		before[w] = w.place()
	}
	if suspects, err = r.classify(ctx, suspects, found); err != nil {
		return nil, err
	}
	touched, err := r.touched(ctx, ends, suspects)
	if err != nil {
		return nil, err
	}
	rewound, err := r.rewound(ctx)
	return where(suspects, func(w *row) bool { return rewound || touched(w) || before[w] != w.place() }), err
}

// lookUp reads the current state of rows from their sources.
func lookUp(ctx context.Context, rows []*row) (map[sourceKey]rowcheck.SourceRow, error) {
	out := map[sourceKey]rowcheck.SourceRow{}
	for t, group := range byTable(rows) {
		err := persist(ctx, func() error {
			found, err := t.source.Reader.Lookup(ctx, t.Name, keysOf(group))
			for _, s := range found {
				out[sourceKey{t, s.Key}] = s
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func keysOf(rows []*row) []rowcheck.Key {
	keys := make([]rowcheck.Key, len(rows))
	for i, w := range rows {
		keys[i] = w.key
	}
	return keys
}

// classify sets the result of each row from its source's state, and returns the rows that differ.
func (r *run) classify(ctx context.Context, rows []*row, found map[sourceKey]rowcheck.SourceRow) ([]*row, error) {
	for t, group := range byTable(rows) {
		if err := r.classifyTable(ctx, t, group, found); err != nil {
			return nil, err
		}
	}
	claims := map[targetKey]int{}
	claimants := where(rows, func(w *row) bool { return w.Result == Equal || w.Result == Changed })
	for _, w := range claimants {
		claims[w.place()]++
	}
	for _, w := range claimants {
		if claims[w.place()] > 1 {
			w.Result, w.Obstacle = Collision, "another source row has the same key in the target"
		}
	}
	return where(rows, (*row).differs), nil
}

func (r *run) classifyTable(ctx context.Context, t *table, rows []*row, found map[sourceKey]rowcheck.SourceRow) error {
	var present, deleted []*row
	var states []rowcheck.SourceRow
	for _, w := range rows {
		w.Result = gone
		if s, ok := found[w.sourceKey]; ok {
			present, states = append(present, w), append(states, s)
		} else if w.unwanted {
			deleted = append(deleted, w)
		}
	}
	outcomes, err := r.Sink.compare(ctx, t, states)
	if err != nil {
		return err
	}
	for i, w := range present {
		o := &outcomes[i]
		w.target, w.id, w.topic, w.kafkaKey = r.targetOf(t, o), o.ID, o.topic, bytes.Clone(o.kafkaKey)
		w.Target, w.Result, w.Columns, w.Obstacle = w.target.Name, o.result(), o.Columns, o.Reason
		if w.Result == Changed && r.Sink.Checker.Target(w.Target).InsertOnly {
			w.Obstacle = "the sink only inserts rows; a repair needs insert.mode=upsert"
		}
		if o.ID != "" && w.Result != Filtered { // the stored row's id can differ from the one that the scan saw
			w.target.touched.add(o.ID)
		}
	}
	deletions, err := r.Sink.checkDeletions(ctx, t, keysOf(deleted))
	for _, w := range deleted {
		if deletions[w.key].Exists {
			w.Result = Extra
		}
	}
	return err
}

// touched reads the topics from some offsets, and returns a test for the rows that have a record there.
func (r *run) touched(ctx context.Context, from Offsets, rows []*row) (func(*row) bool, error) {
	places, topics := map[targetKey]bool{}, map[string]bool{}
	for _, w := range rows {
		places[w.place()] = false
	}
	_, err := r.readSince(ctx, from, func(o *outcome) {
		if _, wanted := places[targetKey{o.Target, o.ID}]; wanted && o.ID != "" {
			places[targetKey{o.Target, o.ID}] = true
		}
		if o.Result == rowcheck.Skipped && !o.filtered && o.kafkaKey == nil { // such as a truncate
			topics[o.topic] = true
		}
	})
	return func(w *row) bool { return places[w.place()] || topics[w.topic] }, err
}

// readSince checks every record from some offsets to the high watermarks, which it returns.
func (r *run) readSince(ctx context.Context, from Offsets, each func(*outcome)) (Offsets, error) {
	ends, err := r.Sink.Log.Ends(ctx)
	if err != nil {
		return nil, err
	}
	err = r.Sink.Log.Read(ctx, from, ends, func(raws []pipeline.Raw) error {
		outcomes, err := r.Sink.checkRaw(ctx, raws, r.Sink.Ignore)
		for i := range outcomes {
			each(&outcomes[i])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	starts, err := r.Sink.Log.Starts(ctx)
	for tp, start := range starts {
		if start > from[tp] || ends[tp] < from[tp] {
			return nil, rowcheck.Refuse("Kafka has deleted records of %s that were written during the run; raise "+
				"the topic's retention", tp)
		}
	}
	return ends, err
}
