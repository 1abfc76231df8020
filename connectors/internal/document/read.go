package document

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Parse reads a document in any [Form] or in the shell's syntax. Commas are optional, the last of two equal names wins,
// and text after the document is ignored. An error has a position, and never quotes the text.
func Parse(json string) (Doc, error) {
	v, err := ParseValue(json)
	if err == nil && v.Type != Object {
		err = errors.New("the JSON value is not a document")
	}
	return v.Doc(), err
}

// ParseList reads an array of documents, such as a pipeline. Blank text has none.
func ParseList(json string) (list []Doc, _ error) {
	if strings.TrimSpace(json) == "" {
		return nil, nil
	}
	v, err := ParseValue(json)
	valid := v.Type == Array
	for _, e := range v.Elems().All() {
		list, valid = append(list, e.Doc()), valid && e.Type == Object
	}
	if err == nil && !valid {
		return nil, errors.New("the JSON value is not an array of documents")
	}
	return list, err
}

// ParseValue is [Parse] for a value of any type.
func ParseValue(json string) (Value, error) {
	p := parser{in: json, out: make([]byte, 0, len(json)+32)}
	if t := p.value(); p.err == nil {
		return Value{t, p.out}, nil
	}
	return Value{}, p.err
}

// parser appends each value to out and returns its type. After an error, the contents of out mean nothing.
type parser struct {
	in        string
	at, depth int
	out       []byte
	err       error
}

func (p *parser) fail(expected string) Type {
	if p.err == nil {
		p.err = fmt.Errorf("invalid JSON at byte %d: expected %s", p.at, expected)
	}
	return Missing
}

// peek skips white space and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	for ; p.at < len(p.in); p.at++ {
		if c := p.in[p.at]; c != ' ' && (c < '\t' || c > '\r') {
			return c
		}
	}
	return 0
}

func (p *parser) take(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.at++
	return true
}

// replace puts v in place of the output from start on.
func (p *parser) replace(start int, v Value) Type {
	if v.Type == Missing {
		return p.fail("a valid value")
	}
	p.out = append(p.out[:start], v.Data...)
	return v.Type
}

func (p *parser) value() Type {
	start := len(p.out)
	switch c := p.peek(); {
	case c == '"' || c == '\'':
		p.out = append(p.out, 0, 0, 0, 0)
		p.quoted()
		p.out = append(p.out, 0)
		le.PutUint32(p.out[start:], uint32(len(p.out)-start-4))
		return String
	case c == '{':
		if d := p.fields('}'); !d.Empty() && d[5] == '$' {
			return p.replace(start, unwrap(d))
		}
		return Object
	case c == '[':
		p.fields(']')
		return Array
	case c == '-' || c >= '0' && c <= '9':
		return p.number()
	case c == '/':
		return p.replace(start, p.regex())
	}
	word := p.word()
	if word == "new" {
		word = p.word()
	}
	var arguments Doc
	if p.peek() == '(' {
		arguments = p.fields(')')
	}
	return p.replace(start, shellValue(word, arguments.Get("0"), arguments.Get("1")))
}

// fields reads an object, an array or arguments. It returns nil after an error.
func (p *parser) fields(closer byte) Doc {
	if p.depth++; p.depth > MaxDepth {
		p.err = ErrTooDeep
	}
	start := len(p.out)
	p.at, p.out = p.at+1, append(p.out, 0, 0, 0, 0)
	var names nameFilter
	for i := int64(0); p.err == nil && !p.take(closer); i++ {
		head := len(p.out)
		if p.out = append(p.out, 0); closer == '}' {
			names.add(p.name())
		} else {
			p.out = strconv.AppendInt(p.out, i, 10)
		}
		p.out = append(p.out, 0)
		t := p.value()
		p.out[head] = byte(t)
		p.take(',')
	}
	if p.depth--; p.err != nil {
		return nil
	}
	if p.out = finish(p.out, start); names.collided {
		p.replace(start, distinct(p.out[start:]).Value())
	}
	return p.out[start:]
}

// nameFilter detects that an object may have a name twice.
type nameFilter struct {
	seen     [32]uint64
	collided bool
}

