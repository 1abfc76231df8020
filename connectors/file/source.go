package file

import (
	"bytes"
	"context"
	"errors"
	"os"
	"time"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/listing"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
)

// Names in the source partition and offset.
const (
	filenameField = "filename"
	positionField = "position"
)

const pollWait = time.Second // how long a poll waits for a line; Kafka's

// justNow is how long a look that found nothing spares the next poll its first read.
const justNow = time.Millisecond

// batchBytes is how much of the file a poll takes at most, whatever the number of lines: a
// batch of long ones would hold a whole file in memory.
const batchBytes = 1 << 20

// SourceTask reads lines. What differs from Kafka's task:
//
//   - The position counts bytes, so that a restart of a file with other than
//     ASCII text repeats nothing.
//   - A poll drains what is buffered, and a new line ends its wait.
//   - A file that was replaced (renamed away, say by logrotate) is read to its
//     end, with its last line if that lacks a line end; then the new one is read
//     from 0. A file that was truncated or written over is read again from 0, after its
//     last line if that has stood there for a while. Unread bytes are reported as a loss.
//   - A stored position at which no line ends, counted in bytes or in characters,
//     belongs to another file of that name: the file is read from 0.
//   - A line that is longer than any that a producer takes fails the task, or is
//     skipped with errors.tolerance=all. A hole of NUL bytes before a line is skipped.
//
// Values share the chunks in which the file is read; a record costs no allocation.
type SourceTask struct {
	tc    connectors.SourceTaskContext
	path  string // "": standard input
	stdin *os.File
	batch int

	template data.Record
	start    int64 // position to open the file at
	tail     lines
	text     *encoded  // the same, with the setting encoding; else nil
	encoding string    // "": lines are bytes that are taken for UTF-8
	missing  time.Time // when the file was first looked for and not there
	said     string    // what the task waits for
	fed      time.Time // when there were lines last; at first, when the file was written
	empty    time.Time // when the last poll ended, if it found nothing

	// Of tail.Bytes(): whole lines end at end; up to scanned it has been searched
	// for line ends; cr is the first '\r' of the whole lines, or end.
	end, scanned, cr int
	valid            bool   // the whole lines are UTF-8
	garbled          string // the cure for lines that are not; "" until the first one
	last             []byte // a last line without a line end that nothing is going to finish
	lastEnd          int64  // its offset
	sent             bool   // it was sent, and may still get its line end

	maxLine  int
	tolerant bool  // errors.tolerance=all
	skipping bool  // to the next line end, after a line that was too long
	hole     int64 // NUL bytes that were skipped just before what is unread
}

// Start reads the stored position. The file is opened by the first poll.
func (t *SourceTask) Start(ctx context.Context, tc connectors.SourceTaskContext, config map[string]string) error {
	v, err := parse(sourceDef(), config)
	if err != nil {
		return err
	}
	t.fed = time.Now()
	// Kafka's definition lets a batch.size below 1 pass; it then means 1.
	t.tc, t.path, t.batch = tc, v.String(fileKey), max(1, v.Int(batchKey))
	t.maxLine, t.tolerant, t.encoding = longest(config), tolerates(config), v.String(encodingKey)
	if t.path == "" {
		if t.stdin == nil {
			t.stdin = os.Stdin
		}
		part := data.NewStringMap(filenameField, data.Null)
		offset := data.MapOffset(data.NewStringMap(positionField, data.Null))
		t.template = data.NewSourceRecord(part, offset, v.String(topicKey), data.StringSchema, data.Null)
		t.tail = textfile.FromStdin(t.stdin)
		return nil
	}
	part := data.NewStringMap(filenameField, data.OfString(t.path))
	t.template = data.NewSourceRecord(part, data.SourceOffset{}, v.String(topicKey), data.StringSchema, data.Null)
	stored, err := tc.Offsets().Offset(ctx, part)
	if err != nil {
		return connectors.Errorf("reading the stored offset of %s: %w", t.path, err)
	}
	if stored == nil {
		return nil
	}
	if pos, ok := stored.Get(positionField); ok && !pos.IsNull() {
		if !isInteger(pos) {
			return connectors.Errorf("Offset position is the incorrect type")
		}
		t.start = max(0, pos.Int())
	}
	return nil
}

// Poll returns up to batch.size lines. It waits up to a second for the first.
func (t *SourceTask) Poll(ctx context.Context) ([]data.Record, error) {
	if t.tail == nil {
		if ok, err := textfile.Await(ctx, pollWait, func() (bool, error) { return t.open(ctx) }); !ok {
			return nil, err
		}
	}
	if t.last != nil || time.Since(t.empty) > justNow {
		if out, err := t.collect(ctx, nil); len(out) > 0 || err != nil {
			t.fed = time.Now()
			return out, err
		}
	}
	t.empty = time.Time{}
	if ok, err := textfile.AwaitSince(ctx, pollWait, t.fed, func() (bool, error) { return t.look(ctx) }); !ok {
		if err == nil && ctx.Err() == nil {
			t.empty = time.Now()
		}
		t.sayWait()
		return nil, err
	}
	t.fed = time.Now()
	return t.collect(ctx, nil)
}

