package snapshot

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/capture"
)

const allTables = `{"data-collections": ["s\\..*"]}`

// streaming returns a driver whose task has taken no snapshot and is idle.
func streaming(t *testing.T, m *model, settings ...string) *driver {
	d := newDriver(t, m, append(settings, "snapshot.mode", "no_data")...)
	d.start()
	d.drain()
	return d
}

func (d *driver) rows() (n int) {
	for _, e := range d.events() {
		if e.op == "r" {
			n++
		}
	}
	return n
}

func TestIncrementalSnapshotUnderWrites(t *testing.T) {
	seeds(t, 60, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a", "b")
		d := streaming(t, m)
		m.mu.Lock()
		m.budget, m.outages, m.lag, m.toast, m.truncates = 60, int(seed%3), true, true, seed%4 == 0
		m.mu.Unlock()
		d.exactlyOnce = seed%5 != 0
		d.mustSignal("s1", capture.ExecuteSnapshot, allTables)
		if seed%3 == 0 {
			d.drain()
		} else {
			interrupt(d, seed, 20)
		}
		read := map[event]bool{}
		d.replay(func(e event, old modelRow, exists bool) bool {
			if !d.exactlyOnce || e.op == "d" || e.op == "t" {
				return true
			}
			repeated := read[e]
			read[e] = true
			return !repeated && (!exists || e.row.version >= old.version)
		})
		if text := offsetText(d.offset, collectionsKey); text != "" {
			t.Errorf("the offset still lists %s", text)
		}
	})
}

func TestChunkIsBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(1, "a")
		m.limits.chunkBytes = 400
		d := streaming(t, m, "incremental.snapshot.chunk.size", "1000", "notification.enabled.channels", "log")
		d.mustSignal("s1", capture.ExecuteSnapshot, allTables)
		d.drain()
		d.replay(noRepeats)
		if chunks := d.context.Logged("type=IN_PROGRESS"); chunks < d.rows()/2 {
			t.Errorf("%d rows of 186 bytes came in %d chunks", d.rows(), chunks)
		}
	})
}

func TestPauseResumeAndStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(1, "a", "b", "c")
		d := streaming(t, m, "incremental.snapshot.chunk.size", "1")
		d.mustSignal("s1", capture.ExecuteSnapshot, allTables)
		d.mustSignal("s2", capture.PauseSnapshot, "")
		d.drain()
		paused := d.rows()
		d.start()
		d.drain()
		if s := d.context.Capture().Report().Snapshot; d.rows() != paused || paused >= len(m.now()["a"]) ||
			s.State != capture.Paused {
			t.Fatalf("%d rows before the restart, %d after it, status %+v", paused, d.rows(), s)
		}
		d.mustSignal("s3", capture.StopSnapshot, `{"data-collections": ["s.b"]}`)
		d.mustSignal("s4", capture.ResumeSnapshot, "{}")
		d.drain()
		d.mustSignal("s1", capture.ExecuteSnapshot, allTables) // a retry
		d.drain()
		if want := len(m.now()["a"]) + len(m.now()["c"]); d.rows() != want {
			t.Errorf("%d rows, want %d", d.rows(), want)
		}
	})
}

func TestBlockingSnapshotSurvivesStopsAndOutages(t *testing.T) {
	seeds(t, 6, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a", "b")
		d := streaming(t, m, "snapshot.max.threads", "2")
		m.mu.Lock()
		m.budget, m.outages, m.lag = 20, 2, true
		m.mu.Unlock()
		d.mustSignal("s1", capture.ExecuteSnapshot, `{"type": "BLOCKING", "data-collections": ["s.b", "s.a"]}`)
		d.deliver(5, true)
		d.start()
		d.drain()
		d.replay(nil)
		rows := d.rows()
		d.start()
		if d.drain(); d.rows() != rows {
			t.Errorf("a restart after the snapshot sent %d rows", d.rows()-rows)
		}
	})
}

