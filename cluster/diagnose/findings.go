package diagnose

import (
	"fmt"
	"slices"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// findings returns the losses and risks to display, including further risks.
func (f *Facts) findings(further ...finding.Entry) []finding.Entry {
	all := slices.Concat(f.Losses, f.Risks, further)
	for i, loss := range f.Losses {
		all[i].Cure = f.remainingCure(loss)
	}
	for _, r := range f.Reports {
		all = append(all, r.Risks...)
	}
	return finding.Select(all, f.Dismissals)
}

// incomplete returns the reason for a connector that has lost or changed data, or nil. It names the oldest loss.
// skipping is the reason for recently skipped records, or nil.
func incomplete(findings []finding.Entry, skipping *cluster.Reason) *cluster.Reason {
	losses := slices.DeleteFunc(slices.Clone(findings), func(e finding.Entry) bool { return e.Kind != finding.Loss })
	if len(losses) == 0 {
		return nil
	}
	first := losses[0]
	r := &cluster.Reason{State: "RUNNING", Health: cluster.HealthIncomplete, Cause: advice.DataLoss,
		Since: &first.First, What: finding.Sentence(first.Finding)}
	if len(losses) > 1 {
		r.What += fmt.Sprintf(" The connector has %d losses in all.", len(losses))
	}
	if isSkipLoss(first) && skipping != nil { // its cures are based on the error, which a finding cannot keep
		r.Stage, r.Cures = skipping.Stage, slices.Clone(skipping.Cures)
	} else if first.Cure.Text != "" {
		r.Cures = append(r.Cures, first.Cure)
	}
	r.Cures = append(r.Cures, advice.Cure{Action: advice.ActionDismiss, Finding: first.ID,
		Text: "Once the data is repaired, or if it is not needed, dismiss the finding."})
	return r
}

// alignSkipCures gives the losses of skipped records the first cure of the reason that knows their error, so that one
// fault has one cure.
func alignSkipCures(e *cluster.Explanation) {
	i := slices.IndexFunc(e.Reasons, func(r cluster.Reason) bool {
		return r.Health == cluster.HealthSkipping && len(r.Cures) > 0
	})
	for j, loss := range e.Findings {
		if i >= 0 && isSkipLoss(loss) && loss.Cure.Action == advice.ActionEdit {
			e.Findings[j].Cure = e.Reasons[i].Cures[0]
			e.Findings[j].Cure.Text += " The records that were already skipped must be read again."
		}
	}
}

func isSkipLoss(e finding.Entry) bool { return e.Code == finding.RecordsSkipped }
