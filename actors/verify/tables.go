package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/rowcheck"
)

// table is a source's table in a run. Its Topic is the name after the source's transforms.
type table struct {
	rowcheck.Table
	source     *Source
	keyColumns []string
	targets    []*target
	ignore     []string // columns
	batch      int      // the number of its rows that may be in memory at once
	// tentative reports that only routing by content could bring its rows to the sink.
	tentative bool
	deletes   bool // its deletions remove rows from the target
	timed     bool // its forms were compared across a pause
	scanned   bool
}

func (t *table) describe(key rowcheck.Key) string {
	return describeKey(t.keyColumns, t.source.Reader.Describe(t.Name, key))
}

// describeKey returns id=1 or (a,b)=(1,2). It cuts a long key, because a report holds thousands.
func describeKey(columns []string, values string) string {
	if len(columns) == 1 {
		return fmt.Sprintf("%s=%.500s", columns[0], values)
	}
	return fmt.Sprintf("(%s)=(%.500s)", strings.Join(columns, ","), values)
}

// chooseTables finds the tables to compare, in the order of their targets' last results.
func (r *run) chooseTables(ctx context.Context) error {
	r.doing("listing the tables")
	candidates, err := r.listTables(ctx)
	if err != nil {
		return err
	}
	for _, t := range candidates {
		r.doing("examining " + t.Name)
		switch err := r.examine(ctx, t); {
		case rowcheck.Refused(err):
			r.refuse(t, err)
		case err != nil:
			return err
		default:
			r.tables, r.covered[t.Topic] = append(r.tables, t), true
		}
	}
	for _, name := range r.Tables {
		if !slices.ContainsFunc(candidates, func(t *table) bool { return t.hasName(name) }) {
			return rowcheck.Refuse("the sink receives no table named %.200q", name)
		}
	}
	if r.narrow(); len(r.tables)+len(r.report.Refused) == 0 {
		return rowcheck.Refuse("the sink reads the topic of no table of its sources")
	}
	for _, t := range r.tables {
		r.report.Estimate += t.Estimate
	}
	slices.SortStableFunc(r.tables, func(a, b *table) int { return r.lastVerified(a).Compare(r.lastVerified(b)) })
	return nil
}

// listTables returns the tables whose rows may reach the sink.
func (r *run) listTables(ctx context.Context) (all []*table, err error) {
	ends, err := r.Sink.Log.Ends(ctx)
	if err != nil {
		return nil, err
	}
	unexplained := ends.topics()
	for _, s := range r.Sources {
		tables, err := s.Reader.Tables(ctx)
		if err != nil {
			return nil, fmt.Errorf("connector %s: %w", s.Name, err)
		}
		for _, t := range tables {
			t.Topic = s.Stages.route(ctx, t.Topic)
			delete(unexplained, t.Topic)
			r.report.Captured = append(r.report.Captured, Table{s.Name, t.Name})
			all = append(all, &table{Table: t, source: s, ignore: slices.Clone(r.Sink.Ignore), batch: chunkRows,
				tentative: !r.Sink.Reads(t.Topic)})
		}
	}
	return slices.DeleteFunc(all, func(t *table) bool {
		return t.tentative && (len(unexplained) == 0 || !t.source.Stages.transforms())
	}), nil
}

// examine learns a table's key, targets and unstable columns from its first rows, and whether deletions arrive.
func (r *run) examine(ctx context.Context, t *table) (err error) {
	if t.keyColumns, err = t.source.Reader.KeyColumns(ctx, t.Name); err != nil {
		return err
	}
	rows, _, err := t.source.Reader.Scan(ctx, t.Name, "", sampleRows)
	if err != nil {
		return err
	}
	if err := r.Sink.findUnstable(ctx, t, rows, 0); err != nil {
		return err
	}
	outcomes, err := r.Sink.compare(ctx, t, rows)
	if err != nil {
		return err
	}
	var sample rowcheck.Key // the reader invents one for ""
	for i := range outcomes {
		if outcomes[i].Target != "" {
			r.targetOf(t, &outcomes[i])
			sample = rows[i].Key
		}
	}
	deletions, err := r.Sink.checkDeletions(ctx, t, []rowcheck.Key{sample})
	if o, ok := deletions[sample]; ok {
		if t.deletes = o.Result == rowcheck.Removal; len(t.targets) == 0 {
			r.targetOf(t, &o)
		}
	}
	return err
}

// refuse reports a table that cannot be verified. Its rows must not count as extra in a target that it shares.
func (r *run) refuse(t *table, err error) {
	r.Foreign[t.Topic] = true
	if (!t.tentative || len(t.targets) > 0) && (r.requested(t) || slices.Contains(r.tables, t)) {
		r.report.Refused = append(r.report.Refused, fmt.Sprintf("%s cannot be verified: %v.", t.Name, err))
	}
}

func (r *run) requested(t *table) bool {
	return len(r.Tables) == 0 || slices.ContainsFunc(r.Tables, t.hasName)
}

// hasName reports whether name is the table's or one of its targets', with or without the schema.
func (t *table) hasName(name string) bool {
	matches := func(full string) bool { return full == name || strings.HasSuffix(full, "."+name) }
	return matches(t.Name) || slices.ContainsFunc(t.targets, func(g *target) bool { return matches(g.Name) })
}

// narrow keeps the requested tables, and the tables that share a target with them.
func (r *run) narrow() {
	wanted := map[*table]bool{}
	var want func(*table)
	want = func(t *table) {
		if wanted[t] {
			return
		}
		wanted[t] = true
		for _, g := range t.targets {
			for _, other := range g.tables {
				want(other)
			}
		}
	}
	for _, t := range r.tables {
		if r.requested(t) {
			want(t)
		}
	}
	r.tables = slices.DeleteFunc(r.tables, func(t *table) bool { return !wanted[t] })
	maps.DeleteFunc(r.targets, func(_ string, g *target) bool { return !wanted[g.tables[0]] })
}

func (r *run) lastVerified(t *table) time.Time {
	var name string
	if len(t.targets) > 0 {
		name = t.targets[0].Name
	}
	return r.Verified[cmp.Or(name, t.Name)]
}
