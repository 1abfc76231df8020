// Package source reads tables and queries and makes records of their rows.
package source

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	// A poll takes so many bytes at most, whatever the number of rows.
	batchBytes = 1 << 20
	// slowRows is for how long a poll waits for more rows when it has some.
	slowRows = 500 * time.Millisecond
	// firstRoom is for how many records the first batch of a result has room, so that a
	// table with a few new rows does not cost the memory of a full batch.
	firstRoom = 64
)

// Task is the part of a source task that knows its settings.
type Task struct {
	c       Config
	tc      connectors.SourceTaskContext
	readers []*reader
	turn    *reader // whose result is open
	via     link    // that of the result
	room    int     // for the next batch of that result
	spare   []data.Record
	told    bool // a poll has returned nothing since all tables were read
	// behind decides about an error that came after the rows of the last batch.
	behind      func(context.Context) error
	unreachable string        // the session's line in the status
	advice      advice.Advice // for that line
	session
	signals
}

// start goes on from the stored offsets and checks the tables, if the server answers.
func (t *Task) start(ctx context.Context) error {
	clock := newClock(t.c.Server.Zone, t.c.Gregorian)
	names := slices.Clone(t.c.Tables)
	slices.SortFunc(names, func(a, b database.Name) int { return strings.Compare(a.String(), b.String()) })
	if t.c.Query != "" {
		names = []database.Name{{}}
	}
	var parts []*data.MapValue
	var owners []*reader // of each partition
	for _, name := range names {
		r := newReader(&t.c, t.tc.Log(), clock, name)
		r.tc = t.tc
		t.readers = append(t.readers, r)
		own := []*data.MapValue{r.template.SourcePartition}
		if name.Table != "" {
			own = t.c.partitions(name)
		}
		for _, p := range own {
			parts, owners = append(parts, p), append(owners, r)
		}
	}
	if t.c.Mode == Bulk || len(names) == 0 {
		return nil
	}
	stored, err := t.tc.Offsets().Offsets(ctx, parts)
	if err != nil {
		return connectors.Errorf("reading the stored offsets: %w", err)
	}
	for i, offset := range stored {
		if r := owners[i]; offset != nil && !r.stored {
			r.stored = true
			r.position.goOn(offset)
		}
	}
	return t.check(ctx)
}

// Start readies a task. It fails when a setting does not fit the tables, not when the
// server is away.
func Start(ctx context.Context, tc connectors.SourceTaskContext, c Config) (*Task, error) {
	t := &Task{c: c, tc: tc}
	t.arrived = make(chan *request, maxRequests)
	t.c.BatchRows = max(c.BatchRows, 1)
	t.session = session{c: &t.c, log: tc.Log(), tell: func(reason string, a advice.Advice) {
		t.unreachable, t.advice = reason, a
		t.showStatus()
	}}
	if err := t.start(ctx); err != nil {
		t.end(ctx)
		return nil, err
	}
	return t, nil
}

// check fails a task at its start if the settings fit none of its tables. The polls report a single broken table,
// and wait for a server that does not answer.
func (t *Task) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var misfits []error
	for _, r := range t.readers {
		err := t.use(ctx, func(ctx context.Context, l link) error { return r.prepare(ctx, l) })
		var refused dialError
		switch {
		case err == nil:
			r.ready = true
		case connectors.ClassOf(err) == connectors.Configuration:
			misfits = append(misfits, err)
		case ctx.Err() != nil || outage(err) || errors.As(err, &refused):
			return nil // the first poll tries again, and says what is wrong
		}
	}
	if len(misfits) == len(t.readers) && !t.c.OtherTasks {
		return misfits[0]
	}
	return nil
}

// Poll is [connectors.SourceTask]'s. It returns rows of one table at a time.
func (t *Task) Poll(ctx context.Context) ([]data.Record, error) {
	if len(t.readers) == 0 {
		<-ctx.Done()
	}
	for ctx.Err() == nil {
		out, wait, err := t.step(ctx)
		if len(out) > 0 || err != nil {
			return out, err
		}
		if wait > 0 && !t.told { // all tables were read: see Finished
			t.told = true
			return nil, nil
		}
		t.told = false
		t.sleep(ctx, wait)
	}
	return nil, nil
}

