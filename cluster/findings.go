package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/troupeio/troupe/internal/finding"
)

// FindingKeeper is the part of a [Watcher] that changes findings. [Watcher.Explain] lists them.
type FindingKeeper interface {
	// Dismiss carries out a request, and returns the findings and dismissals that it has added or removed.
	Dismiss(ctx context.Context, name string, req DismissRequest) (Findings, error)
	// ImportFindings stores the losses and dismissals of a backup. It ignores risks.
	ImportFindings(ctx context.Context, name string, backup Findings) error
}

// Findings are the findings of a connector, and the dismissals that hide later ones.
type Findings struct {
	Findings   []finding.Entry     `json:"findings"`
	Dismissals []finding.Dismissal `json:"dismissals"`
}

// DismissRequest is the body of POST /connectors/{connector}/findings/dismiss.
type DismissRequest struct {
	// IDs are the IDs of findings, or codes, which select all findings with that code.
	IDs []string `json:"ids"`
	// Always also dismisses later findings. A risk is always dismissed in that way, because its cause remains.
	Always bool `json:"always,omitempty"`
	// Undo removes the dismissals with these IDs instead.
	Undo bool `json:"undo,omitempty"`
}

// WarningOf returns a finding in the form that clients of the member warnings know.
func WarningOf(e finding.Entry) Warning {
	w := Warning{Message: finding.Line(e.Finding), Finding: e.ID}
	if settings := slices.Concat(slices.Sorted(maps.Keys(e.Cure.Settings)), e.Cure.Edit); len(settings) > 0 {
		w.Setting = settings[0]
	}
	return w
}
