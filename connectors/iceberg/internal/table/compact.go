package table

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

const (
	// mergeCount files of one size class are merged. Each class is four times larger than the one before, so a row is
	// rewritten about once for each.
	mergeCount = 5
	firstClass = 64 << 10
	// wornPercent is the share of deleted rows at which a file is rewritten.
	wornPercent = 30
	// maxInputs bounds the requests of one compaction.
	maxInputs = 2000
)

// Compact rewrites up to one target file's worth of small and worn files. The sink must do that itself, because its
// position deletes make the compactions of other programs fail. A failure changes no rows, and so is only a risk.
func (w *Writer) Compact(ctx context.Context) {
	var message string
	switch err := w.compact(ctx); {
	case ctx.Err() != nil, connectors.IsRetriable(err), errors.Is(err, ErrStale), catalog.IsNotFound(err):
		return
	case err != nil:
		message = fmt.Sprintf("The table %s cannot be compacted: %v.", w.name, err)
	}
	w.setUpkeep("files", message, "Stop the connector, compact the table with another program, and resume.")
}

func (w *Writer) compact(ctx context.Context) error {
	t, err := w.Catalog.Load(ctx, w.name)
	if err != nil {
		return err
	}
	before, err := w.openFiles(ctx, t)
	if err != nil {
		return err
	}
	groups := before.choose(w.targetSize(t))
	if err := w.index.use(t, w.index.key); err != nil || len(groups) == 0 {
		return err
	}
	outputs := make([][]manifest.File, len(groups))
	err = w.eachFile(ctx, len(groups), func(ctx context.Context, i int) (err error) {
		outputs[i], err = w.rewrite(ctx, before, groups[i])
		return err
	})
	if err != nil {
		return err
	}
	return w.retry(ctx, func(t *catalog.Table) error {
		now, err := w.openFiles(ctx, t)
		if err != nil {
			return err
		}
		if c := replacement(before, now, groups, outputs); len(c.removed) > 0 {
			return w.publish(ctx, now, c)
		}
		return nil
	})
}

// replacement replaces the groups whose files are still live and have no new deletes.
func replacement(before, now *base, groups [][]*manifest.Entry, outputs [][]manifest.File) *change {
	versions := make(map[string]string)
	for _, f := range now.data {
		versions[f.Path] = now.version(f)
	}
	c := &change{snapshot: newSnapshotID(), replaces: true}
	for i, inputs := range groups {
		if slices.ContainsFunc(inputs, func(f *manifest.Entry) bool { return versions[f.Path] != before.version(f) }) {
			continue
		}
		c.added = append(c.added, outputs[i]...)
		for _, f := range inputs {
			c.removed = append(append(c.removed, f), now.byTarget[f.Path]...)
		}
	}
	return c
}

// choose returns the groups of files to rewrite, each within one partition.
func (b *base) choose(targetSize int64) (groups [][]*manifest.Entry) {
	type class struct {
		partition string
		size      int
	}
	classes, sizes, worn := make(map[class][]*manifest.Entry), make(map[string]int64), make(map[string]bool)
	for _, f := range b.data {
		var deleted int64
		for _, d := range b.byTarget[f.Path] {
			deleted += d.Rows
		}
		percent := min(100*deleted/max(f.Rows, 1), 100)
		size := f.Size * (100 - percent) / 100
		sizes[f.Path], worn[f.Path] = size, percent >= wornPercent
		if *f.Sequence >= b.lastEquality && (worn[f.Path] || strings.HasSuffix(f.Path, ownSuffix) && size < targetSize/4) {
			c := class{partitionOf(f), (bits.Len64(uint64(size/firstClass)) + 1) / 2}
			classes[c] = append(classes[c], f)
		}
	}
	budget, inputs := targetSize, maxInputs
	for _, files := range classes { // in random order, so that no partition starves
		if len(files) < mergeCount && !slices.ContainsFunc(files, func(f *manifest.Entry) bool { return worn[f.Path] }) {
			continue
		}
		n := 0
		for ; n < len(files) && budget > 0 && inputs > 0; n++ {
			budget, inputs = budget-sizes[files[n].Path], inputs-1
		}
		if n > 1 || n == 1 && worn[files[0].Path] {
			groups = append(groups, files[:n])
		}
	}
	return groups
}

// lineageFields returns the columns that keep a rewritten row's identity in format version 3.
func (b *base) lineageFields() []parquetfile.Field {
	if b.Version < 3 {
		return nil
	}
	return []parquetfile.Field{{ID: 2147483540, Name: "_row_id", Type: parquetfile.Long, Optional: true},
		{ID: 2147483539, Name: "_last_updated_sequence_number", Type: parquetfile.Long, Optional: true}}
}

// rewrite copies the live rows of files to new files with the current schema.
func (w *Writer) rewrite(ctx context.Context, b *base, inputs []*manifest.Entry) ([]manifest.File, error) {
	l, err := w.layout(b.Table, inputs[0].SpecID, b.lineageFields())
	if err != nil {
		return nil, err
	}
	local := w.newLocalFile(ctx)
	defer local.Reset()
	var next rowSource = func() ([]byte, error) { return nil, io.EOF }
	return w.writeFiles(ctx, b.Table, l, inputs[0].Partition, func() ([]byte, error) {
		for ; ; inputs = inputs[1:] {
			row, err := next()
			if err == nil {
				return row, l.Plan.Check(row)
			}
			if ignoreEOF(err) != nil || len(inputs) == 0 {
				return nil, err
			}
			if next, err = b.liveRows(ctx, inputs[0], local); err != nil {
				return nil, fmt.Errorf("opening a data file: %w", err)
			}
		}
	})
}

// liveRows downloads a data file to local, and returns the rows that are not deleted.
func (b *base) liveRows(ctx context.Context, f *manifest.Entry, local *localFile) (rowSource, error) {
	deleted, err := b.deletedRows(ctx, f)
	if err != nil {
		return nil, err
	}
	fields, err := fieldsToRead(b.Table, &f.File, b.Schema().Fields)
	if err != nil {
		return nil, err
	}
	local.Reset()
	if err := b.Download(ctx, local, f.Path, 0, -1); err != nil {
		return nil, err
	}
	next, err := readRows(local, &f.File, append(b.lineageFields(), fields...))
	var out []byte
	position := int64(-1)
	return func() ([]byte, error) {
		for {
			row, err := next()
			switch position++; {
			case err != nil:
				return nil, err
			case len(deleted) > 0 && int64(deleted[0]) == position:
				deleted = deleted[1:]
			case b.Version < 3:
				return row, nil
			default:
				out = appendWithLineage(out[:0], row, f, position)
				return out, nil
			}
		}
	}, err
}

// appendWithLineage moves the lineage from the start of a row to its end. A row without one inherits its file's.
func appendWithLineage(dst, row []byte, f *manifest.Entry, position int64) []byte {
	var lineage [2]meta.Value
	if f.FirstRowID != nil {
		lineage = [2]meta.Value{meta.Integer(*f.FirstRowID + position), meta.Integer(*f.Sequence)}
	}
	for i := range lineage {
		present := row[0] == meta.Present
		if row = row[1:]; present {
			n, size := binary.Varint(row)
			lineage[i], row = meta.Integer(n), row[size:]
		}
	}
	return lineage[1].AppendOptional(lineage[0].AppendOptional(append(dst, row...), meta.Long), meta.Long)
}
