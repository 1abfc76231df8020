package watch

import (
	"slices"
	"testing"
	"time"
)

func TestLineNumber(t *testing.T) {
	s := &Stream{Partition: 2, written: 20}
	whole := s.line(17)
	for _, row := range []struct {
		name, text string
		ok         bool
	}{
		{"whole", whole, true},
		{"torn at the end", whole[:len(whole)-1], false},
		{"torn at the start", whole[1:], false},
		{"two in one", whole + whole, false},
		{"empty", "", false},
		{"not written yet", s.line(20), false},
		{"of another partition", new(Stream).line(17), false},
	} {
		if n, ok := s.number(row.text); ok != row.ok || ok && n != 17 {
			t.Errorf("%s: got %d, %v", row.name, n, ok)
		}
	}
}

// TestNewLines checks that a duplicate of an old line is not new, and that lost and unknown lines are reported.
func TestNewLines(t *testing.T) {
	s := &Stream{Connector: "c", Source: true, written: 10}
	all, now := &Streams{All: []*Stream{s}}, time.Now()
	for i := range 10 {
		all.receive(all.All, s.line(i), now)
	}
	all.Mark()
	s.written = 13
	s.count(9, now.Add(time.Second))
	if _, missing, _ := all.FirstNew(all.All, now); len(missing) != 1 {
		t.Error("an old line counts as new")
	}
	s.count(10, now.Add(2*time.Second))
	if took, missing, _ := all.FirstNew(all.All, now); len(missing) != 0 || took[0] != 2*time.Second {
		t.Errorf("new after %v, %d missing", took, len(missing))
	}
	if gap := all.Gaps()["c"]; gap != 2*time.Second || !slices.Equal(all.Absences(), []time.Duration{gap}) {
		t.Errorf("the gap is %s, and the absences are %v", gap, all.Absences())
	}
	if err := all.Lost(); err != nil {
		t.Error(err)
	}
	if _, _, err := all.Totals(); err == nil {
		t.Error("the totals do not wait for the last lines")
	}
	s.count(12, now.Add(3*time.Second))
	if _, _, err := all.Totals(); err == nil || all.Lost() == nil {
		t.Error("a lost line is not noticed")
	}
	s.count(11, now)
	s.count(11, now)
	if lines, duplicates, err := all.Totals(); lines != 13 || duplicates != 2 || err != nil {
		t.Errorf("got %d lines, %d duplicates, error %v", lines, duplicates, err)
	}
	if n, example := all.NewDuplicates(); n != 1 {
		t.Errorf("got %d new duplicates: %s", n, example)
	}
	if all.receive(all.All, "torn", now); !slices.Equal(all.Unknown(), []string{"c: torn"}) {
		t.Errorf("the unknown lines are %q", all.Unknown())
	}
}

// TestArrivals checks that duplicates and excluded streams do not count.
func TestArrivals(t *testing.T) {
	alive, dead := new(Stream), new(Stream)
	all, now := &Streams{All: []*Stream{alive, dead}}, time.Now()
	for i := range 5 {
		alive.count(i, now)
		dead.count(i, now)
	}
	all.ResetHistory()
	alive.count(4, now)
	alive.count(5, now.Add(time.Second))
	dead.count(5, now)
	if got := all.Arrivals([]*Stream{dead}); len(got) != 1 || !got[0].Equal(now.Add(time.Second)) {
		t.Errorf("got %v", got)
	}
}
