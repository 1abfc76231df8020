package inspect

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// Dismiss implements [cluster.FindingKeeper]. It changes nothing unless every ID is known.
func (in *Inspector) Dismiss(ctx context.Context, name string, req cluster.DismissRequest) (cluster.Findings, error) {
	out := cluster.Findings{Findings: []finding.Entry{}, Dismissals: []finding.Dismissal{}}
	if err := in.o.Findings.Refresh(ctx); err != nil {
		return out, err
	}
	e, err := in.Explain(ctx, name)
	if err != nil {
		return out, err
	}
	if req.Undo {
		out.Dismissals, err = undismiss(ctx, in.o.Findings, name, e.Dismissals, req.IDs)
		return out, err
	}
	var ids []string
	for _, id := range slices.Compact(slices.Sorted(slices.Values(req.IDs))) {
		chosen := slices.DeleteFunc(slices.Clone(e.Findings), func(f finding.Entry) bool {
			return f.ID != id && f.Code != id
		})
		if len(chosen) == 0 {
			return out, cluster.Errorf(http.StatusNotFound, "Connector %s has no finding with the ID or code %.80q",
				name, id)
		}
		for i, f := range chosen {
			if f.Code == finding.MoreFindings && f.Kind == finding.Loss && req.Always {
				return out, cluster.Errorf(http.StatusBadRequest, "The finding %s stands for losses of any kind, so it "+
					"cannot be dismissed for the future", id)
			}
			ids, out.Findings = append(ids, f.ID), append(out.Findings, f)
			d := finding.Dismissal{ID: f.ID, Code: f.Code, Subject: f.Subject, User: store.CauseOf(ctx).User,
				At: time.Now().UTC()}
			if id == f.Code && req.Always {
				if d.ID, d.Subject = f.Code, ""; i > 0 {
					continue
				}
			}
			if req.Always || f.Kind == finding.Risk {
				out.Dismissals = append(out.Dismissals, d)
			}
		}
	}
	return out, in.o.Findings.Dismiss(ctx, name, ids, out.Dismissals)
}

// undismiss removes the dismissals with the given IDs or codes, and returns them.
func undismiss(ctx context.Context, keeper *finding.Keeper, name string, all []finding.Dismissal,
	ids []string) (removed []finding.Dismissal, err error) {
	for _, id := range ids {
		if !slices.ContainsFunc(all, func(d finding.Dismissal) bool { return d.ID == id || d.Code == id }) {
			return nil, cluster.Errorf(http.StatusNotFound, "Connector %s has no dismissal with the ID or code %.80q",
				name, id)
		}
	}
	removed = slices.DeleteFunc(all, func(d finding.Dismissal) bool {
		return !slices.Contains(ids, d.ID) && !slices.Contains(ids, d.Code)
	})
	return removed, keeper.Undismiss(ctx, name, removed)
}

// ImportFindings implements [cluster.FindingKeeper].
func (in *Inspector) ImportFindings(ctx context.Context, name string, backup cluster.Findings) error {
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	if !in.o.Configs.Snapshot().Contains(name) {
		return cluster.Errorf(http.StatusNotFound, "Connector %s not found", name)
	}
	var losses []connectors.Finding
	for _, e := range backup.Findings {
		if e.Kind == finding.Loss {
			losses = append(losses, e.Finding)
		}
	}
	if err := in.o.Findings.Refresh(ctx); err != nil {
		return err
	}
	return in.o.Findings.Import(ctx, name, losses, backup.Dismissals)
}
