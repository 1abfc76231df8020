package finding

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/troupeio/troupe/connectors"
)

// Risks holds the risks of one run of a task. The zero value is ready, and it is safe for concurrent use.
type Risks struct {
	mu      sync.Mutex
	byCheck map[string][]Entry
}

// Set replaces the risks of one check, and logs the new ones. A risk that stays keeps its first time.
func (r *Risks) Set(log *slog.Logger, check string, risks []connectors.Finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(risks) == 0 {
		delete(r.byCheck, check)
		return
	}
	known := make(map[string]Entry, len(r.byCheck[check]))
	for _, e := range r.byCheck[check] {
		known[e.ID] = e
	}
	entries := make([]Entry, len(risks))
	for i, f := range risks {
		entries[i] = NewEntry(Risk, Normalize(f, nil))
		if old, ok := known[entries[i].ID]; ok {
			entries[i].First = old.First
		} else {
			logFinding(log, Risk, entries[i].Finding)
		}
	}
	if r.byCheck == nil {
		r.byCheck = make(map[string][]Entry)
	}
	r.byCheck[check] = entries
}

// List returns the current risks.
func (r *Risks) List() (out []Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, check := range slices.Sorted(maps.Keys(r.byCheck)) {
		out = append(out, r.byCheck[check]...)
	}
	return out
}

// Hide returns e without the secrets that hide removes. Its ID stays.
func (e Entry) Hide(hide func(string) string) Entry {
	e.Subject, e.Message, e.Cure = hide(e.Subject), hide(e.Message), e.Cure.Hide(hide)
	return e
}
