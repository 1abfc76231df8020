// Package offsetmap maps the offsets of a source partition (upstream) to the offsets of its copy (downstream), and
// stores that map in the offset-syncs topic in a form that Java's MirrorMaker also reads.
package offsetmap

import (
	"math"
	"sort"
)

// Pair is a position on both sides.
type Pair struct{ Up, Down int64 }

// Run is a series of records that are consecutive on both sides. A run without records marks a position.
type Run struct {
	// From is where the run's knowledge starts: no record from there up to Up was copied. The offsets between the
	// previous run's end and From are unknown.
	From int64
	Pair
	Len int64
}

// At returns the run that marks a position, and claims nothing about earlier offsets.
func At(p Pair) Run { return Run{From: p.Up, Pair: p} }

// End returns the position after the last record.
func (r Run) End() Pair { return Pair{r.Up + r.Len, r.Down + r.Len} }

// Absorb extends r by its direct successor, and reports whether one run can describe both.
func (r *Run) Absorb(next Run) bool {
	end := r.End()
	switch {
	case next.From != end.Up || next.Down < end.Down:
		return false
	case r.Len == 0:
		r.Pair, r.Len = next.Pair, next.Len
	case next.Pair == end:
		r.Len += next.Len
	default:
		return false
	}
	return true
}

// Map is a list of runs that ascend on both sides.
type Map []Run

// Cut removes everything from a position on, on either side. It modifies m.
func (m Map) Cut(at Pair) Map {
	for ; len(m) > 0; m = m[:len(m)-1] {
		last := &m[len(m)-1]
		if keep := min(at.Up-last.Up, at.Down-last.Down); keep >= 0 {
			last.Len = min(last.Len, keep)
			break
		}
	}
	return m
}

// Within cuts the map to a target partition that ends at end.
func (m Map) Within(end int64) Map { return m.Cut(Pair{math.MaxInt64, end}) }

// Add appends a run. If it goes back on either side it cuts the older runs, because the newest copy counts.
func (m Map) Add(r Run) Map {
	if m = m.Cut(Pair{r.From, r.Down}); len(m) > 0 && m[len(m)-1].Absorb(r) {
		return m
	}
	return append(m, r)
}

// Place is the translation of an upstream offset.
type Place struct {
	// Down never lies after the first copied record at or after the offset.
	Down  int64
	Exact bool
	// Up and Limit describe the unknown stretch of an inexact result. It starts at (Up, Down), and ends before the
	// downstream offset Limit.
	Up, Limit int64
}

// PastEnd reports whether the offset lies after the last run.
func (p Place) PastEnd() bool { return p.Limit == math.MaxInt64 }

// Find translates an upstream offset.
func (m Map) Find(up int64) Place {
	i := sort.Search(len(m), func(i int) bool { return m[i].End().Up > up || i == len(m)-1 && m[i].End().Up == up })
	if i < len(m) && up >= m[i].From {
		return Place{Down: m[i].Down + max(0, up-m[i].Up), Exact: true}
	}
	place := Place{Limit: math.MaxInt64}
	if i < len(m) {
		place.Limit = m[i].Down
	}
	if i > 0 {
		place.Up, place.Down = m[i-1].End().Up, m[i-1].End().Down
	}
	return place
}

// thin drops every second run but the last, which leaves unknown stretches. It modifies m.
func (m Map) thin() Map {
	kept := m[:0]
	for i := (len(m) + 1) % 2; i < len(m); i += 2 {
		run := m[i]
		run.From = run.Up
		kept = append(kept, run)
	}
	return kept
}
