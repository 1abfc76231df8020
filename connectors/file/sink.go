package file

import (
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

// SinkTask appends one line a record: Java's text of the value.
//
// The lines of a Put go out in one write, and are in the file, for every reader
// of it, when Put returns: there is nothing for Flush to do, and as in Kafka
// Connect nothing is forced to the disk. A Put that a full disk stops is taken
// back as far as can be and tried again, see [textfile.Appender].
//
// Different from Kafka's task: a last line without a line end, which somebody else or a
// crash left, gets one before the first record, which would be glued to it. A file that
// was renamed or removed is followed by a new one of its name.
type SinkTask struct {
	oncefile.Offsets
	once   *oncefile.Keeper
	log    *slog.Logger
	path   string // "": standard output
	out    *textfile.Appender
	whole  bool // the file's last line has its line end
	stdout *os.File
	buf    []byte
}

// Start opens the file and creates it if it is missing; its directory must exist.
func (t *SinkTask) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) error {
	v, err := parse(sinkDef(), config)
	if err != nil {
		return err
	}
	t.log, t.path, t.once = tc.Log(), v.String(fileKey), oncefile.New(tc, config)
	t.Offsets = oncefile.Of(t.once)
	if t.path == "" {
		if t.once.IsOn() {
			return connectors.ConfigError("no offsets can be kept beside the standard output: set %q", fileKey)
		}
		if t.stdout == nil {
			t.stdout = os.Stdout
		}
		t.out = textfile.ToStdout(t.stdout)
		return nil
	}
	return t.open()
}

func (t *SinkTask) open() error {
	access := os.O_WRONLY
	if t.once.IsOn() {
		access = os.O_RDWR
	}
	f, err := confine.OpenFile(t.path, access|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return &connectors.Error{JavaClass: connectors.ConnectException,
			Msg: fmt.Sprintf("Couldn't find or create file '%s' for FileStreamSinkTask", t.path), Cause: err}
	}
	out := textfile.NewAppender(t.path, f)
	if t.once.IsOn() && !out.Lock() {
		_ = f.Close()
		return connectors.Retriable(fmt.Errorf("locking %s: another task writes to it", t.path))
	}
	t.out, t.whole = out, false
	return t.once.Open(t.path, f, t.log)
}

// ready makes sure that what is appended now begins a line of the file that has the name.
func (t *SinkTask) ready() error {
	if t.out.Moved() {
		old := t.out
		if err := t.open(); err != nil {
			return textfile.Away(err)
		}
		t.log.Warn("The file was renamed, removed or replaced; going on in the one that has its name now", "file", t.path)
		if err := old.Close(); err != nil {
			return err
		}
	}
	if t.whole {
		return nil
	}
	if err := t.out.EndLine(); err != nil {
		return err
	}
	t.whole = true
	if t.once.IsOn() && !t.out.Lock() { // which EndLine has let go
		return connectors.Retriable(fmt.Errorf("locking %s: another task writes to it", t.path))
	}
	return nil
}

// Put appends the records' values.
func (t *SinkTask) Put(_ context.Context, records []data.Record) error {
	if len(records) == 0 {
		return nil
	}
	if err := t.ready(); err != nil {
		return err
	}
	records = t.once.Fresh(records)
	buf := t.buf[:0]
	for i := range records {
		buf = records[i].Value.AppendText(buf)
		buf = append(buf, '\n')
	}
	err := t.once.Append(buf, records, t.out.Append)
	if cap(buf) > keepBuffer {
		buf = nil
	}
	t.buf = buf
	return err
}

// Flush does nothing: nothing is held back.
func (t *SinkTask) Flush(context.Context, map[connectors.TopicPartition]int64) error { return nil }

// Divisible implements [connectors.Divisible]: nothing of a Put that fails stays in the file.
func (t *SinkTask) Divisible() bool { return true }

// Passive implements [connectors.Passive].
func (t *SinkTask) Passive() bool { return true }

// Stop closes the file.
func (t *SinkTask) Stop(context.Context) error {
	if t.out == nil {
		return nil
	}
	return errors.Join(t.once.Close(), t.out.Close())
}
