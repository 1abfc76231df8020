package iceberg_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
)

const continuously = "iceberg.control.commit.interval-ms=1"

func TestCommitFaults(t *testing.T) {
	l := newLake(t)
	p := l.proxied()
	d := l.start()
	faults := []icebergtest.Fault{{Drop: true}, {Status: 409}, {Status: 429}, {Status: 503},
		{After: true, Drop: true}, {After: true, Status: 500}, {After: true, Status: 409}}
	for id, f := range faults {
		f.Match, f.Times = icebergtest.IsCommit, 1
		injection := p.Inject(f)
		l.ids(0, id)
		if d.write(); injection.Hits() != 1 {
			t.Fatalf("fault %d was not reached", id)
		}
	}
	l.start().write(`{"id":7}`)
	l.wantIDs(0, 1, 2, 3, 4, 5, 6, 7)
	snapshots := l.Metadata(t, table).Snapshots
	if s := snapshots[len(snapshots)-1].Summary; len(snapshots) != 8 || s["total-records"] != "8" ||
		s["troupe.records"] != "shop.t-0:7-7" || s["kafka.connect.valid-through-ts"] != "1970-01-01T00:00:08.000Z" {
		t.Errorf("%d snapshots, the last with %v", len(snapshots), s)
	}
	d.wantFindings()

	p.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Status: 400})
	l.ids(0, 8)
	wantError(t, d.flush(), "status 400: injected fault")
}

func TestOutagesAreShown(t *testing.T) {
	l := proofLake(t, continuously)
	catalog, storage := l.proxied(), l.StorageProxy(t)
	l.config["iceberg.catalog.s3.endpoint"] = storage.URL
	down := storage.Inject(icebergtest.Fault{Status: 503})
	busy := catalog.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Status: 503})
	d := l.start()
	l.ids(0, 1)
	for _, reason := range []string{"PutObject", "the catalog is unavailable"} {
		eventually(t, reason, func() bool { return d.put() == nil && strings.Contains(d.context.Waits(), reason) })
		if safe := d.safe()[partition(0)]; safe != 0 || !d.Capture().LastCommit().IsZero() {
			t.Fatalf("a commit is shown, and offset %d is safe", safe)
		}
		down.Release()
	}
	busy.Release()
	if must(t, d.await()); d.context.Waits() != "" || d.Capture().LastCommit().IsZero() {
		t.Errorf("no commit is shown; the task waits for %q", d.context.Waits())
	}
	l.wantIDs(1)
}

func TestCommitOvertakenByItsRetry(t *testing.T) {
	l := proofLake(t, "iceberg.catalog.rest.client.socket-timeout-ms=3000")
	p := l.proxied()
	d := l.start().write(`{"id":1}`)
	var late *http.Request
	var once sync.Once
	p.Inject(icebergtest.Fault{Hold: true, Drop: true, Times: 1, Match: func(r *http.Request) bool {
		if icebergtest.IsCommit(r) {
			once.Do(func() { late = r })
		}
		return icebergtest.IsCommit(r)
	}})
	d.write(`{"id":2}`).write(`{"id":3}`)
	once.Do(func() { t.Fatal("no commit was held") })
	body, err := late.GetBody()
	must(t, err)
	response, err := http.Post(l.URL+late.URL.Path, "application/json", body)
	must(t, err)
	if must(t, response.Body.Close()); response.StatusCode != http.StatusConflict {
		t.Errorf("the late commit has the status %d", response.StatusCode)
	}
	l.wantIDs(1, 2, 3)
}

func TestFormerOwnerIsFenced(t *testing.T) {
	l := newLake(t)
	p := l.proxied()
	l.ids(0, 1, 2)
	l.ids(1, 3)
	l.start().during(p, func() { l.start(only(0)).write() })
	l.wantIDs(1, 2, 3)
}

func TestLostPartitionRewindsTheOthers(t *testing.T) {
	l := proofLake(t)
	l.ids(0, 1)
	l.ids(1, 2)
	d := l.start()
	must(t, d.put())
	delete(d.next, partition(1))
	must(t, d.task.(connectors.Closer).Close(t.Context(), []connectors.TopicPartition{partition(1)}))
	d.write()
	l.wantIDs(1)
}

