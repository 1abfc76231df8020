package diagnose

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// clause returns a text without the punctuation at its end.
func clause(s string) string { return strings.TrimRight(s, " \t\n.:;,") }

// sentence ends a text with one full stop.
func sentence(s string) string {
	s = clause(s)
	if s == "" || strings.HasSuffix(s, "…") || strings.HasSuffix(s, "?") || strings.HasSuffix(s, "!") {
		return s
	}
	return s + "."
}

// number formats a count with commas between the thousands.
func number(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// counted returns a count with the singular or the plural.
func counted(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return number(n) + " " + many
}

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 0.95 {
		return fmt.Sprintf("%.1f records per second", max(perSecond, 0.1))
	}
	return counted(int64(math.Round(perSecond)), "record", "records") + " per second"
}

// duration formats a time in the largest unit of which it has at least two.
func duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return counted(int64(d/day), "day", "days")
	case d >= 2*time.Hour:
		return counted(int64(d/time.Hour), "hour", "hours")
	case d >= 2*time.Minute:
		return counted(int64(d/time.Minute), "minute", "minutes")
	}
	return counted(int64(max(d, 0)/time.Second), "second", "seconds")
}

// alternatives joins names as in "a, b or c".
func alternatives(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " or " + names[len(names)-1]
}
