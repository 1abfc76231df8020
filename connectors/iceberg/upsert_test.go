package iceberg_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func envelope(op, before, after string) string {
	return fmt.Sprintf(`{"op":%q,"before":%s,"after":%s,"source":{}}`, op, before, after)
}

// model is a source table that publishes its changes. A key stays in one partition.
type model struct {
	*lake
	rows   map[int]row
	random *rand.Rand
}

func newModel(l *lake) *model { return &model{l, make(map[int]row), rand.New(rand.NewPCG(1, 2))} }

func (m *model) send(id int, value string) {
	m.produce(int32(id%len(m.log)), fmt.Sprintf(`{"id":%d}`, id), value)
}

func (m *model) set(id int) {
	zone, n := m.random.IntN(2), m.random.IntN(1e9)
	m.rows[id] = row{"id": id, "zone": zone, "n": n}
	m.send(id, envelope("u", "null", fmt.Sprintf(`{"id":%d,"zone":%d,"n":%d}`, id, zone, n)))
}

func (m *model) fill(count int) {
	for id := range count {
		m.set(id)
	}
}

// churn sets or deletes random ids below a limit.
func (m *model) churn(changes, limit int) {
	for range changes {
		id := m.random.IntN(limit)
		switch delete(m.rows, id); m.random.IntN(6) {
		case 0:
			m.send(id, "")
		case 1:
			m.send(id, envelope("d", "null", "null"))
		default:
			m.set(id)
		}
	}
}

func (m *model) check(options ...icebergtest.Option) {
	m.t.Helper()
	m.wantIn(table, slices.Collect(maps.Values(m.rows)), options...)
}

func (l *lake) compactions() (n int) {
	for _, s := range l.Metadata(l.t, table).Snapshots {
		if s.Summary["operation"] == "replace" && s.Summary["troupe.connector"] != "" {
			n++
		}
	}
	return n
}

func eachVersion(t *testing.T, test func(t *testing.T, m *model), settings ...string) {
	for _, version := range []string{"2", "3"} {
		t.Run("v"+version, func(t *testing.T) {
			test(t, newModel(newLake(t, append(settings, upsert, create+"format-version="+version)...)))
		})
	}
}

const byZone = tables + "default-partition-by=zone"

func TestUpsertsEqualTheirSource(t *testing.T) {
	eachVersion(t, func(t *testing.T, m *model) {
		p := m.proxied()
		m.fill(200)
		d := m.start().write()
		m.churn(20, 220)
		d.write()
		m.churn(20, 220)
		d.during(p, func() { m.Compact(t, table) })
		m.check(icebergtest.JavaOnly)

		m.config = with(m.config, continuously)
		d = m.start() // without an index
		m.churn(200, 220)
		must(t, d.await())
		eventually(t, "a compaction", func() bool { return m.compactions() > 0 })
		for range 2 {
			m.churn(10, 220)
			d.write()
		}
		m.Expire(t, table)
		m.check(icebergtest.JavaOnly)
		d.wantFindings()
	}, byZone)
}

func TestUpsertsUnderKills(t *testing.T) {
	tier.Proof(t)
	eachVersion(t, func(t *testing.T, m *model) {
		p := m.proxied()
		m.log[1] = nil
		m.fill(300)
		drivers := []*driver{m.start(only(0)), m.start(only(1))}
		for round := range 24 {
			m.churn(30, 330)
			if n := round % 2; round%3 == 0 { // the request of the killed task arrives later
				held := p.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Hold: true, After: round%4 < 2, Times: 1})
				eventually(t, "a commit", func() bool { return drivers[n].put() == nil && held.Hits() > 0 })
				drivers[n].stop()
				drivers[n] = m.start(only(int32(n)))
				must(t, drivers[n].put())
				held.Release()
			}
			for _, d := range drivers {
				must(t, d.await())
				d.wantFindings()
			}
			m.check(icebergtest.JavaOnly)
		}
		m.check()
		m.CheckFilters(t, table)
	}, byZone, continuously)
}

