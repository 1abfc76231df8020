package rowfile

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
)

// batchBytes is how much of its files a poll takes at most, whatever the number of rows: a
// batch of long ones would hold a whole file in memory.
const batchBytes = 1 << 20

// reader follows one file.
type reader struct {
	path string
	tc   connectors.SourceTaskContext
	log  *slog.Logger
	opts plaintext.Options
	max  int           // row.max.bytes
	wait time.Duration // longest time between two looks at the file once it is closed
	skip bool          // on.error=skip

	newRows func() Rows
	rows    Rows
	former  Rows // before the file was truncated or replaced

	template data.Record
	pos      int64  // where to go on when the file is opened
	mark     string // of the file that pos belongs to; "" when it is not known
	file     *plaintext.File
	taken    int64       // bytes, by the last collect
	ended    bool        // the last collect has read all that was there
	rested   os.FileInfo // of a file that was closed at its end
	missing  bool        // the file is not there
	looked   time.Time   // for the file, or whether it is still the same
	unlisted time.Time   // since when the open file is missing from its directory; zero: it is not
	waits    string      // what keeps the file from being read to its end; "" for nothing
	logs     bool        // whether that is logged here
	from     string      // the setting that has the file

	unended  int   // length of the last row, if it was taken without a line end and has none yet
	hole     int64 // NUL bytes that were skipped just before what is unread
	half     bool  // the file ended within a row when it was last read to its end
	pieces   bool  // and the row went on later
	judged   tail  // the last row that cannot be read
	resumed  bool  // the file was opened behind its start
	skipping bool  // to the next line end, after a row that was too long

	// unwatched reports whether the file can have changed while no task ran. The first attempt to open it clears it.
	unwatched bool

	skipped  int64
	pending  connectors.Finding // the skipped rows that are not reported yet
	unstored bool               // rows were skipped after the last record, so no offset has passed them
	told     time.Time          // of skipped rows
}

// tail is what is unread at the end of a file.
type tail struct {
	pos  int64
	size int
	late bool // for the rest of a row
}

// collect appends rows to out until there are most, or no more just now.
func (r *reader) collect(ctx context.Context, out []data.Record, most int) ([]data.Record, error) {
	defer r.reportSkipped()
	r.taken, r.ended = 0, false
	if r.file == nil {
		if ok, err := r.open(); !ok {
			return out, err
		}
	}
	from, pos := len(out), r.file.Pos()
	out, ended, err := r.take(ctx, out, most)
	r.ended = ended && err == nil
	var last *data.Record
	if r.ended {
		last, err = r.lastRow()
	}
	r.taken = r.file.Pos() - pos
	if len(out) > from {
		// What tells the file again goes into the offset of each row, and is the same
		// for all of these: they are all behind the position now.
		checksums := data.NewStringMap(checksumsField, data.OfString(r.file.Mark()))
		for i := from; i < len(out); i++ {
			out[i].SourceOffset = out[i].SourceOffset.With(checksums)
		}
	}
	if last != nil {
		r.unstored = false
		return append(out, *last), nil
	}
	if !ended || err != nil {
		return out, err
	}
	if r.unstored && !r.skipping { // otherwise each restart would skip and report these rows again
		r.unstored = false
		return append(out, data.NewOffsetRecord(r.template.SourcePartition, r.offset())), nil
	}
	return r.atEnd(out)
}

// take is collect without the end of the file, at which ended is true.
func (r *reader) take(ctx context.Context, out []data.Record, most int) (_ []data.Record, ended bool, err error) {
	if ok, err := r.goOn(); !ok {
		return out, err == nil, err
	}
	before, pos := len(out), r.file.Pos()
	for len(out) < most && ctx.Err() == nil {
		if len(out) > before && r.file.Pos()-pos >= batchBytes {
			break
		}
		r.skipHole()
		if err := r.useHeader(); err != nil {
			return out, false, err
		}
		n, complete := r.rowEnd()
		if complete {
			// A row that fails the task stays where it is: what comes before it goes out first.
			if out, n, err = r.row(out, r.file.Bytes()[:n]); err != nil {
				return out, false, err
			}
			r.file.Consume(n)
			continue
		}
		if r.file.Unread() > r.max && !r.skipping {
			if err := r.tooLong(); err != nil {
				return out, false, err
			}
			continue
		}
		n, err = r.file.Fill()
		if n == 0 {
			r.half = r.file.Unread() > 0
			return out, err == nil, err
		}
		r.waits = ""
		r.pieces = r.pieces || r.half && r.file.GoesOn(n)
		r.half = false
	}
	return out, false, nil
}

