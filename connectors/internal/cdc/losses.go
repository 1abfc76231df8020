package cdc

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// AllTables is the subject of a loss whose tables are unknown, or too many to list.
const AllTables = "the captured tables"

// maxGapTables is the number of tables up to which each one gets a loss of its own after a gap.
const maxGapTables = finding.Max / 2

// pendingLosses counts the losses that occur between two batches. The zero value is ready, and it is safe for
// concurrent use.
type pendingLosses struct {
	any    atomic.Bool // counts is not empty
	mu     sync.Mutex
	counts map[lossKey]*connectors.Finding
}

type lossKey struct{ code, subject string }

// countLoss counts one occurrence of a loss. It calls describe only for the first one in a batch.
func (s *Settings) countLoss(code, subject string, describe func() (message string, cure advice.Cure)) {
	p, key := &s.losses, lossKey{code, subject}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts[key] == nil {
		if p.counts == nil {
			p.counts = map[lossKey]*connectors.Finding{}
		}
		message, cure := describe()
		p.counts[key] = &connectors.Finding{Code: code, Subject: subject, Message: message, Cure: cure}
		p.any.Store(true)
	}
	p.counts[key].Count++
}

// reportLosses passes the counted losses to the worker. The emitter calls it before each batch.
func (s *Settings) reportLosses() {
	p := &s.losses
	if !p.any.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.counts {
		connectors.ReportLoss(s.taskContext, *f)
	}
	clear(p.counts)
	p.any.Store(false)
}

// RowsMissing reports that rows of a table, or of [AllTables], may be missing or outdated. because is a clause.
func (r *Run) RowsMissing(table, because string) {
	r.Settings.countLoss(finding.RowsMissing, table, func() (string, advice.Cure) {
		cure := advice.Cure{Tables: []string{table},
			Text: "Fix the cause, and take a snapshot of the table: a blocking one if it has no primary key."}
		if table == AllTables {
			cure = advice.Outside("Fix the cause, take a snapshot of the affected tables, and dismiss this finding.")
		}
		return fmt.Sprintf(rowsMissingFormat, table, because), cure
	})
}

const rowsMissingFormat = "Rows of %s may be missing or outdated in Kafka, because %s."

// NeedsSnapshot is [Run.RowsMissing] for a table that has entered the capture with rows. It takes effect at once.
func (r *Run) NeedsSnapshot(table, because string, cure advice.Cure) {
	connectors.ReportLoss(r.Task, connectors.Finding{Code: finding.RowsMissing, Subject: table,
		Message: fmt.Sprintf(rowsMissingFormat, table, because), Cure: cure})
}

// BecauseKeyRewritten is the reason for [Run.DeletesMissed] after a migration that may have changed keys.
const BecauseKeyRewritten = "a migration rewrote a key column; dismiss this finding if all keys kept their values"

// DeletesMissed reports that rows of a table, or of [AllTables], may have been removed without a record.
func (r *Run) DeletesMissed(table, because string) {
	r.Settings.countLoss(finding.DeletesMissed, table, func() (string, advice.Cure) {
		return fmt.Sprintf("Kafka may keep rows of %s that the database no longer has, because %s.", table, because),
			advice.Outside("A snapshot sends no deletes. Remove these rows from the destination, or empty it and then " +
				"take a snapshot; then dismiss this finding.")
	})
}

// Truncated reports the TRUNCATE of a captured table as a loss if only the default of skipped.operations omits it.
func (r *Run) Truncated(id TableID) {
	const setting = "skipped.operations"
	s, table := r.Settings, id.String()
	if _, chosen := s.Raw[setting]; chosen || s.IsSignalTable(id) {
		return
	}
	s.countLoss(finding.DeletesMissed, table, func() (string, advice.Cure) {
		return "Kafka may keep rows of " + table + " that the database no longer has, because the table was " +
				"truncated and " + setting + " omits TRUNCATE by default.",
			advice.Set("Remove the truncated rows from the destination, and dismiss this finding. Set "+setting+
				"=none to send later truncations, if the consumers handle them, or "+setting+"=t to ignore them.",
				setting, "none")
	})
}

// AnyOp stands for a change whose operation is unknown.
const AnyOp Op = 0

