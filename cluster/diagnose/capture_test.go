package diagnose

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

func TestCapture(t *testing.T) {
	reports := func(c capture.Report) change {
		return func(f *Facts, r *cluster.TaskReport) { f.Kind, r.Capture = "source", &c }
	}
	slot := func(bytes int64) *capture.Log { return &capture.Log{Slot: "s", RetainedBytes: bytes} }
	binlog := func(left time.Duration) *capture.Log { return &capture.Log{File: "b.7", PurgeAt: now.Add(left)} }
	paused := func(f *Facts, r *cluster.TaskReport) {
		f.Target = connectors.Paused
		taskIs("PAUSED", "")(f, r)
	}
	found := func(findings capture.Findings) change {
		return func(f *Facts, _ *cluster.TaskReport) { f.Database = findings }
	}
	noKey := []connectors.Finding{{Code: finding.UnsafeKey, Subject: "t", Message: "Table t has no key."}}
	asWarning := []capture.Warning{{Message: "Table t has no key."}}
	listed := func(_ *Facts, r *cluster.TaskReport) {
		r.Risks = []finding.Entry{finding.NewEntry(finding.Risk, noKey[0])}
	}
	for _, row := range []struct {
		name            string
		changes         []change
		notes, warnings string // patterns for all of them
	}{
		{name: "another connector"},
		{name: "class", changes: []change{func(_ *Facts, r *cluster.TaskReport) { r.ClassNote = "X runs from a jar" }},
			notes: `X runs from a jar\.`},
		{name: "last commit", notes: `The last commit was 3 minutes ago\.`,
			changes: []change{func(f *Facts, r *cluster.TaskReport) { r.LastCommit = new(f.Now.Add(-3 * time.Minute)) }}},
		{name: "little WAL", changes: []change{reports(capture.Report{Log: slot(5 << 20)})},
			notes: `Replication slot s retains 5\.0 MB of WAL\.`},
		{name: "much WAL", changes: []change{reports(capture.Report{Log: slot(12 << 30)})},
			notes: `.* 12 GB of WAL\.`, warnings: `.*12 GB of WAL, which can fill .*pg_stat_activity\.`},
		{name: "much WAL while paused", changes: []change{reports(capture.Report{Log: slot(1 << 30)}), paused},
			notes: `.*`, warnings: `.*1\.0 GB.* Resume the connector\. .*pg_drop_replication_slot\.`},
		{name: "much WAL after a failure",
			changes: []change{taskIs("FAILED", "x"), found(capture.Findings{Log: slot(2 << 30), Risks: noKey})},
			notes:   `.*2\.0 GB of WAL\.`, warnings: `.* Fix the problem .*\|Table t has no key\.`},
		{name: "near the limit",
			changes: []change{reports(capture.Report{Log: &capture.Log{Slot: "s", RetainedBytes: 60 << 20,
				SafeBytes: new(int64(-5))}})},
			notes: `.*`, warnings: `.*invalidates it after another 0 bytes .*`},
		{name: "first snapshot", changes: []change{reports(capture.Report{Log: slot(3 << 30),
			Snapshot: &capture.Snapshot{Kind: capture.Initial, State: capture.Running, Tables: 9, TablesDone: 2,
				Rows: 1500, Estimate: 6000, Current: []string{"a", "b", "c", "d"}}})},
			notes: `The initial snapshot is running: 2 of 9 tables, 1,500 of about 6,000 rows \(25 %\)\. ` +
				`Current: a, b, c and 1 more\.\|.*`, warnings: `.*snapshot\.max\.threads.*`},
		{name: "finished snapshot", changes: []change{reports(capture.Report{Snapshot: &capture.Snapshot{
			Kind: capture.Incremental, State: capture.Completed, Tables: 1, TablesDone: 1, Rows: 1, Estimate: 5}})},
			notes: `The incremental snapshot has completed: 1 of 1 table, 1 row\.`},
		{name: "short retention", changes: []change{reports(capture.Report{Log: binlog(5 * time.Hour)})},
			notes: `The offset is in binlog b\.7, which the server may purge in 5 hours\.`},
		{name: "short retention while paused",
			changes: []change{reports(capture.Report{Log: binlog(5 * time.Hour)}), paused},
			notes:   `.*`, warnings: `.*binlog b\.7, which .* in 5 hours\. Resume .*binlog_expire.*`},
		{name: "expired binlog", changes: []change{reports(capture.Report{Log: binlog(-time.Hour)})},
			notes: `.* at any time\.`, warnings: `.*far behind.*`},
		{name: "a warning from both sources",
			changes: []change{reports(capture.Report{Warnings: asWarning}), listed,
				found(capture.Findings{Risks: noKey})},
			warnings: `Table t has no key\.`},
		{name: "the warnings of an older node",
			changes: []change{reports(capture.Report{Warnings: append(asWarning,
				capture.Warning{Message: "Another."})})},
			warnings: `Table t has no key\.\|Another\.`},
	} {
		e := Explain(factsWith(row.changes...))
		var warnings []string
		for _, w := range e.Warnings {
			warnings = append(warnings, w.Message)
		}
		if len(e.Findings) != len(warnings) {
			t.Errorf("%s: the findings are %+v", row.name, e.Findings)
		}
		notes := strings.Join(e.Notes, "|")
		for _, c := range [][2]string{{row.notes, notes}, {row.warnings, strings.Join(warnings, "|")}} {
			if !regexp.MustCompile("^(?:" + c[0] + ")$").MatchString(c[1]) {
				t.Errorf("%s: got %q, want %s", row.name, c[1], c[0])
			}
		}
	}
}
