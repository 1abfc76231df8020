package cdcgolden

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

// column is a line of a types file.
type column struct {
	Config map[string]string
	Column string
	Insert []string
	Late   bool
	Logged []string
	Error  any

	Schema, StreamSchema, CreatedWhileStreamingSchema any
	Snapshot, Stream, CreatedWhileStreaming           []any

	line *line
}

// The first ids of the three phases of a type line.
const (
	snapshotID = 1
	streamID   = 101
	lateID     = 201
)

// runTypes runs the lines in batches: one task reads a table for each line with the same configuration.
func (s *suite) runTypes(t *testing.T, lines []*line) {
	var order []string
	batches := make(map[string][]*column)
	for _, l := range lines {
		c := &column{line: l}
		check(t, convert(l.content, c))
		group, _, _ := strings.Cut(l.name(), "/")
		key := fmt.Sprint(group, "/", golden.Compact(c.Config), s.poolFor(c) == s.newer)
		if c.Error != nil || l.uncorrected {
			key += l.id // it may fail the task
		}
		if batches[key] == nil {
			order = append(order, key)
		}
		batches[key] = append(batches[key], c)
	}
	for _, key := range order {
		group, _, _ := strings.Cut(key, "/")
		t.Run(group, func(t *testing.T) {
			t.Parallel()
			s.runBatch(t, batches[key])
		})
	}
}

func (s *suite) poolFor(c *column) *pool {
	if s.server == Postgres && needsNewer.MatchString(c.Column) {
		return s.newer
	}
	return s.usual
}

// batch holds the records that a task has returned for a batch of type lines.
type batch struct {
	rows    map[string]object // by table and id
	task    *task
	failure error
}

func (s *suite) runBatch(t *testing.T, columns []*column) {
	db := s.poolFor(columns[0]).lend(t, true, nil)
	config := db.config(columns[0].line.release, columns[0].Config)
	config["event.processing.failure.handling.mode"] = "warn"
	if s.server != Postgres {
		config["include.schema.changes"] = "false"
		db.execute("SET sql_mode = ''", "SET time_zone = '+00:00'")
	}
	create := func(table string, c *column) {
		db.execute(fmt.Sprintf("CREATE TABLE %s (id INT PRIMARY KEY, c %s)", table, c.Column))
	}
	insert := func(table string, c *column, id int) {
		for i, value := range c.Insert {
			db.execute(fmt.Sprintf("INSERT INTO %s (id, c) VALUES (%d, %s)", table, id+i, value))
		}
	}
	for i, c := range columns {
		create(fmt.Sprint("a", i), c)
		insert(fmt.Sprint("a", i), c, snapshotID)
	}
	// A row of this table ends each phase. A snapshot reads it last.
	db.execute("CREATE TABLE zz (id INT PRIMARY KEY)", "INSERT INTO zz VALUES (1)")

	k := s.start(db, config, nil)
	b := &batch{rows: make(map[string]object), task: k}
	await := func(marker string) error {
		err := k.await(b.receive, func() bool { return b.rows[marker] != nil })
		return cmp.Or(k.failure(), err)
	}
	if b.failure = await("zz 1"); b.failure == nil {
		for i, c := range columns {
			insert(fmt.Sprint("a", i), c, streamID)
			if c.Late {
				create(fmt.Sprint("b", i), c)
				insert(fmt.Sprint("b", i), c, lateID)
			}
		}
		db.execute("INSERT INTO zz VALUES (2)")
		b.failure = await("zz 2")
	}
	if b.failure = errors.Join(b.failure, k.stop()); b.failure != nil && len(columns) > 1 {
		t.Fatalf("the task failed: %v\nits log:\n%s", b.failure, k.tail())
	}
	for i, c := range columns {
		_, name, _ := strings.Cut(c.line.name(), "/")
		t.Run(name, func(t *testing.T) { c.line.report(t, b.compare(c, i), "") })
	}
}

func (b *batch) receive(e *entry) bool {
	if e.view == nil {
		return false
	}
	key := fmt.Sprint(at(e.view, "value", "source", "table"), " ", at(e.view, "key", "id"))
	if b.rows[key] != nil {
		e.view["value"] = object{"after": object{"c": "a second record for this row"}}
	}
	b.rows[key] = e.view
	return true
}

// compare compares the records of the line with index i.
func (b *batch) compare(c *column, i int) (out []string) {
	if (b.failure != nil) != (c.Error != nil) {
		out = append(out, fmt.Sprintf("got the failure %v, want a failure: %t", b.failure, c.Error != nil))
	}
	table, streamSchema := fmt.Sprint("a", i), c.Schema
	if c.StreamSchema != nil {
		streamSchema = c.StreamSchema
	}
	out = append(out, b.comparePhase("snapshot", table, snapshotID, c.Schema, c.Snapshot)...)
	out = append(out, b.comparePhase("stream", table, streamID, streamSchema, c.Stream)...)
	if c.Late {
		schema, values := streamSchema, c.Stream
		if c.CreatedWhileStreamingSchema != nil {
			schema = c.CreatedWhileStreamingSchema
		}
		if c.CreatedWhileStreaming != nil {
			values = c.CreatedWhileStreaming
		}
		out = append(out, b.comparePhase("createdWhileStreaming", fmt.Sprint("b", i), lateID, schema, values)...)
	}
	names := regexp.MustCompile(fmt.Sprintf(`\b[ab]%d\b`, i))
	logged := slices.DeleteFunc(warnings(b.task.Context), func(l string) bool { return !names.MatchString(l) })
	if hasWarning(c.Logged) && c.Error == nil && len(logged) == 0 {
		out = append(out, "the task logged no warning that names the table "+table)
	}
	if len(out) > 0 {
		out = append(append(out, "inserted: "+brief(c.Insert)), logged...)
	}
	return out
}

func (b *batch) comparePhase(phase, table string, id int, schema any, values []any) (out []string) {
	for i, want := range values {
		var got any = object{"noRecord": true}
		if record := b.rows[fmt.Sprint(table, " ", id+i)]; record != nil {
			got = at(record, "value", "after", "c")
			if schema != nil {
				found := field(field(record["valueSchema"], "after"), "c")
				out = append(out, diff(phase+" schema", found, schema)...)
				schema = nil
			}
		}
		out = append(out, diff(fmt.Sprintf("%s/%d", phase, i), got, want)...)
	}
	return out
}

// field returns the schema of a struct's field, or "absent".
func field(schema any, name string) any {
	for _, f := range list(at(schema, "fields")) {
		if at(f, "field") == name {
			found := clone(members(f))
			delete(found, "field")
			return found
		}
	}
	return "absent"
}
