package parquetfile

import (
	"encoding/binary"
	"io"
	"slices"

	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/codec/avro/schema"
)

const (
	tailBytes      = 1 << 20 // the first read, which has the footer and all of a small file
	maxFooterBytes = 64 << 20
	// readBytes is the largest row group that is read at once. The columns of a larger one share that much.
	readBytes = 16 << 20
)

// Reader reads the rows of a file. After an error, open the file again and Skip the rows that were read.
type Reader struct {
	schema    *schema.Schema
	plan      *Plan
	source    source
	assembler assembler
	dataEnd   int64 // the offset of the footer
	rows      int64

	groups []pq.RowGroup // the unread row groups
	left   int64         // the unread rows of the current row group
}

// Open reads the footer of a file that this package or parquet-java's Avro module has written.
func Open(file io.ReaderAt, size int64) (*Reader, error) {
	r := &Reader{source: source{file: file}}
	meta, err := r.readFooter(size)
	if err != nil {
		return nil, err
	}
	if err := r.matchSchema(meta); err != nil {
		return nil, err
	}
	return r.start(meta, len(r.plan.leaves))
}

// start checks the row groups of a file with the given number of columns, and prepares the plan's columns.
func (r *Reader) start(meta *pq.FileMetaData, columns int) (*Reader, error) {
	for i := range meta.RowGroups {
		group := &meta.RowGroups[i]
		if group.NumRows < 0 || group.NumRows > meta.NumRows-r.rows || len(group.Columns) != columns {
			return nil, invalid("row group %d does not match the file", i)
		}
		r.rows += group.NumRows
	}
	if r.rows != meta.NumRows {
		return nil, invalid("its row groups have %d of its %d rows", r.rows, meta.NumRows)
	}
	r.groups = meta.RowGroups
	r.assembler.chunks = make([]chunk, len(r.plan.leaves))
	for i, l := range r.plan.leaves {
		c := &r.assembler.chunks[i]
		c.leaf, c.source, c.done = l, &r.source, true
	}
	return r, nil
}

func (r *Reader) readFooter(size int64) (*pq.FileMetaData, error) {
	const trailer = int64(4 + len(magic))
	if size < int64(len(magic))+trailer {
		return nil, invalid("it has only %d bytes", size)
	}
	n := min(size, tailBytes)
	tail, err := r.source.read(&r.source.shared, size-n, n, 0)
	if err != nil {
		return nil, err
	}
	tail = tail[n-trailer:]
	if string(tail[4:]) != magic {
		return nil, invalid("it does not end with %s: it is truncated, encrypted or in another format", magic)
	}
	n = int64(binary.LittleEndian.Uint32(tail))
	if r.dataEnd = size - trailer - n; r.dataEnd < int64(len(magic)) || n > maxFooterBytes {
		return nil, invalid("its footer has the invalid size %d", n)
	}
	footer, err := r.source.read(new(window), r.dataEnd, n, 0)
	if err != nil {
		return nil, err
	}
	meta := new(pq.FileMetaData)
	if _, err := decodeThrift(slices.Clone(footer), meta); err != nil {
		return nil, invalid("its footer is corrupt: %v", err)
	}
	return meta, nil
}

// matchSchema finds the plan that gives the file's columns from the file's Avro schema.
func (r *Reader) matchSchema(meta *pq.FileMetaData) (err error) {
	i := slices.IndexFunc(meta.KeyValueMetadata, func(e pq.KeyValue) bool { return e.Key == schemaKey })
	if i < 0 {
		return invalid("its footer has no %s, so a sink connector did not write it", schemaKey)
	}
	if r.schema, err = schema.Parse(meta.KeyValueMetadata[i].Value); err != nil {
		return invalid("its %s is invalid: %v", schemaKey, err)
	}
	for _, lists := range []Lists{TwoLevel, ThreeLevel} {
		if r.plan, err = Compile(r.schema, lists); err != nil {
			return invalid("%v", err)
		}
		if len(meta.Schema) > 0 && meta.Schema[0].NumChildren == r.plan.elements[0].NumChildren &&
			slices.EqualFunc(meta.Schema[1:], r.plan.elements[1:], sameElement) {
			return nil
		}
	}
	return invalid("its columns do not match its %s", schemaKey)
}

