package table

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

// deletion is the effect of a batch's keys on one data file.
type deletion struct {
	version string         // see [base.version]
	whole   bool           // no row remains
	file    *manifest.File // replaces the data file's deletes; nil if they stay
}

func deleteFields() []parquetfile.Field {
	return []parquetfile.Field{{ID: manifest.PathColumn, Name: "file_path", Type: parquetfile.String},
		{ID: manifest.PositionColumn, Name: "pos", Type: parquetfile.Long}}
}

// deleteRows adds the removal of the batch's keys, or of all rows, to a change.
func (w *Writer) deleteRows(ctx context.Context, base *base, b *Batch, c *change) error {
	if err := w.readFiles(ctx, base); err != nil {
		return err
	}
	if b.truncates {
		c.removed = slices.Concat(base.data, base.deletes)
		return nil
	}
	if err := w.findDeletions(ctx, base, b); err != nil {
		return err
	}
	live := make(map[string]bool)
	for _, f := range c.added {
		live[f.Path] = true
	}
	for _, f := range base.data {
		d := b.deletions[f.Path]
		if live[f.Path] = !d.whole; d.whole {
			c.removed = append(c.removed, f)
		} else if d.file != nil {
			c.added, c.removed = append(c.added, *d.file), append(c.removed, base.byTarget[f.Path]...)
		}
	}
	for target, deletes := range base.byTarget {
		if !live[target] { // also after another program's compaction
			c.removed = append(c.removed, deletes...)
		}
	}
	w.index.retain(live)
	return nil
}

// findDeletions completes b.deletions for the data files that have changed since the last attempt.
func (w *Writer) findDeletions(ctx context.Context, base *base, b *Batch) error {
	if err := w.index.use(base.Table, b.Key); err != nil {
		return err
	}
	if b.sorted == nil {
		b.sorted, b.deletions = slices.SortedFunc(maps.Keys(b.last), hash.compare), make(map[string]*deletion)
	}
	var pending []*manifest.Entry
	seen := make(map[string]bool)
	for _, f := range base.data {
		if seen[f.Path] {
			return connectors.ConfigError("the file %s is in the table twice; rewrite it before upserts", f.Path)
		}
		seen[f.Path] = true
		if d := b.deletions[f.Path]; d == nil || d.version != base.version(f) {
			if b.deletions[f.Path] = new(deletion); b.mayMatch(&f.File) {
				pending = append(pending, f)
			}
		}
	}
	return w.eachFile(ctx, len(pending), func(ctx context.Context, i int) error {
		d, err := w.deleteKeys(ctx, base, pending[i], b.sorted)
		if err == nil {
			*b.deletions[pending[i].Path] = d
		}
		return err
	})
}

func (w *Writer) deleteKeys(ctx context.Context, base *base, f *manifest.Entry, keys []hash) (deletion, error) {
	d := deletion{version: base.version(f)}
	positions, err := w.index.find(ctx, base.Table, &f.File, keys)
	if err != nil || len(positions) == 0 {
		return d, err
	}
	old, err := base.deletedRows(ctx, f)
	if err != nil {
		return d, err
	}
	positions = append(positions, old...)
	slices.Sort(positions)
	positions = slices.Compact(positions)
	if d.whole = int64(len(positions)) == f.Rows; !d.whole && len(positions) > len(old) {
		d.file, err = w.writeDeletes(ctx, base.Table, f, positions)
	}
	return d, err
}

// deletedRows returns the positions that are deleted from a data file, ascending and distinct.
func (b *base) deletedRows(ctx context.Context, f *manifest.Entry) (all []uint32, _ error) {
	for _, d := range b.deletesOf(f) {
		read := readPositions
		if d.Offset != nil && d.Length != nil {
			read = readVector
		}
		positions, err := read(ctx, b.Table, &d.File, &f.File)
		if err != nil {
			return nil, err
		}
		all = append(all, positions...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func readVector(ctx context.Context, t *catalog.Table, d, target *manifest.File) ([]uint32, error) {
	blob, err := t.Read(ctx, d.Path, *d.Offset, *d.Length)
	if err != nil {
		return nil, err
	}
	positions, err := manifest.ReadVector(blob, d.Rows)
	if err != nil {
		return nil, connectors.ConfigError("reading %s: %v", d.Path, err)
	}
	return slices.DeleteFunc(positions, func(p uint32) bool { return int64(p) >= target.Rows }), nil
}

// pathPrefix returns the start of the rows that delete from a data file.
func pathPrefix(path string) []byte { return meta.Bytes([]byte(path)).AppendAvro(nil, meta.String) }

func readPositions(ctx context.Context, t *catalog.Table, d, target *manifest.File) (positions []uint32, _ error) {
	contents, err := fetch(ctx, t, d)
	if err != nil {
		return nil, err
	}
	next, err := readRows(contents, d, deleteFields())
	if err != nil {
		return nil, err
	}
	for prefix := pathPrefix(target.Path); ; {
		row, err := next()
		if err != nil {
			return positions, ignoreEOF(err)
		}
		if rest, ok := bytes.CutPrefix(row, prefix); ok {
			if p, _ := binary.Varint(rest); p >= 0 && p < target.Rows {
				positions = append(positions, uint32(p))
			}
		}
	}
}

// writeDeletes uploads the only delete file of a data file.
func (w *Writer) writeDeletes(ctx context.Context, t *catalog.Table, target *manifest.Entry,
	positions []uint32) (_ *manifest.File, err error) {
	var contents []byte
	var f manifest.File
	suffix := "-deletes.parquet"
	if t.Version >= 3 {
		suffix = "-deletes.puffin"
		contents, f = manifest.WriteVector(target.Path, positions)
	} else if contents, f, err = writePositions(target.Path, positions, w.codec(t)); err != nil {
		return nil, err
	}
	f.Path, f.SpecID, f.Partition = newPath(t, "data", suffix), target.SpecID, target.Partition
	return &f, t.Upload(ctx, f.Path, bytes.NewReader(contents))
}

func writePositions(target string, positions []uint32, codec parquetfile.Codec) ([]byte, manifest.File, error) {
	plan, err := parquetfile.CompileFields(deleteFields())
	if err != nil {
		return nil, manifest.File{}, err
	}
	var out bytes.Buffer
	prefix := slices.Grow(pathPrefix(target), binary.MaxVarintLen64)
	_, err = plan.Write(&out, codec, func(each func([]byte, int) error) (err error) {
		for i := 0; i < len(positions) && err == nil; i++ {
			err = each(binary.AppendVarint(prefix, int64(positions[i])), 1)
		}
		return err
	})
	// Older readers match a delete file to its data file by the bounds.
	bounds := []manifest.Metric[[]byte]{{Column: manifest.PathColumn, Value: []byte(target)}}
	return out.Bytes(), manifest.File{Content: manifest.PositionDeletes, Format: manifest.Parquet,
		Rows: int64(len(positions)), Size: int64(out.Len()), Referenced: &target, Lower: bounds, Upper: bounds}, err
}