// collect takes whole lines until the batch is full or the file ends.
func (t *SourceTask) collect(ctx context.Context, out []data.Record) ([]data.Record, error) {
	now, from := time.Now().UnixMilli(), t.tail.Pos()
	for {
		if t.last != nil {
			out = append(out, t.template)
			r := &out[len(out)-1]
			r.Timestamp, r.Value, r.SourceOffset = now, data.OfText(textfile.ToUTF8(t.last)), data.LongOffset(positionField, t.lastEnd)
			if t.path == "" {
				r.SourceOffset = t.template.SourceOffset // standard input has no positions
			}
			if !utf8.Valid(t.last) {
				t.reportGarbled(t.last, 1)
			}
			t.last = nil
		}
		if t.end > 0 {
			if out == nil {
				out = t.tc.Batch(t.room())
			}
			out = t.take(out, now)
		}
		if len(out) >= t.batch || len(out) > 0 && t.tail.Pos()-from >= batchBytes || ctx.Err() != nil {
			return out, nil
		}
		n, err := t.fill()
		if n == 0 {
			if len(out) > 0 {
				return out, nil // an error comes again in the next poll
			}
			return nil, err
		}
	}
}

// room is how many records the batch may come to have: at the end of the file what
// is there, since a full batch's slots are hundreds of kilobytes.
func (t *SourceTask) room() int {
	if !t.tail.AtEnd() {
		return t.batch
	}
	whole := t.tail.Bytes()[:t.end]
	return min(t.batch, bytes.Count(whole, []byte{'\n'})+bytes.Count(whole[t.cr:], []byte{'\r'}))
}

// look is what a waiting poll does: read on if the file has changed, and when there is nothing see
// whether the file is still the same. It returns true once there are lines.
func (t *SourceTask) look(ctx context.Context) (bool, error) {
	if t.end == 0 && t.tail.Quiet() {
		return false, nil
	}
	for t.end == 0 && ctx.Err() == nil {
		n, err := t.fill()
		if err != nil {
			return false, err
		}
		if n > 0 {
			continue
		}
		switch change := t.tail.Change(); change {
		case textfile.Same:
			return false, nil
		case textfile.Undone: // a writer took back half a line; what it writes instead comes now
			t.scanned = 0
		default:
			return t.changed(change)
		}
	}
	return t.end > 0, nil
}

func (t *SourceTask) changed(change textfile.Change) (bool, error) {
	rest, pos, whole := t.rest(), t.tail.Pos(), change == textfile.Replaced || t.tail.Stale()
	if t.skipping {
		rest = nil
	}
	gap := t.gap()
	if !whole {
		gap.Dropped = int64(len(rest))
	}
	if err := t.tail.Reopen(); err != nil {
		if errors.Is(err, os.ErrNotExist) {
			return false, nil // between the renaming and the new file
		}
		return false, connectors.Errorf("following %s: %w", t.path, err)
	}
	t.end, t.scanned, t.skipping, t.hole, t.sent = 0, 0, false, 0, false
	if change == textfile.Replaced {
		t.tc.Log().Warn("The file was replaced and the old one is read to its end; reading the new one from its start",
			"file", t.path, "position", pos)
	} else if !gap.Report(t.tc, change.String()) {
		t.tc.Log().Warn("The file was "+change.String()+"; reading it again from its start",
			"file", t.path, "position", pos)
	}
	if whole && len(rest) > 0 {
		// Nothing is going to finish this line. Its offset is that of the start of
		// the new file, which is where to go on after it.
		t.last, t.lastEnd = bytes.TrimSuffix(rest, []byte{'\r'}), 0
		return true, nil
	}
	return false, nil
}

// open opens the file at the stored position; false while there is none.
func (t *SourceTask) open(ctx context.Context) (bool, error) {
	st, err := os.Stat(t.path)
	if errors.Is(err, os.ErrNotExist) {
		if t.missing.IsZero() {
			t.missing = time.Now()
			t.tc.Log().Warn("Couldn't find file " + t.path + " for FileStreamSourceTask, sleeping to wait for it to be created")
			t.say("the file " + t.path + " (setting file) is not there" + listing.NearFile(t.path))
		}
		return false, nil
	}
	at := t.start
	if err == nil && t.encoding != "" {
		if t.text, err = t.openEncoded(); err != nil {
			return false, connectors.Errorf("following %s: %w", t.path, err)
		}
		t.tail = t.text
		t.say("")
		return true, nil
	}
	if err == nil && at > 0 && st.Mode().IsRegular() {
		if at, err = t.locate(ctx, st); err != nil && ctx.Err() != nil {
			return false, nil
		}
	}
	var tail *textfile.Tail
	if err == nil {
		tail, _, err = textfile.Open(t.path, at)
	}
	switch {
	case errors.Is(err, os.ErrNotExist):
		return false, nil
	case err != nil:
		return false, connectors.Errorf("following %s: %w", t.path, err)
	}
	t.tail = tail
	if st.Mode().IsRegular() && st.ModTime().Before(t.fed) {
		t.fed = st.ModTime()
	}
	t.say("")
	return true, nil
}

