// Package outfile is what the sinks share that append rows to a file, whatever the format
// of the rows.
package outfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/oncefile"
	"github.com/troupeio/troupe/internal/confine"
)

const keepBuffer = 4 << 20 // a larger buffer is given back after its Put

// Format says what rows are.
type Format interface {
	// Scan goes over the rows that the file under path has.
	Scan(path string) (Rows, error)

	// Begin is called when a file is opened, and again when its last row was repaired, with
	// the first of its rows; nil if it has none.
	Begin(first []byte) error

	// AppendRow appends the row of a record, with its line end, and what may have to stand
	// before the first row of a Put. What it appends along with an error is dropped.
	AppendRow(buf []byte, r *data.Record) ([]byte, error)
}

// Rows is what has to be known of the rows that a file has.
type Rows struct {
	First []byte // that is not blank; nil when there is no complete one
	Last  []byte // the last row, if it has no line end
	Pos   int64  // of Last
	Torn  bool   // Last can't be a whole row

	Encoding string // that the file seems to have if it isn't UTF-8
}

// File appends rows to a file, those of a Put in one write.
//
// The file is locked while the task runs, against other such sinks on this machine. Once
// it is renamed or removed, the task begins a new one of its name.
//
// A last row without a line end is dealt with before the first write, to which it
// would be glued. While the consumer group has committed no offset, the file is
// somebody else's, and its last row gets a line end. Later it is the task's own: every
// write ends with a row, so one that is not complete was left by a crash. It is cut
// off and kept in a file of the same name with ".torn" behind. That is safe as long as
// no program that heeds no lock writes to the file at that moment.
type File struct {
	// Once keeps offsets beside the file, if that is asked for. It is set before Open.
	Once *oncefile.Keeper

	tc     connectors.SinkTaskContext
	log    *slog.Logger
	path   string
	format Format

	file  *os.File
	out   *textfile.Appender
	loose bool // the last row in the file has no line end
	moved bool // the file is another one than at the start

	encoding string // that the file seems to have if it isn't UTF-8
	buf      []byte
}

// Open opens and locks the file, which it creates if it is missing.
func (f *File) Open(tc connectors.SinkTaskContext, path string, format Format) error {
	f.tc, f.log, f.path, f.format = tc, tc.Log(), path, format
	return f.open()
}

func (f *File) open() error {
	file, err := confine.OpenFile(f.path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return connectors.Errorf("opening the file to append to: %w", err)
	}
	out := textfile.NewAppender(f.path, file)
	if !out.Lock() {
		_ = out.Close()
		return connectors.Retriable(fmt.Errorf("locking %s: another task writes to it", f.path))
	}
	f.file, f.out = file, out
	if err := f.Once.Open(f.path, file, f.log); err != nil {
		return err
	}
	rows, err := f.scan()
	if err != nil {
		return err
	}
	f.loose, f.encoding = len(rows.Last) > 0, rows.Encoding
	return f.format.Begin(rows.First)
}

func (f *File) scan() (rows Rows, err error) {
	st, err := f.file.Stat()
	if err == nil && st.Mode().IsRegular() { // a pipe or device cannot be read back
		rows, err = f.format.Scan(f.path)
	}
	if err != nil {
		return Rows{}, connectors.Errorf("looking for the last complete row of %s: %w", f.path, err)
	}
	return rows, nil
}

// follow goes on in another file once the one that is open was renamed, removed or
// replaced: rows in a file without a name are lost.
func (f *File) follow() error {
	if !f.out.Moved() {
		return nil
	}
	old := f.out
	err := f.open()
	if f.out == old {
		return textfile.Away(err)
	}
	f.moved = true
	f.log.Warn("The file was renamed, removed or replaced; going on in the one that has its name now", "file", f.path)
	if cerr := old.Close(); err == nil {
		err = cerr
	}
	return err
}

