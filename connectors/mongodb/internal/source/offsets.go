package source

import (
	"context"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

func tokenText(at *changes.Position) data.Value {
	return data.OfString(document.Relaxed.Text(document.Doc(at.Token)))
}

func offsetOf(at *changes.Position, heartbeat bool) *data.MapValue {
	var b data.MapBuilder
	b.PutString("_id", tokenText(at))
	if at.Copy != nil {
		b.PutString("copy", data.OfString("true")) // the jar then starts the copy over
	}
	if heartbeat {
		b.PutString("HEARTBEAT", data.OfString("true"))
	}
	at.PutOffset(&b)
	return b.Build()
}

// restore reads the stored position, if there is one.
func (t *task) restore(ctx context.Context) error {
	offset, err := t.context.Offsets().Offset(ctx, t.partition)
	if err != nil {
		return connectors.Errorf("reading the stored offset: %w", err)
	}
	if offset == nil {
		t.reportOtherOffsets(ctx)
		return nil
	}
	connectors.ResolveLoss(t.context, finding.RowsMissing, "offset "+changes.Member(t.partition, "ns"))
	token, _ := document.Parse(changes.Member(offset, "_id"))
	at, copying := changes.Restore(changes.Token(token), offset), changes.Member(offset, "copy") != ""
	if copying && startupMode(t.values) != "copy_existing" {
		reportMissing(t.context, watched, "the copy was interrupted, and startup.mode omits its rest")
		at.Copy = nil
	}
	if err = at.Token.Check("_id"); err == nil {
		t.at = &at
	} else if copying { // the jar stores no token during its copy
		reportDeletesMissed(t.context, watched, "the jar's interrupted copy could not be resumed")
		return nil
	}
	return err
}

// reportOtherOffsets reports that the task starts without a position, although the connector has had one.
func (t *task) reportOtherOffsets(ctx context.Context) {
	lister, ok := t.context.Offsets().(contract.OffsetLister)
	if !ok {
		return
	}
	all, err := lister.All(ctx)
	if err != nil {
		t.context.Log().Warn("Listing the connector's other offsets failed", "err", err)
	}
	for _, o := range all {
		name := changes.Member(o.Partition, "ns")
		f := connectors.Finding{Code: finding.PositionAtRisk, Subject: "offset " + name,
			Message: "The connector started over, and omits the changes since its offset under the name " + name + ".",
			Cure:    advice.Set("To continue at that offset, set "+partitionSetting+".", partitionSetting, name)}
		switch {
		case name == "" || o.Offset == nil:
		case strings.HasSuffix(name, "/"+t.reader.Scope.String()): // the same collections
			f.Code = finding.RowsMissing
			connectors.ReportLoss(t.context, f)
		default:
			connectors.SetRisks(t.context, "offsets", []connectors.Finding{f})
		}
	}
}
