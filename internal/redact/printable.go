package redact

import (
	"strings"
	"unicode"
)

// Printable replaces the characters that control a terminal or reorder its text, and invalid UTF-8, with U+FFFD.
// Line breaks and tabs are replaced too.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// IsControl reports whether [Printable] replaces r.
func IsControl(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
