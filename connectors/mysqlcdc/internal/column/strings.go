package column

import (
	"bytes"
	"compress/flate"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"strings"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
)

var errDeclaredType = errors.New("the field has the column's declared type; set " + TypesSetting + "=stored")

// document converts MySQL's JSON. It gives the text of a query the stream's form, which has no blanks between tokens.
func document(cell *Cell, a *cdc.Arena) (data.Value, error) {
	text := cell.Bytes
	if cell.Kind != Text {
		return a.Text(text), nil
	}
	out, quoted, escaped := a.Bytes(len(text))[:0:len(text)], false, false
	for _, b := range text {
		switch {
		case escaped:
			escaped = false
		case b == '\\':
			escaped = true
		case b == '"':
			quoted = !quoted
		case b > ' ':
		case !quoted:
			continue
		case b == '\n': // the server does not escape the line breaks in the base64 of binary values
			out, b = append(out, '\\'), 'n'
		case b < ' ': // MySQL 5.7 does not escape U+001F
			out = fmt.Appendf(out, `\u%04x`, b)
			continue
		}
		out = append(out, b)
	}
	return data.OfText(out), nil
}

func exactDocument(onTyped func()) convert {
	return func(cell *Cell, a *cdc.Arena) (data.Value, error) {
		if cell.Kind == JSON && cell.Int == TypedJSON || len(cell.Bytes) > 0 && cell.Bytes[0] == TypedJSON {
			onTyped()
		}
		return document(cell, a)
	}
}

// padded returns b with the trailing zeros that the binlog omits from a value of fixed size.
func padded(b []byte, size int, a *cdc.Arena) []byte {
	if len(b) >= size {
		return b
	}
	whole := a.Bytes(size)
	copy(whole, b)
	return whole
}

// text maps the character and binary string types. The field follows the type's spelling, so a VARCHAR in the
// character set binary is a string.
func (o *Options) text(c *ddl.Column, onLoss func()) (*data.SchemaBuilder, convert) {
	size := 0
	if c.Type == ddl.Char {
		size = c.Size()
	}
	switch {
	case c.IsBinary():
		return data.NewSchema(o.Binary.Type()), func(cell *Cell, a *cdc.Arena) (data.Value, error) {
			return o.Binary.Value(a, padded(cell.Bytes, size, a)), nil
		}
	case c.Charset == ddl.Binary:
		return data.NewSchema(data.String), func(cell *Cell, a *cdc.Arena) (data.Value, error) {
			switch {
			case utf8.Valid(cell.Bytes):
				return a.Text(padded(cell.Bytes, size, a)), nil
			case o.strict || !c.Optional:
				return data.Null, errDeclaredType
			}
			onLoss()
			return data.Null, nil
		}
	case c.Word() == "JSON":
		return cdc.Named(data.String, "data.Json"), decoding(c.Charset)
	}
	return data.NewSchema(data.String), decoding(c.Charset)
}

// decoding returns the converter for text in a character set.
func decoding(charset string) convert {
	decode, unchanged := ddl.Decoder(charset), isASCII
	switch charset {
	case "utf8mb4", "utf8mb3":
		unchanged = utf8.Valid
	case "ucs2", "utf16", "utf16le", "utf32", "swe7":
		unchanged = func(b []byte) bool { return len(b) == 0 }
	}
	return func(cell *Cell, a *cdc.Arena) (data.Value, error) {
		switch {
		case cell.Kind == Text || unchanged(cell.Bytes):
			return a.Text(cell.Bytes), nil
		case decode == nil:
			return data.Null, fmt.Errorf("the character set %s is unknown; convert the column to utf8mb4", charset)
		}
		return data.OfString(decode(cell.Bytes)), nil
	}
}

func isASCII(b []byte) bool {
	var all byte
	for _, c := range b {
		all |= c
	}
	return all < utf8.RuneSelf
}

func labelled(name string, c *ddl.Column) *data.SchemaBuilder {
	escaped := make([]string, len(c.Labels))
	for i, label := range c.Labels {
		escaped[i] = strings.ReplaceAll(label, ",", `\,`)
	}
	return cdc.Named(data.String, name).Param("allowed", strings.Join(escaped, ","))
}

var errUnknownLabel = errors.New("the value is not among the column's known values")

func enum(labels []string) convert {
	return func(cell *Cell, a *cdc.Arena) (data.Value, error) {
		switch {
		case cell.Kind == Text:
			return a.Text(cell.Bytes), nil
		case cell.Int == 0: // the server's replacement for an invalid value
			return data.OfString(""), nil
		case uint64(cell.Int) > uint64(len(labels)):
			return data.Null, errUnknownLabel
		}
		return data.OfString(labels[cell.Int-1]), nil
	}
}

func set(labels []string) convert {
	return func(cell *Cell, a *cdc.Arena) (data.Value, error) {
		if cell.Kind == Text {
			return a.Text(cell.Bytes), nil
		}
		if bits.Len64(uint64(cell.Int)) > len(labels) {
			return data.Null, errUnknownLabel
		}
		var buf [128]byte
		text := buf[:0]
		for members := uint64(cell.Int); members != 0; members &= members - 1 {
			if len(text) > 0 {
				text = append(text, ',')
			}
			text = append(text, labels[bits.TrailingZeros64(members)]...)
		}
		return a.Text(text), nil
	}
}

// inflating wraps the converter of one of MariaDB's compressed columns.
func inflating(next convert) convert {
	return func(cell *Cell, a *cdc.Arena) (data.Value, error) {
		if cell.Kind == Text || len(cell.Bytes) == 0 {
			return next(cell, a)
		}
		plain, err := inflate(cell.Bytes)
		if err != nil {
			return data.Null, fmt.Errorf("the value cannot be decompressed: %w", err)
		}
		return next(&Cell{Kind: Bytes, Bytes: plain}, a)
	}
}

// inflate decodes a compressed column. The first byte is 0 for a plain value. Otherwise it holds the method, a flag
// for a stream without zlib's wrapper, and the size of the original length, which follows it.
func inflate(b []byte) ([]byte, error) {
	header, b := b[0], b[1:]
	if header == 0 {
		return b, nil
	}
	size := int(header & 7)
	if header>>4 != 8 || size > 4 || size > len(b) {
		return nil, errors.New("its header is unknown")
	}
	length, stream := bigEndian(b[:size]), bytes.NewReader(b[size:])
	var r io.Reader
	var err error
	if header&8 != 0 {
		r = flate.NewReader(stream)
	} else if r, err = zlib.NewReader(stream); err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(r, length+1))
	if err == nil && int64(len(plain)) != length {
		err = errors.New("its length is wrong")
	}
	return plain, err
}
