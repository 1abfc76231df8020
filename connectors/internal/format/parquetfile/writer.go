package parquetfile

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/connectors/internal/format"
)

const (
	magic     = "PAR1"
	schemaKey = "parquet.avro.schema"
	// createdBy has the form that parquet-java parses. The version is the writer's own: readers use it to work around
	// the faults of a release.
	createdBy = "troupe version 1.0.0"
)

const (
	// A row group ends at groupRowBytes of Avro data, or earlier when its pages and dictionaries take groupMemory.
	groupRowBytes = 32 << 20
	groupMemory   = 8 << 20
	// A page ends at pageBytes before encoding.
	pageBytes = 256 << 10
	// The sizes are checked whenever the rows since the last check could have added sizeCheckValues values.
	sizeCheckValues = 256 << 10
	// An encoder that a very large row or schema has grown beyond maxPooledBytes is not reused.
	maxPooledBytes = 4 * groupMemory
)

// Container returns the writer of files with the plan's schema. Its rows must have passed Check. The same rows give
// the same bytes, however they are split into chunks.
func (p *Plan) Container(codec Codec) format.Container { return container{p, codec} }

type container struct {
	plan  *Plan
	codec Codec
}

func (c container) Write(out io.Writer, rows format.Rows) error {
	_, err := c.plan.Write(out, c.codec, rows)
	return err
}

// Write writes one file, as a [Plan.Container] does, and returns its metrics.
func (p *Plan) Write(out io.Writer, codec Codec, rows format.Rows) (Metrics, error) {
	e := encoders.Get().(*encoder)
	defer e.release()
	e.out.Reset(out)
	e.store.compressor.codec = codec
	e.columns = slices.Grow(e.columns[:0], len(p.leaves))[:len(p.leaves)]

	w := &writer{plan: p, encoder: e}
	if p.avro == "" {
		w.totals = make([]total, len(p.leaves))
	}
	w.beginGroup()
	w.emit([]byte(magic))
	if err := rows(w.appendRows); err != nil {
		return Metrics{}, err
	}
	if w.rows > 0 {
		w.finishGroup()
	}
	w.writeFooter()
	return w.metrics(), w.err
}

// writer writes one file.
type writer struct {
	plan    *Plan
	encoder *encoder
	err     error

	totals    []total // by column, for Iceberg fields
	groups    []pq.RowGroup
	offset    int64 // the size of the file so far
	rows      int64 // in the open row group
	rowBytes  int   // the Avro data in the open row group
	nextCheck int   // the value of rowBytes at which the sizes are checked next
}

// encoder is the memory of a writer. Writers reuse it, so a small file allocates little more than its footer.
type encoder struct {
	shredder
	store pageStore
	out   *bufio.Writer
}

var encoders = sync.Pool{New: func() any {
	e := &encoder{out: bufio.NewWriterSize(nil, 32<<10)}
	e.store.headers = thrift.NewEncoder(new(thrift.CompactProtocol).NewWriter(&e.store))
	return e
}}

func (w *writer) appendRows(chunk []byte, count int) error {
	e := w.encoder
	e.cursor = cursor{data: chunk}
	for ; count > 0 && w.err == nil; count-- {
		from := e.at
		e.values(w.plan.root.children, 0)
		w.rows++
		w.rowBytes += e.at - from
		if w.err = e.err; w.err == nil && w.rowBytes >= w.nextCheck {
			w.checkSizes()
		}
	}
	if e.at < len(chunk) {
		w.fail(errNotAvro)
	}
	return w.err
}

func (e *encoder) release() {
	e.out.Reset(nil)
	e.cursor = cursor{}
	size := cap(e.store.pages) + cap(e.store.body) + cap(e.store.compressor.out)
	all := e.columns[:cap(e.columns)]
	for i := range all {
		size += all[i].capacity()
	}
	if size <= maxPooledBytes {
		encoders.Put(e)
	}
}

// fail keeps the first error.
func (w *writer) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

func (w *writer) emit(b []byte) {
	if w.err == nil {
		_, w.err = w.encoder.out.Write(b)
		w.offset += int64(len(b))
	}
}