func (f *nameFilter) add(name []byte) {
	var h uint32
	for _, c := range name {
		h = (h + uint32(c)) * 0x9e3779b1
	}
	word, bits := &f.seen[h>>27], uint64(1)<<(h>>21&63)|1<<(h>>15&63)
	f.collided = f.collided || *word&bits == bits
	*word |= bits
}

// distinct keeps the first position and the last value of each name.
func distinct(d Doc) Doc {
	last := map[string]Value{}
	for name, v := range d.All() {
		last[name] = v
	}
	return d.Map(func(name string, _ Value) Value {
		defer delete(last, name)
		return last[name]
	})
}

func (p *parser) name() []byte {
	start := len(p.out)
	if c := p.peek(); c == '"' || c == '\'' {
		p.quoted()
	} else if p.out = append(p.out, p.word()...); len(p.out) == start {
		p.fail("a name")
	}
	if bytes.IndexByte(p.out[start:], 0) >= 0 {
		p.fail("a name without U+0000")
	}
	if !p.take(':') {
		p.fail("a colon")
	}
	return p.out[start:]
}

func (p *parser) word() string {
	p.peek()
	return p.span(func(r rune) bool { return r == '$' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) })
}

// span reads the longest run of accepted characters.
func (p *parser) span(accept func(rune) bool) string {
	start := p.at
	p.at = len(p.in) - len(strings.TrimLeftFunc(p.in[start:], accept))
	return p.in[start:p.at]
}

func (p *parser) quoted() {
	in, quote := p.in, p.in[p.at]
	for p.at++; p.err == nil; p.escape() {
		i := p.at
		for i < len(in) && in[i] != quote && in[i] != '\\' {
			i++
		}
		p.out, p.at = append(p.out, in[p.at:i]...), min(i+1, len(in))
		if i < len(in) && in[i] == quote {
			return
		}
	}
}

// escape reads the text after a backslash.
func (p *parser) escape() {
	if p.at == len(p.in) {
		p.fail("the end of the string")
		return
	}
	if i := strings.IndexByte(shortEscapes+"'/", p.in[p.at]); i >= 0 {
		p.out, p.at = append(p.out, (shortEscaped + "'/")[i]), p.at+1
		return
	}
	r := escapedUnit(p.in[p.at-1:])
	if r < 0 {
		p.fail("a valid escape")
		return
	}
	p.at += 5
	if pair := utf16.DecodeRune(r, escapedUnit(p.in[p.at:])); pair != utf8.RuneError {
		r, p.at = pair, p.at+6
	}
	p.out = utf8.AppendRune(p.out, r)
}

// escapedUnit returns the value of the \uXXXX at the start of s, or -1.
func escapedUnit(s string) rune {
	if len(s) >= 6 && s[:2] == `\u` {
		if n, err := strconv.ParseUint(s[2:6], 16, 16); err == nil {
			return rune(n)
		}
	}
	return -1
}

func (p *parser) number() Type {
	s := p.span(func(r rune) bool {
		return r >= '0' && r <= '9' || r == '-' || r == '+' || r == '.' || unicode.IsLetter(r)
	})
	if strings.ContainsAny(s, ".eEI") {
		x, err := strconv.ParseFloat(s, 64)
		if err != nil || strings.HasSuffix(s, ".") {
			return p.fail("a number that fits a double")
		}
		p.out = le.AppendUint64(p.out, math.Float64bits(x))
		return Double
	}
	n, err := strconv.ParseInt(s, 10, 64)
	switch {
	case err != nil:
		return p.fail("an integer of at most 64 bits")
	case n == int64(int32(n)):
		p.out = le.AppendUint32(p.out, uint32(n))
		return Int32
	}
	p.out = le.AppendUint64(p.out, uint64(n))
	return Int64
}

func (p *parser) regex() Value {
	for i := p.at + 1; i < len(p.in); i++ {
		switch p.in[i] {
		case '\\':
			i++
		case '/':
			pattern := p.in[p.at+1 : i]
			p.at = i + 1
			return regexOf(ValueOf(pattern), ValueOf(p.span(unicode.IsLetter)))
		}
	}
	return Value{}
}
