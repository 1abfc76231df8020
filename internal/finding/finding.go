// Package finding keeps the findings of connectors: the losses, which are stored until they are cured or dismissed, and
// the risks, which exist as long as their cause is seen. [connectors.Finding] has their fields.
package finding

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
)

// Kind shows whether a finding has happened or may happen.
type Kind string

// The kinds of findings.
const (
	Loss Kind = "loss"
	Risk Kind = "risk"
)

// Max is the number of findings that a connector keeps. A finding with the code [MoreFindings] counts the others.
const Max = 100

// The limits on a finding's texts, in bytes.
const (
	maxCode    = 64
	maxSubject = 500
	maxText    = 1000
)

// Entry is a finding as REST shows it.
type Entry struct {
	ID   string `json:"id"`
	Kind Kind   `json:"kind"`
	connectors.Finding
}

// NewEntry returns the entry of a finding.
func NewEntry(kind Kind, f connectors.Finding) Entry { return Entry{ID(f.Code, f.Subject), kind, f} }

// ID returns the identifier of a connector's finding. It is stored, so it must not change.
func ID(code, subject string) string {
	sum := sha256.Sum256([]byte(code + "\x00" + subject))
	return hex.EncodeToString(sum[:4])
}

// Sentence returns a finding's message. It begins with the subject if the message does not name it.
func Sentence(f connectors.Finding) string {
	if strings.Contains(f.Message, f.Subject) {
		return f.Message
	}
	return f.Subject + ": " + f.Message
}

// Line returns the subject, the message and the cure of a finding in one line.
func Line(f connectors.Finding) string { return strings.TrimSpace(Sentence(f) + " " + f.Cure.Text) }

// Normalize returns a finding that occurs now in the form in which it is kept: in single lines of limited length,
// without the secrets that hide removes, and with the action of its cure. hide may be nil.
func Normalize(f connectors.Finding, hide func(string) string) connectors.Finding {
	if hide == nil {
		hide = func(s string) string { return s }
	}
	f.Code, f.Subject = cut(cmp.Or(f.Code, "other"), maxCode), cut(hide(f.Subject), maxSubject)
	f.Message = cut(hide(f.Message), maxText)
	if f.Message != "" && !strings.HasSuffix(f.Message, ".") {
		f.Message += "."
	}
	f.Cure = f.Cure.Hide(hide)
	f.Cure.Text = cut(f.Cure.Text, maxText)
	switch c := &f.Cure; {
	case c.Action != "":
	case len(c.Settings)+len(c.Unset) > 0:
		c.Action = advice.ActionSet
	case len(c.Edit) > 0:
		c.Action = advice.ActionEdit
	case len(c.Tables) > 0:
		c.Action = advice.ActionSnapshot
	}
	if f.Offsets != nil {
		f.Offsets = new(*f.Offsets)
	}
	now := time.Now().UTC()
	f.Count, f.First, f.Last = max(f.Count, 1), now, now
	return f
}

func cut(text string, limit int) string {
	if text = errtext.OneLine(text); len(text) > limit {
		text = strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// merge returns the sum of two findings with the same code and subject. The texts come from the later one.
func merge(a, b connectors.Finding) connectors.Finding {
	if b.Last.Before(a.Last) {
		a, b = b, a
	}
	if x, y := a.Offsets, b.Offsets; x != nil && y != nil {
		overlap := max(0, min(x.Last, y.Last)-max(x.First, y.First)+1)
		b.Count -= min(overlap, a.Count, b.Count)
		b.Offsets = &connectors.OffsetRange{First: min(x.First, y.First), Last: max(x.Last, y.Last)}
	}
	b.Offsets, b.Count = cmp.Or(b.Offsets, a.Offsets), a.Count+b.Count
	if a.First.Before(b.First) {
		b.First = a.First
	}
	return b
}

// overflow returns the finding that counts n findings beyond [Max].
func overflow(n int64, at time.Time) connectors.Finding {
	return connectors.Finding{Code: MoreFindings, Count: n, First: at, Last: at,
		Message: fmt.Sprintf("The connector has more than %d findings, and the others are only counted.", Max),
		Cure:    advice.Outside("Search the worker's log for them, and fix or dismiss the listed findings.")}
}

// Select returns the findings to display: the losses before the risks and the oldest first, each once, without the
// dismissed ones, and at most [Max] followed by a count of the others.
func Select(all []Entry, dismissals []Dismissal) []Entry {
	dismissed, seen := make(map[string]bool), make(map[string]bool)
	for _, d := range dismissals {
		dismissed[d.ID] = true
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), a.First.Compare(b.First))
	})
	out, more := []Entry{}, NewEntry(Risk, overflow(0, time.Time{}))
	for _, e := range all {
		if seen[e.ID] || e.Code != MoreFindings && (dismissed[e.ID] || dismissed[e.Code]) {
			continue
		}
		seen[e.ID] = true
		if e.Code != MoreFindings && len(out) < Max {
			out = append(out, e)
			continue
		}
		if more.Count == 0 {
			more.Kind, more.First, more.Last = e.Kind, e.First, e.Last
		}
		if e.Code != MoreFindings {
			e.Count = 1
		}
		more.Count += e.Count
	}
	if more.Count > 0 && (more.Kind == Loss || !dismissed[more.ID] && !dismissed[MoreFindings]) {
		out = append(out, more)
	}
	return out
}

// logFinding logs the first occurrence of a finding.
func logFinding(log *slog.Logger, kind Kind, f connectors.Finding) {
	log.Warn(Line(f), "finding", ID(f.Code, f.Subject), "kind", string(kind), "code", f.Code)
}
