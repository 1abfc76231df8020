package joda

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/calendar"
)

// Pattern is a compiled pattern of DateTimeFormat.
type Pattern struct {
	tokens []token
	// English selects the names of the locale "en". Java's root locale has only short names, and the era CE.
	English bool
}

// token is a run of count equal letters, or a literal.
type token struct {
	letter  byte
	count   int
	literal string
}

const letters = "GCYxyweEDMdaKhHkmsSzZ"

// Compile parses a pattern.
func Compile(text string) (Pattern, error) {
	var p Pattern
	quoted := false
	for text != "" {
		c, n := text[0], 1
		switch {
		case strings.HasPrefix(text, "''"):
			p.tokens, n = append(p.tokens, token{literal: "'"}), 2
		case c == '\'':
			quoted = !quoted
		case quoted || c|0x20 < 'a' || c|0x20 > 'z':
			p.tokens = append(p.tokens, token{literal: text[:1]})
		case strings.IndexByte(letters, c) < 0:
			return Pattern{}, fmt.Errorf("the letter %c has no meaning in a pattern; put text in single quotes", c)
		default:
			n = len(text) - len(strings.TrimLeft(text, text[:1]))
			p.tokens = append(p.tokens, token{letter: c, count: n})
		}
		text = text[n:]
	}
	return p, nil
}

// HasNames reports whether the result depends on the locale.
func (p Pattern) HasNames() bool {
	return slices.ContainsFunc(p.tokens, func(t token) bool {
		return t.letter == 'M' && t.count >= 3 || t.letter == 'E' || t.letter == 'a' || t.letter == 'G'
	})
}

// Supports reports whether Append prints the pattern as Java does in a zone. It knows only one zone's name, UTC.
func (p Pattern) Supports(zone string) bool {
	return !slices.ContainsFunc(p.tokens, func(t token) bool {
		return t.letter == 'z' && (t.count >= 4 || zone != "UTC")
	})
}

// Append appends a time.
func (p Pattern) Append(b []byte, at time.Time) []byte {
	for _, t := range p.tokens {
		switch t.letter {
		case 0:
			b = append(b, t.literal...)
		case 'G':
			b = append(b, p.era(at.Year())...)
		case 'E':
			b = p.appendName(b, at.Weekday().String(), t.count)
		case 'a':
			b = at.AppendFormat(b, "PM")
		case 'S':
			b = appendFraction(b, at, t.count)
		case 'z':
			b = append(b, "UTC"...)
		case 'Z':
			if _, seconds := at.Zone(); t.count < 3 {
				b = appendOffset(b, int64(seconds)*1000, t.count == 2)
			} else {
				b = append(b, at.Location().String()...)
			}
		default:
			if t.letter == 'M' && t.count >= 3 {
				b = p.appendName(b, at.Month().String(), t.count)
			} else {
				b = t.appendNumber(b, at)
			}
		}
	}
	return b
}

func (p Pattern) era(year int) string {
	switch {
	case p.English && year > 0:
		return "AD"
	case p.English:
		return "BC"
	case year > 0:
		return "CE"
	}
	return "BCE"
}

func (p Pattern) appendName(b []byte, name string, count int) []byte {
	if count < 4 || !p.English {
		name = name[:3]
	}
	return append(b, name...)
}

func (t token) appendNumber(b []byte, at time.Time) []byte {
	n := t.number(at)
	if t.count == 2 && (t.letter == 'y' || t.letter == 'Y' || t.letter == 'x') {
		n = max(n, -n) % 100
	}
	if n < 0 {
		b, n = append(b, '-'), -n
	}
	return calendar.AppendDigits(b, int64(n), t.count)
}

func (t token) number(at time.Time) int {
	switch t.letter {
	case 'C':
		return max(at.Year(), -at.Year()) / 100
	case 'Y':
		return max(at.Year(), -at.Year())
	case 'y':
		return at.Year()
	case 'x':
		year, _ := at.ISOWeek()
		return year
	case 'w':
		_, week := at.ISOWeek()
		return week
	case 'e':
		return isoWeekday(at)
	case 'D':
		return at.YearDay()
	case 'M':
		return int(at.Month())
	case 'd':
		return at.Day()
	case 'K':
		return at.Hour() % 12
	case 'h':
		return (at.Hour()+11)%12 + 1
	case 'H':
		return at.Hour()
	case 'k':
		return (at.Hour()+23)%24 + 1
	case 'm':
		return at.Minute()
	}
	return at.Second()
}

func isoWeekday(at time.Time) int { return (int(at.Weekday())+6)%7 + 1 }

func appendFraction(b []byte, at time.Time, digits int) []byte {
	end := len(b) + digits
	b = calendar.AppendDigits(b, int64(at.Nanosecond()/1e6), 3)
	for len(b) < end {
		b = append(b, '0')
	}
	return b[:end]
}

func appendOffset(b []byte, offset int64, colon bool) []byte {
	sign := byte('+')
	if offset < 0 {
		sign, offset = '-', -offset
	}
	b = calendar.AppendDigits(append(b, sign), offset/hour, 2)
	if colon {
		b = append(b, ':')
	}
	return calendar.AppendDigits(b, offset/minute%60, 2)
}
