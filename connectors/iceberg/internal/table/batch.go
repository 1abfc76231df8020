package table

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

// noRow is the row number of a deleted key.
const noRow = -1

// Batch is the changes of one commit to one table. It is not safe for concurrent use.
type Batch struct {
	// Ranges are the offsets of its records. A dead-letter replay has none.
	Ranges map[Source]*Range
	// Key lists the columns that identify a row. It is empty if rows are only appended.
	Key []meta.Field

	uuid     string // of the table
	snapshot int64  // the same in each attempt
	spool    *spool.Spool
	groups   []*group
	byID     map[string]*group
	id       []byte // scratch

	superseded []bool         // by row number, if there is a key
	last       map[hash]int32 // the number of each key's last row
	firstKey   meta.Range     // of the first key column
	truncates  bool

	// The following fields keep work between the attempts of the commit.
	sorted    []hash
	deletions map[string]*deletion // by data file
}

// group is the rows of one schema and partition. In its buffer, each row follows its size and its number.
type group struct {
	layout    *Layout
	partition []meta.Value
	rows      spool.Buffer
	files     []manifest.File // once all rows are uploaded
}

const frameSize = 8

// NewBatch returns an empty batch for the table with a UUID.
func (w *Writer) NewBatch(uuid string) *Batch {
	return &Batch{Ranges: make(map[Source]*Range), uuid: uuid, snapshot: newSnapshotID(), spool: w.Rows,
		byID: make(map[string]*group), last: make(map[hash]int32)}
}

// Keys returns the number of distinct keys.
func (b *Batch) Keys() int { return len(b.last) }

// SetKey reports whether the batch can take changes with these key columns. If not, it must be committed first.
func (b *Batch) SetKey(key []meta.Field) bool {
	if len(b.groups) == 0 && len(b.last) == 0 {
		b.Key = key
	}
	return sameKey(b.Key, key)
}

// Append adds a row. It retains none of the bytes.
func (b *Batch) Append(l *Layout, partition []meta.Value, row []byte) {
	b.id = l.Partitioning.AppendKey(append(b.id[:0], l.id...), partition)
	g := b.byID[string(b.id)]
	if g == nil {
		g = &group{layout: l, partition: slices.Clone(partition), rows: b.spool.Buffer()}
		for i, v := range partition {
			g.partition[i].B = bytes.Clone(v.B)
		}
		b.byID[string(b.id)], b.groups = g, append(b.groups, g)
	}
	var frame [frameSize]byte
	binary.LittleEndian.PutUint32(frame[:], uint32(len(row)))
	binary.LittleEndian.PutUint32(frame[4:], uint32(len(b.superseded)))
	g.rows.Append(frame[:])
	g.rows.Append(row)
}

// Key is the identity of a row.
type Key struct {
	Row   []byte     // the key columns, each as optional
	First meta.Value // the first of them
}

// Upsert replaces all rows that have a key.
func (b *Batch) Upsert(key Key, l *Layout, partition []meta.Value, row []byte) {
	b.supersede(key, int32(len(b.superseded)))
	b.Append(l, partition, row)
	b.superseded = append(b.superseded, false)
}

// Delete removes all rows that have a key.
func (b *Batch) Delete(key Key) { b.supersede(key, noRow) }

func (b *Batch) supersede(key Key, by int32) {
	h := hashOf(key.Row)
	if old, ok := b.last[h]; ok && old != noRow {
		b.superseded[old] = true
	}
	b.last[h] = by
	b.firstKey.Add(b.Key[0].Type.Kind, key.First)
}

// Truncate removes all earlier rows, in the table and in the batch.
func (b *Batch) Truncate() {
	b.Release()
	b.truncates = true
}

// Release drops the changes and frees their buffers.
func (b *Batch) Release() {
	for _, g := range b.groups {
		g.rows.Reset()
	}
	clear(b.byID)
	b.groups, b.superseded, b.sorted, b.last, b.firstKey = nil, nil, nil, make(map[hash]int32), meta.Range{}
}

// Spill moves the rows from memory to the spill file.
func (b *Batch) Spill() error {
	for _, g := range b.groups {
		if err := g.rows.Spill(); err != nil {
			return spillError(err)
		}
	}
	return nil
}

// rowSource returns the next row, which is valid until the next call, or io.EOF.
type rowSource func() ([]byte, error)

// rowsOf returns the rows of a group that no later change has superseded.
func (b *Batch) rowsOf(g *group) rowSource {
	in := bufio.NewReaderSize(io.NewSectionReader(&g.rows, 0, g.rows.Size()), int(min(g.rows.Size(), 64<<10)))
	var frame [frameSize]byte
	var row []byte
	return func() ([]byte, error) {
		for {
			if _, err := io.ReadFull(in, frame[:]); err != nil {
				return nil, err
			}
			size, number := int(binary.LittleEndian.Uint32(frame[:])), binary.LittleEndian.Uint32(frame[4:])
			row = slices.Grow(row[:0], size)[:size]
			if _, err := io.ReadFull(in, row); err != nil || b.superseded == nil || !b.superseded[number] {
				return row, err
			}
		}
	}
}

// mayMatch reports whether the bounds of a data file admit one of the keys.
func (b *Batch) mayMatch(f *manifest.File) bool {
	column, k, r := b.Key[0].ID, b.Key[0].Type.Kind, &b.firstKey
	lower := meta.ParseBound(k, manifest.Bound(f.Lower, column))
	upper := meta.ParseBound(k, manifest.Bound(f.Upper, column))
	return r.HasNull || !lower.Valid || !upper.Valid ||
		meta.Compare(k, lower, r.Upper) <= 0 && meta.Compare(k, r.Lower, upper) <= 0
}
