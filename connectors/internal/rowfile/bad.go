package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/charset"
	"github.com/troupeio/troupe/internal/finding"
)

// FirstLine says that of a row over several lines only the first is at fault, such as one
// with a quote that nothing closes: what is behind it are rows of their own.
func FirstLine(err error) error { return firstLine{err} }

type firstLine struct{ error }

func (e firstLine) Unwrap() error { return e.error }

// record is [Rows.Record] for a row that is text.
func (r *reader) record(row []byte, rec *data.Record) (bool, error) {
	if err := wellFormed(r.rows, row, r.file); err != nil {
		return false, err
	}
	return r.rows.Record(row, rec)
}

// encodingError is that of a row with bytes that are no text.
type encodingError struct {
	text string
	half bool // they may be the first ones of a character
}

func (e encodingError) Error() string { return e.text }

// wellFormed says where a row has bytes that are no text in the file's encoding, and which
// encoding it may be.
func wellFormed(rows Rows, row []byte, file *plaintext.File) error {
	if utf8.Valid(row) {
		return nil
	}
	at := 0
	for {
		r, n := utf8.DecodeRune(row[at:])
		if r == utf8.RuneError && n == 1 {
			break
		}
		at += n
	}
	from := max(bytes.LastIndexAny(row[:at], " ,;|\t\"\r\n")+1, at-20)
	to := at + 1
	for to < len(row) && to < at+20 && !bytes.ContainsRune([]byte(" ,;|\t\"\r\n"), rune(row[to])) {
		to++
	}
	text := fmt.Sprintf("%s is no text in %s", strconv.Quote(string(row[from:to])), file.Encoding())
	if file.Encoding() == "UTF-8" {
		likely := charset.Guess(file.Rest())
		text += fmt.Sprintf("; it looks like %s, which %s=%s reads", likely, encodingKey, likely)
	} else {
		text += fmt.Sprintf("; the setting %q names another", encodingKey)
	}
	var err error = encodingError{text, !utf8.FullRune(row[at:])}
	if in, ok := rows.(interface {
		InColumn(row []byte, at int, err error) error
	}); ok {
		err = in.InColumn(row, at, err)
	}
	return err
}

// bad deals with a row that is read next and cannot be taken: it returns the error for it,
// or how much of it to skip.
func (r *reader) bad(row []byte, cause error) (int, error) {
	if !r.skip {
		err := r.rowError(fmt.Errorf("%w (%s=%s leaves such rows out)", cause, onErrorKey, onErrorSkip))
		return 0, advice.With(err, advice.BadRecord, advice.Restart(
			"Correct the row in the file, or the setting that describes its format, then restart the task."))
	}
	r.skipped++
	pos := r.file.Pos()
	if r.pending.Count++; r.pending.Offsets == nil {
		r.pending.Offsets = &connectors.OffsetRange{First: pos}
	}
	r.pending.Offsets.Last, r.unstored = max(pos, r.pending.Offsets.Last), true
	if now := time.Now(); now.Sub(r.told) >= time.Second { // a file of the wrong format must not flood the log
		r.told = now
		// The reason can quote the row, so the finding lacks it.
		r.log.Info("Skipping a row", "file", r.path, "skipped", r.skipped, "err", r.rowError(cause))
	}
	var first firstLine
	if i := bytes.IndexByte(row, '\n'); i >= 0 && errors.As(cause, &first) {
		return i + 1, nil
	}
	return len(row), nil
}

// reportSkipped reports the rows that were skipped since its last call.
func (r *reader) reportSkipped() {
	if r.pending.Count == 0 {
		return
	}
	f := r.pending
	r.pending = connectors.Finding{}
	f.Code, f.Subject = finding.RowsSkipped, r.path
	f.Message = fmt.Sprintf("Malformed rows of %s were skipped because of %s=%s.", r.path, onErrorKey, onErrorSkip)
	f.Cure = advice.Set("The log gives the reason: correct the rows and append them again, or correct the format's "+
		"settings. With "+onErrorKey+"=fail, the task stops at such a row.", onErrorKey, onErrorFail)
	connectors.ReportLoss(r.tc, f)
}

// rowError names the row that is read next.
func (r *reader) rowError(cause error) error {
	return data.Errorf("reading the row at line %d (byte %d) of %s: %v", r.file.Line(), r.file.Pos(), r.path, cause)
}

// tooLong deals with a row that has no end within row.max.bytes.
func (r *reader) tooLong() error {
	cause := fmt.Errorf("it has more than %d bytes (%s) and no end; is a quote not closed?", r.max, maxRowKey)
	n, err := r.bad(r.file.Bytes(), FirstLine(cause))
	if err != nil {
		return err
	}
	r.rows.Restart()
	if b := r.file.Bytes(); n > 0 && b[n-1] == '\n' {
		r.file.Consume(n)
	} else {
		r.skipping = true
	}
	return nil
}
