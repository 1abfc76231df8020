package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/troupeio/troupe/internal/capture"
)

// NeedsForce is the obstacle of extra rows that only [Request.Force] deletes.
const NeedsForce = "deleting more than a tenth of the target needs force, because the source may be the damaged side"

// resolve finds the stages of the new differences, and repairs them on request.
func (r *run) resolve(ctx context.Context) error {
	for _, g := range r.sortedTargets() {
		rows := where(r.open, func(w *row) bool { return w.target == g && w.Stage == "" && w.Result != Collision })
		if len(rows) > 0 && len(r.closed) < maxDifferences { // a large repair reads the topics only once
			if err := r.locate(ctx, g, rows); err != nil {
				return err
			}
		}
	}
	if !r.Repair {
		return nil
	}
	return r.repair(ctx, where(r.open, func(w *row) bool { return w.Obstacle == "" && w.Result != Unfit }))
}

// repair has the sources send rows again, and confirms the result.
func (r *run) repair(ctx context.Context, rows []*row) error {
	// An extra or changed row may hold a unique value that another row needs.
	for _, result := range []Result{Extra, Changed, Missing} {
		for t, group := range byTable(where(rows, func(w *row) bool { return w.Result == result })) {
			if err := r.resend(ctx, t, group); err != nil {
				return err
			}
		}
	}
	after := copies(rows)
	if err := r.confirm(ctx, after); err != nil {
		return err
	}
	for i, w := range rows {
		if after[i].differs() {
			w.Obstacle = cmp.Or(after[i].Obstacle, "the row was sent again and still differs")
			continue
		}
		w.target.Counts[w.Result]--
		if w.Repaired = after[i].Result != Busy; w.Repaired {
			w.target.Counts[Repaired]++
		} else {
			w.Result = Busy
			w.target.Counts[Busy]++
		}
		r.mention(w)
	}
	r.open = slices.DeleteFunc(r.open, func(w *row) bool { return w.Repaired || w.Result == Busy })
	return nil
}

func (r *run) resend(ctx context.Context, t *table, rows []*row) error {
	r.doing("sending rows of " + t.Name + " again")
	request := capture.Resending{Table: t.Name}
	for _, w := range rows {
		request.Keys = append(request.Keys, []byte(w.key))
	}
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	return r.signal(ctx, t.source, capture.Signal{Type: capture.Resend, Data: body})
}
