package transforms

import (
	"log/slog"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/nulls"
)

// cachedTables is how many schemas of events the transform remembers results for: a sink
// behind Debezium often has all tables of a database.
const cachedTables = 512

// debeziumPkg is the package of Debezium's transforms.
const debeziumPkg = "io.debezium.transforms."

// unwrap is Debezium's ExtractNewRecordState: it puts a row in the place of the change
// event that holds it as it was before and after the change.
type unwrap struct {
	defaults
	lossReporter
	deletes         deleteMode
	keepTombstones  bool
	route           string // the row's field that has the topic's name, "" for none
	fields, headers []eventPath
	dropper         *fieldDropper // nil without drop.fields.header.name
	noEffect        []string      // settings that are given and do nothing

	tombstoneHeaders *data.HeaderAdder // nil for none
	plans            *data.SchemaCache[*eventPlan]
	arena            data.StructArena
}

// deleteMode says what becomes of the event of a deleted row.
type deleteMode uint8

const (
	dropDelete    deleteMode = iota
	emptyDelete              // its value becomes null, and keeps the row's schema
	bareDelete               // its value becomes null, without a schema
	rewriteDelete            // it becomes the row as it was; each row says whether it is deleted
)

var (
	_ connectors.Transformation = (*unwrap)(nil)
	_ connectors.Logging        = (*unwrap)(nil)

	deleteOperation = data.OfString("d")
)

func newUnwrap(c *configdef.Values) (*unwrap, error) {
	t := &unwrap{route: asGiven(c, "route.by.field"), defaults: configuredDefaults(c.Bool(replaceNull)),
		plans: data.NewSchemaCache[*eventPlan](cachedTables)}
	t.readModes(c)
	var err error
	if t.fields, err = parseEventPaths(asGiven(c, addFields+".prefix"), c.List(addFields)); err != nil {
		return nil, err
	}
	if t.headers, err = parseEventPaths(asGiven(c, addHeaders+".prefix"), c.List(addHeaders)); err != nil {
		return nil, err
	}
	var operations []data.HeaderKey
	for _, p := range t.headers {
		if p.field == "op" {
			operations = append(operations, data.HeaderKey{Key: p.as, Schema: data.StringSchema})
		}
	}
	if operations != nil {
		t.tombstoneHeaders = data.NewHeaderAdder(operations...)
	}
	if header := asGiven(c, "drop.fields.header.name"); trim(header) != "" {
		t.dropper = &fieldDropper{defaults: t.defaults, header: header, fromKey: c.Bool("drop.fields.from.key"),
			compatible: c.Bool("drop.fields.keep.schema.compatible")}
	}
	return t, nil
}

// readModes reads what becomes of deletes and tombstones. Without the current setting those
// of old releases count, if there are any, with their own defaults.
func (t *unwrap) readModes(c *configdef.Values) {
	for _, name := range []string{oldDropTombstones, oldDeleteMode} {
		if c.Given(name) {
			t.noEffect = append(t.noEffect, name)
		}
	}
	if t.noEffect != nil && !c.Given(deleteTombstoneMode) {
		t.noEffect = nil
		t.keepTombstones = !c.Bool(oldDropTombstones)
		t.deletes = map[string]deleteMode{"drop": dropDelete, "none": emptyDelete, "rewrite": rewriteDelete}[strings.ToLower(c.String(oldDeleteMode))]
		return
	}
	mode := strings.ToLower(c.String(deleteTombstoneMode))
	t.keepTombstones = mode == "rewrite-with-tombstone"
	t.deletes = map[string]deleteMode{"drop": dropDelete, "tombstone": emptyDelete, "delete-to-tombstone": bareDelete,
		"rewrite": rewriteDelete, "rewrite-with-tombstone": rewriteDelete}[mode]
}

// SetLog implements [connectors.Logging].
func (t *unwrap) SetLog(log *slog.Logger) {
	for _, name := range t.noEffect {
		log.Warn(name + " has no effect, because " + deleteTombstoneMode + " is set")
	}
}

// Apply implements [connectors.Transformation].
func (t *unwrap) Apply(r *data.Record) (bool, error) {
	if r.Value.IsNull() {
		if t.keepTombstones && t.tombstoneHeaders != nil {
			var added []*data.Value
			r.Headers, added = t.tombstoneHeaders.Extend(r.Headers)
			for i := range added {
				added[i] = &deleteOperation
			}
		}
		return t.keepTombstones, nil
	}
	if r.ValueSchema == nil {
		return t.applySchemaless(r)
	}
	if !isEventSchema(r.ValueSchema) {
		return true, nil // a heartbeat, a transaction, a schema change, or nothing of Debezium's
	}
	event, err := requireStruct(r.Value, extractPurpose)
	if err != nil {
		return false, err
	}
	plan, err := t.plan(r.ValueSchema)
	if err != nil {
		return false, err
	}
	if len(event.Values()) != plan.size {
		return false, errOtherSchema()
	}
	if err := plan.addHeaders(r, event); err != nil {
		return false, err
	}
	if after := event.GetAt(plan.after); !after.IsNull() {
		return true, t.changed(r, plan, event, after)
	}
	if plan.before < 0 {
		return false, noEventField("before")
	}
	if before := event.GetAt(plan.before); !before.IsNull() {
		return t.deleted(r, plan, event, before)
	}
	op, _ := event.Get("op")
	t.dropped(r, op)
	return false, nil
}

