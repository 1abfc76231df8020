package source

import (
	"testing"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
)

// TestAccountTellsOfLostRecords: a batch that is closed before each of its records is settled
// shows in the account.
func TestAccountTellsOfLostRecords(t *testing.T) {
	p, q := data.NewStringMap("p", data.OfInt64(1)), data.NewStringMap("p", data.OfInt64(2))
	for _, tt := range []struct {
		name  string
		parts []*data.MapValue
	}{{"one partition", []*data.MapValue{p, p, p}}, {"two", []*data.MapValue{p, q, p}}} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLedger()
			f := l.add(sourceBatch(tt.parts, 1), (*inflight).close)
			f.settle(0)
			f.settle(1)
			f.settle(0) // again, instead of the last
			var missing int64
			for _, o := range l.Take() {
				missing += o.Account.Missing()
			}
			if missing != 1 || l.missing.Load() != 1 {
				t.Errorf("%d missing, and %d in all; want 1", missing, l.missing.Load())
			}
		})
	}
}

// TestAccountGoesOn: a new incarnation goes on with what is stored, and with what could not be
// stored any more.
func TestAccountGoesOn(t *testing.T) {
	p := data.NewStringMap("p", data.OfInt64(1))
	stored := stats.Account{Since: 5, In: 10, Filtered: 1, Failed: 2, Acknowledged: 7}
	begin := func() *ledger {
		l := newLedger()
		l.stored = func(*data.MapValue) stats.Account { return stored }
		return l
	}
	more := func(l *ledger) []PartitionOffset {
		l.add(sourceBatch([]*data.MapValue{p, p}, 11), (*inflight).close).settleAll()
		return l.Take()
	}
	first := more(begin())
	if want := (stats.Account{Since: 5, In: 12, Filtered: 1, Failed: 2, Acknowledged: 9}); len(first) != 1 || first[0].Account != want {
		t.Fatalf("took %+v, want %+v", first, want)
	}
	l := begin()
	l.PutBack(first) // the lease ran out before the offset was stored
	if then := more(l); len(then) != 1 || then[0].Account.In != 14 || then[0].Account.Missing() != 0 {
		t.Errorf("took %+v after that", then)
	}
}

// TestAccountNamesTheFilterThatPassed: a run with other transforms takes the credit only when they pass a record.
func TestAccountNamesTheFilterThatPassed(t *testing.T) {
	p, l := data.NewStringMap("p", data.OfInt64(1)), newLedger()
	l.stored = func(*data.MapValue) stats.Account { return stats.Account{Since: 5, In: 7, Acknowledged: 7, Passed: 1} }
	l.filter = 3
	dropped := sourceBatch([]*data.MapValue{p}, 1)
	dropped.Drop(0, pipeline.Filtered)
	f := l.add(dropped, (*inflight).close)
	f.dropped.Store(1)
	f.settleAll()
	if a := l.Take()[0].Account; a.Passed != 1 || a.Filtered != 1 {
		t.Errorf("after a dropped record: %+v", a)
	}
	l.add(sourceBatch([]*data.MapValue{p}, 2), (*inflight).close).settleAll()
	if a := l.Take()[0].Account; a.Passed != 3 {
		t.Errorf("after an acknowledged record: %+v", a)
	}
}

func (f *inflight) settleAll() {
	for i := range f.n {
		f.settle(i)
	}
}
