package sink

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
)

// tally counts the outcomes of the records of one assignment of a partition. assignments.mu guards it.
//
// The consume loop marks the offsets that it has polled, and the put loop marks what became of
// them. Neither derives its marks from the other's, so a record that gets lost between the two
// is missing. The marks are summed only for a commit: until then the plugin may report a record,
// rewind, or name any offset as safe.
type tally struct {
	sum   balance
	lines []tallyLine // by offset
	last  int         // the line that was marked last, and probably is next
	jumps []jump
	// unconfirmed is the part of sum.Acknowledged that the plugin has not reported as safe yet.
	unconfirmed int64

	assignment int64
	known      bool  // sum continues what the group has stored
	gen        int64 // the last seek: what was polled before it is dropped
	// Where the two loops continue; nowhere until that is known.
	pollAt, putAt int64
	// chosen reports whether a user has set pollAt, or the plugin has asked for offset 0. It may be out of range.
	chosen bool

	gap, safeGap    gap            // the newest, and the newest whose loss is stored
	committedGapEnd int64          // as the group has it
	restartAt       optionalOffset // after a truncation, until it is committed
	start           optionalOffset // the first polled offset, if the group had none and the plugin has asked for none
}

const nowhere = -1

// wantsStart reports whether the plugin has asked to read from the start of the log, wherever that is.
func (k *tally) wantsStart() bool { return k.chosen && k.gen > 0 && k.pollAt == 0 }

// balance is the account of the offsets before UpTo. UpTo never goes back, so that records which
// come again are not counted again.
type balance struct {
	stats.Account
	UpTo int64 `json:"upTo"`
	// GapEnd is the end of the [gap] that contains the committed offset, or 0.
	GapEnd int64 `json:"gapEnd,omitempty"`
}

// newBalance begins an account now, at an offset.
func newBalance(offset int64) balance {
	return balance{Account: stats.Account{Since: time.Now().UnixMilli()}, UpTo: offset}
}

// jump is a range of offsets that the plugin has asked not to be given.
type jump struct{ from, to int64 }

type tallyColumn uint8

const (
	wasPolled tallyColumn = iota
	wasFiltered
	wasRefused
	wasPut
	tallyColumns
)

const lineOffsets = 64

// tallyLine has a bit in each column for each of 64 offsets.
type tallyLine struct {
	first int64
	marks [tallyColumns]uint64
}

// before returns the bits of the line's offsets before one.
func (l *tallyLine) before(offset int64) uint64 {
	return 1<<min(max(offset-l.first, 0), lineOffsets) - 1
}

func newTally(assignment int64) *tally {
	return &tally{assignment: assignment, pollAt: nowhere, putAt: nowhere, sum: newBalance(nowhere)}
}

// line returns the line that begins at an offset, and adds it if there is none.
func (k *tally) line(first int64) *tallyLine {
	for i := k.last; i < min(k.last+2, len(k.lines)); i++ {
		if k.lines[i].first == first {
			k.last = i
			return &k.lines[i]
		}
	}
	k.last = len(k.lines)
	found := false
	if k.last > 0 && first <= k.lines[k.last-1].first {
		k.last, found = slices.BinarySearchFunc(k.lines, first, func(l tallyLine, first int64) int {
			return cmp.Compare(l.first, first)
		})
	}
	if !found {
		k.lines = slices.Insert(k.lines, k.last, tallyLine{first: first})
	}
	return &k.lines[k.last]
}

// mark marks records, which are in the order of their offsets. Where these have no gap it looks
// at the first and the last alone.
func (k *tally) mark(c tallyColumn, recs []pipeline.Raw) {
	from, to := recs[0].Offset, recs[len(recs)-1].Offset+1
	if to-from != int64(len(recs)) {
		k.mark(c, recs[:len(recs)/2])
		k.mark(c, recs[len(recs)/2:])
		return
	}
	for first := from - from%lineOffsets; first < to; first += lineOffsets {
		l := k.line(first)
		l.marks[c] |= l.before(to) &^ l.before(from)
	}
}

