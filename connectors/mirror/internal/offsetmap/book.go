package offsetmap

import (
	"math/bits"
	"slices"

	"github.com/troupeio/troupe/connectors"
)

// Book distributes the map of one partition over its slots. It is not safe for concurrent use.
type Book struct {
	IDs IDs
	// LogStart is the source partition's first offset. Pages below it are reused first.
	LogStart int64

	pages   [slots]Map
	order   []int  // the slots in use, oldest first
	changed uint64 // one bit for each slot that must be written
	spare   int    // a lower bound on the spare bytes of the newest page
}

// Add is [Map.Add].
func (b *Book) Add(r Run) {
	b.cut(Pair{r.From, r.Down})
	if len(b.order) == 0 || !b.hasCapacity() {
		b.openPage()
	}
	slot := b.order[len(b.order)-1]
	b.pages[slot] = b.pages[slot].Add(r)
	b.changed |= 1 << slot
	b.spare -= runBytes
}

func (b *Book) hasCapacity() bool {
	if b.spare < runBytes {
		b.spare = spareBytes(b.pages[b.order[len(b.order)-1]])
	}
	return b.spare >= runBytes
}

func (b *Book) cut(at Pair) {
	for _, slot := range slices.Backward(b.order) {
		if end := b.end(slot); end.Up <= at.Up && end.Down <= at.Down {
			return
		}
		b.changed, b.spare = b.changed|1<<slot, 0
		if b.pages[slot] = b.pages[slot].Cut(at); len(b.pages[slot]) == 0 {
			b.order = b.order[:len(b.order)-1]
		}
	}
}

func (b *Book) end(slot int) Pair { return b.pages[slot][len(b.pages[slot])-1].End() }

func (b *Book) openPage() {
	if len(b.order) == slots {
		freed := 0
		if b.end(b.order[0]).Up > b.LogStart {
			freed = b.merge()
		}
		b.pages[b.order[freed]] = nil
		b.order = slices.Delete(b.order, freed, freed+1)
	}
	b.order, b.spare = append(b.order, slices.IndexFunc(b.pages[:], func(m Map) bool { return len(m) == 0 })), 0
}

// merge joins the two adjacent old pages that cover the fewest records, and returns the index in order of the one
// that is no longer needed. Most groups are near the end, so the newest pages stay complete.
func (b *Book) merge() int {
	span := func(i int) int64 { return b.end(b.order[i+1]).Down - b.pages[b.order[i]][0].Down }
	best := 0
	for i := range slots / 2 {
		if span(i) < span(best) {
			best = i
		}
	}
	slot := b.order[best]
	runs := slices.Concat(b.pages[slot], b.pages[b.order[best+1]])
	for spareBytes(runs) < 0 {
		runs = runs.thin()
	}
	b.pages[slot], b.changed = slices.Clone(runs), b.changed|1<<slot
	return best + 1
}

// Newest returns the offsets of the last copied record, if there is one.
func (b *Book) Newest() (Pair, bool) {
	for _, slot := range slices.Backward(b.order) {
		for _, r := range slices.Backward(b.pages[slot]) {
			if end := r.End(); r.Len > 0 {
				return Pair{end.Up - 1, end.Down - 1}, true
			}
		}
	}
	return Pair{}, false
}

// Changes returns the records of the pages that have changed since [Book.Saved]. Each has the newest pair, because an
// older one would clear Java's samples. So there are none before the first copied record.
func (b *Book) Changes(tp connectors.TopicPartition) (records []Record) {
	newest, ok := b.Newest()
	for left := b.changed; ok && left != 0; left &= left - 1 {
		slot := bits.TrailingZeros64(left)
		records = append(records, page{b.IDs, b.pages[slot]}.record(tp, slot, newest))
	}
	return records
}

// Saved notes that Kafka has acknowledged the last result of [Book.Changes].
func (b *Book) Saved() { b.changed = 0 }
