package supervise

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
)

// Trace returns the trace of a failure for a status. The first line has the cause, because many tools show only that
// line. The second is the error's own advice, or else fallback. The chain of exceptions follows in Java's format, and
// then the stack of a panic or of a Java plugin's exception.
func Trace(err error, fallback string) string { return trace(err, cmp.Or(cures(err), fallback)) }

// RestartTrace is [Trace] for a failure after which the supervisor restarts. Its second line begins with the delay.
func RestartTrace(err error, v Verdict) string {
	return trace(err, strings.TrimSpace(fmt.Sprintf("Restarting in %s (a %s failure). %s",
		errtext.Duration(v.Delay), v.Class, advice.Of(err).Text())))
}

func cures(err error) string {
	if poison, ok := errors.AsType[*pipeline.PoisonError](err); ok {
		return poison.Explain()
	}
	return advice.Of(err).Text()
}

func trace(err error, plain string) string {
	if plain != "" {
		plain += "\n"
	}
	head, chain := headline(err)+"\n", StackTrace(err)
	if rest, ok := strings.CutPrefix(chain, head); ok {
		return head + plain + rest
	}
	return head + plain + chain
}

// StackTrace formats the chain of err as Java formats a chain of exceptions.
func StackTrace(err error) string {
	var b strings.Builder
	for e := err; e != nil; e = errors.Unwrap(e) {
		own := errtext.Own(e)
		if own == "" && errors.Unwrap(e) != nil {
			continue // a wrapper that only names a class or nothing
		}
		if b.Len() > 0 {
			b.WriteString("Caused by: ")
		}
		b.WriteString(connectors.JavaClass(e))
		if own != "" {
			b.WriteString(": " + own)
		}
		b.WriteByte('\n')
	}
	var pe *pipeline.PanicError
	if errors.As(err, &pe) {
		b.Write(pe.Stack)
	}
	var java interface{ Stack() string }
	if errors.As(err, &java) {
		b.WriteString(java.Stack())
	}
	return b.String()
}

// formulas are messages that only say that something failed, for whatever reason.
var formulas = []string{pipeline.ToleranceExceeded, kafkaclient.SendFailed, PutFailed, PollFailed, "starting",
	"making task configurations"}

// The messages that wrap the failure of a sink's put and of a source's poll. [Cause] skips them.
const (
	PutFailed  = "Exiting WorkerSinkTask due to unrecoverable exception."
	PollFailed = "polling"
)

// recorded is how the messages begin that tools compare with those of Kafka Connect's
// connectors. Nothing is added to them in a first line.
const recorded = "Couldn't find or create file "

// headline is the class and the text of a failure's cause, in one line.
func headline(err error) string {
	e := told(err)
	switch own := errtext.Own(e); {
	case own == "" || slices.Contains(formulas, own):
		return strings.TrimSuffix(connectors.JavaClass(err)+": "+err.Error(), ": ")
	case strings.HasPrefix(own, recorded):
		return connectors.JavaClass(e) + ": " + own
	}
	return connectors.JavaClass(e) + ": " + Cause(err)
}

// told returns the first error of a chain that says more than that something failed; err
// itself where none does.
func told(err error) error {
	for e := err; e != nil; e = errors.Unwrap(e) {
		if own := errtext.Own(e); own != "" && !slices.Contains(formulas, own) {
			return e
		}
	}
	return err
}

// CauseClass returns the Java exception class of the error that [Cause] describes.
func CauseClass(err error) string { return connectors.JavaClass(told(err)) }

// Cause returns the reason for a failure in one line: the messages of the chain, without those that only state that
// something failed.
func Cause(err error) string {
	lead := ""
	if poison, ok := errors.AsType[*pipeline.PoisonError](err); ok && poison.Mismatch != nil {
		lead = poison.Mismatch.Text
	}
	return errtext.Line(lead, err, formulas...)
}

// Message returns what Java's getMessage would: the error's own text, the text of its cause if it has no own, or
// nil.
func Message(err error) []byte {
	err = advice.Without(err)
	if own := errtext.Own(err); own != "" {
		return []byte(own)
	}
	if cause := errors.Unwrap(err); cause != nil {
		if m := Message(cause); m != nil {
			return []byte(connectors.JavaClass(cause) + ": " + string(m))
		}
		return []byte(connectors.JavaClass(cause))
	}
	return nil
}
