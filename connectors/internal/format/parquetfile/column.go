package parquetfile

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"
)

// column is one column of the open row group.
type column struct {
	*leaf

	// The open page. Values are in the plain encoding, except that a boolean takes a byte.
	values     []byte
	reps, defs []uint8 // empty where the column's highest level is 0
	present    int     // the number of values

	// The finished pages.
	pages        []span
	entries      int64
	uncompressed int64
	dictionary   dictionary
	stats        statistics
}

// span is a range of pageStore.pages.
type span struct{ from, to int }

// reset prepares the column for a new row group, and keeps its buffers.
func (c *column) reset(l *leaf) {
	c.leaf = l
	c.clearPage()
	c.pages, c.entries, c.uncompressed = c.pages[:0], 0, 0
	c.dictionary.reset(l.physical != pq.Boolean)
	c.stats = statistics{min: c.stats.min[:0], max: c.stats.max[:0], unbounded: l.unordered}
}

func (c *column) clearPage() {
	c.values, c.reps, c.defs, c.present = c.values[:0], c.reps[:0], c.defs[:0], 0
}

func (c *column) appendLevels(rep, def uint8) {
	c.defs = append(c.defs, def)
	if c.rep > 0 {
		c.reps = append(c.reps, rep)
	}
}

func (c *column) pageEntries() int { return max(c.present, len(c.defs)) }

func (c *column) pageBytes() int { return len(c.values) + len(c.reps) + len(c.defs) }

// capacity returns the bytes that the column has allocated.
func (c *column) capacity() int {
	d := &c.dictionary
	return cap(c.values) + cap(c.reps) + cap(c.defs) + cap(d.values) + 4*(cap(d.ends)+cap(d.table))
}

// splitPlain returns the first of some plain values, without its length prefix, and the remaining values.
func splitPlain(values []byte, width int) (value, rest []byte) {
	if width == 0 {
		width, values = int(binary.LittleEndian.Uint32(values)), values[4:]
	}
	return values[:width], values[width:]
}

// pageStore encodes pages, and holds the finished pages of all columns of the open row group.
type pageStore struct {
	pages      []byte
	compressor compressor
	headers    *thrift.Encoder // writes to the store
	header     pq.PageHeader

	// Scratch space.
	body, runs []byte
	indexes    []int32
}

// Write appends a part of a page header.
func (p *pageStore) Write(b []byte) (int, error) {
	p.pages = append(p.pages, b...)
	return len(b), nil
}

// finishPage encodes a column's open page.
func (p *pageStore) finishPage(c *column) error {
	entries := c.pageEntries()
	if entries == 0 {
		return nil
	}
	p.body = p.body[:0]
	if err := p.appendLevels(c.reps, c.rep); err != nil {
		return err
	}
	if err := p.appendLevels(c.defs, c.def); err != nil {
		return err
	}
	encoding, err := p.appendValues(c)
	if err != nil {
		return err
	}
	nulls := int64(entries - c.present)
	p.header = pq.PageHeader{Type: pq.DataPage, DataPageHeader: thrift.New(pq.DataPageHeader{
		NumValues: int32(entries), Encoding: encoding, DefinitionLevelEncoding: pq.RLE, RepetitionLevelEncoding: pq.RLE,
		Statistics: pq.Statistics{NullCount: nulls},
	})}
	page, err := p.store(c, p.body)
	c.pages = append(c.pages, page)
	c.entries += int64(entries)
	c.stats.nulls += nulls
	if c.measured && c.stats.unbounded {
		c.stats.nans += countNaNs(c.leaf, c.values)
	}
	c.clearPage()
	return err
}

func (p *pageStore) appendLevels(levels []uint8, highest uint8) (err error) {
	if highest == 0 {
		return nil
	}
	encoding := rle.Encoding{BitWidth: bits.Len8(highest)}
	p.runs, err = encoding.EncodeLevels(p.runs, levels)
	p.body = appendPrefixed(p.body, p.runs)
	return err
}

func (p *pageStore) appendValues(c *column) (pq.Encoding, error) {
	known := len(c.dictionary.values)
	var ok bool
	if p.indexes, ok = c.dictionary.encode(p.indexes[:0], c.values, c.width); ok {
		c.stats.add(c.leaf, c.dictionary.values[known:])
		var encoding rle.DictionaryEncoding
		var err error
		p.runs, err = encoding.EncodeInt32(p.runs, p.indexes)
		p.body = append(p.body, p.runs...)
		return plainDictionary, err
	}
	c.stats.add(c.leaf, c.values)
	if c.physical != pq.Boolean {
		p.body = append(p.body, c.values...)
		return pq.Plain, nil
	}
	for i, v := range c.values {
		if i%8 == 0 {
			p.body = append(p.body, 0)
		}
		p.body[len(p.body)-1] |= v & 1 << (i % 8)
	}
	return pq.Plain, nil
}

// finishDictionary encodes a column's dictionary page. The span is empty if no page uses a dictionary.
func (p *pageStore) finishDictionary(c *column) (span, error) {
	if len(c.dictionary.ends) == 0 {
		return span{}, nil
	}
	p.header = pq.PageHeader{Type: pq.DictionaryPage, DictionaryPageHeader: thrift.New(pq.DictionaryPageHeader{
		NumValues: int32(len(c.dictionary.ends)), Encoding: plainDictionary,
	})}
	return p.store(c, c.dictionary.values)
}

// store completes p.header, and appends it and the compressed body.
func (p *pageStore) store(c *column, body []byte) (span, error) {
	compressed, err := p.compressor.compress(body)
	if err != nil {
		return span{}, err
	}
	p.header.UncompressedPageSize, p.header.CompressedPageSize = int32(len(body)), int32(len(compressed))
	p.header.CRC = int32(crc32.ChecksumIEEE(compressed))
	from := len(p.pages)
	if err := p.headers.Encode(&p.header); err != nil {
		return span{}, err
	}
	c.uncompressed += int64(len(p.pages) - from + len(body))
	p.pages = append(p.pages, compressed...)
	return span{from, len(p.pages)}, nil
}
