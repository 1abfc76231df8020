package offsetmap

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

var (
	tp  = connectors.TopicPartition{Topic: "t", Partition: 3}
	ids = IDs{[16]byte{1}, [16]byte{2}}
)

// model copies a partition, and remembers the newest copy of each record.
type model struct {
	*rand.Rand
	t      *testing.T
	book   *Book
	store  Store
	copies []Pair
	at     Pair
}

func (m *model) copy() {
	// Markers, compacted or filtered records on one side; markers or other producers on the other.
	r := Run{m.at.Up, Pair{m.at.Up + m.Int64N(3), m.at.Down + m.Int64N(2)}, m.Int64N(4)}
	for i := range r.Len {
		m.copies = append(m.copies, Pair{r.Up + i, r.Down + i})
	}
	m.book.Add(r)
	m.at = r.End()
}

func (m *model) firstAt(up int64) int {
	return sort.Search(len(m.copies), func(i int) bool { return m.copies[i].Up >= up })
}

// restart continues at an earlier offset, with the stored pages.
func (m *model) restart() {
	m.at.Up -= m.Int64N(min(m.at.Up, 2000) + 1)
	m.copies, m.book = m.copies[:m.firstAt(m.at.Up)], m.store.Book(tp, ids)
	m.book.Add(At(m.at))
	m.publish()
}

func (m *model) publish() {
	records := m.book.Changes(tp)
	for _, r := range records {
		if len(r.Value) > 16+pageBytes || r.Key[len(r.Key)-1] >= slots {
			m.t.Fatalf("a page has %d bytes and the key %q", len(r.Value), r.Key)
		}
		m.store.Apply(r)
		m.book.Saved()
	}
}

// check translates every offset, and returns the number of inexact results.
func (m *model) check() (inexact int) {
	runs, _ := m.store.Map(tp, ids)
	for up := range m.at.Up + 1 {
		place, i := runs.Find(up), m.firstAt(up)
		switch {
		case i < len(m.copies) && place.Down > m.copies[i].Down, place.Down > m.at.Down:
			m.t.Fatalf("offset %d becomes %+v, which skips a record", up, place)
		case !place.Exact:
			inexact++
		case i > 0 && place.Down <= m.copies[i-1].Down:
			m.t.Fatalf("offset %d becomes %+v, which repeats %v", up, place, m.copies[i-1])
		}
	}
	return inexact
}

func TestTranslationsNeverSkip(t *testing.T) {
	for name, row := range map[string]struct {
		steps                        int
		restarts, loses, allAreExact bool
	}{
		"20,000 runs fit":  {steps: 29_500, allAreExact: true},
		"merged":           {steps: 120_000},
		"redelivered":      {steps: 60_000, restarts: true},
		"with a lost page": {steps: 10_000, loses: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := &model{Rand: rand.New(rand.NewPCG(tier.Seed(t), 0)), t: t, book: &Book{IDs: ids}, store: Store{}}
			for range row.steps {
				if m.copy(); m.IntN(500) == 0 {
					m.publish()
				} else if row.restarts && m.IntN(2000) == 0 {
					m.restart()
				}
			}
			if m.publish(); row.loses {
				delete(m.store[tp].pages, 3)
			}
			if inexact := m.check(); (inexact == 0) != row.allAreExact {
				t.Errorf("%d of %d offsets are inexact", inexact, m.at.Up)
			}
		})
	}
}

func TestExpiredPagesAreReusedFirst(t *testing.T) {
	m := &model{Rand: rand.New(rand.NewPCG(1, 0)), t: t, book: &Book{IDs: ids}, store: Store{}}
	for range 100_000 {
		m.copy()
		m.book.LogStart = m.at.Up - 60_000
	}
	m.publish()
	runs, _ := m.store.Map(tp, ids)
	for up := m.book.LogStart; up <= m.at.Up; up++ {
		if !runs.Find(up).Exact {
			t.Fatalf("offset %d is inexact", up)
		}
	}
}

func pageOf(ids IDs, r Run) Record {
	book := Book{IDs: ids}
	book.Add(r)
	return book.Changes(tp)[0]
}

func TestStoredFormat(t *testing.T) {
	got := pageOf(ids, Run{5, Pair{7, 2}, 3})
	value := slices.Concat([]byte{7: 9, 15: 4, 16: 1}, ids.Source[:], ids.Target[:], []byte{5, 5, 2, 3})
	if string(got.Key) != "\x00\x01t\x00\x00\x00\x03T\x00" || !bytes.Equal(got.Value, value) {
		t.Errorf("the record is %q", got)
	}
}

func TestSamplesBesidePages(t *testing.T) {
	run, sample := Run{100, Pair{100, 80}, 50}, func(up, down int64) Run { return Run{up, Pair{up, down}, 1} }
	for name, row := range map[string]struct {
		records []Record
		want    Map
	}{
		"Java before and after": {[]Record{Sample(tp, Pair{50, 40}), pageOf(ids, run), Sample(tp, Pair{200, 170})},
			Map{sample(50, 40), run, sample(200, 170)}},
		"Java repeats records": {[]Record{pageOf(ids, run), Sample(tp, Pair{120, 130})},
			Map{{100, Pair{100, 80}, 20}, sample(120, 130)}},
		"a sample of a deleted target": {[]Record{Sample(tp, Pair{90, 90}), pageOf(ids, run)}, Map{run}},
		"other topics":                 {[]Record{Sample(tp, Pair{50, 40}), pageOf(IDs{}, run)}, nil},
	} {
		store := Store{}
		for _, r := range row.records {
			store.Apply(r)
		}
		if got, _ := store.Map(tp, ids); !slices.Equal(got, row.want) {
			t.Errorf("%s: the map is %v, want %v", name, got, row.want)
		}
	}
}

func FuzzStore(f *testing.F) {
	seed := pageOf(ids, Run{5, Pair{7, 2}, 3})
	f.Add(seed.Key, seed.Value)
	f.Fuzz(func(t *testing.T, key, value []byte) {
		store := Store{}
		store.Apply(Record{key, value})
		store.Book(tp, ids).Add(At(Pair{8, 8}))
		if runs, _ := store.Map(tp, ids); runs.Find(8).Down < 0 {
			t.Errorf("%v has a negative offset", runs)
		}
	})
}
