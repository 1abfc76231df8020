package iceberg_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
)

func TestReusedOffsetsAndTheirCure(t *testing.T) {
	l := newLake(t)
	d := l.start().write(`{"id":1}`, `{"id":2}`)
	l.log[0], d.next[partition(0)] = l.log[0][:1], 1
	l.ids(0, 3, 4)
	d.ReportLoss(connectors.Finding{Code: finding.LogTruncated, Subject: partition(0).String(),
		Offsets: &connectors.OffsetRange{First: 1, Last: 1}})
	wantError(t, d.flush(), "was truncated")
	restart := func(next *driver) { next.SinkTask, next.next[partition(0)] = d.SinkTask, 1 }
	wantError(t, l.start(restart).flush(), "was truncated")

	_, err := iceberg.Plugins()[0].NewConnector().(connectors.SinkOffsetAlterer).AlterSinkOffsets(t.Context(), l.config,
		map[connectors.TopicPartition]*int64{partition(0): new(int64(1))})
	must(t, err)
	l.start(restart).write()
	l.start(restart).write(`{"id":5}`) // skips two records while the finding is still open
	l.wantIDs(1, 2, 3, 4, 5)
}

func TestTableDroppedBetweenRuns(t *testing.T) {
	l := newLake(t)
	keeper := finding.NewKeeper(nil, nil, slog.Default()).Recorder(connectors.TaskID{}, slog.Default())
	resume := func(d *driver) { d.LogKeeper, d.next[partition(0)] = keeper, int64(len(l.log[0])) }
	l.start(resume).write(`{"id":1}`).wantFindings()
	l.start(resume).write(`{"id":2}`).wantFindings()
	l.Drop(t, table)
	l.start(resume).write(`{"id":3}`).wantFindings(finding.TableReset)

	l.Drop(t, table)
	l.Create(t, table, `{"schema":{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":false}]}}`)
	idle := l.start(resume)
	must(t, idle.task.(connectors.Opener).Open(t.Context(), []connectors.TopicPartition{partition(0)}))
	idle.write().wantFindings(finding.TableReset)
	l.start(resume).write(`{"id":4}`).wantFindings()
	l.wantIDs(4)
}

func TestIDsOfPartialFormerRows(t *testing.T) {
	const columns = `"type":"struct","optional":true,"fields":[{"field":"pk","type":"int64"},` +
		`{"field":"id","type":"int64"},{"field":"s","type":"string","default":"new"}]`
	const schema = `{"type":"struct","fields":[{"field":"op","type":"string"},{"field":"before",` + columns +
		`},{"field":"after",` + columns + `},{"field":"source","type":"struct","fields":[` +
		`{"field":"connector","type":"string"}]}]}`
	l := newLake(t, upsert, tables+"default-id-columns=id")
	format := `{"schema":` + schema + `,"payload":%s}`
	send := func(pk int, op, before, after string) {
		value := strings.Replace(envelope(op, before, after), "{}", `{"connector":"postgresql"}`, 1)
		l.produce(0, fmt.Sprintf(`{"pk":%d}`, pk), fmt.Sprintf(format, value))
	}
	const zero, seven, filled = `{"pk":1,"id":0,"s":"a"}`, `{"pk":2,"id":7,"s":"b"}`, `{"pk":2,"id":0,"s":"new"}`
	send(1, "c", "null", zero)
	send(2, "u", "null", seven)
	send(2, "u", filled, seven)
	send(2, "d", filled, "null")
	d := l.start(reporting).write()
	d.wantFindings(finding.UpsertKeyMismatch)
	l.wantIn(table, []row{{"pk": 1, "id": 0, "s": "a"}, {"pk": 2, "id": 7, "s": "b"}}, icebergtest.JavaOnly)

	send(2, "u", seven, seven)
	send(1, "d", zero, "null")
	format = "%s"
	send(2, "d", filled, "null")
	send(2, "d", seven, "null")
	d.write().wantFindings()
	d.wantBad(2, 3, 6)
	l.wantIDs()
}

func TestForeignDeletes(t *testing.T) {
	for _, name := range []string{"position 2", "position 3", "equality 2", "equality 3"} {
		t.Run(name, func(t *testing.T) {
			kind, version, _ := strings.Cut(name, " ")
			m := newModel(proofLake(t, upsert, byZone))
			p := m.proxied()
			d := m.start()
			for id := range 120 {
				if m.set(id); id%40 == 39 {
					d.write()
				}
			}
			remove := func(ids ...int) {
				m.Delete(t, table, kind, ids...)
				for _, id := range ids {
					delete(m.rows, id)
				}
			}
			remove(1, 2, 3, 41, 42, 43, 81, 82, 83)
			m.set(1)
			m.set(44)
			d.during(p, func() { remove(5, 6, 45, 46, 85, 86) })
			m.check(icebergtest.JavaOnly)

			m.SetProperty(t, table, "format-version", version)
			m.config = with(m.config, continuously)
			d = m.start()
			for range 6 {
				m.churn(20, 120)
				must(t, d.await())
				m.check(icebergtest.JavaOnly)
			}
			eventually(t, "a compaction", func() bool { return m.compactions() > 0 })
			d.write().wantFindings()
			if m.check(icebergtest.JavaOnly); kind == "position" { // PyIceberg refuses equality deletes
				m.check()
			}
		})
	}
}
