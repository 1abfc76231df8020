//go:build linux

package proofs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

const upgradeBucket = "archive"

// tableRow has all columns of an upgradeTable.
type tableRow struct {
	ID, Version int64
	Name, Price string
	Note        any // a string or nil
}

// rowEvent is a change record.
type rowEvent struct {
	offset int64
	id     int64
	op     string
	after  *tableRow
	value  any // the whole payload
}

func unless(done bool, problem string) string {
	if done {
		return ""
	}
	return problem
}

func (u *upgrade) decode(text []byte, into any) {
	u.t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(into); err != nil {
		u.t.Fatalf("%v: %.500s", err, text)
	}
}

// await polls until check returns "". It fails the test as soon as a connector has failed.
func (u *upgrade) await(check func() string) {
	u.t.Helper()
	harness.Eventually(u.t, func() string {
		problem := check()
		if problem != "" {
			u.checkNoFailure()
			harness.Sleep(u.t.Context(), 200*time.Millisecond) // the checks are expensive
		}
		return problem
	})
}

func (u *upgrade) checkNoFailure() {
	u.t.Helper()
	if text := u.node.Request(200, "GET", "/connectors?expand=status", nil); strings.Contains(text, `"FAILED"`) {
		u.t.Fatalf("a connector has failed: %s", text)
	}
}

// read returns the committed events that have arrived.
func (u *upgrade) read(table *upgradeTable) []rowEvent {
	for _, r := range table.reader.Poll(10 * time.Millisecond) {
		var key struct{ Payload struct{ ID int64 } }
		var value struct{ Payload json.RawMessage }
		var change struct {
			Op    string
			After *tableRow
		}
		u.decode(r.Key, &key)
		u.decode(r.Value, &value)
		u.decode(value.Payload, &change)
		e := rowEvent{offset: r.Offset, id: key.Payload.ID, op: change.Op, after: change.After}
		u.decode(value.Payload, &e.value)
		table.events = append(table.events, e)
	}
	table.reader.Records = nil
	return table.events
}

// reads counts the snapshot rows from a Kafka offset on.
func reads(events []rowEvent, from int64) (n int) {
	for _, e := range events {
		if e.op == "r" && e.offset >= from {
			n++
		}
	}
	return n
}

func (u *upgrade) awaitReads(table *upgradeTable, from int64, want int) {
	u.t.Helper()
	u.await(func() string {
		n := reads(u.read(table), from)
		return unless(n >= want, fmt.Sprintf("%s has %d rows read from offset %d, want %d", table.topic, n, from, want))
	})
}

// offset returns the stored offset of a capture, or nil.
func (u *upgrade) offset(c *upgradeCapture) map[string]any {
	var response struct {
		Offsets []struct{ Offset map[string]any }
	}
	u.decode([]byte(u.node.Request(200, "GET", harness.ConnectorPath(c.name)+"/offsets", nil)), &response)
	if len(response.Offsets) == 0 {
		return nil
	}
	return response.Offsets[0].Offset
}

// phaseOf reads only Debezium's keys of an offset, which every build keeps.
func phaseOf(offset map[string]any) capturePhase {
	switch {
	case offset["incremental_snapshot_collections"] != nil:
		return inIncremental
	case offset["snapshot"] != nil && offset["snapshot_completed"] != true:
		return inSnapshot
	}
	return inStream
}

// committed returns a sink's offset in a table's topic. It is zero while the sink has no group.
func (u *upgrade) committed(s *upgradeSink, table *upgradeTable) kadm.Offset {
	offsets, _ := u.admin.FetchOffsets(harness.Context(u.t), "connect-"+s.name)
	o, _ := offsets.Lookup(table.topic, 0)
	return o.Offset
}

// inWrite reports whether an S3 sink has a stored plan and an upload without a response, or whether a search sink has
// a document beyond its committed offset.
func (u *upgrade) inWrite(s *upgradeSink) bool {
	for _, table := range s.tables {
		committed := u.committed(s, table)
		if s.store == nil {
			for _, d := range u.search.Search(u.t, table.topic) {
				if d.Version >= committed.At {
					return true
				}
			}
		} else if strings.Contains(committed.Metadata, `"plan"`) {
			for _, r := range s.store.Requests() {
				if r.Op == s3test.PutObject && r.Status == 0 && table.owns(r.Key) {
					return true
				}
			}
		}
	}
	return false
}

// owns reports whether an object has records of the table's topic.
func (table *upgradeTable) owns(key string) bool {
	return strings.HasPrefix(path.Base(key), table.topic+"+0+")
}

func (u *upgrade) sourceRows(table *upgradeTable) map[int64]tableRow {
	rows, err := table.db.QueryContext(u.t.Context(), "SELECT id, version, name, price, note FROM "+table.name)
	kafkatest.Check(u.t, err)
	defer rows.Close()
	out := make(map[int64]tableRow)
	for rows.Next() {
		var r tableRow
		var note *string
		kafkatest.Check(u.t, rows.Scan(&r.ID, &r.Version, &r.Name, &r.Price, &note))
		if note != nil {
			r.Note = *note
		}
		out[r.ID] = r
	}
	kafkatest.Check(u.t, rows.Err())
	return out
}

