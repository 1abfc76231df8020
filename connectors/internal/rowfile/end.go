package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// piecesRestFor is textfile.RestFor for a file whose writer was seen to leave half rows
// for a while, as programs do that write whole blocks. It is also how long text over
// several lines may stay without its closing quote.
const piecesRestFor = time.Minute

// restFor is how long the file has to stay as it is before its last row counts as whole.
func (r *reader) restFor() time.Duration {
	if r.pieces {
		return piecesRestFor
	}
	return textfile.RestFor
}

// lastRow takes the last row of a file that has rested, though it has no line end. Should
// the row go on later, it is taken again, whole: see goOn.
func (r *reader) lastRow() (rec *data.Record, err error) {
	if r.file.BreaksOff() && r.file.Idle() {
		r.waitFor(fmt.Sprintf("%s is packed with gzip and breaks off: the rest of it is missing", r.path))
	}
	if r.file.Unread() == 0 || r.unended > 0 || r.skipping || !r.file.Rested(r.restFor()) {
		return nil, nil
	}
	now := tail{r.file.Pos(), r.file.Unread(), r.file.Rested(piecesRestFor)}
	if now == r.judged {
		return nil, nil
	}
	r.judged = now
	defer func() {
		if err != nil {
			r.judged = tail{} // the error comes again
		}
	}()
	if err := r.useHeader(); err != nil {
		return nil, err
	}
	row := r.file.Rest()
	if !r.rows.Ready() {
		return nil, r.lastHeader(row)
	}
	rec = new(data.Record)
	*rec = r.template
	ok, err := r.record(row, rec)
	if err != nil {
		return nil, r.badEnd(row, err)
	}
	if !ok {
		return nil, nil
	}
	r.takeEnd()
	rec.SourceOffset = r.offset()
	return rec, nil
}

// offset returns the offset of the current position.
func (r *reader) offset() data.SourceOffset {
	pos, mark := r.file.Pos(), data.OfString(r.file.Mark())
	if r.unended == 0 {
		return data.LongOffset(positionField, pos).With(data.NewStringMap(checksumsField, mark))
	}
	return data.LongOffset(positionField, pos).
		With(data.NewStringMap(checksumsField, mark, rowField, data.OfInt64(pos-int64(r.unended))))
}

// takeEnd consumes the last row, which has no line end.
func (r *reader) takeEnd() {
	r.unended = r.file.Unread()
	r.file.ConsumeRest()
	r.rows.Restart()
	r.waits = ""
}

// lastHeader takes the rows of a header that has the last row behind it.
func (r *reader) lastHeader(rest []byte) error {
	row := firstOf(r.rows, rest)
	if len(row) == 0 {
		return nil // it is the header
	}
	if err := r.header(row); err != nil {
		return err
	}
	r.file.Consume(len(row))
	r.judged = tail{}
	return nil
}

// firstOf returns the first row of what a file ends with, if there is more than that: a
// header may need the row behind it to be told.
func firstOf(rows Rows, rest []byte) []byte {
	rows.Restart()
	defer rows.Restart()
	if n, ok := rows.End(append(bytes.Clone(rest), '\n')); ok && n <= len(rest) {
		return rest[:n]
	}
	return nil
}

// badEnd deals with an end of the file that cannot be taken: more of it may come, unless it
// is bad whatever comes.
func (r *reader) badEnd(row []byte, cause error) error {
	var first firstLine
	var encoding encodingError
	lines := bytes.IndexByte(row, '\n') >= 0
	switch {
	case lines && (errors.As(cause, &first) || r.judged.late):
		n, err := r.bad(row, FirstLine(cause))
		if err == nil {
			r.file.Consume(n)
			r.rows.Restart()
		}
		return err
	case errors.As(cause, &encoding) && !encoding.half:
		_, err := r.bad(row, cause)
		if err == nil {
			r.takeEnd()
		}
		return err
	}
	r.waitFor(fmt.Sprintf("the last row of %s (line %d, byte %d) has no line end and cannot be read yet: %v", r.path, r.file.Line(), r.file.Pos(), cause))
	return nil
}

// goOn deals with what follows a row that was taken without a line end: that line end, or
// more of the row. It returns false while nothing follows.
func (r *reader) goOn() (bool, error) {
	for r.unended > 0 {
		b := r.file.Rest()
		switch {
		case r.file.AfterLine(): // the position was set by a user
		case len(b) > 0 && b[0] == '\n':
			r.file.Consume(1)
		case len(b) > 1 && b[0] == '\r' && b[1] == '\n':
			r.file.Consume(2)
		case len(b) == 0 || len(b) == 1 && b[0] == '\r':
			if n, err := r.file.Fill(); n == 0 {
				return false, err
			}
			continue
		default:
			if err := r.file.Back(r.unended); err != nil {
				return false, connectors.Errorf("reading the last row of %s again: %w", r.path, err)
			}
			r.pieces = true
			connectors.ReportLoss(r.tc, connectors.Finding{Code: finding.PartialRow, Subject: r.path,
				Message: fmt.Sprintf("The row at byte %d of %s was taken before its writer had finished it, so the "+
					"topic can have its beginning as an additional record.", r.file.Pos(), r.path),
				Cure: advice.Outside("Remove that record from the destination. Let the writer append whole rows, or " +
					"move finished files into place.")})
		}
		r.unended = 0
	}
	return true, nil
}

// atEnd looks whether the file is still the same when it brings nothing new. The last row
// of one that was replaced is appended to out.
func (r *reader) atEnd(out []data.Record) ([]data.Record, error) {
	if time.Since(r.looked) < lookEvery {
		return out, nil
	}
	r.looked = time.Now()
	change := r.file.Change()
	switch change {
	case textfile.Same:
		return out, nil
	case textfile.Undone: // a writer took back half a row; what it writes instead comes now
		r.rows.Restart()
		return out, nil
	}
	next, _, err := plaintext.Open(r.path, 0, "", r.opts)
	if errors.Is(err, os.ErrNotExist) {
		return out, nil
	}
	if err != nil {
		return out, connectors.Errorf("following %s: %w", r.path, err)
	}
	if change != textfile.Replaced {
		gap := r.file.Gap()
		if r.unended == 0 && !r.skipping && r.rows.Ready() {
			gap.Dropped = int64(r.file.Unread())
		}
		if !gap.Report(r.tc, change.String()) {
			r.log.Warn("The file was "+change.String()+"; reading it again from its start", "file", r.path,
				"position", r.file.Pos())
		}
	} else {
		r.log.Warn("The file was replaced and the old one is read to its end; reading the new one from its start", "file", r.path, "position", r.file.Pos())
		if r.file.Unread() > 0 && r.unended == 0 && !r.skipping && r.rows.Ready() {
			// The last row lacks its line end and won't get it any more. Its offset is
			// where to go on after it: at the start of the new file.
			n := len(out)
			if out, _, err = r.row(out, r.file.Rest()); len(out) > n {
				out[n].SourceOffset = data.LongOffset(positionField, 0)
			}
		}
	}
	_ = r.file.Close()
	r.file, r.former, r.rows, r.unstored = next, r.rows, r.newRows(), false
	r.skipping, r.resumed, r.unended, r.judged, r.hole, r.pieces, r.ended, r.waits = false, false, 0, tail{}, 0, false, false, ""
	return out, err
}
