package source

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// mostNamed is how many tables or transactions a status names.
const mostNamed = 20

func abridged(items []string) []string {
	if len(items) <= mostNamed {
		return items
	}
	return append(items[:mostNamed:mostNamed], fmt.Sprintf("and %d more", len(items)-mostNamed))
}

// status says why rows of r are not read, or is "".
func (r *reader) status() string {
	if r.problem != nil {
		return fmt.Sprintf("%s can't be read and is retried: %v", r.what, r.problem)
	}
	if r.locked {
		return fmt.Sprintf("%s is locked by another session, and is read when the lock is released", r.what)
	}
	if holders := r.hold.holders(); holders != "" {
		return fmt.Sprintf("new rows of %s are held back until the open transactions that write to it end: %s",
			r.what, holders)
	}
	return r.times.notice
}

// advice returns the cause and the cure of r's status, if they are known.
func (r *reader) advice() advice.Advice {
	if database.NoTable(r.problem) {
		return advice.Advice{Cause: advice.NotFound, Cures: []advice.Cure{advice.Outside(
			"Restore the table or its name, or change the connector's list of tables or its query.")}}
	}
	if r.times.notice != "" && !r.times.never && r.status() == r.times.notice {
		return advice.Advice{Cause: advice.Configuration, Cures: []advice.Cure{
			advice.Edit("If the column holds local times, set db.timezone to their zone.", "db.timezone"),
			advice.Outside("Otherwise correct the rows or the clock of their writer, or wait for that time.")}}
	}
	return database.AdviceOf(r.problem)
}

// report updates the task's status if r's status has changed.
func (t *Task) report(r *reader) {
	if text := r.status(); text != r.reported {
		r.reported = text
		t.showStatus()
	}
}

// showStatus passes the reasons of the session and of all readers to the worker, which keeps only one text.
func (t *Task) showStatus() {
	var lines []string
	if t.unreachable != "" {
		lines = append(lines, t.unreachable)
	}
	a := t.advice
	var hints []string // last, so that they do not displace a table that stands still
	for _, r := range t.readers {
		if r.problem != nil || r.locked || r.hold.waiting() && r.reported != "" {
			if len(lines) == 0 {
				a = r.advice()
			}
			lines = append(lines, r.reported)
		} else if r.reported != "" {
			if len(lines)+len(hints) == 0 {
				a = r.advice()
			}
			hints = append(hints, r.reported)
		}
	}
	advice.Waiting(t.tc, strings.Join(abridged(append(lines, hints...)), "\n"), a)
}

// subject names the table or the query in findings.
func (r *reader) subject() string {
	if r.table == "" {
		return r.what
	}
	return r.name.String()
}

// setRisks replaces the risks that one check has found for r.
func (r *reader) setRisks(check string, risks ...connectors.Finding) {
	connectors.SetRisks(r.tc, check+" of "+r.what, risks)
}

// reportRepeats reports that rows of an interrupted result are sent again. That is a loss only with exactly-once
// delivery, and in a mode that does not repeat rows anyway.
func (r *reader) reportRepeats() {
	if r.selection.mode == Bulk || !connectors.ExactlyOnce(r.tc) {
		r.log.Warn("The connection ended in the middle of a bulk read or between rows with the same key; "+
			"these rows are read again, and repeat", "for", r.what)
		return
	}
	connectors.ReportLoss(r.tc, connectors.Finding{Code: finding.RecordsRepeated, Subject: r.subject(),
		Message: fmt.Sprintf("Rows of %s were sent twice, because the connection ended between rows with the same "+
			"values in the mode's columns.", r.subject()),
		Cure: advice.Edit("Remove the duplicates, and use a mode with a unique incrementing column.",
			"mode", r.c.incrementingSetting())})
}