// dropped reports an event without a row if it is a truncation, unless the settings drop deletes.
func (t *unwrap) dropped(r *data.Record, op data.Value) {
	if op.Kind() == data.KindString && op.Str() == "t" && t.deletes != dropDelete {
		t.changeDropped("ExtractNewRecordState", "a truncation", r.Topic,
			"Delete the truncated rows in the destination. Empty a captured table with DELETE instead of TRUNCATE.")
	}
}

// changed puts the row as it is now in the place of the event.
func (t *unwrap) changed(r *data.Record, plan *eventPlan, event *data.StructValue, after data.Value) error {
	purpose := addPurpose
	if t.route != "" {
		purpose = "Read record to set topic routing for CREATE / UPDATE"
	}
	row, err := requireStruct(after, purpose)
	if err != nil {
		return err
	}
	if plan.changed == nil {
		deleted := ""
		if t.deletes == rewriteDelete {
			deleted = "false"
		}
		if plan.changed, err = t.planRow(plan.schema, row.Schema(), deleted, t.fields, t.route != ""); err != nil {
			return err
		}
	}
	out, err := plan.changed.row(&t.arena, event, row)
	if err != nil {
		return err
	}
	for _, i := range plan.changed.defaults {
		nulls.Of(t).AddField(row, i)
	}
	if t.route != "" {
		setTopic(r, out.At(plan.changed.topic))
	}
	r.ValueSchema, r.Value = plan.changed.schema, data.OfStruct(out)
	if t.dropper != nil {
		return t.dropper.apply(r)
	}
	return nil
}

// deleted deals with the event of a row that is gone.
func (t *unwrap) deleted(r *data.Record, plan *eventPlan, event *data.StructValue, before data.Value) (bool, error) {
	if t.deletes == dropDelete {
		return false, nil
	}
	if t.route != "" {
		row := before.Struct()
		if row == nil {
			return false, data.Errorf("Field 'before' is not of type STRUCT")
		}
		var err error
		if plan.deletedTopic < 0 {
			if plan.deletedTopic, err = t.topicSlot(row.Schema()); err != nil {
				return false, err
			}
		}
		if plan.deletedTopic >= len(row.Values()) {
			return false, errOtherSchema()
		}
		setTopic(r, row.At(plan.deletedTopic))
	}
	switch t.deletes {
	case emptyDelete:
		r.ValueSchema, r.Value = plan.schema.Fields()[plan.after].Schema, data.Null
	case bareDelete:
		r.ValueSchema, r.Value = nil, data.Null
	default:
		return true, t.rewrite(r, plan, event, before)
	}
	if t.dropper != nil {
		return true, t.dropper.apply(r)
	}
	return true, nil
}

// rewrite puts the row as it was in the place of the event. Fields are added after others
// are dropped, and so never dropped themselves.
func (t *unwrap) rewrite(r *data.Record, plan *eventPlan, event *data.StructValue, before data.Value) error {
	row, err := requireStruct(before, addPurpose)
	if err != nil {
		return err
	}
	if plan.deleted == nil {
		added := t.fields
		if t.dropper != nil {
			added = nil
		}
		if plan.deleted, err = t.planRow(plan.schema, row.Schema(), "true", added, false); err != nil {
			return err
		}
	}
	if row, err = plan.deleted.row(&t.arena, event, row); err != nil {
		return err
	}
	r.ValueSchema, r.Value = plan.deleted.schema, data.OfStruct(row)
	if t.dropper == nil {
		return nil
	}
	if err := t.dropper.apply(r); err != nil {
		return err
	}
	rest, ok := plan.rest.Get(r.ValueSchema)
	if !ok {
		if rest, err = t.planRow(plan.schema, r.ValueSchema, "", t.fields, false); err != nil {
			return err
		}
		plan.rest.Put(r.ValueSchema, rest)
	}
	if row, err = rest.row(&t.arena, event, r.Value.Struct()); err != nil {
		return err
	}
	r.ValueSchema, r.Value = rest.schema, data.OfStruct(row)
	return nil
}

// setTopic routes a record by a text of the row; one without anything in it leaves the topic.
func setTopic(r *data.Record, name data.Value) {
	if trim(name.Str()) != "" {
		r.Topic = name.Str()
	}
}
