package debezium

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// maxCollections bounds the cached schemas.
const maxCollections = 10000

// The positions of MongoDB's fields in the source block.
const (
	sourceCollection = cdc.SourceOwn + iota
	sourceOrd
	sourceLSID
	sourceTxnNumber
	sourceWallTime
)

func jsonSchema() *data.Schema { return cdc.Named(data.String, "data.Json").Optional().MustBuild() }

var updateSchemas = sync.OnceValues(func() (description, truncated *data.Schema) {
	const prefix = "connector.mongodb.changestream."
	truncated = cdc.Named(data.Struct, prefix+"truncatedarray").Field("field", data.StringSchema).
		Field("size", data.Int32Schema).MustBuild()
	return cdc.Named(data.Struct, prefix+"updatedescription").Optional().
		Field("removedFields", data.NewArraySchema(data.StringSchema).Optional().MustBuild()).
		Field("updatedFields", jsonSchema()).
		Field("truncatedArrays", data.NewArraySchema(truncated).Optional().MustBuild()).MustBuild(), truncated
})

// collection has the schemas of a captured collection.
type collection struct {
	*cdc.Table
	envelope, source *data.Schema
	constants        []data.Value // of the source block
	fields           fieldFilter
	lacksImages      bool
}

// collection returns nil unless an event's ns is captured.
func (s *session) collection(ns document.Value) *collection {
	c, ok := s.collections[string(ns.Data)]
	if ok {
		return c
	}
	if ns.Data = slices.Clone(ns.Data); s.options.Selects(changes.NamespaceOf(ns)) {
		c = s.newCollection(tableID(changes.NamespaceOf(ns)))
	}
	if len(s.collections) == maxCollections {
		clear(s.collections)
	}
	s.collections[string(ns.Data)] = c
	return c
}

func (s *session) newCollection(id cdc.TableID) *collection {
	if !slices.Contains(s.known, id) {
		s.known = append(s.known, id)
		s.reportMatches()
	}
	c := &collection{Table: s.run.Collection(id)}
	c.source = s.settings.SourceSchema("io.debezium.connector.mongo.Source").Field("collection", data.StringSchema).
		Field("ord", data.Int32Schema).Field("lsid", data.OptionalStringSchema).
		Field("txnNumber", data.OptionalInt64Schema).Field("wallTime", data.OptionalInt64Schema).MustBuild()
	description, _ := updateSchemas()
	c.envelope = data.NewStructSchema().Name(s.settings.SchemaName(c.Topic+".Envelope")).
		Field("before", jsonSchema()).Field("after", jsonSchema()).Field("updateDescription", description).
		Field("source", c.source).Field("op", data.OptionalStringSchema).Field("ts_ms", data.OptionalInt64Schema).
		Field("transaction", cdc.TransactionSchema()).MustBuild()
	c.constants = s.settings.SourceValues(c.source, id.Schema)
	c.constants[sourceCollection] = data.OfString(id.Name)
	c.fields.rules = slices.DeleteFunc(slices.Clone(s.fields), func(r fieldRule) bool {
		return !r.collections.Match(id.String())
	})
	return c
}

// change has the parts of an event.
type change struct {
	kind                        string
	marker                      string // source.snapshot of a copied document
	op                          cdc.Op // 0 unless it changes a document
	ns, id, wallTime, txnNumber document.Value
	before, after, update, lsid document.Doc
}

var operations = map[string]cdc.Op{"insert": cdc.Create, "update": cdc.Update, "replace": cdc.Update,
	"delete": cdc.Delete}

func parseChange(event document.Doc) (c change) {
	for name, v := range event.All() {
		switch name {
		case "operationType":
			c.kind, c.op = v.Str(), operations[v.Str()]
		case "ns":
			c.ns = v
		case "documentKey":
			c.id = v.Doc().Get("_id")
		case "wallTime":
			c.wallTime = v
		case "txnNumber":
			c.txnNumber = v
		case "lsid":
			c.lsid = v.Doc()
		case "fullDocumentBeforeChange":
			c.before = v.Doc()
		case "fullDocument":
			c.after = v.Doc()
		case "updateDescription":
			c.update = v.Doc()
		}
	}
	return c
}

func (s *session) emitChange(e changes.Event) error {
	ch := parseChange(e.Doc)
	if ch.kind == "" || ch.op != 0 && (ch.ns.Doc() == nil || ch.id.Type == document.Missing) {
		return advice.With(connectors.ConfigError("cursor.pipeline must keep operationType, ns and documentKey"),
			advice.Configuration, advice.Edit("Keep these fields.", "cursor.pipeline"))
	}
	if ch.op == 0 {
		return nil
	}
	switch c := s.collection(ch.ns); {
	case c == nil || s.settings.Skips(ch.op):
		s.run.Emitter.Filtered(nil)
	case s.maxSize > 0 && max(len(ch.before), len(ch.after)) > s.maxSize:
		s.run.Skipped(c.ID.String(), ch.op, "a document exceeded cursor.oversize.skip.threshold")
	default:
		s.checkImages(c, &ch)
		return s.emit(c, &ch, e)
	}
	return nil
}