// rowEnd is [Rows.End] on what is read, after what is to be skipped.
func (r *reader) rowEnd() (int, bool) {
	if r.skipping {
		i := bytes.IndexByte(r.file.Bytes(), '\n')
		if i < 0 {
			r.file.ConsumeRest()
			return 0, false
		}
		r.file.Consume(i + 1)
		r.skipping = false
	}
	return r.rows.End(r.file.Bytes())
}

// row appends the record of the row that is read next to out; none for the header, for blank
// lines and for rows that are skipped. n is how much of it is dealt with.
func (r *reader) row(out []data.Record, row []byte) (_ []data.Record, n int, err error) {
	if !r.rows.Ready() {
		return out, len(row), r.header(row)
	}
	i := len(out)
	out = append(out, r.template)
	ok, err := r.record(row, &out[i])
	if err != nil {
		n, err := r.bad(row, err)
		return out[:i], n, err
	}
	if !ok {
		return out[:i], len(row), nil
	}
	out[i].SourceOffset, r.unstored = data.LongOffset(positionField, r.file.After(len(row))), false
	return out, len(row), nil
}

// useHeader makes the header known if it is not among the rows that come.
func (r *reader) useHeader() error {
	if !r.resumed || r.rows.Ready() || r.hole > 0 || r.file.Unread() == 0 {
		return nil
	}
	file, _, err := plaintext.Open(r.path, 0, "", r.opts)
	if err != nil {
		return connectors.Errorf("reading the header of %s: %w", r.path, err)
	}
	defer func() { _ = file.Close() }()
	rows := r.newRows()
	for !rows.Ready() {
		end, ok := rows.End(file.Bytes())
		if !ok {
			n, err := file.Fill()
			if err != nil {
				return connectors.Errorf("reading the header of %s: %w", r.path, err)
			}
			if n > 0 && file.Unread() <= r.max {
				continue
			}
			if end = len(firstOf(rows, file.Rest())); end == 0 {
				return r.badHeader(file.Line(), errors.New("its first row does not end"))
			}
		}
		if rows.Ready() {
			break // there is none
		}
		if err := headerOf(rows, file.Bytes()[:end], file); err != nil {
			return r.badHeader(file.Line(), err)
		}
		file.Consume(end)
	}
	r.rows = rows
	return nil
}

func (r *reader) header(row []byte) error {
	if err := headerOf(r.rows, row, r.file); err != nil {
		return r.badHeader(r.file.Line(), err)
	}
	return nil
}

func headerOf(rows Rows, row []byte, file *plaintext.File) error {
	if err := wellFormed(rows, row, file); err != nil {
		return err
	}
	return rows.Header(row)
}

func (r *reader) badHeader(line int, cause error) error {
	return data.Errorf("reading the header of %s (line %d): %v", r.path, line, cause)
}

// skipHole consumes NUL bytes where a row begins, see [textfile.HoleBytes]. If the file
// begins with them, its writer goes on without a header: the one from before counts.
func (r *reader) skipHole() {
	b := r.file.Bytes()
	if r.hole == 0 && (len(b) < textfile.HoleBytes || b[0] != 0) || !r.file.IsPlain() {
		return
	}
	n := textfile.Nuls(b)
	if r.hole == 0 && n < textfile.HoleBytes {
		return
	}
	r.file.Consume(n)
	r.rows.Restart()
	if r.hole += int64(n); n == len(b) {
		return // there may be more
	}
	start := r.file.Pos() - r.hole
	r.log.Warn("Skipping a hole of NUL bytes, such as copytruncate leaves in front of a row", "file", r.path, "position", start, "bytes", r.hole)
	r.hole = 0
	if start == 0 && !r.rows.Ready() && r.former != nil && r.former.Ready() {
		r.rows = r.former
		r.rows.Restart()
	}
}
