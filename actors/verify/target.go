package verify

import (
	"maps"
	"slices"
)

// target collects the result for one table or index.
type target struct {
	Target
	tables []*table
	// seen has the ids of the scanned rows, touched those of later records and lookups, and listed the target's own.
	seen, touched, listed *idSet
	// named reports whether the checker has returned the name. Otherwise no record has shown the target of a table,
	// and the table's name stands for it.
	named bool
	done  bool // every row is classified
}

// attach returns the target with a name, and notes that a table has rows for it.
func (r *run) attach(t *table, name string) *target {
	g := r.targets[name]
	if g == nil {
		g = &target{Target: Target{Name: name, Counts: Counts{}, AsOf: r.started}, seen: r.spill.newSet(),
			touched: r.spill.newSet()}
		r.targets[name] = g
	}
	if !slices.Contains(t.targets, g) {
		t.targets, g.tables, g.done = append(t.targets, g), append(g.tables, t), false
	}
	return g
}

// targetOf returns the target under which a row of a table is counted.
func (r *run) targetOf(t *table, o *outcome) *target {
	switch {
	case o.Target != "":
		g := r.attach(t, o.Target)
		if g.named = true; !slices.Contains(g.Topics, o.topic) {
			g.Topics, r.covered[o.topic] = append(g.Topics, o.topic), true
		}
		return g
	case len(t.targets) > 0:
		return t.targets[0]
	}
	return r.attach(t, t.Name)
}

// result returns a copy of the target's result. unfinished is its state until a result is known.
func (g *target) result(unfinished State) Target {
	out := g.Target
	out.State, out.Counts, out.Topics = unfinished, maps.Clone(g.Counts), append([]string{}, g.Topics...)
	maps.DeleteFunc(out.Counts, func(_ Result, n int64) bool { return n <= 0 })
	if g.Counts.Sum(Differences...) > 0 {
		out.State = StateDifferent
	} else if g.done {
		out.State = StateEqual
	}
	for _, t := range g.tables {
		out.Tables, out.Ignored = append(out.Tables, Table{t.source.Name, t.Name}), include(out.Ignored, t.ignore...)
	}
	return out
}

// scanned reports whether all known tables of the target were read to their ends.
func (g *target) scanned() bool {
	return !slices.ContainsFunc(g.tables, func(t *table) bool { return !t.scanned })
}

// keepsDeleted reports whether a row can stay in the target after its deletion in the source.
func (g *target) keepsDeleted() bool {
	return slices.ContainsFunc(g.tables, func(t *table) bool { return !t.deletes })
}
