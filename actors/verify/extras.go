package verify

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/rowcheck"
)

// extraBatch is the most candidates for extra rows that one listing confirms.
const extraBatch = 50_000

// survey lists a scanned target, which is done unless it has unexplained rows. Those wait for [run.findExtras],
// because a later table may be routed to the same target.
func (r *run) survey(ctx context.Context, g *target) error {
	if !g.named {
		g.done, g.ExtrasSkipped = true, "no record shows the name of the target"
		return nil
	}
	info := r.Sink.Checker.Target(g.Name)
	g.Rounded, g.ValuesSkipped = slices.Clone(info.Rounded), info.ExistenceOnly
	if err := r.findCollisions(ctx, g); err != nil {
		return err
	}
	r.doing("listing the rows of " + g.Name)
	err := persist(ctx, func() error {
		g.listed = r.spill.newSet()
		return r.Sink.Checker.Rows(ctx, g.Name, func(id rowcheck.RowID) error { g.listed.add(id); return nil })
	})
	if err != nil {
		return err
	}
	if err := r.findDuplicates(ctx, g); err != nil {
		return err
	}
	_, unexplained := g.unexplained(0, 0)
	if unexplained > 0 {
		if err := r.follow(ctx); err != nil {
			return err
		}
		_, unexplained = g.unexplained(0, 0)
	}
	if g.keepsDeleted() {
		g.Counts[Kept], unexplained = unexplained, 0
	}
	g.done = unexplained == 0 && r.spill.err == nil
	if result := g.result(StateRunning); result.State == StateEqual {
		r.Completed(result)
	}
	return r.spill.err
}

// unexplained counts the listed rows, from a hash on, that neither a scan nor a record explains. It also returns the
// first hashes, up to limit.
func (g *target) unexplained(from uint64, limit int) (first []uint64, n int64) {
	for hash := range g.listed.without(g.seen, g.touched) {
		if hash < from {
			continue
		}
		if n++; len(first) < limit {
			first = append(first, hash)
		}
	}
	return first, n
}

// follow adds the rows of the records that have arrived since its last call to the touched sets.
func (r *run) follow(ctx context.Context) (err error) {
	r.followed, err = r.readSince(ctx, r.followed, func(o *outcome) {
		if g := r.targets[o.Target]; g != nil && o.ID != "" {
			g.touched.add(o.ID)
		}
	})
	return err
}

// findExtras classifies the unexplained rows of all targets.
func (r *run) findExtras(ctx context.Context) error {
	foreign, err := r.foreignTargets(ctx)
	if err != nil {
		return err
	}
	var undecided []string
	for _, g := range r.sortedTargets() {
		switch {
		case g.listed == nil || !g.scanned():
			continue
		case foreign[g.Name] || slices.ContainsFunc(g.Topics, func(topic string) bool { return r.Foreign[topic] }):
			g.ExtrasSkipped = "the target also receives records that do not come from the compared tables"
		case !g.done:
			undecided = append(undecided, g.Name)
			continue
		}
		g.done = true
	}
	if len(undecided) == 0 {
		return nil
	}
	r.doing("checking where other sinks write")
	sharing := r.Shared(ctx, undecided)
	for _, name := range undecided {
		g := r.targets[name]
		if sharing[name] == Shared {
			g.ExtrasSkipped = "another sink also writes to the target"
		} else if err := r.recordExtras(ctx, g, sharing[name]); err != nil {
			return err
		}
		g.done = true
	}
	return nil
}

// foreignTargets returns the targets of the topics that belong to no verifiable table, and notes these topics.
func (r *run) foreignTargets(ctx context.Context) (map[string]bool, error) {
	topics := r.settled.topics()
	maps.DeleteFunc(topics, func(topic string, _ bool) bool { return r.covered[topic] })
	if len(topics) == 0 {
		return nil, nil
	}
	if len(r.Tables) == 0 {
		r.report.Notes = append(r.report.Notes, "These topics belong to no compared table: "+
			strings.Join(slices.Sorted(maps.Keys(topics)), ", ")+".")
	}
	return Writer{r.Sink.Checker, r.Sink.Stages, r.Sink.Log}.sample(ctx, r.settled, topics)
}

func (r *run) recordExtras(ctx context.Context, g *target, sharing Sharing) error {
	for from, confirmed := uint64(0), int64(0); ; {
		candidates, n := g.unexplained(from, extraBatch)
		if n == 0 {
			return r.spill.err
		}
		ids, err := r.confirmExtras(ctx, g, candidates)
		if err != nil {
			return err
		}
		confirmed += int64(len(ids))
		later := n - int64(len(candidates))
		for chunk := range slices.Chunk(ids, chunkRows) {
			rows, err := r.identify(ctx, g, chunk)
			if err != nil {
				return err
			}
			for _, w := range rows {
				if sharing == MaybeShared {
					w.Obstacle = "it may belong to another sink, whose targets cannot be checked; see the worker's log"
				} else if w.Obstacle == "" && !r.Force && (confirmed+later)*10 > g.listed.size {
					w.Obstacle = NeedsForce
				}
			}
			if err := r.record(ctx, rows); err != nil {
				return err
			}
		}
		if from = candidates[len(candidates)-1] + 1; later == 0 {
			return nil
		}
	}
}

// confirmExtras returns the ids of the candidates that are extra.
//
// The order of its steps is the proof. After the settle, the copy lacks every row that was deleted before the scan
// reached it. A listed row that was inserted or replayed since has a record, which is read after the listing.
func (r *run) confirmExtras(ctx context.Context, g *target, candidates []uint64) ([]rowcheck.RowID, error) {
	for range rounds {
		if err := r.settle(ctx); err != nil {
			return nil, err
		}
		ids, err := r.relist(ctx, g, candidates)
		if err != nil {
			return nil, err
		}
		if err := r.follow(ctx); err != nil {
			return nil, err
		}
		if rewound, err := r.rewound(ctx); err != nil {
			return nil, err
		} else if !rewound {
			left, _ := g.unexplained(candidates[0], len(candidates))
			return slices.DeleteFunc(ids, func(id rowcheck.RowID) bool { return !hasHash(left, id) }), r.spill.err
		}
	}
	return nil, rowcheck.Refuse("the sink's offsets keep going back")
}

// relist returns the ids of a target's rows that have one of the sorted hashes.
func (r *run) relist(ctx context.Context, g *target, hashes []uint64) (ids []rowcheck.RowID, err error) {
	r.doing("listing the rows of " + g.Name)
	err = persist(ctx, func() error {
		ids = nil
		return r.Sink.Checker.Rows(ctx, g.Name, func(id rowcheck.RowID) error {
			if hasHash(hashes, id) {
				ids = append(ids, id)
			}
			return nil
		})
	})
	return ids, err
}

func hasHash(sorted []uint64, id rowcheck.RowID) bool {
	_, found := slices.BinarySearch(sorted, hashOf(id))
	return found
}
