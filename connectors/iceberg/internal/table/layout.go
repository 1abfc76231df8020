package table

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/rows"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

// Layout describes the data files of one schema and partition spec.
type Layout struct {
	Partitioning *meta.Partitioning
	Plan         *parquetfile.Plan

	id         string
	codec      parquetfile.Codec
	targetSize int64
	modes      map[int]string // the metrics of each column: none, counts, truncate(n) or full
}

// NewLayout returns the layout of a table's current schema and spec.
func (w *Writer) NewLayout(t *catalog.Table) (*Layout, error) { return w.layout(t, t.SpecID, nil) }

// layout appends the fields extra to the table's columns.
func (w *Writer) layout(t *catalog.Table, specID int, extra []parquetfile.Field) (*Layout, error) {
	properties := catalog.Merge(t.Properties, w.Properties)
	l := &Layout{id: fmt.Sprint(t.SchemaID, "/", specID, "/"), codec: w.codec(t), targetSize: w.targetSize(t),
		modes: make(map[int]string)}
	inferred := meta.Number(properties, "write.metadata.metrics.max-inferred-column-defaults", 100)
	for i, c := range t.Schema().Columns() {
		mode := cmp.Or(properties["write.metadata.metrics.column."+c.Path], properties["write.metadata.metrics.default"])
		if mode == "" && int64(i) < inferred {
			mode = "truncate(16)"
		}
		l.modes[c.ID] = strings.ToLower(mode)
	}
	fields, err := rows.ParquetFields(t.Schema().Fields, nil)
	if err != nil {
		return nil, err
	}
	if l.Plan, err = parquetfile.CompileFields(append(fields, extra...)); err != nil {
		return nil, err
	}
	l.Partitioning, err = t.Partitioning(specID)
	return l, err
}

func (w *Writer) targetSize(t *catalog.Table) int64 {
	const name = "write.target-file-size-bytes"
	return meta.Number(w.Properties, name, meta.Number(t.Properties, name, 512<<20))
}

// codec returns zstd in place of a codec that the writer lacks.
func (w *Writer) codec(t *catalog.Table) parquetfile.Codec {
	const name = "write.parquet.compression-codec"
	switch strings.ToLower(cmp.Or(w.Properties[name], t.Properties[name])) {
	case "uncompressed":
		return parquetfile.None
	case "snappy":
		return parquetfile.Snappy
	case "gzip":
		return parquetfile.Gzip
	}
	return parquetfile.Zstd
}

func appendMetric[T any](to *[]manifest.Metric[T], column int, value T) {
	*to = append(*to, manifest.Metric[T]{Column: column, Value: value})
}

// addMetrics adds the counts and bounds of a column to a file, as far as the table's properties allow.
func (l *Layout) addMetrics(f *manifest.File, c parquetfile.ColumnMetrics) {
	mode := l.modes[c.ID]
	if mode == "" || mode == "none" {
		return
	}
	appendMetric(&f.Sizes, c.ID, c.Size)
	appendMetric(&f.Values, c.ID, c.Values)
	appendMetric(&f.Nulls, c.ID, c.Nulls)
	if c.Floating {
		appendMetric(&f.NaNs, c.ID, c.NaNs)
	}
	var length int
	if _, err := fmt.Sscanf(mode, "truncate(%d)", &length); err == nil && length > 0 {
		c = c.Truncated(length)
	} else if mode != "full" {
		return
	}
	if c.Lower != nil {
		appendMetric(&f.Lower, c.ID, c.Lower)
	}
	if c.Upper != nil {
		appendMetric(&f.Upper, c.ID, c.Upper)
	}
}
