package diagnose

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/redact"
)

// formerTasksTime is how long after a change of the configuration the former tasks may still report a loss.
const formerTasksTime = 10 * time.Second

// remainingCure returns the cure of a loss without the step that the user has already taken. A loss outlasts the
// correction of its cause, because the earlier data is still wrong.
func (f *Facts) remainingCure(loss finding.Entry) advice.Cure {
	corrected := f.corrected(loss)
	if len(corrected) == 0 || !f.Changed.After(loss.First) {
		return loss.Cure
	}
	text := "You have changed " + strings.Join(corrected, " and ") + ", but the earlier data is still affected. "
	if loss.Code == finding.NullReplaced {
		text += "First make every later converter, transform and sink keep NULLs; each has its own setting. "
	}
	tables := loss.Cure.Tables
	if table := f.capturedTable(loss); table != "" {
		tables = []string{table}
	}
	if len(tables) > 0 {
		return advice.Cure{Action: advice.ActionSnapshot, Tables: tables,
			Text: text + "Take a snapshot of the table, and then dismiss the finding."}
	}
	return advice.Outside(text + "Repair the destination or have the data sent again, and then dismiss the finding.")
}

// corrected returns the settings of a loss's cure that the user has applied.
func (f *Facts) corrected(loss finding.Entry) []string {
	if wanted := loss.Cure.Settings; len(wanted) > 0 {
		for key, value := range wanted {
			if !strings.EqualFold(f.config().setting(key), strings.TrimSpace(value)) {
				return nil
			}
		}
		// A cure may also copy inherited settings. Its text names the ones that matter, with their values.
		keys := slices.Sorted(maps.Keys(wanted))
		if i := slices.IndexFunc(keys, func(key string) bool {
			return strings.HasPrefix(loss.Cure.Text, "Set "+key+"=")
		}); i >= 0 {
			return keys[i : i+1]
		}
		return keys
	}
	return slices.DeleteFunc(slices.Clone(loss.Cure.Edit), func(key string) bool {
		return f.lastEvent(func(e *cluster.Event) bool {
			return e.What == "changed" && e.At.After(loss.First) && e.At.Add(formerTasksTime).After(loss.Last) &&
				slices.Contains(strings.Split(e.Text, ", "), redact.Name(key))
		}) == nil
	})
}

// capturedTable returns the table in which a change data capture connector has replaced NULLs, or "". The subject
// of that loss is "PREFIX.SCHEMA.TABLE.COLUMN in STAGE".
func (f *Facts) capturedTable(loss finding.Entry) string {
	column, ok := strings.CutPrefix(loss.Subject, f.config().setting("topic.prefix")+".")
	column, _, _ = strings.Cut(column, " in ")
	takesSignals := slices.ContainsFunc(f.Reports, func(r cluster.TaskReport) bool {
		return r.Capture != nil && r.Capture.Signals
	})
	if !ok || !takesSignals || loss.Code != finding.NullReplaced || strings.Count(column, ".") != 2 {
		return ""
	}
	return column[:strings.LastIndex(column, ".")]
}
