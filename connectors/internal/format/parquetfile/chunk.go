package parquetfile

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	pq "github.com/parquet-go/parquet-go/format"
)

const (
	maxPageHeaderBytes = 64 << 10
	// maxPageMemory bounds the current pages and dictionaries of all columns. parquet-java's pages have 1 MiB, and
	// grow beyond that only with large records.
	maxPageMemory = 512 << 20
)

// chunk reads the entries of one column in one row group. It holds one page and the dictionary.
type chunk struct {
	*leaf
	source        *source
	symbolIndexes map[string]int // of an enum

	codec       pq.CompressionCodec
	offset, end int64 // the unread pages
	readAhead   int64
	window      window
	unread      int64 // the entries in the unread pages

	dictionary       []byte
	dictionaryStarts []int32 // of values with a length prefix
	dictionarySize   int

	page             []byte
	left             int // the page's entries after the current one
	reps, defs, keys runs
	indexed          bool    // the page has dictionary indexes in keys, and no plain values
	values           []byte  // the page's unread plain values
	bit              uint    // the position in values, for booleans
	decode           decoder // nil for plain values and dictionary indexes
	levelData        []byte  // of a version 2 page

	// The current entry.
	done               bool
	entryRep, entryDef uint8
}

// advance moves to the next entry's levels.
func (c *chunk) advance() error {
	for c.left == 0 {
		if c.unread == 0 {
			c.done, c.entryRep, c.entryDef = true, 0, 0
			return nil
		}
		if err := c.readPage(); err != nil {
			return err
		}
	}
	c.left--
	if c.def == 0 {
		return nil
	}
	def, ok := c.defs.next()
	var rep uint32
	if ok && c.rep > 0 {
		rep, ok = c.reps.next()
	}
	if !ok || def > uint32(c.def) || rep > uint32(c.rep) {
		return invalid("a page has invalid levels")
	}
	c.entryRep, c.entryDef = uint8(rep), uint8(def)
	return nil
}

var booleans = [...]byte{0, 1}

// value returns the current entry's plain value without a length prefix. It is valid until the next advance.
func (c *chunk) value() ([]byte, bool) {
	switch {
	case c.indexed:
		i, ok := c.keys.next()
		if !ok || uint64(i) >= uint64(c.dictionarySize) {
			return nil, false
		}
		start := int(i) * c.width
		if c.width == 0 {
			start = int(c.dictionaryStarts[i])
		}
		v, _ := splitPlain(c.dictionary[start:], c.width)
		return v, true
	case c.decode != nil:
		return c.decode()
	case c.physical == pq.Boolean:
		if c.bit/8 >= uint(len(c.values)) {
			return nil, false
		}
		v := c.values[c.bit/8] >> (c.bit % 8) & 1
		c.bit++
		return booleans[v : v+1], true
	case !hasPlain(c.values, c.width):
		return nil, false
	}
	var v []byte
	v, c.values = splitPlain(c.values, c.width)
	return v, true
}

// hasPlain reports whether b begins with a whole plain value.
func hasPlain(b []byte, width int) bool {
	if width > 0 {
		return len(b) >= width
	}
	return len(b) >= 4 && uint64(binary.LittleEndian.Uint32(b)) <= uint64(len(b)-4)
}

func (c *chunk) take(size int64) ([]byte, error) {
	return c.source.read(&c.window, c.offset, size, min(c.readAhead, c.end-c.offset))
}

func (c *chunk) readPage() error {
	b, err := c.take(min(maxPageHeaderBytes, c.end-c.offset))
	if err != nil {
		return err
	}
	var header pq.PageHeader
	n, err := decodeThrift(b, &header)
	if err != nil {
		return invalid("the page header at byte %d is corrupt: %v", c.offset, err)
	}
	c.offset += int64(n)
	size := int64(header.CompressedPageSize)
	if size < 0 || size > min(c.end-c.offset, maxPageMemory) || header.UncompressedPageSize < 0 {
		return invalid("the page at byte %d has an invalid size", c.offset)
	}
	if b, err = c.take(size); err != nil {
		return err
	}
	if header.CRC != 0 && uint32(header.CRC) != crc32.ChecksumIEEE(b) {
		return invalid("the page at byte %d has a wrong checksum", c.offset)
	}
	c.offset += size
	switch {
	case header.Type == pq.DictionaryPage && header.DictionaryPageHeader.Valid:
		if err := c.decompress(&c.dictionary, c.codec, b, header.UncompressedPageSize); err != nil {
			return err
		}
		return c.beginDictionary(&header.DictionaryPageHeader.V)
	case header.Type == pq.DataPage && header.DataPageHeader.Valid:
		if err := c.decompress(&c.page, c.codec, b, header.UncompressedPageSize); err != nil {
			return err
		}
		return c.beginPage(&header.DataPageHeader.V)
	case header.Type == pq.DataPageV2 && header.DataPageHeaderV2.Valid:
		return c.beginPageV2(&header.DataPageHeaderV2.V, b, header.UncompressedPageSize)
	}
	return invalid("pages of the type %s are not supported", header.Type)
}

