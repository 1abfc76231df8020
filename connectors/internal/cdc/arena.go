package cdc

import (
	"encoding/base64"
	"encoding/hex"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/scalar"
)

// Arena allocates the values of rows in chunks. The zero value is ready. It is not safe for concurrent use.
type Arena struct {
	scalar.Chunks
	values data.Arena
}

// Next starts a row of about size bytes. Chunks end only between rows, so that no chunk keeps the next one alive. The
// emitter calls Next for its own arena.
func (a *Arena) Next(size int) { a.values.Begin(size) }

// Values returns n null values.
func (a *Arena) Values(n int) []data.Value { return a.values.Values(n) }

// Struct returns a struct and its slots, which are null.
func (a *Arena) Struct(s *data.Schema) (*data.StructValue, []data.Value) { return a.values.Struct(s) }

// ParseDecimal reads digits with an optional sign and point at the given scale. It rounds half up.
func (a *Arena) ParseDecimal(text []byte, scale int32) (data.Value, bool) {
	d, ok := scalar.ScanDigits(text)
	if !ok {
		return data.Null, false
	}
	if n, ok := d.Unscaled(int(scale)); ok {
		return a.Decimal(n, scale), true
	}
	n := d.Big(text)
	scalar.RoundBig(n, n, int(scale)-d.Places)
	return data.OfDecimal(&data.Decimal{Unscaled: n, Scale: scale}), true
}

// BinaryMode is the value of binary.handling.mode.
type BinaryMode uint8

// The binary modes.
const (
	BinaryBytes BinaryMode = iota
	BinaryBase64
	BinaryBase64URL
	BinaryHex
)

var binaryModes = []string{"bytes", "base64", "base64-url-safe", "hex"}

// Type returns the type of a binary column's field.
func (m BinaryMode) Type() data.Type {
	if m == BinaryBytes {
		return data.Bytes
	}
	return data.String
}

// Value returns a copy of b in the mode's form.
func (m BinaryMode) Value(a *Arena, b []byte) data.Value {
	encoding := base64.StdEncoding
	switch m {
	case BinaryBytes:
		return data.OfBytes(a.Copy(b))
	case BinaryHex:
		text := a.Bytes(2 * len(b))
		hex.Encode(text, b)
		return data.OfText(text)
	case BinaryBase64URL:
		encoding = base64.URLEncoding
	}
	text := a.Bytes(encoding.EncodedLen(len(b)))
	encoding.Encode(text, b)
	return data.OfText(text)
}
