package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// muchWAL is the amount of retained WAL that is a risk.
	muchWAL = 1 << 30
	// purgeNoticeIdle is how long before the purge of its binlog a connector that does not read is at risk.
	purgeNoticeIdle = 24 * time.Hour
	// purgeNoticeReading is the same for a connector that reads. It is short, because some servers keep binlogs for
	// only a few hours.
	purgeNoticeReading = 30 * time.Minute
)

// addCapture adds the class that runs and the state of change data capture to a diagnosis that has its health.
func (f *Facts) addCapture(e *cluster.Explanation) {
	report := capture.Report{Log: f.Database.Log}
	known := f.Database.Log != nil
	for _, r := range f.Reports {
		if c := r.Capture; c != nil {
			report.Signals, report.Snapshot, known = c.Signals, c.Snapshot, true
			if c.Log != nil {
				report.Log = c.Log
			}
		}
	}
	if known {
		e.Capture = &report
	}
	if s := report.Snapshot; s != nil {
		e.Notes = append(e.Notes, snapshotNote(s))
	}
	if l := report.Log; l != nil {
		if note := f.logNote(l); note != "" {
			e.Notes = append(e.Notes, note)
		}
	}
	for _, r := range f.Reports {
		if note := sentence(r.ClassNote); note != "" && !slices.Contains(e.Notes, note) {
			e.Notes = append(e.Notes, note)
		}
	}
}

// addLastCommit notes the latest commit of a sink's tasks.
func (f *Facts) addLastCommit(e *cluster.Explanation) {
	var last time.Time
	for _, r := range f.Reports {
		if r.LastCommit != nil && r.LastCommit.After(last) {
			last = *r.LastCommit
		}
	}
	if !last.IsZero() {
		e.Notes = append(e.Notes, "The last commit was "+duration(f.Now.Sub(last))+" ago.")
	}
}

// captureRisks returns the risks of change data capture that no task lists as such. e has its health and its capture.
func (f *Facts) captureRisks(e *cluster.Explanation) (out []finding.Entry) {
	add := func(risk connectors.Finding) {
		risk.Count, risk.First, risk.Last = 1, f.Now, f.Now
		out = append(out, finding.NewEntry(finding.Risk, risk))
	}
	if c := e.Capture; c != nil && c.Log != nil {
		if code, message := f.logRisk(c.Log); code != "" {
			add(connectors.Finding{Code: code, Subject: cmp.Or(c.Log.Slot, c.Log.File), Message: message,
				Cure: advice.Outside(logCure(c.Log, e.Health, c))})
		}
	}
	for _, risk := range f.Database.Risks {
		add(risk)
	}
	for _, r := range f.Reports {
		if r.Capture == nil || len(r.Risks) > 0 {
			continue
		}
		// A node of Troupe 0.2 reports only warnings. Their texts are all that distinguishes them.
		for _, w := range r.Capture.Warnings {
			risk := connectors.Finding{Code: finding.CaptureSetup, Subject: w.Message, Message: w.Message}
			if w.Setting != "" {
				risk.Cure.Edit = []string{w.Setting}
			}
			add(risk)
		}
	}
	return out
}

func snapshotNote(s *capture.Snapshot) string {
	state := map[string]string{capture.Running: "is running", capture.Paused: "is paused",
		capture.Completed: "has completed", capture.Aborted: "was stopped"}[s.State]
	if state == "" { // of a later release
		state = "is " + s.State
	}
	rows := counted(s.Rows, "row", "rows")
	if s.Active() && s.Estimate > s.Rows {
		rows = fmt.Sprintf("%s of about %s (%d %%)", number(s.Rows), counted(s.Estimate, "row", "rows"),
			int(100*float64(s.Rows)/float64(s.Estimate)))
	}
	text := fmt.Sprintf("The %s snapshot %s: %s of %s, %s", s.Kind, state, number(int64(s.TablesDone)),
		counted(int64(s.Tables), "table", "tables"), rows)
	if s.Active() && len(s.Current) > 0 {
		const most = 3
		text += ". Current: " + strings.Join(s.Current[:min(most, len(s.Current))], ", ")
		if len(s.Current) > most {
			text += fmt.Sprintf(" and %d more", len(s.Current)-most)
		}
	}
	return text + "."
}

