// Package preview shows the keys, values and headers of records to people: in the tap, in dead-letter records and in
// the samples of failures. A masked preview keeps the field names and the structure of a record, and hides its values.
package preview

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/valuejson"
)

// Short is the number of bytes that the preview of a failure or of a dead-letter record shows.
const Short = 200

// Printer writes previews. The zero value masks values and shows [Short] bytes.
type Printer struct {
	Text  bool                // show values instead of masking them
	Hide  func(string) string // removes secrets from a text; nil: there are none
	Limit int                 // bytes after which a preview is cut; 0: Short
}

// maskedBoolean stands for both booleans, whose lengths would tell them apart.
const maskedBoolean = `"<boolean>"`

// Mask returns the form of a text: each digit becomes 9, ASCII punctuation and spaces stay, a character that cannot
// be printed becomes U+FFFD, and every other character becomes x.
func Mask(text string) string {
	return strings.Map(func(c rune) rune {
		switch {
		case unicode.IsDigit(c):
			return '9'
		case !unicode.IsPrint(c) || c == utf8.RuneError:
			return utf8.RuneError
		case c < utf8.RuneSelf && !unicode.IsLetter(c):
			return c
		}
		return 'x'
	}, text)
}

// isFieldName reports whether a member name of schemaless data looks like a field name. Other names, such as
// addresses and ids, are data.
func isFieldName(name string) bool {
	const longest, mostDigits = 64, 3
	digits := 0
	for i, c := range name {
		switch {
		case unicode.IsDigit(c) && i > 0:
			digits++
		case unicode.IsLetter(c), unicode.IsMark(c), strings.ContainsRune("_-.$ ", c), c == '@' && i == 0:
		default:
			return false
		}
	}
	return len(name) <= longest && digits <= mostDigits
}

// Cut returns a text without secrets, cut to the limit. It does not mask.
func (p Printer) Cut(text string) string {
	if text = p.hide(text); len(text) > p.limit() {
		return strings.ToValidUTF8(text[:p.limit()], "") + "…"
	}
	return text
}

func (p Printer) limit() int {
	if p.Limit == 0 {
		return Short
	}
	return p.Limit
}

func (p Printer) hide(text string) string {
	if p.Hide == nil {
		return text
	}
	return p.Hide(text)
}

// content returns what may be shown of a value's text.
func (p Printer) content(text string) string {
	if p.Text {
		return p.hide(text[:min(len(text), keptText)])
	}
	return Mask(text[:min(len(text), utf8.UTFMax*(p.limit()+1))])
}

// Excerpt returns the preview of serialized data, without asking a schema registry.
func (p Printer) Excerpt(e Excerpt) string {
	text := bytes.TrimLeft(e.text, " \t\r\n")
	switch {
	case e.Null():
		return "null"
	case e.schemaID > 0 && e.text == nil:
		return fmt.Sprintf("%s, schema id %d", errtext.Count(e.size, "byte"), e.schemaID)
	case e.text == nil:
		return errtext.Count(e.size, "byte")
	case !p.Text && (e.payload || len(text) > 0 && (text[0] == '{' || text[0] == '[')):
		return p.Cut(maskJSON(e.text, e.schema, p.limit()))
	}
	return p.Cut(p.content(string(e.text)))
}

// Value returns the preview of a value, much as JSON. The keys of a map are field names if the value has no schema,
// and data otherwise.
func (p Printer) Value(s *data.Schema, v data.Value) string {
	w := valuejson.Writer{Preview: &valuejson.Preview{Limit: p.limit(), Scalar: p.appendScalar}}
	if s == nil {
		w.Preview.IsName = isFieldName
	}
	return p.Cut(string(w.Append(nil, v, nil)))
}

// appendScalar appends the preview of a value that contains no other values.
func (p Printer) appendScalar(b []byte, v data.Value) []byte {
	switch v.Kind() {
	case data.KindString, data.KindBytes:
		text := v.Bytes()
		return strconv.AppendQuote(b, p.content(string(text[:min(len(text), keptText)])))
	case data.KindDate:
		return append(b, p.content(v.Time().Format(time.RFC3339Nano))...)
	case data.KindBoolean:
		if !p.Text {
			return append(b, maskedBoolean...)
		}
	}
	return append(b, p.content(v.String())...)
}
