package verify

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/rowcheck"
)

func (r *run) extraRow(g *target, id rowcheck.RowID, obstacle string) *row {
	checker := r.Sink.Checker
	key := describeKey(checker.Target(g.Name).KeyColumns, strings.Join(checker.Values(g.Name, id), ","))
	return &row{target: g, id: id, unwanted: true,
		Row: Row{Target: g.Name, Result: Extra, Key: key, Obstacle: obstacle}}
}

// identify returns the rows for the ids of extra rows, with their source keys where these can be proven.
func (r *run) identify(ctx context.Context, g *target, ids []rowcheck.RowID) (rows []*row, err error) {
	columns := r.Sink.Checker.Target(g.Name).KeyColumns
	for _, id := range ids {
		rows = append(rows, r.extraRow(g, id, "no deletion in the source is known to reach this row"))
	}
	for _, t := range g.tables {
		if err := r.proveKeys(ctx, t, columns, where(rows, func(w *row) bool { return w.table == nil })); err != nil {
			return nil, err
		}
	}
	found, err := lookUp(ctx, where(rows, func(w *row) bool { return w.table != nil }))
	if err != nil {
		return nil, err
	}
	// The source has some of these keys: the row was inserted just now, is unfit, or belongs elsewhere.
	present := where(rows, func(w *row) bool { _, ok := found[w.sourceKey]; return ok })
	current := copies(present)
	_, err = r.classify(ctx, current, found)
	for i, w := range present {
		w.Obstacle = "the source has the row, but a transform filters it or sends it elsewhere"
		if now := current[i]; now.Result == Unfit || now.Result != Filtered && now.place() == w.place() {
			w.Result = gone
		}
	}
	return rows, err
}

func copies(rows []*row) []*row {
	out := make([]*row, len(rows))
	for i, w := range rows {
		out[i] = new(*w)
	}
	return out
}

// proveKeys guesses the source keys of extra rows, because transforms cannot be inverted. It accepts a key whose
// deletion would remove the row.
func (r *run) proveKeys(ctx context.Context, t *table, columns []string, rows []*row) error {
	guesses := map[rowcheck.Key][]*row{}
	for _, w := range rows {
		if key, ok := t.guessKey(columns, r.Sink.Checker.Values(w.Target, w.id)); ok {
			guesses[key] = append(guesses[key], w)
		}
	}
	deletions, err := r.Sink.checkDeletions(ctx, t, slices.Collect(maps.Keys(guesses)))
	for key, o := range deletions {
		for _, w := range guesses[key] {
			if o.Result == rowcheck.Removal && w.place() == (targetKey{o.Target, o.ID}) {
				w.sourceKey, w.topic, w.kafkaKey = sourceKey{t, key}, o.topic, bytes.Clone(o.kafkaKey)
				w.Table, w.Key, w.Obstacle = t.Name, t.describe(key), ""
			}
		}
	}
	return err
}

// guessKey matches a target's key columns with the table's by name, or else by position.
func (t *table) guessKey(columns, values []string) (rowcheck.Key, bool) {
	ordered := make([]string, len(t.keyColumns))
	for i, name := range t.keyColumns {
		at := slices.IndexFunc(columns, func(c string) bool { return strings.EqualFold(c, name) })
		if at < 0 {
			at = i
		}
		if at >= len(values) {
			return "", false
		}
		ordered[i] = values[at]
	}
	return t.source.Reader.KeyOf(t.Name, ordered)
}
