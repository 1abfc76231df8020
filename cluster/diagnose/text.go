package diagnose

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/errtext"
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

func number(n int64) string                    { return errtext.Number(n) }
func counted(n int64, one, many string) string { return errtext.Counted(n, one, many) }
func duration(d time.Duration) string          { return errtext.Roughly(d) }

func rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 0.95 {
		return fmt.Sprintf("%.1f records per second", max(perSecond, 0.1))
	}
	return counted(int64(math.Round(perSecond)), "record", "records") + " per second"
}

// alternatives joins names as in "a, b or c".
func alternatives(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " or " + names[len(names)-1]
}