// decompress replaces the contents of a buffer, within the memory limit of the file.
func (c *chunk) decompress(buffer *[]byte, codec pq.CompressionCodec, compressed []byte, size int32) (err error) {
	s := c.source
	s.pageMemory -= int64(cap(*buffer))
	if cap(*buffer) > 4*max(int(size), pageBytes) {
		*buffer = nil // an earlier page was unusually large
	}
	if s.pageMemory+int64(size) > maxPageMemory {
		return invalid("its pages need more than %d MiB of memory", maxPageMemory>>20)
	}
	*buffer, err = s.decompressor.decompress(codec, *buffer, compressed, int(size))
	s.pageMemory += int64(cap(*buffer))
	return err
}

func (c *chunk) beginDictionary(header *pq.DictionaryPageHeader) error {
	if header.Encoding != pq.Plain && header.Encoding != plainDictionary || c.physical == pq.Boolean {
		return invalid("a dictionary of %s values in the encoding %s is not supported", c.physical, header.Encoding)
	}
	c.dictionarySize, c.dictionaryStarts = 0, c.dictionaryStarts[:0]
	rest := c.dictionary
	for range header.NumValues {
		if !hasPlain(rest, c.width) {
			return invalid("a dictionary has fewer values than its header states")
		}
		if c.width == 0 {
			c.dictionaryStarts = append(c.dictionaryStarts, int32(len(c.dictionary)-len(rest)))
		}
		_, rest = splitPlain(rest, c.width)
		c.dictionarySize++
	}
	return nil
}

func (c *chunk) beginPage(header *pq.DataPageHeader) (err error) {
	c.values = c.page
	if c.reps, err = c.levels(c.rep, header.RepetitionLevelEncoding); err != nil {
		return err
	}
	if c.defs, err = c.levels(c.def, header.DefinitionLevelEncoding); err != nil {
		return err
	}
	return c.beginValues(header.Encoding, header.NumValues)
}

// beginPageV2 starts a version 2 page, whose levels precede the compressed part.
func (c *chunk) beginPageV2(header *pq.DataPageHeaderV2, body []byte, size int32) error {
	reps, defs := header.RepetitionLevelsByteLength, header.DefinitionLevelsByteLength
	if reps < 0 || defs < 0 || defs > min(size, int32(len(body)))-reps {
		return invalid("a page ends within its levels")
	}
	levels, codec := reps+defs, c.codec
	if header.IsCompressed.Valid && !header.IsCompressed.V || int(levels) == len(body) {
		codec = pq.Uncompressed
	}
	if err := c.decompress(&c.levelData, pq.Uncompressed, body[:levels], levels); err != nil {
		return err
	}
	if err := c.decompress(&c.page, codec, body[levels:], size-levels); err != nil {
		return err
	}
	c.reps = runs{width: uint(bits.Len8(c.rep)), data: c.levelData[:reps]}
	c.defs = runs{width: uint(bits.Len8(c.def)), data: c.levelData[reps:]}
	c.values = c.page
	return c.beginValues(header.Encoding, header.NumValues)
}

func (c *chunk) beginValues(encoding pq.Encoding, entries int32) error {
	if entries < 0 || int64(entries) > c.unread {
		return invalid("a page has more values than its column")
	}
	c.indexed, c.keys, c.decode, c.bit = encoding == plainDictionary || encoding == pq.RLEDictionary, runs{}, nil, 0
	switch {
	case !c.indexed && encoding != pq.Plain:
		if c.decode = newDecoder(c.leaf, encoding, c.values); c.decode == nil {
			return invalid("the encoding %s is not supported", encoding)
		}
	case c.indexed && len(c.values) > 0 && c.values[0] <= 32:
		c.keys = runs{width: uint(c.values[0]), data: c.values[1:]}
	}
	c.left = int(entries)
	c.unread -= int64(entries)
	return nil
}

// levels takes one kind of levels from the start of c.values.
func (c *chunk) levels(highest uint8, encoding pq.Encoding) (runs, error) {
	switch {
	case highest == 0:
		return runs{}, nil
	case encoding != pq.RLE:
		return runs{}, invalid("levels in the encoding %s are not supported", encoding)
	case !hasPlain(c.values, 0):
		return runs{}, invalid("a page ends within its levels")
	}
	r := runs{width: uint(bits.Len8(highest))}
	r.data, c.values = splitPlain(c.values, 0)
	return r, nil
}
