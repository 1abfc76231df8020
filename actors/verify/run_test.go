package verify

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// eachWorld calls test in virtual time with worlds of 30 rows, of which some keep changing.
func eachWorld(t *testing.T, test func(seed uint64, w *world)) {
	first, n := tier.Seed(t), uint64(150)
	if tier.Proofs() {
		n = 6000
	}
	for i := range n {
		test(first+i, newWorld(first+i, 30, "0", "15", "25", "9", "new"))
	}
}

func differences(r Report) (out []string) {
	for _, row := range r.Rows {
		if row.Result != Busy {
			out = append(out, fmt.Sprint(strings.TrimPrefix(row.Key, "id="), " ", row.Result, " ", row.Stage))
		}
	}
	slices.Sort(out)
	return out
}

// TestNoFalseAlarm also shows that the model is hard enough: without either half of the proof it raises alarms.
func TestNoFalseAlarm(t *testing.T) {
	for _, without := range []string{"nothing", "settle", "touched"} {
		synctest.Test(t, func(t *testing.T) {
			var alarms []uint64
			eachWorld(t, func(seed uint64, w *world) {
				w.noSettle, w.noTouched = without == "settle", without == "touched"
				r := Run(t.Context(), w.plan(t, Request{}))
				if r.State == StateIncomplete {
					t.Fatalf("seed %d: %+v", seed, r)
				} else if r.State != StateEqual {
					alarms = append(alarms, seed)
				}
			})
			if t.Logf("without %s: %d alarms", without, len(alarms)); (alarms == nil) != (without == "nothing") {
				t.Errorf("without %s, these seeds raise an alarm: %v", without, alarms)
			}
		})
	}
}

func TestPlantedFaultsAreFoundAndRepaired(t *testing.T) {
	want := []string{"1 changed sink", "2 missing sink", "3 changed source", "4 extra source", "5 extra sink",
		"added extra sink", "unlogged missing source"}
	synctest.Test(t, func(t *testing.T) {
		eachWorld(t, func(seed uint64, w *world) {
			w.write(change{key: "5"})
			w.drain()
			w.dst["1"], w.dst["5"], w.dst["added"], w.table["3"], w.table["unlogged"] = "x", "a", "x", "x", "x"
			delete(w.dst, "2")
			delete(w.table, "4")
			r := Run(t.Context(), w.plan(t, Request{}))
			if r.State != StateDifferent || !slices.Equal(differences(r), want) {
				t.Fatalf("seed %d: %s with %q", seed, r.State, differences(r))
			}
			r = Run(t.Context(), w.plan(t, Request{Repair: true, Force: true}))
			if w.drain(); r.State != StateEqual || r.Targets[0].Counts[Repaired] != 7 || !maps.Equal(w.table, w.dst) {
				t.Fatalf("seed %d: the repair leaves %v of %v: %+v", seed, w.dst, w.table, r)
			}
		})
	})
}

func TestOutcomes(t *testing.T) {
	const many = maxDifferences + 500
	for _, row := range []struct {
		name    string
		rows    int
		request Request
		prepare func(*world, *Plan)
		want    string // the start of the state, the counts and the reason
	}{
		{"empty", 0, Request{}, func(*world, *Plan) {}, "equal;;"},
		{"by the table's short name", 5, Request{Tables: []string{"table"}}, func(*world, *Plan) {}, "equal;5 equal;"},
		{"unknown table", 5, Request{Tables: []string{"x"}}, func(*world, *Plan) {},
			"incomplete;;the sink receives no"},
		{"emptied source", 5, Request{Repair: true}, func(w *world, _ *Plan) { clear(w.table) }, "different;5 extra;"},
		{"emptied source, forced", 5, Request{Repair: true, Force: true}, func(w *world, _ *Plan) { clear(w.table) },
			"equal;5 repaired;"},
		{"a tenth needs no force", 10, Request{Repair: true}, func(w *world, _ *Plan) { delete(w.table, "1") },
			"equal;9 equal, 1 repaired;"},
		{"another writer", 5, Request{}, func(w *world, p *Plan) {
			w.dst["theirs"], p.Foreign = "a", map[string]bool{partition.Topic: true}
		}, "equal;5 equal;"},
		{"collisions", 5, Request{Repair: true}, func(w *world, _ *Plan) {
			w.table["1 "], w.table["2 "], w.idOf = "a", "b", strings.TrimSpace
		}, "different;3 equal, 4 collision;"},
		{"stuck sink", 5, Request{}, func(w *world, _ *Plan) { w.stuck = true; w.write(change{"1", "b"}) },
			"incomplete;;the sink has made no progress"},
		{"retention", 5, Request{}, func(w *world, _ *Plan) {
			w.beforeScan = func() {
				w.write(change{"!" + strconv.Itoa(99-len(w.wal)), "a"}) // behind the scan
				w.drain()
				w.retained = len(w.topic)
			}
		}, "incomplete;7 equal;Kafka has deleted"},
		{"panic", 5, Request{}, func(w *world, _ *Plan) { w.idOf = nil }, "incomplete;;an error occurred while"},
		{"too many", many, Request{}, func(w *world, _ *Plan) { clear(w.dst) },
			"different;10,000 missing;the run stop"},
		{"many repairs", many, Request{Repair: true}, func(w *world, _ *Plan) { clear(w.dst) },
			"equal;10,500 repaired;"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1, row.rows)
			p := w.plan(t, row.request)
			row.prepare(w, &p)
			r, counts := Run(t.Context(), p), ""
			for _, target := range r.Targets {
				counts += target.Counts.Describe(Results...)
			}
			if got := string(r.State) + ";" + counts + ";" + r.Reason; !strings.HasPrefix(got, row.want) {
				t.Errorf("%s: got %q, want %q; %s", row.name, got, row.want, r.Error)
			}
		})
	}
}

func TestSetsSpill(t *testing.T) {
	s := &spill{dir: t.TempDir()}
	defer s.close()
	a, b := s.newSet(), s.newSet()
	for i := range spillAfter + 100 {
		id := rowcheck.RowID(strconv.Itoa(i))
		if a.add(id); i != 7 {
			b.add(id)
		}
	}
	a.add("8")
	only, twice := slices.Collect(a.without(b)), a.repeated(10)
	if !slices.Equal(only, []uint64{hashOf("7")}) || len(twice) != 1 || twice[0] != hashOf("8") ||
		len(a.extents) != 2 || s.err != nil {
		t.Errorf("%d unmatched, %d repeated, %d extents: %v", len(only), len(twice), len(a.extents), s.err)
	}
	broken := &spill{dir: filepath.Join(t.TempDir(), "missing")}
	if broken.flush(); broken.err == nil {
		t.Error("a missing directory is no error")
	}
}
