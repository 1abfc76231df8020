package transforms

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/nulls"
	"github.com/troupeio/troupe/internal/seldom"
)

// payloadField is the first field of an outbox message's envelope.
const payloadField = "payload"

// outbox is Debezium's EventRouter: it turns a new row of an outbox table into a message.
type outbox struct {
	defaults
	lossReporter
	settings      *configdef.Values
	placements    []placement
	enveloped     bool // a column goes into the envelope
	ignoreMissing bool
	tombstones    bool
	pattern       *javaregex.Pattern
	expander      *jsonExpander // nil: payloads stay unchanged
	log           *slog.Logger

	plans  *data.SchemaCache[*outboxPlan] // by the schema of the row
	topics map[string]string              // by the value of the routing column
	arena  data.StructArena
}

var _ connectors.Logging = (*outbox)(nil)

func newOutbox(c *configdef.Values) (*outbox, error) {
	t := &outbox{settings: c, tombstones: c.Bool(outboxTombstones), log: slog.New(slog.DiscardHandler),
		defaults: fixedDefaults(), plans: data.NewSchemaCache[*outboxPlan](cachedTables),
		topics: make(map[string]string)}
	t.ignoreMissing = strings.EqualFold(c.String(outboxMissing), "ignore") ||
		!c.Given(outboxMissing) && !c.Bool(outboxOldMissing)
	var err error
	if t.placements, err = parsePlacements(c.List(outboxPlacement)); err != nil {
		return nil, err
	}
	t.enveloped = slices.ContainsFunc(t.placements, func(p placement) bool { return p.place == inEnvelope })
	if t.pattern, err = javaregex.Compile(c.String(outboxRegex)); err != nil {
		return nil, err
	}
	if c.Bool(outboxExpand) {
		t.expander = &jsonExpander{name: c.String(outboxPayload), fieldNames: strings.ToLower(c.String(outboxFieldNames)),
			keepNulls:       strings.EqualFold(c.String(outboxNulls), "optional_bytes"),
			keepEmptyArrays: strings.EqualFold(c.String(outboxEmptyArray), "optional_string")}
	}
	return t, nil
}

// SetLog implements [connectors.Logging].
func (t *outbox) SetLog(log *slog.Logger) { t.log = log }

// isEventSchema reports whether a schema belongs to a change event, and not to a heartbeat or a similar record.
func isEventSchema(s *data.Schema) bool { return s != nil && strings.HasSuffix(s.Name(), ".Envelope") }

// Apply implements [connectors.Transformation].
func (t *outbox) Apply(r *data.Record) (bool, error) {
	if r.Value.IsNull() {
		return false, nil
	}
	if !isEventSchema(r.ValueSchema) {
		return true, nil
	}
	event, err := requireStruct(r.Value, "outbox routing")
	if err != nil {
		return false, err
	}
	switch op, _ := event.Get("op"); op.Str() {
	case "d", "t":
		return false, nil
	case "u":
		return false, t.updated(r)
	}
	after, _ := event.Get("after")
	row, err := requireStruct(after, "outbox routing")
	if err != nil {
		return false, err
	}
	plan, ok := t.plans.Get(row.Schema())
	if !ok {
		if plan, err = t.newPlan(row.Schema()); err != nil {
			return false, err
		}
		t.plans.Put(row.Schema(), plan)
	}
	return true, t.route(r, plan, event, row)
}

// updated handles the change of a row, whose message was sent when it was inserted.
func (t *outbox) updated(r *data.Record) error {
	if strings.EqualFold(t.settings.String(outboxUpdates), "fatal") {
		return recordError("java.lang.IllegalStateException",
			"a row of the outbox table in "+r.Topic+" was updated, and "+outboxUpdates+" is fatal")
	}
	t.changeDropped("EventRouter", "an update", r.Topic,
		"An outbox table takes only inserts: insert the changed message as a new row.")
	return nil
}

// route replaces the record by the message for a row.
func (t *outbox) route(r *data.Record, plan *outboxPlan, event, row *data.StructValue) (err error) {
	routedBy := t.fieldValue(row, plan.route.Index)
	if routedBy.IsNull() {
		return data.Errorf("the outbox row has no topic: its column %s (%s) is null", plan.route.Name, outboxRoute)
	}
	if r.Topic, err = t.topic(routedBy.Str()); err != nil {
		return err
	}
	if r.Timestamp, err = plan.timestampOf(event, row); err != nil {
		return err
	}
	if !r.Sink {
		r.Partition = data.NoPartition
	}
	if plan.partition != nil && !t.fieldValue(row, plan.partition.Index).IsNull() {
		r.Partition = int32(row.GetAt(plan.partition.Index).Int())
	}
	var headers []*data.Value
	r.Headers, headers = plan.adder.Extend(r.Headers)
	for i, f := range plan.headers {
		headers[i] = row.Ref(f.Index, false)
	}
	r.KeySchema, r.Key = plan.key.Schema, row.At(plan.key.Index)
	r.ValueSchema, r.Value = plan.payload.Schema, row.At(plan.payload.Index)
	if t.tombstones && (r.Value.IsNull() || r.Value.Kind() == data.KindString && trim(r.Value.Str()) == "") {
		r.ValueSchema, r.Value = nil, data.Null
		return nil
	}
	t.expand(r)
	if t.enveloped {
		if plan.version != nil {
			nulls.Of(t).AddField(row, plan.version.Index)
		}
		return plan.wrap(r, &t.arena, row, routedBy.Str())
	}
	return nil
}

func (t *outbox) topic(routedBy string) (string, error) {
	if topic, ok := t.topics[routedBy]; ok {
		return topic, nil
	}
	routedBy = strings.Clone(routedBy) // the cache must not keep the batch's memory
	topic, _, err := t.pattern.Route(routedBy, t.settings.String(outboxTopic))
	if err != nil {
		return "", routeError(err)
	}
	if topic == "" {
		return "", data.Errorf("the outbox row has no topic: %s is empty for the value %q", outboxTopic, routedBy)
	}
	if len(t.topics) >= cachedTopics {
		clear(t.topics)
	}
	t.topics[routedBy] = topic
	return topic, nil
}

// expand replaces a JSON payload by a struct, if the settings ask for that and a struct can hold it.
func (t *outbox) expand(r *data.Record) {
	if t.expander == nil || r.Value.IsNull() {
		return
	}
	schema, value, err := t.expander.expand(r.Value)
	if err != nil {
		seldom.Log(t.log, slog.LevelWarn, "an outbox payload is sent unexpanded", "topic", r.Topic, "err", err)
		return
	}
	r.ValueSchema, r.Value = schema, value
}
