package source

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// maxTopics bounds the cached names of topics.
const maxTopics = 10000

// publisher turns events into records.
type publisher struct {
	context    connectors.SourceTaskContext
	values     *configdef.Values
	key, value *output
	topicMap   topicMap
	topics     map[string]string // by the BSON of an event's ns

	documentOnly, tombstones, documentKey bool
}

func newPublisher(tc connectors.SourceTaskContext, v *configdef.Values) *publisher {
	key, value := standardSchemas()
	p := &publisher{context: tc, values: v, topics: map[string]string{},
		key: newOutput(v, "key", key), value: newOutput(v, "value", value), documentOnly: v.Bool(documentOnly),
		tombstones:  v.Bool(documentOnly + ".tombstone.on.delete"),
		documentKey: v.Bool("change.stream.document.key.as.key")}
	p.topicMap, _ = parseTopicMap(v.String("topic.namespace.map")) // its validator has accepted it
	return p
}

// topic returns "" for an event without a database.
func (p *publisher) topic(ns document.Value) string {
	if topic, ok := p.topics[string(ns.Data)]; ok {
		return topic
	}
	n, separator := changes.NamespaceOf(ns), p.values.String("topic.separator")
	if n.Database == "" {
		return ""
	}
	if len(p.topics) == maxTopics {
		clear(p.topics)
	}
	topic := strings.Clone(join(separator, p.values.String("topic.prefix"), p.topicMap.topic(n, separator),
		p.values.String("topic.suffix")))
	p.topics[string(ns.Data)] = topic
	return topic
}

// fill turns an offset record into the record of an event, unless the event has none.
func (p *publisher) fill(r *data.Record, event document.Doc) error {
	kind, topic := event.Get("operationType").Str(), p.topic(event.Get("ns"))
	value := event.Value()
	if p.documentOnly {
		value = event.Get("fullDocument")
	}
	switch tombstone := value.Type == document.Missing && p.tombstones && isChange(kind); {
	case value.Type != document.Object && !tombstone, kind == "invalidate":
		return nil
	case topic == "":
		reportMissing(p.context, watched, "pipeline removes the field ns, which names an event's topic")
		return nil
	}
	return p.convert(r, topic, p.keyOf(event), value.Doc())
}

// isChange reports whether an operationType, which a pipeline may remove, can be the change of a document.
func isChange(kind string) bool {
	return kind == "" || kind == "delete" || kind == "insert" || kind == "update" || kind == "replace"
}

func (p *publisher) keyOf(event document.Doc) document.Doc {
	if p.key.schema.Type() == data.Struct {
		return event
	}
	if key := event.Get("documentKey").Doc(); p.documentKey && key != nil {
		return key
	}
	return document.Of("_id", event.Get("_id"))
}

func (p *publisher) convert(r *data.Record, topic string, key, value document.Doc) (err error) {
	out, setting := *r, "output.schema.key"
	out.Topic, out.OffsetOnly, out.KeySchema = topic, false, p.key.schema
	if out.Key, err = p.key.convert(p.key.schema, key.Value()); err == nil && value != nil {
		out.ValueSchema, setting = p.value.schema, "output.schema.value"
		out.Value, err = p.value.convert(p.value.schema, value.Value())
	}
	if err == nil {
		if *r = out; p.value.texts.Replaced() {
			connectors.ReportLoss(p.context, changes.TextReplaced(topic))
		}
		return nil
	}
	err = &connectors.Error{JavaClass: connectors.DataException, Class: connectors.Poison,
		Msg: fmt.Sprintf("an event for the topic %s does not fit %s: %v", topic, setting, err)}
	if !tolerates(p.values) {
		return advice.With(err, advice.SchemaMismatch, advice.Edit("Make the field optional or a string.", setting))
	}
	if strings.EqualFold(server.ErrorSetting(p.values, "log.enable"), "true") {
		p.context.Log().Error("Skipped an event", "err", err)
	}
	reportMissing(p.context, topic, "events did not fit "+setting)
	if r.Topic = server.ErrorSetting(p.values, "deadletterqueue.topic.name"); r.Topic != "" {
		r.OffsetOnly, r.KeySchema, r.ValueSchema = false, data.StringSchema, data.StringSchema
		r.Key, r.Value = data.OfString(document.Relaxed.Text(key)), data.OfString(document.Relaxed.Text(value))
	}
	return nil
}

// watched is the subject of a loss whose collections are unknown.
const watched = "the watched collections"

const copyAgain = "reset the offsets with startup.mode=copy_existing, and dismiss this finding."

func reportUnsent(tc any, stream *changes.Stream) {
	emptied, filled := stream.Unsent()
	for _, name := range emptied {
		reportDeletesMissed(tc, name, changes.BecauseEmptied)
	}
	for _, name := range filled {
		reportMissing(tc, name, changes.BecauseFilled)
	}
}

func reportMissing(tc any, subject, because string) {
	connectors.ReportLoss(tc, connectors.Finding{Code: finding.RowsMissing, Subject: subject,
		Message: "Documents of " + subject + " may be missing or outdated in Kafka, because " + because + ".",
		Cure:    advice.Outside("Fix the cause, " + copyAgain)})
}

func reportDeletesMissed(tc any, subject, because string) {
	connectors.ReportLoss(tc, connectors.Finding{Code: finding.DeletesMissed, Subject: subject,
		Message: "Kafka may keep documents of " + subject + " that the database no longer has, because " +
			because + ".",
		Cure: advice.Outside("Empty the destination, " + copyAgain)})
}