func TestRefusedSignals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(1, "a", "log")
		m.keyless["log"] = true
		d := streaming(t, m)
		for _, c := range []struct {
			kind, body string
			status     int
			text       string
		}{
			{"snapshot", "{}", http.StatusBadRequest, "unknown signal type"},
			{capture.ExecuteSnapshot, "{", http.StatusBadRequest, "JSON"},
			{capture.ExecuteSnapshot, "{}", http.StatusBadRequest, "data-collections"},
			{capture.ExecuteSnapshot, `{"data-collections": ["("]}`, http.StatusBadRequest, "regular expression"},
			{capture.ExecuteSnapshot, `{"type": "x"}`, http.StatusBadRequest, "snapshot type"},
			{capture.ExecuteSnapshot, `{"data-collections": ["s.none"]}`, http.StatusBadRequest, "no captured table"},
			{capture.ExecuteSnapshot, `{"data-collections": ["s.log"]}`, http.StatusBadRequest, "surrogate-key"},
			{capture.ExecuteSnapshot, `{"data-collections": ["s.a"], "additional-condition": "` +
				strings.Repeat("x", maxQueueBytes) + `"}`, http.StatusBadRequest, "too long"},
			{capture.PauseSnapshot, "", http.StatusConflict, "no incremental snapshot"},
			{capture.StopSnapshot, "", http.StatusConflict, "no snapshot"},
		} {
			if _, err := d.signal("id", c.kind, c.body); capture.StatusOf(err) != c.status ||
				!strings.Contains(err.Error(), c.text) {
				t.Errorf("%s %.60s: %v, want %d with %q", c.kind, c.body, err, c.status, c.text)
			}
		}
		response, err := d.signal("id", capture.ExecuteSnapshot, allTables)
		if d.drain(); err != nil || !slices.Equal(response.Tables, []string{"s.a"}) ||
			len(d.context.Losses()) != 1 || d.context.Losses()[0].Subject != "s.log" || d.rows() != len(m.now()["a"]) {
			t.Errorf("%+v, %v, %d rows, %+v", response, err, d.rows(), d.context.Losses())
		}
	})
}

func TestQueueOfManyTablesFitsAnOffset(t *testing.T) {
	var q queue
	for i := range 10_000 {
		q.Jobs = append(q.Jobs, job{Table: "public.table_" + string(keyOf(int64(i))), Signal: "s1"})
	}
	q.Jobs[5000].Filter, q.Blocking = "(id > 1)", []job{{Table: "public.a", Filter: "SELECT 1"}}
	q.Table = tableCursor{Name: q.Jobs[0].Table, After: Key("\x00\xff")}
	var b data.MapBuilder
	q.put(&b)
	got, err := readQueue(b.Build())
	if !q.fits() || err != nil || !slices.Equal(got.Jobs, q.Jobs) || !slices.Equal(got.Blocking, q.Blocking) ||
		string(got.Table.After) != "\x00\xff" {
		t.Errorf("fits: %v, error %v, %d jobs", q.fits(), err, len(got.Jobs))
	}
}

func TestKafkaSignalsAreAppliedOnce(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t-signal"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t-signal"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(key, value string) {
		if err := client.ProduceSync(t.Context(), kgo.KeyStringRecord(key, value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	execute := func(table string) string {
		text, _ := json.Marshal(capture.Signal{Type: capture.ExecuteSnapshot,
			Data: []byte(`{"data-collections": ["s.` + table + `"]}`)})
		return string(text)
	}
	m := newModel(1, "a", "b", "c")
	d := newDriver(t, m, "snapshot.mode", "no_data", "signal.enabled.channels", "kafka",
		"signal.kafka.bootstrap.servers", cluster.ListenAddrs()[0])
	await := func(rows int) {
		for d.offset == nil || d.rows() < rows || offsetText(d.offset, collectionsKey) != "" {
			if !d.next(true) {
				t.Fatalf("%d of %d rows\n%s", d.rows(), rows, d.context.LogText())
			}
		}
	}
	d.start()
	await(0)
	d.stop()
	send("other", execute("c"))
	send("t", "not JSON")
	send("t", execute("a"))
	d.start()
	await(len(m.now()["a"]))
	d.start()
	send("t", execute("b"))
	await(len(m.now()["a"]) + len(m.now()["b"]))
	delete(m.now(), "c")
	d.replay(func(e event, _ modelRow, exists bool) bool { return e.table != "c" && !exists })
}

func TestTableWithQuotesInItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := streaming(t, newModel(1, `a"b`, `c"d`), "incremental.snapshot.chunk.size", "1")
		d.mustSignal("s1", capture.ExecuteSnapshot, allTables)
		if s := d.context.Capture().Report().Snapshot; s.Tables != 2 {
			t.Errorf("the status counts %d of 2 tables", s.Tables)
		}
		d.mustSignal("s2", capture.StopSnapshot, `{"data-collections": ["s.c\"d"]}`)
	})
}
