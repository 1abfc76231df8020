package scalar

import (
	"math/big"
	"math/bits"

	"github.com/troupeio/troupe/codec/data"
)

// Sizes of the chunks for text, in bytes. They start small, so that an idle connector holds little.
const (
	firstTextChunk = 1 << 10
	lastTextChunk  = 16 << 10
)

// Chunks allocates the strings, bytes and decimals of rows, with a few allocations for many rows. A value keeps its
// chunk alive. The zero value is ready. It is not safe for concurrent use.
type Chunks struct {
	text      []byte // the unused end of the current chunk
	textChunk int    // the size of that chunk
	decimals  data.Chunks[decimalCell]
}

// decimalCell holds a decimal of up to 64 bits with everything that it points to.
type decimalCell struct {
	decimal  data.Decimal
	unscaled big.Int
	words    [64 / bits.UintSize]big.Word
}

// Bytes returns n zero bytes.
func (c *Chunks) Bytes(n int) []byte {
	if n > len(c.text) {
		if n > lastTextChunk/4 {
			return make([]byte, n)
		}
		c.textChunk = min(max(2*c.textChunk, firstTextChunk, n), lastTextChunk)
		c.text = make([]byte, c.textChunk)
	}
	b := c.text[:n:n]
	c.text = c.text[n:]
	return b
}

// Copy returns a copy of b.
func (c *Chunks) Copy(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	out := c.Bytes(len(b))
	copy(out, b)
	return out
}

// Text returns a string value with a copy of b.
func (c *Chunks) Text(b []byte) data.Value { return data.OfText(c.Copy(b)) }

// Decimal returns unscaled × 10^-scale.
func (c *Chunks) Decimal(unscaled int64, scale int32) data.Value {
	cell := &c.decimals.Take(1)[0]
	cell.unscaled.SetBits(cell.words[:0]).SetInt64(unscaled)
	cell.decimal = data.Decimal{Unscaled: &cell.unscaled, Scale: scale}
	return data.OfDecimal(&cell.decimal)
}
