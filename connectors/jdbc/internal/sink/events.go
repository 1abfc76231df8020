package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

// events turns the records of Debezium's class into flat rows and tombstones. A task owns it.
type events struct {
	tables    *tables
	tc        connectors.SinkTaskContext
	envelopes logical.EnvelopeReader
	rows      []data.Record // the rewritten records of the current attempt; it never grows beyond its capacity
	deleted   *data.Record  // the previous record, if it was a delete event

	sourceFields []string           // those in the table's name
	routes       map[string]*target // by topic and source fields
	route        []byte
	// only has the target of each topic, or nil if the topic has had several.
	only map[string]*target
}

// newEvents returns nil for the other classes.
func newEvents(t *tables, tc connectors.SinkTaskContext) *events {
	if t.c.Debezium == nil {
		return nil
	}
	e := &events{tables: t, tc: tc, routes: make(map[string]*target), only: make(map[string]*target)}
	for _, p := range namePlaceholder.FindAllStringSubmatch(t.c.TableFormat, -1) {
		if field, ok := strings.CutPrefix(p[1], "source."); ok {
			e.sourceFields = append(e.sourceFields, field)
		}
	}
	return e
}

// reset drops the rows of an attempt, and reserves space for n.
func (e *events) reset(n int) {
	clear(e.rows)
	e.rows, e.deleted = slices.Grow(e.rows[:0], n), nil
}

// plan returns the target and the plan of a record, and the record to write. The target is nil if there is no work.
func (e *events) plan(ctx context.Context, r *data.Record) (d *target, p plan, row *data.Record, err error) {
	c, deleted := e.tables.c, e.deleted
	event, isEvent := e.envelopes.Read(r.Value)
	e.deleted = nil
	switch tombstone := r.Value.IsNull(); {
	case (tombstone || event.Op == "d") && !c.Deletes,
		tombstone && deleted != nil && deleted.Topic == r.Topic && deleted.Key.Equal(r.Key):
		return nil, p, nil, nil
	case !isEvent && !tombstone:
		err = checkFlat(r.ValueSchema)
	case isEvent && event.After.IsNull() && event.Op != "d" && event.Op != "t":
		err = unfit("the change event has no row in its field after")
	}
	if err != nil {
		return nil, p, nil, aboutRecord(r, err)
	}
	if d, err = e.target(r, event.Source); d == nil {
		return nil, p, nil, err
	}
	if c.Copy && isEvent && e.tc != nil { // a checker has no task, and claims nothing
		if ok, err := e.tables.admits(ctx, d, sourceTableOf(event.Source)); !ok {
			e.only[r.Topic] = nil // skips its tombstones too
			return nil, p, nil, err
		}
	}
	if event.Op == "t" {
		if ok, err := e.mayTruncate(ctx, d, r); !ok {
			return nil, p, nil, err
		}
		return d, plan{layout: &layout{}, remove: true, truncate: true}, r, nil
	}
	e.rows = append(e.rows, *r)
	row = &e.rows[len(e.rows)-1]
	if event.Op == "d" {
		row.ValueSchema, row.Value, e.deleted = nil, data.Null, r
	} else if isEvent {
		row.ValueSchema, row.Value = event.Row, event.After
	}
	if c.Debezium.HeaderKey {
		if row.KeySchema, row.Key, err = headerKey(r); err != nil {
			return nil, p, nil, aboutRecord(r, err)
		}
	}
	p, err = e.tables.plan(d, row)
	p.snapshot = event.Op == "r"
	return d, p, row, err
}

// checkFlat refuses the records of Debezium that are neither change events nor rows.
func checkFlat(s *data.Schema) error {
	switch {
	case s == nil:
	case strings.HasSuffix(s.Name(), ".SchemaChangeValue"):
		return refusal("it describes a schema change; leave its topic out of topics or topics.regex")
	case strings.HasSuffix(s.Name(), "CloudEvents.Envelope"):
		return refusal("it is a CloudEvent, which only the jar of this class can write")
	}
	return nil
}

// target returns nil for a tombstone whose table is unknown. Its delete event has named the table.
func (e *events) target(r *data.Record, source data.Value) (*target, error) {
	switch {
	case len(e.sourceFields) == 0:
		return e.tables.target(r.Topic)
	case r.Value.IsNull():
		if d := e.only[r.Topic]; d != nil && d.keySchema != nil && d.keySchema.Equal(r.KeySchema) {
			return d, nil
		}
		return nil, nil
	}
	e.route = append(e.route[:0], r.Topic...)
	for _, field := range e.sourceFields {
		e.route = logical.Member(source, field).AppendText(append(e.route, 0))
	}
	d := e.routes[string(e.route)]
	if d == nil {
		name, err := e.tables.c.collectionName(r.Topic, func(field string) string {
			if v := logical.Member(source, field); !v.IsNull() {
				return strings.Clone(v.String())
			}
			return ""
		})
		if err != nil {
			return nil, err
		}
		if d, err = e.tables.targetNamed(name, r.Topic); err != nil {
			return nil, err
		}
		_, several := e.only[r.Topic]
		if e.routes[string(e.route)], e.only[r.Topic] = d, d; several {
			e.only[r.Topic] = nil
		}
	}
	if r.KeySchema != nil {
		d.keySchema = r.KeySchema
	}
	return d, nil
}

// ordered reports whether the task gets all records of r's topic in the order in which they were written.
func ordered(ctx context.Context, tc connectors.SinkTaskContext, r *data.Record) (bool, error) {
	describer, ok := tc.(contract.TopicDescriber)
	if !ok || r.OriginalPartition > 0 || connectors.Replaying(tc) {
		return false, nil
	}
	topics, err := describer.DescribeTopics(ctx, []connectors.TopicPartition{partitionOf(r)})
	return err == nil && topics[r.OriginalTopic].Partitions == 1, err
}

// mayTruncate reports whether a truncate is to be applied. Other partitions may already have delivered later rows.
func (e *events) mayTruncate(ctx context.Context, d *target, r *data.Record) (bool, error) {
	why, cure := "truncate.enabled is not set", "Set truncate.enabled=true, or false to ignore truncates."
	if c := e.tables.c.Debezium; c.Truncates {
		if ok, err := ordered(ctx, e.tc, r); ok || err != nil {
			return ok, err
		}
		why = "it could remove later rows: its topic has several partitions, or it was replayed"
		cure = "Use a topic with one partition for a table that is truncated."
	} else if !c.ReportTruncates {
		return false, nil
	}
	connectors.ReportLoss(e.tc, connectors.Finding{Code: finding.DeletesMissed, Subject: d.name.String(),
		Message: fmt.Sprintf("A truncate of the table %s was not applied, because %s.", d.name, why),
		Offsets: &connectors.OffsetRange{First: r.OriginalOffset, Last: r.OriginalOffset},
		Cure:    advice.Outside(cure + " Empty the table, and take a snapshot of its source.")})
	return false, nil
}

// truncation empties a table within the transaction.
type truncation struct {
	session session
	text    string
}

func (t *tables) truncation(tab *table) truncation {
	if t.c.dialect().truncates && tab.isolated {
		return truncation{t.session, "TRUNCATE " + tab.quoted}
	}
	return truncation{t.session, "DELETE FROM " + tab.quoted}
}

func (s truncation) run(ctx context.Context, _ []*data.Record) (int64, error) {
	if _, err := s.session.flush(ctx); err != nil {
		return 0, err
	}
	return 0, s.session.exec(ctx, s.text)
}