// locate returns the byte at which to go on for the stored position: 0 when it is not
// one of this file's.
func (t *SourceTask) locate(ctx context.Context, st os.FileInfo) (int64, error) {
	why := "No line ends at the stored position, so the file must have been replaced or written over"
	at, ok, err := textfile.LineEnd(ctx, t.path, t.start)
	switch {
	case err != nil:
		return 0, err
	case st.Size() < t.start:
		why = "The stored position is past the end of the file, which must have been replaced or truncated"
	case !t.missing.IsZero() && st.ModTime().After(t.missing) && !textfile.MadeBefore(t.path, t.missing):
		why = "The file was written after the task began to wait for it, so the stored position is that of an earlier one"
	case ok:
		if at != t.start {
			t.tc.Log().Info("The stored position counts characters, as Kafka Connect does; going on at the byte that it stands for",
				"file", t.path, "position", t.start, "byte", at)
		}
		return at, nil
	}
	t.startOver(why, st)
	return 0, nil
}

// startOver reports that the stored position belongs to an earlier file. An empty file is no sign of a loss: it stores
// no position, so each restart after an ordinary rotation finds the old one.
func (t *SourceTask) startOver(why string, st os.FileInfo) {
	gap := plaintext.Gap{Path: t.path, Pos: t.start, Unwatched: t.missing.IsZero() && st.Size() > 0}
	if !gap.Report(t.tc, "truncated or replaced") {
		t.tc.Log().Warn(why+"; reading it from its start", "file", t.path, "position", t.start)
	}
}

// gap returns what is known about the end of a file that has changed. Standard input never changes.
func (t *SourceTask) gap() plaintext.Gap {
	if t.text != nil {
		return t.text.Gap()
	}
	return plaintext.GapOf(t.tail.(*textfile.Tail))
}

// fill reads on and finds out how far the whole lines go. Call it when none are
// left. A '\r' that is the last byte is not a line end yet: a '\n' may follow.
func (t *SourceTask) fill() (int, error) {
	if err := t.bound(); err != nil {
		return 0, err
	}
	n, err := t.tail.Fill()
	if n == 0 {
		return 0, err
	}
	if t.skipping {
		t.skipLine()
	}
	t.skipEnd()
	t.skipHole()
	b := t.tail.Bytes()
	from := max(0, t.scanned-1) // the last byte may be such a '\r'
	t.scanned = len(b)
	end := 0
	if i := bytes.LastIndexByte(b[from:], '\n'); i >= 0 {
		end = from + i + 1
	}
	if from = max(from, end); from < len(b)-1 {
		if i := bytes.LastIndexByte(b[from:len(b)-1], '\r'); i >= 0 {
			end = from + i + 1
		}
	}
	if t.end = end; end > 0 {
		t.cr = indexOr(b[:end], '\r')
		t.valid = utf8.Valid(b[:end])
	}
	return n, nil
}

func indexOr(b []byte, c byte) int {
	if i := bytes.IndexByte(b, c); i >= 0 {
		return i
	}
	return len(b)
}

// take appends whole lines to out until the batch is full.
func (t *SourceTask) take(out []data.Record, now int64) []data.Record {
	b, pos := t.tail.Bytes(), t.tail.Pos()
	t.template.Timestamp = now
	counted := t.path != "" // standard input has no positions
	i, end, cr, garbled := 0, t.end, t.cr, 0
	for i < end && len(out) < t.batch {
		var line []byte
		from := i
		if n := bytes.IndexByte(b[i:cr], '\n'); n >= 0 {
			line = b[i : i+n]
			i += n + 1
		} else {
			line = b[i:cr]
			if i = cr + 1; i < end && b[i] == '\n' {
				i++
			}
			cr = i + indexOr(b[i:end], '\r')
		}
		if len(line) >= textfile.HoleBytes && line[0] == 0 {
			line = t.afterHole(line, pos+int64(from))
		}
		if !t.valid && !utf8.Valid(line) {
			line = textfile.ToUTF8(line)
			garbled++
		}
		out = append(out, t.template)
		r := &out[len(out)-1]
		r.Value = data.OfText(line)
		switch {
		case t.text != nil:
			r.SourceOffset = data.LongOffset(positionField, t.text.After(i))
		case counted:
			r.SourceOffset = data.LongOffset(positionField, pos+int64(i))
		}
	}
	if garbled > 0 {
		t.reportGarbled(b[:end], garbled)
	}
	t.tail.Consume(i)
	t.end, t.cr, t.scanned = end-i, cr-i, t.scanned-i
	return out
}

// Stop closes the file.
func (t *SourceTask) Stop(context.Context) error {
	if t.tail == nil {
		return nil
	}
	return t.tail.Close()
}