func (w *writer) beginGroup() {
	e := w.encoder
	e.store.pages = e.store.pages[:0]
	for i, l := range w.plan.leaves {
		e.columns[i].reset(l)
	}
	w.rows, w.rowBytes, w.nextCheck = 0, 0, 0
}

// checkSizes ends the pages that are full, and the row group if it is full.
func (w *writer) checkSizes() {
	e := w.encoder
	// A byte of Avro data adds at most one value to each column.
	w.nextCheck = w.rowBytes + sizeCheckValues/max(len(e.columns), 16)
	// In a wide schema the pages are smaller, so that the open pages leave memory for compressed ones.
	limit := max(min(pageBytes, groupMemory/4/len(e.columns)), 1<<10)
	memory := 0
	for i := range e.columns {
		c := &e.columns[i]
		if c.pageBytes() >= limit {
			w.fail(e.store.finishPage(c))
		}
		memory += c.pageBytes() + len(c.dictionary.values) + 4*(len(c.dictionary.ends)+len(c.dictionary.table))
	}
	if memory+len(e.store.pages) >= groupMemory || w.nextCheck >= groupRowBytes {
		w.finishGroup()
		w.beginGroup()
	}
}

func (w *writer) finishGroup() {
	columns := w.encoder.columns
	group := pq.RowGroup{
		Columns: make([]pq.ColumnChunk, len(columns)), NumRows: w.rows, FileOffset: w.offset,
		Ordinal: int16(len(w.groups)),
	}
	for i := range columns {
		meta := &group.Columns[i].MetaData
		w.writeChunk(&columns[i], meta)
		if columns[i].measured {
			w.totals[i].addChunk(&columns[i], meta.TotalCompressedSize)
		}
		group.TotalByteSize += meta.TotalUncompressedSize
	}
	group.TotalCompressedSize = w.offset - group.FileOffset
	w.groups = append(w.groups, group)
}

var (
	plainEncodings      = []pq.Encoding{pq.Plain, pq.RLE}
	dictionaryEncodings = []pq.Encoding{pq.Plain, plainDictionary, pq.RLE}
)

func (w *writer) writeChunk(c *column, meta *pq.ColumnMetaData) {
	store := &w.encoder.store
	held := len(store.pages)
	w.fail(store.finishPage(c))
	dictionary, err := store.finishDictionary(c)
	w.fail(err)
	*meta = pq.ColumnMetaData{
		Type: c.physical, Encoding: plainEncodings, PathInSchema: c.path,
		Codec: pq.CompressionCodec(store.compressor.codec), NumValues: c.entries,
		TotalUncompressedSize: c.uncompressed, Statistics: c.stats.footer(c.leaf),
	}
	start := w.offset
	if dictionary != (span{}) {
		meta.Encoding, meta.DictionaryPageOffset = dictionaryEncodings, start
		w.emit(store.pages[dictionary.from:dictionary.to])
	}
	meta.DataPageOffset = w.offset
	for _, page := range c.pages {
		w.emit(store.pages[page.from:page.to])
	}
	meta.TotalCompressedSize = w.offset - start
	store.pages = store.pages[:held]
}

func (w *writer) writeFooter() {
	meta := pq.FileMetaData{
		Version: 1, Schema: w.plan.elements, RowGroups: w.groups, CreatedBy: createdBy,
		// Without column orders, readers ignore the bounds.
		ColumnOrders: slices.Repeat([]pq.ColumnOrder{{Value: new(pq.TypeDefinedOrder)}}, len(w.plan.leaves)),
	}
	if w.plan.avro != "" {
		meta.KeyValueMetadata = []pq.KeyValue{
			{Key: schemaKey, Value: w.plan.avro}, {Key: "writer.model.name", Value: "avro"},
		}
	}
	for i := range w.groups {
		meta.NumRows += w.groups[i].NumRows
	}
	store := &w.encoder.store
	store.pages = store.pages[:0]
	w.fail(store.headers.Encode(&meta))
	store.pages = append(binary.LittleEndian.AppendUint32(store.pages, uint32(len(store.pages))), magic...)
	w.emit(store.pages)
	if w.err == nil {
		w.err = w.encoder.out.Flush()
	}
}