// step reads on in the table whose turn it is, or says how long that is still to wait.
func (t *Task) step(ctx context.Context) ([]data.Record, time.Duration, error) {
	if failed := t.behind; failed != nil {
		t.behind = nil
		return nil, 0, failed(ctx)
	}
	if t.turn == nil {
		if out := t.serve(ctx); len(out) > 0 {
			return out, 0, nil
		}
	}
	r := t.next()
	if r != t.turn {
		if wait := time.Until(r.due()); wait > 0 {
			return nil, wait, nil
		}
	}
	out, err := t.batch(ctx, r)
	switch {
	case err == nil || ctx.Err() != nil:
		return out, 0, nil
	case len(out) == 0:
		return nil, 0, t.failed(ctx, r, err)
	case !outage(err): // one that lasts is met again
		t.behind = func(ctx context.Context) error { return t.failed(ctx, r, err) }
	}
	return out, 0, nil
}

// next is the reader whose result is open, or that is due first.
func (t *Task) next() *reader {
	if t.turn != nil {
		return t.turn
	}
	return slices.MinFunc(t.readers, func(a, b *reader) int { return a.due().Compare(b.due()) })
}

// batch takes the next rows of a reader, which begins with a new statement if it has to.
func (t *Task) batch(ctx context.Context, r *reader) ([]data.Record, error) {
	err := t.use(ctx, func(ctx context.Context, l link) error {
		if r == t.turn && l == t.via {
			return nil
		}
		t.turn, t.via, t.room = r, l, min(firstRoom, t.c.BatchRows)
		return r.open(ctx, l)
	})
	if err != nil {
		t.turn = nil
		return nil, err
	}
	if r.rows == nil {
		t.advance(r, false)
		return nil, nil
	}
	out := t.spare
	if t.spare = nil; cap(out) < t.room {
		out = t.tc.Batch(t.room)
	}
	err = t.use(ctx, func(_ context.Context, l link) error {
		return l.use(func() (err error) {
			out, err = r.fill(out, t.c.BatchRows)
			return err
		})
	})
	t.room = t.c.BatchRows
	if r.trial {
		clear(out)
		out = out[:0]
	}
	if len(out) == 0 {
		t.spare = out
	} else {
		r.sent = true
		r.reportSkipped(len(out))
	}
	if err != nil {
		t.turn = nil
		return out, err
	}
	t.advance(r, true)
	return out, nil
}

// advance ends a step of r that had no error. read reports whether it had a result.
func (t *Task) advance(r *reader, read bool) {
	t.answered()
	r.locked = false
	if r.rows == nil {
		t.turn = nil
		r.finish(read)
		t.rest(0)
	} else {
		if !r.trial {
			r.problem = nil
		}
		t.rest(r.patience())
	}
	t.report(r)
}

// Finished implements [connectors.Finisher]: each table, or the query, was read to its end. It reports broken
// tables once the others are read.
func (t *Task) Finished() (bool, error) {
	var problems []error
	for _, r := range t.readers {
		switch {
		case r.problem != nil:
			problems = append(problems, connectors.Errorf("reading %s: %w", r.what, r.problem))
		case !r.whole:
			return false, nil
		case r.times.never:
			problems = append(problems, errors.New(r.times.notice))
		}
	}
	return len(problems) == 0, errors.Join(problems...)
}

// patience returns how long a result stays open between two polls. It is long if a new statement would repeat
// rows, since a slow Kafka could then keep the reader from ever passing them. Otherwise it is short in SQLite,
// where a reader blocks all writers.
func (r *reader) patience() time.Duration {
	switch {
	case r.restartRepeats():
		return 10 * time.Minute
	case r.c.Server.Kind == database.SQLite:
		return time.Second
	}
	return time.Minute
}

// Stop closes the connections.
func (t *Task) Stop(ctx context.Context) error {
	t.end(ctx)
	return nil
}
