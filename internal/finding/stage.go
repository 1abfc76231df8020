package finding

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/nulls"
)

// ResendText ends every cure of [NullReplaced].
const ResendText = " The rows already written keep the default and must be sent again."

// KeepNulls returns the cure of [NullReplaced] for a stage that has a setting for it.
func KeepNulls(setting, value string) connectors.Cure {
	return advice.Set("Set "+setting+"="+value+"."+ResendText, setting, value)
}

// RemoveDefault returns the cure of [NullReplaced] for a stage that has no setting for it.
func RemoveDefault() connectors.Cure {
	return advice.Outside("No setting of this stage keeps the NULL, so remove the default from the field's schema, " +
		"for example by dropping the default of the source column." + ResendText)
}

// Stage collects the losses of one converter, transform or sink during a batch. It belongs to the stage's goroutine.
type Stage struct {
	nulls.Scanner
	Name     string          // such as value.converter
	NullCure connectors.Cure // of the NULLs in the scanner's tally
	To       any             // the first argument of [connectors.ReportLoss]

	others []connectors.Finding
}

// NewSinkStage returns the Stage of a sink task with the context tc.
func NewSinkStage(tc any, nullCure connectors.Cure) *Stage {
	return &Stage{Scanner: nulls.Scanner{Tally: new(nulls.Tally)}, Name: "the sink", NullCure: nullCure, To: tc}
}

// Add collects a loss. Repeats within a batch are only counted.
func (s *Stage) Add(f connectors.Finding) {
	f.Count = max(f.Count, 1)
	for i, old := range s.others {
		if old.Code == f.Code && old.Subject == f.Subject {
			s.others[i] = merge(old, f)
			return
		}
	}
	s.others = append(s.others, f)
}

// Report reports the collected losses. Call it before the batch leaves the stage. s may be nil.
func (s *Stage) Report() {
	if s == nil {
		return
	}
	for _, f := range s.others {
		connectors.ReportLoss(s.To, f)
	}
	s.others = nil
	if counts := s.Tally.Take(); counts != nil {
		s.reportNulls(counts)
	}
}

func (s *Stage) reportNulls(counts map[nulls.Field]int64) {
	byName := func(a, b nulls.Field) int { return strings.Compare(a.String(), b.String()) }
	for _, field := range slices.SortedFunc(maps.Keys(counts), byName) {
		subject, what := s.Name, "its schema in "
		if field.Name != "" {
			subject, what = field.String()+" in "+s.Name, "the field "
		}
		connectors.ReportLoss(s.To, connectors.Finding{Code: NullReplaced, Subject: subject, Count: counts[field],
			Message: "NULL was replaced by the default of " + what + subject + ".", Cure: s.NullCure})
	}
}
