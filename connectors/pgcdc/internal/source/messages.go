package source

import (
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
)

// logicalMessages has the filter, the topic and the schemas for the messages of pg_logical_emit_message.
type logicalMessages struct {
	filter              cdc.Filter
	topic               string
	key, message, value *data.Schema
}

func newLogicalMessages(s *cdc.Settings, source *data.Schema) *logicalMessages {
	named := func(name string) *data.SchemaBuilder {
		return data.NewStructSchema().Name(s.SchemaName("io.debezium.connector.postgresql." + name)).Version(1)
	}
	prefix := data.PrimitiveSchema(data.String, true)
	l := &logicalMessages{
		filter: s.Filter("message.prefix.include.list", "message.prefix.exclude.list"),
		topic:  s.NamedTopic("message"),
		key:    named("MessageKey").Field("prefix", prefix).MustBuild(),
		message: named("Message").Field("prefix", prefix).
			Field("content", data.PrimitiveSchema(s.Binary.Type(), true)).MustBuild(),
	}
	value := named("MessageValue").Field("op", data.PrimitiveSchema(data.String, false)).
		Field("ts_ms", data.PrimitiveSchema(data.Int64, true)).Field("source", source)
	l.value = value.Field("transaction", cdc.TransactionSchema()).Field("message", l.message).MustBuild()
	return l
}

// logicalMessage emits the current message, if the filters select its prefix.
func (c *changes) logicalMessage() error {
	settings, m, e := c.session.db.settings, &c.message, c.emitter
	if c.logical == nil {
		c.logical = newLogicalMessages(settings, c.origin.schema)
	}
	l, prefix := c.logical, strings.ToValidUTF8(string(m.Name), "\uFFFD")
	captured := l.filter.Allows(prefix)
	// A skipped message between transactions must not end the cursor's search for the offset's transaction.
	if !captured && !m.Transactional || !c.cursor.Message(m.LSN) {
		return nil
	}
	at := c.passed()
	if !captured {
		e.Filtered(at)
		return nil
	}
	a := e.Arena()
	key, keyFields := a.Struct(l.key)
	keyFields[0] = data.OfString(prefix)
	message, messageFields := a.Struct(l.message)
	messageFields[0], messageFields[1] = keyFields[0], settings.Binary.Value(a, m.Content)
	value, fields := a.Struct(l.value)
	fields[0], fields[1] = data.OfString("m"), data.OfInt64(time.Now().UnixMilli())
	fields[2] = c.origin.source(a, cdc.TableID{}, at, c.cursor.PreviousCommit())
	fields[3], fields[4] = e.TransactionBlock(c.transactionID(m.LSN)), data.OfStruct(message)
	c.session.run.Metrics.CountMessage()
	c.session.db.sentMessage.Store(true)
	return e.Send(data.Record{Topic: l.topic, Partition: data.NoPartition, KeySchema: l.key, Key: data.OfStruct(key),
		ValueSchema: l.value, Value: data.OfStruct(value)}, at, m.Size)
}