// rowDifference describes a row in which a copy differs from its table, or returns "".
func rowDifference(name string, got, want map[int64]tableRow) string {
	for id, row := range want {
		if got[id] != row {
			return fmt.Sprintf("%s has %+v for the row %+v", name, got[id], row)
		}
	}
	for id := range got {
		if _, ok := want[id]; !ok {
			return fmt.Sprintf("%s has the deleted row %d", name, id)
		}
	}
	return ""
}

// awaitTopics waits until the last record of each key equals its row, and no snapshot runs.
func (u *upgrade) awaitTopics() {
	for _, table := range u.tables {
		want := u.sourceRows(table)
		u.await(func() string {
			got := make(map[int64]tableRow)
			for _, e := range u.read(table) {
				if delete(got, e.id); e.after != nil {
					got[e.id] = *e.after
				}
			}
			return rowDifference("the topic "+table.topic, got, want)
		})
	}
	for _, c := range u.captures {
		u.await(func() string {
			offset := u.offset(c)
			return unless(phaseOf(offset) == inStream, fmt.Sprint(c.name, " is still in a snapshot: ", offset))
		})
	}
}

// check waits until the sinks have committed all records, and compares the destinations with their sources.
func (u *upgrade) check() {
	for _, s := range u.sinks {
		for _, table := range s.tables {
			u.await(func() string {
				events := u.read(table)
				at, last := u.committed(s, table).At, events[len(events)-1].offset
				return unless(at > last, fmt.Sprintf("%s is at %d of %d in %s", s.name, at, last+1, table.topic))
			})
		}
	}
	u.checkNoFailure()
	for _, c := range u.captures {
		u.checkHealth(c.name)
		for _, table := range c.tables {
			u.checkResumed(table)
		}
	}
	for _, s := range u.sinks {
		u.checkHealth(s.name)
		if s.store != nil {
			u.checkObjects(s)
			continue
		}
		for _, table := range s.tables {
			u.checkDocuments(table)
		}
	}
	u.node.Shutdown()
}

// checkResumed checks that this build has read no row again that the stored offset covers. With exactly-once delivery,
// the offset covers every record, and no change may be repeated either.
func (u *upgrade) checkResumed(table *upgradeTable) {
	type change struct {
		op          string
		id, version int64
	}
	sent := make(map[change]bool)
	for i, e := range table.events {
		c := change{op: e.op, id: e.id}
		if e.op == "u" {
			c.version = e.after.Version
		}
		if sent[c] && (u.exactlyOnce || e.op == "r") {
			u.t.Errorf("%s repeats %+v at offset %d; the kill was at %d", table.topic, c, e.offset, table.killedAt)
			return
		}
		sent[c] = u.exactlyOnce || i < table.covered
	}
	after := reads(table.events, table.killedAt)
	u.t.Logf("%s: %d snapshot rows before the kill, %d after it", table.topic, reads(table.events, 0)-after, after)
}

func (u *upgrade) checkDocuments(table *upgradeTable) {
	got := make(map[int64]tableRow)
	for id, document := range u.search.Documents(u.t, table.topic) {
		var row tableRow
		if u.decode(document.Source, &row); id != strconv.FormatInt(row.ID, 10) {
			u.t.Fatalf("the document %s of %s has the row %d", id, table.topic, row.ID)
		}
		got[row.ID] = row
	}
	if text := rowDifference("the index "+table.topic, got, u.sourceRows(table)); text != "" {
		u.t.Error(text)
	}
}

// checkObjects checks that the objects, in the order of their names, have each value of the topics once, and that no
// upload has replaced an object with other records.
func (u *upgrade) checkObjects(s *upgradeSink) {
	uploaded := make(map[string][]byte)
	for _, c := range s3test.Read(u.t, s.store.History()...) {
		if first, ok := uploaded[c.Key]; ok && !bytes.Equal(first, c.Data) {
			u.t.Errorf("%s has replaced %s with other records", s.name, c.Key)
		}
		uploaded[c.Key] = c.Data
	}
	objects := s3test.Read(u.t, s.store.Objects(upgradeBucket)...)
	for _, table := range s.tables {
		var got []any
		for _, c := range objects {
			if table.owns(c.Key) {
				got = append(got, c.Rows(u.t)...)
			}
		}
		for i, e := range table.events[:min(len(got), len(table.events))] {
			if !reflect.DeepEqual(got[i], e.value) {
				u.t.Fatalf("%s has %v for offset %d of %s, want %v", s.name, got[i], e.offset, table.topic, e.value)
			}
		}
		if len(got) != len(table.events) {
			u.t.Errorf("%s has %d records of %s, want %d", s.name, len(got), table.topic, len(table.events))
		}
	}
}

// checkHealth waits until the diagnosis of a connector reports no problem.
func (u *upgrade) checkHealth(name string) {
	u.await(func() string {
		var explanation struct{ Healthy bool }
		text := u.node.Request(200, "GET", harness.ConnectorPath(name)+"/explain", nil)
		u.decode([]byte(text), &explanation)
		return unless(explanation.Healthy, name+" is not healthy: "+text)
	})
}
