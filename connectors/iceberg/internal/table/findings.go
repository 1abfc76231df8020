package table

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// manySnapshots is the number above which a table's metadata slows every commit.
const manySnapshots = 5000

const rewriteText = "To write the missing rows again, stop the connector, set its offsets to the first missing " +
	"records, and resume it."

// reportReset reports that the table lacks rows that the connector has committed. reason follows "because".
func (w *Writer) reportReset(reason string) {
	connectors.ReportLoss(w.tc, connectors.Finding{Code: finding.TableReset, Subject: w.name,
		Message: fmt.Sprintf("The table %s lacks committed rows, because %s.", w.name, reason),
		Cure:    advice.Outside(rewriteText)})
}

// reportLostCommit returns the error that fails the task. The finding outlasts a restart, which cannot notice the loss.
func (w *Writer) reportLostCommit(ctx context.Context, lost lostCommit) error {
	w.reportReset(lost.Error())
	if err := connectors.AwaitLosses(ctx, w.tc); err != nil {
		return err
	}
	return advice.With(connectors.ConfigError("%v", lost), advice.DataLoss,
		advice.Outside("Use a catalog whose commits are atomic. "+rewriteText))
}

// setUpkeep sets one risk of the table, or ends it if the message is empty.
func (w *Writer) setUpkeep(aspect, message, cure string) {
	var risks []connectors.Finding
	subject := aspect + " of " + w.name
	if message != "" {
		risks = append(risks,
			connectors.Finding{Code: finding.TableUpkeep, Subject: subject, Message: message, Cure: advice.Outside(cure)})
	}
	connectors.SetRisks(w.tc, subject, risks)
}

// inspect raises the findings about a table, and waits until all losses are stored.
func (w *Writer) inspect(ctx context.Context, t *base, b *Batch, stored Offsets) error {
	var message string
	if len(t.Snapshots) > manySnapshots {
		message = "The table " + w.name + " has more than 5,000 snapshots, which slows commits and queries."
	}
	w.setUpkeep("snapshots", message, "Expire its snapshots regularly, for example with Spark's expire_snapshots.")
	if rolledBack(t.Table, w.branch, stored.Snapshot) {
		w.reportReset("it was rolled back")
	}
	for _, column := range b.Key {
		if !b.truncates && !slices.Contains(stored.Key, column.ID) && t.predates(column) {
			connectors.ReportLoss(w.tc, connectors.Finding{Code: finding.UpsertKeyMismatch, Subject: w.name,
				Message: "Earlier rows of the table " + w.name + " have no value in the new id column " + column.Name +
					", so updates and deletes do not find them.",
				Cure: advice.Outside("Delete the rows in which that column is null, and take a snapshot of the source table.")})
		}
	}
	return connectors.AwaitLosses(ctx, w.tc)
}

// predates reports whether a data file is known to have no values of a column that was added to the table later.
func (b *base) predates(column meta.Field) bool {
	lacks := func(s meta.Schema) bool { _, ok := s.Column(column.ID); return !ok }
	return column.InitialDefault == nil && slices.ContainsFunc(b.Schemas, lacks) &&
		slices.ContainsFunc(b.data, func(f *manifest.Entry) bool {
			i := slices.IndexFunc(f.Nulls, func(m manifest.Metric[int64]) bool { return m.Column == column.ID })
			return i < 0 && len(f.Nulls) > 0 || i >= 0 && f.Nulls[i].Value == f.Rows
		})
}

// rolledBack reports whether a branch is known not to descend from a snapshot.
func rolledBack(t *catalog.Table, branch string, id int64) bool {
	last := t.Snapshot(id)
	if _, exists := t.Ref(branch); last == nil || !exists { // a branch can be dropped after it was published
		return false
	}
	for s := range t.Ancestors(branch) {
		if s.Sequence <= last.Sequence || s.Parent == nil {
			return s.ID != id
		}
	}
	return false
}
