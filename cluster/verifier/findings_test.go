package verifier

import (
	"testing"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

func TestClearing(t *testing.T) {
	now, table := time.Now(), verify.Table{Source: "source", Name: "public.a"}
	equal := verify.Target{Name: "a", State: verify.StateEqual, AsOf: now, Tables: []verify.Table{table},
		Topics: []string{"my-a"}}
	different, old, kept, shallow := equal, equal, equal, equal
	different.State, old.AsOf = verify.StateDifferent, now.Add(-time.Hour)
	kept.Counts, shallow.ValuesSkipped = verify.Counts{verify.Kept: 1}, "the index has no source"
	other := func(reads bool, targets ...verify.Target) []otherSink {
		return []otherSink{{func(string) bool { return reads }, targets}}
	}
	for name, row := range map[string]struct {
		code, subject string
		target        verify.Target
		others        []otherSink
		sink, source  bool // the loss is cleared if it is the sink's, or the source's
	}{
		"own difference":        {finding.CopyDiffers, "a", equal, nil, true, false},
		"another target":        {finding.CopyDiffers, "b", equal, nil, false, false},
		"still different":       {finding.CopyDiffers, "a", different, nil, false, false},
		"a partition":           {finding.RecordsDeleted, "my-a-0", equal, nil, true, false},
		"another topic":         {finding.RecordsDeleted, "my-a-b-0", equal, nil, false, false},
		"placeholder":           {finding.ValueUnavailable, "a from my-a-0", equal, nil, true, false},
		"rounding":              {finding.ValueChanged, "a", equal, nil, false, false},
		"a lost column":         {finding.ColumnValueLost, "public.a", equal, nil, false, false},
		"rows":                  {finding.RowsMissing, "public.a", equal, other(false), false, true},
		"loss during the run":   {finding.RowsMissing, "public.a", old, nil, false, false},
		"values not compared":   {finding.RowsMissing, "public.a", shallow, nil, false, false},
		"a table not compared":  {finding.RowsMissing, allTables, equal, nil, false, false},
		"deletes":               {finding.DeletesMissed, "public.a", equal, nil, false, true},
		"deletes, rows kept":    {finding.DeletesMissed, "public.a", kept, nil, false, false},
		"other sink equal":      {finding.RowsMissing, "public.a", equal, other(true, equal), false, true},
		"other sink unverified": {finding.RowsMissing, "public.a", equal, other(true), false, false},
		"other sink outdated":   {finding.RowsMissing, "public.a", equal, other(true, old), false, false},
	} {
		f := connectors.Finding{Code: row.code, Subject: row.subject, Last: now.Add(-time.Minute)}
		r := verify.Report{Finished: true, Targets: []verify.Target{row.target},
			Captured: []verify.Table{table, {Source: "source", Name: "public.b"}}}
		sink, source := clearsSinkLoss(r, f), clearsSourceLoss(r, "source", f, row.others)
		if sink != row.sink || source != row.source {
			t.Errorf("%s: cleared on the sink: %t, on the source: %t", name, sink, source)
		}
	}
}
