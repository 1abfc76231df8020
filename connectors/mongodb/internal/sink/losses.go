package sink

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

func (t *task) countLosses(it *item) {
	r := it.record
	if !it.plan.encoder.KeepNulls {
		t.losses.Scan(r.ValueSchema, r.Value)
	}
	if r.Value.Kind() == data.KindMap && slices.ContainsFunc(it.writes, storesWrapper) {
		t.losses.Add(connectors.Finding{Code: finding.ValueChanged, Subject: r.Topic,
			Message: "The sink stored values such as $date from the topic " + r.Topic + " as embedded documents.",
			Cure:    cureExtendedJSON()})
	}
	if it.dropped != "" {
		t.losses.Add(connectors.Finding{Code: finding.ChangeDropped, Subject: r.Topic,
			Message: "The sink did not apply the " + it.dropped + " of a collection in the topic " + r.Topic + ".",
			Cure:    advice.Outside("Remove the collection's earlier documents from the destination.")})
	}
	if it.incomplete {
		t.losses.Add(connectors.Finding{Code: finding.ValueUnavailable, Subject: r.Topic,
			Message: "A document from the topic " + r.Topic +
				" lacks an unchanged large value that the source omitted.",
			Cure: advice.Outside("Set REPLICA IDENTITY FULL on the table, and take a snapshot of it.")})
	}
}

// storesWrapper reports whether a write has Extended JSON that was not interpreted. The server rejects it in an _id.
func storesWrapper(w write) bool {
	return bytes.IndexByte(w.body, '$') >= 0 && hasWrapper(w.body.Value()) && !hasWrapper(w.body.Get("_id"))
}

func hasWrapper(v document.Value) bool {
	for name, child := range v.Children().All() {
		if name == "$oid" || name == "$date" || name == "$binary" || strings.HasPrefix(name, "$number") ||
			hasWrapper(child) {
			return true
		}
	}
	return false
}

func cureExtendedJSON() advice.Cure {
	return advice.Set("Read Extended JSON, such as $oid and $date, with StringConverter. Rewind the offsets to "+
		"correct earlier documents.", "value.converter", "org.apache.kafka.connect.storage.StringConverter")
}

// checkPaths reports the patches of a sent group that may have changed the wrong field.
func (t *task) checkPaths(ctx context.Context, g *group) error {
	n, err := g.dotted.misread(ctx, g.collection(t.client))
	if err != nil && server.Code(err) != server.Unauthorized { // a custom role may allow only writes
		return t.client.Explain(err)
	}
	if g.dotted = nil; n > 0 {
		t.losses.Add(connectors.Finding{Code: finding.ChangeDropped, Subject: "names with dots in " + g.topic, Count: n,
			Message: "Updates from the topic " + g.topic + " changed a nested field instead of a field whose name " +
				"has a dot.",
			Cure: advice.Outside("Set change.stream.full.document=updateLookup or capture.mode=" +
				"change_streams_update_full on the source, copy the collection again, and dismiss this finding.")})
	}
	return nil
}

// cureOf returns the cure for a record that cannot be written. code is the server's error, or 0.
func cureOf(p *plan, r *data.Record, code int) advice.Cure {
	switch {
	case code == server.DollarField && r.Value.Kind() == data.KindMap:
		return cureExtendedJSON()
	case code == server.DuplicateKey && p.handler != nil:
		return advice.Restart("Replace the destination's unique index with an ordinary one. Lookups and repeated " +
			"events can violate it for a moment, although the source never does.")
	}
	return advice.Edit("Correct the setting that the error names, or keep such records in a dead letter queue.",
		"errors.tolerance", "errors.deadletterqueue.topic.name")
}

// reject handles a record that cannot be written. It returns an error unless the settings tolerate that.
func (t *task) reject(ctx context.Context, r *data.Record, cause error) error {
	p, err := t.planOf(r.Topic)
	if err != nil {
		return err
	}
	at := coordinatesOf(r)
	err = advice.With(&connectors.Error{JavaClass: connectors.DataException, Class: connectors.Poison,
		Msg: fmt.Sprintf("writing the record at offset %d of %s: %v", at.offset, at.TopicPartition, cause)},
		advice.BadRecord, cureOf(p, r, server.Code(cause)))
	reporter := t.context.ErrantRecords()
	if p.logs {
		t.context.Log().Error("A record cannot be written", "err", err)
	}
	switch {
	case !p.skips && (reporter == nil || p.strict):
		return err
	case !p.skips:
		return reporter.Report(ctx, r, err) // it applies errors.tolerance
	}
	t.losses.Add(connectors.Finding{Code: finding.RecordsSkipped, Subject: at.String(),
		Offsets: &connectors.OffsetRange{First: at.offset, Last: at.offset},
		Message: "The sink skipped records of " + at.String() + " that it could not write.",
		Cure: advice.Edit("Set errors.tolerance=all and a dead letter queue, and rewind the offsets.",
			"errors.tolerance", "errors.deadletterqueue.topic.name")})
	return nil
}
