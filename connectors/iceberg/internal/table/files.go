package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/google/uuid"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/rows"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
	"github.com/troupeio/troupe/connectors/internal/spool"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	// ownSuffix ends the names of the sink's data files.
	ownSuffix = "-troupe.parquet"
	// smallFile is the size up to which a file is held in memory, and read with one request.
	smallFile = 4 << 20
	// maxFileRows keeps row positions within 32 bits.
	maxFileRows = math.MaxUint32
)

// newPath returns a unique location in the table's folder "data" or "metadata".
func newPath(t *catalog.Table, folder, suffix string) string {
	dir := cmp.Or(t.Properties["write."+folder+".path"], strings.TrimRight(t.Location, "/")+"/"+folder)
	return strings.TrimRight(dir, "/") + "/" + uuid.NewString() + suffix
}

func spillError(err error) error {
	return advice.With(connectors.Retriable(fmt.Errorf("writing the spill file: %w", err)), advice.Other,
		advice.Outside("Make sure that the worker's troupe.objects.spill.dir is writable and has free space."))
}

// localFile is a temporary file, which is in memory while it is small.
type localFile struct {
	spool.Buffer
	ctx context.Context
}

func (w *Writer) newLocalFile(ctx context.Context) *localFile {
	return &localFile{w.files.Buffer(), ctx}
}

func (f *localFile) Write(p []byte) (int, error) {
	if f.Append(p); f.Memory() > smallFile {
		if err := f.Spill(); err != nil {
			return 0, spillError(err)
		}
	}
	return len(p), f.ctx.Err()
}

// remoteFile reads ranges of a file in the store.
type remoteFile struct {
	ctx   context.Context
	table *catalog.Table
	path  string
}

func (f remoteFile) ReadAt(p []byte, offset int64) (int, error) {
	b, err := f.table.Read(f.ctx, f.path, offset, int64(len(p)))
	if err == nil && len(b) < len(p) {
		err = io.ErrUnexpectedEOF
	}
	return copy(p, b), err
}

// fetch returns a file of which only some columns are needed.
func fetch(ctx context.Context, t *catalog.Table, f *manifest.File) (io.ReaderAt, error) {
	if f.Size > smallFile {
		return remoteFile{ctx, t, f.Path}, nil
	}
	b, err := t.Read(ctx, f.Path, 0, -1)
	return bytes.NewReader(b), err
}

// readRows returns some fields of all rows of a file.
func readRows(contents io.ReaderAt, f *manifest.File, fields []parquetfile.Field) (rowSource, error) {
	describe := func(err error) error {
		if errors.Is(err, parquetfile.ErrInvalid) {
			return connectors.ConfigError("reading %s: %v", f.Path, err)
		}
		return err
	}
	if !strings.EqualFold(f.Format, manifest.Parquet) || f.Rows > maxFileRows {
		return nil, connectors.ConfigError("upserts need Parquet files of fewer than 2^32 rows; rewrite %s", f.Path)
	}
	r, err := parquetfile.OpenFields(contents, f.Size, fields)
	if err != nil {
		return nil, describe(err)
	}
	if r.Rows() != f.Rows {
		return nil, connectors.ConfigError("%s has %d rows, but its manifest counts %d", f.Path, r.Rows(), f.Rows)
	}
	var row []byte
	return func() (_ []byte, err error) {
		row, err = r.Next(row[:0])
		return row, describe(err)
	}, nil
}

// fieldsToRead returns the fields for columns of a data file. An imported file can lack its partition columns.
func fieldsToRead(t *catalog.Table, f *manifest.File, columns []meta.Field) ([]parquetfile.Field, error) {
	p, err := t.Partitioning(f.SpecID)
	if err != nil {
		return nil, err
	}
	fields, err := rows.ParquetFields(columns, t.MappedNames())
	for i := range fields {
		for n, source := range p.Fields {
			if source.Source != fields[i].ID || source.Transform != "identity" || !f.Partition[n].Valid {
				continue
			}
			if fields[i].Default = f.Partition[n].AppendOptional(nil, columns[i].Type.Kind); columns[i].Required {
				fields[i].Default = fields[i].Default[1:]
			}
		}
	}
	return fields, err
}

// writeFiles uploads the rows of one partition in files of the target size, and indexes them.
func (w *Writer) writeFiles(ctx context.Context, t *catalog.Table, l *Layout, partition []meta.Value,
	next rowSource) (files []manifest.File, _ error) {
	out := w.newLocalFile(ctx)
	defer out.Reset()
	row, readErr := next()
	fill := func(each func([]byte, int) error) error {
		for n := int64(0); readErr == nil && (n == 0 || out.Size() < l.targetSize) && n < maxFileRows; n++ {
			if err := each(row, 1); err != nil {
				return err
			}
			row, readErr = next()
		}
		return ignoreEOF(readErr)
	}
	for ; readErr == nil; out.Reset() {
		m, err := l.Plan.Write(out, l.codec, fill)
		if err != nil {
			return nil, err
		}
		f := manifest.File{Path: newPath(t, "data", ownSuffix), Format: manifest.Parquet, SpecID: l.Partitioning.ID,
			Partition: partition, Rows: m.Rows, Size: m.Size, SplitOffsets: m.SplitOffsets}
		for _, c := range m.Columns {
			l.addMetrics(&f, c)
		}
		if err := t.Upload(ctx, f.Path, out); err != nil {
			return nil, err
		}
		if _, err := w.index.build(ctx, t, &f, out); err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, ignoreEOF(readErr)
}

// ignoreEOF drops the end of a [rowSource]. An error that wraps io.EOF, such as a broken connection, stays.
func ignoreEOF(err error) error {
	if err == io.EOF { //nolint:errorlint // see above
		return nil
	}
	return err
}