// Skipped reports a change of a table, or of [AllTables], that gets no record although the settings select it.
func (r *Run) Skipped(table string, op Op, because string) {
	if r.Settings.Skips(op) {
		return
	}
	if op == Delete || op == Truncate || op == AnyOp && !r.Settings.Skips(Delete) {
		r.DeletesMissed(table, because)
	}
	if op != Delete && op != Truncate {
		r.RowsMissing(table, because)
	}
}

// AwaitLosses blocks until the losses so far are stored. Call it before a step that destroys their evidence.
func (r *Run) AwaitLosses(ctx context.Context) error {
	r.Settings.reportLosses()
	return connectors.AwaitLosses(ctx, r.Task)
}

// RestartSnapshot reports that an interrupted first snapshot starts over at a new position.
func (r *Run) RestartSnapshot(ctx context.Context) error {
	r.DeletesMissed(AllTables, "an interrupted snapshot could not be resumed and started over")
	return r.AwaitLosses(ctx)
}

// reportPlan reports the changes and rows that a plan omits. The plan may replace the slot or the history, so
// reportPlan returns only when the losses are stored.
func (r *Run) reportPlan(session Session, state State, plan Plan) error {
	var because string
	gap := state.AcceptedGap || plan.Fresh && (state.Gap != nil || state.NoSchema != nil)
	switch {
	case state.AcceptedGap:
		because = "the connector continued after a gap in the database's log"
	case gap:
		because = "the connector could not continue at its offset and started over"
		r.Log.Info("Starting over with a new snapshot, as snapshot.mode allows",
			"reason", errors.Join(state.Gap, state.NoSchema))
	case state.InSnapshot && !plan.Data:
		because = "the connector stopped during its snapshot and snapshot.mode omits the remaining rows"
	case plan.Fresh:
		r.Skipped(AllTables, Delete, "snapshot.mode=always, unlike initial, skips the changes that were made while "+
			"the task was stopped")
		return r.AwaitLosses(r.ctx)
	default:
		return nil
	}
	all, err := session.Tables(r.ctx)
	if err != nil {
		return err
	}
	if gap && !r.Settings.Skips(Delete) {
		r.DeletesMissed(AllTables, because)
		r.Settings.reportLosses() // first, so that it is the loss that the connector's health names
	}
	if tables := r.Settings.dataTables(all); len(tables) > maxGapTables {
		r.RowsMissing(AllTables, because)
	} else {
		for _, id := range tables {
			r.RowsMissing(id.String(), because)
		}
	}
	return r.AwaitLosses(r.ctx)
}

// ValueLost reports that a record lacks the value of a column. what continues a sentence that begins with the column.
// A snapshot cures the loss once the cause is gone. It is safe for concurrent use.
func (t *Table) ValueLost(column int, what string, cure advice.Cure) {
	name := t.qualified(&t.Columns[column])
	for i := range t.fields {
		if f := &t.fields[i]; f.column == column && f.mask != nil && f.mask.kind == maskConstant {
			return
		}
	}
	t.settings.countLoss(finding.ColumnValueLost, name, func() (string, advice.Cure) {
		return t.describeLoss(name, what, cure)
	})
}

// ValueInexact reports a risk about a column until the task stops. Its arguments are as for [Table.ValueLost].
func (t *Table) ValueInexact(column int, what string, cure advice.Cure) {
	name := t.qualified(&t.Columns[column])
	t.settings.SetRisks(finding.ColumnInexact+" "+name, connectors.Finding{Code: finding.ColumnInexact, Subject: name,
		Message: "Column " + name + " " + what + ".", Cure: cure})
}

func (t *Table) describeLoss(column, what string, cure advice.Cure) (string, advice.Cure) {
	cure.Text, cure.Tables = cure.Text+" Then take a snapshot of the table.", []string{t.name}
	return "Column " + column + " " + what + ".", cure
}

var cureOmitted = advice.Set("Set include.unknown.datatypes=true, or omit the column with column.exclude.list.",
	"include.unknown.datatypes", "true")

// reportOmitted reports the columns that a new record of the table lacks.
func (t *Table) reportOmitted() {
	for i := range t.omitted {
		o := &t.omitted[i]
		t.settings.countLoss(finding.ColumnValueLost, o.Column, func() (string, advice.Cure) {
			return t.describeLoss(o.Column, "is omitted from records, because "+o.Because, o.Cure)
		})
	}
}

// SetRisks is [connectors.SetRisks] for the task that has these settings. It does nothing outside a task.
func (s *Settings) SetRisks(check string, risks ...connectors.Finding) {
	connectors.SetRisks(s.taskContext, check, risks)
}
