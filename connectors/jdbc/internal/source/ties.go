package source

import (
	"fmt"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// A statement continues after a key, so the position may reach a key only with the last row that has it. The mode
// timestamp expects such ties, and keeps each row until it has read the next one. In the other two modes keys are
// meant to be unique, but a join repeats them. There a record gets its own key as its offset, and [reader.tie]
// corrects that before the record is returned.

// hasID reports whether the key includes the incrementing column.
func (m Mode) hasID() bool { return m == Incrementing || m == TimestampIncrementing }

// tie moves the position, and the offset of the last record in out, back before the last key, because the current
// row has that key too. If that row is past the row limit, the next statement reads all rows with the key, so tie
// removes them from out if it still has them all.
func (r *reader) tie(out []data.Record) []data.Record {
	if !r.equalKeys {
		r.equalKeys = true
		r.setRisks("ties", connectors.Finding{Code: finding.RowsAtRisk, Subject: r.selection.id + " of " + r.subject(),
			Message: fmt.Sprintf("Several rows have the same value in the incrementing column %s of %s, so a row that "+
				"is added after its value was read is missed.", r.selection.id, r.subject()),
			Cure: advice.Edit("Use a unique column in "+r.c.incrementingSetting()+".", r.c.incrementingSetting())})
	}
	r.position = r.earlier
	if r.pageRows > 0 && r.count >= r.pageRows {
		r.unlimited = true
		if kept := len(out) - r.tied; kept >= 0 {
			clear(out[kept:])
			return out[:kept]
		}
	}
	if len(out) > 0 {
		out[len(out)-1].SourceOffset = r.offset(r.earlier)
	}
	return out
}

// peek ends a batch. It moves to the next row, which shows whether the last record completes its key.
func (r *reader) peek(out []data.Record) ([]data.Record, error) {
	more, err := r.nextRow()
	if err != nil {
		return r.interrupted(out), err
	}
	if r.peeked = more; more {
		out = r.checkTie(out)
	}
	return out, nil
}

// checkTie calls [reader.tie] if the current row, which was not read, has the last key.
func (r *reader) checkTie(out []data.Record) []data.Record {
	if !r.selection.mode.hasID() || r.tied == 0 {
		return out
	}
	if p, err := r.key(r.rows.value(&r.maker, r.id)); err == nil && p == r.highest {
		return r.tie(out)
	}
	return out
}

// interrupted handles a result that failed before its next row. If keys have repeated before, that row can have
// the last key.
func (r *reader) interrupted(out []data.Record) []data.Record {
	if r.equalKeys && r.tied > 0 {
		return r.tie(out)
	}
	return out
}

// restartRepeats reports whether a new statement would return rows that were already sent.
func (r *reader) restartRepeats() bool {
	switch {
	case !r.sent:
		return false
	case r.selection.mode == Bulk:
		return true
	case r.selection.mode == Timestamp:
		return r.tied > 1 // the last one is held
	}
	return r.position != r.highest
}
