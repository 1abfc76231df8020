package rowfile

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/listing"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
)

// Names in the source partition and offset.
const (
	filenameField  = "filename"
	positionField  = "position"
	checksumsField = "checksums" // textfile's mark, which tells the file again; may be missing
	rowField       = "row"       // where the row before the position begins, if it had no line end; see lastRow
)

const (
	// lookEvery is how often a file that brings nothing is looked for, or at, anew.
	lookEvery = 100 * time.Millisecond

	// patience is how long each of a task's files adds to the time between two looks at
	// a closed one: a thousand looks a second cost next to nothing.
	patience = time.Millisecond

	// freshFor is how long after a change a file stays open if it can: its writer may
	// add rows and rename it between two looks.
	freshFor = 10 * time.Second
)

// resumeAt takes a stored offset; nil for none.
func (r *reader) resumeAt(stored *data.MapValue) error {
	if pos, ok := stored.Get(positionField); ok && !pos.IsNull() {
		if pos.Kind() < data.KindInt8 || pos.Kind() > data.KindInt64 {
			return connectors.Errorf("the stored position of %s is %s, which is no number", r.path, pos)
		}
		r.pos = max(0, pos.Int())
	}
	if row, ok := stored.Get(rowField); ok && row.Kind() >= data.KindInt8 && row.Kind() <= data.KindInt64 && row.Int() >= 0 && row.Int() < r.pos {
		r.unended = int(r.pos - row.Int())
	}
	if v, ok := stored.Get(checksumsField); ok && v.Kind() == data.KindString {
		if err := textfile.CheckMark(v.Str()); err != nil {
			r.log.Warn("The checksums in the stored offset cannot be read; going on from its position without them", "file", r.path, "err", err)
		} else {
			r.mark = v.Str()
		}
	}
	return nil
}

// open opens the file where it is to be read on; false while there is nothing to read.
func (r *reader) open() (bool, error) {
	now := time.Now()
	wait := lookEvery
	if r.rested != nil {
		wait = max(lookEvery, min(now.Sub(r.rested.ModTime())/10, r.wait))
	}
	if now.Sub(r.looked) < wait {
		return false, nil
	}
	r.looked = now
	st, err := os.Stat(r.path)
	if err == nil && r.rested != nil && os.SameFile(st, r.rested) && st.Size() == r.rested.Size() && st.ModTime().Equal(r.rested.ModTime()) {
		return false, nil
	}
	if err == nil {
		var other bool
		if r.file, other, err = plaintext.Open(r.path, r.pos, r.mark, r.opts); other {
			r.startOver(st.Size())
			r.rows, r.skipping, r.unended = r.newRows(), false, 0
		}
	}
	r.unwatched = false
	switch {
	case errors.Is(err, os.ErrNotExist):
		if r.rested == nil && !r.missing { // files that were read are often removed
			r.missing = true
			reason := fmt.Sprintf("the file %s (setting %s) is not there", r.path, r.from)
			if r.from == FileKey {
				reason += listing.NearFile(r.path)
			}
			r.waitFor(reason)
		}
		return false, nil
	case err != nil:
		return false, connectors.Errorf("following %s: %w", r.path, err)
	}
	r.rested, r.missing, r.waits, r.resumed = nil, false, "", r.file.Pos() > 0
	return true, nil
}

// startOver reports that the position belongs to an earlier file. An empty file is no sign of a loss: it stores no
// position, so each restart after an ordinary rotation finds the old one.
func (r *reader) startOver(size int64) {
	gap := plaintext.Gap{Path: r.path, Pos: r.pos, Mark: r.mark, Unwatched: r.unwatched && size > 0}
	if !gap.Report(r.tc, "truncated or replaced") {
		r.log.Warn(otherFile(size < r.pos)+"; reading it from its start", "file", r.path, "position", r.pos)
	}
}

func otherFile(short bool) string {
	if short {
		return "The stored position is past the end of the file, which must have been replaced or truncated"
	}
	return "The file has other content before the position, so it must have been replaced or written over"
}

// rest closes a file that was read to its end, and keeps what tells whether it has
// changed. One that was changed lately stays open, unless room is needed.
func (r *reader) rest(needed bool) {
	st, err := os.Stat(r.path)
	if err != nil || !needed && time.Since(st.ModTime()) < freshFor || !r.file.Quiet() || r.file.Unread() > 0 && !r.file.Rested(r.restFor()) {
		return
	}
	if r.file.BreaksOff() && !r.file.Idle() {
		return
	}
	r.rested, r.looked = st, time.Now()
	r.park()
}

// park closes the file and keeps the position from which to continue.
func (r *reader) park() {
	r.pos, r.mark = r.file.Pos(), r.file.Mark()
	if !r.rows.Ready() && !r.resumed { // the header is still to come
		r.pos, r.mark, r.rows = 0, "", r.newRows()
	}
	if r.former == nil { // otherwise the header may not be in the file; see skipHole
		r.rows = r.newRows() // the old one can refer to the read buffer; useHeader reads the header again
	}
	r.rows.Restart()
	r.half = false
	r.close()
}

func (r *reader) close() {
	if r.file != nil {
		_ = r.file.Close()
		r.file = nil
	}
}