// Repair deals with a last row that has no line end, see [File]. Call it in Flush: once an
// offset is committed nobody knows any more whose the last row in the file is.
func (f *File) Repair() error {
	if !f.loose {
		return nil
	}
	rows, err := f.scan() // the row's writer may have gone on since the start
	if err != nil {
		return err
	}
	switch {
	case len(rows.Last) == 0:
	case f.isNew() && !rows.Torn:
		end := "\n"
		if bytes.HasSuffix(rows.First, []byte("\r\n")) {
			end = "\r\n"
		}
		if err := f.out.Append([]byte(end)); err != nil {
			return err
		}
		if rows.First == nil {
			rows.First = rows.Last
		}
	default:
		if err := oncefile.KeepTorn(f.path+".torn", rows.Last); err != nil {
			return connectors.Errorf("keeping the last row of %s, which is not complete: %w", f.path, err)
		}
		if err := f.file.Truncate(rows.Pos); err != nil {
			return connectors.Errorf("cutting off the last row of %s, which is not complete: %w", f.path, err)
		}
		if err := f.Once.Cut(); err != nil {
			return err
		}
		f.log.Warn("The last row of the file was not complete, which a crash leaves; it was cut off and kept beside the file",
			"file", f.path, "position", rows.Pos, "bytes", len(rows.Last), "kept_in", f.path+".torn")
	}
	if err := f.format.Begin(rows.First); err != nil {
		return err
	}
	f.loose = false
	return nil
}

// isNew reports whether the task can't have written to the file yet.
func (f *File) isNew() bool {
	if f.moved || f.Once.IsOn() { // then its own rows are complete
		return true
	}
	c, ok := f.tc.(connectors.Committed)
	return ok && len(c.Committed()) == 0
}

// ErrTombstone is for a format that has no row for a record without a value.
var ErrTombstone = errors.New("the value is null, so it is a tombstone and has no row; the transform Filter with the predicate RecordIsTombstone leaves such records out")

// Put appends the records' rows. A record that has no row goes to the reporter of errant
// records, if there is one, and fails the Put otherwise. It returns whether rows were
// written.
func (f *File) Put(ctx context.Context, records []data.Record) (wrote bool, err error) {
	if len(records) > 0 {
		if err := f.follow(); err != nil {
			return false, err
		}
		if f.encoding != "" && f.isNew() {
			return false, connectors.ConfigError("%s looks like %s, and rows are added in UTF-8: save it as UTF-8, or write to another file", f.path, f.encoding)
		}
		if err := f.Repair(); err != nil {
			return false, err
		}
	}
	records = f.Once.Fresh(records)
	buf, reported := f.buf[:0], false
	for i := range records {
		r := &records[i]
		start := len(buf)
		if buf, err = f.format.AppendRow(buf, r); err == nil {
			continue
		}
		buf = buf[:start]
		err = data.Errorf("writing the record at %s-%d@%d to %s: %v", r.Topic, r.Partition, r.Offset, f.path, err)
		reporter := f.tc.ErrantRecords()
		if reporter == nil {
			return false, err
		}
		if err := reporter.Report(ctx, r, err); err != nil {
			return false, err
		}
		reported = true
	}
	if reported && f.Once.IsOn() {
		if r, ok := f.tc.ErrantRecords().(connectors.ErrantFlusher); ok {
			if err := r.Flush(ctx); err != nil {
				return false, err
			}
		}
	}
	if f.Once.IsOn() {
		if err := connectors.AwaitLosses(ctx, f.tc); err != nil {
			return false, err
		}
	}
	err = f.Once.Append(buf, records, f.out.Append)
	wrote = err == nil && len(buf) > 0
	if cap(buf) > keepBuffer {
		buf = nil
	}
	f.buf = buf
	return wrote, err
}

// Close closes the file.
func (f *File) Close() error {
	if f.out == nil {
		return nil
	}
	return errors.Join(f.Once.Close(), f.out.Close())
}
