// Package errtext writes errors, counts and durations for the people who read a status.
package errtext

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/connectors"
)

// Complete is an error whose text already describes its cause. [Line] does not look further down its chain.
type Complete interface {
	error
	DescribesCause()
}

// converterPreamble matches the recorded messages with which converters wrap any failure.
var converterPreamble = regexp.MustCompile(`^(Converting .* failed due to serialization error( of topic \S+)?|` +
	`Failed to (de)?serialize (\w+ )?data (for|from) topic \S+( to \w+)?)$`)

// Line returns the messages of err's chain in one line, after lead, which may be empty. It leaves out repetitions
// and the messages in skip, and moves a converter's preamble to the end, so that the cause comes first.
func Line(lead string, err error, skip ...string) string {
	text, preamble := lead, ""
	for e := err; e != nil; e = errors.Unwrap(e) {
		own := strings.TrimSpace(Own(e))
		_, complete := e.(Complete) //nolint:errorlint // only this link of the chain counts
		if complete {
			own = strings.TrimSpace(e.Error())
		}
		bare := strings.TrimRight(own, ": ")
		switch {
		case bare == "", slices.Contains(skip, own), strings.Contains(text, bare):
		case converterPreamble.MatchString(bare):
			preamble = bare
		case text == "":
			text = bare
		default:
			text = strings.TrimSuffix(text, ".") + ": " + bare
		}
		if complete {
			break
		}
	}
	switch {
	case text == "" && preamble == "":
		text = err.Error()
	case text == "":
		text = preamble
	case preamble != "":
		text = strings.TrimSuffix(text, ".") + " (" + preamble + ")"
	}
	return OneLine(text)
}

// OneLine joins the lines of a text with semicolons. A line that ends with a colon continues without one.
func OneLine(text string) string {
	var b strings.Builder
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if strings.HasSuffix(b.String(), ":") {
			b.WriteString(" ")
		} else if b.Len() > 0 {
			b.WriteString("; ")
		}
		b.WriteString(strings.TrimLeft(line, "\t"))
	}
	return b.String()
}

// Own returns the text of err without the text of its cause, if a colon joins them.
func Own(err error) string {
	switch e := err.(type) { //nolint:errorlint // this error's own text is wanted, not the text of a cause
	case *connectors.Error:
		return e.Msg
	case *codec.Error:
		return e.Msg // it may end in its cause's: Java's exception has it twice, too
	}
	msg := err.Error()
	if cause := errors.Unwrap(err); cause != nil {
		if rest, ok := strings.CutSuffix(msg, cause.Error()); ok {
			return strings.TrimSuffix(rest, ": ")
		}
	}
	return msg
}

// Number returns n with commas between the thousands.
func Number(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Count returns "1 record" or "2,000 records" for the noun "record".
func Count(n int, noun string) string { return Counted(int64(n), noun, noun+"s") }

// Counted is [Count] for any singular and plural, such as "record was" and "records were".
func Counted(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return Number(n) + " " + many
}

// Roughly returns a measured time, such as an age, in the largest unit of which it has at least two. A configured time
// needs the precision of [Duration].
func Roughly(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return Count(int(d/day), "day")
	case d >= 2*time.Hour:
		return Count(int(d/time.Hour), "hour")
	case d >= 2*time.Minute:
		return Count(int(d/time.Minute), "minute")
	}
	return Count(int(max(d, 0)/time.Second), "second")
}

// Duration returns d in its largest unit and at most one more, such as "10 minutes" or "1 minute 30 seconds".
func Duration(d time.Duration) string {
	if d < time.Second {
		return Count(int(d.Milliseconds()), "millisecond")
	}
	large, small, largeName, smallName := time.Minute, time.Second, "minute", "second"
	if d.Round(time.Second) >= time.Hour {
		large, small, largeName, smallName = time.Hour, time.Minute, "hour", "minute"
	}
	d = d.Round(small)
	first, second := Count(int(d/large), largeName), Count(int(d%large/small), smallName)
	switch {
	case d < large:
		return second
	case d%large == 0:
		return first
	}
	return first + " " + second
}