// markStates marks what became of the records of a batch that is put.
func (k *tally) markStates(recs []pipeline.Raw, states []pipeline.State) {
	for len(recs) > 0 {
		n := 1
		for n < len(recs) && states[n] == states[0] {
			n++
		}
		switch states[0] {
		case pipeline.Live, pipeline.Written:
			k.mark(wasPut, recs[:n])
		case pipeline.Filtered:
			k.mark(wasFiltered, recs[:n])
		case pipeline.Skipped:
			k.mark(wasRefused, recs[:n])
		}
		recs, states = recs[n:], states[n:]
	}
}

// markDropped marks the records of a batch that the plugin does not get.
func (k *tally) markDropped(recs []pipeline.Raw, states []pipeline.State) {
	for i, state := range states {
		if state == pipeline.Filtered || state == pipeline.Skipped {
			k.markStates(recs[i:i+1], states[i:i+1])
		}
	}
}

// putUpTo marks the polled records before an offset as put, unless they were dropped. A plugin can commit an offset
// within the batch that it is putting.
func (k *tally) putUpTo(offset int64) {
	for i := len(k.lines) - 1; i >= 0 && k.lines[i].first+lineOffsets > k.putAt; i-- {
		l := &k.lines[i]
		within := l.before(offset) &^ l.before(k.putAt)
		l.marks[wasPut] |= within & l.marks[wasPolled] &^ l.marks[wasFiltered]
	}
	k.putAt = max(k.putAt, offset)
}

// refuse marks a record that the plugin has reported. A plugin may name any offset: only one
// that was polled counts.
func (k *tally) refuse(offset int64) {
	if offset >= max(k.sum.UpTo, 0) && offset < k.pollAt {
		l := k.line(offset - offset%lineOffsets)
		l.marks[wasRefused] |= l.marks[wasPolled] & (1 << (offset - l.first))
	}
}

// seek erases the marks of records that come again, and of those that are dropped on their way.
func (k *tally) seek(to, gen int64) {
	keep := min(to, k.putAt)
	k.lines = slices.DeleteFunc(k.lines, func(l tallyLine) bool { return l.first >= keep })
	if n := len(k.lines); n > 0 {
		l := &k.lines[n-1]
		for c := range l.marks {
			l.marks[c] &= l.before(keep)
		}
	}
	k.jumps = slices.DeleteFunc(k.jumps, func(j jump) bool { return j.from >= to })
	if n := len(k.jumps); n > 0 && k.jumps[n-1].to >= keep {
		k.jumps[n-1].to = to
	} else if to > keep {
		k.jumps = append(k.jumps, jump{keep, to})
	}
	k.gen, k.pollAt, k.putAt, k.chosen = gen, to, to, false
}

// sumUp moves the marks before an offset into the sum, and returns what it has added.
func (k *tally) sumUp(to int64) (a stats.Account) {
	from, to := k.sum.UpTo, min(to, k.putAt)
	done := 0
	for i := 0; i < len(k.lines) && k.lines[i].first < to; i++ {
		l := &k.lines[i]
		within := l.before(to) &^ l.before(from)
		count := func(marks uint64) int64 { return int64(bits.OnesCount64(marks & within)) }
		a.In += count(l.marks[wasPolled])
		a.Filtered += count(l.marks[wasFiltered] &^ l.marks[wasRefused])
		a.Failed += count(l.marks[wasRefused])
		a.Acknowledged += count(l.marks[wasPut] &^ l.marks[wasRefused])
		if l.first+lineOffsets <= to {
			done++
		}
	}
	k.lines = slices.Delete(k.lines, 0, done)
	for _, j := range k.jumps {
		if begin := max(j.from, from); begin != nowhere { // else the account begins behind the jump
			a.Uncounted += max(min(j.to, to)-begin, 0)
		}
	}
	k.jumps = slices.DeleteFunc(k.jumps, func(j jump) bool { return j.to <= to })
	k.sum.Add(a)
	k.unconfirmed += a.Acknowledged
	k.sum.UpTo = max(from, to)
	return a
}
