package verify

import (
	"context"
	"maps"
	"slices"

	"github.com/troupeio/troupe/internal/rowcheck"
)

// findCollisions reports the source rows that share an id. seen has only hashes, so it scans again for their keys.
func (r *run) findCollisions(ctx context.Context, g *target) error {
	repeated := g.seen.repeated(maxDifferences / 2)
	if len(repeated) == 0 {
		return r.spill.err
	}
	byID, n := map[rowcheck.RowID][]*row{}, 0
	for _, t := range g.tables {
		err := r.scan(ctx, t, func(key rowcheck.Key, o *outcome) error {
			if o.Target == g.Name && hasHash(repeated, o.ID) && (n < maxDifferences || len(byID[o.ID]) < 2) {
				byID[o.ID], n = append(byID[o.ID], newRow(t, key, g)), n+1
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	var rows []*row
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		rows = append(rows, byID[id]...)
	}
	if err := r.confirm(ctx, rows); err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(w *row) bool { return w.Result != Collision })
	r.uncount(rows)
	return r.record(ctx, rows)
}

// uncount withdraws the earlier results of rows that get a new one.
func (r *run) uncount(rows []*row) {
	withdrawn := map[sourceKey]bool{}
	for _, w := range rows {
		withdrawn[w.sourceKey] = true
		w.target.Counts[Equal]--
	}
	r.open = slices.DeleteFunc(r.open, func(w *row) bool {
		if withdrawn[w.sourceKey] {
			w.target.Counts[Equal]++
			w.target.Counts[w.Result]--
		}
		return withdrawn[w.sourceKey]
	})
}

// findDuplicates reports the keys that a target without a unique index holds more than once.
func (r *run) findDuplicates(ctx context.Context, g *target) error {
	const obstacle = "the target has this key more than once"
	repeated := g.listed.repeated(maxDifferences)
	reported := func(w *row) bool { return w.target == g && w.Obstacle == obstacle }
	if len(repeated) == 0 || slices.ContainsFunc(r.open, reported) {
		return nil
	}
	ids, err := r.relist(ctx, g, repeated)
	if err != nil {
		return err
	}
	// A checker reports such a row as changed, but sending it again would fail or add another copy.
	r.uncount(where(r.open, func(w *row) bool { return w.target == g && hasHash(repeated, w.id) }))
	var rows []*row
	slices.Sort(ids)
	for i := 1; i < len(ids); i++ {
		if ids[i] == ids[i-1] {
			w := r.extraRow(g, ids[i], obstacle)
			w.Stage, rows = StageSink, append(rows, w)
		}
	}
	return r.record(ctx, rows)
}