func (f *Facts) logNote(l *capture.Log) string {
	switch {
	case l.Slot != "":
		return fmt.Sprintf("Replication slot %s retains %s of WAL.", l.Slot, size(l.RetainedBytes))
	case l.File == "":
		return ""
	case l.PurgeAt.IsZero():
		return fmt.Sprintf("The offset is in binlog %s.", l.File)
	}
	return fmt.Sprintf("The offset is in binlog %s, which the server may purge %s.", l.File, f.when(l.PurgeAt))
}

func (f *Facts) when(t time.Time) string {
	if !t.After(f.Now) {
		return "at any time"
	}
	return "in " + duration(t.Sub(f.Now))
}

// logRisk describes a log that endangers the database's disk or the connector's position. code is "" if it does not.
func (f *Facts) logRisk(l *capture.Log) (code, message string) {
	notice := purgeNoticeIdle
	if slices.ContainsFunc(f.Reports, func(r cluster.TaskReport) bool {
		return r.State == "RUNNING" && len(r.Waits) == 0
	}) {
		notice = purgeNoticeReading
	}
	switch {
	case l.SafeBytes != nil && *l.SafeBytes < l.RetainedBytes:
		return finding.PositionAtRisk, fmt.Sprintf("Replication slot %s retains %s of WAL, and the server invalidates "+
			"it after another %s (max_slot_wal_keep_size), which loses the unread changes.", l.Slot,
			size(l.RetainedBytes), size(*l.SafeBytes))
	case l.RetainedBytes >= muchWAL:
		return finding.WALRetained, fmt.Sprintf("Replication slot %s retains %s of WAL, which can fill the database's "+
			"disk.", l.Slot, size(l.RetainedBytes))
	case !l.PurgeAt.IsZero() && l.PurgeAt.Sub(f.Now) < notice:
		return finding.PositionAtRisk, fmt.Sprintf("The connector still needs binlog %s, which the server may purge %s.",
			l.File, f.when(l.PurgeAt))
	}
	return "", ""
}

// logCure returns the advice that follows [Facts.logRisk].
func logCure(l *capture.Log, health string, r *capture.Report) string {
	otherwise := " If the connector is no longer needed, delete it and drop the slot with pg_drop_replication_slot."
	if l.Slot == "" {
		otherwise = " To gain time, raise binlog_expire_logs_seconds, or Amazon's binlog retention hours."
	}
	switch s := r.Snapshot; {
	case health == cluster.HealthPaused || health == cluster.HealthStopped:
		return "Resume the connector." + otherwise
	case rank(health) <= rank(cluster.HealthUnknown):
		return "Fix the problem that keeps the connector from reading." + otherwise
	case s.Active() && s.Kind != capture.Incremental:
		return "The connector reads the log after its snapshot, which snapshot.max.threads can shorten."
	case l.Slot == "":
		return "The connector is far behind the server." + otherwise
	}
	return "Either the connector is behind, or a long transaction is open: see pg_stat_activity."
}

// size formats a number of bytes with the units that PostgreSQL uses.
func size(bytes int64) string {
	value, unit := float64(max(bytes, 0)), ""
	for _, unit = range []string{"bytes", "kB", "MB", "GB", "TB"} {
		if value < 1024 || unit == "TB" {
			break
		}
		value /= 1024
	}
	if value < 10 && unit != "bytes" {
		return fmt.Sprintf("%.1f %s", value, unit)
	}
	return fmt.Sprintf("%.0f %s", value, unit)
}
