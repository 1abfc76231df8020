package source

import (
	"cmp"
	"fmt"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// progress follows the keys of an open result.
type progress struct {
	from     position // the statement's
	highest  position // among the rows so far
	earlier  position // the highest before that
	count    int      // rows so far
	tied     int      // rows so far that have the key highest
	peeked   bool     // the current row was not taken yet
	pageRows int      // the row limit, if the statement asks for one row more
	more     bool     // the row limit has ended the result
	// rewind reports whether the position passed rows that were not sent. It then returns to from if the result
	// is not read to its end.
	rewind bool
}

// compare orders two positions of one reader. The part that its mode does not use is equal in both.
func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.stamp.sec, q.stamp.sec), cmp.Compare(p.stamp.nsec, q.stamp.nsec),
		cmp.Compare(p.id, q.id))
}

// admit checks a row's key against the position and the rows before it, which shows whether the mode's condition
// and order took effect. It reports whether to send the row, and returns the position after it.
func (r *reader) admit(p position) (position, bool, error) {
	r.count++
	if r.pageRows > 0 && r.count > r.pageRows {
		r.more = true
		return p, false, nil
	}
	switch {
	case r.exact:
	case p.compare(r.from) < 0 && r.ownCondition:
		return p, false, settingError(r.c.querySetting(), "it returned a row before the stored position, so rows "+
			"would repeat at each poll. Its own condition must compare the mode's columns with the parameters (?); "+
			"for rows that commit late, use timestamp.delay.interval.ms")
	case p.compare(r.from) <= 0:
		if !r.oldRows {
			r.oldRows = true
			r.log.Warn(fmt.Sprintf("The database returns rows of %s that are not after the stored position; they are "+
				"skipped. It compares the mode's columns with another precision or format, or the query's condition "+
				"includes the position", r.what))
		}
		r.unlimited = true // such rows could fill the limit
		return p, false, nil
	case p.compare(r.highest) < 0:
		r.reportUnordered()
		r.rewind = true
		return r.highest, true, nil
	}
	if p != r.highest {
		r.earlier, r.highest, r.tied = r.highest, p, 0
	}
	r.tied++
	return p, true, nil
}

func (r *reader) reportUnordered() {
	if r.unordered {
		return
	}
	r.unordered = true
	cure := advice.Outside("Store the values of the mode's columns in one format that sorts by time or number.")
	if r.ownCondition {
		cure = advice.Edit("A query with its own condition needs its own ORDER BY.", r.c.querySetting())
	}
	r.setRisks("order", connectors.Finding{Code: finding.RowsAtRisk, Subject: r.subject(), Cure: cure,
		Message: fmt.Sprintf("The rows of %s are not in the order of the mode's columns, so a stop in the middle of a "+
			"result can skip rows.", r.subject())})
}
