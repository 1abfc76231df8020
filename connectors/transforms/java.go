package transforms

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/javatext"
	"github.com/troupeio/troupe/connectors"
)

// Exceptions of the Java runtime that a transform of Kafka Connect lets through.
const (
	nullPointerException = "java.lang.NullPointerException"
	classCastException   = "java.lang.ClassCastException"
	illegalArgument      = "java.lang.IllegalArgumentException"
	arrayIndex           = "java.lang.ArrayIndexOutOfBoundsException"
)

// recordError is an error about the record with an exception class of Java's.
func recordError(class, msg string) error {
	return &connectors.Error{JavaClass: class, Msg: msg, Class: connectors.Poison}
}

// invalidValue is ConfigException(name, value, message).
func invalidValue(name, value, msg string) error {
	text := "Invalid value " + value + " for configuration " + name
	if msg != "" {
		text += ": " + msg
	}
	return &connectors.Error{JavaClass: connectors.ConfigException, Msg: text, Class: connectors.Configuration}
}

// splitColon is String.split(":"): trailing empty parts are dropped.
func splitColon(s string) []string {
	if s == "" {
		return []string{""}
	}
	parts := strings.Split(s, ":")
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}

// javaList is the text form of a list of strings.
func javaList(l []string) string { return "[" + strings.Join(l, ", ") + "]" }

// trim is String.trim: everything up to the blank counts as white space.
func trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}

// hashMapOrder returns the distinct keys in the order in which a HashMap that
// they were put into one after another gives them out. What depends on it is
// which of two renames to one name wins, and which of two errors shows.
func hashMapOrder(keys []string) []string {
	return javatext.HashOrder(keys, javatext.GrownBuckets(len(keys)))
}

// distinct returns the strings of a list without those that were there before.
func distinct(list []string) []string {
	var out []string
	for _, s := range list {
		if !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}

// parseInt is Byte.parseByte to Long.parseLong.
func parseInt(s string, bits int) (int64, bool) {
	ascii := make([]byte, 0, 24)
	for i, r := range s {
		if i == 0 && (r == '-' || r == '+') {
			ascii = append(ascii, byte(r))
			continue
		}
		d := javatext.Digit(r)
		if d < 0 {
			return 0, false
		}
		ascii = append(ascii, byte('0'+d))
	}
	n, err := strconv.ParseInt(string(ascii), 10, bits)
	return n, err == nil
}

// parseFloat is Float.parseFloat and Double.parseDouble: white space around the
// number, a final f or d, NaN and Infinity are fine; what is too large becomes
// infinite.
func parseFloat(s string, bits int) (float64, bool) {
	s = trim(s)
	body := s
	if body != "" && (body[0] == '-' || body[0] == '+') {
		body = body[1:]
	}
	switch body {
	case "NaN":
		return math.NaN(), true
	case "Infinity":
		if s[0] == '-' {
			return math.Inf(-1), true
		}
		return math.Inf(1), true
	}
	hex := len(body) > 1 && body[0] == '0' && (body[1] == 'x' || body[1] == 'X')
	if hex && !strings.ContainsAny(body, "pP") {
		return 0, false
	}
	if n := len(s); n > 0 && strings.ContainsRune("fFdD", rune(s[n-1])) {
		s = s[:n-1]
	}
	for i := range len(s) {
		c := s[i]
		isDigit := c >= '0' && c <= '9'
		ok := isDigit || strings.IndexByte("+-.eE", c) >= 0 ||
			hex && (c >= 'a' && c <= 'f' || c >= 'A' && c <= 'F' || strings.IndexByte("xXpP", c) >= 0)
		if !ok {
			return 0, false
		}
	}
	f, err := strconv.ParseFloat(s, bits)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0, false
	}
	return f, true
}
