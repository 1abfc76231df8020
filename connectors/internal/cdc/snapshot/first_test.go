package snapshot

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// seeds runs f in a bubble for each of n seeds.
func seeds(t *testing.T, n uint64, f func(t *testing.T, seed uint64)) {
	for seed := range n {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, seed) }) })
	}
}

// interrupt restarts the task after every few entries, with writes in between, until those and the task's work end.
// With an even seed it stops after every entry.
func interrupt(d *driver, seed uint64, writes int) {
	random := rand.New(rand.NewPCG(seed, 2))
	for range 400 {
		// A task's first entry may only repeat its offset.
		busy := d.deliver(2+int(seed%2)*random.IntN(8), true)
		if !d.exactlyOnce {
			d.deliver(random.IntN(4), false)
		}
		if !busy && writes <= 0 {
			break
		}
		d.stop()
		if n := random.IntN(3); writes > 0 {
			d.model.write(n)
			writes -= n
		}
		d.start()
	}
	d.drain()
}

func TestInterruptedSnapshotExactlyOnceSendsNothingTwice(t *testing.T) {
	seeds(t, 30, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a", "b", "c")
		m.budget, m.outages = 20, int(seed%3)
		d := newDriver(t, m, "snapshot.max.threads", strconv.Itoa(1+int(seed%3)))
		d.exactlyOnce = true
		d.start()
		interrupt(d, seed, 40)
		d.replay(noRepeats)
		m.write(1)
		if d.drain(); offsetText(d.offset, progressKey) != "" {
			t.Errorf("the offset still has the snapshot's progress: %v", data.OfMap(d.offset))
		}
	})
}

func TestInterruptedSnapshotConverges(t *testing.T) {
	seeds(t, 30, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a", "b")
		m.budget, m.outages, m.truncates = 20, int(seed%3), true
		d := newDriver(t, m, "snapshot.max.threads", strconv.Itoa(1+int(seed%3)))
		d.exactlyOnce = seed%4 == 0
		d.start()
		interrupt(d, seed, 60)
		d.replay(nil)
	})
}

// Rows that an attempt sent without recording them must get their deletes, whatever the later delivery mode is.
func TestSwitchToExactlyOnceKeepsDeletes(t *testing.T) {
	seeds(t, 5, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a", "b")
		d := newDriver(t, m)
		d.start()
		d.deliver(3, true)
		d.deliver(15, false)
		d.stop()
		m.write(40)
		d.exactlyOnce = true
		d.start()
		d.drain()
		d.replay(nil)
	})
}

func TestNoRowPrecedesTheStoredStartPosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDriver(t, newModel(1, "a"))
		d.storesSoon = true
		d.start()
		if d.deliver(2, false); len(d.topic) > 0 {
			t.Fatalf("got %v before any offset was stored", d.events())
		}
		d.start()
		d.drain()
		d.replay(noRepeats)
	})
}

// An override has no order, so its table starts over. Rows of the first attempt must still get their deletes.
func TestTableThatStartsOverKeepsDeletes(t *testing.T) {
	seeds(t, 3, func(t *testing.T, seed uint64) {
		m := newModel(seed, "a")
		d := newDriver(t, m, overridesSetting, "s.a", overridesSetting+".s.a", "SELECT * FROM a")
		d.exactlyOnce = true
		d.start()
		d.deliver(7, true)
		d.stop()
		m.write(30)
		delete(d.config, overridesSetting)
		d.start()
		d.drain()
		d.replay(nil)
		if d.context.Logged("again from its first row") != 1 || d.context.Losses()[0].Code != finding.RowsRepeated {
			t.Errorf("no warning\n%s", d.context.LogText())
		}
	})
}

func TestTableWithoutKeyGetsNoRepeatedInserts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(1, "a", "log")
		m.keyless["log"] = true
		d := newDriver(t, m)
		d.start()
		d.deliver(4, true)
		d.stop()
		m.write(20)
		d.start()
		d.drain()
		d.replay(func(e event, _ modelRow, exists bool) bool { return e.table != "log" || !exists })
	})
}

func TestResumeReadsOnlyTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(1, "a", "b", "c")
		d := newDriver(t, m, "table.include.list", "s.b,s.c")
		d.start()
		d.deliver(1+len(m.now()["b"])+2, true)
		d.stop()
		// The new table sorts before the finished one.
		d.config["table.include.list"], m.rowsRead = "s.a,s.b,s.c", 0
		d.start()
		d.drain()
		d.replay(noRepeats)
		if want := len(m.now()["a"]) + len(m.now()["c"]) - 2; m.rowsRead != want {
			t.Errorf("read %d rows after the stop, want %d", m.rowsRead, want)
		}
		s := d.context.Capture().Report().Snapshot
		if s.State != capture.Completed || s.TablesDone != 3 || s.Tables != 3 {
			t.Errorf("status %+v", s)
		}
	})
}

func TestMarkers(t *testing.T) {
	for sizes, want := range map[[3]int]string{
		{3, 2, 0}: "first true last_in_data_collection first_in_data_collection last",
		{0, 1, 1}: "last_in_data_collection last",
		{1, 0, 7}: "first first_in_data_collection true true true true true last",
		{0, 1, 0}: "last",
		{0, 0, 0}: "",
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(1, "a", "b", "c")
			for i, name := range m.names {
				clear(m.states[0][name])
				for id := range int64(sizes[i]) {
					m.states[0][name][id] = modelRow{}
				}
			}
			d := newDriver(t, m)
			d.start()
			d.drain()
			var got []string
			for _, e := range d.events() {
				got = append(got, e.marker)
			}
			if initial, _ := d.offset.Get("initial"); strings.Join(got, " ") != want || initial.Bool() {
				t.Errorf("%v: markers %q and offset %v, want %q and a completed snapshot", sizes, got,
					data.OfMap(d.offset), want)
			}
		})
	}
}

func TestProgressStaysSmall(t *testing.T) {
	tables := make([]*tableLoad, maxFinishedTables+100)
	p := newPlan(progress{Version: progressVersion, Views: make([]viewProgress, 1)}, replayed, nil)
	for i := range tables {
		id := cdc.TableID{Schema: "public", Name: fmt.Sprint("a_table_with_a_long_name_", i)}
		tables[i] = &tableLoad{digest: tableDigest(id), parts: []*part{{}}}
		p.finish(tables[i], true)
	}
	text := p.current().text(cursor{}, nil)
	read, err := readProgress(data.NewStringMap(progressKey, data.OfString(text)))
	if err != nil || len(text) > 270_000 {
		t.Fatalf("%d bytes, error %v", len(text), err)
	}
	if left := unfinished(tables, read); !slices.Equal(left, tables[maxFinishedTables:]) || !read.Inexact {
		t.Errorf("%d tables are left, inexact: %v", len(left), read.Inexact)
	}

	spans := make([]span, 4000)
	many := &progress{Version: progressVersion, Views: make([]viewProgress, len(spans))}
	for i := range spans[:len(spans)-1] {
		spans[i], many.Views[i].At = span{Through: keyOf(int64(i)), Read: true, View: i}, strings.Repeat("x", 50)
	}
	many.Ranged = []tableProgress{{Table: make([]byte, digestSize), Spans: spans}}
	if small, forgot := many.compact(); !forgot || len(small.Views) != 1 || len(small.Ranged[0].Spans) != 2 ||
		idOf(small.Ranged[0].Spans[0].Through) != 3998 {
		t.Errorf("after 4000 attempts: forgot %v, %.300s", forgot, encode(small))
	}
}

func TestDamagedProgressIsNotResumable(t *testing.T) {
	for _, text := range []string{``, `{"done":[]}`, `{"v":2,"views":[{}]}`, `{"v":1,"views":[{"tables":"AAAA"}]}`,
		`{"v":1,"views":[{}],"ranged":[{"table":"AAAAAAAA","spans":[]}]}`,
		`{"v":1,"views":[{}],"ranged":[{"table":"AAAAAAAA","spans":[{"view":1}]}]}`,
		`{"v":1,"views":[{}],"ranged":[{"table":"AAAAAAAA","spans":[{"through":"AA=="}]}]}`} {
		if Resumable(data.NewStringMap(progressKey, data.OfString(text))) {
			t.Errorf("%s is resumable", text)
		}
	}
}