func TestCompactionYieldsToNewDeletes(t *testing.T) {
	tier.Proof(t)
	eachVersion(t, func(t *testing.T, m *model) {
		p := m.proxied()
		m.fill(10)
		m.start().write()
		m.fill(5)
		m.config = with(m.config, continuously)
		held := p.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Hold: true, Skip: 1, Times: 1})
		d := m.start()
		must(t, d.await())
		eventually(t, "a compaction", func() bool { return held.Hits() > 0 })
		m.set(9)
		m.config = with(m.config, "iceberg.control.commit.interval-ms=2000000000")
		m.start().write()
		held.Release()
		must(t, d.await())
		m.check(icebergtest.JavaOnly)
	})
}

func TestFilesStayBounded(t *testing.T) {
	m := newModel(proofLake(t, upsert, continuously, create+"format-version=3"))
	m.fill(20_000)
	d := m.start().write()
	m.fill(5000) // too many for an array in the deletion vector
	d.write()
	m.check()
	for commit := range 1000 {
		m.churn(5, 30_000)
		if must(t, d.await()); commit%50 == 49 {
			d.write()
			m.Expire(t, table)
			if data, deletes := m.Files(t, table); data > 15 || deletes > data {
				t.Fatalf("%d data files and %d delete files after %d commits", data, deletes, commit+1)
			}
		}
	}
	m.check()
	s := m.Metadata(t, table).Snapshots[0].Summary
	if deleted, _ := strconv.Atoi(s["total-position-deletes"]); s["total-records"] != fmt.Sprint(len(m.rows)+deleted) {
		t.Errorf("the summary of %d rows is %v", len(m.rows), s)
	}
}

func TestTruncate(t *testing.T) {
	m := newModel(newLake(t, upsert))
	m.fill(10)
	d := m.start().write()
	m.set(1)
	d.write()
	m.set(2)
	m.produce(0, "", envelope("t", "null", "null"))
	clear(m.rows)
	m.set(3)
	d.write()
	m.check(icebergtest.JavaOnly)

	m.produce(1, "", envelope("t", "null", "null"))
	wantError(t, m.start(reporting).flush(), "several partitions")
	m.check(icebergtest.JavaOnly)
}

func TestIDColumns(t *testing.T) {
	l := proofLake(t, upsert, tables+"default-id-columns=id")
	l.ids(0, 1, 2, 3, 4, 4)
	d := l.start(reporting).write()
	l.produce(0, `"1"`, "")
	l.produce(0, `{"pk":0}`, envelope("u", `{"id":2}`, `{"id":20}`))
	l.produce(0, `{"pk":0}`, envelope("d", `{"id":3}`, "null"))
	l.produce(0, `{"pk":0}`, "")
	l.produce(0, `{"pk":0}`, "") // follows no delete event
	d.write(`{"id":null}`, `{"id":4,"text":"__debezium_unavailable_value"}`, envelope("x", "null", "null"))
	d.wantBad(9, 10, 11, 12)
	l.wantIDs(4, 20)
}

func TestOperationField(t *testing.T) {
	l := proofLake(t, tables+"cdc-field=op", tables+"default-id-columns=a,b")
	l.start().write(`{"op":"I","a":"x","b":"yz"}`, `{"op":"I","a":"xy","b":"z"}`, `{"op":"I","a":"","b":""}`).
		write(`{"op":"D","b":"yz","a":"x"}`, `{"op":"U","a":"","b":""}`)
	l.wantIn(table, []row{{"op": "I", "a": "xy", "b": "z"}, {"op": "U", "a": "", "b": ""}}, icebergtest.JavaOnly)
}

func TestKeyChanges(t *testing.T) {
	l := proofLake(t, upsert)
	l.produce(0, `{"id":1}`, typed("id int32", `{"id":1}`))
	l.produce(0, "", envelope("c", "null", `{"id":2}`))
	l.produce(0, "", envelope("u", "null", `{"id":2}`))
	l.produce(0, `{"id":1}`, typed("id int64", `{"id":1}`))
	l.produce(0, `{"id":2}`, typed("id int64", `{"id":2}`))
	d := l.start(reporting).write()
	d.wantBad(2)
	d.wantFindings()
	l.wantIDs(1, 2)
	l.produce(0, `{"renamed":1}`, typed("renamed int64", `{"renamed":1}`))
	d.write().wantFindings(finding.UpsertKeyMismatch)
}