func TestRivalWriters(t *testing.T) {
	l := proofLake(t)
	var drivers []*driver
	for n := range int32(6) {
		drivers = append(drivers, l.start(only(n/2)))
	}
	var want []int
	for range 5 {
		for n, d := range drivers {
			l.ids(int32(n/2), len(want))
			want = append(want, len(want))
			must(t, d.put())
		}
		var all sync.WaitGroup
		for _, d := range drivers {
			all.Go(func() {
				if err := d.flush(); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	}
	l.wantIDs(want...)
}

func TestMaintenanceDuringCommits(t *testing.T) {
	for _, version := range []string{"2", "3"} {
		l := proofLake(t, create+"format-version="+version, create+"commit.manifest.min-count-to-merge=2")
		p := l.proxied()
		d := l.start().write(`{"id":0}`)
		for i, maintain := range []func(){
			func() { l.Touch(t, table, "other") },
			func() { l.Compact(t, table) },
			func() { l.AddColumn(t, table, "x", "long") },
			func() { l.Touch(t, table, "main"); l.Expire(t, table) },
			func() { l.RenameColumn(t, table, "x", "y"); l.DropColumn(t, table, "y") },
		} {
			l.ids(0, i+1)
			d.during(p, maintain)
		}
		l.Touch(t, table, "main")
		l.Expire(t, table)
		l.start().write(`{"id":6}`).wantFindings()
		d.wantFindings()
		l.want(row{"id": 0}, row{"id": 1}, row{"id": 2}, row{"id": 3}, row{"id": 4}, row{"id": 5}, row{"id": 6})
	}
}

func TestRollbackAndItsCure(t *testing.T) {
	l := proofLake(t)
	l.start().write(`{"id":1}`).write(`{"id":2}`)
	first := l.Metadata(t, table).Snapshots[0].ID
	l.Rollback(t, table, first)
	l.start().write(`{"id":3}`).wantFindings(finding.TableReset)
	l.wantIDs(1, 3)

	l.Rollback(t, table, first)
	_, err := iceberg.Plugins()[0].NewConnector().(connectors.SinkOffsetAlterer).AlterSinkOffsets(t.Context(), l.config,
		map[connectors.TopicPartition]*int64{partition(0): new(int64(1))})
	must(t, err)
	l.start(func(d *driver) { d.next[partition(0)] = 1 }).write().wantFindings()
	l.wantIDs(1, 2, 3)
}

func TestDroppedTable(t *testing.T) {
	l := proofLake(t)
	p := l.proxied()
	d := l.start().write(`{"id":1}`)
	l.ids(0, 2)
	d.during(p, func() { l.Drop(t, table) })
	l.wantIDs(2)
	d.wantFindings(finding.TableReset)
	l.ids(0, 3)
	d.during(p, func() {
		l.Drop(t, table)
		l.Create(t, table, `{"schema":{"type":"struct","fields":[{"id":1,"name":"x","type":"long","required":false}]}}`)
	})
	l.wantIn(table, []row{{"x": nil, "id": 3}}, icebergtest.JavaOnly)
}

func TestRecreatedTopic(t *testing.T) {
	l := proofLake(t)
	l.start().write(`{"id":1}`, `{"id":2}`)
	l.log[0] = nil
	l.ids(0, 3)
	wantError(t, l.start(func(d *driver) { d.context.Ends = offsets{partition(0): 1} }).flush(), "ends at 1")
	l.topicID = "second"
	l.start().write()
	l.wantIDs(1, 2, 3)
}

func TestResetAndLostCommit(t *testing.T) {
	l := proofLake(t, "iceberg.tables=", "troupe.iceberg.table.format=a.b.${topic}")
	d := l.start().write(`{"id":1}`)
	must(t, iceberg.Plugins()[0].NewConnector().(connectors.SinkOffsetResetter).ResetSinkOffsets(t.Context(), l.config))
	l.ids(0, 2)
	wantError(t, d.flush(), "the offset of shop.t-0 is 0, but 1 was committed")
	d.wantFindings(finding.TableReset)
	l.start().write()
	l.wantIn("a.b.shop_t", []row{{"id": 1}, {"id": 1}, {"id": 2}}, icebergtest.JavaOnly)
}

func TestReplayStoresNoOffsets(t *testing.T) {
	l := proofLake(t)
	p := l.proxied()
	l.start().write(`{"id":1}`)
	l.ids(0, 2)
	p.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, After: true, Drop: true, Times: 1})
	must(t, l.start(func(d *driver) { d.context.Replay = "r" }).await())
	l.start().write()
	l.wantIDs(1, 1, 2, 2)
}
