package offsetmap

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupeio/troupe/connectors"
)

// maxSamples bounds each list of Java's samples.
const maxSamples = 1024

// Store is the content of an offset-syncs topic. It is not safe for concurrent use.
type Store map[connectors.TopicPartition]*history

// history is the content for one partition.
type history struct {
	pages map[int][]byte // by slot; encoded, which takes a tenth of the memory
	// Java's samples from before and after the newest page.
	earlier, later Map
}

// Apply takes in the topic's next record, and ignores a malformed one.
func (s Store) Apply(r Record) {
	key, value := kbin.Reader{Src: r.Key}, kbin.Reader{Src: r.Value}
	tp := connectors.TopicPartition{Topic: key.String(), Partition: key.Int32()}
	at := Pair{value.Int64(), value.Int64()}
	if !key.Ok() || !value.Ok() || min(at.Up, at.Down) < 0 || max(at.Up, at.Down) == math.MaxInt64 {
		return
	}
	h := s[tp]
	if h == nil {
		h = &history{pages: make(map[int][]byte)}
		s[tp] = h
	}
	if len(key.Src) != 2 || key.Src[0] != pageMark || key.Src[1] >= slots {
		h.later = addSample(h.later, Run{From: at.Up, Pair: at, Len: 1})
		return
	}
	for _, sample := range h.later {
		h.earlier = addSample(h.earlier, sample)
	}
	h.pages[int(key.Src[1])], h.later = bytes.Clone(value.Src), nil
}

func addSample(samples Map, sample Run) Map {
	if len(samples) >= maxSamples {
		samples = samples.thin()
	}
	return samples.Add(sample)
}

// Book returns the pages of a partition that belong to the given topics.
func (s Store) Book(tp connectors.TopicPartition, ids IDs) *Book {
	b, found := &Book{IDs: ids}, make(map[int]Map)
	if h := s[tp]; h != nil {
		for slot, encoded := range h.pages {
			if p := parsePage(encoded); p.ids == ids && len(p.runs) > 0 {
				found[slot] = p.runs
			}
		}
	}
	byDown := func(x, y int) int {
		return cmp.Or(cmp.Compare(found[x][0].Down, found[y][0].Down), cmp.Compare(found[x][0].From, found[y][0].From))
	}
	for _, slot := range slices.SortedFunc(maps.Keys(found), byDown) {
		b.cut(Pair{found[slot][0].From, found[slot][0].Down})
		b.pages[slot], b.order = found[slot], append(b.order, slot)
	}
	return b
}

// Map returns all that is known about a partition. paged reports whether the map ends with a page, so that it ends
// where the copy did about a second ago.
func (s Store) Map(tp connectors.TopicPartition, ids IDs) (m Map, paged bool) {
	h := s[tp]
	if h == nil {
		return nil, false
	}
	book, samples, end := s.Book(tp, ids), h.earlier, Pair{}
	for _, slot := range book.order {
		for _, run := range book.pages[slot] {
			// A sample has no topic IDs, so an earlier one counts only where it fits between the runs.
			for ; len(samples) > 0 && samples[0].End().Up <= run.From; samples = samples[1:] {
				if x := samples[0]; x.From >= end.Up && x.Down >= end.Down && x.End().Down <= run.Down {
					m = m.Add(x)
				}
			}
			m, end = m.Add(run), run.End()
		}
	}
	for _, sample := range h.later {
		m = m.Add(sample)
	}
	return m, len(m) > 0 && len(h.later) == 0
}
