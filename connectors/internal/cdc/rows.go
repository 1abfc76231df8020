package cdc

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// RowSource is the optional method of a [Database] whose rows troupe verify can read.
type RowSource interface {
	// RowReader opens no connection. The run has neither a task nor an emitter.
	RowReader(r *Run, env rowcheck.Environment) rowcheck.Reader
}

var _ contract.RowSource = (*connector)(nil)

// RowReader implements [contract.RowSource].
func (c *connector) RowReader(env rowcheck.Environment, config map[string]string) (rowcheck.Reader, error) {
	config, err := withRelease(config, env.Jar)
	if err != nil {
		return nil, err
	}
	config["event.processing.failure.handling.mode"] = "fail" // a skipped row would count as verified
	s, db, err := open(c.dialect, config)
	source, ok := db.(RowSource)
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return nil, rowcheck.Refuse("the source cannot read rows by key")
	case s.SnapshotMode == "initial_only":
		return nil, rowcheck.Refuse("the source has snapshot.mode=initial_only, so it does not follow its tables")
	case s.Skips(Create), s.Skips(Update):
		return nil, rowcheck.Refuse("the source's skipped.operations omits inserts or updates")
	}
	log := slog.New(slog.DiscardHandler)
	return source.RowReader(&Run{Settings: s, Log: log, Metrics: s.metrics, ctx: context.Background()}, env), nil
}

// TopicOf returns a table's topic.
func (s *Settings) TopicOf(id TableID) string {
	topic, _ := s.topic(id)
	return topic
}

// Builder builds the records of changes that are not in the log. It serves one goroutine.
type Builder struct {
	e           Emitter // never emits
	source      data.Value
	transaction data.Value
}

// NewBuilder returns a builder whose records have the given source block.
func NewBuilder(s *Settings, source data.Value) *Builder {
	return &Builder{e: Emitter{settings: s, headers: contextHeaders(s), now: time.Now()}, source: source}
}

// identifyingFields are the fields of a source block that all records of a table share.
var identifyingFields = []string{"version", "connector", "name", "db", "schema", "table"}

// Varied returns a builder whose records differ from b's in each position, and in each unit of each time.
func (b *Builder) Varied() *Builder {
	const shift = 400*24*time.Hour + time.Hour + time.Minute + time.Second + time.Millisecond + time.Microsecond
	schema, v := b.source.Struct().Schema(), slices.Clone(b.source.Struct().Values())
	for i, f := range schema.Fields() {
		switch {
		case slices.Contains(identifyingFields, f.Name):
		case f.Schema.Type() == data.String:
			v[i] = data.OfString("1")
		case f.Schema.Type() == data.Int32:
			v[i] = data.OfInt32(1)
		default:
			v[i] = data.OfInt64(1)
		}
	}
	then := b.e.now.Add(-shift)
	SetSourceTime(v, then.UnixMicro())
	v[SourceSnapshot] = data.OfString("false")
	other := NewBuilder(b.e.settings, structOf(schema, v...))
	if other.e.now = then; b.e.settings.TransactionMetadata {
		other.transaction = structOf(common().block, data.OfString("1"), data.OfInt64(1), data.OfInt64(1))
	}
	return other
}

// Record returns the record of a Read, an Update or a Delete of a row. It has no offset.
func (b *Builder) Record(op Op, t *Table, row []data.Value) data.Record {
	t.fill(row)
	before, after := row, row
	switch op {
	case Read:
		before = nil
	case Delete:
		after = nil
	}
	b.e.arena.Next(0)
	value := b.e.envelope(&Change{Table: t, Source: b.source}, op, before, after)
	envelope := value.Struct()
	if !b.transaction.IsNull() {
		envelope.Values()[envelope.Schema().Field("transaction").Index] = b.transaction
	}
	r := data.NewSourceRecord(nil, data.SourceOffset{}, t.Topic, envelope.Schema(), value)
	r.KeySchema, r.Key, r.Headers = t.KeySchema, b.e.key(t, row), b.e.headers
	return r
}

// Deletion returns the records of a row's deletion, as far as the settings allow them.
func (b *Builder) Deletion(t *Table, row []data.Value) (records []data.Record) {
	p := b.e.partsOf(&Change{Op: Delete})
	if p.removal {
		records = append(records, b.Record(Delete, t, row))
	}
	if p.tombstone {
		records = append(records, records[0])
		records[1].ValueSchema, records[1].Value = nil, data.Null
	}
	return records
}