// checkImages reports a risk while the updates of a collection lack the images that the settings request.
func (s *session) checkImages(c *collection, ch *change) {
	lacks := s.options.PreImage != "" && ch.before == nil ||
		s.options.FullDocument == "whenAvailable" && ch.after == nil
	if ch.kind != "update" || lacks == c.lacksImages {
		return
	}
	var risks []connectors.Finding
	if c.lacksImages = lacks; lacks {
		risks = append(risks, connectors.Finding{Code: finding.CaptureSetup, Subject: c.ID.String(),
			Message: "The events of " + c.ID.String() +
				" lack the pre-images or post-images that the settings request.",
			Cure: advice.Outside("Enable changeStreamPreAndPostImages on the collection with collMod.")})
	}
	s.settings.SetRisks("images of "+c.ID.String(), risks...)
}

func (s *session) emit(c *collection, ch *change, e changes.Event) error {
	at := &position{Position: e.At, filters: s.filters, ofEvent: ch.op != cdc.Read}
	if ch.lsid != nil {
		at.lsid, at.txnNumber = data.OfString(document.Relaxed.Text(ch.lsid)), data.OfInt64(ch.txnNumber.Int())
	}
	out := cdc.Change{Op: ch.op, Table: c.Table, At: at, Size: len(e.Doc)}
	envelope, v := s.run.Emitter.Arena().Struct(c.envelope)
	c.fields.err = nil
	v[0], v[1], v[2] = s.text(c, ch.before), s.text(c, ch.after), s.description(c, ch.update)
	now := time.Now()
	v[3], out.Micros = s.source(c, ch, at, now)
	v[4], v[5] = data.OfString(string([]byte{byte(ch.op)})), data.OfInt64(now.UnixMilli())
	if err := c.fields.err; err != nil {
		err = &connectors.Error{JavaClass: connectors.DataException, Class: connectors.Poison,
			Msg: fmt.Sprintf("a document of %s: %v", c.ID, err)}
		return s.run.Tolerate(c.ID.String(), ch.op,
			advice.With(err, advice.BadRecord, advice.Edit("Choose another name.", "field.renames")))
	}
	key := s.texts.Of(document.Relaxed|document.Compact, ch.id)
	if s.at = e.At; s.texts.Replaced() {
		connectors.ReportLoss(s.run.Task, changes.TextReplaced(c.ID.String()))
	}
	return s.run.Emitter.EmitDocument(&out, key, data.OfStruct(envelope))
}

func (s *session) text(c *collection, d document.Doc) data.Value {
	if d == nil {
		return data.Null
	}
	return s.texts.Of(document.Strict|document.Compact, c.fields.document(d).Value())
}

// source returns the source block and the time of the change.
func (s *session) source(c *collection, ch *change, at *position, now time.Time) (_ data.Value, micros int64) {
	block, v := s.run.Emitter.Arena().Struct(c.source)
	copy(v, c.constants)
	v[cdc.SourceSnapshot], v[sourceOrd] = data.OfString(ch.marker), data.OfInt32(-1)
	if micros = now.UnixMicro(); at.ofEvent {
		clusterTime := at.Time()
		micros = 1000 * cmp.Or(ch.wallTime.Int(), clusterTime>>32*1000)
		v[cdc.SourceSnapshot], v[sourceOrd] = data.Null, data.OfInt32(int32(clusterTime))
		v[sourceLSID], v[sourceTxnNumber] = at.lsid, at.txnNumber
	}
	if ch.wallTime.Type == document.Date {
		v[sourceWallTime] = data.OfInt64(ch.wallTime.Int())
	}
	cdc.SetSourceTime(v, micros)
	return data.OfStruct(block), micros
}

func (s *session) description(c *collection, update document.Doc) data.Value {
	if update == nil {
		return data.Null
	}
	schema, truncatedSchema := updateSchemas()
	var removed, truncated []data.Value
	for _, field := range update.Get("removedFields").Elems().All() {
		if path := c.fields.path(strings.Clone(field.Str())); path != "" {
			removed = append(removed, data.OfString(path))
		}
	}
	for _, array := range update.Get("truncatedArrays").Elems().All() {
		if path := c.fields.path(strings.Clone(array.Doc().Get("field").Str())); path != "" {
			truncated = append(truncated, data.OfStruct(data.NewStruct(truncatedSchema,
				[]data.Value{data.OfString(path), data.OfInt32(int32(array.Doc().Get("newSize").Int()))})))
		}
	}
	description, v := s.run.Emitter.Arena().Struct(schema)
	if removed != nil {
		v[0] = data.OfArray(removed)
	}
	if fields := update.Get("updatedFields").Doc(); fields != nil {
		v[1] = s.texts.Of(document.Relaxed, c.fields.updates(fields).Value())
	}
	if truncated != nil {
		v[2] = data.OfArray(truncated)
	}
	return data.OfStruct(description)
}
