package rowfile

import (
	"context"
	"encoding/json"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
)

const pollWait = time.Second // how long a poll waits for a row

// most files that a task has open at a time. Only a task with more closes any.
const mostOpen = 16

// Task reads the rows of its files, in turn. A record's offset {"position": n,
// "checksums": …} is the byte after the row, and what tells the file again. A row is
// taken when its line end is there, and the last one also when the file has rested.
//
// A format's task embeds it and adds Start, which calls Follow.
type Task struct {
	tc       connectors.SourceTaskContext
	batch    int
	template reader // the settings of each file's reader
	topic    string
	watch    *watch // nil: the configuration lists the files
	skipped  int64  // rows, by readers that were dropped
	files    []*reader
	first    int           // whose turn it is
	open     int           // how many files are open
	spare    []data.Record // of a poll that brought nothing
	said     string        // what the task waits for
}

// Follow finds the files and reads their stored positions. Files are opened by polls. v is config, parsed;
// rows is called for each file, and again when one has another content.
func (t *Task) Follow(ctx context.Context, tc connectors.SourceTaskContext, config map[string]string, v *configdef.Values, rows func() Rows) error {
	t.tc, t.batch, t.topic = tc, v.Int(batchKey), v.String(TopicKey)
	_, says := tc.(connectors.Waiter)
	t.template = reader{from: FileKey, tc: tc, log: tc.Log(), logs: !says,
		opts: plaintext.Options{Encoding: v.String(encodingKey)}, newRows: rows,
		max: v.Int(maxRowKey), skip: v.String(onErrorKey) == onErrorSkip}
	if q, ok := rows().(Quoted); ok {
		t.template.opts.Quote = q.Quote()
	}
	if v.String(FileKey) == "" {
		t.template.from = DirKey
	}
	// A file that is found later, or whose arrival has restarted the task, succeeds one that was read to its end.
	t.template.unwatched = config[filesKey] == ""
	defer func() { t.template.unwatched = false }()
	paths := []string{v.String(FileKey)}
	if list := config[filesKey]; list != "" {
		if err := json.Unmarshal([]byte(list), &paths); err != nil {
			return connectors.ConfigError("Invalid value %s for configuration %s: %v", list, filesKey, err)
		}
	} else if text := config[shareKey]; text != "" {
		s, err := parseShare(text, config[pinnedKey])
		if err != nil {
			return err
		}
		t.watch = &watch{dir: directoryOf(v), share: s, interval: scanInterval(v), removed: make(map[string]bookmark)}
		return t.rescan(ctx)
	}
	return t.add(ctx, paths)
}

func (t *Task) newReader(path string) *reader {
	r := t.template
	r.path, r.rows = path, r.newRows()
	r.template = data.NewSourceRecord(partitionOf(path), data.SourceOffset{}, t.topic, nil, data.Null)
	return &r
}

func partitionOf(path string) *data.MapValue {
	return data.NewStringMap(filenameField, data.OfString(path))
}

// add starts to follow files from their stored offsets.
func (t *Task) add(ctx context.Context, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	parts := make([]*data.MapValue, len(paths))
	for i, path := range paths {
		parts[i] = partitionOf(path)
	}
	stored, err := t.tc.Offsets().Offsets(ctx, parts)
	if err != nil {
		return connectors.Errorf("reading the stored offsets: %w", err)
	}
	for i, path := range paths {
		r := t.newReader(path)
		if err := r.resumeAt(stored[i]); err != nil {
			return err
		}
		t.files = append(t.files, r)
	}
	return nil
}

// Poll returns up to batch.size rows, of one file after the other. It waits up to
// a second for the first.
func (t *Task) Poll(ctx context.Context) ([]data.Record, error) {
	out := t.spare
	if t.spare = nil; out == nil {
		out = t.tc.Batch(t.batch)
	}
	_, err := textfile.Await(ctx, pollWait, func() (bool, error) {
		if t.watch != nil {
			if err := t.rescan(ctx); err != nil && ctx.Err() == nil {
				return false, err
			}
		}
		now, size := time.Now().UnixMilli(), int64(0)
		for range t.files {
			if ctx.Err() != nil {
				break
			}
			r := t.files[t.first]
			r.template.Timestamp = now
			var err error
			if out, err = t.collect(ctx, r, out); err != nil {
				if len(out) > 0 {
					return true, nil // the error comes again in the next poll
				}
				return false, err
			}
			// A file that fills the batch lets the next one go first.
			t.first = (t.first + 1) % len(t.files)
			if size += r.taken; len(out) >= t.batch || len(out) > 0 && size >= batchBytes {
				break
			}
		}
		return len(out) > 0, nil
	})
	if len(out) == 0 || t.said != "" || t.watch != nil && t.watch.problem != "" {
		t.sayWaits()
	}
	if err != nil || len(out) == 0 {
		t.spare = out
		return nil, err
	}
	return out, nil
}

// collect takes rows from one file, if it is open or may be opened.
func (t *Task) collect(ctx context.Context, r *reader, out []data.Record) ([]data.Record, error) {
	r.wait = time.Duration(len(t.files)) * patience
	was := r.file != nil
	if !was && t.open >= mostOpen {
		return out, nil
	}
	out, err := r.collect(ctx, out, t.batch)
	if r.file != nil && err == nil && len(t.files) > mostOpen && len(out) < t.batch {
		r.rest(t.open >= mostOpen/2)
	}
	switch is := r.file != nil; {
	case is && !was:
		t.open++
	case was && !is:
		t.open--
	}
	return out, err
}

// Skipped returns how many rows were skipped since the task started.
func (t *Task) Skipped() int64 {
	n := t.skipped
	for _, r := range t.files {
		n += r.skipped
	}
	return n
}

// Stop closes the files.
func (t *Task) Stop(context.Context) error {
	for _, r := range t.files {
		r.close()
	}
	return nil
}
