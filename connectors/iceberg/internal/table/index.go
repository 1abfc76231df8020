package table

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/maphash"
	"io"
	"slices"
	"sort"
	"sync"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

const (
	slotSize = 20 // a hash and a position
	// A lookup reads whole blocks. A run is sorted in memory.
	blockSlots, runSlots = 200, 1 << 18
)

// hash stands for a key. Avro's encoding keeps it the same when an int or a decimal column is widened.
type hash struct{ high, low uint64 }

// The seeds are random, so no producer can choose keys that collide. Hashes never leave the process.
var highSeed, lowSeed = maphash.MakeSeed(), maphash.MakeSeed()

func hashOf(key []byte) hash { return hash{maphash.Bytes(highSeed, key), maphash.Bytes(lowSeed, key)} }

func (h hash) compare(o hash) int {
	if h.high != o.high {
		return cmp.Compare(h.high, o.high)
	}
	return cmp.Compare(h.low, o.low)
}

// sameKey reports whether two lists of columns give the same hashes.
func sameKey(a, b []meta.Field) bool {
	return slices.EqualFunc(a, b, func(a, b meta.Field) bool {
		return a.ID == b.ID && (a.Type.Kind == b.Type.Kind || isInteger(a) && isInteger(b))
	})
}

func isInteger(f meta.Field) bool { return f.Type.Kind == meta.Int || f.Type.Kind == meta.Long }

// index finds the rows that have a key. It is a cache with one part for each data file. Data files never change, so a
// part is never stale.
type index struct {
	spool *spool.Spool
	key   []meta.Field // changes only between file jobs

	mu    sync.Mutex // guards parts
	parts map[string]*part
}

// part has a slot for each row of a file, in sorted runs in the spill file.
type part struct {
	slots  spool.Buffer
	blocks []block
}

type slot struct {
	hash
	position uint32
}

// block locates consecutive slots of a run.
type block struct {
	first, last uint64 // the high words of their hashes
	start, end  int64
}

// use selects the key columns, with their types in the table's current schema.
func (x *index) use(t *catalog.Table, key []meta.Field) error {
	current := slices.Clone(key)
	for i := range current {
		c, _ := t.Schema().Column(key[i].ID)
		current[i].Type = c.Type
	}
	if !sameKey(current, key) {
		return ErrStale
	}
	if !sameKey(x.key, key) {
		x.retain(nil)
	}
	x.key = current
	return nil
}

// retain drops the parts of all other files.
func (x *index) retain(paths map[string]bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for path, p := range x.parts {
		if !paths[path] {
			p.slots.Reset()
			delete(x.parts, path)
		}
	}
}

// find returns the positions of the rows of a file that have one of the sorted keys.
func (x *index) find(ctx context.Context, t *catalog.Table, f *manifest.File, keys []hash) ([]uint32, error) {
	x.mu.Lock()
	p := x.parts[f.Path]
	x.mu.Unlock()
	if p == nil {
		contents, err := fetch(ctx, t, f)
		if err != nil {
			return nil, err
		}
		if p, err = x.build(ctx, t, f, contents); err != nil {
			return nil, err
		}
	}
	return p.find(keys)
}

// build adds the part of a file. It does nothing if there are no key columns.
func (x *index) build(ctx context.Context, t *catalog.Table, f *manifest.File, contents io.ReaderAt) (*part, error) {
	if len(x.key) == 0 {
		return nil, nil
	}
	fields, err := fieldsToRead(t, f, x.key)
	if err != nil {
		return nil, err
	}
	next, err := readRows(contents, f, fields)
	if err != nil {
		return nil, err
	}
	p, run := &part{slots: x.spool.Buffer()}, make([]slot, min(f.Rows, runSlots))
	for first := int64(0); first < f.Rows; first += runSlots {
		if err := cmp.Or(p.addRun(next, uint32(first), run[:min(f.Rows-first, runSlots)]), ctx.Err()); err != nil {
			p.slots.Reset()
			return nil, err
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.parts[f.Path] = p
	return p, nil
}

// addRun fills run with the keys from a position on, and stores it.
func (p *part) addRun(next rowSource, first uint32, run []slot) error {
	for i := range run {
		key, err := next()
		if err != nil {
			return err
		}
		run[i] = slot{hashOf(key), first + uint32(i)}
	}
	slices.SortFunc(run, func(a, b slot) int { return a.compare(b.hash) })
	le, buffer := binary.LittleEndian, make([]byte, 0, blockSlots*slotSize)
	for slots := range slices.Chunk(run, blockSlots) {
		b, start := buffer, p.slots.Size()
		for _, s := range slots {
			b = le.AppendUint32(le.AppendUint64(le.AppendUint64(b, s.high), s.low), s.position)
		}
		p.slots.Append(b)
		p.blocks = append(p.blocks, block{slots[0].high, slots[len(slots)-1].high, start, p.slots.Size()})
	}
	if err := p.slots.Spill(); err != nil {
		return spillError(err)
	}
	return nil
}

func (p *part) find(keys []hash) (positions []uint32, _ error) {
	le, buffer := binary.LittleEndian, make([]byte, blockSlots*slotSize)
	for _, b := range p.blocks {
		from := sort.Search(len(keys), func(i int) bool { return keys[i].high >= b.first })
		wanted := keys[from:sort.Search(len(keys), func(i int) bool { return keys[i].high > b.last })]
		if len(wanted) == 0 {
			continue
		}
		slots := buffer[:b.end-b.start]
		if _, err := p.slots.ReadAt(slots, b.start); err != nil {
			return nil, err
		}
		for ; len(slots) > 0; slots = slots[slotSize:] {
			if _, ok := slices.BinarySearchFunc(wanted, hash{le.Uint64(slots), le.Uint64(slots[8:])}, hash.compare); ok {
				positions = append(positions, le.Uint32(slots[16:]))
			}
		}
	}
	return positions, nil
}
