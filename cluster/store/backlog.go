package store

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// backlog holds what is in a compacted topic when it is first read. A topic of offsets
// has millions of records for a few keys until Kafka compacts it, and a start waits for
// them all: so only the last value of each key is kept, as bytes, and what is parsed is
// a few keys.
type backlog struct {
	// readable reports whether a value would be taken. One that would not leaves the
	// value before it in force.
	readable func(value []byte) bool

	mu   sync.Mutex
	keys map[string]*written // nil once it was released
}

// written is the last record of a key.
type written struct {
	value     []byte
	tombstone bool
	epoch     []byte // as in the header; nil without
	account   []byte // likewise
	partition int32
	offset    int64
}

func newBacklog(readable func(value []byte) bool) *backlog {
	return &backlog{readable: readable, keys: make(map[string]*written)}
}

// take keeps records; it is false once the backlog was released, and they are to be
// handled one by one.
func (b *backlog) take(recs []*kgo.Record) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.keys == nil {
		return false
	}
	for _, r := range recs {
		k := b.keys[string(r.Key)]
		known := k != nil
		if !known {
			k = new(written)
		}
		if r.Value != nil && !(known && !k.tombstone && alike(k.value, r.Value)) && !b.readable(r.Value) {
			continue
		}
		if !known {
			b.keys[string(r.Key)] = k
		}
		k.set(r, headerOf(r.Headers, epochHeader))
	}
	return true
}

func (w *written) set(r *kgo.Record, epoch []byte) {
	w.value, w.tombstone = append(w.value[:0], r.Value...), r.Value == nil
	if epoch == nil {
		w.epoch = nil
	} else if !bytes.Equal(w.epoch, epoch) {
		w.epoch = bytes.Clone(epoch)
	}
	if w.account = w.account[:0]; !w.tombstone {
		w.account = append(w.account, headerOf(r.Headers, accountHeader)...)
	}
	w.partition, w.offset = r.Partition, r.Offset
}

// release hands over what was kept, in the order in which it was written, and ends the
// backlog.
func (b *backlog) release(handle func(*kgo.Record)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var recs []*kgo.Record
	for key, k := range b.keys {
		recs = append(recs, k.record(key))
	}
	slices.SortFunc(recs, func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	for _, r := range recs {
		handle(r)
	}
	b.keys = nil
}

func (w *written) record(key string) *kgo.Record {
	r := &kgo.Record{Key: []byte(key), Value: w.value, Partition: w.partition, Offset: w.offset}
	if w.tombstone {
		r.Value = nil
	}
	if w.epoch != nil {
		r.Headers = []kgo.RecordHeader{{Key: epochHeader, Value: w.epoch}}
	}
	if len(w.account) > 0 {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: accountHeader, Value: w.account})
	}
	return r
}

// alike reports whether two JSON texts differ in the digits of their numbers alone, so
// that the one can be read if the other can. A number that begins with a zero may be
// none.
func alike(a, b []byte) bool {
	digit := func(c byte) bool { return '0' <= c && c <= '9' }
	i, j := 0, 0
	for i < len(a) && j < len(b) {
		if !digit(a[i]) || !digit(b[j]) {
			if a[i] != b[j] {
				return false
			}
			i, j = i+1, j+1
			continue
		}
		if b[j] == '0' && j+1 < len(b) && digit(b[j+1]) {
			return false
		}
		for i < len(a) && digit(a[i]) {
			i++
		}
		for j < len(b) && digit(b[j]) {
			j++
		}
	}
	return i == len(a) && j == len(b)
}