// sameElement compares two elements without their annotations. Older releases of parquet-java give the repeated group
// of a map another name.
func sameElement(a, b pq.SchemaElement) bool {
	return a.Type == b.Type && a.RepetitionType == b.RepetitionType && a.NumChildren.V == b.NumChildren.V &&
		(a.Type.V != pq.FixedLenByteArray || a.TypeLength == b.TypeLength) &&
		(a.Name == b.Name || a.RepetitionType.V == pq.Repeated)
}

// Schema returns the Avro schema of the rows.
func (r *Reader) Schema() *schema.Schema { return r.schema }

// Rows returns the number of rows in the file.
func (r *Reader) Rows() int64 { return r.rows }

// Next appends the next row to dst as Avro data. It returns io.EOF after the last row.
func (r *Reader) Next(dst []byte) ([]byte, error) {
	a := &r.assembler
	for r.left == 0 && a.err == nil {
		a.err = r.beginGroup()
	}
	if a.err != nil {
		return dst, a.err
	}
	a.out, a.limit = dst, len(dst)+maxRowBytes
	a.value(r.plan.root, 0)
	row := a.out
	a.out = nil
	r.left--
	a.fail(r.checkGroupEnd())
	if a.err != nil {
		return dst, a.err
	}
	return row, nil
}

// Skip discards rows, and does not read the row groups that it skips whole. It returns io.EOF if the file has fewer.
func (r *Reader) Skip(rows int64) (err error) {
	var row []byte
	for rows > 0 && err == nil {
		if r.left == 0 && len(r.groups) > 0 && r.groups[0].NumRows <= rows {
			rows -= r.groups[0].NumRows
			r.groups = r.groups[1:]
			continue
		}
		row, err = r.Next(row[:0])
		rows--
	}
	return err
}

func (r *Reader) beginGroup() error {
	if len(r.groups) == 0 {
		return io.EOF
	}
	group, chunks := &r.groups[0], r.assembler.chunks
	r.groups = r.groups[1:]
	from, to, total := r.dataEnd, int64(0), int64(0)
	for i := range chunks {
		c := &chunks[i]
		if err := r.locate(c, &group.Columns[c.position].MetaData); err != nil {
			return err
		}
		from, to, total = min(from, c.offset), max(to, c.end), total+c.end-c.offset
		if total > r.dataEnd {
			return invalid("its columns overlap")
		}
	}
	if to-from <= min(readBytes, 2*total) { // unless most of the range belongs to other columns
		if _, err := r.source.read(&r.source.shared, from, to-from, 0); err != nil {
			return err
		}
	}
	for i := range chunks {
		if err := chunks[i].advance(); err != nil {
			return err
		}
	}
	r.left = group.NumRows
	return r.checkGroupEnd()
}

// checkGroupEnd returns an error if the row group has no more rows and a column has more entries.
func (r *Reader) checkGroupEnd() error {
	for i := 0; r.left == 0 && i < len(r.assembler.chunks); i++ {
		if c := &r.assembler.chunks[i]; !c.done {
			return invalid("the column %q has more rows than its row group", c.path)
		}
	}
	return nil
}

// locate prepares a column for a new row group.
func (r *Reader) locate(c *chunk, meta *pq.ColumnMetaData) error {
	start := meta.DataPageOffset
	if meta.DictionaryPageOffset > 0 {
		start = min(start, meta.DictionaryPageOffset)
	}
	if start < int64(len(magic)) || meta.TotalCompressedSize < 0 || meta.TotalCompressedSize > r.dataEnd-start ||
		meta.NumValues < 0 || meta.Type != c.physical {
		return invalid("the metadata of the column %q is corrupt", c.path)
	}
	c.codec, c.offset, c.end, c.unread = meta.Codec, start, start+meta.TotalCompressedSize, meta.NumValues
	c.readAhead = max(readBytes/int64(len(r.plan.leaves)), 2*maxPageHeaderBytes)
	c.done, c.left, c.dictionarySize = false, 0, 0
	if c.symbolIndexes == nil && len(c.symbols) > 0 {
		c.symbolIndexes = make(map[string]int, len(c.symbols))
		for i, symbol := range c.symbols {
			c.symbolIndexes[symbol] = i
		}
	}
	return nil
}
