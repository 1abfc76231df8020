package rowfile

import (
	"errors"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/errtext"
)

// waitFor notes what keeps the file from being read to its end.
func (r *reader) waitFor(reason string) {
	if r.waits == reason {
		return
	}
	r.waits = reason
	if r.logs { // else the worker says it
		r.log.Warn("Waiting: " + reason)
	}
}

// finished reports whether the file was read to its end. The error says why it can't be.
func (r *reader) finished() (bool, error) {
	switch {
	case r.missing && r.from == DirKey:
		return true, nil // it was removed before its turn
	case r.waits != "" && (r.file == nil || r.file.Unread() > 0 || r.file.BreaksOff()):
		return false, errors.New(r.waits)
	case r.file == nil:
		return r.rested != nil, nil
	case !r.ended || r.file.BreaksOff():
		return false, nil
	}
	// What is left can also be a last row that has no line end and no record.
	left := r.file.Unread()
	return left == 0 || left == r.judged.size && r.file.Pos() == r.judged.pos || !r.rows.Ready() && r.file.Rested(r.restFor()), nil
}

// sayWaits tells the worker what the task waits for.
func (t *Task) sayWaits() {
	reason, more := "", 0
	if t.watch != nil {
		reason = t.watch.problem
	}
	for _, r := range t.files {
		if r.waits != "" && reason != "" {
			more++
		} else if r.waits != "" {
			reason = r.waits
		}
	}
	if more > 0 {
		reason += " (and " + errtext.Count(more, "more file") + ")"
	}
	if reason != t.said {
		t.said = reason
		connectors.Waiting(t.tc, reason)
	}
}

// Finished implements [connectors.Finisher]: it reports whether every file was read to its
// end and its last row was taken.
func (t *Task) Finished() (bool, error) {
	if t.watch != nil && t.watch.problem != "" {
		return false, errors.New(t.watch.problem)
	}
	for _, r := range t.files {
		if ok, err := r.finished(); !ok {
			return false, err
		}
	}
	return true, nil
}
